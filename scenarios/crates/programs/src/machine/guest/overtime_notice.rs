//! Tells the user what a run that has been prolonged is waiting for. It affects no result.

use std::cell::Cell;
use std::time::{Duration, Instant};

use shaketable_core::output::terminal::tell;

/// The real time before the first notice of a run. It doubles after each.
const FIRST_INTERVAL: Duration = Duration::from_secs(5);

/// The time of the next notice, and the interval that precedes it.
#[derive(Default)]
pub(super) struct Notice(Cell<Option<(Instant, Duration)>>);

impl Notice {
    pub(super) fn reset(&self) {
        self.0.take();
    }

    pub(super) fn print_if_due(&self, describe: &dyn Fn() -> String) {
        // A thread that holds machines cannot otherwise read the clock.
        shaketable_guest::unrestricted(&mut || {
            let now = Instant::now();
            match self.0.get() {
                None => self.0.set(Some((now + FIRST_INTERVAL, FIRST_INTERVAL))),
                Some((due, interval)) if due <= now => {
                    tell(&format!("{}\n", describe()));
                    self.0.set(Some((now + interval * 2, interval * 2)));
                }
                Some(_) => {}
            }
        });
    }
}
