//! Prepares a history: numbers contents, matches reads with writes, and keeps operations of unknown
//! outcome only if another may have read them.

use super::history::{Action, Call, Content};
use crate::check::intern::{Interner, Table};

/// The content that an operation found.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Found {
    /// It did not read.
    Nothing,
    /// This content.
    Is(u32),
    /// Any content but this.
    Not(u32),
}

/// An operation that may have taken effect, and matters.
#[derive(Clone, Copy, Debug)]
pub(super) struct Op {
    /// Its index in the history.
    pub(super) place: u32,
    /// Its chain, and its index there.
    pub(super) chain: u32,
    pub(super) at: u32,
    pub(super) key: u32,
    pub(super) found: Found,
    pub(super) put: Option<u32>,
    /// Whether it returned.
    pub(super) answered: bool,
    /// Whether it is known to have taken effect: it returned, or another operation found what it
    /// wrote. If two operations wrote the same, it may have been the other one.
    pub(super) revealed: bool,
}

/// A sequence of operations: all of a process that returned, or a single one that did not return.
#[derive(Clone, Debug, Default)]
pub(super) struct Chain {
    pub(super) ops: Vec<u32>,
    /// The chain that it branches off from, and the number of operations there that come before it.
    pub(super) after: Option<(u32, u32)>,
}

/// Why a content does not reveal which write was read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Ambiguity {
    /// The operation that found it: an index in the history.
    pub(super) reader: u32,
    /// An operation that wrote it. If it is the only one, the content is also the initial one.
    pub(super) first: u32,
    /// Another operation that wrote it.
    pub(super) second: Option<u32>,
}

/// A history whose objects, contents and chains have numbers from 0.
#[derive(Clone, Debug, Default)]
pub(super) struct Prepared {
    pub(super) ops: Vec<Op>,
    pub(super) chains: Vec<Chain>,
    /// For each object: its initial content.
    pub(super) initial: Vec<u32>,
    /// For each content: the operations that write it, in order.
    pub(super) writers: Vec<Vec<u32>>,
    /// For each content: the operations that find it, in order.
    pub(super) readers: Vec<Vec<u32>>,
    /// For each object: whether some result says only what was not found there.
    pub(super) vague: Vec<bool>,
    pub(super) ambiguity: Option<Ambiguity>,
}

impl Prepared {
    /// Prepares a history. Takes O(n log n) for n operations.
    pub(super) fn new(history: &[Call]) -> Prepared {
        let mut prepared = Prepared::default();
        // The same content of two objects has two numbers.
        let mut contents: Interner<(u32, Content)> = Interner::default();
        let mut keys = Interner::default();
        for (place, call) in (0..).zip(history).filter(|(_, call)| call.answered || !call.action.is_read()) {
            let key = keys.number(call.key.0);
            if key as usize == prepared.initial.len() {
                prepared.initial.push(contents.number((key, None)));
                prepared.vague.push(false);
            }
            let (found, put) = match call.action {
                Action::Read(found) => (Found::Is(contents.number((key, found))), None),
                Action::Write(put) => (Found::Nothing, Some(contents.number((key, put)))),
                Action::Swap { found, put } => {
                    (Found::Is(contents.number((key, found))), Some(contents.number((key, put))))
                }
                Action::Differs(other) => (Found::Not(contents.number((key, other))), None),
            };
            prepared.vague[key as usize] |= matches!(found, Found::Not(_));
            let answered = call.answered;
            prepared.ops.push(Op { place, chain: 0, at: 0, key, found, put, answered, revealed: answered });
        }
        prepared.drop_unmet(contents.values().len());
        prepared.match_reads(contents.values().len());
        prepared.ambiguity = prepared.ambiguous();
        prepared.make_chains(history);
        prepared
    }

    /// Removes operations that did not return and that no other can have seen: they can be left out
    /// of every explanation. Marks those that were seen.
    fn drop_unmet(&mut self, contents: usize) {
        let mut unanswered: Vec<Vec<u32>> = vec![Vec::new(); contents];
        let mut kept: Vec<bool> = Vec::with_capacity(self.ops.len());
        // Contents that were found by operations that took effect; and those that were found by
        // operations that may have taken effect.
        let (mut met, mut wanted) = (Vec::new(), Vec::new());
        for (at, op) in (0..).zip(&self.ops) {
            // A result that only says what was not found may have been any of these.
            let keep = op.answered || self.vague[op.key as usize];
            kept.push(keep);
            if let (false, Some(put)) = (op.answered, op.put) {
                unanswered[put as usize].push(at);
            }
            if let (true, Found::Is(found)) = (keep, op.found) {
                (if op.answered { &mut met } else { &mut wanted }).push(found);
            }
        }
        while let Some(content) = met.pop() {
            for &writer in &unanswered[content as usize] {
                let op = &mut self.ops[writer as usize];
                if !std::mem::replace(&mut op.revealed, true) {
                    kept[writer as usize] = true;
                    met.extend(op.finds());
                }
            }
        }
        while let Some(content) = wanted.pop() {
            for &writer in &unanswered[content as usize] {
                if !std::mem::replace(&mut kept[writer as usize], true) {
                    wanted.extend(self.ops[writer as usize].finds());
                }
            }
        }
        let mut kept = kept.into_iter();
        self.ops.retain(|_| kept.next().unwrap_or(false));
    }

    fn match_reads(&mut self, contents: usize) {
        self.writers = vec![Vec::new(); contents];
        self.readers = vec![Vec::new(); contents];
        for (at, op) in (0..).zip(&self.ops) {
            if let Some(put) = op.put {
                self.writers[put as usize].push(at);
            }
            if let Found::Is(found) = op.found {
                self.readers[found as usize].push(at);
            }
        }
    }

    fn ambiguous(&self) -> Option<Ambiguity> {
        self.ops.iter().filter(|op| op.revealed).find_map(|op| {
            let content = op.finds()?;
            let place = |&at: &u32| self.ops[at as usize].place;
            let writers = &self.writers[content as usize];
            let from = usize::from(self.initial[op.key as usize] == content);
            (writers.len() + from > 1).then(|| Ambiguity {
                reader: op.place,
                first: place(&writers[0]),
                second: writers.get(1).map(place),
            })
        })
    }

    fn make_chains(&mut self, history: &[Call]) {
        let mut processes: Table<u64, Option<u32>> = Table::default();
        for (number, op) in (0..).zip(&mut self.ops) {
            let own = processes.at(history[op.place as usize].process.0);
            let next = self.chains.len() as u32;
            let chain = if op.answered { *own.get_or_insert(next) } else { next };
            if chain == next {
                let before = own.filter(|_| !op.answered);
                let after = before.map(|of| (of, self.chains[of as usize].ops.len() as u32));
                self.chains.push(Chain { ops: Vec::new(), after });
            }
            let ops = &mut self.chains[chain as usize].ops;
            (op.chain, op.at) = (chain, ops.len() as u32);
            ops.push(number);
        }
    }
}

impl Prepared {
    /// Returns whether an operation found a content that no operation can have written.
    pub(super) fn is_from_nowhere(&self, op: &Op) -> bool {
        let nobody = |content: u32| self.writers[content as usize].is_empty();
        op.finds().is_some_and(|content| nobody(content) && self.initial[op.key as usize] != content)
    }
}

impl Op {
    /// Returns the content that the operation found, if it is known.
    pub(super) fn finds(&self) -> Option<u32> {
        match self.found {
            Found::Is(content) => Some(content),
            Found::Nothing | Found::Not(_) => None,
        }
    }
}
