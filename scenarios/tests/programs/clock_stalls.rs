//! A service that only waits for a clock that was set back gets advice, and no violation.

use std::fs;

use super::harnesses::{Harness, TEMPLATES};
use super::project::{Project, assert_has};
use crate::common::{file, folder};

/// The health check needs a recent heartbeat, which a timer on the wall clock writes.
const SCENARIO: &str = r#"
protocol = "program"
duration = "10s"
seeds = "0..1"

[program.groups.app]
role = "service"
command = "sh app.sh"
healthcheck = { command = "test ! -e /tmp/late", interval = "5s" }

[[fault]]
clock-jump = { node = "app", by = "-2h", at = "2s" }

[heal]
at = "5s"
within = "5s"
extend-to = "30s"
"#;

/// Runs `AFTER` once its clock has caught up with a step.
const APP: &str = r#"
while sleep 2; do
    now=$(date +%s)
    if [ $now -lt ${latest:-0} ]; then : >/tmp/late; sleep $((latest - now)); AFTER; fi
    latest=$now
done
"#;

fn project(name: &str, app: &str) -> Project {
    let project = Project(folder(&format!("programs-clock-stalls-{name}")));
    file(&project.0, "app.sh", app);
    project
}

fn run(name: &str, app: &str, code: i32) -> String {
    project(name, app).run(SCENARIO, code)
}

#[test]
fn a_stall_that_ends_with_the_step_is_advice() {
    assert_has(
        &run("ends", &APP.replace("AFTER", "rm /tmp/late"), 0),
        &["stalls after its clock is set back", "relies-on-clock"],
    );
}

#[test]
#[ignore = "nightly"]
fn a_stall_that_outlasts_the_step_is_a_violation() {
    assert_has(&run("lasts", &APP.replace("AFTER", ":"), 1), &["invariant/ready-after-heal", "relies-on-clock"]);
}

#[test]
fn a_crash_after_a_step_is_a_violation() {
    let project = project("crashes", &APP.replace(": >/tmp/late", "kill -SEGV $$"));
    assert_has(&project.run(SCENARIO, 1), &["invariant/no-unplanned-exit", "relies-on-clock"]);
    // The page shows the advice of the trace.
    project.expect(&["replay", "s.toml", "--seed=0", "--trace=trace.ndjson"], 1);
    let trace = fs::read_to_string(project.0.join("trace.ndjson")).expect("a trace");
    assert_has(&trace, &[r#""advice":"a failure needs a clock fault; if the system"#]);
}

/// A test that waits for its node's clock to catch up, for at most a minute.
const WAIT: &str = "
start=$(date +%s)
sleep 3
waited=0
until [ $(date +%s) -ge $start ]; do
    sleep 2
    waited=$((waited + 2))
    [ $waited -lt 60 ] || exit 1
done";

#[test]
fn a_test_that_only_waits_for_the_clock_gets_advice() {
    let harness = Harness::new("stalled-test");
    harness.app("reporter setup; sleep infinity", TEMPLATES);
    let step = "[[fault]]\nclock-jump = { node = 'app', by = '-2h', at = '2s' }\n";
    let (advice, violation) = ("stalls after its clock is set back", "check command/singleton_driver_a");
    // The test ends without a further check, with a shorter deadline, or with damage from the step.
    for (check, code, part) in [("", 0, advice), ("[ $waited -lt 30 ]", 0, advice), ("[ $waited = 0 ]", 1, violation)] {
        harness.command("singleton_driver_a", &format!("{WAIT}\n{check}"));
        harness.expect(step, code, part);
    }
}
