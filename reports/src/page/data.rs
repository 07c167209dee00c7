//! The logs, keys and rings of the nodes, for the Cluster tab of a page.
//!
//! An edit has a kind, a name and four numbers. Each number is stored as its difference from the
//! previous edit of the same kind, in zigzag encoding. `cluster.js` lists their meanings.

use serde_json::{Value, json};
use shaketable_text::recording::data::{Cell, ClusterData, Edit};
use shaketable_text::recording::{Name, Place, Recording};

use super::columns::{Columns, steps};

/// The edits before the violation or the end whose versions and values are kept.
const MAX_TEXTS: usize = 20_000;

/// The most tokens of all rings together. Later rings are drawn without theirs.
const MAX_TOKENS: usize = 50_000;

/// JavaScript represents integers exactly up to 2⁵³, and a difference needs two more bits.
const MAX_NUMBER: u64 = 1 << 50;

const KINDS: usize = 5;

pub(super) fn data(recording: &Recording, data: &ClusterData, columns: &mut Columns) -> Value {
    let (mut last, mut rows) = ([[0; 4]; KINDS], Vec::with_capacity(data.edits.len()));
    let edits = Vec::from_iter(data.edits.iter().filter_map(|(event, edit)| Some((*event, encode(*event, *edit)?))));
    for &(_, (kind, name, numbers)) in &edits {
        let numbers = numbers.map(|number| number.min(MAX_NUMBER));
        let previous = std::mem::replace(&mut last[kind], numbers);
        let zigzag = |at: usize| 2 * numbers[at].abs_diff(previous[at]) - u64::from(numbers[at] < previous[at]);
        rows.push([kind as u64, name.0.into(), zigzag(0), zigzag(1), zigzag(2), zigzag(3)]);
    }
    let column = |at: usize| rows.iter().map(move |row: &[u64; 6]| row[at]);
    let mut room = MAX_TOKENS;
    let rings = data.rings.iter().map(|version| {
        let ring = &version.ring;
        let tokens = room.checked_sub(ring.tokens.len()).map(|rest| (room = rest, &ring.tokens).1);
        let keys = version.placements.iter().map(|(key, (position, replicas))| json!([key.0, position, replicas]));
        json!({ "version": ring.version, "members": ring.members, "tokens": tokens, "keys": Vec::from_iter(keys) })
    });
    json!({
        "words": words(recording, data),
        "rings": Vec::from_iter(rings),
        "disks": super::disks::disks(recording),
        "columns": columns.add([
            ("event", &mut steps(edits.iter().map(|(event, _)| event.0.into()))),
            ("kind", &mut column(0)),
            ("name", &mut column(1)),
            ("a", &mut column(2)),
            ("b", &mut column(3)),
            ("c", &mut column(4)),
            ("d", &mut column(5)),
        ]),
    })
}

fn encode(event: Place, edit: Edit) -> Option<(usize, Name, [u64; 4])> {
    let numbers = |position: u64, cell: Option<Cell>| match cell {
        Some(Cell { epoch, version, value, is_decided, is_proposed }) => {
            let version = version.map_or(0, |version| u64::from(version.0) + 1);
            [
                position,
                epoch,
                version,
                4 * (u64::from(value.0) + 1) + 2 * u64::from(is_proposed) + u64::from(is_decided),
            ]
        }
        None => [position, 0, 0, 0],
    };
    Some(match edit {
        Edit::Bounds { log, first, last, commit } => (0, log, [first, last, commit, 0]),
        Edit::Entry { log, index, cell } => (1, log, numbers(index, cell)),
        Edit::Key { table, key, cell } => (2, table, numbers(key.0.into(), cell)),
        Edit::Ring(ring) => (3, Name(0), [ring as u64, 0, 0, 0]),
        Edit::Synced(until) => (4, Name(0), [u64::from(event.0 - until.0), 0, 0, 0]),
        Edit::Pledge(..) => return None,
    })
}

/// Returns the texts. Values and versions far from the violation are `None`.
fn words<'a>(recording: &Recording, data: &'a ClusterData) -> Vec<Option<&'a str>> {
    let shown = recording.violation().and_then(|violation| violation.event).unwrap_or(Place(u32::MAX));
    let focus = data.edits.partition_point(|(event, _)| *event <= shown);
    let kept = focus.saturating_sub(MAX_TEXTS)..focus.max(MAX_TEXTS);
    let mut words = vec![None; data.words.words().len()];
    let mut keep = |name: Name| words[name.0 as usize] = Some(data.words.word(name));
    for (index, (_, edit)) in data.edits.iter().enumerate() {
        let (names, cell) = match *edit {
            Edit::Bounds { log, .. } => ([log; 2], None),
            Edit::Entry { log, cell, .. } => ([log; 2], cell),
            Edit::Key { table, key, cell } => ([table, key], cell),
            // The viewer would report any word without a text as an omitted value.
            Edit::Pledge(_, Some(cell)) => ([cell.value, cell.version.unwrap_or(cell.value)], None),
            Edit::Pledge(..) | Edit::Ring(_) | Edit::Synced(_) => continue,
        };
        let cell = cell.filter(|_| kept.contains(&index));
        names
            .into_iter()
            .chain(cell.and_then(|cell| cell.version))
            .chain(cell.map(|cell| cell.value))
            .for_each(&mut keep);
    }
    words
}
