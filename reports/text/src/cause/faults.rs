//! Labels of faults: the target, and the other arguments with their keys, without defaults.

use std::sync::OnceLock;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::protocols::PROTOCOL_FAULTS;
use shaketable_sim::faults::{FAULTS, FaultType};
use shaketable_sim::param::Args;
use toml::de::DeValue;

use super::{Failure, rounded};
use crate::recording::{Band, LaneAt, Place, Recording};

static HOSTED_FAULTS: OnceLock<&[FaultType]> = OnceLock::new();

/// Lets this process describe the faults of hosted nodes. Further calls have no effect.
pub fn register_faults(faults: &'static [FaultType]) {
    HOSTED_FAULTS.get_or_init(|| faults);
}

pub fn built_in(kind: &str) -> Option<&'static FaultType> {
    let hosted = HOSTED_FAULTS.get().copied().unwrap_or_default();
    FAULTS.iter().chain(hosted).chain(&PROTOCOL_FAULTS).find(|known| known.name == kind)
}

/// Returns the keys and values of an inline table of TOML, as they are written and in their order.
fn entries(table: &str) -> Option<Vec<(&str, &str)>> {
    let table = table.trim();
    let parsed = DeValue::parse(table).ok()?;
    let mut spans = Vec::from_iter(parsed.get_ref().as_table()?.iter().map(|(key, value)| (key.span(), value.span())));
    spans.compact_sort_by_key(|(key, _)| key.start);
    spans.into_iter().map(|(key, value)| table.get(key).zip(table.get(value))).collect()
}

/// The entries whose values are not the defaults of this type of fault. The target always stays.
fn specified<'a>(kind: &str, table: &'a str) -> Option<Vec<(&'a str, &'a str)>> {
    let defaults = built_in(kind).map(|known| Args::defaults(known.params));
    let default = |key: &str| Some(defaults.as_ref()?.get(key)?.to_string());
    let mut entries = entries(table)?;
    entries.retain(|(key, value)| *key == "node" || default(key).as_deref() != Some(value));
    Some(entries)
}

/// Removes the defaults from a line that begins with a fault in TOML: `crash = {…}`.
pub(crate) fn without_defaults(line: &str) -> String {
    let shortened = || {
        let (kind, rest) = line.split_once(" = ")?;
        let (table, after) = rest.split_at(rest.rfind('}')? + 1);
        let entries: Vec<String> =
            specified(kind, table)?.iter().map(|(key, value)| format!("{key} = {value}")).collect();
        (!entries.is_empty()).then(|| format!("{kind} = {{ {} }}{after}", entries.join(", ")))
    };
    shortened().unwrap_or_else(|| line.to_owned())
}

/// A fault in a few words: `crash n2 (keep=50%)`, `cut n1 → n2`.
pub fn label(kind: &str, table: &str) -> String {
    specified(kind, table).map_or_else(|| format!("{kind} {table}"), |entries| label_of(kind, entries))
}

/// Rewrites a line that begins with a fault in TOML: `crash n2 at 1s for 200ms`.
pub(crate) fn brief(line: &str) -> String {
    let (label, time) = with_time(line);
    label + &time
}

/// Splits a fault, as a scenario file has it, into its label and its time: `kill db` and
/// ` at 1s for 200ms`. Any remark after the fault follows the time.
pub(crate) fn with_time(line: &str) -> (String, String) {
    let parsed = line.split_once(" = ").and_then(|(kind, rest)| {
        let (table, remark) = rest.split_at(rest.rfind('}')? + 1);
        Some((kind, specified(kind, table)?, remark))
    });
    let Some((kind, mut entries, remark)) = parsed else { return (line.to_owned(), String::new()) };
    // Such a fault waits from the start for its test, which the violation names.
    let awaits_test = entries.iter().any(|(key, _)| *key == "after-test");
    let time = entries.extract_if(.., |(key, _)| ["at", "for", "permanent", "after-test"].contains(key));
    let time = time.filter(|_| !awaits_test).map(|(key, value)| match (key, value.trim_matches('"').parse::<Span>()) {
        ("permanent", _) => ", permanently".to_owned(),
        (_, Ok(span)) => format!(" {key} {}", rounded(Instant::ZERO + span)),
        (_, Err(_)) => format!(" {key} {value}"),
    });
    let time = time.collect::<String>() + remark;
    (label_of(kind, entries), time)
}

fn label_of(kind: &str, mut entries: Vec<(&str, &str)>) -> String {
    // These only say how the fault was chosen.
    entries.retain(|entry| {
        entry.0 != "max-down" && (entry.0 != "seed" || built_in(kind).is_none()) && *entry != ("disk", "\"exact\"")
    });
    let mut take = |key: &str| {
        let (_, value) = entries.remove(entries.iter().position(|(other, _)| *other == key)?);
        Some(value.replace(['"', '[', ']'], ""))
    };
    let target = match take("node") {
        Some(node) => format!(" {node}"),
        None => match (take("from"), take("to")) {
            (None, None) => String::new(),
            (from, to) => {
                let arrow = if take("both").as_deref() == Some("true") { "↔" } else { "→" };
                format!(" {} {arrow} {}", from.as_deref().unwrap_or("all"), to.as_deref().unwrap_or("all"))
            }
        },
    };
    let rest: Vec<String> = entries.iter().map(|(key, value)| format!("{key}={}", value.replace('"', ""))).collect();
    if rest.is_empty() { format!("{kind}{target}") } else { format!("{kind}{target} ({})", rest.join(", ")) }
}

/// What a type of fault does, unless its name says it.
pub(super) fn meaning(kind: &str) -> Option<&'static str> {
    let obvious =
        ["crash", "kill", "terminate", "exec", "pause", "isolate", "partition", "cut", "clock-drift", "clock-jump"]
            .contains(&kind);
    built_in(kind).filter(|_| !obvious)?.doc.split(';').next()
}

/// The nodes that a fault is aimed at. Isolating one node affects the links of all.
pub fn targets(recording: &Recording, band: &Band) -> Vec<LaneAt> {
    let entries = entries(&band.what).unwrap_or_default();
    let named = entries.iter().find(|(key, _)| *key == "node").map_or("", |(_, value)| value);
    let is_named = |lane: &LaneAt| named.split('"').any(|name| name == recording.lane(*lane).name);
    let targets: Vec<LaneAt> = band.on.iter().copied().filter(is_named).collect();
    if targets.is_empty() { band.on.clone() } else { targets }
}

/// Returns the type of message that a fault is limited to.
pub(super) fn message(band: &Band) -> Option<&str> {
    entries(&band.what)?.into_iter().find(|(key, _)| *key == "message").map(|(_, kind)| kind.trim_matches('"'))
}

/// Returns whether an event receives a message from this fault. Its cause is the original send.
pub(super) fn redelivers(recording: &Recording, band: &Band, place: Place) -> bool {
    let event = recording.event(place);
    let is_of_type = |label| message(band) == Some(recording.labels.word(label));
    (band.kind.as_str(), band.from) == ("redeliver", event.at)
        && event.from.is_some_and(|from| from != event.lane && band.on.contains(&from) && band.on.contains(&event.lane))
        && event.label.is_some_and(is_of_type)
}

/// Returns the faults that are still active when a check of liveness fails.
pub(super) fn remaining<'a>(failure: &Failure<'a>) -> Vec<&'a Band> {
    let violation = failure.violation;
    let remains = |band: &&Band| {
        violation.signature.starts_with("liveness/")
            && band.to.is_none_or(|to| to > violation.at)
            && built_in(&band.kind).is_none_or(|kind| !kind.instantaneous)
    };
    super::decisive::before_violation(failure).filter(remains).collect()
}

/// The faults that change a disk while its node runs.
pub(super) const DISK: [&str; 4] = ["rot", "misdirected-write", "ignore-sync", "fail-sync"];

/// Returns the links on which a fault drops or holds messages, sorted, as pairs of sender and
/// receiver. `None` if it is another kind of fault.
pub fn cut_links(recording: &Recording, band: &Band) -> Option<Vec<(LaneAt, LaneAt)>> {
    let entries = entries(&band.what)?;
    let value = |key: &str| entries.iter().find(|(other, _)| *other == key).map(|(_, value)| *value);
    let lanes = |names: &str| {
        let is_named = |lane: &LaneAt| names.split('"').any(|name| name == recording.lane(*lane).name);
        Vec::from_iter((0..recording.lanes.len() as u32).map(LaneAt).filter(is_named))
    };
    let mut links = Vec::new();
    let mut cut = |from: &[LaneAt], to: &[LaneAt]| {
        links.extend(from.iter().flat_map(|from| to.iter().map(|to| (*from, *to))).filter(|(from, to)| from != to));
    };
    match band.kind.as_str() {
        "cut" | "hold" => {
            let (from, to) = (lanes(value("from")?), lanes(value("to")?));
            cut(&from, &to);
            if value("both") == Some("true") {
                cut(&to, &from);
            }
        }
        "isolate" => {
            let (nodes, direction) = (lanes(value("node")?), value("direction"));
            let others = Vec::from_iter(band.on.iter().copied().filter(|lane| !nodes.contains(lane)));
            if direction != Some("\"in\"") {
                cut(&nodes, &others);
            }
            if direction != Some("\"out\"") {
                cut(&others, &nodes);
            }
        }
        "partition" => {
            let groups: Vec<serde_json::Value> = serde_json::from_str(value("groups")?).ok()?;
            let groups = Vec::from_iter(groups.iter().map(|group| lanes(&group.to_string())));
            // Groups may overlap, and then their common nodes reach both.
            for from in &band.on {
                let is_apart = |to: &&LaneAt| !groups.iter().any(|group| group.contains(from) && group.contains(to));
                cut(&[*from], &Vec::from_iter(band.on.iter().filter(is_apart).copied()));
            }
        }
        _ => return None,
    }
    links.compact_sort();
    links.dedup();
    Some(links)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_keep_their_order_and_their_text() {
        let table = r#"{ node = ["a,b", "}"], on = { b = 1, a = [[2], []] }, at = "1s" }"#;
        let expected = [("node", r#"["a,b", "}"]"#), ("on", "{ b = 1, a = [[2], []] }"), ("at", "\"1s\"")];
        assert_eq!(entries(table).unwrap(), expected);
        assert_eq!(entries("{}"), Some(Vec::new()));
    }
}
