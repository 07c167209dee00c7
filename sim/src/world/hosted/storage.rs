//! Applies disk faults to the [files of hosted nodes](crate::node::hosted::Storage).

use crate::base::id::NodeId;
use crate::base::text::and_more;
use crate::base::time::{Instant, Ppm};
use crate::check::{Abort, Violation};
use crate::faults::{DiskAfterCrash, DiskTrouble};
use crate::judge::excuses::LossCause;
use crate::node::hosted::PowerLoss;
use crate::result::remark::{Remark, RemarkClass};
use crate::world::Core;
use crate::world::machine::DiskLoss;
use crate::world::tracing::LossEffect;

/// The number of power losses that a report lists, and of operations for each.
const SHOWN_LOSSES: usize = 3;
const SHOWN_OPERATIONS: usize = 6;

/// The power losses that have undone file operations.
#[derive(Clone, Default)]
pub(super) struct PowerLosses {
    /// The time of each, with its lines for a report.
    all: Vec<(Instant, Vec<String>)>,
    /// The time of the first that undid writes of a start-up.
    first_in_startup: Option<Instant>,
}

impl Core<'_> {
    /// Counts what a node's machine has done, and tells it which faults are in force. Call it
    /// before and after they change.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn update_storage(&mut self, node: NodeId) {
        let Some(storage) = self.nodes.as_ref().and_then(|nodes| nodes.storage(node)) else { return };
        let (counts, machine) = (storage.take_counts(), &mut self.machines[node.index()]);
        storage.set_faults(&machine.troubles.iter().map(|trouble| trouble.what).collect::<Vec<_>>());
        let stalls = storage.set_preemption(machine.preemptions.last().map(|(_, how)| how));
        if let Some(&(fault, _)) = machine.preemptions.last() {
            *self.coverage.preemptions.get_or_insert(0) += stalls;
            (0..stalls).for_each(|_| self.injector.acted(fault));
        }
        self.coverage.syncs += counts.syncs;
        self.coverage.syncs_slowed += counts.slowed;
        self.coverage.syncs_failed += counts.failed;
        self.coverage.writes_refused += counts.refused;
        for trouble in &machine.troubles {
            let times = match trouble.what {
                DiskTrouble::Slow(_) => counts.slowed,
                DiskTrouble::FailSync => counts.failed,
                DiskTrouble::IgnoreSync => counts.ignored,
                DiskTrouble::Full => counts.refused,
            };
            (0..times).for_each(|_| self.injector.acted(trouble.fault));
            if trouble.what == DiskTrouble::IgnoreSync && times > 0 {
                machine.sync_ignored_by = Some(trouble.fault);
            }
        }
    }

    #[cold]
    #[inline(never)]
    pub(in crate::world) fn crash_storage(&mut self, node: NodeId, keep: DiskAfterCrash) {
        self.update_storage(node);
        match self.nodes().storage(node).map_or(Ok(Vec::new()), |storage| storage.disconnect()) {
            Ok(others) => others.into_iter().for_each(|other| self.wake_processes(other)),
            Err(why) => return self.abort(Abort::CannotSimulate, format!("{} {node}: {why}", Abort::CannotSimulate)),
        }
        let now = self.machines[node.index()].clock.read_monotonic(self.now);
        let loses_power = !matches!(keep, DiskAfterCrash::Nothing | DiskAfterCrash::Share(Ppm::ONE, _));
        let result = self.nodes().storage(node).filter(|_| loses_power).map(|disk| disk.lose_power(keep, now));
        if let Some(Ok(PowerLoss { unreached: Some(_), .. })) = &result {
            let reason =
                self.with_node_names(&format!("a power loss of {node} could not undo all its unsynced writes"));
            let remedy = "the warning on stderr names the files";
            Remark::new(RemarkClass::Gap, "unreached-files", &reason, remedy).add_to(&mut self.coverage);
        }
        let loss = match result {
            Some(Ok(loss)) if loss.count > 0 => loss,
            Some(Err(why)) => {
                return self.abort(Abort::CannotSimulate, format!("{} {node}: {why}", Abort::CannotSimulate));
            }
            _ => return,
        };
        self.coverage.records_lost += loss.count as u64;
        self.coverage.records_torn += u64::from(loss.torn);
        if let Some(fault) = self.machines[node.index()].sync_ignored_by.filter(|_| loss.promised > 0) {
            self.machines[node.index()].disk_loss = DiskLoss::Unnoticed;
            self.note_loss(node, fault, LossCause::IgnoredSyncs(loss.promised));
        }
        self.show_effect(|| LossEffect { loses: node, unsynced: loss.operations.clone(), durable: 0, torn: loss.torn });
        let help = self.hosted_mut().settings.synced_startup_help;
        let (now, lines) = (self.now, describe(&self.with_node_names(&node.to_string()), self.now, &loss, help));
        let losses = &mut self.hosted_mut().power_losses;
        if loss.from_startup > 0 {
            losses.first_in_startup.get_or_insert(now);
        }
        losses.all.push((now, lines));
    }

    /// Replaces the node ids in the simulator's own text by the names that reports use.
    pub(in crate::world) fn with_node_names(&self, text: &str) -> String {
        self.hosting().map(|hosting| hosting.node_names).unwrap_or_default().apply(text)
    }

    /// Adds the machines whose system calls were slowed to the story of a violation.
    pub(in crate::world) fn add_slowdowns(&self, violation: &mut Violation) {
        let describe = |node: NodeId| {
            // The nodes are gone after a panic.
            let factor = self.nodes.as_deref()?.storage(node)?.slowdown();
            (factor > 1).then(|| self.with_node_names(&format!("{} (up to {factor} times)", self.endpoint(node))))
        };
        let slowed: Vec<String> = NodeId::all(self.machines.len()).filter_map(describe).collect();
        if !slowed.is_empty() {
            violation
                .story
                .push(format!("the simulator slowed the system calls of busy machines: {}", slowed.join(", ")));
        }
    }

    /// Adds the file operations that were lost last before a violation to its story.
    pub(in crate::world) fn add_power_losses(&mut self, violation: &mut Violation) {
        let Some(PowerLosses { all: losses, first_in_startup }) = self.hosted.as_ref().map(|it| &it.power_losses)
        else {
            return;
        };
        let before = &losses[..losses.partition_point(|(at, _)| *at <= violation.at)];
        self.diagnosis.after_power_loss = !before.is_empty();
        self.diagnosis.after_startup_loss = first_in_startup.is_some_and(|at| at <= violation.at);
        let (earlier, shown) = before.split_at(before.len().saturating_sub(SHOWN_LOSSES));
        violation.story.extend(shown.iter().flat_map(|(_, lines)| lines).cloned());
        if !earlier.is_empty() {
            violation.story.push(format!("earlier power losses, listed in the trace: {}", earlier.len()));
        }
    }
}

fn describe(node: &str, at: Instant, loss: &PowerLoss, startup_help: &str) -> Vec<String> {
    let PowerLoss { model, operations, .. } = loss;
    let mut lines = vec![format!("a power loss of {node} at {at} undid these file operations ({model} model):")];
    lines.extend(operations.iter().take(SHOWN_OPERATIONS).map(|operation| format!("  {operation}")));
    lines.extend(and_more("  ", operations.len(), SHOWN_OPERATIONS).map(|more| more + ", listed in the trace"));
    if loss.from_startup > 0 {
        lines.push(format!("this includes writes of the start-up; {startup_help}"));
    }
    lines
}
