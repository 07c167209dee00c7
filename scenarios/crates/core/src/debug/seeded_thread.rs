//! Moves each run to a thread with seeded entropy, together with its debugging aids.

use std::panic::{self, AssertUnwindSafe};
use std::sync::{Mutex, PoisonError, mpsc};

use shaketable_sim::base::rng::Seed;
use shaketable_sim::trace::{Line, LineSink};

use super::{breakpoint, inspection, logs, panics};
use crate::guard;
use crate::output::streams::Muted;

/// The number of trace lines by which a run may be ahead of their reader.
const BUFFERED_LINES: usize = 256;

/// What a thread has asked for, and what its runs have left for it.
struct Aids(panics::State, bool, Option<u64>, inspection::Wanted);

impl Aids {
    fn take() -> Aids {
        Aids(panics::take_state(), logs::take_request(), breakpoint::EVENT.take(), inspection::WANTED.take())
    }

    fn install(self) {
        panics::set_state(self.0);
        logs::WANTED.set(self.1);
        breakpoint::EVENT.set(self.2);
        inspection::WANTED.set(self.3);
    }
}

/// Calls `run` and discards its result, if it is the first run of its protocol with seeded entropy.
/// A static table that a run initializes takes keys from its thread, which changes the order of all
/// later hash tables of that run.
pub(crate) fn rehearse(protocol: &'static str, run: impl FnOnce()) {
    static REHEARSED: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    if !shaketable_entropy::is_interposed() {
        return;
    }
    // Other threads wait, or their runs could initialize the statics.
    let mut rehearsed = REHEARSED.lock().unwrap_or_else(PoisonError::into_inner);
    if !rehearsed.contains(&protocol) {
        rehearsed.push(protocol);
        let (aids, _muted) = (Aids::take(), Muted::if_shown_once());
        // The real run repeats any panic.
        let _ = panics::catch(run);
        aids.install();
    }
}

/// The sink stays on the calling thread, so that its hash tables do not change those of the run.
pub(super) fn isolate(seed: Seed, trace: Option<LineSink<'_>>, work: &mut dyn FnMut(Option<LineSink<'_>>)) {
    let (sender, lines) = mpsc::sync_channel::<Line>(BUFFERED_LINES);
    let (aids, is_traced) = (Aids::take(), trace.is_some());
    let run = move || {
        aids.install();
        // The reader is gone only if it has panicked.
        let mut forward = |line: &Line| drop(sender.send(line.clone()));
        let result = panic::catch_unwind(AssertUnwindSafe(|| work(is_traced.then_some(&mut forward))));
        (result, Aids::take())
    };
    let read = move || trace.into_iter().for_each(|sink| lines.iter().for_each(|line| sink(&line)));
    let (result, aids) = shaketable_entropy::run_seeded(seed, guard::STACK, run, read)
        .unwrap_or_else(|error| guard::cannot_start_thread(&error));
    aids.install();
    result.unwrap_or_else(|payload| panic::resume_unwind(payload));
}
