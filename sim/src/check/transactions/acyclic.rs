//! A graph without cycles whose edges come and go, and an order of its nodes that agrees with all
//! of them.
//!
//! An edge against the order reorders only the nodes between its ends (Pearce, Kelly 2006, "A
//! Dynamic Topological Sort Algorithm for Directed Acyclic Graphs").

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use batsat::Lit;

use crate::check::packed::PackedSort;

/// An edge to a node, with the choice that it follows from. `None` for what is known.
type Edge = (u32, Option<Lit>);

/// Number of steps to follow an edge.
pub(super) const STEPS_PER_EDGE: u64 = 4;

pub(super) struct Acyclic {
    out: Vec<Vec<Edge>>,
    into: Vec<Vec<Edge>>,
    /// The chosen edges, in the order in which they were added.
    chosen: Vec<(u32, u32)>,
    /// The place of each node in the order.
    place: Vec<u32>,
    /// How the present search has reached each node: the number of the search, and the edge.
    reached: Vec<(u32, Edge)>,
    search: u32,
    /// Number of edges that were looked at.
    visited: u64,
}

impl Acyclic {
    /// Creates a graph of what is known. Of nodes without an order, those with a lower rank come
    /// first. Returns `None` if there is a cycle.
    pub(super) fn new(ranks: &[u64], known: &[(u32, u32)]) -> Option<Acyclic> {
        let mut graph = Acyclic {
            out: vec![Vec::new(); ranks.len()],
            into: vec![Vec::new(); ranks.len()],
            chosen: Vec::new(),
            place: vec![0; ranks.len()],
            reached: vec![(0, (0, None)); ranks.len()],
            search: 0,
            visited: 0,
        };
        for &(from, to) in known {
            graph.out[from as usize].push((to, None));
            graph.into[to as usize].push((from, None));
        }
        let mut before: Vec<usize> = graph.into.iter().map(Vec::len).collect();
        let ready = (0..ranks.len()).filter(|&node| before[node] == 0);
        let mut ready: BinaryHeap<Reverse<(u64, usize)>> = ready.map(|node| Reverse((ranks[node], node))).collect();
        let mut next = 0;
        while let Some(Reverse((_, node))) = ready.pop() {
            graph.place[node] = next;
            next += 1;
            for &(to, _) in &graph.out[node] {
                before[to as usize] -= 1;
                if before[to as usize] == 0 {
                    ready.push(Reverse((ranks[to as usize], to as usize)));
                }
            }
        }
        (next as usize == ranks.len()).then_some(graph)
    }

    /// Returns the place of a node in the order.
    pub(super) fn place(&self, node: u32) -> u32 {
        self.place[node as usize]
    }

    /// Returns the steps since the last call.
    pub(super) fn take_steps(&mut self) -> u64 {
        STEPS_PER_EDGE * std::mem::take(&mut self.visited)
    }

    /// Returns the number of chosen edges.
    pub(super) fn chosen(&self) -> usize {
        self.chosen.len()
    }

    /// Removes the chosen edges that were added after the first `count`. The order stays.
    pub(super) fn undo(&mut self, count: usize) {
        for (from, to) in self.chosen.drain(count..).rev() {
            self.out[from as usize].pop();
            self.into[to as usize].pop();
        }
    }

    /// Adds an edge that follows from a choice.
    ///
    /// # Errors
    /// If it closes a cycle: the choices that the cycle follows from. The graph is as before.
    pub(super) fn add(&mut self, from: u32, to: u32, by: Lit) -> Result<(), Vec<Lit>> {
        self.visited += 1;
        if self.place(from) >= self.place(to) {
            let later = self.reach(to, from, true).ok_or_else(|| self.cycle(from, to, by))?;
            let earlier = self.reach(from, to, false).unwrap_or_default();
            self.reorder(earlier, later);
        }
        self.out[from as usize].push((to, Some(by)));
        self.into[to as usize].push((from, Some(by)));
        self.chosen.push((from, to));
        Ok(())
    }

    /// Returns the nodes between two, in the order, that the first reaches: forwards, or backwards.
    /// `None` if one of them is the other.
    fn reach(&mut self, start: u32, end: u32, forwards: bool) -> Option<Vec<u32>> {
        self.search += 1;
        let bound = self.place(end);
        self.reached[start as usize] = (self.search, (start, None));
        let mut nodes = vec![start];
        let mut next = 0;
        while let Some(&node) = nodes.get(next) {
            next += 1;
            if node == end {
                return None;
            }
            let edges = if forwards { &self.out[node as usize] } else { &self.into[node as usize] };
            self.visited += 1 + edges.len() as u64;
            for &(other, by) in edges {
                let place = self.place[other as usize];
                let within = if forwards { place <= bound } else { place >= bound };
                if within && self.reached[other as usize].0 != self.search {
                    self.reached[other as usize] = (self.search, (node, by));
                    nodes.push(other);
                }
            }
        }
        Some(nodes)
    }

    /// Returns the choices on the cycle that the last search has found.
    fn cycle(&self, from: u32, to: u32, by: Lit) -> Vec<Lit> {
        let mut choices = vec![by];
        let mut node = from;
        while node != to {
            let (before, by) = self.reached[node as usize].1;
            choices.extend(by);
            node = before;
        }
        choices.packed_sort_by_key(|choice| choice.idx());
        choices.dedup();
        choices
    }

    /// Puts some nodes before others, in the places that they have together.
    fn reorder(&mut self, mut earlier: Vec<u32>, mut later: Vec<u32>) {
        earlier.packed_sort_by_key(|node| self.place(*node));
        later.packed_sort_by_key(|node| self.place(*node));
        earlier.append(&mut later);
        let mut places: Vec<u32> = earlier.iter().map(|node| self.place(*node)).collect();
        places.sort_unstable();
        for (node, place) in earlier.into_iter().zip(places) {
            self.place[node as usize] = place;
        }
    }
}
