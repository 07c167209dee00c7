//! Times that faults were active, and that processes were down or paused.

use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;

use super::{LaneAt, Place};

/// A fault, and when it was active.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Band {
    /// Kind of the fault: `cut`.
    pub kind: String,
    /// The fault's arguments, as in a scenario file.
    pub what: String,
    /// The nodes that it affected.
    pub on: Vec<LaneAt>,
    /// The event that injected it.
    pub event: Place,
    /// When it was injected.
    pub from: Instant,
    /// When it ended. `None` if it never did, or if it was over at once.
    pub to: Option<Instant>,
}

/// A time during which a node did nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Down {
    /// Lane of the node.
    pub lane: LaneAt,
    /// The reason.
    pub why: Stop,
    /// The event that stopped the node.
    pub event: Place,
    /// When it stopped.
    pub from: Instant,
    /// When it continued, if it did.
    pub to: Option<Instant>,
}

/// Why a node did nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stop {
    /// Its process died.
    Crash,
    /// Its process was paused, and kept its memory.
    Pause,
}

/// The faults and stops of a run while it is read.
#[derive(Default)]
pub(super) struct Spans {
    pub(super) faults: Vec<Band>,
    /// The numbers of these faults in the run.
    numbers: Vec<u64>,
    pub(super) down: Vec<Down>,
    /// For each node that is stopped, the index of that stop.
    stopped: Map<LaneAt, usize>,
}

impl Spans {
    /// Adds a fault that was injected.
    pub(super) fn struck(&mut self, number: u64, band: Band) {
        self.numbers.push(number);
        self.faults.push(band);
    }

    /// Returns the event that injected the fault with this number.
    pub(super) fn injection(&self, number: u64) -> Option<Place> {
        let index = self.numbers.iter().rposition(|other| *other == number)?;
        Some(self.faults[index].event)
    }

    /// Ends the fault with this number.
    pub(super) fn ended(&mut self, number: u64, at: Instant) {
        if let Some(place) = self.numbers.iter().rposition(|other| *other == number) {
            self.faults[place].to.get_or_insert(at);
        }
    }

    /// Adds a node that stopped.
    pub(super) fn stopped(&mut self, lane: LaneAt, why: Stop, event: Place, at: Instant) {
        if why == Stop::Crash {
            self.resumed(lane, at); // A process that died is no longer paused.
        } else if self.stopped.contains_key(&lane) {
            return; // Pauses that overlap are one: the node resumes once, when the last has ended.
        }
        self.stopped.insert(lane, self.down.len());
        self.down.push(Down { lane, why, event, from: at, to: None });
    }

    /// Ends the latest stop of a node.
    pub(super) fn resumed(&mut self, lane: LaneAt, at: Instant) {
        if let Some(stop) = self.stopped.remove(&lane) {
            self.down[stop].to = Some(at);
        }
    }
}
