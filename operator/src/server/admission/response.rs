//! The answer to the API server.

use entente_core::admission_result::AdmissionResult;
use serde_json::{Value, json};

use super::request::Operation;

/// Returns the answer as an AdmissionReview.
pub fn review(uid: &str, operation: Operation, result: &AdmissionResult) -> Value {
    let mut response = json!({"uid": uid, "allowed": result.is_admitted()});
    if let Some(message) = result.message() {
        // The API server itself uses the same codes for an invalid field and for a forbidden operation.
        let (code, reason) = if operation == Operation::Delete { (403, "Forbidden") } else { (422, "Invalid") };
        response["status"] = json!({"code": code, "reason": reason, "message": message});
    }
    if !result.warnings().is_empty() {
        response["warnings"] = json!(result.warnings());
    }
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_result_has_its_field() {
        let mut result = AdmissionResult::default();
        assert_eq!(review("7", Operation::Create, &result)["response"], json!({"uid": "7", "allowed": true}));
        result.warn("look");
        result.refuse("no");
        let answer = review("7", Operation::Create, &result);
        assert_eq!((&answer["apiVersion"], &answer["kind"]), (&json!("admission.k8s.io/v1"), &json!("AdmissionReview")));
        let status = json!({"code": 422, "reason": "Invalid", "message": "no"});
        assert_eq!(answer["response"], json!({"uid": "7", "allowed": false, "status": status, "warnings": ["look"]}));
        assert_eq!(review("7", Operation::Delete, &result)["response"]["status"]["code"], 403);
    }
}
