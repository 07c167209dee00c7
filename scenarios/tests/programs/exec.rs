//! `inspect --exec`: a command at any moment of a run.

use std::fs::File;
use std::io::{Read, Write};
use std::process::{Command, Stdio};

use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use serde_json::{Value, json};

use super::diagnosis::CLUSTER;
use super::project::Project;
use crate::common::{self, file};

const FAULTS: &str = r#"
[[fault]]
pause = { node = "server", at = "2s", for = "1s" }

[[fault]]
crash = { node = "server", at = "4s", for = "1s" }
"#;

fn project(name: &str) -> Project {
    let project = Project::new("stuck", name);
    file(&project.0, "s.toml", &format!("{CLUSTER}{FAULTS}"));
    project
}

fn command(project: &Project, options: &str, words: &[&str]) -> Command {
    let options: Vec<&str> = options.split(' ').collect();
    let mut command = common::command(&[&["inspect", "s.toml", "--seed=0"], &options[..]].concat());
    command.arg("--").args(words).current_dir(&project.0);
    command
}

/// Returns the exit code, the standard output and the standard error.
fn execute(project: &Project, options: &str, script: &str) -> (Option<i32>, String, String) {
    let output = command(project, options, &["sh", "-c", script]).output().expect("it runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (output.status.code(), text(output.stdout), text(output.stderr))
}

#[test]
fn a_command_sees_its_machine_at_that_moment_and_returns_its_streams_and_status() {
    let project = project("exec-streams");
    let script = "cat /proc/sys/kernel/hostname; date +%S; sleep 7; date +%S; printf 'no newline' >&2; exit 9";
    let expected = (Some(9), "worker\n05\n12\n".to_owned(), "no newline".to_owned());
    // The reboot of the server is the last event before this time.
    let (code, stdout, stderr) = execute(&project, "-q --at=5.5s --exec=worker", &format!("sleep 0.2; {script}"));
    assert_eq!((code, stdout, stderr), expected);
    assert_eq!(execute(&project, "-q --exec=worker", "kill -TERM $$").0, Some(143));
}

#[test]
fn the_cluster_continues_beside_the_command_unless_a_fault_has_stopped_it() {
    let project = project("exec-cluster");
    let ping = "timeout 1 ./stuck ask ping";
    assert_eq!(execute(&project, "-q --at=1s --exec=worker", ping).1, "pong\n");
    assert_eq!(execute(&project, "-q --at=2.5s --exec=worker", ping).0, Some(124), "the server is paused");
    // The run itself has ended with a violation here.
    let (_, stdout, stderr) = execute(&project, "--exec=server", ping);
    assert!(stdout == "pong\n" && stderr.contains("server | got ping\n"), "{stdout}{stderr}");

    for (options, script, error) in [
        ("--at=4.5s --exec=server", "true", "server is down at this event"),
        ("--exec=db", "true", "it has server, worker, c1"),
        ("--exec=worker", "sleep 1000", "did not end within 300s"),
    ] {
        let (code, _, stderr) = execute(&project, options, script);
        assert!(code == Some(2) && stderr.contains(error), "{options}: {stderr}");
    }
}

#[test]
fn piped_input_reaches_the_command_and_json_has_its_output() {
    let project = project("exec-json");
    let mut command = command(&project, "--exec=worker --format=json", &["sh"]);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    child.stdin.take().expect("a pipe").write_all(b"echo $((6 * 7)); echo late >&2; false").expect("it is open");
    let output = child.wait_with_output().expect("it ends");
    let result: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert_eq!(result["exec"], json!({ "status": 1, "stdout": "42\n", "stderr": "late\n", "log": [] }));
    assert_eq!((output.status.code(), &result["exit"]), (Some(1), &json!(1)));
}

fn read_until(terminal: &mut File, end: &str) {
    let (mut text, mut byte) = (String::new(), [0]);
    while !text.ends_with(end) {
        assert!(terminal.read(&mut byte).is_ok_and(|len| len == 1), "`{end}` is missing after: {text}");
        text.push(byte[0].into());
    }
}

#[test]
fn a_shell_on_a_terminal_is_interactive_and_can_be_interrupted() {
    let project = project("exec-terminal");
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let master = openpt(flags).expect("a terminal");
    unlockpt(&master).expect("a terminal");
    let slave = || ioctl_tiocgptpeer(&master, flags).expect("a terminal");
    let shell = ["env", "PS1=prompt>", "sh"];
    let mut child = command(&project, "--exec=worker", &shell)
        .stdin(slave())
        .stdout(slave())
        .stderr(slave())
        .spawn()
        .expect("it runs");
    let mut terminal = File::from(master);
    for (awaited, keys) in [
        ("prompt>", "test -t 0 && echo $((6 * 7))\r"),
        ("42\r\nprompt>", "sh -c 'echo $((6 * 8)); exec sleep 100000'\r"),
        ("48\r\n", "\x03"),
        ("prompt>", "exit $?\r"),
    ] {
        read_until(&mut terminal, awaited);
        terminal.write_all(keys.as_bytes()).expect("it is open");
    }
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
}
