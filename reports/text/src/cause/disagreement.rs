//! Finds an index at which nodes have committed different values, for a violation that names no
//! subject.

use std::collections::BTreeMap;

use super::Failure;
use super::column::Column;
use crate::recording::data::Edit;
use crate::recording::{LaneAt, Name};

/// The entries of one node's log that are not known to be committed.
type Pending = BTreeMap<u64, Name>;

/// Returns the first such index before the violation.
pub(super) fn first(failure: &Failure<'_>) -> Option<Column> {
    let mut logs = BTreeMap::<(LaneAt, Name), (Pending, u64)>::new();
    let mut committed = BTreeMap::<(Name, u64), Name>::new();
    let events = failure.data.edits.chunk_by(|one, other| one.0 == other.0);
    for edits in events.take_while(|edits| edits[0].0 <= failure.shown) {
        let (lane, mut changed) = (failure.lane(edits[0].0), Vec::new());
        for (_, edit) in edits {
            match *edit {
                Edit::Bounds { log, first, last, commit } => {
                    let (pending, known) = logs.entry((lane, log)).or_default();
                    pending.retain(|index, _| (first..=last).contains(index));
                    *known = commit;
                    changed.push(log);
                }
                Edit::Entry { log, index, cell } => {
                    let (pending, _) = logs.entry((lane, log)).or_default();
                    pending.remove(&index);
                    pending.extend(cell.filter(|cell| !cell.is_proposed).map(|cell| (index, cell.value)));
                    changed.push(log);
                }
                _ => {}
            }
        }
        for log in changed {
            let (pending, commit) = logs.entry((lane, log)).or_default();
            while let Some((index, value)) =
                pending.first_entry().filter(|first| first.key() <= commit).map(|first| first.remove_entry())
            {
                if *committed.entry((log, index)).or_insert(value) != value {
                    return Some(Column::Index { log, index });
                }
            }
        }
    }
    None
}
