//! Tests the isolation levels that are checked only if selected.

use crate::common::{file, folder, shaketable};
use crate::levels::{check, unwrapped};

/// Returns a history of sequential transactions, each with its process.
fn history(transactions: &[(u32, &str)]) -> String {
    let events = |(process, value): &(u32, &str)| {
        ["invoke", "ok"].map(|kind| format!("{{:process {process} :type :{kind} :f :txn :value [{value}]}}\n")).concat()
    };
    transactions.iter().map(events).collect()
}

#[test]
fn each_level_forbids_its_own_anomaly() {
    const LEVELS: [&str; 6] =
        ["monotonic-atomic-view", "read-atomic", "causal-cerone", "causal", "consistent-view", "conflict-serializable"];
    let both = (0, "[:append :a 1] [:append :b 1]");
    let cause = [(0, "[:w :a 1]"), (1, "[:r :a 1] [:w :b 1]"), (2, "[:r :b 1] [:r :a nil]")];
    type Transactions<'a> = &'a [(u32, &'a str)];
    let cases: [(Transactions<'_>, [i32; 6], &str); 6] = [
        (&[both, (1, "[:r :a [1]] [:r :b []]")], [1, 1, 1, 1, 1, 1], "OTV"),
        (&[both, (1, "[:r :b []] [:r :a [1]]")], [0, 1, 1, 1, 1, 1], "fractured read"),
        (&cause, [0, 0, 1, 1, 1, 1], "causality violation"),
        (&[(0, "[:w :a 1]"), (0, "[:r :a nil]")], [0, 0, 0, 1, 0, 0], "before process 0 invoked T2"),
        (&[(0, "[:r :a nil] [:w :a 1]"), (1, "[:r :a nil] [:w :a 2]")], [0, 0, 0, 0, 1, 1], "lost update"),
        (&[(0, "[:r :a nil] [:w :b 1]"), (1, "[:r :b nil] [:w :a 1]")], [0, 0, 0, 0, 0, 1], "write skew"),
    ];
    let folder = folder("elle-levels");
    for (transactions, codes, anomaly) in cases {
        let path = file(&folder, "history.edn", &history(transactions));
        let outputs = LEVELS.map(|level| check(&[&path, "--level", level]));
        assert_eq!(outputs.each_ref().map(|output| output.code), codes.map(Some), "{transactions:?}");
        let weakest = outputs.iter().find(|output| output.code == Some(1)).map(unwrapped).unwrap_or_default();
        assert!(weakest.contains(anomaly), "{weakest}");
    }
}

#[test]
fn a_scenario_selects_a_level_by_either_key() {
    let folder = folder("elle-scenarios");
    let run = |keys: &str| {
        let text = format!("protocol = 'raft'\nnodes = 3\nduration = '1s'\nclients.workload = 'lists'\n{keys}");
        shaketable(&["run", &file(&folder, "s.toml", &text), "--seeds", "0..1"])
    };
    for level in ["read-atomic", "causal", "strong-serializable", "strong-session-read-committed"] {
        for keys in ["check.isolation", "check.level", "check.model = 'list-append'\ncheck.level"] {
            let output = run(&format!("{keys} = '{level}'"));
            assert_eq!(output.code, Some(0), "{keys} {level}: {}{}", output.stdout, output.stderr);
        }
    }
    let refused = run("check.isolation = 'cursor-stability'");
    assert!(refused.code == Some(2) && refused.stderr.contains("cursor-stability"), "{}", refused.stderr);
}
