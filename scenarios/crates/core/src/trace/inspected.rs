//! Repeats a run, to inspect the steps and the frames of its explanation.

use shaketable_sim::base::rng::Seed;
use shaketable_sim::trace::Line;
use shaketable_text::recording::Recording;

use crate::debug::inspection::with_only_inspections;
use crate::execution::run_once::Subject;

/// Returns lines with the changed fields of the steps, and with the durable data of the frames.
/// There are none if the inspections change the run. A page needs the durable data after each sync
/// too.
pub(super) fn inspect(recording: &Recording, subject: Subject<'_>, seed: Seed, is_for_page: bool) -> Vec<Line> {
    let mut inspections = recording.inspections();
    if is_for_page {
        recording.add_disk_inspections(&mut inspections);
    }
    let mut lines = Vec::new();
    if inspections.is_empty() {
        return lines;
    }
    let run = with_only_inspections(inspections, || subject.run_with_lines(seed, &mut |line| lines.push(line.clone())));
    // Starting a copy of a node runs the user's code, which may share state with the original.
    if recording.outcome.as_ref().is_none_or(|outcome| outcome.digest != format!("{:016x}", run.digest)) {
        lines.clear();
    }
    lines
}
