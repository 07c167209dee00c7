//! Ballots: each is prepared once, by one node; its leader proposes only with the promises of a
//! quorum, and what is chosen already (§2.2, §2.5).

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::InvariantViolation;
use shaketable_sim::facts::view::Subject;

use super::super::types::{Ballot, Slot};
use super::{AGREEMENT, ONE_VALUE_PER_BALLOT, Proposed, Safety, View};

impl Safety {
    /// Returns the first slot in which a leader may have made proposals since the last look at it.
    pub(super) fn first_new(&self, id: NodeId, ballot: Ballot) -> Slot {
        match self.nodes[id.index()].led {
            Some((led, next)) if led == ballot => next,
            _ => Slot::ZERO,
        }
    }

    /// Checks a ballot that a node has begun to prepare: no other node has prepared it, nor this
    /// one before a restart. A node may use a ballot again of which no other has heard, since a
    /// crash can undo it before it is durable.
    pub(super) fn ballot_unused(&mut self, id: NodeId, ballot: Ballot) -> Result<(), Box<InvariantViolation>> {
        if self.nodes[id.index()].prepares == Some(ballot) {
            return Ok(());
        }
        self.nodes[id.index()].prepares = Some(ballot);
        let Some(before) = self.prepared.insert(ballot, self.seen(id)) else { return Ok(()) };
        let heard = |(place, node): (usize, &super::Seen)| place != id.index() && node.promises.contains_key(&ballot);
        if before.node == id && !self.nodes.iter().enumerate().any(heard) {
            return Ok(());
        }
        let again = if before.node == id { " before it restarted" } else { "" };
        let story = format!("{id} prepares ballot {ballot}, which {} had already prepared{again}", before.node);
        self.selection.report(
            InvariantViolation::new(ONE_VALUE_PER_BALLOT, story)
                .subject(Subject::Promises(ballot.round.get()))
                .against(before, "prepared the same ballot"),
        )
    }

    /// Checks the values that are proposed in a slot: once one is chosen, every proposal with a
    /// higher ballot is for that value (§2.2, P2b). Otherwise both can be decided.
    pub(super) fn chosen_value_kept(&self, slot: Slot) -> Result<(), Box<InvariantViolation>> {
        let proposals = &self.slots[slot.get() as usize - 1].proposals;
        if proposals.len() < 2 {
            return Ok(());
        }
        let Some(servers) = self.electors().of(slot) else { return Ok(()) };
        let is_chosen = |known: &&Proposed| servers.count_in(&known.voters) >= servers.quorums().phase2();
        let Some(chosen) = proposals.iter().filter(is_chosen).min_by_key(|known| known.ballot) else { return Ok(()) };
        match proposals.iter().find(|other| other.ballot > chosen.ballot && other.value != chosen.value) {
            None => Ok(()),
            Some(other) => {
                let story = format!(
                    "in slot {slot}, a quorum accepted a value in ballot {}, but ballot {} proposes a different value",
                    chosen.ballot, other.ballot
                );
                let breach = InvariantViolation::new(AGREEMENT, story).subject(Subject::Slot(slot.get()));
                self.selection.report(
                    breach
                        .against(chosen.by, "proposed or accepted the chosen value")
                        .against(other.by, "proposed or accepted the conflicting value"),
                )
            }
        }
    }

    /// Checks the proposals that a leader has made since the last look at it. Otherwise another
    /// value may be chosen in the same slot.
    /// - A quorum of the slot's servers has promised its ballot (§2.2, phase 1).
    /// - Of the values that those who promised had accepted there, it is that of the highest ballot
    ///   (§2.2, P2c).
    pub(super) fn prepared_proposals<O>(&self, id: NodeId, view: &View<'_, O>) -> Result<(), Box<InvariantViolation>> {
        let (Some(leads), Some((ballot, promises))) = (&view.leads, view.counted) else { return Ok(()) };
        for &slot in leads.proposals.range(self.first_new(id, ballot)..).map(|(slot, _)| slot) {
            let Some(servers) = self.electors().of(slot) else { continue };
            let (count, enough) = (servers.count_in(promises), servers.quorums().phase1());
            if count < enough {
                let story = format!(
                    "{id} proposes in slot {slot} with ballot {ballot} and promises from {count} of the slot's \
                     acceptors; expected {enough}, because a different value may already be chosen"
                );
                let prepared = self.prepared.get(&ballot).copied();
                return Err(InvariantViolation::new(AGREEMENT, story)
                    .subject(Subject::Slot(slot.get()))
                    .against_any(prepared, "started phase 1 of the ballot"));
            }
            let proposals = &self.slots[slot.get() as usize - 1].proposals;
            if proposals.len() < 2 {
                continue;
            }
            let reported = |known: &&Proposed| promises.iter().any(|acceptor| known.voters.contains(acceptor));
            let lower = proposals.iter().filter(|known| known.ballot < ballot);
            let highest = lower.filter(reported).max_by_key(|known| known.ballot);
            let own = proposals.iter().rfind(|known| known.ballot == ballot);
            if let (Some(highest), Some(own)) = (highest, own)
                && highest.value != own.value
            {
                let story = format!(
                    "{id} proposes a different value in slot {slot} with ballot {ballot}; expected the value of \
                     ballot {}, the highest ballot accepted by the acceptors that promised, which may already be \
                     chosen",
                    highest.ballot
                );
                return Err(InvariantViolation::new(AGREEMENT, story)
                    .subject(Subject::Slot(slot.get()))
                    .against(highest.by, "proposed or accepted the expected value"));
            }
        }
        Ok(())
    }
}
