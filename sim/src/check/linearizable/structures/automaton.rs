//! The model of a [sequence](super::sequences) whose reads do not reveal which calls they observed.
//!
//! A state is a node of the trie, so it costs nothing to copy or hash, and all states that no read
//! can observe are one.

use super::super::calls::Call;
use super::super::model::Model;
use super::super::search::{Decision, search};
use super::super::stacks::Stacks;
use super::super::strategy::Strategy;
use super::super::timeline::Entry;
use super::super::{Budget, Reason};
use super::NEVER;
use super::agenda::Agenda;
use super::sequences::{DEAD, Sequence, Step};
use super::trie::ROOT;
use crate::check::intern::Interner;

/// The list of the agenda that has the returns of reads. List `n + 1` has the invocations of the
/// calls that replace the sequence with the `n`-th written node.
const READS: u32 = 0;

/// The model; see the [module](self).
pub(super) struct Automaton<'a> {
    sequence: &'a Sequence,
    calls: &'a [Call],
    /// The state before any call.
    origin: u32,
    state: u32,
    agenda: Agenda,
    subtrees: Vec<(u32, u32)>,
    /// For each node: the list of its longest prefix that is written, if there is one.
    written: Vec<Option<u32>>,
    /// For each list of writes: the list of the next shorter prefix.
    shorter: Vec<Option<u32>>,
    classes: Vec<u32>,
    steps: u64,
}

impl Sequence {
    /// Searches from each state that can lead to a read, and from one that cannot.
    pub(super) fn decide_from_anywhere(&self, calls: &[Call], stacks: &mut Stacks, budget: &mut Budget) -> Decision {
        let mut model = Automaton::new(self, calls);
        for origin in (0..self.trie.len() as u32).filter(|&node| self.reached[node as usize]).chain([DEAD]) {
            // Even a search that fails at once has looked at each call.
            let Some(left) = budget.states.checked_sub(calls.len() as u64 / 8) else {
                return Decision::Inconclusive { reason: Reason::States, explained: 0 };
            };
            (budget.states, model.origin) = (left, origin);
            let decision = search(&mut model, calls, stacks, budget, Strategy::Exhaustive);
            if !matches!(decision, Decision::Violation { .. }) {
                return decision;
            }
        }
        Decision::Violation { explained: 0 }
    }
}

impl<'a> Automaton<'a> {
    pub(super) fn new(sequence: &'a Sequence, calls: &'a [Call]) -> Automaton<'a> {
        let mut written = vec![None; sequence.trie.len()];
        let (mut shorter, mut events) = (vec![None], Vec::new());
        for ((index, call), &step) in (0..).zip(calls).zip(&sequence.steps) {
            match step {
                Step::Read(_) => events.push((READS, call.returned().unwrap_or(NEVER), index)),
                Step::Replace(node) if node != DEAD => {
                    let list = *written[node as usize].get_or_insert_with(|| {
                        shorter.push(None);
                        shorter.len() as u32 - 1
                    });
                    events.push((list, call.invoked, index));
                }
                _ => {}
            }
        }
        for node in 0..written.len() {
            let above = sequence.trie.parent(node as u32).and_then(|(parent, _)| written[parent as usize]);
            match written[node] {
                Some(list) => shorter[list as usize] = above,
                None => written[node] = above,
            }
        }
        let mut distinct = Interner::new(0);
        let classes = sequence.steps.iter().map(|&step| distinct.number(step)).collect();
        let agenda = Agenda::new(shorter.len() as u32, calls.len(), events);
        let subtrees = sequence.trie.subtrees();
        Automaton { sequence, calls, origin: ROOT, state: ROOT, agenda, subtrees, written, shorter, classes, steps: 0 }
    }

    fn kind(&self, call: u32) -> Step {
        self.sequence.steps[call as usize]
    }

    /// Returns the state that a call would leave.
    fn after(&self, call: u32) -> u32 {
        match self.kind(call) {
            Step::Read(_) | Step::Idle => self.state,
            Step::Replace(node) => node,
            Step::Append(piece) => {
                let edges = &self.sequence.edges;
                let found = edges.binary_search_by_key(&(self.state, piece), |edge| (edge.from, edge.piece));
                found.map_or(DEAD, |index| edges[index].to)
            }
        }
    }

    fn is_prefix(&self, state: u32, of: u32) -> bool {
        let position = self.subtrees[of as usize].0;
        self.subtrees.get(state as usize).is_some_and(|&(begin, end)| (begin..end).contains(&position))
    }
}

impl Model for Automaton<'_> {
    fn begin(&mut self) -> bool {
        self.state = self.origin;
        true
    }

    fn step(&mut self, call: u32) -> bool {
        let (next, returns) = (self.after(call), self.calls[call as usize].returned().is_some());
        match self.kind(call) {
            Step::Read(node) if node != self.state => return false,
            Step::Read(_) => self.agenda.finish(call, READS),
            // No read could observe the call, so it need not take effect.
            _ if !returns && next == DEAD => return false,
            Step::Replace(node) if returns && node != DEAD => {
                self.agenda.finish(call, self.written[node as usize].expect("the node is written"));
            }
            _ => {}
        }
        self.state = next;
        true
    }

    fn undo(&mut self, call: u32) {
        self.agenda.undo(call);
    }

    fn save(&mut self) -> u32 {
        self.state
    }

    fn restore(&mut self, saved: u32) {
        self.state = saved;
    }

    fn is_as(&self, saved: u32) -> bool {
        self.state == saved
    }

    fn take_steps(&mut self) -> u64 {
        std::mem::take(&mut self.steps) + std::mem::take(&mut self.agenda.steps)
    }

    fn digest(&self) -> u64 {
        self.state.into()
    }

    /// The next read to return has to extend either the present state or a remaining write.
    fn is_too_late(&mut self, _: impl Iterator<Item = Entry>) -> bool {
        let (returned, read) = self.agenda.first(READS);
        let Some(&Step::Read(node)) = self.sequence.steps.get(read as usize) else { return false };
        let mut writes = std::iter::successors(self.written[node as usize], |&list| self.shorter[list as usize]);
        !self.is_prefix(self.state, node)
            && writes.all(|list| {
                self.steps += 1;
                self.agenda.first(list).0 > returned
            })
    }

    fn observes(&self, call: u32) -> bool {
        matches!(self.kind(call), Step::Read(_) | Step::Idle)
    }

    fn is_harmless(&self, call: u32) -> bool {
        self.state == DEAD && self.is_spare(call)
    }

    fn overwrites(&self, call: u32) -> bool {
        matches!(self.kind(call), Step::Replace(_))
    }

    fn is_spare(&self, call: u32) -> bool {
        self.kind(call) == Step::Replace(DEAD)
    }

    fn serves(&self, call: u32, other: u32) -> bool {
        matches!(self.kind(other), Step::Read(node) if self.is_prefix(self.after(call), node))
    }

    fn is_promising(&self, call: u32, _: &[u32], _: bool) -> bool {
        self.after(call) != DEAD
    }

    fn is_useless(&self, call: u32) -> bool {
        matches!(self.kind(call), Step::Replace(DEAD) | Step::Idle)
    }

    fn class(&self, call: u32) -> u32 {
        self.classes[call as usize]
    }

    fn classes(&self) -> usize {
        self.classes.len()
    }
}
