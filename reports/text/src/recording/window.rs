//! Limits the memory for the details of events, when a recording is only for a page or a causal
//! slice. Both use the details near the violation, or near the end of a run that has none.

use std::collections::VecDeque;

use super::{LaneKind, Place, Reader, Recording};
use crate::cause::{self};

/// Number of events before and after a decisive one that keep their details.
const NEAR: u32 = 200;

/// The events whose details were dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Omitted {
    pub count: usize,
    /// The latest of them.
    last: Option<Place>,
}

/// Dropped details, in one text: separate strings would take long to free, usually unread.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Reserve {
    text: String,
    /// Each event with the start of its details.
    starts: Vec<(Place, usize)>,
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
    /// The dropped details, while all of them fit into `room`.
    reserve: Option<Reserve>,
    room: usize,
}

impl Window {
    fn new(limit: usize, end: Place, landmarks: Vec<Place>) -> Window {
        let (held, omitted) = (VecDeque::new(), Omitted::default());
        Window { limit, bytes: 0, held, end, landmarks, omitted, reserve: None, room: 0 }
    }

    /// Returns the window that keeps the details which explain the violation, and `bytes` of those
    /// before it. `None` if the recording has dropped none of them.
    fn for_violation(first: &Recording, bytes: usize) -> Option<Window> {
        let (dropped, shown) = (first.omitted.last?, first.violation()?.event?);
        let landmarks = cause::landmarks(first);
        let is_affected = landmarks.first()?.0.saturating_sub(NEAR) <= dropped.0;
        is_affected.then(|| Window::new(bytes, Place(shown.0.saturating_add(10 * NEAR)), landmarks))
    }

    pub(super) fn into_reserve(self) -> Option<Reserve> {
        self.reserve
    }

    pub(super) fn omitted(&self) -> Omitted {
        self.omitted
    }

    /// Takes in the next event of the recording, in which a node may stop.
    pub(super) fn advance(&mut self, recording: &mut Recording, place: Place, has_stop: bool) {
        if recording.event(place).detail.is_empty() || has_stop || self.is_pinned(recording, place) {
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
        let detail = std::mem::take(&mut recording.events[place.0 as usize].detail);
        match &mut self.reserve {
            Some(Reserve { text, starts }) if text.len() + detail.len() <= self.room => {
                starts.push((place, text.len()));
                text.push_str(&detail);
            }
            _ => self.reserve = None,
        }
        detail.len()
    }

    /// Faults, restarts and the logs of programs are rare, and a slice may use any of them.
    fn is_pinned(&self, recording: &Recording, place: Place) -> bool {
        let event = recording.event(place);
        let next = self.landmarks.partition_point(|landmark| landmark.0.saturating_add(NEAR) < place.0);
        self.landmarks.get(next).is_some_and(|landmark| landmark.0.abs_diff(place.0) <= NEAR)
            || recording.lane(event.lane).kind == LaneKind::World
            || recording.kinds.word(event.kind) == "boot"
            || recording.about.is_hosted() && event.detail.contains("\"log: ")
    }
}

impl Reader {
    /// Creates a reader that keeps only the last `bytes` of details, and those of rare events.
    pub fn with_last_details(bytes: usize) -> Reader {
        Reader::with_window(Window::new(bytes, Place(u32::MAX), Vec::new()))
    }

    /// Sets aside up to `bytes` of the other details until [`Recording::focus_on_violation`], which
    /// then needs no second pass.
    #[must_use]
    pub fn with_reserve(mut self, bytes: usize) -> Reader {
        self.window.iter_mut().for_each(|window| (window.reserve, window.room) = (Some(Reserve::default()), bytes));
        self
    }

    fn with_window(window: Window) -> Reader {
        let mut reader = Reader::new();
        reader.window = Some(window);
        reader
    }
}

impl Recording {
    /// Regains the dropped details that explain the violation, and keeps `bytes` of those before
    /// it. If they are not in reserve, returns a reader for a second pass over the trace.
    pub fn focus_on_violation(&mut self, bytes: usize) -> Option<Reader> {
        let reserve = self.reserve.take();
        let mut window = Window::for_violation(self, bytes)?;
        let Some(Reserve { mut text, starts }) = reserve else { return Some(Reader::with_window(window)) };
        for (place, start) in starts.into_iter().rev() {
            self.events[place.0 as usize].detail = text.split_off(start);
            text.shrink_to_fit(); // Otherwise all details would be in memory twice.
        }
        for place in (0..self.events.len() as u32).map(Place) {
            let has_stop = self.down.binary_search_by_key(&place, |down| down.event).is_ok();
            window.advance(self, place, has_stop);
        }
        self.omitted = window.omitted;
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_crash_between_the_effects_of_a_handler_keeps_its_details() {
        let mut reader = Reader::with_last_details(0);
        let timer = |id: u64| json!({ "t": id, "id": id, "kind": "timer", "node": "n1", "timer": "Tick" });
        let mut crash = timer(2);
        crash["down"] = json!(["n1"]);
        [json!({ "trace": 1 }), timer(1), crash].iter().for_each(|line| reader.line(line).unwrap());
        let details = Vec::from_iter(reader.finish().unwrap().events.into_iter().map(|event| event.detail));
        assert_eq!(details, ["", r#"{"timer":"Tick","down":["n1"]}"#]);
    }
}
