//! Runs the test commands of one machine, and judges their exit codes.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

use serde::Deserialize;
use serde_json::{Value, json};
use shaketable_guest::{Error, ExitStatus, Job, Output};
use shaketable_sim::base::id::{ClientId, NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::Symptom;
use shaketable_sim::result::properties::PropertyState;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::config::Config;
use super::host::Host;
use super::io::{Action, Io};
use super::properties::{RUST_PANIC, panic_advice};
use crate::spec::test_commands::operation::{Ending, Start};
use crate::spec::test_commands::{DEFAULT_WITHIN, IMAGE_TEMPLATES, Kind, Launch, TestCommand, Tests};
use crate::spec::text::printable;

/// The numbers of lines that a report shows from the start and the end of a command's output. Go
/// prints the cause of a panic first, and pytest prints its failures last.
const HEAD: usize = 10;
const TAIL: usize = 50;

/// The number of last lines that are searched for the message. Captured logs may follow it.
const SEARCHED_TAIL: usize = 2000;

/// The interval at which a postponed command's file is looked for.
const RETRY: Span = Span::millis(100);

const OUTLASTED: &str = "failed in a longer outage than its scenario states, which does not count";

fn tests(config: &Config) -> &Tests {
    config.program.test_commands().expect("only scenarios with tests start commands")
}

struct Running {
    config: Config,
    id: String,
    machine: NodeId,
    /// By the machine's monotonic clock.
    started: Instant,
    /// `None` in the start-up, and after the clients.
    request: Option<RequestId>,
    /// Describes a failure that would not count, because a fault may have caused it.
    excuse: Option<&'static str>,
    output: VecDeque<String>,
    omitted: u64,
    /// The advice about the Rust panics of a suite. Unless it passes, they may be failed tests.
    panics: Vec<Action>,
}

impl Running {
    fn command(&self) -> &TestCommand {
        tests(&self.config).command(&self.id).expect("it was started")
    }

    /// The command that follows the clients has no request, and counts as that of the first one.
    fn slot(&self) -> Option<ClientId> {
        let follows_clients = self.config.program.after_clients.is_some();
        self.request.map(|id| id.op.client).or(follows_clients.then(|| ClientId::at(0)))
    }

    /// Returns whether it is `during`, and the faults have outlasted the period that it tolerates.
    fn has_outlasted_window(&self, now: Instant) -> bool {
        let window = self.config.tolerated_window.filter(|_| self.command().kind == Kind::During);
        window.is_some_and(|window| now > self.started + window)
    }

    fn add_line(&mut self, line: &str) {
        self.output.push_back(printable(line));
        if self.output.len() > HEAD + SEARCHED_TAIL {
            self.output.remove(HEAD);
            self.omitted += 1;
        }
    }

    fn summary(&self, what: &str) -> String {
        let service = (!self.config.is_client(self.machine)).then(|| format!(" on {}", self.config.name(self.machine)));
        format!("the command `{}`{} {what}", self.id, service.unwrap_or_default())
    }

    fn excerpt(&self) -> Vec<String> {
        let mut lines = Vec::from(self.output.clone());
        let middle = lines.len().saturating_sub(HEAD + TAIL);
        if middle > 0 {
            lines.splice(HEAD..HEAD + middle, [format!("… (the trace has {} more)", self.omitted + middle as u64)]);
        }
        lines
    }

    fn story(&self, what: &str) -> String {
        let lines = self.excerpt();
        let heading = if lines.is_empty() { "it has no output" } else { "its output:" };
        lines.iter().fold(format!("{}\n{heading}", self.summary(what)), |story, line| format!("{story}\n  {line}"))
    }

    /// Keeps the symptom of the failure that is about to be reported.
    fn note_symptom(&self, what: &str, output: Vec<String>, io: &mut Io<'_>) {
        let signature = self.command().property(PropertyState::Declared).name().to_owned();
        io.actions.push(Action::Symptom(signature, Symptom::Command { summary: self.summary(what), output }));
    }

    /// Ends the operation. Without an ending, the command does not count.
    fn end(self, what: &str, ending: Option<Ending>, io: &mut Io<'_>) {
        io.actions.push(Action::Log(format!("({})", self.summary(what))));
        io.actions.extend(self.request.map(|request| Action::Respond(request, json!(ending))));
        if self.config.program.after_clients.is_some() && matches!(ending, Some(Ending::Passed | Ending::Failed)) {
            io.actions.push(Action::Program(HostedEvent::AfterEnded));
        }
        io.actions.extend(match ending {
            // Its tests are judged after the run, by comparison.
            _ if self.command().kind == Kind::Suite => None,
            Some(Ending::Passed) => Some(Action::Property(self.command().property(PropertyState::Satisfied))),
            Some(Ending::Failed) => {
                Some(Action::Property(self.command().property(PropertyState::Violated(self.story(what)))))
            }
            None if self.request.is_none() => Some(Action::Abort(self.story(what))),
            None | Some(Ending::Unfinished(_)) => None,
        });
    }
}

#[derive(Default)]
pub(crate) struct Jobs {
    running: BTreeMap<Job, Running>,
    /// The names of all jobs so far, whose background processes may still write.
    names: BTreeMap<Job, String>,
    /// The starts of commands that the entry point has yet to install again after a fault.
    postponed: Vec<(RequestId, Start)>,
    retry_at: Option<Instant>,
    /// The nodes that the lists in commands omit, because they are no longer members.
    pub(super) removed: Vec<NodeId>,
}

impl Jobs {
    /// Starts the command of an encoded operation.
    pub(crate) fn on_request(&mut self, host: &Host, config: &Config, id: RequestId, start: &Value, io: &mut Io<'_>) {
        let start = Start::deserialize(start).expect("the codec has encoded a start");
        self.start_if_installed(host, config, id, start, io);
    }

    fn start_if_installed(&mut self, host: &Host, config: &Config, id: RequestId, start: Start, io: &mut Io<'_>) {
        let launch = tests(config).launch(&start).expect("the schedule starts known commands");
        let may_be_missing = config.program.discovery.commands.contains(&(launch.machine, start.command.clone()));
        if may_be_missing && !host.machine.borrow().executables(IMAGE_TEMPLATES).contains(&start.command) {
            self.postponed.push((id, start));
            // The next run of the machine sets the time of the retry.
            io.actions.push(Action::WakeAfter(Span::ZERO));
        } else {
            self.start(host, config, &launch, Some(id), io);
        }
    }

    /// Starts the postponed commands that exist by now. Returns the time of the next attempt.
    pub(super) fn retry_postponed(
        &mut self,
        host: &Host,
        config: &Config,
        now: Instant,
        io: &mut Io<'_>,
    ) -> Option<Instant> {
        if self.retry_at.take_if(|at| *at <= now).is_some() {
            for (id, start) in std::mem::take(&mut self.postponed) {
                self.start_if_installed(host, config, id, start, io);
            }
        }
        (!self.postponed.is_empty()).then(|| *self.retry_at.get_or_insert(now + RETRY))
    }

    /// Returns the job of the suite, while that runs.
    pub(super) fn suite(&self) -> Option<Job> {
        self.running.first_key_value().filter(|(_, running)| running.command().kind == Kind::Suite).map(|(job, _)| *job)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Judges the crash of a job's child process. Returns whether the job is a running command.
    pub(super) fn on_child_crash(&mut self, job: Job, description: &str, io: &mut Io<'_>) -> bool {
        let Some(running) = self.running.get(&job) else { return false };
        // `during` and `after` are ordinary test suites, which may crash a process on purpose.
        if running.command().template().is_some() {
            running.note_symptom("had a crash", running.output.clone().into(), io);
            let story = running.story(&format!("had a crash: {description}"));
            io.actions.push(Action::Property(running.command().property(PropertyState::Violated(story))));
        } else {
            let reason = format!("a child process of the command `{}` has crashed in some runs", running.id);
            let remedy = "only the command's exit code counts; check the status of its children";
            let remark = Remark::new(RemarkClass::Gap, "child-crash", &reason, remedy);
            io.actions.push(Action::Program(HostedEvent::Remark(Box::new(remark))));
        }
        true
    }

    pub(crate) fn start(
        &mut self,
        host: &Host,
        config: &Config,
        launch: &Launch<'_>,
        request: Option<RequestId>,
        io: &mut Io<'_>,
    ) {
        let mut command = config.command_without(launch.line, launch.machine, &self.removed, None);
        let (machine, id) = (launch.machine, launch.command.id.clone());
        command.args.extend_from_slice(&config.test_filter);
        if launch.command.template().is_some() {
            // An image has a working directory of its own.
            let path = Path::new(&config.program.paths.working_directory()).join(&command.program);
            command.program = path.to_string_lossy().into_owned();
        }
        for (name, value) in &tests(config).env {
            command.env.retain(|variable| variable.split('=').next() != Some(*name));
            command.env.push(format!("{name}={}", config.expand(value, machine)));
        }
        super::suite::hooks::add_variables(&config.program, &mut command.env);
        match host.machine.borrow_mut().spawn_seeded_job(&command, Seed(launch.seed).stream(&id)) {
            Ok(job) => {
                let (config, started, (excuse, output, omitted, panics)) =
                    (config.clone(), io.monotonic, Default::default());
                self.running
                    .insert(job, Running { config, id, machine, started, request, excuse, output, omitted, panics });
                self.names.insert(job, launch.command.name().to_owned());
                io.actions.push(Action::WakeAfter(Span::ZERO));
            }
            Err(error) => io.actions.push(Action::Abort(printable(&error.to_string()))),
        }
    }

    pub(super) fn owns(&self, job: Job) -> bool {
        self.names.contains_key(&job)
    }

    /// Handles a line or the exit of a job that it owns.
    pub(crate) fn on_output(&mut self, output: Output, io: &mut Io<'_>) {
        match output {
            Output::JobLine(job, line) => {
                self.running.entry(job).and_modify(|running| running.add_line(&line));
                io.actions.push(Action::Log(printable(&format!("[{}] {line}", self.names[&job]))));
                let advice = panic_advice(&format!("the command `{}`", self.names[&job]), &line);
                match self.running.get_mut(&job).filter(|_| line.contains(RUST_PANIC)) {
                    Some(running) if running.command().kind == Kind::Suite => running.panics.extend(advice),
                    _ => io.actions.extend(advice),
                }
            }
            Output::JobExit(job, status) => match self.running.remove(&job) {
                Some(mut running) if status == ExitStatus::Code(0) => {
                    io.actions.append(&mut running.panics);
                    running.end(&status.to_string(), Some(Ending::Passed), io)
                }
                Some(running) if running.has_outlasted_window(io.monotonic) => running.end(OUTLASTED, None, io),
                Some(running) => match running.excuse {
                    Some(excuse) => running.end(excuse, None, io),
                    None => {
                        running.note_symptom(&status.to_string(), running.output.clone().into(), io);
                        running.end(&status.to_string(), Some(Ending::Failed), io);
                    }
                },
                None => {}
            },
            _ => {}
        }
    }

    /// Notes that the machine's processes are about to be stopped.
    pub(super) fn excuse(&mut self) {
        self.running.values_mut().for_each(|running| running.excuse = Some("was stopped with its service"));
    }

    /// Notes that a disk fault has failed a call. Commands that start after the heal still count.
    pub(super) fn on_disk_error(&mut self) {
        for running in self.running.values_mut().filter(|running| running.command().kind.is_workload()) {
            running.excuse.get_or_insert("failed after a disk error, which does not count");
        }
    }

    /// Describes a command that is still running.
    pub(crate) fn describe_running(&self) -> Option<String> {
        self.running.values().next().map(|running| running.story("did not end"))
    }

    pub(super) fn job_in(&self, slot: ClientId) -> Option<Job> {
        let found = self.running.iter().find(|(_, running)| running.slot() == Some(slot));
        found.map(|(&job, _)| job)
    }

    /// Kills the command in a slot. It counts only if it `is_late`.
    pub(crate) fn kill(&mut self, host: &Host, slot: ClientId, is_late: bool, io: &mut Io<'_>) -> Result<(), Error> {
        for (id, Start { command, .. }) in self.postponed.extract_if(.., |(id, _)| id.op.client == slot) {
            let why = format!("the command `{command}` was not installed again after a fault; add it to the image");
            io.actions.push(Action::Respond(id, json!(is_late.then_some(Ending::Unfinished(why)))));
        }
        let Some((job, running)) = self.job_in(slot).and_then(|job| self.running.remove_entry(&job)) else {
            return Ok(());
        };
        match tests(&running.config).within {
            _ if !is_late => running.end("was killed for an `eventually_` command", None, io),
            _ if running.has_outlasted_window(io.monotonic) => running.end(OUTLASTED, None, io),
            Some(within) => {
                let start = if running.config.program.after_clients.is_some() { "its start" } else { "the heal" };
                let what = format!("did not end within {within} of {start}");
                running.note_symptom(&what, Vec::new(), io);
                running.end(&what, Some(Ending::Failed), io);
            }
            None => {
                let limit = match tests(&running.config).is_patient {
                    true => "the default time limit".to_owned(),
                    false => format!("{DEFAULT_WITHIN} of the heal"),
                };
                let what = format!("did not end within {limit}; set `within` in [program.test]");
                let ending = Ending::Unfinished(running.story(&what));
                running.end(&what, Some(ending), io);
            }
        }
        io.actions.push(Action::WakeAfter(Span::ZERO));
        host.machine.borrow_mut().kill_job(job)
    }
}
