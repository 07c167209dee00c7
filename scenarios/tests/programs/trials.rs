//! What a hunt claims about its trials and its stored failures.

use super::compiler::compile;
use super::project::{Project, assert_has, case_of};
use crate::common::{file, folder};

#[test]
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
fn a_pattern_is_not_tolerated_unless_a_test_passes_after_it() {
    let project = Project(folder("programs-trials-unchecked"));
    orders(&project, 7, "800000");
    let hunted = project.json("hunt s.toml --from=0 --runs=40", 0);
    let patterns = hunted["scenarios"][0]["patterns"].as_array().expect("patterns");
    let outages = patterns.iter().filter(|one| one["name"] == "outage under load" && one["target"] == "db");
    assert_eq!(Vec::from_iter(outages.map(|one| &one["result"])), ["unchecked"], "{patterns:?}");
    assert!(patterns.iter().any(|one| one["result"] == "tolerated"), "{patterns:?}");
}

#[test]
fn a_hunt_keeps_a_failure_that_a_rebuild_has_only_moved() {
    let project = Project(folder("programs-trials-rebuild"));
    orders(&project, 2, "800000");
    project.json("hunt s.toml --from=0 --runs=16", 1);
    orders(&project, 2, "730000");
    let resumed = project.json("hunt s.toml --from=0 --runs=1", 1);
    assert_has(&project.expect(&["replay", case_of(&resumed["found"][0])], 1), &["exactly as recorded"]);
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
