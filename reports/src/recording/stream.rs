//! Reads a trace one event at a time, for output that needs no later events.

use std::fmt::Write;

use serde_json::Value;

use super::read::Depth;
use super::{LaneKind, Place, Reader, Recording, Table, Unreadable};

/// The number of values of states from which those that no node has any more are forgotten.
const MAX_VALUES: usize = 1 << 12;

/// A reader that forgets each event when it reads the next. It keeps 11 bytes of each.
pub struct Stream(Reader);

/// The latest event of a [`Stream`].
pub struct Streamed<'a> {
    /// A recording with only this event, and with all names so far. It has no operations, and the
    /// event has no cause.
    pub recording: &'a Recording,
    /// The index of the event in the recording.
    pub place: Place,
    /// The number of its cause.
    pub cause: Option<u64>,
}

impl Stream {
    /// Creates a stream that expects the header. Events have their state changes only if `states`
    /// is set.
    pub fn new(states: bool) -> Stream {
        let mut reader = Reader::new();
        reader.depth = if states { Depth::States } else { Depth::Events };
        reader.tap.forgets_events = true;
        reader.lane("world", LaneKind::World);
        Stream(reader)
    }

    /// Reads a line like [`Reader::text`]. Returns its event; the header and footer have none.
    ///
    /// # Errors
    /// If the line does not belong to a trace.
    pub fn text(&mut self, line: &str) -> Result<Option<Streamed<'_>>, Unreadable> {
        self.forget();
        let reader = &mut self.0;
        reader.text(line)?;
        let Some(event) = reader.recording.events.first_mut() else { return Ok(None) };
        let cause = event.cause.take().map(|cause| reader.numbers[cause.0 as usize]);
        Ok(Some(Streamed { recording: &reader.recording, place: Place(0), cause }))
    }

    fn forget(&mut self) {
        let Reader { recording, states, .. } = &mut self.0;
        recording.events.clear();
        recording.changes.clear();
        recording.lost.clear();
        if recording.values.words().len() > MAX_VALUES + states.len() * recording.fields.words().len() {
            let old: Table = std::mem::take(&mut recording.values);
            for value in states.values_mut().flat_map(|state| state.values_mut()) {
                *value = recording.values.name(old.word(*value));
            }
        }
    }

    /// Returns a recording with the names of all lanes, kinds and labels, and no events.
    ///
    /// # Errors
    /// If there was no header.
    pub fn finish(mut self) -> Result<Recording, Unreadable> {
        self.forget();
        self.0.finish().map(|all| Recording {
            lanes: all.lanes,
            kinds: all.kinds,
            labels: all.labels,
            ..Recording::default()
        })
    }
}

impl Streamed<'_> {
    /// Appends the text of [`Recording::line`], without parsing the event's details.
    pub fn write_json(&self, out: &mut String) {
        let (recording, event) = (self.recording, self.recording.event(self.place));
        let _ = write!(out, "{{\"t\":{},\"id\":{}", event.at.as_nanos(), event.number);
        if let Some(cause) = self.cause {
            let _ = write!(out, ",\"cause\":{cause}");
        }
        let mut field = |key: &str, text: Option<&str>| {
            out.push_str(key);
            match text {
                Some(plain) if plain.bytes().all(|byte| byte.is_ascii_alphanumeric()) => {
                    out.extend(["\"", plain, "\""])
                }
                other => out.push_str(&Value::from(other).to_string()),
            }
        };
        field(",\"kind\":", Some(recording.kinds.word(event.kind)));
        let lane = recording.lane(event.lane);
        match lane.kind {
            _ if recording.passes(event) => {}
            LaneKind::Node => field(",\"node\":", Some(&lane.name)),
            LaneKind::Client => field(",\"client\":", Some(&lane.name)),
            LaneKind::World => {}
        }
        if let Some(from) = event.from {
            field(",\"from\":", Some(&recording.lane(from).name));
            field(",\"msg\":", event.label.map(|label| recording.labels.word(label)));
        }
        match event.detail.strip_prefix('{') {
            Some(members) => out.extend([",", members]),
            None => out.push('}'),
        }
    }
}
