//! Finds out who set a workload to zero replicas. A person wants the zero to stay. A manifest only sets the same zero
//! again on each apply.
//!
//! The API server names the managers of a field to a client that tries to change the field by server-side apply. This
//! check needs no right to read workloads.

/// Tools that write manifests without server-side apply, by the prefix of their field manager.
const APPLIERS: [&str; 8] = [
    "kubectl-client-side-apply",
    "kubectl-replace",
    "helm",
    "argocd",
    "kustomize-controller",
    "pulumi",
    "HashiCorp",
    "Terraform",
];

/// Returns whether a manifest sets the number of replicas, by the conflicts that the API server reports. If a person has
/// set the number too, the person's value counts.
pub fn is_declared<'a>(conflicts: impl IntoIterator<Item = &'a str>) -> bool {
    let mut managers = conflicts.into_iter().filter_map(|conflict| conflict.strip_prefix("conflict with \"")).peekable();
    managers.peek().is_some() && managers.all(is_manifest_tool)
}

/// Returns whether a conflict names a tool that applies manifests.
///
/// The text after `conflict with "` is `name" with subresource "scale" using apps/v1 at <time>`. The subresource is there
/// only if the manager wrote to one. `using …` is there only if the manager did not use server-side apply.
fn is_manifest_tool(manager: &str) -> bool {
    let Some((name, rest)) = manager.split_once('"') else { return false };
    let is_applied = !rest.contains(" using ");
    !rest.contains("with subresource") && (is_applied || APPLIERS.iter().any(|applier| name.starts_with(applier)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zero_of_a_manifest_is_distinguished_from_that_of_a_person() {
        for manifest in [
            "conflict with \"kubectl-client-side-apply\" using apps/v1 at 2026-12-01T08:00:00Z",
            "conflict with \"kubectl\"",
            "conflict with \"argocd-controller\" using apps/v1",
            "conflict with \"helm\" using apps/v1",
        ] {
            assert!(is_declared([manifest]), "{manifest}");
        }
        let person = "conflict with \"kubectl\" with subresource \"scale\" using apps/v1 at 2026-12-01T08:00:00Z";
        for person in [person, "conflict with \"kubectl-edit\" using apps/v1", "conflict with \"someone\" using apps/v1"] {
            assert!(!is_declared([person]), "{person}");
        }
        assert!(!is_declared(["conflict with \"kubectl\"", person]), "a sync with the same zero ends no pause");
        assert!(!is_declared([]) && !is_declared(["another word"]));
    }
}
