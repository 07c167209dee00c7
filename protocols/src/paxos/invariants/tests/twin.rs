//! Checks the properties over the whole past again at each step, and generates random histories on
//! which the monitor must agree.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::scale::scaled;

/// A proposal, with the digest of its value.
type Proposed = (Slot, Ballot, u64);

/// Keeps every state and every crash, in order.
#[derive(Default)]
struct Twin {
    past: Vec<(usize, Option<State>)>,
}

impl Twin {
    /// Returns every state of a node, oldest first, each with the number of its incarnation.
    fn states(&self, id: usize) -> Vec<(usize, &State)> {
        let mut life = 0;
        let mut states = Vec::new();
        for (_, state) in self.past.iter().filter(|(node, _)| *node == id) {
            match state {
                Some(state) => states.push((life, state)),
                None => life += 1,
            }
        }
        states
    }

    fn all(&self) -> impl Iterator<Item = (usize, &State)> {
        self.past.iter().filter_map(|(id, state)| Some((*id, state.as_ref()?)))
    }

    fn slots(&self) -> impl Iterator<Item = Slot> {
        let last = self.all().map(|(_, state)| state.ledger.last().get()).max().unwrap_or(0);
        (1..=last).map(Slot::new)
    }

    /// Counts the nodes that have ever accepted a value in a ballot.
    fn voters(&self, slot: Slot, ballot: Ballot, value: &Value<u64>) -> usize {
        let voted =
            |state: &State| state.ledger.vote(slot).is_some_and(|vote| vote.ballot == ballot && vote.value == *value);
        let voters: BTreeSet<usize> = self.all().filter(|(_, state)| voted(state)).map(|(id, _)| id).collect();
        voters.len()
    }

    /// Returns the lowest ballot in which a quorum has accepted a value.
    fn chosen_in(&self, slot: Slot, value: &Value<u64>) -> Option<Ballot> {
        let votes = self.all().filter_map(|(_, state)| state.ledger.vote(slot));
        let ballots: BTreeSet<Ballot> = votes.map(|vote| vote.ballot).collect();
        ballots.into_iter().find(|&ballot| self.voters(slot, ballot, value) >= QUORUM)
    }

    /// Returns the value that a quorum has accepted in one ballot, the lowest if there are several.
    fn chosen(&self, slot: Slot) -> Option<(Value<u64>, Ballot)> {
        let votes = self.all().filter_map(|(_, state)| state.ledger.vote(slot));
        let chosen = votes.filter(|vote| self.voters(slot, vote.ballot, &vote.value) >= QUORUM);
        chosen.min_by_key(|vote| vote.ballot).map(|vote| (vote.value.clone(), vote.ballot))
    }

    fn proposed(&self) -> BTreeSet<Proposed> {
        let leads = self.all().filter_map(|(_, state)| state.leads.as_ref());
        let of = |(ballot, _, proposals): &(Ballot, Slot, Map<Slot, Proposal<u64>>)| {
            let ballot = *ballot;
            let named = |(slot, proposal): (&Slot, &Proposal<u64>)| (*slot, ballot, told(&proposal.value));
            proposals.iter().map(named).collect::<Vec<_>>()
        };
        leads.flat_map(of).collect()
    }

    /// Returns whether a node has accepted a value in a ballot, and has not lost that vote in a
    /// crash.
    fn voted(&self, id: usize, slot: Slot, ballot: Ballot, value: u64) -> bool {
        let (mut voted, mut last) = (false, 0);
        for (life, state) in self.states(id) {
            let vote = state.ledger.vote(slot);
            let lost = life != last && state.ledger.start() < slot && vote.is_none_or(|vote| vote.ballot < ballot);
            voted = (voted && !lost) || vote.is_some_and(|vote| vote.ballot == ballot && told(&vote.value) == value);
            last = life;
        }
        voted
    }

    /// Returns whether two values can be decided in one slot: one is proposed although another is
    /// chosen in a lower ballot, or without asking enough acceptors, or against what they reported.
    fn may_disagree(&self, proposed: &BTreeSet<Proposed>) -> bool {
        let voters_of = |(slot, ballot, value): &Proposed| -> BTreeSet<usize> {
            (0..NODES).filter(|&id| self.voted(id, *slot, *ballot, *value)).collect()
        };
        let voters: BTreeMap<&Proposed, _> = proposed.iter().map(|one| (one, voters_of(one))).collect();
        let overrules = |new: &Proposed, old: &Proposed| {
            old.0 == new.0 && old.1 < new.1 && old.2 != new.2 && voters[old].len() >= QUORUM
        };
        let unprepared = |state: &State| {
            let (Some((ballot, promises)), Some((_, _, proposals))) = (&state.counted, &state.leads) else {
                return false;
            };
            let wrong = |(slot, proposal): (&Slot, &Proposal<u64>)| {
                let accepted = |old: &Proposed| voters[old].iter().any(|&id| promises.contains(NodeId::at(id)));
                let reported = |old: &&Proposed| old.0 == *slot && old.1 < *ballot && accepted(old);
                let highest = proposed.iter().filter(reported).max_by_key(|old| old.1);
                promises.len() < QUORUM || highest.is_some_and(|old| old.2 != told(&proposal.value))
            };
            proposals.iter().any(wrong)
        };
        proposed.iter().any(|new| proposed.iter().any(|old| overrules(new, old)))
            || self.all().any(|(_, state)| unprepared(state))
    }

    /// Returns whether a ballot was prepared by two nodes, or by one again after a restart although
    /// another had promised it.
    fn ballot_reused(&self) -> bool {
        let (mut lives, mut prepared, mut heard) = ([0; NODES], BTreeMap::new(), BTreeSet::new());
        for (id, state) in &self.past {
            let Some(state) = state else {
                lives[*id] += 1;
                continue;
            };
            if let Some((ballot, _)) = state.counted {
                let before = prepared.insert(ballot, (*id, lives[*id]));
                let known = (0..NODES).any(|node| node != *id && heard.contains(&(node, ballot)));
                if before.is_some_and(|before| before.0 != *id || (before.1 != lives[*id] && known)) {
                    return true;
                }
            }
            heard.insert((*id, state.promised));
        }
        false
    }

    /// Returns every property that does not hold. `known` has the decisions so far by slot, with
    /// their ballots.
    fn broken(&self, known: &mut BTreeMap<Slot, (Value<u64>, Ballot)>) -> BTreeSet<&'static str> {
        let mut broken = BTreeSet::new();
        let proposed = self.proposed();
        let places: BTreeSet<(Slot, Ballot)> = proposed.iter().map(|(slot, ballot, _)| (*slot, *ballot)).collect();
        if places.len() < proposed.len() || self.ballot_reused() {
            broken.insert(ONE_VALUE_PER_BALLOT);
        }
        if self.may_disagree(&proposed) {
            broken.insert(AGREEMENT);
        }
        let slots: Vec<Slot> = self.slots().collect();
        let highest_promise = |id| self.states(id).iter().map(|(_, state)| state.promised).max();
        let highest_promises: Vec<Option<Ballot>> = (0..NODES).map(highest_promise).collect();
        let mut snapshots = BTreeMap::new();
        for (id, state) in self.all() {
            for &slot in &slots {
                if let Some(vote) = state.ledger.vote(slot)
                    && !proposed.contains(&(slot, vote.ballot, told(&vote.value)))
                {
                    broken.insert(VALIDITY);
                }
                if let Some(value) = state.ledger.chosen(slot) {
                    match known.get(&slot) {
                        Some((other, _)) if other != value => drop(broken.insert(AGREEMENT)),
                        Some(_) => {}
                        None => match self.chosen_in(slot, value) {
                            Some(ballot) => drop(known.insert(slot, (value.clone(), ballot))),
                            None => drop(broken.insert(CHOSEN_BY_QUORUM)),
                        },
                    }
                }
            }
            for slot in (1..=state.ledger.start().get()).map(Slot::new) {
                if let Entry::Vacant(unknown) = known.entry(slot) {
                    match self.chosen(slot) {
                        Some(decision) => drop(unknown.insert(decision)),
                        None => drop(broken.insert(CHOSEN_BY_QUORUM)),
                    }
                }
            }
            let start = state.ledger.start();
            if *snapshots.entry(start).or_insert(state.snapshot) != state.snapshot {
                broken.insert(SAME_STATE);
            }
            let missing = |slot| slot > start && state.ledger.chosen(slot).is_none();
            if (1..=state.applied).map(Slot::new).any(missing) {
                broken.insert(IN_ORDER);
            }
            if let Some((ballot, promises)) = &state.counted {
                let made =
                    |acceptor: NodeId| acceptor.index() == id || highest_promises[acceptor.index()] >= Some(*ballot);
                if !promises.iter().all(made) {
                    broken.insert(PROMISE_KEPT);
                }
            }
        }
        for id in 0..NODES {
            self.changes(id, &slots, &mut broken);
        }
        for (slot, (_, ballot)) in known.iter() {
            let holds = |id: &usize| {
                self.states(*id).last().is_some_and(|(_, state)| {
                    let voted = state.ledger.vote(*slot).is_some_and(|vote| vote.ballot >= *ballot);
                    voted || state.ledger.start() >= *slot
                })
            };
            let holders = (0..NODES).filter(holds).count();
            if holders < QUORUM {
                broken.insert(STABILITY);
            }
        }
        broken
    }

    /// Checks each state of a node against the one before.
    fn changes(&self, id: usize, slots: &[Slot], broken: &mut BTreeSet<&'static str>) {
        let states = self.states(id);
        for pair in states.windows(2) {
            let [(life, before), (next_life, after)] = pair else { continue };
            if life != next_life {
                continue;
            }
            if after.promised < before.promised {
                broken.insert(PROMISE_KEPT);
            }
            let below = |slot: Slot| {
                let (old, new) = (before.ledger.vote(slot), after.ledger.vote(slot));
                new.is_some_and(|new| old.map(|old| old.ballot) != Some(new.ballot) && new.ballot < before.promised)
            };
            if slots.iter().copied().any(below) {
                broken.insert(ACCEPTED_BELOW_PROMISE);
            }
        }
        // Promises that a proposer has counted bind all later states.
        let mut owed = Ballot::BOTTOM;
        for (node, state) in self.all() {
            if node == id && state.promised < owed {
                broken.insert(PROMISE_KEPT);
            }
            if let Some((ballot, promises)) = &state.counted
                && promises.contains(NodeId::at(id))
            {
                owed = owed.max(*ballot);
            }
        }
    }
}

fn told(value: &Value<u64>) -> u64 {
    digest_of(value)
}

/// Returns the value that a leader has to propose: that of the highest ballot which those who
/// promised hold a vote for. None if it may choose.
fn to_propose(states: &[State], slot: Slot, (ballot, promises): &(Ballot, NodeSet)) -> Option<u64> {
    let votes = promises.iter().filter_map(|node| states[node.index()].ledger.vote(slot));
    match votes.filter(|vote| vote.ballot < *ballot).max_by_key(|vote| vote.ballot)?.value {
        Value::Command { op, .. } => Some(op),
        _ => None,
    }
}

/// Returns a next state of a node: mostly one that Paxos allows, and now and then another.
fn next(states: &[State], id: usize, rng: &mut Stream) -> State {
    let state = states[id].clone();
    let other = &states[rng.below(NODES as u64) as usize];
    let slot = 1 + u64::from(rng.below(4) == 0);
    match rng.below(19) {
        0 => {
            let promised = state.promised.round.get();
            let own = (promised + 1..).find(|&round| ballot(round).node == NodeId::at(id));
            let higher = own.filter(|_| rng.below(2) == 0).unwrap_or(promised + rng.below(3));
            State { counted: None, leads: None, ..state }.promising(higher)
        }
        1 | 2 => {
            let round = state.promised.round.get();
            let few = state.counted.as_ref().is_none_or(|(_, promises)| promises.len() < QUORUM);
            if ballot(round).node == NodeId::at(id) && round > 0 && few {
                let who: Vec<usize> =
                    (0..NODES).filter(|&node| node == id || states[node].promised >= ballot(round)).collect();
                let lies = rng.below(200) == 0;
                state.counting(round, if lies { &[0, 1, 2] } else { &who })
            } else {
                state
            }
        }
        3 | 4 => match &state.counted {
            Some(counted) if counted.1.len() >= QUORUM || rng.below(300) == 0 => {
                let round = counted.0.round.get();
                let free = state.leads.as_ref().is_none_or(|(_, next, _)| *next <= Slot::new(slot));
                let bound = to_propose(states, Slot::new(slot), counted).filter(|_| rng.below(300) > 0);
                let value = bound.unwrap_or_else(|| rng.below(2));
                if free { state.proposing(round, slot, value) } else { state }
            }
            _ => state,
        },
        5..=9 => match &other.leads {
            Some((ballot, _, proposals)) if *ballot >= state.promised || rng.below(60) == 0 => {
                let Some(proposal) = proposals.get(&Slot::new(slot)) else { return state };
                let Value::Command { op, .. } = proposal.value else { return state };
                let round = ballot.round.get();
                let promised = state.promised.max(*ballot);
                let mut state = state.accepting(slot, round, op ^ u64::from(rng.below(60) == 0));
                state.promised = promised;
                state
            }
            _ => state,
        },
        10..=12 => match other.ledger.vote(Slot::new(slot)) {
            Some(vote @ Vote { value: Value::Command { op, .. }, .. }) => {
                let holders = states.iter().filter(|state| state.ledger.vote(Slot::new(slot)) == Some(vote)).count();
                if holders >= QUORUM || rng.below(100) == 0 { state.knowing(slot, *op) } else { state }
            }
            _ => state,
        },
        13 => {
            let applied = state.ledger.commit().get() + u64::from(rng.below(200) == 0);
            state.applying(applied)
        }
        14 | 15 => match &other.counted {
            Some((asked, _)) if *asked > state.promised => {
                State { counted: None, leads: None, ..state }.promising(asked.round.get())
            }
            _ => state,
        },
        16 => {
            let (start, commit) = (state.ledger.start().get(), state.ledger.commit().get());
            let last = commit + u64::from(rng.below(300) == 0);
            let content = |slot| state.ledger.chosen(Slot::new(slot)).map_or(0, digest_of);
            let snapshot = (start + 1..=last).fold(state.snapshot, |before, slot| digest_of(&(before, content(slot))));
            state.dropping(last, snapshot ^ u64::from(last > start && rng.below(6) == 0))
        }
        17 | 18 if other.ledger.start() > state.ledger.start() => {
            state.dropping(other.ledger.start().get(), other.snapshot)
        }
        _ => state,
    }
}

#[test]
fn the_monitor_and_its_slow_twin_agree_on_random_histories_sampled() {
    let mut found = BTreeSet::new();
    let (mut steps_without_breach, mut decided, mut dropped) = (0, 0, 0);
    for seed in 0..scaled(80, 2_500) {
        let mut rng = Seed(seed).stream("histories");
        // In every other history, all have promised the first ballot.
        let mut states = vec![node(seed % 2); NODES];
        let (mut monitor, mut twin, mut known) = (monitor(), Twin::default(), BTreeMap::new());
        for (id, state) in states.iter().enumerate() {
            assert_eq!(look(&mut monitor, id, state), None);
            twin.past.push((id, Some(state.clone())));
        }
        for step in 0..100 {
            let id = rng.below(NODES as u64) as usize;
            // A leader that is down proposes nothing unseen: here the monitor looks at a state
            // whenever it changes.
            if rng.below(15) == 0 && states[id].promised.node != NodeId::at(id) {
                states[id] = match rng.below(12) {
                    0 => node(states[id].promised.round.get()),
                    1 if rng.below(4) == 0 => node(states[id].promised.round.get() / 2),
                    _ => states[id].restarted(),
                };
                crash(&mut monitor, id);
                twin.past.push((id, None));
            } else {
                states[id] = next(&states, id, &mut rng);
            }
            twin.past.push((id, Some(states[id].clone())));
            let fast = look(&mut monitor, id, &states[id]);
            let slow = twin.broken(&mut known);
            assert_eq!(fast.is_some(), !slow.is_empty(), "seed {seed}, step {step}: {fast:?}, {slow:?}");
            if let Some(property) = fast {
                assert!(slow.contains(property), "seed {seed}, step {step}: {property} is not among {slow:?}");
                found.insert(property);
                break;
            }
            steps_without_breach += 1;
        }
        decided += known.len();
        dropped += states.iter().filter(|state| state.ledger.start() > Slot::ZERO).count();
    }
    // The servers never change here. `servers` has histories in which they do.
    let all = PROPERTIES.iter().map(|property| property.name).filter(|&name| name != SERVERS_OF_SLOTS);
    let unbroken: Vec<&str> = all.filter(|name| !found.contains(name)).collect();
    assert!(unbroken.len() <= scaled(4, 0), "these properties were never broken: {unbroken:?}");
    assert!(steps_without_breach > scaled(600, 20_000), "histories are long enough: {steps_without_breach}");
    assert!(decided.min(dropped) > scaled(0, 100), "something is decided in them, and dropped: {decided}, {dropped}");
}
