//! Histories that test commands record.

use super::project::Project;
use crate::common::{file, folder};

/// Records one event for each three arguments: the type, the operation and the value.
const RECORD: &str = r#"printf '{"type":"%s","process":0,"f":"%s","value":%s}\n' "$@" >>"$SHAKETABLE_HISTORY""#;

fn run(name: &str, during: &str, after: &str, check: &str, code: i32) -> String {
    let project = Project(folder(&format!("programs-history-{name}")));
    file(&project.0, "record.sh", &format!("[ $# = 0 ] || {RECORD}"));
    let scenario = format!(
        "protocol = 'program'\nnodes = 1\nduration = '2s'\nseeds = '0..1'\n[program]\ncommand = 'sleep 1000'\n\
         [program.test]\nduring = 'sh record.sh {during}'\nafter = 'sh record.sh {after}'\n{check}\n"
    );
    let report = project.run(&scenario, code);
    if code <= 1 && check == REGISTER {
        // The exported history has the verdict of the run.
        project.expect(&["replay", "s.toml", "--seed=0", "--history=h.ndjson"], code);
        project.expect(&["check", "h.ndjson"], code);
    }
    report
}

const REGISTER: &str = "model = 'register'";
const WRITES: &str = "invoke write 1 ok write 1 invoke write 2 ok write 2";

#[test]
fn a_stale_read_violates_the_chosen_level() {
    let read = |value| format!("invoke read null ok read {value}");
    assert!(run("levels", WRITES, &read(2), REGISTER, 0).contains("history/register"));
    let report = run("levels", WRITES, &read(1), REGISTER, 1);
    assert!(report.contains("  history/register") && report.contains("expected 2"), "{report}");
    run("levels", WRITES, &read(1), &format!("{REGISTER}\nlevel = 'sequential'"), 0);
}

#[test]
fn commands_may_reuse_the_name_of_a_process_with_a_pending_operation() {
    run("pending", "invoke write 1", "invoke read null ok read 1", REGISTER, 0);
}

#[test]
fn an_empty_or_invalid_history_does_not_pass() {
    assert!(run("invalid", "", "", REGISTER, 4).contains("history/register"));
    assert!(run("invalid", "invoke write oops", "", REGISTER, 3).contains("invalid event in $SHAKETABLE_HISTORY"));
    assert!(run("invalid", "invoke push 1 ok push 1", "", REGISTER, 3).contains("push"));
    assert!(run("invalid", "", "", "model = 'regster'", 2).contains("`register`"));
    assert!(run("invalid", "", "", "model = 'bank'\nlevel = 'causal'", 2).contains("has no level `causal`"));
    assert!(run("invalid", "", "", "level = 'causal'", 2).contains("needs a `model`"));
}
