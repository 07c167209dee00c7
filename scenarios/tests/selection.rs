//! Tests `[check] invariants` on the directed scenarios: the violation of a disabled invariant
//! neither hides that of an enabled one, nor causes a false one or a panic.

#![allow(clippy::disallowed_methods)] // It reads the scenarios.

use serde_json::Value;

use crate::common::{ROOT, file, folder, shaketable};

/// Scenarios that violate this invariant only after, or together with, another one.
const SECOND_VIOLATIONS: &[(&str, &str)] = &[
    ("paxos-learns-from-any-vote", "chosen-by-quorum"),
    ("paxos-noop-over-truncated", "same-state"),
    ("raft-commits-old-term", "state-machine-safety"),
    ("raft-torn-tail-for-rot", "election-safety"),
    ("registry-future-watch-gets-the-past", "watch-complete"),
    ("ring-acks-before-sync", "convergence"),
    ("shards-compacts-only-itself", "election-safety"),
    ("synod-proposes-own-value", "p2b"),
    ("three-phase-skips-pre-commit", "commit-needs-all-prepared"),
    ("transactions-decision-overwritten", "commit-needs-all-prepared"),
    ("two-phase-commits-before-record", "atomic-commitment"),
    ("zab-acks-before-history", "linearizable-writes"),
    ("zab-extra-entry-kept", "primary-integrity"),
    ("zab-hole-handed-on", "total-order"),
];

/// Scenarios that satisfy this invariant, but seem not to if its bookkeeping stops at the violation
/// of another one.
const NOT_VIOLATED: &[(&str, &str)] = &[
    ("dynamo-siblings-explode", "unique-dots"),
    ("paxos-acks-before-sync", "promise-kept"),
    ("paxos-duplicate-ballot", "validity"),
    ("paxos-joiner-promise-not-awaited", "chosen-by-quorum"),
    ("raft-votes-by-length", "election-safety"),
    ("raft-votes-twice", "leader-completeness"),
    ("synod-ballot-not-durable", "validity"),
    ("synod-stale-promise-counted", "validity"),
];

fn directed(name: &str) -> String {
    std::fs::read_to_string(format!("{ROOT}/scenarios/negative/directed/{name}.toml")).expect("a directed scenario")
}

/// Returns the text between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &str, end: char) -> Option<&'a str> {
    text.split_once(start)?.1.split(end).next()
}

/// Returns a directed scenario with one invariant enabled, and without the check of the history.
/// It expects a violation of that invariant if `violated`, and otherwise none.
fn with_only(name: &str, invariant: &str, violated: bool) -> String {
    let (mut text, mut table) = (String::new(), "");
    let original = directed(name);
    for line in original.lines() {
        table = if line.starts_with('[') { line } else { table };
        if table != "[check]" && table != "[expect]" {
            text += &format!("{line}\n");
        }
    }
    text += &format!("[check]\nlinearizable = false\ninvariants = [\"{invariant}\"]\n");
    if violated {
        text += &format!("[expect]\nverdict = {{ violation = \"invariant/{invariant}\", within-seeds = 1 }}\n");
    }
    text
}

/// Runs each scenario with its one invariant. Returns the results.
fn run(test: &str, cases: &[(&str, &str)], violated: bool) -> Vec<Value> {
    let (inputs, out) = (folder(test), folder(&format!("{test}-out")));
    for (name, invariant) in cases {
        file(&inputs, &format!("{name}--{invariant}.toml"), &with_only(name, invariant, violated));
    }
    let [inputs, out] = [&inputs, &out].map(|path| path.to_str().expect("a UTF-8 path"));
    let output = shaketable(&["run", inputs, "--format", "json", "--out", out]);
    let report: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr));
    let results = report["scenarios"].as_array().expect("a list of results").clone();
    assert_eq!(results.len(), cases.len());
    results
}

/// An expected violation also requires that the correct protocol passes the same scenario.
fn assert_as_expected(results: &[Value]) {
    for result in results {
        assert_eq!(result["ok"], true, "{}: {} {}", result["name"], result["outcome"], result["violations"]);
    }
}

/// Returns the directed scenarios that expect the violation of an invariant, with its name.
fn invariant_bugs() -> Vec<(String, String)> {
    let files = std::fs::read_dir(format!("{ROOT}/scenarios/negative/directed")).expect("a folder of scenarios");
    let bug = |path: std::path::PathBuf| {
        let name = path.file_stem()?.to_str()?;
        Some((name.to_owned(), between(&directed(name), "violation = \"invariant/", '"')?.to_owned()))
    };
    let bugs: Vec<_> = files.filter_map(|file| bug(file.expect("a file").path())).collect();
    assert!(bugs.len() > 100, "only {} scenarios were recognized", bugs.len());
    bugs
}

#[test]
fn a_disabled_invariant_does_not_hide_an_enabled_one() {
    assert_as_expected(&run("selection-second", SECOND_VIOLATIONS, true));
}

#[test]
fn a_disabled_invariant_causes_no_false_violation() {
    let mut results = run("selection-false", NOT_VIOLATED, false);
    // With these bugs, a node wins its first campaign, and ignores the command for the second.
    for protocol in ["raft/votes-by-length", "synod/stale-promise-counted"] {
        let index = results.iter().position(|result| result["protocol"] == protocol).expect("it ran");
        assert_eq!(results.remove(index)["evidence"]["gaps"][0]["kind"], "uninjected-fault");
    }
    // With two leaders in one term, one of them never learns of the other's entries.
    let index = results.iter().position(|result| result["protocol"] == "raft/votes-twice").expect("it ran");
    assert_eq!(results.remove(index)["violations"][0]["signature"], "liveness/catch-up");
    assert_as_expected(&results);
}

#[test]
fn a_bug_is_caught_by_its_invariant_alone_and_the_correct_protocol_passes() {
    let bugs = invariant_bugs();
    let cases: Vec<_> = bugs.iter().map(|(name, invariant)| (name.as_str(), invariant.as_str())).collect();
    assert_as_expected(&run("selection-own", &cases, true));
}

/// The bookkeeping is the same whichever other invariant is enabled, until that one is violated. So
/// the first and the last of them cover nearly as much as all would.
#[test]
#[ignore = "nightly"]
fn nothing_panics_after_the_violation_of_a_disabled_invariant() {
    let (bugs, protocols) = (invariant_bugs(), shaketable_all_protocols::all());
    let mut cases = Vec::new();
    for (name, own) in &bugs {
        let text = directed(name);
        let named = between(&text, "protocol = \"", '"').and_then(|name| name.split('/').next());
        let protocol = protocols.iter().find(|known| named == Some(known.name));
        let protocol = protocol.expect("a built-in protocol");
        let runs = |other: &&str| other != own && (text.contains("\n[heal]") || !protocol.after_heal.contains(other));
        let mut others = protocol.properties.iter().map(|property| property.name).filter(runs);
        cases.extend([others.next(), others.next_back()].into_iter().flatten().map(|other| (name.as_str(), other)));
    }
    for result in run("selection-others", &cases, false) {
        for violation in result["violations"].as_array().expect("a list of violations") {
            let signature = violation["signature"].as_str().expect("a signature");
            assert!(!signature.starts_with("panic"), "{}: {}", result["name"], violation["story"]);
        }
    }
}
