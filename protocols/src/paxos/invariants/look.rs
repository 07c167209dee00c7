//! Looks at a node that has just acted: finds its changes, and checks whether they are allowed.

use std::hash::Hash;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent};
use shaketable_sim::facts::view::Subject;

use super::super::ledger::Change;
use super::super::types::{Ballot, Slot, Value, Vote};
use super::*;

impl Safety {
    pub(super) fn look<O: Clone + Hash>(
        &mut self,
        id: NodeId,
        view: &View<'_, O>,
    ) -> Result<(), Box<InvariantViolation>> {
        if view.faulty {
            return Ok(());
        }
        self.take_proposals(id, view)?;
        self.take_votes(id, view)?;
        self.take_promises(id, view)?;
        let start = view.ledger.start();
        self.take_decisions(id, view, |slot| slot <= start)?;
        self.take_snapshot(id, view)?;
        self.take_decisions(id, view, |slot| slot > start)?;
        self.compare_servers(id, view)?;
        self.selection.filter(self.prepared_proposals(id, view))?;
        let seen = &mut self.nodes[id.index()];
        seen.booting = false;
        seen.changes = view.ledger.changes().len();
        seen.reconfigurations = view.latest.number;
        seen.led = view.leads.as_ref().map(|leads| (leads.ballot, leads.next));
        if view.applied > view.ledger.commit() {
            let (applied, commit) = (view.applied, view.ledger.commit());
            let story = format!("{id} applied slot {applied} without knowing the decision of slot {}", commit.next());
            let skipped = self.proposal(commit.next(), |_| true);
            return Err(InvariantViolation::new(IN_ORDER, story)
                .subject(Subject::Slot(commit.next().get()))
                .against_any(skipped, "proposed or accepted a value in the skipped slot"));
        }
        Ok(())
    }

    /// Checks the proposals that a leader has made since the last look at it.
    fn take_proposals<O: Clone + Hash>(
        &mut self,
        id: NodeId,
        view: &View<'_, O>,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some(leads) = &view.leads else { return Ok(()) };
        for (&slot, proposal) in leads.proposals.range(self.first_new(id, leads.ballot)..) {
            let value = digest_of(&proposal.value);
            let commit = view.ledger.commit();
            if !self.electors().are_known(slot, commit) {
                let story = format!(
                    "{id} proposes in slot {slot}, but knows decisions only up to slot {commit}, which do not determine that slot's configuration"
                );
                self.selection
                    .report(InvariantViolation::new(SERVERS_OF_SLOTS, story).subject(Subject::Slot(slot.get())))?;
            }
            let now = self.seen(id);
            let instance = self.instance(slot);
            match instance.proposals.iter().find(|known| known.ballot == leads.ballot) {
                Some(known) if known.value != value => {
                    let story = format!(
                        "{id} proposes in slot {slot} with ballot {}, but a different value was already proposed with that ballot",
                        leads.ballot
                    );
                    let violation = InvariantViolation::new(ONE_VALUE_PER_BALLOT, story)
                        .subject(Subject::Slot(slot.get()))
                        .against(known.by, "proposed or accepted the other value");
                    self.selection.report(violation)?;
                    self.add_irregular(slot, leads.ballot, value, reconfiguration(&proposal.value), now);
                    self.chosen_value_kept(slot)?;
                }
                Some(_) => {}
                None => {
                    let (voters, reconfiguration) = (NodeSet::default(), reconfiguration(&proposal.value));
                    instance.proposals.push(Proposed { ballot: leads.ballot, value, reconfiguration, voters, by: now });
                    self.chosen_value_kept(slot)?;
                }
            }
        }
        Ok(())
    }

    /// Checks the proposals that an acceptor has accepted since the last look at it; all of them if
    /// it has just booted.
    fn take_votes<O: Clone + Hash>(&mut self, id: NodeId, view: &View<'_, O>) -> Result<(), Box<InvariantViolation>> {
        let Seen { booting, promised, changes, .. } = self.nodes[id.index()];
        let dropped = view.ledger.start();
        self.nodes[id.index()].dropped = dropped;
        let changed: Vec<Slot> = if booting {
            (dropped.get() + 1..=view.ledger.last().get().max(self.slots.len() as u64)).map(Slot::new).collect()
        } else {
            view.ledger.changes()[changes..].iter().filter_map(Change::accepted).collect()
        };
        for slot in changed.into_iter().filter(|&slot| slot > dropped) {
            let before = self.instance(slot).votes.get(&id).copied();
            if booting {
                let kept = view.ledger.vote(slot).map(|vote| vote.ballot);
                self.forget_votes(id, slot, kept);
            }
            let Some(vote) = view.ledger.vote(slot) else {
                self.instance(slot).votes.remove(&id);
                self.stability(slot)?;
                continue;
            };
            if !booting && before != Some(vote.ballot) && vote.ballot < promised {
                let ballot = vote.ballot;
                let story = format!(
                    "{id} accepted ballot {ballot} in slot {slot}; expected at least ballot {promised}, which it had promised"
                );
                let violation =
                    InvariantViolation::new(ACCEPTED_BELOW_PROMISE, story).subject(Subject::Slot(slot.get()));
                self.selection.report(self.nodes[id.index()].having_promised(promised, violation))?;
            }
            self.count_vote(id, slot, vote)?;
            let decided = self.slots[slot.get() as usize - 1].decided;
            if decided.is_some_and(|decided| vote.ballot < decided.ballot) {
                self.stability(slot)?; // A vote that keeps the decision can't have broken it.
            }
        }
        Ok(())
    }

    /// Forgets votes that a crash has undone. Votes become durable in order: those after the one
    /// that the node has kept are lost. No other node heard of them, so no decision can rest on
    /// them.
    fn forget_votes(&mut self, id: NodeId, slot: Slot, kept: Option<Ballot>) {
        for proposal in self.instance(slot).proposals.iter_mut().filter(|proposal| Some(proposal.ballot) > kept) {
            proposal.voters.remove(id);
        }
    }

    /// Counts a vote, which must be for a value that the ballot's leader has proposed, as far as
    /// its proposals were seen.
    fn count_vote<O: Hash>(&mut self, id: NodeId, slot: Slot, vote: &Vote<O>) -> Result<(), Box<InvariantViolation>> {
        let (ballot, value) = (vote.ballot, digest_of(&vote.value));
        let unseen = self.nodes[ballot.node.index()].crashed_with.contains(&ballot);
        let now = self.seen(id);
        let instance = self.instance(slot);
        instance.votes.insert(id, ballot);
        match instance.proposals.iter_mut().find(|known| known.ballot == ballot) {
            Some(known) if known.value == value => drop(known.voters.insert(id)),
            None if unseen => {
                let (voters, reconfiguration) = (NodeSet::from_iter([id]), reconfiguration(&vote.value));
                instance.proposals.push(Proposed { ballot, value, reconfiguration, voters, by: now });
            }
            Some(_) | None => {
                if !instance.proposals.iter().any(|known| (known.ballot, known.value) == (ballot, value)) {
                    let story =
                        format!("{id} accepted a value in slot {slot} that was never proposed with ballot {ballot}");
                    let other = self.proposal(slot, |known| known.ballot == ballot);
                    let violation = InvariantViolation::new(VALIDITY, story).subject(Subject::Slot(slot.get()));
                    self.selection
                        .report(violation.against_any(other, "proposed a different value with that ballot"))?;
                }
                self.add_irregular(slot, ballot, value, reconfiguration(&vote.value), now).voters.insert(id);
            }
        }
        self.chosen_value_kept(slot)
    }

    /// Records a proposal that violates a disabled property, unless it is known, so that votes for
    /// it count. Returns the record.
    #[cold]
    fn add_irregular(
        &mut self,
        slot: Slot,
        ballot: Ballot,
        value: u64,
        reconfiguration: Option<Box<Configuration>>,
        by: NodeEvent,
    ) -> &mut Proposed {
        let proposals = &mut self.instance(slot).proposals;
        let known = proposals.iter().position(|known| (known.ballot, known.value) == (ballot, value));
        let place = known.unwrap_or_else(|| {
            proposals.push(Proposed { ballot, value, reconfiguration, voters: NodeSet::default(), by });
            proposals.len() - 1
        });
        &mut proposals[place]
    }

    /// Checks that the acceptors on which a decision rests have not forgotten it.
    fn stability(&self, slot: Slot) -> Result<(), Box<InvariantViolation>> {
        let instance = &self.slots[slot.get() as usize - 1];
        let Some(decided) = instance.decided else { return Ok(()) };
        let holds =
            |id: &NodeId| self.nodes[id.index()].dropped >= slot || instance.votes.get(id) >= Some(&decided.ballot);
        let Some(servers) = self.electors().of(slot) else { return Ok(()) };
        let holders = servers.members().iter().filter(|id| holds(id)).count();
        if holders >= servers.quorums().phase2() || instance.unfounded {
            return Ok(());
        }
        let story = format!(
            "slot {slot} was decided in ballot {}, but only {holders} of its acceptors still hold that ballot, a higher one or a snapshot; expected {}",
            decided.ballot,
            servers.quorums().phase2()
        );
        self.selection.report(
            InvariantViolation::new(STABILITY, story)
                .subject(Subject::Slot(slot.get()))
                .against(decided.by, "learned the decision"),
        )
    }

    /// Checks an acceptor's own promise, and the promises that it has counted as a proposer.
    fn take_promises<O>(&mut self, id: NodeId, view: &View<'_, O>) -> Result<(), Box<InvariantViolation>> {
        let now = self.seen(id);
        let seen = &mut self.nodes[id.index()];
        if !seen.booting && view.promised < seen.promised {
            let story =
                format!("the promise of {id} decreased from ballot {} to ballot {}", seen.promised, view.promised);
            self.selection.report(seen.having_promised(
                seen.promised,
                InvariantViolation::new(PROMISE_KEPT, story).subject(Subject::Promises(seen.promised.round.get())),
            ))?;
        }
        if view.promised < seen.owed {
            let story = format!(
                "{id} restarted with a promise for ballot {}; expected at least ballot {}, which a proposer has counted",
                view.promised, seen.owed
            );
            let breach = seen.having_promised(
                seen.owed,
                InvariantViolation::new(PROMISE_KEPT, story).subject(Subject::Promises(seen.owed.round.get())),
            );
            self.selection.report(match seen.owed_to {
                Some(counted) => breach.against(counted, "counted the promise"),
                None => breach,
            })?;
        }
        if view.promised != seen.promised {
            seen.promised = view.promised;
            seen.promises.get_or_insert_with(view.promised, || now);
        }
        let Some((ballot, promises)) = view.counted else { return Ok(()) };
        self.ballot_unused(id, ballot)?;
        if self.nodes[id.index()].counted.as_ref().is_some_and(|known| (known.0, &known.1) == (ballot, promises)) {
            return Ok(());
        }
        for acceptor in promises.iter() {
            let other = &mut self.nodes[acceptor.index()];
            if other.promised < ballot {
                let story = format!(
                    "{id} counts a promise from {acceptor} for ballot {ballot}, but {acceptor} has promised only ballot {}",
                    other.promised
                );
                self.selection.report(other.having_promised(
                    other.promised,
                    InvariantViolation::new(PROMISE_KEPT, story).subject(Subject::Promises(ballot.round.get())),
                ))?;
            }
            if other.owed < ballot {
                (other.owed, other.owed_to) = (ballot, Some(now));
            }
        }
        self.nodes[id.index()].counted = Some((ballot, promises.clone()));
        Ok(())
    }

    /// Checks the decisions that a learner has learned since the last look at it, in some of the
    /// slots; all of them if it has just booted.
    fn take_decisions<O: Clone + Hash>(
        &mut self,
        id: NodeId,
        view: &View<'_, O>,
        within: impl Fn(Slot) -> bool,
    ) -> Result<(), Box<InvariantViolation>> {
        let from = self.nodes[id.index()].changes;
        for change in &view.ledger.changes()[from..] {
            let &Change::Chosen(slot, value) = change else { continue };
            if within(slot) {
                self.take_decision(id, slot, value)?;
            }
        }
        Ok(())
    }

    fn take_decision(&mut self, id: NodeId, slot: Slot, value: u64) -> Result<(), Box<InvariantViolation>> {
        let known = self.instance(slot).decided;
        match known {
            Some(decided) if decided.value == value => Ok(()),
            Some(Decided { by, ballot, .. }) => {
                let story = format!(
                    "{id} learns a value in slot {slot} that differs from the value that {} learned, which was chosen in ballot {ballot}",
                    by.node
                );
                self.selection.report(
                    InvariantViolation::new(AGREEMENT, story)
                        .subject(Subject::Slot(slot.get()))
                        .against(by, "learned the other value"),
                )?;
                let Some(servers) = self.electors().of(slot) else { return Ok(()) };
                let is_chosen = |known: &Proposed| {
                    known.value == value && servers.count_in(&known.voters) >= servers.quorums().phase2()
                };
                let proposals = &self.slots[slot.get() as usize - 1].proposals;
                if proposals.iter().any(is_chosen) { Ok(()) } else { self.not_chosen(id, slot, value) }
            }
            None if self.decide(slot, |known| known.value == value, self.seen(id)) => Ok(()),
            None => self.not_chosen(id, slot, value),
        }
    }

    /// Reports a decision that no quorum supports. If that property is disabled, the decision is
    /// recorded, so that later ones are compared with it.
    #[cold]
    fn not_chosen(&mut self, id: NodeId, slot: Slot, value: u64) -> Result<(), Box<InvariantViolation>> {
        let story = format!(
            "{id} learns a value in slot {slot} that no quorum of the slot's acceptors accepted in a single ballot"
        );
        let proposed = self.proposal(slot, |known| known.value == value);
        let violation = InvariantViolation::new(CHOSEN_BY_QUORUM, story).subject(Subject::Slot(slot.get()));
        self.selection.report(violation.against_any(proposed, "proposed or accepted the value"))?;
        let by = self.seen(id);
        let instance = self.instance(slot);
        if instance.decided.is_none() {
            let proposed = instance.proposals.iter().rfind(|known| known.value == value);
            let ballot = proposed.map_or(Ballot::BOTTOM, |known| known.ballot);
            (instance.decided, instance.unfounded) = (Some(Decided { ballot, value, by }), true);
            self.take_reconfigurations();
        }
        Ok(())
    }

    /// Checks that slots which a node has dropped are decided, and that its snapshot equals those
    /// of others. Nobody need have been seen to know the decisions: the node that has found them
    /// out may have crashed before anybody looked. But a quorum had accepted them.
    fn take_snapshot<O: Clone + Hash>(
        &mut self,
        id: NodeId,
        view: &View<'_, O>,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some(snapshot) = view.snapshot else { return Ok(()) };
        let (last, now) = (view.ledger.start(), self.seen(id));
        let known = (1..=last.get()).rev().find(|&slot| self.instance(Slot::new(slot)).dropped);
        for slot in (known.unwrap_or(0) + 1..=last.get()).map(Slot::new) {
            self.instance(slot).dropped = true;
            if self.instance(slot).decided.is_none() && !self.decide(slot, |_| true, now) {
                let story = format!(
                    "{id} compacted slot {slot}, but no quorum of the slot's acceptors accepted a value in a single ballot"
                );
                let (violation, proposed) = (
                    InvariantViolation::new(CHOSEN_BY_QUORUM, story).subject(Subject::Slot(slot.get())),
                    self.proposal(slot, |_| true),
                );
                self.selection.report(violation.against_any(proposed, "proposed or accepted a value in the slot"))?;
            }
        }
        let (known, by) = *self.snapshots.get_or_insert_with(last, || (snapshot, now));
        if known != snapshot {
            let story = format!(
                "the snapshot of {id} up to slot {last} differs from the snapshot that {} took of the same decisions",
                by.node
            );
            return self.selection.report(
                InvariantViolation::new(SAME_STATE, story)
                    .subject(Subject::Slot(last.get()))
                    .against(by, "held the other snapshot"),
            );
        }
        Ok(())
    }

    /// Decides a slot, with the lowest ballot in which a quorum of its servers has accepted a value
    /// that `fits`. Returns whether there is one. A slot cannot be decided before its servers are.
    fn decide(&mut self, slot: Slot, fits: impl Fn(&Proposed) -> bool, by: NodeEvent) -> bool {
        self.instance(slot); // It is there from now on.
        let Some(servers) = self.electors().of(slot) else { return false };
        let is_quorum = |known: &Proposed| servers.count_in(&known.voters) >= servers.quorums().phase2();
        let instance = &self.slots[slot.get() as usize - 1];
        let chosen = instance.proposals.iter().filter(|known| fits(known) && is_quorum(known));
        let lowest = chosen.min_by_key(|known| known.ballot).map(|known| Decided {
            ballot: known.ballot,
            value: known.value,
            by,
        });
        self.instance(slot).decided = lowest;
        self.take_reconfigurations();
        lowest.is_some()
    }

    /// Notes the decisions up to the first gap, which name the servers of later slots.
    fn take_reconfigurations(&mut self) {
        let electors = self.electors.as_mut().expect("a node was looked at");
        while let Some(instance) = self.slots.get(electors.next().get() as usize - 1)
            && let Some(decided) = instance.decided
        {
            let is_decided = |known: &&Proposed| (known.ballot, known.value) == (decided.ballot, decided.value);
            let proposed = instance.proposals.iter().find(is_decided);
            electors.decide(proposed.and_then(|proposed| proposed.reconfiguration.as_deref()));
        }
    }

    /// Checks the servers that a node expects in the next slots.
    fn compare_servers<O>(&self, id: NodeId, view: &View<'_, O>) -> Result<(), Box<InvariantViolation>> {
        let seen = &self.nodes[id.index()];
        let new = seen.booting || view.snapshot.is_some() || seen.reconfigurations != view.latest.number;
        if !new || self.electors().agree(view.applied, view.latest) {
            return Ok(());
        }
        if self.slots.get(self.electors().next().get() as usize - 1).is_some_and(|next| next.dropped) {
            return Ok(()); // A slot was dropped without a decision, so the later servers are unknown.
        }
        let EffectiveConfiguration { from, number, configuration } = view.latest;
        let story = format!(
            "{id} has applied all slots up to {} and uses configuration {configuration} from slot {from}, after \
             {number} reconfigurations; the decided log gives a different configuration",
            view.applied
        );
        let decided = self.electors().last_reconfiguration(view.applied).and_then(|slot| self.decision(slot));
        let violation = InvariantViolation::new(SERVERS_OF_SLOTS, story);
        self.selection.report(violation.against_any(decided, "learned the last reconfiguration"))
    }

    /// Returns this node and the current time.
    pub(super) fn seen(&self, node: NodeId) -> NodeEvent {
        NodeEvent::of(node, self.now)
    }

    pub(super) fn electors(&self) -> &Electors {
        self.electors.as_ref().expect("a node was looked at")
    }

    fn instance(&mut self, slot: Slot) -> &mut Instance {
        let index = slot.get().checked_sub(1).expect("slots begin at 1") as usize;
        if index >= self.slots.len() {
            self.slots.resize_with(index + 1, Instance::default);
        }
        &mut self.slots[index]
    }
}

fn reconfiguration<O>(value: &Value<O>) -> Option<Box<Configuration>> {
    value.reconfiguration().cloned().map(Box::new)
}
