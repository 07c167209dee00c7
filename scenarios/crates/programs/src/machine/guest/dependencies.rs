//! Applies the state of a service's dependencies to its restarts, its exits and its recovery.

use shaketable_guest::{Error, ExitStatus};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::Guest;
use super::health::{Checking, Health};
use crate::machine::io::{Action, Io};
use crate::machine::peers::Phase;
use crate::spec::discovery::{POLLING_INTERVAL, RETRANSMISSIONS};
use crate::spec::service::{Condition, Restart};

/// The interval at which a waiting program checks whether it may start.
const POLL: Span = Span::millis(100);

/// A starting program has settled when it sleeps for longer than a sync takes, or after the limit.
const QUIET: Span = Span::millis(20);
const SETTLING_LIMIT: Span = Span::secs(10);

/// These take 25 s. A dependency that is still refusing connections by then is misconfigured.
const STARTUP_RETRIES: u64 = 8;

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Activity {
    #[default]
    Stopped,
    AwaitsHeal,
    Awaits(NodeId),
    StartingSince(Instant),
    Running,
}

impl Guest {
    /// Returns whether the program may start now, and otherwise schedules another attempt.
    ///
    /// Docker applies a restart policy at once. Without one, `docker compose up` waits for the
    /// dependencies of a container, whereas `docker compose restart` and `docker start` do not.
    pub(super) fn admit_start(&mut self) -> bool {
        let is_restart = !self.cluster.head_starts.borrow().is_empty();
        let mut peers = self.cluster.peers.borrow_mut();
        let is_ordered = is_restart && self.config.program.has_services() && self.service().restart == Restart::No;
        let is_unmet = |&(node, condition): &(NodeId, Condition)| match condition {
            Condition::Started => peers.phase(node) == Phase::Down,
            Condition::Healthy => peers.phase(node) < Phase::Healthy,
            Condition::HealthyOrFailed | Condition::Completed => false,
        };
        let awaits_heal = self.activity == Activity::AwaitsHeal && self.healed_at.is_none() && !peers.has_quiet_periods;
        let awaited = self.config.dependencies(self.me).filter(|_| is_ordered).find(is_unmet);
        match awaited {
            _ if awaits_heal => {}
            Some((node, _)) if !self.skips_dependencies => self.activity = Activity::Awaits(node),
            _ => {
                (self.skips_dependencies, self.skipped_dependency) = (false, awaited.map(|(node, _)| node));
                peers.on_start(self.me);
                self.restarted_at = is_restart.then_some(self.now);
                self.activity = Activity::StartingSince(self.now);
                return true;
            }
        }
        self.starts.restart_at = Some(self.now + POLL);
        false
    }

    pub(super) fn publish_phase(&mut self) {
        if let Activity::StartingSince(start) = self.activity {
            let is_busy = self.host.machine.borrow().next_wakeup().is_some_and(|at| at <= self.now + QUIET);
            if !is_busy || self.now >= start + SETTLING_LIMIT {
                self.activity = Activity::Running;
            }
        }
        let is_restarting = self.restarted_at.is_some_and(|at| self.now < at + SETTLING_LIMIT);
        let health = self.health.as_ref();
        let phase = match self.activity {
            _ if self.has_completed() => Phase::Completed,
            _ if self.is_stopped => Phase::Down,
            Activity::Stopped | Activity::AwaitsHeal | Activity::Awaits(_) => Phase::Down,
            _ if self.log.is_starting || health.is_some_and(Health::is_failing) => Phase::Starting,
            _ if health.is_some_and(|health| health.admits_dependents(self.now)) => Phase::Healthy,
            _ if health.is_some_and(|health| health.problem().is_none()) => Phase::Up,
            Activity::StartingSince(_) => Phase::Starting,
            Activity::Running if health.is_some() => Phase::Up,
            Activity::Running => Phase::Healthy,
        };
        self.cluster.peers.borrow_mut().set_phase(self.me, phase, is_restarting);
    }

    /// Returns the dependency whose outage explains an exit, if the service is restarted for that.
    pub(super) fn outage_behind(&self, status: ExitStatus) -> Option<NodeId> {
        let may_retry = match self.checking {
            Checking::UntilHealthy => self.starts.restarts < STARTUP_RETRIES,
            // Otherwise nothing would report a service that never recovers.
            Checking::Never | Checking::Periodically => self.config.checks_restart_loops,
        };
        if !self.service().restarts_after_outage || !may_retry || status == ExitStatus::Code(0) || status.is_crash() {
            return None;
        }
        let declared: Vec<NodeId> = self.config.dependencies(self.me).map(|(node, _)| node).collect();
        self.cluster.peers.borrow().failed_dependency(self.me, &declared)
    }

    pub(super) fn restart_after_outage(
        &mut self,
        dependency: NodeId,
        status: ExitStatus,
        io: &mut Io<'_>,
    ) -> Result<(), Error> {
        let [name, dependency] =
            [self.me, dependency].map(|node| self.config.program.group_of(node.index(), self.config.nodes).name);
        let remark = if self.checking == Checking::UntilHealthy {
            let reason = format!("{name} exits if it starts before a dependency is ready, so it was restarted");
            Remark::new(
                RemarkClass::Advice,
                "start-order",
                &reason,
                "retry the connection, or use `condition: service_healthy`",
            )
        } else {
            let reason = format!("{name} exits while a dependency is down, and Docker would leave it stopped");
            Remark::new(RemarkClass::Advice, "no-restart-policy", &reason, "give it a `restart` policy")
        };
        io.actions.push(Action::Program(HostedEvent::Remark(Box::new(remark))));
        io.actions.push(Action::Log(format!("(the dependency {dependency} is down)")));
        if self.checking != Checking::Never || self.cluster.peers.borrow().has_quiet_periods {
            return self.restart_later(status, io);
        }
        self.clean_up(&format!("{status}, and restarts at the heal"), io)?;
        self.activity = Activity::AwaitsHeal;
        self.starts.restart_at = Some(self.now + POLL);
        Ok(())
    }

    /// Describes what the service did before the faults, and no longer does.
    pub(super) fn missing_recovery(&self) -> Option<String> {
        let peers = self.cluster.peers.borrow();
        // A permanent fault may keep a dependency down.
        let healed_at =
            self.healed_at.filter(|_| !peers.has_outage() && !self.has_completed() && !self.host.is_corrupted.get())?;
        if let Activity::Awaits(node) = self.activity {
            return Some(format!("its restart waits for {}", self.config.name(node)));
        }
        let is_recent =
            |last: Instant| last > healed_at + RETRANSMISSIONS && self.now.since(last) <= POLLING_INTERVAL.times(3);
        let is_silent = |polled: &NodeId| {
            let mut own = peers.servers(self.me).filter(|(server, _)| server == polled);
            let is_polled = own.any(|(_, contact)| contact.responses.is_some_and(|series| is_recent(series.last)));
            // A server may time a long poll by its wall clock, as Redis does. The client is then
            // still waiting for work, and only the empty response is late.
            !is_polled && peers.phase(*polled) != Phase::Completed && !peers.was_set_back(*polled)
        };
        let polls = self.config.program.discovery.polls.iter().filter(|(client, _)| *client == self.me);
        let silent = polls.map(|(_, server)| *server).find(is_silent);
        self.probes.problem().or_else(|| {
            let server = self.config.name(silent?);
            Some(format!(
                "it gets no more responses from {server}; without faults, it gets one at least every {POLLING_INTERVAL}"
            ))
        })
    }

    /// Describes a node that is not ready. One whose dependencies are ready is the likely cause.
    pub(crate) fn describe_unready(guests: &[&Guest]) -> Option<String> {
        let unready: Vec<&Guest> = guests.iter().copied().filter(|guest| !guest.is_ready()).collect();
        let is_victim = |guest: &&&Guest| {
            let peers = guest.cluster.peers.borrow();
            let uses_unready =
                peers.servers(guest.me).any(|(server, _)| unready.iter().any(|other| other.me == server));
            uses_unready || matches!(guest.activity, Activity::Awaits(_))
        };
        let guest = unready.iter().min_by_key(is_victim)?;
        let summary = format!("{} has not become ready", guest.config.name(guest.me));
        let mut story = guest.explain(&summary);
        if let Some(dependency) = guest.skipped_dependency.map(|node| guest.config.name(node)) {
            story += &format!(
                "\nit has restarted before {dependency} was ready, as in `docker compose restart`; `docker compose up` \
                 would wait"
            );
        }
        guest.cluster.evidence.borrow_mut().note_unready(summary);
        Some(story)
    }
}
