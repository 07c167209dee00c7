//! Ends a sweep early, for `--for` and `--fail-fast`.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use shaketable_core::execution::parallel::threads;
use shaketable_core::guard;
use shaketable_core::guard::interrupt;
use shaketable_core::scenario::Expected;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::{Swept, Task, count};

use super::{Run, SeedArg};
use crate::output::progress::Progress;

pub(super) fn count_within(args: &Run, tasks: &[Task<'_>], cases: &mut Cases, progress: &mut Progress) -> Swept {
    let interrupt = interrupt::handle();
    if args.lasting.is_none() && !args.fail_fast {
        return count(tasks, threads(args.jobs), interrupt, cases, |done| progress.update(done));
    }
    let deadline = args.lasting.and_then(|lasting| guard::deadline(Duration::from_nanos(lasting.as_nanos())));
    let (mut parts, mut has_failed) = (Vec::new(), false);
    let mut last = None;
    // One file runs at a time, so that the first failure does not depend on the threads.
    let files = Vec::from_iter(tasks.chunk_by(|task, next| task.is_compared_with(next)));
    for (index, &rows) in files.iter().enumerate() {
        // Each gets an equal share of the remaining time, or the first would take all of it.
        let (now, remaining) = (Instant::now(), u32::try_from(files.len() - index).unwrap_or(u32::MAX));
        let end = deadline.map(|deadline| now + deadline.saturating_duration_since(now) / remaining);
        let is_over = || interrupt.load(Ordering::Relaxed) || end.is_some_and(|end| Instant::now() >= end);
        let stop = AtomicBool::new(is_over() || (args.fail_fast && has_failed));
        let mut swept = count(rows, threads(args.jobs), &stop, cases, |done| {
            stop.fetch_or(is_over(), Ordering::Relaxed);
            progress.update(done);
        });
        has_failed |= swept.done.failing > 0;
        if !interrupt.load(Ordering::Relaxed) {
            swept.done.left = 0;
            // Random seeds are a sample of any size, and a failure decides the result. Otherwise
            // the seeds that are left make it inconclusive.
            let is_complete = matches!(args.seeds, Some(SeedArg::Random(_))) || (args.fail_fast && has_failed);
            for (part, task) in swept.parts.iter_mut().zip(rows) {
                if is_complete && part.counts.ran > 0 && matches!(task.scenario.expect.verdict, Expected::Pass) {
                    part.terms.asked = part.counts.ran;
                }
            }
        }
        parts.extend(swept.parts);
        last = Some(swept.done);
    }
    Swept { parts, done: last.expect("a sweep has a scenario") }
}
