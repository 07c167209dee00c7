//! Strings and lists: sequences that are read, replaced and appended to.
//!
//! Only the prefixes of what was read matter. They are the nodes of a trie, and every other state
//! is [`DEAD`]: no read succeeds until the sequence is replaced. An *edge* is an append that leads
//! from one node to another, on a path from an initial or written value to a read.
//!
//! If each read has one path, and each piece on it one call, then an append that was read is a
//! compare-and-set, and any other is a write of a value that is never read. The [zones] decide such
//! a register. Otherwise the search runs on the [automaton](super::automaton).

use super::super::Budget;
use super::super::calls::Call;
use super::super::erased::ErasedHistory;
use super::super::footprints::{ANY, ByFootprint, CallEffect, CallKind, Footprints};
use super::super::search::search;
use super::super::stacks::Stacks;
use super::super::strategy::Strategy;
use super::super::zones::{self, Judgement};
use super::trie::{ROOT, Trie};
use super::{NEVER, Origin, Outcome, conflict, with_deadlines};
use crate::spec::semantics::{Edit, Items, Semantics};

/// The state of a sequence that is no prefix of any read.
pub(super) const DEAD: u32 = u32::MAX;

/// Maximum number of edges for each item that was read. Only pieces such as `a`, `aa`, `aaa` and so
/// on exceed it.
const EDGES_PER_NODE: usize = 16;

/// Maximum number of comparisons for each item that was read or appended. Only long pieces that
/// nearly match in many places exceed it.
const COMPARISONS_PER_ITEM: usize = 256;

/// A call in terms of the trie.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Step {
    /// Finds this node.
    Read(u32),
    /// Leads to this node from every state. An append without an edge leads to [`DEAD`].
    Replace(u32),
    /// Appends this piece.
    Append(u32),
    /// Appends nothing.
    Idle,
}

/// An append of a piece that leads from one node to another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Edge {
    pub(super) from: u32,
    pub(super) piece: u32,
    pub(super) to: u32,
}

/// The calls on a sequence.
pub(super) struct Sequence {
    pub(super) trie: Trie,
    pub(super) steps: Vec<Step>,
    /// The edges, in order.
    pub(super) edges: Vec<Edge>,
    /// For each node: whether some path leads to it.
    pub(super) reached: Vec<bool>,
    /// An upper bound on the numbers of pieces.
    pieces: usize,
}

impl Sequence {
    /// Splits the reads into pieces. Returns `None` if the general search has to decide.
    pub(super) fn new(history: &dyn ErasedHistory, calls: &[Call], origin: Origin) -> Option<Sequence> {
        let (mut trie, mut pieces) = (Trie::new(), Trie::new());
        let mut steps = Vec::with_capacity(calls.len());
        let mut written = Vec::new();
        for &call in calls {
            let Semantics::Sequence(edit, items) = history.semantics(call) else { return None };
            steps.push(match (edit, items) {
                (Edit::Read, Items::Bytes(bytes)) => Step::Read(trie.insert(bytes.iter().map(|&byte| byte.into()))),
                (Edit::Read, Items::Numbers(numbers)) => Step::Read(trie.insert(numbers.iter().copied())),
                (Edit::Append, _) if items.len() == 0 => Step::Idle,
                // Pieces are matched from their ends.
                (Edit::Append, _) => Step::Append(pieces.insert((0..items.len()).rev().map(|index| items.at(index)))),
                (Edit::Replace, _) => {
                    written.push((steps.len(), items));
                    Step::Replace(DEAD)
                }
            });
        }
        for (call, items) in written {
            let node = (0..items.len()).try_fold(ROOT, |node, index| trie.child(node, items.at(index)));
            steps[call] = Step::Replace(node.unwrap_or(DEAD));
        }
        let mut sequence = Sequence { trie, steps, edges: Vec::new(), reached: Vec::new(), pieces: pieces.len() };
        let leads_to_read = sequence.find_edges(&pieces)?;
        sequence.prune(&leads_to_read, origin);
        Some(sequence)
    }

    /// Finds the edges that lead to a read, from the last node to the first. Returns for each node
    /// whether it leads to one.
    fn find_edges(&mut self, pieces: &Trie) -> Option<Vec<bool>> {
        let (mut wanted, mut is_piece) = (vec![false; self.trie.len()], vec![false; pieces.len()]);
        for &step in &self.steps {
            match step {
                Step::Read(node) => wanted[node as usize] = true,
                Step::Append(piece) => is_piece[piece as usize] = true,
                Step::Replace(_) | Step::Idle => {}
            }
        }
        let mut comparisons = 0;
        for to in (0..self.trie.len() as u32).rev() {
            let (mut from, mut piece) = (to, ROOT);
            while wanted[to as usize]
                && let Some((parent, item)) = self.trie.parent(from)
                && let Some(longer) = pieces.child(piece, item)
            {
                (from, piece) = (parent, longer);
                comparisons += 1;
                if is_piece[piece as usize] {
                    wanted[from as usize] = true;
                    self.edges.push(Edge { from, piece, to });
                }
            }
            if self.edges.len() > EDGES_PER_NODE * self.trie.len()
                || comparisons > COMPARISONS_PER_ITEM * (self.trie.len() + pieces.len())
            {
                return None;
            }
        }
        Some(wanted)
    }

    /// Drops the edges that no path reaches, and marks the calls that lead to no read.
    fn prune(&mut self, leads_to_read: &[bool], origin: Origin) {
        let mut reached = if origin == Origin::Any { leads_to_read.to_vec() } else { vec![false; self.trie.len()] };
        reached[ROOT as usize] = true;
        for step in &mut self.steps {
            match *step {
                Step::Replace(node) if leads_to_read.get(node as usize) == Some(&true) => reached[node as usize] = true,
                Step::Replace(_) => *step = Step::Replace(DEAD),
                _ => {}
            }
        }
        let mut is_used = vec![false; self.pieces];
        self.edges.sort_unstable();
        self.edges.retain(|edge| {
            let is_reached = reached[edge.from as usize];
            reached[edge.to as usize] |= is_reached;
            is_used[edge.piece as usize] |= is_reached;
            is_reached
        });
        for step in &mut self.steps {
            if matches!(*step, Step::Append(piece) if !is_used[piece as usize]) {
                *step = Step::Replace(DEAD);
            }
        }
        self.reached = reached;
    }

    /// Returns for each call whether a read can have observed it.
    pub(super) fn observed(&self) -> Vec<bool> {
        self.steps.iter().map(|step| !matches!(step, Step::Replace(DEAD) | Step::Idle)).collect()
    }

    /// Decides the calls, unless that takes the automaton.
    pub(super) fn decide(&self, calls: &[Call], stacks: &mut Stacks, budget: &mut Budget) -> Option<Outcome> {
        let unreached =
            |&call: &u32| matches!(self.steps[call as usize], Step::Read(node) if !self.reached[node as usize]);
        if let Some(read) =
            (0..calls.len() as u32).filter(unreached).min_by_key(|&call| calls[call as usize].returned())
        {
            return Some(conflict(vec![read]));
        }
        self.is_unambiguous().then(|| self.decide_as_register(calls, stacks, budget))
    }

    /// Returns whether each node has one path, and each piece on an edge has one call.
    fn is_unambiguous(&self) -> bool {
        let (mut entered, mut appended) = (vec![false; self.trie.len()], vec![false; self.pieces]);
        for &step in &self.steps {
            match step {
                Step::Idle => return false,
                Step::Append(piece) if std::mem::replace(&mut appended[piece as usize], true) => return false,
                Step::Replace(node) if node != DEAD => entered[node as usize] = true,
                _ => {}
            }
        }
        self.edges.iter().all(|edge| !std::mem::replace(&mut entered[edge.to as usize], true))
    }

    fn decide_as_register(&self, calls: &[Call], stacks: &mut Stacks, budget: &mut Budget) -> Outcome {
        // For each node: the return and the index of the first read whose path has it.
        let mut witness = vec![(NEVER, 0); self.trie.len()];
        let mut writers = vec![0_u32; self.trie.len()];
        for ((index, call), &step) in (0..).zip(calls).zip(&self.steps) {
            match step {
                Step::Read(node) => {
                    let first = &mut witness[node as usize];
                    *first = (call.returned().unwrap_or(NEVER), index).min(*first);
                }
                Step::Replace(node) if node != DEAD => writers[node as usize] += 1,
                _ => {}
            }
        }
        let mut edge_of: Vec<Option<Edge>> = vec![None; self.pieces];
        for &edge in self.edges.iter().rev() {
            witness[edge.from as usize] = witness[edge.from as usize].min(witness[edge.to as usize]);
            if let Some(other) = edge_of[edge.piece as usize].replace(edge) {
                // One append was read at two positions.
                return conflict(vec![witness[edge.to as usize].1, witness[other.to as usize].1]);
            }
        }
        let edge = |piece: u32| edge_of[piece as usize].expect("an append without an edge is a replacement");
        let proof = |call: usize| match self.steps[call] {
            Step::Append(piece) => Some(witness[edge(piece).to as usize]),
            Step::Replace(node) if node != DEAD && node != ROOT && writers[node as usize] == 1 => {
                Some(witness[node as usize])
            }
            _ => None,
        };
        let register = self.footprints(calls, &edge);
        match zones::judge(&register.effects, register.states + 1, register.initial) {
            Judgement::Conflict(mut calls) => {
                // Only a read shows that an append is a compare-and-set.
                let appends = calls.iter().filter(|&&call| matches!(self.steps[call as usize], Step::Append(_)));
                let reads: Vec<u32> = appends.filter_map(|&call| Some(proof(call as usize)?.1)).collect();
                calls.extend(reads);
                conflict(calls)
            }
            Judgement::Unclear => {
                with_deadlines(calls, &|call| proof(call).map_or(NEVER, |(order, _)| order), &mut |calls| {
                    let mut model = ByFootprint::of(self.footprints(calls, &edge));
                    model.prepare();
                    search(&mut model, calls, stacks, budget, Strategy::Exhaustive)
                })
            }
            order => Outcome::Judged(order),
        }
    }

    /// Returns the calls as those on a register.
    fn footprints(&self, calls: &[Call], edge: &dyn Fn(u32) -> Edge) -> Footprints {
        let (mut numbers, mut states) = (vec![ANY; self.trie.len()], 0);
        // Each dead state is a value of its own.
        let mut number = |node: u32| {
            let mut dead = ANY;
            let number = numbers.get_mut(node as usize).unwrap_or(&mut dead);
            if *number == ANY {
                states += 1;
                *number = states;
            }
            *number
        };
        let initial = number(ROOT);
        let effect = |(&call, &step): (&Call, &Step)| match step {
            Step::Read(node) => CallEffect::new(call, CallKind::Finds, number(node), number(node)),
            Step::Replace(node) => CallEffect::new(call, CallKind::Overwrites, ANY, number(node)),
            Step::Append(piece) => {
                let kind = if call.returned().is_some() { CallKind::Finds } else { CallKind::Changes };
                CallEffect::new(call, kind, number(edge(piece).from), number(edge(piece).to))
            }
            Step::Idle => unreachable!("an empty piece is ambiguous"),
        };
        let effects = calls.iter().zip(&self.steps).map(effect).collect();
        Footprints { effects, initial, states: states as usize }
    }
}
