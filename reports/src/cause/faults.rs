//! Labels of faults: the target, and the other arguments with their keys, without defaults.

use shaketable_sim::faults::{FAULTS, FaultType};
use shaketable_sim::param::Args;
use shaketable_sim::protocol::internal::HOSTED_FAULTS;

use crate::recording::{Band, LaneAt, Recording};

pub(crate) fn built_in(kind: &str) -> Option<&'static FaultType> {
    FAULTS.iter().chain(&HOSTED_FAULTS).find(|known| known.name == kind)
}

/// Splits an inline table of TOML into its keys and values.
fn entries(table: &str) -> Option<Vec<(&str, &str)>> {
    let inner = table.trim().strip_prefix('{')?.strip_suffix('}')?;
    let (mut depth, mut quoted, mut escaped) = (0, false, false);
    let separates = |letter: char| {
        match letter {
            _ if escaped => escaped = false,
            '\\' => escaped = quoted,
            '"' => quoted = !quoted,
            '[' | '{' if !quoted => depth += 1,
            ']' | '}' if !quoted => depth -= 1,
            _ => return letter == ',' && depth == 0 && !quoted,
        }
        false
    };
    let entries = inner.split(separates).filter(|entry| !entry.trim().is_empty());
    entries.map(|entry| entry.trim().split_once(" = ")).collect()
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
pub(crate) fn label(kind: &str, table: &str) -> String {
    let Some(mut entries) = specified(kind, table) else { return format!("{kind} {table}") };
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
pub(crate) fn targets(recording: &Recording, band: &Band) -> Vec<LaneAt> {
    let entries = entries(&band.what).unwrap_or_default();
    let named = entries.iter().find(|(key, _)| *key == "node").map_or("", |(_, value)| value);
    let is_named = |lane: &LaneAt| named.split('"').any(|name| name == recording.lane(*lane).name);
    let targets: Vec<LaneAt> = band.on.iter().copied().filter(is_named).collect();
    if targets.is_empty() { band.on.clone() } else { targets }
}
