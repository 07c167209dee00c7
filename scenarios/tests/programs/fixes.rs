//! The verification of fixes, in the sequence of commands that users follow.

use std::fs;

use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use crate::common::{file, folder};

/// The file `mode` selects the build of the store.
const STORE: &str = r#"
protocol = "program"
nodes = 1
duration = "3s"

[program]
command = "sh -c 'read mode <mode; exec ./api {data} $mode'"
log.ready = "listening"
start = "ready"

[program.operations]
port = 8000
add = { http = "POST /{value}" }
read = { http = "GET /", each = "$.all[*]" }

[clients]
count = 1
pause = "200ms"

[heal]
at = "1.5s"
within = "1.5s"
extend-to = "5s"
"#;

const POWER_LOSS: &str = "[[fault]]\ncrash = { node = 'n1', disk = 'lose-unsynced', at = '1s', for = '100ms' }";

const SCRIPT: &str = r#"
protocol = "program"
nodes = 1
duration = "2s"

[program]
command = "sh server.sh"

[[fault]]
kill = { node = "n1", at = "1s", for = "100ms" }
"#;

/// The last element of the store as a register. Unlike a set, it passes without any operation.
const REGISTER: &str = r#"
[program.operations]
port = 8000
write = { http = "POST /{value}" }
read = { http = "GET /", value = "$.all[-1]", absent = { status = 200, lacks = "$.all[0]" } }

[clients]
workload = "register"
keys = 1
count = 1
pause = "200ms"
"#;

/// Two bugs with one signature. The rare one needs a kill during a compaction.
const TWO_BUGS: &str = r#"
[ -e /data/compacting ] && echo "panic: the journal is damaged" && exit 1
[ -e /data/lock ] && echo "panic: stale lock file" && exit 1
: >/data/lock
sleep 0.9
: >/data/compacting
sleep 0.3
rm /data/compacting
exec sleep 1000
"#;

const RARE: &str = "[ -e /data/compacting ] &&";
const FREQUENT: &str = "[ -e /data/lock ] &&";

/// Returns the result of the only regression case. A fix exits with 1 until it is accepted.
#[track_caller]
fn result(project: &Project, code: i32) -> String {
    project.json("regress run", code)["cases"][0]["result"].as_str().expect("a result").to_owned()
}

fn first_case(project: &Project) -> String {
    case_of(&project.json("run s.toml --seed=0", 1)["scenarios"][0]["violations"][0]).to_owned()
}

fn script(name: &str, text: &str) -> Project {
    let project = Project(folder(&format!("programs-fixes-{name}")));
    file(&project.0, "server.sh", text);
    file(&project.0, "s.toml", SCRIPT);
    project
}

/// Shrinks a case, and adds it. Returns the messages of its measurement.
fn keep_shrunk(project: &Project, case: &str) -> String {
    project.command(&["shrink", case, "--runs=80", "--to=shrunk.toml"]);
    project.expect(&["regress", "add", "shrunk.toml"], 0)
}

#[test]
#[ignore = "nightly"]
fn a_shrunk_case_accepts_its_fix_and_no_build_that_rejects_writes() {
    let project = Project::new("api", "shrunk-fix");
    file(&project.0, "mode", "unsynced\n");
    file(&project.0, "s.toml", &format!("{STORE}{POWER_LOSS}"));
    let added = keep_shrunk(&project, &first_case(&project));
    let case = fs::read_to_string(project.0.join("shrunk.toml")).expect("a case");
    assert_has(&case, &["recovery-bound = ", "generated-workload = true", "script = ["]);

    file(&project.0, "mode", "plain\n");
    let report = project.expect(&["regress", "run"], 1);
    assert_has(&report, &["fixed: passes now"]);
    let number_before = |word: &str, text: &str| -> u64 {
        let words: Vec<&str> = text.split_whitespace().collect();
        words.windows(2).filter(|pair| pair[1] == word).filter_map(|pair| pair[0].parse::<u64>().ok()).sum()
    };
    let announcement = added.lines().find(|line| line.contains("will take about")).expect("an estimate");
    let (announced, actual) = (number_before("runs", announcement), number_before("runs,", &report));
    assert!(announced > 0 && announced.abs_diff(actual) * 5 <= actual, "{added}{report}");

    file(&project.0, "mode", "read-only\n");
    assert_eq!(result(&project, 1), "fails-differently");
}

#[test]
#[ignore = "nightly"]
fn a_case_that_has_shrunk_to_no_operations_accepts_its_fix() {
    let project = Project::new("api", "empty-script");
    let build = |start: &str| file(&project.0, "server.sh", &format!("{start}\nexec ./api /data plain\n"));
    build("mkdir /data/lock || exit 1");
    file(&project.0, "s.toml", &format!("{SCRIPT}{REGISTER}"));
    keep_shrunk(&project, &first_case(&project));
    let case = fs::read_to_string(project.0.join("shrunk.toml")).expect("a case");
    assert_has(&case, &["script = [ ]"]);

    build("mkdir -p /data/lock");
    assert_eq!(result(&project, 1), "fixed");
    project.expect(&["regress", "refresh", "--accept=fixed"], 0);
    assert_eq!(result(&project, 0), "holds");
    build("sleep 0.01; mkdir /data/lock || exit 1");
    project.expect(&["regress", "run"], 1);
}

#[test]
#[ignore = "nightly"]
fn a_fix_that_removes_the_crash_site_is_confirmed() {
    // The state is empty only between two system calls, which a fault at a given time rarely hits.
    let in_place = "[ -e /data/state ] && [ ! -s /data/state ] && echo 'panic: the state is empty' && exit 1\n\
                    while :; do echo 1 >/data/state; echo 2 >/data/state; sleep 9; done\n";
    let project = script("site", in_place);
    let at_site = SCRIPT.replace(r#"at = "1s""#, r#"after = "site: truncate state""#);
    file(&project.0, "s.toml", &at_site.replace("[program]", "[program]\ncrash-sites = true"));
    let added = project.expect(&["regress", "add", &first_case(&project), "--runs=120"], 0);
    assert_has(&added, &["shifted 0 of", "if it removes the crash site"]);
    edit(&project, "server.sh", "while", "sleep 0.05; while");
    assert_eq!(result(&project, 0), "still-fails");
    edit(
        &project,
        "server.sh",
        "echo 1 >/data/state; echo 2 >/data/state",
        "echo 2 >/data/new; mv /data/new /data/state",
    );
    assert_eq!(result(&project, 1), "fixed");
}

#[test]
#[ignore = "nightly"]
fn only_the_recorded_cause_counts() {
    let project = script("causes", TWO_BUGS);
    project.expect(&["regress", "add", &first_case(&project)], 0);
    // The compaction now begins after the recorded heal.
    file(&project.0, "server.sh", &TWO_BUGS.replace(FREQUENT, "false &&").replace("sleep 0.9", "sleep 1.2"));
    assert_eq!(result(&project, 0), "still-fails");
    file(&project.0, "server.sh", &TWO_BUGS.replace(RARE, "false &&"));
    assert_eq!(result(&project, 1), "fails-differently");
}

#[test]
#[ignore = "nightly"]
fn a_build_that_cannot_start_fails_differently() {
    for (name, bug) in [("message", "echo 'panic: stale lock file' && exit 1"), ("silent", "exit 1")] {
        let project = script(name, &format!("{FREQUENT} {bug}\n: >/data/lock\nexec sleep 1000\n"));
        project.expect(&["regress", "add", &first_case(&project), "--runs=0"], 0);
        for broken in ["echo 'error: syntax'; exit 1", "exit 1"] {
            file(&project.0, "server.sh", broken);
            assert_eq!(result(&project, 1), "fails-differently", "{name}: {broken}");
        }
    }
}

#[test]
#[ignore = "nightly"]
fn a_build_without_the_assertion_is_not_fixed() {
    let project = script("assertion", "mkdir /data/lock && ./reporter true || ./reporter false\nexec sleep 1000\n");
    project.build("reporter", &[]);
    project.expect(&["regress", "add", &first_case(&project)], 0);
    file(&project.0, "server.sh", "exec sleep 1000\n");
    assert_eq!(result(&project, 3), "undecided");
    file(&project.0, "server.sh", "./reporter true\nexec sleep 1000\n");
    assert_eq!(result(&project, 1), "fixed");
}

#[test]
fn cases_of_different_programs_with_the_same_events_are_both_kept() {
    let project = script("twins", "exit 1");
    file(&project.0, "other.sh", "exit 1");
    file(&project.0, "t.toml", &SCRIPT.replace("server.sh", "other.sh"));
    let violation =
        |name: &str| project.json(&format!("run {name} --seed=0"), 1)["scenarios"][0]["violations"][0].take();
    let (first, second) = (violation("s.toml"), violation("t.toml"));
    assert_eq!(first["digest"], second["digest"]);
    for violation in [&first, &second, &first] {
        project.expect(&["regress", "add", case_of(violation), "--runs=0"], 0);
    }
    assert_eq!(project.json("regress run", 0)["cases"].as_array().map(Vec::len), Some(2));
}
