//! The earliest remaining event of each kind, while a search linearizes calls and backtracks.

use super::NEVER;
use crate::check::packed::PackedSort;

/// Lists of events, each with a cursor at its first event whose call is not linearized.
pub(super) struct Agenda {
    /// The moment and the call of each event, by list and moment. Each list ends at [`NEVER`].
    events: Vec<(u32, u32)>,
    cursors: Vec<u32>,
    is_done: Vec<bool>,
    /// For each move of a cursor: the call that caused it, the list, and the position before.
    moves: Vec<(u32, u32, u32)>,
    /// Number of events that cursors have passed, until the model takes it.
    pub(super) steps: u64,
}

impl Agenda {
    /// Creates lists from events, each given as its list, its moment and its call.
    pub(super) fn new(lists: u32, calls: usize, mut events: Vec<(u32, u32, u32)>) -> Agenda {
        events.extend((0..lists).map(|list| (list, NEVER, calls as u32)));
        events.packed_sort_by_key(|&(list, moment, _)| (list, moment));
        let mut cursors = vec![0; lists as usize];
        for (position, &(list, ..)) in events.iter().enumerate().rev() {
            cursors[list as usize] = position as u32;
        }
        let events = events.into_iter().map(|(_, moment, call)| (moment, call)).collect();
        Agenda { events, cursors, is_done: vec![false; calls + 1], moves: Vec::new(), steps: 0 }
    }

    /// Returns the moment and the call of the first remaining event of a list.
    pub(super) fn first(&self, list: u32) -> (u32, u32) {
        self.events[self.cursors[list as usize] as usize]
    }

    /// Removes the events of a call from a list. This has to be done for each list that has any.
    pub(super) fn finish(&mut self, call: u32, list: u32) {
        self.is_done[call as usize] = true;
        let cursor = &mut self.cursors[list as usize];
        if self.events[*cursor as usize].1 == call {
            self.moves.push((call, list, *cursor));
            while self.is_done[self.events[*cursor as usize].1 as usize] {
                *cursor += 1;
                self.steps += 1;
            }
        }
    }

    /// Restores the events of the call that was finished last.
    pub(super) fn undo(&mut self, call: u32) {
        self.is_done[call as usize] = false;
        while let Some((_, list, position)) = self.moves.pop_if(|(cause, ..)| *cause == call) {
            self.cursors[list as usize] = position;
        }
    }
}
