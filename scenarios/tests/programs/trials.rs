//! What a hunt claims about its trials and its stored failures.

use std::collections::{BTreeMap, BTreeSet};

use super::compiler::compile;
use super::exit_codes::NOTHING_FOUND;
use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use crate::common::{file, folder};

#[test]
#[ignore = "nightly"]
fn two_bugs_in_one_pack_are_told_from_its_other_trials() {
    let project = Project(folder("programs-trials-pack"));
    file(&project.0, "app.py", include_str!("two_bugs.py"));
    let scenario = "protocol = 'program'\nduration = '5s'\nswarm.without = ['patterns', 'crash-sites']\n[program]\n\
        groups.api = { role = 'service', command = '/usr/bin/python3 -S app.py serve', log.ready = 'ready' }\n\
        test.during = '/usr/bin/python3 -S app.py test'";
    let report = project.expect(&["hunt", &file(&project.0, "s.toml", scenario), "--from=0", "--runs=24"], 1);
    assert_has(&report, &["4 of 4 lost responses tried, 2 failed, 2 tolerated", "reserved twice", "charged twice"]);
}

/// Builds `orders.c` with a bug, and a pause in microseconds.
fn orders(project: &Project, bug: u8, pause: &str) {
    let source = file(&project.0, "orders.c", &include_str!("orders.c").replace("800000", pause));
    compile(source, &["-w", "-O1", &format!("-DBUG={bug}")], &project.0.join("orders"));
    let group =
        |name| format!("groups.{name} = {{ role = 'service', command = './orders {name}', log.ready = 'listening' }}");
    let test = "test = { during = './orders test 10', within = '2min' }";
    let groups = ["db", "api"].map(group).join("\n");
    file(&project.0, "s.toml", &format!("protocol = 'program'\nduration = '12s'\n[program]\n{groups}\n{test}"));
}

#[test]
#[ignore = "nightly"]
fn the_recovery_is_tested_after_an_excused_failure() {
    for (bug, code, result) in [(0, NOTHING_FOUND, "tolerated"), (7, 1, "failed")] {
        let project = Project(folder(&format!("programs-trials-recovery-{bug}")));
        orders(&project, bug, "800000");
        let hunted = project.json("hunt s.toml --from=0 --runs=40 --fail-fast", code);
        let patterns = hunted["scenarios"][0]["patterns"].as_array().expect("patterns");
        let of =
            |name: &str| patterns.iter().find(|one| one["name"] == name && one["target"] == "db").expect("a pattern");
        assert_eq!(of("outage under load")["result"], result, "{patterns:?}");
        assert!(bug > 0 || hunted.to_string().contains("excused-failure"));
        // It begins after the test has ended. A hunt that fails fast does not reach it.
        assert_eq!(of("outage")["result"], if bug == 0 { "unchecked" } else { "pending" });
        if bug > 0 {
            let case = case_of(&hunted["found"][0]);
            assert_has(&project.expect(&["replay", case], 1), &["passes if the application is restarted"]);
            project.expect(&["regress", "add", case], 0);
            orders(&project, 0, "800000");
            assert_eq!(project.json("regress run", 1)["cases"][0]["result"], "fixed");
            orders(&project, 8, "800000");
            assert_eq!(project.json("regress run", 3)["cases"][0]["result"], "undecided");
        }
    }
}

#[test]
#[ignore = "nightly"]
fn a_fault_that_only_delays_a_crash_site_is_not_necessary() {
    let project = Project(folder("programs-trials-delay"));
    orders(&project, 3, "800000");
    let faults = "crash-sites = true\n[[fault]]\npause = { node = 'api', at = '500ms', for = '2500ms' }\n\
        [[fault]]\nkill = { node = 'db', after = 'site: truncate log', for = '10ms' }\n[heal]\nat = '11s'";
    edit(&project, "s.toml", "within = '2min' }", &format!("within = '2min' }}\n{faults}"));
    project.expect(&["run", "s.toml", "--seed=0"], 1);
    let case = "shaketable-out/s-command-during-0.toml";
    project.command(&["shrink", case, "--runs=12", "--to=small.toml"]);
    let shrunk = std::fs::read_to_string(project.0.join("small.toml")).expect("a case");
    assert_eq!(shrunk.matches("[[fault]]").count(), 1, "{shrunk}");
    let blamed = project.command(&["blame", case, "--samples=1", "--points=2"]).stdout;
    assert!(blamed.contains("kill") && !blamed.contains("pause"), "{blamed}");
}

#[test]
#[ignore = "nightly"]
fn a_hunt_keeps_a_failure_that_a_rebuild_has_only_moved() {
    for comment in ["# A note by the user.\n", ""] {
        let project = Project(folder(&format!("programs-trials-rebuild-{}", comment.len())));
        let read = |case: &str| std::fs::read_to_string(project.0.join(case)).expect("a case");
        let hunt = |runs: u32| -> Vec<String> {
            let hunted = project.json(&format!("hunt s.toml --from=0 --runs={runs}"), 1);
            let causes = hunted["found"][0]["causes"].as_array().expect("several classes of fault");
            causes.iter().map(|found| case_of(found).to_owned()).collect()
        };
        orders(&project, 2, "800000");
        let saved: BTreeMap<_, _> = hunt(16).into_iter().map(|case| (case.clone(), read(&case) + comment)).collect();
        for (case, text) in &saved {
            file(&project.0, case, text);
        }

        orders(&project, 2, "700000");
        let (kept, renewed): (Vec<_>, Vec<_>) =
            hunt(1).into_iter().partition(|case| saved.get(case) == Some(&read(case)));
        assert!(!renewed.is_empty(), "the rebuild must move a failure");
        for case in &renewed {
            assert_has(&project.expect(&["replay", case], 1), &["exactly as recorded"]);
            assert_eq!(saved.contains_key(case), comment.is_empty(), "only an unedited case is replaced: {case}");
        }
        for case in &kept {
            assert_has(&project.expect(&["replay", case], 1), &["still fails"]);
        }
        assert!(comment.is_empty() || saved.iter().all(|(case, text)| read(case) == *text));
    }
}

#[test]
#[ignore = "nightly"]
fn a_hunt_leaves_only_the_cases_that_it_reports() {
    let project = Project(folder("programs-trials-superseded"));
    orders(&project, 2, "800000");
    // One seed fails in several ways, so its cases have numbered names.
    let hunted = project.json("hunt s.toml --from=0 --runs=16", 1);
    let causes = hunted["found"][0]["causes"].as_array().expect("several classes of fault");
    let reported: BTreeSet<_> = causes.iter().map(|found| project.0.join(case_of(found))).collect();
    let entries = std::fs::read_dir(project.0.join(hunted["folder"].as_str().expect("a path"))).expect("a folder");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    assert_eq!(paths.filter(|path| path.extension() == Some("toml".as_ref())).collect::<BTreeSet<_>>(), reported);
}

#[test]
fn another_cause_does_not_change_the_name_of_a_property() {
    let project = Project(folder("programs-trials-cause"));
    let server = |message: &str| {
        let script = format!("[ -e /data/lock ] && echo panic: {message} && exit 1; : >/data/lock; exec sleep 999");
        file(&project.0, "server.sh", &script)
    };
    server("stale lock");
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '3s'\nseeds = '0..1'\nprogram.command = 'sh server.sh'\n\
        [[fault]]\nkill = { node = 'n1', at = '1s', for = '100ms' }";
    project.run(scenario, 1);
    project.expect(&["regress", "add", "shaketable-out/s-invariant-no-unplanned-exit-0.toml", "--name=c"], 0);
    server("damaged journal");
    let replayed = project.json("replay scenarios/regressions/c.toml", 1);
    assert_eq!(replayed["result"], "fails-differently");
    assert!(replayed["verdict"].to_string().contains(r#""property":"no-unplanned-exit""#), "{replayed}");
}
