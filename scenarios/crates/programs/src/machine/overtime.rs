//! Decides whether a run must continue for a machine's program: it may be a workload that has not
//! reached its checks, or be in a restart loop.

use std::collections::VecDeque;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::{RunEnd, Unfinished};
use shaketable_sim::result::Symptom;

use super::config::Config;
use crate::keys::READY_AFTER_HEAL;

/// The number of failures without a fault that make a restart loop.
const LOOP_FAILURES: usize = 3;

/// A program has recovered once it has run for this long, plus 1.5 times its previous uptime.
const PROBATION: Span = Span::secs(10);

/// How long a control run waits for its suspect to exit.
pub(crate) const CONTROL_WAIT: Span = Span::secs(120);

/// The least time that HTTP probes get after the workload, however short the recovery bound is.
const FINAL_PROBE_TIME: Span = Span::secs(20);

/// The HTTP probes that follow the workload.
#[derive(Default)]
pub(super) enum FinalProbes {
    #[default]
    Deferred,
    /// They are due, and have this problem so far.
    Failing(String),
    Passed,
}

/// An unexpected exit, which the restart policy has answered with a restart.
pub(super) struct Failure {
    pub(crate) at: Instant,
    pub(crate) uptime: Span,
    /// The time until the restart.
    pub(crate) delay: Span,
    pub(crate) story: String,
    /// The end of the program's log.
    pub(crate) log: Vec<String>,
}

pub(crate) struct Overtime {
    config: Config,
    node: NodeId,
    /// The last [`LOOP_FAILURES`], oldest first.
    failures: VecDeque<Failure>,
    pub(super) final_probes: FinalProbes,
}

impl Overtime {
    pub(crate) fn new(config: &Config, node: NodeId) -> Overtime {
        Overtime { config: config.clone(), node, failures: VecDeque::new(), final_probes: FinalProbes::Deferred }
    }

    pub(super) fn add_failure(&mut self, failure: Failure) {
        if self.failures.len() == LOOP_FAILURES {
            self.failures.pop_front();
        }
        self.failures.push_back(failure);
    }

    /// Returns the last failure, if each of the last starts has failed soon and none has got
    /// further since.
    pub(super) fn repeated_failure(&self, now: Instant) -> Option<&Failure> {
        let is_brief = |failure: &Failure| failure.uptime < PROBATION;
        let is_loop = self.failures.len() == LOOP_FAILURES && self.failures.iter().all(is_brief);
        self.failures.back().filter(|last| is_loop && now.since(last.at) <= last.delay + last.uptime.times(2))
    }

    /// Returns why the run cannot pass, for a program that has not completed.
    pub(crate) fn check(&self, end: RunEnd) -> Option<Unfinished> {
        if let Some(suspect) = self.config.suspect {
            return (suspect == self.node && end.overtime < CONTROL_WAIT).then_some(Unfinished::Waiting);
        }
        let is_early = self.config.program.discovery.observe.is_some_and(|needed| end.without_faults < needed);
        self.restart_loop(end).or(is_early.then_some(Unfinished::Waiting)).or_else(|| self.job(end))
    }

    /// Starts the HTTP probes that have waited for the workload, and waits for their result.
    pub(super) fn check_ports(&mut self, end: RunEnd) -> Option<Unfinished> {
        let has_deferred = self.config.program.discovery.probes_of(self.node).iter().any(|target| target.is_deferred);
        if !has_deferred
            || !self.config.checks_restart_loops
            || end.has_permanent_fault
            || self.config.suspect.is_some()
        {
            return None;
        }
        match &self.final_probes {
            FinalProbes::Passed => return None,
            FinalProbes::Deferred => self.final_probes = FinalProbes::Failing("no probe has ended".to_owned()),
            FinalProbes::Failing(problem) if end.past_bound > Span::ZERO && end.overtime >= FINAL_PROBE_TIME => {
                let summary = format!("{} has not become ready", self.config.name(self.node));
                let story = format!("{summary}: {problem}");
                return Some(Unfinished::Violated(READY_AFTER_HEAL.0, story, Symptom::Unready { summary }));
            }
            FinalProbes::Failing(_) => {}
        }
        Some(Unfinished::Waiting)
    }

    fn restart_loop(&self, end: RunEnd) -> Option<Unfinished> {
        // A service cannot be expected to run while its dependency stays down.
        let last = self.failures.back().filter(|_| self.config.checks_restart_loops && !end.has_permanent_fault)?;
        let age = |failure: &Failure| end.now.since(failure.at);
        let unprovoked = self.failures.iter().filter(|failure| age(failure) < end.without_faults).count();
        let probation = PROBATION + last.delay + Span::nanos(last.uptime.as_nanos() / 2).times(3);
        if unprovoked == 0 || age(last) >= probation {
            return None;
        } else if unprovoked < LOOP_FAILURES || age(last) >= end.past_bound {
            return Some(Unfinished::Waiting);
        }
        let name = self.config.name(self.node);
        let summary =
            format!("{name} is in a restart loop: it still fails after {} without faults", end.without_faults);
        let story = format!("{summary}\n{}", last.story);
        Some(Unfinished::Violated(READY_AFTER_HEAL.0, story, Symptom::Unready { summary }))
    }

    fn job(&self, end: RunEnd) -> Option<Unfinished> {
        let discovery = &self.config.program.discovery;
        let limit = discovery.jobs_within.filter(|_| discovery.jobs.contains(&self.node))?;
        if end.overtime < limit {
            return Some(Unfinished::Waiting);
        }
        Some(Unfinished::Inconclusive(format!(
            "the job {} is still running after {} without faults; if it is not stuck, raise `jobs-within` in \
             [program.discovery], which is {limit}",
            self.config.name(self.node),
            end.without_faults
        )))
    }
}
