//! Decides when a suite starts.
//!
//! With faults that select requests, or with none, it runs once, and its tests are compared with
//! those of other runs. With any other fault, it is load: it runs several times during the faults,
//! and must pass after the heal.

use std::sync::Arc;

use shaketable_core::runtime::requests::selects_request;
use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::plan::workload::hosted::{CommandSchedule, CommandStep, CommandView};
use shaketable_sim::protocol::Setting;
use shaketable_sim::spec::history::{History, Outcome};

use crate::machine::directions::Probe;
use crate::spec::program::Program;
use crate::spec::test_commands::operation::{Commands, Ending, Start};

/// The most starts during the faults. A suite may take far more CPU time than simulated time.
const LOAD_STARTS: u64 = 6;

/// The times after the heal at which the suite starts, until it passes. The last allows for
/// services that wait for a timeout or a backoff of minutes.
const CHECKS: [Span; 2] = [Span::secs(5), Span::secs(180)];

/// Returns whether a run uses its suite as load.
pub(crate) fn is_load(setting: &Setting<'_>) -> bool {
    let mut faults = setting.plan.faults.iter().filter(|fault| fault.kind.name != "exec");
    Probe::of(setting.plan) == Some(Probe::SuiteAsLoad) || faults.any(|fault| !selects_request(fault))
}

pub(super) struct SuiteSchedule {
    program: Arc<Program>,
    seed: Seed,
    heal: Instant,
    /// The interval between the starts during the faults; `None` unless the suite is load.
    period: Option<Span>,
}

impl SuiteSchedule {
    pub(super) fn new(program: &Arc<Program>, setting: &Setting<'_>) -> Option<SuiteSchedule> {
        program.suite()?;
        let heal = setting.plan.heal?.at;
        let period = is_load(setting).then(|| Span::nanos((heal.as_nanos() / LOAD_STARTS).max(1)));
        Some(SuiteSchedule { program: Arc::clone(program), seed: setting.seed, heal, period })
    }

    /// Returns the earliest time of the next start, if there is one.
    fn next_start(&self, history: &History<Commands>, now: Instant) -> Option<Instant> {
        let Some(last) = history.iter().last() else { return Some(Instant::ZERO) };
        let period = self.period?;
        let checks = history.iter().filter(|start| start.invoked.at >= self.heal).count();
        if checks > 0 && matches!(last.outcome, Outcome::Ok { ret: Ending::Passed, .. }) {
            return None;
        }
        // The seed places each start within its period, so that faults hit different tests.
        let index = last.invoked.at.as_nanos() / period.as_nanos() + 1;
        let offset = self.seed.stream(format_args!("suite offset {index}")).span((Span::ZERO, period));
        let during_faults = Instant::ZERO + period.times(index) + offset;
        if during_faults.max(now) < self.heal {
            return Some(during_faults);
        }
        CHECKS.get(checks).map(|delay| self.heal + *delay)
    }
}

impl CommandSchedule<Commands> for SuiteSchedule {
    fn next(&self, view: &CommandView, history: &History<Commands>) -> (CommandStep, Option<Start>) {
        let suite = self.program.suite().expect("only a suite has this schedule");
        let launch = suite.sample(&mut self.seed.stream(format_args!("suite {}", history.len())));
        match self.next_start(history, view.now) {
            _ if view.running[0].is_some() => (CommandStep::Wait, None),
            Some(at) if at <= view.now && view.available[launch.machine.index()] => {
                let start = Start { command: suite.id.clone(), seed: launch.seed };
                (CommandStep::Start(ClientId::at(0), launch.machine), Some(start))
            }
            None if view.is_healed => (CommandStep::Finish, None),
            _ => (CommandStep::Wait, None),
        }
    }

    fn idle_until(&self, view: &CommandView, history: &History<Commands>) -> Instant {
        // The end of the suite wakes the schedule, so this only bounds the wait.
        const WHILE_RUNNING: Span = Span::secs(3600);
        match view.running[0] {
            Some(_) => view.now + WHILE_RUNNING,
            None => self.next_start(history, view.now).unwrap_or(self.heal),
        }
    }
}
