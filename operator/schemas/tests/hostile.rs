//! Schemas that are made to cost time, memory or stack. Each comparison must end soon, with an error or a report.

// A panic fails the test.
#![allow(clippy::unwrap_used)]

use std::time::Duration;

use cpu_time::ThreadTime;
use entente_schemas::{Comparison, Direction, Format, Policy, Report, SchemaError, check};

fn comparison(format: Format) -> Comparison {
    Comparison { format, direction: Direction::Full, policy: Policy::Lenient, json_encoding: false }
}

/// Maximum processor time of a comparison. Measured: below one second each in a release build.
const LIMIT: Duration = Duration::from_secs(15);

/// Compares two schemas in a thread with a stack of 2 MiB, like the threads of a server.
fn compare(format: Format, old: String, new: String) -> Result<Report, SchemaError> {
    let run = move || {
        let begin = ThreadTime::now();
        let result = check(&old, &new, comparison(format));
        let took = begin.elapsed();
        println!("{format:?}, {} bytes: {took:?}", old.len());
        assert!(took < LIMIT, "{took:?}");
        result
    };
    std::thread::Builder::new().stack_size(2 * 1024 * 1024).spawn(run).unwrap().join().unwrap()
}

fn json_schema(old: impl Into<String>, new: impl Into<String>) -> Result<Report, SchemaError> {
    compare(Format::JsonSchema, old.into(), new.into())
}

#[test]
fn deep_json() {
    let deep = r#"{"not":"#.repeat(5_000) + "{}" + &"}".repeat(5_000);
    assert!(json_schema(&deep, "{}").unwrap_err().problem.contains("128"));
    let deep = r#"{"type":"array","items":"#.repeat(5_000) + r#""int""# + &"}".repeat(5_000);
    assert!(compare(Format::Avro, deep.clone(), deep).unwrap_err().problem.contains("128"));
}

#[test]
fn a_reference_without_end() {
    let round = r##"{"$ref": "#/$defs/a", "$defs": {"a": {"$ref": "#/$defs/b"}, "b": {"allOf": [{"$ref": "#/$defs/a"}]}}}"##;
    assert!(json_schema(round, "{}").unwrap_err().problem.contains("no end"));
    assert!(json_schema(r##"{"$ref": "#"}"##, "{}").unwrap_err().problem.contains("no end"));
    assert!(json_schema(r##"{"not": {"$ref": "#"}}"##, "{}").unwrap_err().problem.contains("no end"));
}

/// Returns a schema in which each definition uses the next one twice. Written out, it would be 2^40 schemas.
fn doubled(keyword: &str, last: &str) -> String {
    let definitions: Vec<String> = (0..40)
        .map(|at| {
            format!(
                r##""d{at}": {{"{keyword}": [{{"$ref": "#/$defs/d{}"}}, {{"$ref": "#/$defs/d{}", "title": "x"}}]}}"##,
                at + 1,
                at + 1
            )
        })
        .collect();
    format!(r##"{{"$ref": "#/$defs/d0", "$defs": {{{}, "d40": {last}}}}}"##, definitions.join(","))
}

#[test]
fn doubled_references() {
    for keyword in ["allOf", "anyOf", "oneOf"] {
        let result = json_schema(doubled(keyword, r#"{"type": "string"}"#), doubled(keyword, r#"{"type": "integer"}"#));
        assert!(result.is_err_and(|error| error.problem.contains("48")), "{keyword}");
        let report = json_schema(short(keyword, "string"), short(keyword, "integer")).unwrap();
        // `oneOf` refuses a value that is valid under two equal branches. The writer can therefore send nothing.
        assert!(keyword == "oneOf" || !report.compatible(), "{keyword}");
    }
}

/// Returns a schema like [`doubled`], below the limit of nested references.
fn short(keyword: &str, ty: &str) -> String {
    let definitions: Vec<String> = (0..14)
        .map(|at| {
            format!(
                r##""d{at}": {{"{keyword}": [{{"$ref": "#/$defs/d{0}"}}, {{"$ref": "#/$defs/d{0}", "title": "x"}}]}}"##,
                at + 1
            )
        })
        .collect();
    format!(r##"{{"$ref": "#/$defs/d0", "$defs": {{{}, "d14": {{"type": "{ty}", "minLength": 3}}}}}}"##, definitions.join(","))
}

#[test]
fn many_choices() {
    let choices = |from: usize| {
        let all: Vec<String> = (0..30)
            .map(|at| format!(r#"{{"anyOf": [{{"properties": {{"a{at}": {{"minimum": {from}}}}}}}, {{"properties": {{"b{at}": {{"minimum": {from}}}}}}}]}}"#))
            .collect();
        format!(r#"{{"type": "object", "allOf": [{}]}}"#, all.join(","))
    };
    assert!(!json_schema(choices(0), choices(1)).unwrap().compatible());
}

#[test]
fn a_chain_through_properties() {
    let chain = |ty: &str| {
        let definitions: Vec<String> =
            (0..3_000).map(|at| format!(r##""d{at}": {{"properties": {{"n": {{"$ref": "#/$defs/d{}"}}}}}}"##, at + 1)).collect();
        format!(r##"{{"$ref": "#/$defs/d0", "$defs": {{{}, "d3000": {{"type": "{ty}"}}}}}}"##, definitions.join(","))
    };
    let report = json_schema(chain("string"), chain("integer")).unwrap();
    assert!(report.breaks().any(|change| change.rule == "too-complex"), "{:?}", report.changes.first());
}

#[test]
fn wide_enums_and_patterns() {
    let values =
        |from: usize| format!(r#"{{"enum": [{}]}}"#, (from..from + 5_000).map(|at| at.to_string()).collect::<Vec<_>>().join(","));
    assert!(!json_schema(values(0), values(1)).unwrap().compatible());
    let pattern = r#"{"type": "string", "enum": ["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!"], "pattern": "^(a+)+$"}"#;
    assert!(json_schema(pattern, pattern.replace("a+", "a*")).is_ok());
    let names = |suffix: &str| {
        let all: Vec<String> =
            (0..300).map(|at| format!(r#""^{}{at}{suffix}": {{"type": "integer"}}"#, "(x+x+)+".repeat(3))).collect();
        let named: Vec<String> = (0..300).map(|at| format!(r#""{}{at}": {{"type": "string"}}"#, "x".repeat(60))).collect();
        format!(r#"{{"properties": {{{}}}, "patternProperties": {{{}}}}}"#, named.join(","), all.join(","))
    };
    assert!(json_schema(names("y"), names("z")).is_ok());
}

#[test]
fn trees_that_multiply() {
    let tree = |ty: &str| {
        let sides: Vec<String> = (0..20).map(|at| format!(r##""s{at}": {{"$ref": "#/$defs/t{}"}}"##, at % 5)).collect();
        let trees: Vec<String> = (0..5)
            .map(|at| {
                format!(r#""t{at}": {{"type": "object", "properties": {{"v{at}": {{"type": "{ty}"}}, {}}}}}"#, sides.join(","))
            })
            .collect();
        format!(r##"{{"$ref": "#/$defs/t0", "$defs": {{{}}}}}"##, trees.join(","))
    };
    assert!(!json_schema(tree("string"), tree("integer")).unwrap().compatible());
    assert!(json_schema(tree("integer"), tree("integer") + " ").unwrap().compatible());
}

#[test]
fn nothing_is_fetched() {
    for reference in ["http://127.0.0.1:9/a.json", "file:///etc/passwd", "other.json#/a", "//host/x"] {
        let schema = format!(r#"{{"$ref": "{reference}"}}"#);
        assert!(json_schema(&schema, "{}").unwrap_err().problem.contains("nothing is fetched"), "{reference}");
    }
    let proto = r#"syntax = "proto3"; import "/etc/passwd"; message M {}"#;
    assert!(compare(Format::Protobuf, proto.into(), proto.into()).unwrap().compatible());
}

#[test]
fn protobuf_without_end() {
    for text in [
        "message A {".repeat(5_000),
        "option x = {".repeat(5_000),
        "extend A {".repeat(5_000),
        "message M { optional group G = 1 {".into(),
        "/* ".into(),
        "message M { string a = 1 [(x) = ".into(),
        "service S {".into(),
    ] {
        assert!(compare(Format::Protobuf, text.clone(), String::new()).is_err(), "{}", &text[..12]);
    }
    let groups = "message M {".to_owned() + &"optional group G = 1 {".repeat(2_000);
    assert!(compare(Format::Protobuf, groups, String::new()).is_err());
}

#[test]
fn avro_names_that_lead_far() {
    let chain = |ty: &str| {
        let records: Vec<String> = (0..2_000)
            .map(|at| {
                let inner = if at == 0 { format!("\"{ty}\"") } else { format!("\"R{}\"", at - 1) };
                format!(r#"{{"type": "record", "name": "R{at}", "fields": [{{"name": "n", "type": {inner}}}]}}"#)
            })
            .collect();
        format!("[{}]", records.join(","))
    };
    assert!(!compare(Format::Avro, chain("string"), chain("int")).unwrap().compatible());
}

/// Returns two schemas with the given number of parts.
type Pair<'a> = &'a dyn Fn(usize) -> [String; 2];

/// Ten times as many parts may take a little more than ten times as long, but not a hundred times.
#[test]
fn time_grows_as_the_work_does() {
    let fields = |count: usize, ty: &str| (1..=count).map(|at| format!("{ty} f{at} = {at};")).collect::<Vec<_>>().concat();
    let values = |count: usize, name: &str| (0..count).map(|at| format!("{name}{at} = {at};")).collect::<Vec<_>>().concat();
    let avro = |count: usize, ty: &str| {
        let fields: Vec<String> = (0..count).map(|at| format!(r#"{{"name":"f{at}","type":"{ty}"}}"#)).collect();
        format!(r#"{{"type":"record","name":"R","fields":[{}]}}"#, fields.join(","))
    };
    let message = |count, ty: &str| format!("message M {{ {} }}", fields(count, ty));
    let enumeration = |count, name: &str| format!("enum E {{ {} }}", values(count, name));
    let pairs: [(Format, Pair<'_>); 3] = [
        (Format::Protobuf, &|count| [message(count, "int32"), message(count, "int64")]),
        (Format::Protobuf, &|count| [enumeration(count, "A"), enumeration(count, "B")]),
        (Format::Avro, &|count| [avro(count, "int"), avro(count, "long")]),
    ];
    for (format, pair) in pairs {
        let takes = |count: usize| {
            let [old, new] = pair(count);
            let begin = ThreadTime::now();
            (0..5).for_each(|_| assert!(check(&old, &new, comparison(format)).is_ok()));
            begin.elapsed()
        };
        let (small, large) = (takes(800), takes(8_000));
        println!("{format:?}: {small:?}, {large:?}");
        assert!(large < small * 40, "{format:?}: {small:?}, {large:?}");
    }
}
