//! Records as much of a run as a format of `shaketable trace` shows.

use shaketable_core::execution::run_once::Subject;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::trace::traced_run::{self, Keep, Source, TracedRun, outline};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use super::{Shape, Trace};

/// The first attempt records this many events for each one that a diagram can take, because most
/// may be routine. Each further attempt multiplies them by the same.
const GROWTH: u64 = 3;

/// The part of a run that was recorded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Whole,
    /// It has more events than the format can take.
    Beginning,
}

/// Records a run, of which an untraced `rehearsal` may be known.
///
/// # Errors
/// If a file cannot be read, or has a mistake.
pub(super) fn record(
    source: &Source<'_>,
    rehearsal: Option<Run<AnyService>>,
    args: &Trace,
    tables: &Tables,
) -> Result<(TracedRun, Part), String> {
    let may_fail = rehearsal.as_ref().is_none_or(|run| matches!(run.verdict, Verdict::Violation(_)));
    if let (Source::Run(scenario, side, _), Some(run)) = (source, rehearsal) {
        let subject = Subject { scenario, side: *side };
        if let Some(recording) = outline(subject, &run, may_fail) {
            return Ok((TracedRun { recording, reproduce: String::new(), properties: Vec::new() }, Part::Whole));
        }
        if let Some(beginning) = beginning(subject, &run, args, tables) {
            return Ok((beginning, Part::Beginning));
        }
    }
    let keep = match args.format {
        _ if args.requests => Keep::AS_TRACED,
        Shape::Page if may_fail => Keep::AS_TRACED,
        Shape::Page => Keep::AS_TRACED.without_violation(),
        // These choose their events by the explanation of the violation.
        Shape::Lanes | Shape::Mermaid | Shape::Dot | Shape::Shiviz if may_fail => Keep::ALL,
        _ => Keep::EVENTS,
    };
    Ok((source.record(keep, tables)?, Part::Whole))
}

/// Records the beginning of a passing run, if the format cannot even take that.
fn beginning(subject: Subject<'_>, run: &Run<AnyService>, args: &Trace, tables: &Tables) -> Option<TracedRun> {
    let limit = args.format.limit().filter(|_| run.verdict == Verdict::Pass && args.filter.is_everything())?;
    let mut scenario = subject.scenario.clone();
    scenario.plan.limits.events = GROWTH * limit.most_events() as u64;
    // Near the end, recording all of the run costs little more, and counts its events.
    while scenario.plan.limits.events * GROWTH < run.coverage.events {
        let traced = traced_run::record(Subject { scenario: &scenario, ..subject }, run.seed, Keep::EVENTS, tables);
        let shown = traced.recording.events.iter().filter(|event| args.filter.routine || !event.routine);
        if shown.count() > limit.most_events() {
            // The early end must not look like a violation.
            return Some(traced).filter(|traced| traced.recording.violation().is_none());
        }
        scenario.plan.limits.events *= GROWTH;
    }
    None
}
