//! Reads a trace one event at a time, for output that needs no later events.

use shaketable_sim::trace::Line;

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
        reader.is_streaming = true;
        reader.lane("world", LaneKind::World);
        Stream(reader)
    }

    /// Reads a line like [`Reader::read`]. Returns its event; the header and footer have none.
    ///
    /// # Errors
    /// If the line does not belong to a trace.
    pub fn read(&mut self, line: &Line) -> Result<Option<Streamed<'_>>, Unreadable> {
        self.forget();
        let reader = &mut self.0;
        reader.read(line)?;
        let Some(event) = reader.recording.events.first_mut() else { return Ok(None) };
        let cause = event.cause.take().map(|cause| reader.numbers[cause.0 as usize]);
        Ok(Some(Streamed { recording: &reader.recording, place: Place(0), cause }))
    }

    fn forget(&mut self) {
        let Reader { recording, states, .. } = &mut self.0;
        recording.events.clear();
        recording.changes.clear();
        recording.earlier_changes.clear();
        recording.lost.clear();
        recording.logging.clear();
        if recording.values.words().len() > MAX_VALUES + states.len() * recording.fields.words().len() {
            let old: Table = std::mem::take(&mut recording.values);
            for value in states.iter_mut().flatten().flatten() {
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
