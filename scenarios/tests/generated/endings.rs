//! A planted bug of liveness, convergence or lost data is caught however its scenario ends.

use std::collections::BTreeSet;

use shaketable_sim::protocol::ProtocolType;
use toml::{Table, Value};

use super::in_parallel;
use crate::common::{file, files, folder, shaketable};
use crate::scale::scaled;

/// A variant may need this many times the seeds of its scenario.
const MARGIN: i64 = 3;

/// The variants that cannot tell a bug from the correct protocol, each with the reason.
const UNDECIDED: &[(&str, &str, &str)] = &[
    ("paxos-queues-retries", "distant", "a distant leader with a window of one is overloaded without the bug too"),
    ("raft-snapshot-in-one-piece", "no-heal", "the follower catches up late, but within the default bound"),
    ("raft-snapshot-in-one-piece", "default-bound", "the follower catches up late, but within the default bound"),
];

/// Returns whether only the end of a run shows this violation.
fn shows_after_heal(protocol: &ProtocolType, signature: &str) -> bool {
    let invariant = signature.strip_prefix("invariant/");
    signature.starts_with("liveness") || invariant.is_some_and(|name| protocol.after_heal.contains(&name))
}

fn variants(text: &str) -> [(&'static str, String); 4] {
    let (before, rest) = text.split_once("\n[heal]").unwrap_or((text, ""));
    let (heal, after) = rest.split_at(rest.find("\n[").unwrap_or(rest.len()));
    let unbounded = Vec::from_iter(heal.lines().filter(|line| !line.starts_with("within"))).join("\n");
    let region = "slow-link = { from = 'n3', to = 'not(n3)', both = true, by = '20ms', at = '0s', permanent = true }";
    [
        ("as-written", text.to_owned()),
        ("no-heal", format!("{before}{after}")),
        ("default-bound", format!("{before}\n[heal]{unbounded}{after}")),
        ("distant", format!("{text}\n[[fault]]\n{region}\n")),
    ]
}

#[test]
#[ignore = "nightly"]
fn a_bug_that_shows_after_the_heal_is_caught_however_its_scenario_ends_sampled() {
    let (protocols, folder) = (shaketable_all_protocols::all(), folder("endings"));
    let mut cases = Vec::new();
    for path in files(&["scenarios/negative"], ".toml") {
        let text = std::fs::read_to_string(&path).expect("text");
        let scenario: Table = text.parse().expect("a scenario");
        let Some((name, _bug)) = scenario["protocol"].as_str().and_then(|name| name.split_once('/')) else { continue };
        let protocol = protocols.iter().find(|protocol| protocol.name == name).expect("a built-in protocol");
        let Some(verdict) = scenario["expect"].get("verdict").and_then(Value::as_table) else { continue };
        let is_directed = path.parent().is_some_and(|parent| parent.ends_with("directed"));
        if is_directed || !shows_after_heal(protocol, verdict["violation"].as_str().expect("a signature")) {
            continue;
        }
        let seeds = verdict.get("within-seeds").and_then(Value::as_integer).unwrap_or(1);
        let text = text.replace(&format!("within-seeds = {seeds}"), &format!("within-seeds = {}", seeds * MARGIN));
        let text = text.lines().filter(|line| !line.starts_with("seeds")).collect::<Vec<_>>().join("\n");
        let text = format!("seeds = '0..{}'\n{text}\n", seeds * MARGIN);
        let stem = path.file_stem().and_then(|stem| stem.to_str()).expect("a name").to_owned();
        cases.extend(variants(&text).map(|(variant, text)| (stem.clone(), variant, text)));
    }
    let known = BTreeSet::from_iter(cases.iter().map(|(stem, variant, _)| (stem.as_str(), *variant)));
    assert!(known.len() >= 4 * 30, "{known:?}");
    assert!(UNDECIDED.iter().all(|(stem, variant, _)| known.contains(&(stem, variant))));
    cases.retain(|(stem, variant, _)| UNDECIDED.iter().all(|listed| (listed.0, listed.1) != (stem, variant)));
    // The step is a prime, so a sample covers all variants.
    let cases = Vec::from_iter(cases.into_iter().step_by(scaled(7, 1)));
    let missed = in_parallel(cases.len(), |index| {
        let (stem, variant, text) = &cases[index];
        let (path, out) = (file(&folder, &format!("{stem}+{variant}.toml"), text), folder.join("out"));
        let output = shaketable(&["run", &path, "--jobs=1", "--out", out.to_str().expect("text")]);
        (output.code != Some(0)).then(|| format!("{}{}", output.stdout, output.stderr))
    });
    let missed = Vec::from_iter(missed.into_iter().flatten());
    assert!(missed.is_empty(), "\n{}", missed.join("\n"));
}
