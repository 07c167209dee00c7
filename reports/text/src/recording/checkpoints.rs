//! The events after which the durable data of a node may differ.
//!
//! Only a restarted copy of the node shows that data. A restart costs as much as the node has data,
//! so a long run is inspected only before its violation, or around its first fault.

use std::collections::BTreeMap;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::world::inspection::Inspection;

use super::data::Edit;
use super::{LaneAt, LaneKind, Place, Recording};

/// The most work of all restarts of a run, each counted by the earlier edits of its node.
const BUDGET: usize = 150_000;

/// An event after which the durable data of a node may differ.
pub struct Checkpoint {
    pub event: Place,
    pub lane: LaneAt,
    cost: usize,
}

/// Returns all checkpoints of a run, in order.
pub fn checkpoints(recording: &Recording) -> Vec<Checkpoint> {
    let (mut all, mut costs) = (Vec::new(), vec![0; recording.lanes.len()]);
    let (mut edits, mut faults) = (recording.data.edits.iter().peekable(), recording.faults.iter().peekable());
    let (synced, boot) = (recording.kinds.find("synced"), recording.kinds.find("boot"));
    for (place, event) in recording.placed() {
        let mut is_synced = Some(event.kind) == synced || Some(event.kind) == boot;
        while let Some((_, edit)) = edits.next_if(|(edited, _)| *edited == place) {
            is_synced |= matches!(edit, Edit::Synced(_));
            costs[event.lane.0 as usize] += usize::from(matches!(edit, Edit::Entry { .. } | Edit::Key { .. }));
        }
        let fault = faults.next_if(|band| band.event == place);
        if fault.is_none() && !is_synced {
            continue;
        }
        let targets = fault.into_iter().flat_map(|band| band.on.iter().copied());
        let lanes = targets.chain(is_synced.then_some(event.lane));
        let nodes = lanes.filter(|lane| recording.lane(*lane).kind == LaneKind::Node);
        all.extend(nodes.map(|lane| Checkpoint { event: place, lane, cost: 1 + costs[lane.0 as usize] }));
    }
    all
}

impl Recording {
    /// Adds the inspections that let a page show which cells are synced.
    pub fn add_disk_inspections(&self, wanted: &mut BTreeMap<u64, Inspection>) {
        let all = if self.data.edits.is_empty() { Vec::new() } else { checkpoints(self) };
        let shown = self.violation().and_then(|violation| violation.event);
        let focus = shown.or(self.faults.first().map(|band| band.event)).unwrap_or(Place(u32::MAX));
        let focus = all.partition_point(|checkpoint| checkpoint.event <= focus);
        let mut nearest = Vec::from_iter(0..all.len());
        nearest.compact_sort_by_key(|index| index.abs_diff(focus));
        let mut spent = 0;
        for Checkpoint { event, lane, cost } in nearest.into_iter().map(|index| &all[index]) {
            spent += cost;
            if spent > BUDGET {
                break;
            }
            let inspection = wanted.entry(self.event(*event).number).or_default();
            inspection.disks.extend(self.lane(*lane).name.parse().ok().filter(|it| !inspection.disks.contains(it)));
            inspection.has_all_cells = true;
        }
    }
}
