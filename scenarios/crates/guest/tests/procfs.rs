//! `/proc` and the root file system.

use std::path::Path;

use shaketable_guest::{Command, Config, ExitStatus, Machine, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;

use crate::{common, conformance};

fn machine(name: &str, configure: impl FnOnce(&mut Config)) -> Box<dyn Machine> {
    let mut config = common::config(&common::directory(name));
    configure(&mut config);
    shaketable_guest::create(config, Seed(0).stream("machine")).expect("a machine")
}

/// Boots a machine, and returns the output of a script that must succeed.
fn boot(machine: &mut dyn Machine, seed: u64, script: &str) -> Vec<String> {
    machine.reboot(Seed(seed).stream("machine")).expect("a reboot");
    let (args, env) = (vec!["-ec".to_owned(), script.to_owned()], vec!["PATH=/usr/bin:/bin".to_owned()]);
    machine.spawn(&Command { program: "/bin/sh".to_owned(), args, env }).expect("a shell");
    let mut lines = Vec::new();
    loop {
        let now = machine.next_wakeup().expect("a thread that can run");
        machine.set_time(now, now.since(Instant::ZERO));
        for output in machine.run().expect("a supported script") {
            match output {
                Output::Stdout(line) | Output::Stderr(line) => lines.push(line),
                Output::Exit(ExitStatus::Code(0)) => return lines,
                Output::Exit(status) => panic!("the script {status}: {lines:#?}"),
                _ => {}
            }
        }
    }
}

#[test]
fn conforms() {
    conformance::conforms("procfs", &[]);
}

#[test]
fn every_entry_repeats() {
    let script = "grep -ra '' --exclude-dir=fd --exclude-dir=fdinfo /proc/ /sys/; ls -li /proc/self/fd/";
    let [first, second] = [0; 2].map(|seed| boot(&mut *machine("procfs-repeats", |_| {}), seed, script));
    assert!(first.iter().any(|line| line == "/proc/1/task/1/comm:init"));
    assert_eq!(first.iter().zip(&second).find(|(first, second)| first != second), None);
}

#[test]
fn a_reboot_changes_the_boot_id() {
    let mut machine = machine("procfs-boot", |_| {});
    let [first, second] = [1, 2].map(|seed| boot(&mut *machine, seed, "cat /proc/sys/kernel/random/boot_id"));
    assert_ne!(first, second);
}

#[test]
fn every_user_has_a_name_and_cannot_change_entries() {
    let script = "id -un; file=/proc/sys/vm/swappiness
        { chmod 666 $file || echo 7 >$file || rm -f $file || mkdir /sys/new || cat $file; } 2>/dev/null";
    for (user, name) in [(0, "root"), (999, "guest"), (65534, "nobody")] {
        assert_eq!(boot(&mut *machine("procfs-user", |config| config.user = user), 0, script), [name, "1"]);
    }
}

#[test]
fn writable_directories_survive_a_reboot_and_var_tmp_does_not() {
    let new = ["/var/lib/shaketable-a/b", "/shaketable-c", "/shaketable-c/d", "/etc/shaketable-e", "/run/shaketable-f"];
    let all: Vec<String> = new.into_iter().chain(["/usr/include"]).map(str::to_owned).collect();
    let mut machine = machine("procfs-writable", |config| config.writable.clone_from(&all));
    let each = |command| format!("for d in {}; do {command}; done", all.join(" "));
    boot(&mut *machine, 0, &each("echo $d >$d/file; echo >/var/tmp/file"));
    assert_eq!(boot(&mut *machine, 0, &each("cat $d/file")), all);
    assert_eq!(boot(&mut *machine, 0, "ls /var/tmp; ls /data; ls /usr/include; test ! -w /var/lib"), ["file"]);
    let siblings = Path::new("/var/lib").read_dir().expect("a directory").count();
    assert_eq!(boot(&mut *machine, 0, "ls -A /var/lib").len(), siblings + 1);
    assert!(!new.iter().any(|directory| Path::new(directory).exists()));
}

#[test]
fn only_root_lowers_the_oom_score() {
    let script = "{ echo -500 >/proc/self/oom_score_adj || :; } 2>/tmp/error; cat /proc/self/oom_score_adj";
    for (user, value) in [(0, "-500"), (999, "0")] {
        assert_eq!(boot(&mut *machine("procfs-oom", |config| config.user = user), 0, script), [value]);
    }
}

#[test]
fn any_user_can_raise_the_limit_on_open_files() {
    let script = "ulimit -n; ulimit -n 65537 2>/tmp/error || ulimit -n 65536; ulimit -n";
    assert_eq!(boot(&mut *machine("procfs-files", |_| {}), 0, script), ["4096", "65536"]);
}
