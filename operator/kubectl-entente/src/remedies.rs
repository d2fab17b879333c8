//! What to do about a condition's reason, from the reference documentation.

use std::collections::HashMap;
use std::sync::LazyLock;

const CONDITIONS: &str = include_str!("../../../docs/reference/conditions.md");
/// Beginnings of remedies that say no more than the condition's own message.
const NO_REMEDY: [&str; 3] = ["Nothing", "Follow the message", "Change the spec"];

static REMEDIES: LazyLock<HashMap<&str, String>> = LazyLock::new(|| read(false));
static SCALING_REMEDIES: LazyLock<HashMap<&str, String>> = LazyLock::new(|| read(true));

fn read(of_scaling: bool) -> HashMap<&'static str, String> {
    let rows = CONDITIONS.lines().filter_map(|line| line.strip_prefix("| `")?.split_once("` | "));
    let remedy = |rest: &str| rest.trim_end().strip_suffix(" |")?.rsplit_once(" | ").map(|(_, remedy)| plain(remedy));
    let mut remedies = HashMap::new();
    for (reason, rest) in rows.filter(|(_, rest)| rest.contains("scaling |") == of_scaling) {
        if let Some(remedy) = remedy(rest).filter(|remedy| !NO_REMEDY.iter().any(|start| remedy.starts_with(start))) {
            // A reason with several rows has its main meaning first.
            remedies.entry(reason).or_insert(remedy);
        }
    }
    remedies
}

/// Returns what the documentation says to do about a reason that holds the autoscaler back.
pub fn scaling_remedy(reason: &str) -> Option<&'static str> {
    SCALING_REMEDIES.get(reason).map(String::as_str)
}

/// Returns what the documentation says to do about a reason. `None` if the condition's message says it all.
pub fn remedy(reason: &str) -> Option<&'static str> {
    REMEDIES.get(reason).map(String::as_str)
}

/// Removes the marks of Markdown: `[text](link)` becomes the text.
fn plain(markdown: &str) -> String {
    let mut text = String::new();
    let mut rest = markdown;
    while let Some((before, after)) = rest.split_once('[') {
        text.push_str(before);
        let Some((label, target)) = after.split_once("](") else {
            text.push('[');
            rest = after;
            continue;
        };
        text.push_str(label);
        rest = target.split_once(')').map_or("", |(_, after)| after);
    }
    text.push_str(rest);
    text.replace('`', "")
}

#[cfg(test)]
mod tests {
    use entente_crds::condition::reasons;

    use super::*;

    #[test]
    fn a_remedy_is_the_text_of_the_documentation() {
        assert_eq!(remedy(reasons::BROKER_UNREACHABLE), Some("Look at the Broker's pods and at NetworkPolicies."));
        assert_eq!(remedy(reasons::PROGRESSING), None);
        assert_eq!(remedy("NoSuchReason"), None);
    }

    #[test]
    fn links_and_code_become_text() {
        assert_eq!(plain("See [the `page`](a.md#b), or [ask]."), "See the page, or [ask].");
    }
}
