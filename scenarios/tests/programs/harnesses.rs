//! Failures of Compose applications and Antithesis harnesses that must not pass unnoticed.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::json;

use super::compiler::compile;
use super::project::{Project, machines_with};
use crate::common::file;

/// Builds an image whose own `libvoidstar.so` discards all records.
const IMAGE: &str = r"
mkdir -p images/tiny/bin images/tiny/usr/lib staged/main
cp reporter /bin/sh /bin/sleep /bin/mkdir /bin/cp /bin/rm /bin/date /bin/sync images/tiny/bin
cp --parents -L $(ldd images/tiny/bin/* | grep -o '/[^ ]*\.so[^ ]*' | sort -u) images/tiny
cp stub.so images/tiny/usr/lib/libvoidstar.so";

pub(super) const SCENARIO: &str = "protocol = 'program'\nseeds = '0..1'\n[program]\ncompose = 'compose.yaml'\n";
pub(super) const KILL: &str = "[[fault]]\nkill = { node = 'app', at = '2s', for = '1s' }\n";
pub(super) const TEMPLATES: &str = "volumes: ['./staged:/opt/antithesis/test/v1:ro']";
pub(super) const FAILED: &str = "check assertion/balance";

pub(super) struct Harness(pub(super) Project);

impl Harness {
    pub(super) fn new(name: &str) -> Harness {
        let project = Project::new("reporter", name);
        let stub = file(&project.0, "stub.c", "void fuzz_json_data(void) {}");
        compile(stub, &["-shared", "-fPIC"], &project.0.join("stub.so"));
        assert!(Command::new("sh").args(["-ec", IMAGE]).current_dir(&project.0).status().expect("sh").success());
        Harness(project)
    }

    /// Writes a Compose file whose service has this script and these further keys.
    pub(super) fn app(&self, script: &str, keys: &str) -> &Harness {
        let command = json!(["sh", "-c", script.replace('$', "$$")]);
        file(&self.0.0, "compose.yaml", &format!("services:\n  app: {{image: tiny, command: {command}, {keys}}}\n"));
        self
    }

    pub(super) fn command(&self, name: &str, script: &str) {
        let path = file(&self.0.0, &format!("staged/main/{name}"), &format!("#!/bin/sh\n{script}\n"));
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("a new file");
    }

    /// Runs the Compose file with further lines of a scenario. A saved case must fail again.
    #[track_caller]
    pub(super) fn expect(&self, lines: &str, code: i32, part: &str) -> &Harness {
        let report = self.0.run(&format!("{SCENARIO}{lines}"), code);
        assert!(report.split_whitespace().collect::<Vec<_>>().join(" ").contains(part), "no `{part}` in:\n{report}");
        if code == 1 {
            let case = report.split_whitespace().skip_while(|word| *word != "replay").nth(1).expect("a case");
            self.0.expect(&["replay", case], 1);
        }
        self
    }

    fn count(&self, lines: &str, effect: &str) -> usize {
        machines_with(&self.0.trace(&format!("{SCENARIO}{lines}")), effect).split_whitespace().count()
    }
}

#[test]
fn no_assertion_is_lost() {
    let harness = Harness::new("library");
    harness.app("reporter false", "").expect("", 1, FAILED);
    harness.app("reporter false", "volumes: ['./stub.so:/usr/lib/libvoidstar.so:ro']").expect("", 1, FAILED);
    harness.app("reporter buffered", "").expect("", 1, FAILED);
    harness.app("reporter threads true", "").expect("", 0, "assertion/balance");
    harness.app("reporter exhausted", "").expect("", 3, "too many open files");
}

#[test]
fn a_static_program_writes_its_records_to_the_file() {
    let harness = Harness::new("static");
    harness.0.build("reporter", &["-static", "-DSTATIC"]);
    let without_glibc_note = ["--rename-section", ".note.ABI-tag=.note", "reporter", "images/tiny/bin/reporter"];
    assert!(
        Command::new("objcopy").args(without_glibc_note).current_dir(&harness.0.0).status().expect("objcopy").success()
    );
    harness.app("reporter threads true", "").expect("", 0, "assertion/balance");
    harness.app("reporter threads false", "").expect("", 1, FAILED);
}

#[test]
fn seeds_that_share_a_start_up_make_different_choices() {
    let harness = Harness::new("choices");
    harness.app("reporter choose", "");
    let [first, second] = ["--seed=0", "--seed=1"].map(|seed| {
        let trace = harness.0.expect(&["trace", "compose.yaml", seed, "--as=json"], 0);
        trace.split('"').find(|text| text.starts_with("log: choice")).expect("a choice").to_owned()
    });
    assert_ne!(first, second);
}

#[test]
fn a_child_process_must_not_crash() {
    let harness = Harness::new("children");
    harness.app("sleep 1; reporter abort; sleep infinity", "restart: always").expect("", 1, "fatal: broken index");
    harness.app("sleep 1; reporter segv; sleep infinity", "").expect("", 1, "killed by SIGSEGV");
    harness.app("sleep 9 & sleep 1; kill -ABRT $!; sleep infinity", "").expect("", 0, "");
    harness.expect("test = { service = 'app', during = 'sh -c \"! reporter abort\"' }", 0, "");
    harness.app("until echo x >/data/x; do reporter abort; sleep 1; done; sleep infinity", "");
    let full = format!("{KILL}[[fault]]\nfull-disk = {{ node = 'app', at = '1s', for = '4s' }}");
    assert!(harness.expect(&full, 0, "").count(&full, "log: fatal: broken index") > 0);
    harness.command("singleton_driver_a", "reporter segv; true");
    harness.app("reporter setup; sleep infinity", TEMPLATES).expect("", 1, "had a crash");
}

#[test]
fn a_restart_loop_is_a_violation_and_a_recovery_is_not() {
    let harness = Harness::new("loops");
    harness.app("sleep 40; exit 1", "restart: on-failure").expect("", 1, "restart loop");
    harness.app("sleep 7; exit 1", "restart: always").expect("", 1, "restart loop");
    harness.app("mkdir /data/lock && sleep infinity; sleep 7; exit 1", "restart: always");
    harness.expect("", 0, "").expect(KILL, 1, "restart loop");
    harness.app("sleep 7; [ $(date +%M) = 01 ] && sleep infinity", "restart: always").expect(KILL, 0, "");
    harness.app("sleep 25", "restart: always").expect(KILL, 0, "");
}

#[test]
fn a_worker_must_not_give_up_with_code_0() {
    let harness = Harness::new("exits");
    harness.app("mkdir /data/lock && sleep infinity; echo giving up", "");
    harness.expect(KILL, 1, "keeps running without faults");
    harness.expect(&format!("discovery.may-exit = 'app'\n{KILL}"), 0, "");
    harness.expect("discovery.may-exit = 'ap'", 2, "unknown node `ap`");
    harness.app("mkdir /data/lock && sleep 50; true", "").expect(KILL, 0, "");
    harness.expect(&format!("discovery.enabled = false\n{KILL}"), 0, "");
}

#[test]
fn a_run_waits_for_its_workload() {
    let harness = Harness::new("late");
    harness.app("reporter setup; sleep 60; reporter false", "").expect("", 1, FAILED);
    harness.0.run(&format!("duration = '30s'\n{SCENARIO}"), 0);
    harness.app("mkdir /data/lock; ok=$?; sleep 60; exit $ok", "").expect("", 0, "").expect(KILL, 1, "code 1");
    harness.app("ok=true; mkdir /data/lock || ok=false; sleep 60; reporter $ok; sleep infinity", "");
    harness.expect("", 0, "assertion/balance").expect(KILL, 1, FAILED);
    harness.app("mkdir /data/lock || sleep infinity; sleep 60", "").expect(KILL, 3, "the job app is still running");
    assert_eq!(harness.app("while sleep 20; do echo tick; done", "").count("", "log: tick"), 1);
}

#[test]
fn faults_wait_for_the_setup_record() {
    let harness = Harness::new("setup");
    let setup = "mkdir /data/schema || exit 1; sleep 5; mkdir /data/ready; reporter setup";
    harness.app(&format!("[ -e /data/ready ] || {{ {setup}; }}; sleep infinity"), "");
    harness.expect(KILL, 0, "");
    harness.expect("[[fault]]\ncrash = { node = 'app', disk = 'lose-unsynced', at = '1s', for = '1s' }", 0, "");
}

#[test]
fn installed_templates_run() {
    let harness = Harness::new("installed");
    let install = "rm -rf /opt; sleep 3; mkdir -p /opt/antithesis/test; cp -r /staged /opt/antithesis/test/v1";
    harness.app(&format!("{install}; reporter setup; sleep infinity"), "volumes: ['./staged:/staged:ro']");
    harness.command("serial_driver_a", "sleep 2; exit 1");
    harness.expect("", 1, "check command/serial_driver_a");
    harness.command("serial_driver_a", "sleep 2");
    harness.command("eventually_b", "true");
    let at_heal = "[[fault]]\nkill = { node = 'app', at = '16s', for = '1s' }";
    let lines = format!("test.template = 'main'\n{KILL}{at_heal}");
    assert_eq!(harness.expect(&lines, 0, "").count(&lines, "reached command/eventually_b"), 1);
}

#[test]
fn a_first_command_can_release_the_workload() {
    let harness = Harness::new("first");
    harness.command("first_start", "mkdir /data/go");
    let start = "reporter setup; until [ -e /data/go ]; do sleep 1; done; sleep 50";
    harness.app(&format!("{start}; reporter true"), TEMPLATES).expect("", 0, "assertion/balance");
    harness.app(&format!("{start}; reporter false"), TEMPLATES).expect("", 1, FAILED);
}

#[test]
fn a_program_can_suspend_the_faults() {
    let harness = Harness::new("quiet");
    let probe = "probe() { echo x >/data/$1 && echo free || echo full; }; sleep 2; probe a";
    let quiet = "$ANTITHESIS_STOP_FAULTS 5.5; probe b; $ANTITHESIS_STOP_FAULTS 1; sleep 5; probe c";
    harness.app(&format!("{probe}; {quiet}; sleep 3; probe d; reporter false"), "");
    let faults = "[[fault]]\nfull-disk = { node = 'app', every = '1s', for = '9s' }";
    harness.expect(faults, 1, FAILED);
    assert_eq!(["log: free", "log: full"].map(|line| harness.count(faults, line)), [2, 2]);
    for argument in ["", "5m", "-1"] {
        harness.app(&format!("$ANTITHESIS_STOP_FAULTS {argument}"), "").expect("", 3, "needs a number of seconds");
    }
}

#[test]
fn a_hunt_resumes_after_a_change_of_the_discovered_values() {
    let harness = Harness::new("resume");
    harness.app("/staged/main/work", "volumes: ['./staged:/staged:ro']");
    for seconds in [40, 50] {
        harness.command("work", &format!("sleep {seconds}; reporter false"));
        harness.0.expect(&["hunt", "compose.yaml", "--runs=1", "--from=0", "--out=hunt"], 1);
    }
}
