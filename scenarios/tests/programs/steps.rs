//! Compose services that run `steps.c` in an image.

use std::fs;
use std::process::Command;

use super::compiler::{STRICT, compile};
use super::exit_codes::assert_exit;
use crate::common::{self, file, folder};

const SCENARIO: &str = "protocol = 'program'\nseeds = '0..1'\nduration = '20s'\n[program]\ncompose = 'compose.yaml'\n";

pub(super) struct Services(pub(super) std::path::PathBuf);

impl Services {
    /// The image also has the files `/srv/state/old/a` and `/srv/state/b`.
    pub(super) fn new(name: &str) -> Services {
        let directory = folder(&format!("programs-steps-{name}"));
        fs::create_dir_all(directory.join("root/srv/state/old")).expect("a directory");
        file(&directory, "root/srv/state/old/a", "a");
        file(&directory, "root/srv/state/b", "b");
        let flags = [STRICT, &["-static", "-s", "-Wl,--no-warnings"]].concat();
        compile("scenarios/tests/programs/steps.c", &flags, &directory.join("root/steps"));
        Services(directory)
    }

    /// Writes services, each with its name, its steps and further keys. `lines` follow `[program]`.
    pub(super) fn write(&self, services: &[(&str, &str, &str)], lines: &str) -> &Services {
        let mut text = "networks: {six: {enable_ipv6: true}}\nservices:\n".to_owned();
        for (name, steps, keys) in services {
            text += &format!("  {name}: {{image: ./root, command: '/steps {steps}', {keys}}}\n");
        }
        file(&self.0, "compose.yaml", &text);
        file(&self.0, "s.toml", &format!("{SCENARIO}{lines}"));
        self
    }

    /// Returns the command for a line that is split at its spaces.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = common::command(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(&self.0).env("SHAKETABLE_CACHE", "cache");
        command
    }

    #[track_caller]
    pub(super) fn expect(&self, line: &str, code: i32) -> String {
        report(&mut self.command(line), code)
    }

    /// Returns the log of one service in a run, with `|` between its lines, and without remarks.
    #[track_caller]
    pub(super) fn log(&self, service: &str) -> String {
        log_in(&report(&mut self.command("trace s.toml --seed=0 --as=json"), 0), service)
    }
}

/// Checks the exit code of a command, and returns its output.
#[track_caller]
pub(super) fn report(command: &mut Command, code: i32) -> String {
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_exit(output.status.code(), code, &format!("{command:?}\n{text}"));
    text
}

pub(super) fn log_in(trace: &str, service: &str) -> String {
    let events = trace.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let effects =
        events.filter(|event| event["node"] == service).filter_map(|event| event["effects"].as_array().cloned());
    let lines: Vec<String> =
        effects.flatten().filter_map(|effect| Some(effect.as_str()?.strip_prefix("log: ")?.to_owned())).collect();
    lines.into_iter().filter(|line| !line.starts_with('(')).collect::<Vec<_>>().join("|")
}

/// Returns a fault on a node, from 1 s on.
pub(super) fn fault(kind: &str, node: &str, lasting: &str) -> String {
    format!("[[fault]]\n{kind} = {{ node = '{node}', at = '1s', for = '{lasting}' }}\n")
}
