//! The workloads that the models of `check` verify. Each client is its own store.

use super::project::Project;
use crate::common::{file, folder};

/// Reads requests into `$f` and the positional parameters, which are the words of the value.
const CLIENT: &str = r#"ok() { echo "{\"type\":\"ok\",\"value\":$1}"; }
k1=0 k2=0
while read request; do
  n=$((n + 1)) f=${request#*\"f\":\"}; f=${f%%\"*}
  IFS='{}:,"'; set -- ${request#*\"value\":}; unset IFS; set -- $*
  case $f in BODY esac
done"#;

const SET: &str = r#"add) all=$all${all:+,}$1; ok null;; read) ok "[$all]";;"#;
const LOCK: &str = "acquire) ok ${free:-true}; free=false held=true;; release) ok ${held:-false}; free= held=;;";
const BANK: &str = r#"transfer) : $(($2 -= $6)) $(($4 += $6)); ok null;; read) ok "{\"k1\":$k1,\"k2\":\"$k2\"}";;"#;

fn run(workload: &str, body: &str, settings: &str, code: i32) -> (Project, String) {
    let project = Project(folder(&format!("programs-workload-{workload}")));
    file(&project.0, "client.sh", &CLIENT.replace("BODY", body));
    let scenario = format!(
        "protocol = 'program'\nnodes = 1\nduration = '2s'\nseeds = '0..1'\n[program]\ncommand = 'sleep 1000'\n\
         [clients]\ncommand = 'sh client.sh'\npause = '100ms'\nworkload = '{workload}'\n{settings}\n"
    );
    let report = project.run(&scenario, code);
    (project, report)
}

#[track_caller]
fn fails(workload: &str, body: &str, settings: &str, expected: [&str; 2]) -> Project {
    let (project, report) = run(workload, body, settings, 1);
    assert!(expected.iter().all(|text| report.contains(text)), "{report}");
    project
}

#[test]
fn the_final_read_finds_a_lost_element() {
    run("set", SET, "count = 1", 0);
    let lossy = SET.replace("add)", "add) [ $n = 3 ] ||");
    fails("set", &lossy, "count = 1\nreads = 0", ["invariant/set-contents", "lacks the acknowledged element 100000"]);
    let unsure = SET.replace("add)", r#"add) [ $n = 3 ] && echo '{"type":"info"}' && continue;"#);
    run("set", &unsure, "count = 1\nreads = 0", 0);
}

#[test]
fn a_lock_has_one_holder() {
    run("lock", LOCK, "count = 1", 0);
    let project = fails("lock", LOCK, "count = 2", ["invariant/mutual-exclusion", "acquire k1 c2"]);
    let case = "shaketable-out/s-invariant-mutual-exclusion-0.toml";
    project.expect(&["shrink", case, "-o", "small.toml"], 0);
    assert!(project.expect(&["replay", "small.toml"], 1).contains("exactly as recorded"));
    assert!(run("lock", "*) ok false;;", "count = 1", 3).1.contains("nothing was checked"));
}

#[test]
fn transfers_keep_the_total() {
    let settings = "count = 1\naccounts = 2";
    run("bank", BANK, settings, 0);
    let only_debits = BANK.replace(" $(($4 += $6))", "");
    fails("bank", &only_debits, &format!("{settings}\nreads = 0"), ["invariant/balances", "a total of 0"]);
    fails("bank", BANK, &format!("{settings}\noverdraft = false"), ["invariant/balances", "non-negative"]);
    fails("bank", BANK, "count = 1\naccounts = 3", ["invariant/balances", "a balance for account"]);
}

#[test]
fn ids_are_unique_across_clients() {
    run("unique-ids", "generate) ok $n;;", "count = 1", 0);
    fails("unique-ids", "generate) ok $n;;", "count = 2", ["invariant/unique-ids", "generate at n1 → 1 "]);
}

#[test]
fn the_workloads_of_programs_are_listed_and_explained() {
    let listed = crate::common::shaketable(&["list", "workloads"]).stdout;
    for name in ["set", "lock", "bank", "unique-ids", "revisions"] {
        assert!(listed.lines().any(|line| line.split_whitespace().next() == Some(name)), "{name}: {listed}");
    }
    for name in ["set-contents", "backup-contents", "watch-order", "revisions", "valid-results"] {
        assert_eq!(crate::common::shaketable(&["explain", name]).code, Some(0), "{name}");
    }
}
