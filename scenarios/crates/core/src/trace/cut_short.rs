//! Traces of runs that run away or exceed a limit.

use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Indecision, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use crate::execution::reproduce::from_seed;
use crate::execution::run_once::Subject;
use crate::trace::traced_run::Source;

/// The trace of a message storm ends when this many events are pending. The rest would take
/// gigabytes, and shows nothing new.
const MAX_PENDING: u64 = 10_000;

impl Source<'_> {
    /// Executes the run without a trace, so that the guard restarts the command before it has
    /// printed anything. Limits a message storm to its beginning. Returns the run, if it is one
    /// of a protocol.
    ///
    /// # Errors
    /// If the run runs away or exceeds a limit: a warning. It can still be traced.
    pub fn rehearse(&mut self) -> Result<Option<Run<AnyService>>, String> {
        let Source::Run(scenario, side, seed) = self else { return Ok(None) };
        if !scenario.runtime.is_guarded() {
            return Ok(None);
        }
        let run = Subject { scenario, side: *side }.execute(*seed);
        let why = match run.verdict.clone() {
            Verdict::Inconclusive(Indecision { why, abort: Some(Abort::PendingLimit), .. })
                if scenario.plan.limits.pending > MAX_PENDING =>
            {
                scenario.plan.limits.pending = MAX_PENDING;
                format!("{why}; the trace ends when {MAX_PENDING} events are pending")
            }
            Verdict::Inconclusive(Indecision { why, abort: Some(abort), .. }) if abort.exceeds_limits() => why,
            Verdict::Violation(violation) if violation.check == CheckKind::Runaway => {
                violation.story.into_iter().next().unwrap_or_default()
            }
            _ => return Ok(Some(run)),
        };
        Err(format!("warning: {why}\nreproduce: {}\n", from_seed(&scenario.path, scenario.strategy, *side, seed.0)))
    }
}
