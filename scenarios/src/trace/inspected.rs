//! Repeats a run, to inspect the steps and the frames of its explanation.

use shaketable_reports::recording::Recording;
use shaketable_sim::base::rng::Seed;

use crate::debug::inspection::{Inspections, with_only_inspections};
use crate::execution::run_once::Subject;

/// Adds the changed fields of the steps, and the durable data of the frames. Returns the
/// inspections, unless they change the run. A page needs the durable data after each sync too.
pub(super) fn inspect(recording: &mut Recording, subject: Subject<'_>, seed: Seed, is_for_page: bool) -> Inspections {
    let mut inspections = recording.inspections();
    if is_for_page {
        recording.add_disk_inspections(&mut inspections);
    }
    if inspections.is_empty() {
        return inspections;
    }
    let mut lines = Vec::new();
    let mut keep = |line: &str| lines.push(line.to_owned());
    let run = with_only_inspections(inspections.clone(), || subject.run_traced(seed, &mut keep));
    // Starting a copy of a node runs the user's code, which may share state with the original.
    if recording.outcome.as_ref().is_none_or(|outcome| outcome.digest != format!("{:016x}", run.digest)) {
        return Inspections::new();
    }
    lines.iter().for_each(|line| recording.add_inspected(line));
    inspections
}
