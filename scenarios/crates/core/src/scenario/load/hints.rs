//! Help for keys and values that other tools use. A similar spelling would not find ours.

use shaketable_sim::param::{Entry, Param, RawKind};

/// Returns the help for a key that is unknown in the table `here`, which has these parameters.
pub(super) fn of_key(key: &str, here: &str, params: &[&[Param]]) -> Option<String> {
    let has = |name: &str| params.iter().copied().flatten().any(|param| param.name == name);
    let help = match (key, here) {
        ("latency", "network") => "did you mean `delay`?",
        ("latency" | "delay", "disk") => "did you mean `sync`?",
        ("latency", _) if has("by") => "did you mean `by`?",
        ("link" | "links" | "region" | "regions", "network") => {
            "a distant link is a `[[fault]]`, such as `slow-link = { from = [\"n1\", \"n2\"], to = \"n3\", both = true, \
             by = \"40ms\", at = \"0s\", permanent = true }`"
        }
        ("between", "partition") => {
            "write a key such as `groups = [[\"n1\"], [\"n2\", \"n3\"]]`; for a single link, use \
             `cut = { from = \"leader\", to = \"follower\", both = true, … }`"
        }
        ("between", _) if has("both") => "write keys such as `from = \"n1\", to = \"n2\", both = true`",
        ("pre-vote" | "prevote" | "check-quorum", _) if has("elections") => {
            "set `elections` to `\"plain\"`, `\"check-quorum\"` or `\"pre-vote\"`"
        }
        ("clients", "clients") => "did you mean `count`?",
        ("p50" | "p90" | "p99", "expect") => {
            return Some(format!("write a bound such as `max-latency = {{ {key} = \"200ms\" }}`"));
        }
        _ => return None,
    };
    Some(help.to_owned())
}

/// Returns the help for an invalid value in the table `here`.
pub(super) fn of_value(entry: &Entry, here: &str) -> Option<&'static str> {
    match (here, entry.key.as_str(), &entry.value.kind) {
        ("", "protocol", RawKind::List(_)) => Some("name one here, and compare with `run FILE --set protocol=A,B`"),
        ("", "nodes", RawKind::List(_)) => Some("write one number here, and compare with `run FILE --set nodes=3,5`"),
        ("", "nodes", RawKind::Text(text)) if text.contains(['.', ',', '-', ' ']) => {
            Some("write one number, or compare several with `run FILE --set nodes=3,5`")
        }
        ("crash", "disk", RawKind::Text(text)) if text == "wipe" => {
            Some("the loss of a disk is another fault, such as `wipe = { node = \"n1\", at = \"1s\", for = \"1s\" }`")
        }
        _ => None,
    }
}

/// Returns the help for a key that other tools use for a fault, or for its type.
pub(super) fn of_fault(entry: &Entry) -> Option<String> {
    Some(match (entry.key.as_str(), &entry.value.kind) {
        ("type" | "kind" | "name", RawKind::Text(kind)) => {
            format!("the type is the key: write `{} = {{ … }}`", kind.escape_debug())
        }
        ("delay" | "latency", _) => "write a fault such as `slow-link = { by = \"100ms\", at = \"1s\" }`".to_owned(),
        ("join" | "leave" | "add-node" | "remove-node", _) => {
            "write a fault such as `reconfigure = { node = \"n1\", members = [\"n1\", \"n2\", \"n4\"], at = \"1s\" }`; `nodes` includes \
             those that join later, and `members` in the protocol's table is the initial number".to_owned()
}
        ("restart" | "reboot" | "kill" | "terminate", _) => "write a fault such as `crash = { node = \"n1\", at = \"1s\", for = \"100ms\" }`".to_owned(),
        _ => return None,
    })
}
