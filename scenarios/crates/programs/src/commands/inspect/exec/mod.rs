//! Runs a command on a branch of a stopped run, and connects it to the standard streams.

mod terminal;

use std::io::{self, Read, Write};

use serde_json::{Value, json};
use shaketable_core::output::streams::{stderr, stdout};
use shaketable_core::output::terminal::tell;
use shaketable_guest::ExitStatus;
use shaketable_sim::base::time::Span;

use super::Inspect;
use crate::machine::branch::{Branch, Execution, Written};
use crate::spec::text::printable;
use terminal::Terminal;

/// Time stands still while a command waits for input, once it has been silent for this long. It may
/// also wait for a response from the network.
const SETTLING: Span = Span::millis(20);

/// The branch lasts this much longer than the command, which may have sent a signal to the program.
const AFTERMATH: Span = Span::millis(200);

/// The limit on a command that nobody can interrupt with a key.
const MAX_TIME: Span = Span::secs(300);

pub(super) struct Request {
    machine: String,
    words: Vec<String>,
    /// Whether the output is collected instead of printed.
    is_captured: bool,
    is_quiet: bool,
}

pub(super) struct Finished {
    status: ExitStatus,
    captured: Written,
}

impl Finished {
    /// Returns the status as a shell reports it.
    pub(super) fn exit_code(&self) -> u8 {
        match self.status {
            ExitStatus::Code(code) => code as u8,
            ExitStatus::Signal(signal) => 128 + signal as u8,
        }
    }

    pub(super) fn json(&self) -> Value {
        let Written { stdout, stderr, log } = &self.captured;
        let [stdout, stderr] = [stdout, stderr].map(|bytes| String::from_utf8_lossy(bytes));
        json!({ "status": self.exit_code(), "stdout": stdout, "stderr": stderr, "log": log })
    }
}

/// Returns the next bytes of the standard input, and none at its end.
fn read_input() -> Vec<u8> {
    let mut buffer = vec![0; 64 << 10];
    let len = io::stdin().read(&mut buffer).unwrap_or(0);
    buffer.truncate(len);
    buffer
}

impl Request {
    pub(super) fn new(args: &Inspect, is_quiet: bool) -> Option<Request> {
        let (machine, words) = (args.exec.clone()?, args.arguments.clone());
        Some(Request { machine, words, is_captured: args.format.is_json(), is_quiet })
    }

    pub(super) fn run(&self, branch: Branch) -> Result<Finished, String> {
        let size = terminal::size().filter(|_| !self.is_captured);
        let mut execution = branch.execute(&self.machine, &self.words, size)?;
        if execution.has_resumed && !self.is_quiet {
            tell(&format!("note: {} is paused at this event, and resumes for the command\n", self.machine));
        }
        let terminal = size.map(|_| Terminal::open()).transpose();
        let terminal = terminal.map_err(|error| format!("cannot configure the terminal: {error}"))?;
        let mut captured = Written::default();
        let status = self.await_exit(&mut execution, terminal.as_ref(), &mut captured)?;

        let end = execution.elapsed() + AFTERMATH;
        while execution.elapsed() < end {
            self.pass_on(execution.step()?, terminal.is_some(), &mut captured)?;
        }
        Ok(Finished { status, captured })
    }

    fn await_exit(
        &self,
        execution: &mut Execution,
        terminal: Option<&Terminal>,
        captured: &mut Written,
    ) -> Result<ExitStatus, String> {
        let mut last_activity = Span::ZERO;
        loop {
            let written = execution.step()?;
            if !written.stdout.is_empty() || !written.stderr.is_empty() {
                last_activity = execution.elapsed();
            }
            self.pass_on(written, terminal.is_some(), captured)?;
            if let Some(status) = execution.status {
                return Ok(status);
            }
            let is_waiting = execution.elapsed() >= last_activity + SETTLING && execution.awaits_input()?;
            let input = match terminal {
                Some(terminal) => terminal.read(is_waiting)?,
                None if execution.elapsed() >= MAX_TIME => {
                    return Err(format!("the command did not end within {MAX_TIME} of simulated time"));
                }
                None => is_waiting.then(read_input),
            };
            if let Some(bytes) = input {
                execution.write(&bytes)?;
                last_activity = execution.elapsed();
            }
        }
    }

    fn pass_on(&self, written: Written, is_raw: bool, captured: &mut Written) -> Result<(), String> {
        let Written { stdout: output, stderr: mut errors, log } = written;
        if self.is_captured {
            captured.stdout.extend(output);
            captured.stderr.extend(errors);
            captured.log.extend(log);
            return Ok(());
        }
        let newline = if is_raw { "\r\n" } else { "\n" };
        for line in log.iter().filter(|_| !self.is_quiet) {
            errors.extend(format!("{} | {}{newline}", self.machine, printable(line)).bytes());
        }
        let write = |stream: fn() -> Box<dyn Write>, bytes: &[u8]| match bytes {
            [] => Ok(()),
            _ => {
                let mut stream = stream();
                stream.write_all(bytes).and_then(|()| stream.flush())
            }
        };
        write(stdout, &output).and_then(|()| write(stderr, &errors)).map_err(|error| format!("cannot write: {error}"))
    }
}
