//! Tests that a bound reaches every command, or that the command says so.

use std::fs;

use super::{assert_has, check, project, row, text};
use crate::common::{file, json_in};

const BOUNDED: &str = r#"
protocol = "raft"
nodes = 3
duration = "4s"
seeds = "0..2"
fault = [{ crash = { node = "leader", at = "1s", for = "1s" } }]
heal = {}
expect.max-outage = "100ms"
"#;

#[test]
fn a_hunt_says_that_it_has_not_tested_a_bound() {
    let report = text(&project("hunt", BOUNDED), "hunt s.toml --from 0 --runs 20", 0);
    assert_has(&report, &["not tested `max-outage` in [expect]"]);
}

#[test]
fn ci_ends_with_the_failure_and_counts_it_once() {
    let directory = project("ci", BOUNDED);
    let report = text(&directory, "ci s.toml --junit junit.xml", 1);
    assert!(report.contains("`max-outage` in [expect] allows") && !report.contains("messages-sent"), "{report}");
    assert_has(&report, &["missed a bound in 2 of 2"]);
    let junit = fs::read_to_string(directory.join("junit.xml")).expect("it was written");
    assert_eq!(junit.matches("<failure").count(), 1, "{junit}");
    assert_ne!(check(&row(&directory, "run s.toml"), "liveness")["result"], "violated");
}

#[test]
fn a_stated_recovery_bound_may_end_after_the_run() {
    let directory = project("within", &BOUNDED.replace("expect.max-outage = \"100ms\"", ""));
    let digest = |options: &str| {
        json_in(&directory, &format!("replay s.toml --seed 0 --set=heal.at=3s{options}"))["digest"].take()
    };
    assert_eq!(digest(" --set=heal.within=60s"), digest(""));
    // These agents need more time than the duration leaves.
    text(&directory, "run s.toml --set=protocol=registry --set=nodes=5 --set=heal={at=3900ms,within=60s}", 0);
}

#[test]
fn a_case_follows_the_bounds_of_its_scenario() {
    let slow = BOUNDED.replace("expect.max-outage = \"100ms\"", "").replace("{}", "{ at = '1010ms', within = '50ms' }");
    for (scenario, edits) in [
        (BOUNDED, [("\"100ms\"", "\"3s\""), ("expect.max-outage = \"100ms\"", "")]),
        (&slow, [("'50ms'", "'2s'"), (", within = '50ms'", "")]),
    ] {
        let directory = project("follows", scenario);
        let row = row(&directory, "run s.toml");
        let case = row["violations"][0]["reproduce"].as_str().and_then(|line| line.split(' ').next_back());
        text(&directory, &format!("regress add {} --dir regressions", case.expect("a case")), 0);
        assert_has(&text(&directory, "regress run --dir regressions", 0), &["still fails; reproduced exactly"]);
        for (old, new) in edits {
            file(&directory, "s.toml", &scenario.replace(old, new));
            let result = json_in(&directory, "regress run --dir regressions");
            assert_eq!(result["cases"][0]["result"], "fixed", "{old} → {new}: {result}");
        }
    }
}

#[test]
fn a_case_with_a_bound_is_refreshed_and_names_a_bound_that_it_lacks() {
    let directory = project("refresh", BOUNDED);
    let row = row(&directory, "run s.toml");
    let case = row["violations"][0]["reproduce"].as_str().and_then(|line| line.split(' ').next_back());
    text(&directory, &format!("regress add {}", case.expect("a case")), 0);
    file(&directory, "s.toml", &format!("{BOUNDED}network.loss = '0.1%'"));
    text(&directory, "regress refresh", 0);
    file(&directory, "s.toml", &BOUNDED.replace("expect.max-outage = \"100ms\"", ""));
    text(&directory, "regress refresh --accept fixed", 0);
    file(&directory, "s.toml", BOUNDED);
    assert_has(&text(&directory, "regress run", 0), &["does not check `max-outage`"]);
}

#[test]
fn a_case_does_not_hold_without_its_scenario() {
    let scenario = "protocol = 'raft/votes-twice'\nraft = { elections = 'plain', election-timeout = ['150ms', '160ms'] }\n\
                    fault = [{ isolate = { node = 'leader', every = '1s', for = '500ms' } }]";
    let directory = project("gone", scenario);
    text(&directory, "shrink s.toml --seed 0 --to case.toml", 0);
    text(&directory, "regress add case.toml --name votes", 0);
    file(&directory, "s.toml", &scenario.replace("/votes-twice", ""));
    text(&directory, "regress refresh --accept fixed", 0);
    assert_has(&text(&directory, "regress run", 0), &["holds"]);

    fs::remove_file(directory.join("s.toml")).expect("it exists");
    file(&directory, "renamed.toml", scenario);
    assert_has(&text(&directory, "regress run", 3), &["s.toml is gone", "regress refresh --scenario FILE"]);
}
