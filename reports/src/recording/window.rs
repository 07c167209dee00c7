//! Limits the memory for the details of events, when a recording is only for a page or a causal
//! slice. Both use the details near the violation, or near the end of a run that has none.

use std::collections::VecDeque;

use super::{LaneKind, Place, Reader, Recording};
use crate::cause::{self};

/// Number of events before and after a decisive one that keep their details.
const NEAR: u32 = 200;

/// The events whose details were dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Omitted {
    pub(crate) count: usize,
    /// The latest of them.
    last: Option<Place>,
}

/// Drops the details of all but the latest events.
pub(super) struct Window {
    /// Maximum size of the details in `held`, in bytes.
    limit: usize,
    bytes: usize,
    /// The events whose details may still be dropped, the oldest first.
    held: VecDeque<Place>,
    /// The event at which the window stops moving.
    end: Place,
    /// Sorted events whose neighbours keep their details.
    landmarks: Vec<Place>,
    omitted: Omitted,
}

impl Window {
    pub(super) fn omitted(&self) -> Omitted {
        self.omitted
    }

    /// Takes in the latest event of the recording.
    pub(super) fn advance(&mut self, recording: &mut Recording) {
        let place = Place(recording.events.len() as u32 - 1);
        if recording.event(place).detail.is_empty() || self.is_pinned(recording, place) {
            return;
        }
        if place > self.end {
            self.drop_details(recording, place);
            return;
        }
        self.bytes += recording.event(place).detail.len();
        self.held.push_back(place);
        while self.bytes > self.limit
            && let Some(oldest) = self.held.pop_front()
        {
            self.bytes -= self.drop_details(recording, oldest);
        }
    }

    /// Returns the size of the details.
    fn drop_details(&mut self, recording: &mut Recording, place: Place) -> usize {
        self.omitted = Omitted { count: self.omitted.count + 1, last: Some(place) };
        std::mem::take(&mut recording.events[place.0 as usize].detail).len()
    }

    /// Faults, restarts and the logs of programs are rare, and a slice may use any of them.
    fn is_pinned(&self, recording: &Recording, place: Place) -> bool {
        let event = recording.event(place);
        let next = self.landmarks.partition_point(|landmark| landmark.0.saturating_add(NEAR) < place.0);
        self.landmarks.get(next).is_some_and(|landmark| landmark.0.abs_diff(place.0) <= NEAR)
            || recording.lane(event.lane).kind == LaneKind::World
            || recording.kinds.word(event.kind) == "boot"
            || recording.down.last().is_some_and(|down| down.event == place)
            || recording.about.protocol == "program" && event.detail.contains("\"log: ")
    }
}

impl Reader {
    /// Creates a reader that keeps only the last `bytes` of details, and those of rare events.
    pub fn with_last_details(bytes: usize) -> Reader {
        Reader::with_window(bytes, Place(u32::MAX), Vec::new())
    }

    /// Returns a reader for a second pass, if the first one dropped details that explain the
    /// violation. It keeps them, and `bytes` of those before the violation.
    pub fn for_violation(first: &Recording, bytes: usize) -> Option<Reader> {
        let (dropped, shown) = (first.omitted.last?, first.violation()?.event?);
        let landmarks = cause::landmarks(first);
        let is_affected = landmarks.first()?.0.saturating_sub(NEAR) <= dropped.0;
        is_affected.then(|| Reader::with_window(bytes, Place(shown.0.saturating_add(10 * NEAR)), landmarks))
    }

    fn with_window(limit: usize, end: Place, landmarks: Vec<Place>) -> Reader {
        let mut reader = Reader::new();
        reader.window =
            Some(Window { limit, bytes: 0, held: VecDeque::new(), end, landmarks, omitted: Omitted::default() });
        reader
    }
}
