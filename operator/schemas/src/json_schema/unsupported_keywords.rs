//! Keywords of JSON Schema that the comparison does not understand.

/// Unsupported keywords that restrict a value.
pub const UNKNOWN: [&str; 2] = ["unevaluatedProperties", "unevaluatedItems"];
/// Refused keywords, which change the meaning of other schemas, and the advice to their authors.
pub const REFUSED: [(&str, &str); 4] = [
    ("$dynamicRef", "use $ref"),
    ("$dynamicAnchor", "use $anchor"),
    ("$recursiveRef", "use $ref"),
    ("$recursiveAnchor", "use $anchor"),
];
