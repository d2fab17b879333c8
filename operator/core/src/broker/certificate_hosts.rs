//! Determines the host names in the nodes' certificate.

use std::net::IpAddr;

use super::names::{self, Identity};

/// Returns every DNS name under which clients, the operator and the nodes themselves reach a node. The first is the
/// full name of the client Service.
pub fn hosts(identity: Identity<'_>, cluster_domain: &str) -> Vec<String> {
    let namespace = identity.namespace;
    let client = names::client_service(identity.name);
    let nodes = names::headless_service(identity.name);
    vec![
        format!("{client}.{namespace}.svc.{cluster_domain}"),
        format!("{client}.{namespace}.svc"),
        format!("{client}.{namespace}"),
        client,
        format!("*.{nodes}.{namespace}.svc.{cluster_domain}"),
        format!("*.{nodes}.{namespace}.svc"),
        format!("*.{nodes}.{namespace}"),
        format!("*.{nodes}"),
        "localhost".to_owned(),
    ]
}

/// Returns an entry of `tls.additionalNames` as it stands in a certificate; `None` if it is neither a DNS name nor an IP address.
pub fn normalize(name: &str) -> Option<String> {
    if let Ok(address) = name.parse::<IpAddr>() {
        return Some(address.to_string());
    }
    let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
    let is_valid = name.len() <= 253 && name.strip_prefix("*.").unwrap_or(&name).split('.').all(is_dns_label);
    is_valid.then_some(name)
}

pub(super) fn is_dns_label(name: &str) -> bool {
    let is_valid = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    (1..=63).contains(&name.len()) && name.chars().all(is_valid) && !name.starts_with('-') && !name.ends_with('-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_and_nodes_are_covered() {
        let hosts = hosts(Identity { name: "main", namespace: "messaging", uid: "1" }, "cluster.local");
        assert_eq!(hosts[0], "main.messaging.svc.cluster.local");
        for host in ["main", "main.messaging", "main.messaging.svc", "*.main-nodes.messaging.svc.cluster.local", "localhost"] {
            assert!(hosts.iter().any(|there| there == host), "{host}");
        }
    }

    #[test]
    fn further_names_are_taken_as_people_type_them() {
        for (typed, name) in [("MQ.Example.com.", "mq.example.com"), ("*.example", "*.example"), ("2001:DB8:0::1", "2001:db8::1")]
        {
            assert_eq!(normalize(typed).as_deref(), Some(name));
        }
        for typed in ["", "*", "a..b", "mq.example:5671", "amqps://mq", "m q", "a.*.b", "ä.example"] {
            assert_eq!(normalize(typed), None, "{typed}");
        }
    }
}
