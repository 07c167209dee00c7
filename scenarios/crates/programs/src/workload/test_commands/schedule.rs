//! Decides when test commands start. Each step is a function of the seed and of the run so far.

use std::sync::Arc;

use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::hosted::Control;
use shaketable_sim::node::groups::ends_processes;
use shaketable_sim::param::Value;
use shaketable_sim::plan::workload::hosted::{CommandSchedule, CommandStep, CommandView};
use shaketable_sim::protocol::Setting;
use shaketable_sim::spec::history::{History, Operation, Outcome};

use crate::keys::search::COMMAND_WINDOW;
use crate::machine::directions::Probe;
use crate::spec::program::Program;
use crate::spec::test_commands::operation::{Commands, Ending, Start};
use crate::spec::test_commands::{DEFAULT_WITHIN, Kind, LONG_WITHIN, Launch, Tests, stated_template};

/// The range of the mean number of pauses between starts before the heal.
const PAUSES: (u64, u64) = (10, 40);
const LONGEST_PAUSE: Span = Span::secs(1);

/// The percentage of commands that start without a pause, so that even short ones overlap.
const BURSTS: u32 = 35;

/// A command that cannot start for this long is replaced by another one.
const PATIENCE: Span = Span::secs(1);

/// The time between the heal and the final command of a service's template. Many such commands make
/// only one attempt, which a server that the heal has just restarted would refuse.
const GRACE: Span = Span::secs(5);

/// One in this many seeds lets faults kill commands, even if that costs it the final check.
const UNPROTECTED_INTERVAL: u64 = 4;

type Step = (CommandStep, Option<Start>);

const WAIT: Step = (CommandStep::Wait, None);

pub(super) struct Schedule {
    program: Arc<Program>,
    seed: Seed,
    template: Option<&'static str>,
    /// The lines of each slot, without `during` and `after`: those always run.
    script: Option<Vec<Vec<(Instant, Start)>>>,
    heal: Instant,
    /// The period that sets the pace. A branch keeps that of its parent, although its heal moves.
    window: Span,
    end: Instant,
    longest_pause: Span,
    /// Whether the run's only driver is a singleton.
    is_singleton: bool,
    has_drivers: bool,
    /// Whether faults stop a machine only while it runs no command.
    protects_commands: bool,
    /// Whether a second start of `during` replaces the final checks.
    is_retest: bool,
}

impl Schedule {
    pub(crate) fn new(program: &Arc<Program>, setting: &Setting<'_>) -> Option<Schedule> {
        let (tests, seed, rng) = (program.tests.as_ref()?, setting.seed, &mut setting.seed.stream("commands"));
        let (template, heal) = (tests.select_template(stated_template(setting.args), seed), setting.plan.heal?.at);
        let lines_of = |slot: usize| {
            let lines = setting.script.into_iter().flatten().filter(|line| line.client.index() == slot);
            let lines = lines.filter_map(|line| Some((line.at.min(heal), line.op.typed::<Commands>()?.clone())));
            lines
                .filter(|(_, start)| tests.command(&start.command).is_some_and(|known| known.template().is_some()))
                .collect()
        };
        let driver = rng.pick(&tests.select(template, Kind::is_driver)).map(|driver| driver.kind);
        let mut checks = [Kind::Eventually, Kind::Finally];
        order_checks(seed, &mut checks);
        let intends_finally =
            tests.relies_on_finally(template) || (tests.has_finally(template) && checks[0] == Kind::Finally);
        let window = match setting.args.get(COMMAND_WINDOW.name) {
            Some(&Value::Span(window)) => window,
            _ => heal.since(Instant::ZERO),
        };
        Some(Schedule {
            program: Arc::clone(program),
            seed,
            template,
            script: setting.script.map(|_| (0..=tests.concurrency).map(lines_of).collect()),
            heal,
            window,
            end: Instant::ZERO + setting.plan.duration,
            longest_pause: Span::nanos(window.as_nanos() / rng.between(PAUSES.0, PAUSES.1) * 2).min(LONGEST_PAUSE),
            is_singleton: driver == Some(Kind::Singleton),
            has_drivers: driver.is_some(),
            is_retest: Probe::of(setting.plan) == Some(Probe::Retest),
            protects_commands: program.discovery.protects_commands
                && intends_finally
                && seed.0 % UNPROTECTED_INTERVAL != UNPROTECTED_INTERVAL - 1,
        })
    }
}

impl CommandSchedule<Commands> for Schedule {
    fn protects_from(&self, fault: &str) -> bool {
        self.protects_commands && ends_processes(fault)
    }

    fn idle_until(&self, view: &CommandView, history: &History<Commands>) -> Instant {
        let tests = self.program.tests.as_ref().expect("only tests have a schedule");
        let state = State { schedule: self, tests, view, history };
        if !view.is_healed {
            return if state.can_start_workload() { view.now } else { self.heal };
        }
        let calm = state.calm_since();
        let starts = view.running.iter().flatten().map(|&index| history[index].invoked.at.max(calm));
        let limits = [DEFAULT_WITHIN, LONG_WITHIN, LONG_WITHIN.times(4), GRACE].into_iter().chain(tests.within);
        let deadlines = starts.chain([calm]).flat_map(|start| limits.clone().map(move |limit| start + limit));
        deadlines.chain([self.end]).filter(|at| *at > view.now).min().unwrap_or(view.now)
    }

    fn next(&self, view: &CommandView, history: &History<Commands>) -> Step {
        let tests = self.program.tests.as_ref().expect("only tests have a schedule");
        let state = State { schedule: self, tests, view, history };
        match state.choose(Kind::During).filter(|_| history.is_empty()) {
            Some(during) => state.start(tests.concurrency, during).unwrap_or(WAIT),
            None if view.is_healed && self.is_retest => state.retest().unwrap_or(WAIT),
            None if view.is_healed => state.after_heal(),
            None => {
                self.script.as_ref().map_or_else(|| state.sampled(), |script| state.scripted(script)).unwrap_or(WAIT)
            }
        }
    }
}

/// Sorts the final checks of a run by its preference.
fn order_checks<T>(seed: Seed, checks: &mut [T]) {
    seed.stream("final command").shuffle(checks);
}

fn has_ended(operation: &Operation<Commands>) -> bool {
    matches!(operation.outcome, Outcome::Ok { ret: Ending::Passed | Ending::Failed, .. })
}

/// Returns whether a command that is no longer running has ended without a result.
fn is_excused(operation: &Operation<Commands>) -> bool {
    !matches!(operation.outcome, Outcome::Ok { .. })
}

/// Returns the report on a command that has exceeded a default time limit.
fn expiry(operation: &Operation<Commands>) -> Option<&String> {
    if let Outcome::Ok { ret: Ending::Unfinished(story), .. } = &operation.outcome { Some(story) } else { None }
}

struct State<'a> {
    schedule: &'a Schedule,
    tests: &'a Tests,
    view: &'a CommandView,
    history: &'a History<Commands>,
}

impl<'a> State<'a> {
    /// Returns the start of the time limits: the heal, or the end of a later membership change.
    fn calm_since(&self) -> Instant {
        self.schedule.heal.max(self.view.held_until)
    }

    fn is(&self, operation: &Operation<Commands>, wanted: impl Fn(Kind) -> bool) -> bool {
        self.tests.command(&operation.op.command).is_some_and(|command| wanted(command.kind))
    }

    fn started(&self, wanted: impl Fn(Kind) -> bool) -> impl Iterator<Item = &Operation<Commands>> {
        self.history.iter().filter(move |operation| self.is(operation, &wanted))
    }

    fn running(&self, wanted: impl Fn(Kind) -> bool) -> impl Iterator<Item = &Operation<Commands>> {
        let all = self.view.running.iter().flatten().map(|&index| &self.history[index]);
        all.filter(move |operation| self.is(operation, &wanted))
    }

    /// Returns the run's command of a kind that it starts only once.
    fn choose(&self, kind: Kind) -> Option<Launch<'a>> {
        let rng = &mut self.schedule.seed.stream(format_args!("command of kind {}", kind as u8));
        let command = *rng.pick(&self.tests.select(self.schedule.template, |other| other == kind))?;
        Some(command.sample(rng))
    }

    /// Returns whether the template's workload has begun, so that there is something to check.
    fn is_driven(&self) -> bool {
        !self.schedule.has_drivers || self.started(Kind::is_driver).next().is_some()
    }

    /// Returns whether the other commands allow one of this kind to start.
    fn allows(&self, kind: Kind) -> bool {
        let first_driver = self.started(Kind::is_driver).next();
        match kind {
            Kind::Singleton => first_driver.is_none(),
            Kind::Parallel | Kind::Serial
                if first_driver.is_some_and(|first| self.is(first, |kind| kind == Kind::Singleton)) =>
            {
                false
            }
            Kind::Parallel => self.running(|kind| kind == Kind::Serial).next().is_none(),
            Kind::Serial => self.running(Kind::is_driver).next().is_none(),
            Kind::Anytime => self.is_driven(),
            Kind::During | Kind::After | Kind::First | Kind::Eventually | Kind::Finally | Kind::Suite => true,
        }
    }

    /// Returns whether only its time keeps a command of the template from starting. This does not
    /// depend on the script, so a scripted run has the steps of the sampled one.
    fn can_start_workload(&self) -> bool {
        let has_slot = self.view.running[..self.tests.concurrency].contains(&None);
        let commands = self.tests.select(self.schedule.template, |kind| kind.is_workload() && self.allows(kind));
        let mut machines = commands.iter().flat_map(|command| &command.places);
        has_slot && machines.any(|(machine, _)| self.view.available[machine.index()])
    }

    /// Starts a command, if its slot and machine are free and its kind allows it.
    fn start(&self, slot: usize, launch: Launch<'_>) -> Option<Step> {
        let is_allowed = self.allows(launch.command.kind);
        (is_allowed && self.view.running[slot].is_none() && self.view.available[launch.machine.index()]).then(|| {
            let start = Start { command: launch.command.id.clone(), seed: launch.seed };
            (CommandStep::Start(ClientId::at(slot), launch.machine), Some(start))
        })
    }

    fn scripted(&self, script: &[Vec<(Instant, Start)>]) -> Option<Step> {
        (0..self.tests.concurrency).find_map(|slot| {
            let (_, start) = script[slot].get(self.view.started[slot]).filter(|(at, _)| *at <= self.view.now)?;
            self.start(slot, self.tests.launch(start)?)
        })
    }

    /// Protected commands leave half of the time to the faults that would otherwise be skipped.
    fn is_resting(&self) -> bool {
        let window = self.schedule.window.as_nanos();
        let start = self.schedule.seed.stream("rest of commands").between(window / 12, window / 3);
        (start..start + window / 2).contains(&self.view.now.as_nanos())
    }

    fn sampled(&self) -> Option<Step> {
        let Schedule { template, longest_pause, is_singleton, has_drivers, .. } = *self.schedule;
        if self.schedule.protects_commands && self.is_resting() {
            return None;
        }
        let slot = self.view.running[..self.tests.concurrency].iter().position(Option::is_none)?;
        let waited = self.view.now.since(self.history.last().map_or(Instant::ZERO, |last| last.invoked.at));
        // The choice stays the same for a while, so that parallel drivers end for a serial one.
        let attempt = waited.as_nanos() / PATIENCE.as_nanos();
        let rng = &mut self.view.seed.stream(format_args!("command {} attempt {attempt}", self.history.len()));
        let is_driven = self.is_driven();
        if is_driven && !rng.chance(Ppm::percent(BURSTS)) && waited < rng.span((Span::ZERO, longest_pause)) {
            return None;
        }
        // Long checks must not take all slots from the drivers.
        let has_room = !has_drivers || self.running(|kind| kind == Kind::Anytime).count() * 2 < self.tests.concurrency;
        let candidates = self.tests.select(template, |kind| match kind {
            Kind::Singleton => is_singleton && !is_driven,
            Kind::Parallel | Kind::Serial => !is_singleton,
            kind => kind == Kind::Anytime && is_driven && has_room,
        });
        let command = *rng.pick(&candidates)?;
        self.start(slot, command.sample(rng))
    }

    /// Returns the `eventually_` or `finally_` command of the run, if it can have one.
    fn final_command(&self) -> Option<Launch<'a>> {
        let unended = self.started(Kind::is_workload).filter(|operation| !has_ended(operation)).count();
        let was_killed = unended > self.running(Kind::is_workload).count();
        let mut candidates: Vec<Launch<'a>> = match &self.schedule.script {
            Some(script) => {
                script[self.tests.concurrency].iter().filter_map(|(_, start)| self.tests.launch(start)).collect()
            }
            None => [Kind::Eventually, Kind::Finally].into_iter().filter_map(|kind| self.choose(kind)).collect(),
        };
        order_checks(self.schedule.seed, &mut candidates);
        candidates
            .into_iter()
            .find(|launch| self.is_driven() && (launch.command.kind == Kind::Eventually || !was_killed))
    }

    fn signal(&self, operation: &Operation<Commands>, control: fn(ClientId) -> Control) -> Option<Step> {
        let step = CommandStep::Signal(operation.node, control(operation.id.client));
        self.view.available[operation.node.index()].then_some((step, None))
    }

    /// Returns all starts of an operation's command.
    fn starts_like(&self, operation: &Operation<Commands>) -> impl Iterator<Item = &Operation<Commands>> {
        self.history.iter().filter(move |other| other.op.command == operation.op.command)
    }

    /// Returns whether a running command has used up its time.
    fn is_overdue(&self, operation: &Operation<Commands>) -> bool {
        if !self.tests.is_patient {
            return self.view.now >= self.calm_since() + self.tests.within.unwrap_or(DEFAULT_WITHIN);
        }
        let waited = self.view.now.since(operation.invoked.at.max(self.calm_since()));
        // Waiting costs CPU time, and a command that ends in other starts is probably stuck.
        let is_expendable =
            || self.starts_like(operation).any(has_ended) && !self.tests.relies_on_finally(self.schedule.template);
        waited >= LONG_WITHIN || (waited >= DEFAULT_WITHIN && is_expendable())
    }

    /// Returns whether an operation started so late that no fault explains why it is stuck.
    fn is_retry(&self, operation: &Operation<Commands>) -> bool {
        operation.invoked.at >= self.calm_since() + DEFAULT_WITHIN
    }

    /// Handles the commands that were killed at a default limit. A driver may have waited on a
    /// connection to a crashed machine, or on a deadlocked server. A second start tells which.
    fn after_expiry(&self) -> Option<Step> {
        self.history.iter().find_map(|operation| {
            let story = expiry(operation)?;
            if !self.tests.is_patient || !self.is(operation, Kind::is_workload) || self.is_retry(operation) {
                return Some((CommandStep::Inconclusive(story.clone()), None));
            }
            let needs_retry = self.starts_like(operation).any(has_ended)
                && !self.starts_like(operation).any(|other| self.is_retry(other))
                && self.final_command().is_none();
            self.start(operation.id.client.index(), self.tests.launch(&operation.op).filter(|_| needs_retry)?)
        })
    }

    /// Cancels the commands from before the heal, and runs `during` again.
    fn retest(&self) -> Option<Step> {
        let second = self.started(|kind| kind == Kind::During).nth(1);
        let is_late = self.view.now >= self.calm_since() + LONG_WITHIN;
        match (self.running(|_| true).next(), second) {
            _ if is_late => Some((CommandStep::Inconclusive("the second start has not ended".to_owned()), None)),
            (Some(earlier), None) => self.signal(earlier, Control::Cancel),
            (None, None) => self.start(self.tests.concurrency, self.choose(Kind::During)?),
            (Some(_), Some(_)) => None,
            (None, Some(_)) => Some((CommandStep::Finish, None)),
        }
    }

    fn after_heal(&self) -> Step {
        if let Some(step) = self.after_expiry() {
            return step;
        }
        // A check may have to wait for a driver, its retry, and another check.
        let default = if self.tests.is_patient { LONG_WITHIN.times(4) } else { DEFAULT_WITHIN };
        let within = self.tests.within.unwrap_or(default);
        let is_late = self.view.now >= self.calm_since() + within;
        let undecided = |command: &str, what: &str| {
            let why = format!(
                "the command `{command}` {what} within {within} of the heal; the limit is `within` in [program.test]"
            );
            (CommandStep::Inconclusive(why), None)
        };
        // The final checks may rely on the work of `during`.
        let is_running = self.running(|_| true).next().is_some();
        if !is_running && self.started(|kind| kind == Kind::During).any(is_excused) {
            return (CommandStep::Finish, None);
        }
        // A final command that was killed with its service starts again.
        let is_missing = |launch: &Launch<'_>| !self.started(|kind| kind == launch.command.kind).any(has_ended);
        let next = self.final_command().into_iter().chain(self.choose(Kind::After)).find(is_missing);
        let has_grace = self.tests.is_patient && self.tests.from_images && next.is_some();
        if has_grace && self.view.now < self.calm_since() + GRACE {
            return WAIT;
        }
        let kills = next.is_some_and(|launch| launch.command.kind == Kind::Eventually);
        let mut victims = self.running(|kind| kills && kind.is_workload());
        if let Some(step) = victims.find_map(|victim| self.signal(victim, Control::Cancel)) {
            return step;
        }
        // A slower version of a program must not skip the end of its regression case.
        let has_checked = self.started(|kind| kind.is_final() || kind == Kind::After).next().is_some();
        let script = self.schedule.script.as_ref().filter(|_| !kills && !has_checked && !is_late);
        if let Some(step) = script.and_then(|script| self.scripted(script)) {
            return step;
        }
        // Without a check after the heal, the programs run for the whole duration.
        let is_over = has_checked || self.view.now >= self.schedule.end;
        if let Some(late) = self.running(|_| true).find(|operation| self.is_overdue(operation)) {
            let stalled = || if is_late { undecided(&late.op.command, "was not resumed") } else { WAIT };
            return self.signal(late, Control::Expire).unwrap_or_else(stalled);
        }
        let running = self.running(|_| true).next();
        match (running, next) {
            (None, Some(next)) if is_late => undecided(&next.command.id, "could not run"),
            (None, Some(next)) => self.start(self.tests.concurrency, next).unwrap_or(WAIT),
            (None, None) if is_over => (CommandStep::Finish, None),
            _ => WAIT,
        }
    }
}
