//! Runs the health check and the port probes of a service.

use shaketable_guest::{Error, ExitStatus, Job};
use shaketable_sim::base::time::{Instant, Span};

use super::Guest;
use crate::machine::io::{Action, Io};
use crate::machine::log::Log;
use crate::machine::overtime::FinalProbes;
use crate::spec::service::HealthCheck;

/// The longest time between checks while a service is not healthy. Otherwise a long `interval`
/// would count as time that the service needs to recover.
const POLL: Span = Span::secs(1);

/// The longest time for which a dependent's restart waits for Docker's first check. That time
/// counts towards the recovery.
const MAX_FIRST_CHECK: Span = Span::secs(30);

/// How a program's checks are scheduled. Unless a dependent could tell, they come sooner than under
/// Docker, which saves idle time.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    /// Whether no failure counts before Docker's first check outside the start period.
    counts_as_docker: bool,
    /// Whether checks have Docker's times, because a dependent waits for them in the start-up.
    is_exact: bool,
    /// Whether a dependent's restart waits for the time of Docker's first check.
    delays_restarts: bool,
}

/// When checks run. They cost CPU time, so they run only while something reads their result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Checking {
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
    is_exact: bool,
    started: Instant,
    /// When dependents may first take it for healthy.
    first_result: Instant,
    /// The running check, with its output.
    probe: Option<(Job, Log)>,
    /// When the running check times out, or else when the next one starts.
    due: Instant,
    /// The consecutive failures, of which at most one counts in each interval.
    failures: u64,
    counts_from: Instant,
    last_failure: Option<String>,
    /// When it started or last passed. Checks become rarer during a long failure.
    backs_off_from: Instant,
}

impl Health {
    pub(super) fn new(check: &HealthCheck, now: Instant, rules: Rules) -> Health {
        let uncounted =
            if rules.counts_as_docker { check.first_counted() } else { check.interval.max(check.start_period) };
        let first_check = check.wait_at(Span::ZERO).min(MAX_FIRST_CHECK);
        let mut health = Health {
            check: check.clone(),
            status: Status::Starting,
            is_exact: rules.is_exact,
            started: now,
            first_result: if rules.delays_restarts { now + first_check } else { now },
            probe: None,
            due: now,
            failures: 0,
            counts_from: now + uncounted,
            last_failure: None,
            backs_off_from: now,
        };
        health.schedule(now);
        health
    }

    /// Discards the result from before the faults.
    pub(super) fn reset(&mut self, now: Instant) {
        (self.status, self.last_failure, self.is_exact) = (Status::Starting, None, false);
        self.backs_off_from = now;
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

    pub(super) fn admits_dependents(&self, now: Instant) -> bool {
        self.status == Status::Healthy && now >= self.first_result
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
            // While a check runs, `due` is its timeout. Docker looks at the time of its start.
            let began_late = self.due >= self.started + self.check.start_period + self.check.timeout;
            let counts = if self.is_exact { began_late } else { now >= self.counts_from };
            if counts {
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
            self.backs_off_from = now;
        }
        self.schedule(now);
    }

    fn schedule(&mut self, now: Instant) {
        let waited = now.since(self.backs_off_from);
        let poll = POLL.max(Span::nanos(waited.as_nanos() / 16));
        let uptime = now.since(self.started);
        let wait = match self.status {
            Status::Healthy => self.check.interval,
            _ if self.is_exact => self.check.wait_at(uptime),
            Status::Starting if uptime < self.check.start_period => self.check.start_interval.min(poll),
            Status::Starting | Status::Unhealthy => self.check.interval.min(poll),
        };
        self.due = now + wait;
    }
}

impl Guest {
    pub(super) fn health_rules(&self) -> Rules {
        let follows_docker = self.service().is_container;
        let is_startup = self.cluster.head_starts.borrow().is_empty();
        Rules {
            counts_as_docker: follows_docker,
            is_exact: follows_docker && is_startup && self.service().delays_others,
            delays_restarts: follows_docker && !is_startup && self.gates_restarts(),
        }
    }

    /// Returns when the dependents of a program that is healthy may learn that.
    pub(super) fn next_admission(&self) -> Option<Instant> {
        Some(self.health.as_ref()?.first_result).filter(|at| *at > self.now)
    }

    fn gates_restarts(&self) -> bool {
        self.service().gates_others && self.config.program.has_services()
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
