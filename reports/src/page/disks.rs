//! The cells that a power loss would take from a node, for the Cluster tab.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::facts::view::{self, Update};
use shaketable_text::recording::checkpoints::{Checkpoint, checkpoints};
use shaketable_text::recording::code::Restarted;
use shaketable_text::recording::data::{Cell, ClusterData, Edit};
use shaketable_text::recording::{Name, Recording};

/// A log with an index, or a table with the number of a key.
type Position = (Name, u64);

/// Returns `[event, lane, lost]` for each checkpoint that changes what is known of a node. `lost`
/// lists the positions of the cells that a power loss would take, or is null if they are unknown.
pub(super) fn disks(recording: &Recording) -> Value {
    let (data, mut rows) = (&recording.data, Vec::new());
    let mut cells = vec![BTreeMap::<Position, Cell>::new(); recording.lanes.len()];
    let (mut edits, mut known) = (data.edits.iter().peekable(), BTreeSet::new());
    for Checkpoint { event, lane, .. } in if recording.code.has_disks() { checkpoints(recording) } else { Vec::new() } {
        match recording.code.whole_disk(event, &recording.lane(lane).name) {
            Some(disk) => {
                while let Some((edited, edit)) = edits.next_if(|(edited, _)| *edited <= event) {
                    apply(&mut cells[recording.event(*edited).lane.0 as usize], *edit);
                }
                known.insert(lane);
                rows.push(json!([event.0, lane.0, lost(data, &cells[lane.0 as usize], disk)]));
            }
            None => rows.extend(known.remove(&lane).then(|| json!([event.0, lane.0, null]))),
        }
    }
    rows.into()
}

fn apply(cells: &mut BTreeMap<Position, Cell>, edit: Edit) {
    let (position, cell) = match edit {
        Edit::Entry { log, index, cell } => ((log, index), cell),
        Edit::Key { table, key, cell } => ((table, key.0.into()), cell),
        Edit::Bounds { log, first, last, .. } => {
            let outside =
                cells.range((log, 0)..(log, first)).chain(cells.range((log, last.saturating_add(1))..=(log, u64::MAX)));
            for position in Vec::from_iter(outside.map(|(position, _)| *position)) {
                cells.remove(&position);
            }
            return;
        }
        _ => return,
    };
    match cell {
        Some(cell) => cells.insert(position, cell),
        None => cells.remove(&position),
    };
}

fn lost(data: &ClusterData, cells: &BTreeMap<Position, Cell>, disk: &Restarted) -> Vec<(u32, u64)> {
    let (mut kept, mut bounds) = (Vec::<(Position, &Option<view::Cell>)>::new(), Map::new());
    let name = |word: &str| data.words.find(word);
    for update in &disk.data {
        match update {
            Update::Entry(log, index, cell) => kept.extend(name(log).map(|log| ((log, *index), cell))),
            Update::Key(table, key, cell) => {
                kept.extend(name(table).zip(name(key)).map(|(table, key)| ((table, key.0.into()), cell)))
            }
            Update::Bounds(log, first, last, _) => bounds.extend(name(log).map(|log| (log, *first..=*last))),
            _ => {}
        }
    }
    // The cells are in the same order, so one pass pairs each with its last update.
    kept.compact_sort_by_key(|(position, _)| *position);
    let (mut kept, mut lost, word) = (kept.into_iter().peekable(), Vec::new(), |name: Name| data.words.word(name));
    for (&(name, at), cell) in cells {
        let mut durable = None;
        while let Some((position, update)) = kept.next_if(|(position, _)| *position <= (name, at)) {
            durable = update.as_ref().filter(|_| position == (name, at));
        }
        let survives = match bounds.get(&name) {
            Some(indexes) if !indexes.contains(&at) => at < *indexes.start(),
            _ => durable.is_some_and(|durable| {
                (durable.epoch, durable.version.as_deref(), &*durable.value)
                    == (cell.epoch, cell.version.map(word), word(cell.value))
            }),
        };
        if !survives {
            lost.push((name.0, at));
        }
    }
    lost
}
