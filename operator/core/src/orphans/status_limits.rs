//! Keeps a Broker's status readable, however many orphans and namespaces it has.

use entente_crds::broker::{NamespaceUse, Orphan};

const MAX_NAMESPACES: usize = 200;
const MAX_ORPHANS: usize = 50;

/// Keeps the orphans with the most messages. Returns the number of all, if some were left out.
pub fn shorten_orphans(orphans: &mut Vec<Orphan>) -> Option<i64> {
    let count = (orphans.len() > MAX_ORPHANS).then(|| i64::try_from(orphans.len()).unwrap_or(i64::MAX));
    orphans.sort_by(|a, b| b.messages.cmp(&a.messages).then_with(|| a.virtual_host.cmp(&b.virtual_host)));
    orphans.truncate(MAX_ORPHANS);
    count
}

/// Keeps the first namespaces by name.
pub fn shorten_namespaces(namespaces: &mut Vec<NamespaceUse>) {
    namespaces.sort_by(|a, b| a.name.cmp(&b.name));
    namespaces.truncate(MAX_NAMESPACES);
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;

    fn orphans(count: i64) -> Vec<Orphan> {
        let since = || Time(Timestamp::UNIX_EPOCH);
        let orphan = |n| Orphan { virtual_host: format!("n{n}"), queues: 1, messages: Some(n), uncounted: None, since: since() };
        (0..count).map(orphan).collect()
    }

    #[test]
    fn of_hundreds_of_orphans_the_fullest_are_listed_and_all_are_counted() {
        let mut many = orphans(300);
        assert_eq!(shorten_orphans(&mut many), Some(300));
        assert_eq!((many.len(), many[0].messages, many[49].messages), (50, Some(299), Some(250)));
        assert_eq!(shorten_orphans(&mut orphans(50)), None);
    }
}
