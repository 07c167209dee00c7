//! Runs the health check and the port probes of a service.

use shaketable_guest::{Error, ExitStatus, Job};
use shaketable_sim::time::{Instant, Span};

use super::Guest;
use crate::programs::machine::io::{Action, Io};
use crate::programs::machine::log::Log;
use crate::programs::machine::overtime::FinalProbes;
use crate::programs::spec::service::HealthCheck;

/// The longest time between checks while a service is not healthy. Otherwise a long `interval`
/// would count as time that the service needs to recover.
const POLL: Span = Span::secs(1);

/// When checks run. They cost CPU time, so they run only while something reads their result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::programs) enum Checking {
    /// In the start-up.
    UntilHealthy,
    /// During the faults, unless the restart of another service may wait for the result.
    Never,
    /// After the heal.
    Periodically,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Starting,
    Healthy,
    Unhealthy,
}

/// The health of a running program.
pub(super) struct Health {
    check: HealthCheck,
    status: Status,
    start_period_end: Instant,
    /// The running check, with its output.
    probe: Option<(Job, Log)>,
    /// When the running check times out, or else when the next one starts.
    due: Instant,
    /// The consecutive failures, of which at most one counts in each interval.
    failures: u64,
    counts_from: Instant,
    last_failure: Option<String>,
    /// When it started or last passed, if checks become rarer during a long failure.
    backs_off_from: Option<Instant>,
}

impl Health {
    pub(super) fn new(check: &HealthCheck, now: Instant, backs_off: bool) -> Health {
        let mut health = Health {
            check: check.clone(),
            status: Status::Starting,
            start_period_end: now + check.start_period,
            probe: None,
            due: now,
            failures: 0,
            counts_from: now + check.interval.max(check.start_period),
            last_failure: None,
            backs_off_from: backs_off.then_some(now),
        };
        health.schedule(now);
        health
    }

    /// Discards the result from before the faults.
    pub(super) fn reset(&mut self, now: Instant) {
        (self.status, self.last_failure) = (Status::Starting, None);
        self.backs_off_from = self.backs_off_from.and(Some(now));
        // A check that is still running ends as a timeout: it may be blocked by an ended fault.
        self.due = now;
    }

    /// Returns whether a check has failed, and the service has not been healthy since.
    pub(super) fn is_failing(&self) -> bool {
        self.status != Status::Healthy && self.last_failure.is_some()
    }

    pub(super) fn is_unhealthy(&self) -> bool {
        self.status == Status::Unhealthy
    }

    /// Describes why the program is not healthy, unless it is.
    pub(super) fn problem(&self) -> Option<&str> {
        (self.status != Status::Healthy).then(|| self.last_failure.as_deref().unwrap_or("no health check has ended"))
    }

    /// Returns the log of a job, if it is the running check.
    pub(super) fn log_of(&mut self, job: Job) -> Option<&mut Log> {
        self.probe.as_mut().filter(|(own, _)| *own == job).map(|(_, log)| log)
    }

    pub(super) fn on_job_exit(&mut self, job: Job, status: ExitStatus, now: Instant, io: &mut Io<'_>) {
        if self.log_of(job).is_some() {
            self.finish((status != ExitStatus::Code(0)).then(|| status.to_string()), now, io);
        }
    }

    fn finish(&mut self, failure: Option<String>, now: Instant, io: &mut Io<'_>) {
        let Some((_, log)) = self.probe.take() else { return };
        if let Some(failure) = failure {
            let ending = format!("the health check {failure}");
            io.actions.push(Action::Log(format!("({ending})")));
            self.last_failure = Some(log.after(&ending));
            if now >= self.counts_from {
                (self.failures, self.counts_from) = (self.failures + 1, now + self.check.interval);
            }
            if self.failures >= self.check.retries {
                self.status = Status::Unhealthy;
            }
        } else {
            if self.status != Status::Healthy {
                io.actions.push(Action::Log("(the service is healthy)".to_owned()));
            }
            (self.status, self.failures, self.counts_from) = (Status::Healthy, 0, now);
            self.backs_off_from = self.backs_off_from.and(Some(now));
        }
        self.schedule(now);
    }

    fn schedule(&mut self, now: Instant) {
        let waited = now.since(self.backs_off_from.unwrap_or(now));
        let poll = POLL.max(Span::nanos(waited.as_nanos() / 16));
        let wait = match self.status {
            Status::Healthy => self.check.interval,
            Status::Starting if now < self.start_period_end => self.check.start_interval.min(poll),
            Status::Starting | Status::Unhealthy => self.check.interval.min(poll),
        };
        self.due = now + wait;
    }
}

impl Guest {
    fn gates_restarts(&self) -> bool {
        self.service().gates_others && self.config.program.tracks_peers()
    }

    /// Delivers the packets of the probes. Returns when the machine must run for them.
    pub(super) fn advance_probes(&mut self, io: &mut Io<'_>) -> Option<Instant> {
        let is_final = matches!(self.host.overtime.borrow().final_probes, FinalProbes::Failing(_));
        if is_final {
            self.probes.end_workload(self.now);
        }
        let packets = self.probes.advance(self.now, &mut |line| io.actions.push(Action::Log(line)));
        if is_final {
            self.host.overtime.borrow_mut().final_probes =
                self.probes.problem().map_or(FinalProbes::Passed, FinalProbes::Failing);
        }
        let wakeup = if packets.is_empty() { self.probes.next_wakeup() } else { Some(self.now) };
        packets.into_iter().for_each(|packet| self.host.machine.borrow_mut().receive(packet));
        wakeup
    }

    /// Returns when a health check starts or times out.
    pub(super) fn next_check(&self) -> Option<Instant> {
        let health = self.health.as_ref().filter(|_| !self.is_stopped)?;
        match self.checking {
            Checking::UntilHealthy if health.status != Status::Healthy => Some(health.due),
            Checking::Never if health.status != Status::Healthy && self.gates_restarts() => Some(health.due),
            Checking::Periodically => Some(health.due),
            Checking::UntilHealthy | Checking::Never => None,
        }
    }

    /// Starts a health check or ends an overdue one, if it is time.
    pub(super) fn check_health(&mut self, io: &mut Io<'_>) -> Result<(), Error> {
        let is_due = self.next_check().is_some_and(|due| due <= self.now);
        let Some(health) = self.health.as_mut().filter(|_| is_due) else { return Ok(()) };
        let mut machine = self.host.machine.borrow_mut();
        if let Some((job, _)) = health.probe {
            health.finish(Some(format!("timed out after {}", health.check.timeout)), self.now, io);
            return machine.kill_job(job);
        }
        let job = machine.spawn_job(&self.config.command(&health.check.command, self.me))?;
        (health.probe, health.due) = (Some((job, Log::new(&[]))), self.now + health.check.timeout);
        Ok(())
    }
}
