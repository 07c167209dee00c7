//! A machine's part in a consensus group: what its log reports, and its membership commands.

use serde_json::Value;
use shaketable_guest::{Error, ExitStatus, Job};
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::PropertyId;
use shaketable_sim::check::leaders::ELECTION_SAFETY;
use shaketable_sim::check::rules::Rule;
use shaketable_sim::node::hosted::{AppliedLine, HostedEvent, Standing};
use shaketable_sim::result::reason::{Reason, ReasonKind};

use super::{Cluster, Guest};
use crate::machine::io::{Action, Io};
use crate::machine::log::{Log, captured, is_crash_report};
use crate::spec::consensus::{APPLIED, ENTRY, HASH, STATE, has_capture};
use crate::spec::template::CommandLine;

/// The delay before a node restarts that has exited while it joins or leaves.
const RESTART_DELAY: Span = Span::secs(1);

/// A program that runs for longer than this after a crash report has survived it.
const CRASH_REPORT_TIME: Span = Span::millis(100);

impl Cluster {
    fn standing(&self, node: NodeId) -> Standing {
        self.standings.borrow().get(&node).copied().unwrap_or_default()
    }

    fn removed(&self) -> Vec<NodeId> {
        self.standings.borrow().iter().filter(|(_, it)| **it == Standing::Removed).map(|(node, _)| *node).collect()
    }

    pub(super) fn change_standing(&self, node: NodeId, standing: Standing) {
        self.standings.borrow_mut().insert(node, standing);
        if standing == Standing::Joining {
            self.machines.borrow_mut().remove(&node);
            self.joined.borrow_mut().insert(node);
        }
    }
}

impl Guest {
    /// Handles a log line that has matched these patterns. Entries and states are compared in its
    /// `verbatim` form, if it has one.
    pub(super) fn note_consensus_state(
        &mut self,
        line: &str,
        verbatim: Option<&str>,
        matched: &[&str],
        io: &mut Io<'_>,
    ) {
        let (program, patterns) = (&self.config.program, &self.config.software(self.me).patterns);
        if program.membership.is_some() && is_crash_report(line) {
            self.log.crash_report_at = Some(self.now);
        }
        let is_consensus = !matched.is_empty() && program.is_consensus_group();
        let mut capture = |(name, group): (&str, &str), property: PropertyId| {
            let is_captured = |(known, pattern): &(&str, _)| *known == name && has_capture(pattern, group);
            let number = (matched.contains(&name) && patterns.iter().any(is_captured))
                .then(|| captured(line, patterns, (name, group))?.parse::<u64>().ok())?;
            if number.is_none() && is_consensus {
                let cause = format!("the log pattern `{name}` captured no decimal number in some lines");
                let reason = Reason::new(ReasonKind::InvalidCapture, cause, format!(r"write `(?<{group}>\d+)`"));
                io.actions.push(Action::Program(HostedEvent::Unchecked(Box::new((property, reason)))));
            }
            number
        };
        let epoch = capture(("leader", "epoch"), PropertyId::invariant(ELECTION_SAFETY.name));
        let (applied, state) = (capture(APPLIED, Rule::Agreement.id()), capture(STATE, Rule::SameState.id()));
        io.actions.extend(epoch.map(|epoch| Action::Program(HostedEvent::Elected(self.me, epoch))));
        let text = |group| verbatim.into_iter().chain([line]).find_map(|line| captured(line, patterns, group));
        let is_member = || program.is_consensus_member(self.me, self.config.nodes);
        if let Some(index) = applied.filter(|_| is_member() && program.logs_indexes()) {
            let (previous, entry) = (self.log.note_applied(index), text(ENTRY));
            io.actions.push(Action::Program(HostedEvent::Applied(Box::new(AppliedLine { index, entry, previous }))));
        }
        if let Some(index) = state.filter(|_| is_member())
            && let Some(hash) = text(HASH)
        {
            io.actions.push(Action::Program(HostedEvent::State(index, hash)));
        }
        if is_consensus && self.me.index() < self.config.nodes && matched.contains(&"leader") && !is_member() {
            let group = program.group_of(self.me.index(), self.config.nodes).name;
            let cause = format!("the nodes of `{group}` need no quorum");
            let remedy = "run them as a group with the role `replica` or `coordinator`";
            let reason = Reason::new(ReasonKind::ExemptRecovery, cause, remedy);
            for property in [PropertyId::CATCH_UP, PropertyId::REJOIN] {
                io.actions.push(Action::Program(HostedEvent::Unchecked(Box::new((property, reason.clone())))));
            }
        }
    }

    /// Returns a command whose lists have only the present members, and whose `{member}` is filled.
    pub(super) fn for_members(&self, line: &CommandLine, member: Option<NodeId>) -> shaketable_guest::Command {
        self.config.command_without(line, self.me, &self.cluster.removed(), member)
    }

    /// Starts a test command, whose lists have only the present members.
    pub(crate) fn start_test_command(&mut self, id: RequestId, start: &Value, io: &mut Io<'_>) {
        self.tests.removed = self.cluster.removed();
        self.tests.on_request(&self.host, &self.config, id, start, io);
    }

    /// Returns the command of a node that has been added again, if it has one of its own.
    pub(super) fn join_command(&self) -> Option<shaketable_guest::Command> {
        let join = self.config.program.membership.as_ref()?.join.as_ref()?;
        self.cluster.joined.borrow().contains(&self.me).then(|| self.for_members(join, None))
    }

    pub(super) fn start_member_command(
        &mut self,
        member: NodeId,
        is_addition: bool,
        io: &mut Io<'_>,
    ) -> Result<(), Error> {
        if !self.is_set_up() {
            let failure = format!("{} is running its setup command", self.config.name(self.me));
            io.actions.push(Action::Program(HostedEvent::MemberCommandEnded(Some(failure))));
            return Ok(());
        }
        let commands = self.config.program.membership.as_ref().expect("the loader requires the commands");
        let (name, line) = if is_addition { ("add", &commands.add) } else { ("remove", &commands.remove) };
        let job = self.host.machine.borrow_mut().spawn_job(&self.for_members(line, Some(member)))?;
        self.jobs.push((job, name, Log::new(&[])));
        self.member_command = Some(job);
        Ok(())
    }

    /// Returns the event that reports a job's end, if it was such a command.
    pub(super) fn member_command_end(&self, job: Job, failure: Option<&String>) -> Option<Action> {
        (self.member_command == Some(job)).then(|| Action::Program(HostedEvent::MemberCommandEnded(failure.cloned())))
    }

    /// A server may exit when it learns of its removal, or cannot reach the cluster that it joins.
    /// It must not crash, which most runtimes show with a report and an ordinary exit code.
    pub(super) fn may_exit_as_non_member(&self, status: ExitStatus) -> bool {
        let follows_report = self.log.crash_report_at.is_some_and(|at| self.now <= at + CRASH_REPORT_TIME);
        let is_crash = status.is_crash() || (follows_report && status != ExitStatus::Code(0));
        self.cluster.standing(self.me) != Standing::Member && !is_crash
    }

    pub(super) fn restart_as_non_member(&mut self, status: ExitStatus, io: &mut Io<'_>) -> Result<(), Error> {
        self.clean_up(&format!("{status} during its membership change, and restarts in {RESTART_DELAY}"), io)?;
        self.starts.restart_at = Some(self.now + RESTART_DELAY);
        Ok(())
    }

    /// Starts the command `after` of a scenario with clients.
    pub(super) fn start_after(&mut self, io: &mut Io<'_>) {
        let program = std::sync::Arc::clone(&self.config.program);
        let launch = program.after_clients.as_ref().expect("the scenario has the command").commands[0].launch(0);
        self.tests.removed = self.cluster.removed();
        self.tests.start(&self.host, &self.config, &launch, None, io);
    }
}
