//! A machine's part in a consensus group: what its log reports, and its membership commands.

use shaketable_guest::{Error, ExitStatus, Job};
use shaketable_sim::id::NodeId;
use shaketable_sim::protocol::internal::{ProgramEvent, Standing};
use shaketable_sim::time::Span;

use super::{Cluster, Guest};
use crate::programs::machine::io::{Action, Io};
use crate::programs::machine::log::{Log, captured};
use crate::programs::spec::consensus::{APPLIED, MEMBER};
use crate::programs::spec::template::{CommandLine, expand};

/// The delay before a node restarts that has exited while it joins or leaves.
const RESTART_DELAY: Span = Span::secs(1);

impl Cluster {
    fn standing(&self, node: NodeId) -> Standing {
        self.standings.borrow().get(&node).copied().unwrap_or_default()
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
    /// Handles a log line that has matched these patterns.
    pub(super) fn note_consensus_state(&mut self, line: &str, matched: &[&str], io: &mut Io<'_>) {
        let patterns = &self.config.software(self.me).patterns;
        let capture = |names: (&str, &str)| matched.contains(&names.0).then(|| captured(line, patterns, names))?;
        let (epoch, applied) = (capture(("leader", "epoch")), capture(APPLIED));
        io.actions.extend(epoch.map(|epoch| Action::Program(ProgramEvent::Elected(self.me, epoch))));
        if let Some(index) = applied.filter(|_| self.config.program.is_consensus == Some(true)) {
            self.log.note_applied(index);
        }
    }

    /// Returns a command whose lists have only the present members, and whose `{member}` is filled.
    pub(super) fn for_members(&self, line: &CommandLine, member: Option<NodeId>) -> shaketable_guest::Command {
        let (program, nodes) = (&self.config.program, self.config.nodes);
        let is_member = |node| self.cluster.standing(NodeId::at(node)) != Standing::Removed;
        let value = |word: &str| {
            let member = member.filter(|_| word == MEMBER).map(|node| self.config.name(node));
            let list = || program.list(word, nodes, &is_member);
            member.or_else(list).or_else(|| program.placeholder(word, self.me.index(), nodes, false))
        };
        let fill = |template: &str| expand(template, &value).expect("the loader has checked the placeholders");
        self.config.command_with(line, self.me, &fill)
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
            io.actions.push(Action::Program(ProgramEvent::MemberCommandEnded(Some(failure))));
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
        (self.member_command == Some(job)).then(|| Action::Program(ProgramEvent::MemberCommandEnded(failure.cloned())))
    }

    /// A server may exit when it learns of its removal, or cannot reach the cluster that it joins.
    pub(super) fn may_exit_as_non_member(&self, status: ExitStatus) -> bool {
        self.cluster.standing(self.me) != Standing::Member && !status.is_crash()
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
        let command = self.for_members(launch.line, None);
        self.tests.spawn(&self.host, &self.config, (&launch, command), None, io);
    }
}
