//! Starts a machine's program, tracks its readiness, and applies its restart policy.

use std::rc::Rc;

use shaketable_guest::{Error, ExitStatus, Job};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::Role;
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkEffect};

use super::Guest;
use super::dependencies::Activity;
use super::health::{Checking, Health};
use crate::keys::NO_UNPLANNED_EXIT;
use crate::machine::io::{Action, Io};
use crate::machine::log::Log;
use crate::machine::overtime::Failure;
use crate::spec::service::{Restart, Service};

pub(super) const POST_START: &str = "post-start";

/// The delay before a restart doubles up to the maximum. Docker's maximum of a minute would use up
/// the time for recovery.
pub(super) const MIN_BACKOFF: Span = Span::millis(100);
const MAX_BACKOFF: Span = Span::secs(2);

/// The maximum while a broken program restarts until `start-timeout` or the recovery bound.
const MAX_LOOP_BACKOFF: Span = Span::secs(20);

/// A program that has run for this long has started, and its backoff is reset.
const STABLE: Span = Span::secs(10);

/// A machine whose next wakeup is further away waits for input or for a timer.
const IDLE: Span = Span::millis(2);

/// The starts of a program since the boot.
#[derive(Default)]
pub(super) struct Starts {
    latest: Instant,
    /// Whether the program has been busy ever since.
    is_loading: bool,
    /// The index of the next `post-start` command, while the program runs.
    next_hook: Option<usize>,
    /// Whether Compose itself starts the container, and has not yet run those commands.
    pub(super) owes_hooks: bool,
    pub(super) restarts: u64,
    backoff: Span,
    pub(super) restart_at: Option<Instant>,
    /// The failure that the pending restart follows.
    failure: Option<String>,
}

impl Guest {
    pub(super) fn service(&self) -> &Service {
        &self.config.software(self.me).service
    }

    /// Returns whether the program has loaded, and its `post-start` commands have ended.
    pub(crate) fn has_started(&self) -> bool {
        self.is_set_up() && self.starts.next_hook.is_none()
    }

    pub(crate) fn has_completed(&self) -> bool {
        self.host.has_completed.get()
    }

    /// Returns whether the program has failed, and waits for its restart.
    pub(crate) fn is_restarting(&self) -> bool {
        self.starts.failure.is_some()
    }

    /// Returns the number of exits that a restart has followed, or will.
    pub(crate) fn restarts(&self) -> u64 {
        self.starts.restarts
    }

    /// Returns whether the health check has used up its retries.
    pub(crate) fn is_unhealthy(&self) -> bool {
        self.health.as_ref().is_some_and(Health::is_unhealthy)
    }

    /// Describes the last failure of the program or its health check, unless it has recovered.
    pub(crate) fn problem(&self) -> Option<String> {
        let health = self.health.as_ref().filter(|_| self.checking != Checking::Never);
        let failure = self.starts.failure.as_deref().or_else(|| health?.problem());
        failure.map(str::to_owned).or_else(|| self.missing_recovery())
    }

    pub(crate) fn is_ready(&self) -> bool {
        !self.log.is_starting && self.problem().is_none()
    }

    /// Returns a description followed by the logs that may explain it.
    pub(crate) fn explain(&self, description: &str) -> String {
        match (&self.starts.failure, self.problem()) {
            (Some(failure), _) => format!("{description}\n{failure}"),
            (None, Some(check)) => format!("{}\n{check}", self.log.after(description)),
            (None, None) => self.log.after(description),
        }
    }

    /// Starts the program. From now on the data directory survives a crash; one during the setup
    /// makes the next boot start afresh.
    pub(super) fn start(&mut self) -> Result<(), Error> {
        self.cluster.machines.borrow_mut().insert(self.me, Rc::downgrade(&self.host));
        self.starts.owes_hooks |= !self.host.is_set_up.get() || (self.config.upgraded && !self.is_set_up());
        self.host.finish_setup()?;
        let config = self.config.clone();
        let software = config.software(self.me);
        let input = self.setup_input.take().unwrap_or_default();
        let command = software.upgrade.as_ref().filter(|_| self.config.upgraded).unwrap_or(&software.command);
        self.log.is_starting &= !self.has_completed();
        // The test machine has no program.
        if self.is_stopped || self.has_completed() || command.executable.is_empty() || !self.admit_start() {
            self.detach_endpoint(Instant::ZERO);
            return Ok(());
        }
        self.attach_endpoint();
        let is_loading = software.service.needs_startup();
        let first_hook = if self.runs_hooks() { 0 } else { software.service.post_start.len() };
        let (latest, next_hook) = (self.now, is_loading.then_some(first_hook));
        self.starts = Starts { latest, is_loading, next_hook, restart_at: None, failure: None, ..self.starts };
        let check =
            software.service.health_check.as_ref().filter(|_| !config.program.discovery.unhealthy.contains(&self.me));
        self.health = check.map(|check| Health::new(check, self.now, self.health_rules()));
        let joined = self.join_command().filter(|_| !self.config.upgraded);
        let mut machine = self.host.machine.borrow_mut();
        machine.spawn(&joined.unwrap_or_else(|| self.config.command(command, self.me)))?;
        machine.write_stdin(&input);
        Ok(())
    }

    /// Only Compose runs hooks. The engine, which applies a restart policy, does not know them.
    fn runs_hooks(&self) -> bool {
        self.starts.owes_hooks || self.service().restart == Restart::No
    }

    /// Kills all processes, and forgets the state that their log has shown.
    pub(super) fn kill(&mut self) -> Result<(), Error> {
        self.log = Log::new(&self.config.software(self.me).patterns);
        self.log.is_starting &= !self.is_stopped && !self.has_completed();
        self.jobs.retain(|(_, name, _)| *name != POST_START || self.starts.next_hook.is_none());
        self.tests.excuse();
        self.kill_at = None;
        self.has_lost_child = false;
        self.health = None;
        self.activity = Activity::Stopped;
        self.detach_endpoint(self.now);
        self.starts = Starts { next_hook: None, restart_at: None, failure: None, ..self.starts };
        if self.is_stopped {
            // `docker start` resets the restart policy.
            (self.starts.restarts, self.starts.backoff) = (0, Span::ZERO);
        }
        self.host.machine.borrow_mut().kill_all()
    }

    /// Starts any due process: the program, a `post-start` command or a health check.
    pub(super) fn supervise(&mut self, io: &mut Io<'_>) -> Result<(), Error> {
        if self.starts.restart_at.take_if(|at| *at <= self.now).is_some() {
            return self.start();
        }
        if let Some(index) = self.starts.next_hook {
            let is_busy = self.host.machine.borrow().next_wakeup().is_some_and(|at| at <= self.now + IDLE);
            self.starts.is_loading &= is_busy && self.now < self.starts.latest + STABLE;
            if !self.starts.is_loading && self.jobs.iter().all(|(_, name, _)| *name != POST_START) {
                let hook = self.service().post_start.get(index).cloned();
                self.starts.next_hook = hook.is_some().then_some(index + 1);
                self.starts.owes_hooks &= hook.is_some() || self.is_stopped;
                hook.map_or(Ok(()), |command| self.start_job(POST_START, &command, io))?;
            }
        }
        self.check_health(io)
    }

    pub(super) fn on_exit(&mut self, status: ExitStatus, io: &mut Io<'_>) -> Result<(), Error> {
        self.detach_endpoint(self.now);
        let is_tolerated =
            self.service().may_fail && self.is_set_up() && !status.is_crash() && !self.may_restart(status);
        let has_failed = status != ExitStatus::Code(0) && !is_tolerated;
        let is_expected = !has_failed && (!self.is_set_up() || self.config.program.discovery.jobs.contains(&self.me));
        self.cluster.peers.borrow_mut().disruptions += u64::from(!is_expected);
        if self.service().restart_window.is_some_and(|window| self.now.since(self.starts.latest) >= window) {
            self.starts.restarts = 0;
        }
        if !self.is_set_up() {
            if !has_failed {
                return self.start();
            }
            self.abort(&self.log.after(&format!("the setup command {status}")), io);
        } else if self.is_stopped {
            self.clean_up(&status.to_string(), io)?;
        } else if self.host.is_corrupted.get() {
            // Refusing damaged data is correct, and a restart would not help.
            io.actions.push(Action::Log(format!("(the program {status}, and stays down: its disk is corrupted)")));
            (self.log.observation.role, self.log.is_starting, self.health) = (Role::Faulty, false, None);
        } else if self.may_exit_as_non_member(status) {
            self.restart_as_non_member(status, io)?;
        } else if self.follows_lost_child(status) {
            self.restart_after_lost_child(status, io)?;
        } else if self.may_restart(status) {
            if has_failed && self.now < self.starts.latest + STABLE {
                self.advise_on_lookup(io);
            }
            self.count_restarted_exit(status, io);
            self.restart_later(status, io)?;
        } else if let Some(dependency) = self.outage_behind(status).filter(|_| !self.has_bad_disk() && !is_tolerated) {
            self.restart_after_outage(dependency, status, io)?;
        } else if !has_failed && self.service().rules.is_service {
            self.host.has_completed.set(true);
            self.report_completion(io);
            let ending = if status == ExitStatus::Code(0) { "has completed".to_owned() } else { status.to_string() };
            self.clean_up(&ending, io)?;
        } else if self.host.machine.borrow().has_disk_error() {
            io.actions.push(Action::Exited(None));
        } else {
            self.report_exit(self.describe_exit(status), io);
        }
        Ok(())
    }

    /// Returns whether a disk fault excuses the end of a process. Stopping is a correct response.
    pub(super) fn has_bad_disk(&self) -> bool {
        self.host.is_corrupted.get() || self.host.machine.borrow().has_disk_error()
    }

    /// A run passes if a service recovers through its restart policy, so only this shows the exit.
    fn count_restarted_exit(&self, status: ExitStatus, io: &mut Io<'_>) {
        let is_job = status == ExitStatus::Code(0) && self.config.program.discovery.jobs.contains(&self.me);
        if is_job || self.checking == Checking::UntilHealthy {
            return;
        }
        let name = self.config.program.group_of(self.me.index(), self.config.nodes).name;
        let reason = format!("{name} {status}, and was restarted by its restart policy");
        let remedy = "if it should keep running, test it without that policy";
        let remark = Remark::new(RemarkClass::Advice, "restarted-exit", &reason, remedy).with(RemarkEffect::Counted);
        io.actions.push(Action::Program(HostedEvent::Remark(Box::new(remark))));
    }

    fn report_exit(&self, story: String, io: &mut Io<'_>) {
        io.actions.push(Action::Symptom(format!("invariant/{NO_UNPLANNED_EXIT}"), self.log.symptom()));
        io.actions.push(Action::Exited(Some(story)));
    }

    fn report_completion(&self, io: &mut Io<'_>) {
        let program = &self.config.program;
        let is_expected = program.discovery.jobs.contains(&self.me) || program.discovery.may_exit.contains(&self.me);
        if self.config.suspect == Some(self.me) {
            // The control run has its answer, so the rest would be wasted.
            self.abort("the service also completes without faults", io);
        } else if !is_expected && !self.has_bad_disk() {
            let summary =
                format!("{} exited with code 0, although it keeps running without faults", self.config.name(self.me));
            io.actions.push(Action::Program(HostedEvent::Completed(self.log.after(&summary), self.log.symptom())));
        }
    }

    /// Treats the crash of any process like one of the program, even if its parent continues.
    pub(super) fn on_child_crash(&mut self, description: &str, job: Option<Job>, io: &mut Io<'_>) {
        io.actions.push(Action::Log(format!("({description})")));
        if self.config.restart.is_some() || self.is_stopped || !self.is_set_up() || self.has_bad_disk() {
            return;
        }
        // The result of a running command or health check has rules of its own.
        let is_judged_later = job.is_some_and(|job| {
            self.tests.on_child_crash(job, description, io)
                || self.commands.owns(job)
                || self.jobs.iter().any(|(running, ..)| *running == job)
                || self.health.as_mut().is_some_and(|health| health.log_of(job).is_some())
        });
        if !is_judged_later {
            let summary = format!("a process of {} crashed: {description}", self.config.name(self.me));
            self.report_exit(self.log.after(&summary), io);
        }
    }

    fn describe_exit(&self, status: ExitStatus) -> String {
        let restarts = match self.starts.restarts {
            0 => String::new(),
            1 => " after 1 restart".to_owned(),
            count => format!(" after {count} restarts"),
        };
        self.log.after(&format!("{} {status}{restarts}", self.config.name(self.me)))
    }

    fn may_restart(&self, status: ExitStatus) -> bool {
        match (self.service().restart, status) {
            _ if status.is_crash() => false,
            (Restart::No, _) | (Restart::OnFailure, ExitStatus::Code(0)) => false,
            _ => self.service().max_restarts.is_none_or(|limit| self.starts.restarts < limit),
        }
    }

    pub(super) fn restart_later(&mut self, status: ExitStatus, io: &mut Io<'_>) -> Result<(), Error> {
        let uptime = self.now.since(self.starts.latest);
        let gives_up = uptime < STABLE && self.config.program.discovery.steady.contains(&self.me);
        let has_failed = status != ExitStatus::Code(0) || gives_up;
        let is_unready = has_failed || self.health.is_some();
        let failure = is_unready.then(|| self.describe_exit(status));
        let previous = if uptime < STABLE { self.starts.backoff } else { Span::ZERO };
        let longest = match self.healed_at.filter(|_| self.config.program.has_services()) {
            _ if !is_unready => MAX_BACKOFF,
            Some(healed_at) => {
                Span::nanos(self.now.since(healed_at).as_nanos() / 4).clamp(MAX_BACKOFF, MAX_LOOP_BACKOFF)
            }
            None if self.checking == Checking::UntilHealthy => MAX_LOOP_BACKOFF,
            None => MAX_BACKOFF,
        };
        let backoff = self.service().restart_delay.unwrap_or(previous.times(2).min(longest)).max(MIN_BACKOFF);
        if let Some(story) = failure.clone().filter(|_| has_failed) {
            let failure = Failure { at: self.now, uptime, delay: backoff, story, log: self.log.lines() };
            self.host.overtime.borrow_mut().add_failure(failure);
        }
        self.clean_up(&format!("{status}, and restarts in {backoff}"), io)?;
        let (restarts, restart_at) = (self.starts.restarts + 1, Some(self.now + backoff));
        self.starts = Starts { restarts, backoff, restart_at, failure, ..self.starts };
        Ok(())
    }

    /// Logs how the program has ended, and kills the remaining processes.
    pub(super) fn clean_up(&mut self, ending: &str, io: &mut Io<'_>) -> Result<(), Error> {
        io.actions.push(Action::Log(format!("(the program {ending})")));
        self.kill()?;
        // The second run transmits the packets that close the connections of child processes.
        self.run(io);
        Ok(())
    }
}
