//! The servers of the next slots, and how an operator changes them (§3).
//!
//! - All nodes are learners, members or not. A leader sends its heartbeats to every node, so a node
//!   knows the decisions before it joins. Proposals and prepares go only to the servers of their
//!   slots.
//! - A reconfiguration is proposed in a slot, as an operation is, and several may be open at once.
//!   It is in force α slots later.
//! - When a leader finds new servers in one of the next α slots, it runs phase 1 with them, with
//!   its own ballot. It proposes nothing there before a phase-1 quorum of them has promised, and
//!   their reports bind it as the earlier ones did.
//! - If no operation comes, the leader proposes no-ops until the reconfiguration is in force.
//! - Earlier servers are needed until α more slots are decided: only they may know the last
//!   decisions of their slots, and a server that votes in a slot knows the decisions up to α before
//!   it. After that, a leader that is none of the new servers leaves, and the others of the old
//!   ones stop trying to lead.

use std::collections::BTreeSet;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::facts::VoterSet;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::members::Configuration;
use super::types::{Ballot, Msg, Slot, Value, Vote};
use super::{Following, Paxos, Role, milestones};
use crate::shared::node_set::NodeSet;

impl<S: Spec> Paxos<S> {
    /// Returns the configurations that run the next α slots: all that can be open. There is at
    /// least one.
    pub(super) fn window(&self) -> impl Iterator<Item = &Configuration> + Clone {
        self.replica.configurations().since(self.replica.applied().next())
    }

    /// Returns the members of those configurations.
    pub(super) fn servers(&self) -> BTreeSet<NodeId> {
        self.window().flat_map(Configuration::members).copied().collect()
    }

    /// Returns whether a phase-1 quorum of each configuration of the next α slots has promised.
    pub(super) fn is_prepared(&self, promises: &NodeSet) -> bool {
        self.window().all(|configuration| self.has_promised(configuration, promises))
    }

    /// Returns whether a phase-1 quorum of a configuration has promised.
    pub(super) fn has_promised(&self, configuration: &Configuration, promises: &NodeSet) -> bool {
        let rules = self.config.rules;
        let members = configuration.count_in(promises);
        let counted = [(true, members), (false, promises.len() - members)]
            .map(|(member, promised)| if rules.counts_promise_of(member) { promised } else { 0 });
        rules.may_propose(counted.iter().sum(), configuration.quorums())
    }

    /// Returns the configurations of the next α slots and of the last α.
    fn needed(&self) -> impl Iterator<Item = &Configuration> {
        let configurations = self.replica.configurations();
        let first = self.replica.applied().minus(configurations.alpha().unwrap_or(0)).next();
        configurations.since(first)
    }

    /// Returns whether this node is in one of those.
    pub(super) fn is_needed(&self) -> bool {
        self.needed().any(|configuration| configuration.has(self.me))
    }

    /// See [`Node::voter_sets`](shaketable_sim::node::Node::voter_sets). A node that has accepted
    /// something in the last decided slot knows the decisions up to α before it. Proposals that it
    /// has accepted behind those it knows may be decided, or may yet be.
    pub(super) fn all_voter_sets(&self, decided: Slot) -> Vec<VoterSet> {
        if self.ledger.last() < decided {
            return Vec::new();
        }
        let (open, last) = (self.ledger.commit().next(), self.ledger.last());
        let votes = (open.get()..=last.get()).map(|slot| self.ledger.vote(Slot::new(slot)));
        let accepted = votes.flatten().map(|vote| &vote.value);
        let (proposed, goal) = match &self.role {
            Role::Leader(leader) => (Some(leader.proposals.values()), leader.goal.as_ref()),
            _ => (None, None),
        };
        let open = accepted.chain(proposed.into_iter().flatten().map(|proposal| &proposal.value));
        let possible = self.needed().chain(open.filter_map(Value::reconfiguration)).chain(goal);
        let mut sets: Vec<_> = possible.map(Configuration::voter_set).collect();
        sets.compact_sort();
        sets.dedup();
        sets
    }

    /// Carries out the operator's command: these servers are to run all slots that can still be
    /// given to them, and no others are. The last command counts. A command without legal quorums
    /// is refused.
    pub(super) fn begin_reconfiguration(&mut self, members: &[NodeId], ctx: &mut Ctx<'_, Self>) {
        let members: BTreeSet<NodeId> = members.iter().copied().filter(|node| node.index() < self.nodes).collect();
        let goal = self.config.configuration(members);
        if goal.is_none() {
            ctx.note("rejects a reconfiguration: the configured quorum sizes are invalid for that number of members");
        }
        let Role::Leader(leader) = &mut self.role else { return };
        if self.replica.configurations().alpha().is_none() {
            ctx.ignore_command("set `alpha` in [paxos]");
        } else if goal.is_none() {
            ctx.ignore_command("choose `members` that fit `phase1-quorum` and `phase2-quorum` in [paxos]");
        } else {
            let was_idle = leader.goal.is_none();
            leader.goal = goal;
            self.reconfigure_if_ready(ctx);
            // This is void if the leader has proposed a change.
            if was_idle && matches!(&self.role, Role::Leader(leader) if leader.goal.is_none()) {
                ctx.ignore_command(crate::shared::commands::NEEDS_OTHER_MEMBERS);
            }
        }
    }

    /// Proposes the operator's reconfiguration if there is one and it is time.
    pub(super) fn reconfigure_if_ready(&mut self, ctx: &mut Ctx<'_, Self>) {
        if let Role::Leader(leader) = &self.role
            && leader.goal.is_some()
        {
            self.propose_further(ctx);
        }
    }

    /// Returns the configuration that the operator wants, if it can be proposed now. If its servers
    /// do not answer, it would be safe, but might stop the cluster: it waits until quorums of them
    /// do.
    pub(super) fn take_goal(&mut self) -> Option<Configuration> {
        let me = self.me;
        let Role::Leader(leader) = &mut self.role else { return None };
        let quorums = leader.goal.as_ref()?.quorums();
        let answering =
            leader.goal.as_ref()?.members().iter().filter(|&&node| node == me || leader.heard.contains(node));
        (answering.count() >= quorums.phase1().max(quorums.phase2())).then(|| leader.goal.take())?
    }

    /// Runs phase 1 with new servers, for the slots that they are about to run, until quorums of
    /// them have promised.
    pub(super) fn prepare_joiners(&self, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &self.role else { return };
        if self.is_prepared(&leader.promises) {
            return;
        }
        let (ballot, from) = (leader.ballot, self.ledger.commit().next());
        for node in self.servers().into_iter().filter(|&node| !leader.promises.contains(node)) {
            ctx.send(node, Msg::Prepare { ballot, from, handed_over: Some(ballot) });
        }
    }

    /// Handles a promise to a leader that needs some from new servers. If they have dropped
    /// decisions that the leader does not know, it steps down and catches up first.
    pub(super) fn on_late_promise(
        &mut self,
        from: NodeId,
        promised: Ballot,
        votes: Vec<(Slot, Vote<S::Op>)>,
        dropped: Slot,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let rules = self.config.rules;
        let Role::Leader(leader) = &self.role else { return };
        if !rules.counts_promise(promised, leader.ballot) || self.is_prepared(&leader.promises) {
            return;
        }
        if !rules.knows_dropped(self.ledger.commit(), dropped) {
            self.follow(Following::default(), ctx);
            return self.ask_for_decisions(from, ctx);
        }
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.promises.insert(from) {
            for (slot, vote) in votes.into_iter().filter(|(slot, _)| *slot >= leader.next) {
                leader.taken_over = leader.taken_over.max(slot);
                leader.reported.get_or_default(slot).push(vote);
            }
            ctx.reached(milestones::JOINER_PREPARED);
            self.propose_further(ctx);
            self.serve_reads(ctx);
        }
    }

    /// Hands over to one of the servers from which this leader hears, and steps down: it is no
    /// longer needed.
    pub(super) fn leave(&mut self, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let latest = &self.replica.configurations().latest().configuration;
        let heir = latest.members().iter().find(|&&server| leader.heard.contains(server));
        if let Some(&heir) = heir.or(latest.members().first()) {
            ctx.send(heir, Msg::TakeOver(leader.ballot));
        }
        ctx.reached(milestones::LEADER_LEFT);
        self.follow(Following::default(), ctx);
    }
}
