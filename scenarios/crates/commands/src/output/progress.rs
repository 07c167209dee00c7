//! Shows the progress of a sweep on stderr. Its wall clock decides only what is shown.

use std::io::{self, IsTerminal};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use clap::ValueEnum;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use shaketable_core::output::heartbeat::Heartbeat;
use shaketable_core::output::terminal::tell;
use shaketable_core::sweep::Done;
use shaketable_text::{counted, grouped};

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub enum Show {
    /// Draw a bar on a terminal, and print lines elsewhere
    Auto,
    /// Always draw a bar
    Bar,
    /// Print a line about every ten seconds
    Counter,
    /// Show no progress
    None,
}

impl Show {
    /// Starts the heartbeat of a command, unless the user wants no progress.
    pub fn heartbeat(self, quiet: bool, status: &str) -> Option<Heartbeat> {
        (!quiet && self != Show::None).then(|| Heartbeat::start(status, self != Show::Counter))?
    }
}

/// Prints a text if it has not been dropped after some time.
pub(crate) struct Reminder {
    _sender: mpsc::Sender<()>,
}

impl Reminder {
    pub(crate) fn after(delay: Duration, text: &'static str) -> Reminder {
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || {
            if receiver.recv_timeout(delay) == Err(RecvTimeoutError::Timeout) {
                tell(text);
            }
        });
        Reminder { _sender: sender }
    }
}

/// Time between two lines of the counter.
pub(crate) const PAUSE: Duration = Duration::from_secs(10);

/// Shows the progress of a sweep.
pub(crate) enum Progress {
    /// No progress.
    None,
    /// A progress bar.
    Bar(ProgressBar),
    /// A line now and then.
    Counter {
        /// When the sweep began.
        began: Instant,
        /// When the last line was written.
        told: Instant,
    },
}

impl Progress {
    /// Creates the progress display for `--progress` and `--quiet`.
    pub(crate) fn new(show: Show, quiet: bool) -> Progress {
        match show {
            _ if quiet => Progress::None,
            Show::None => Progress::None,
            Show::Bar => Progress::bar(),
            Show::Auto if io::stderr().is_terminal() => Progress::bar(),
            Show::Auto | Show::Counter => {
                let now = Instant::now();
                Progress::Counter { began: now, told: now }
            }
        }
    }

    /// Creates one for work with an unknown end. It shows only the texts that
    /// [`say`](Progress::say) gets.
    pub(crate) fn lines(show: Show, quiet: bool) -> Progress {
        let progress = Progress::new(show, quiet);
        if let Progress::Bar(bar) = &progress {
            bar.set_style(ProgressStyle::with_template("{spinner} {wide_msg}").expect("the template is well formed"));
        }
        progress
    }

    fn bar() -> Progress {
        let bar = ProgressBar::with_draw_target(Some(0), ProgressDrawTarget::stderr_with_hz(8));
        let template = "{bar:16} {wide_msg}";
        Progress::Bar(bar.with_style(ProgressStyle::with_template(template).expect("the template is well formed")))
    }

    /// Announces the work.
    pub(crate) fn begin(&self, text: &str) {
        if !matches!(self, Progress::None) {
            tell(text);
        }
    }

    /// Updates the display after a seed.
    pub(crate) fn update(&mut self, done: Done) {
        // After the last seed, the report follows at once.
        if let Some(failure) = done.first_failure.as_ref().filter(|_| done.left > 0 && !matches!(self, Progress::None))
        {
            self.tell(failure);
        }
        match self {
            Progress::None => {}
            Progress::Bar(bar) => {
                bar.set_length(done.work.0.saturating_add(done.work.1));
                bar.set_position(done.work.0);
                bar.set_message(outlook(&done, bar.elapsed()));
            }
            Progress::Counter { began, told } => {
                if told.elapsed() >= PAUSE {
                    *told = Instant::now();
                    tell(&format!("{}\n", outlook(&done, began.elapsed())));
                }
            }
        }
    }

    /// Shows this text about the progress. `line` gets the elapsed time.
    pub(crate) fn say(&mut self, line: impl FnOnce(Duration) -> String) {
        match self {
            Progress::None => {}
            Progress::Bar(bar) => {
                bar.tick();
                bar.set_message(line(bar.elapsed()));
            }
            Progress::Counter { began, told } => {
                if told.elapsed() >= PAUSE {
                    *told = Instant::now();
                    tell(&format!("{}\n", line(began.elapsed())));
                }
            }
        }
    }

    /// Prints a message that stays above the display.
    pub(crate) fn tell(&self, text: &str) {
        match self {
            Progress::Bar(bar) => bar.suspend(|| tell(text)),
            Progress::None | Progress::Counter { .. } => tell(text),
        }
    }

    /// Ends the display.
    pub(crate) fn finish(self) {
        if let Progress::Bar(bar) = self {
            bar.finish_and_clear();
        }
    }
}

fn line(done: &Done, elapsed: Duration) -> String {
    let all = done.seeds.saturating_add(done.left);
    format!("{} of {} seeds, {}", grouped(done.seeds), grouped(all), speed(done, elapsed))
}

/// Describes the progress, with the remaining time once it can be estimated.
fn outlook(done: &Done, elapsed: Duration) -> String {
    match elapsed.as_secs() {
        0..3 => line(done, elapsed),
        _ => format!("{}, about {} left", line(done, elapsed), left(done, elapsed)),
    }
}

/// Estimates the remaining time, in words.
fn left(done: &Done, elapsed: Duration) -> String {
    let (gone, left) = done.work;
    let seconds = elapsed.as_secs().saturating_mul(left) / gone.max(1);
    if seconds < 90 { format!("{seconds}s") } else { format!("{} min", seconds.div_ceil(60)) }
}

/// Returns the speed, and the number of failing scenarios if there are any.
fn speed(done: &Done, elapsed: Duration) -> String {
    let rate = u128::from(done.seeds) * 1_000 / elapsed.as_millis().max(1);
    let rate = format!("{} per second", grouped(u64::try_from(rate).unwrap_or(u64::MAX)));
    match done.failing {
        0 => rate,
        more => format!("{rate}, {} failing", counted(more as u64, "scenario")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counter_says_how_far_how_fast_and_what_fails() {
        let done = Done { seeds: 1_200, left: 800, failing: 0, first_failure: None, work: (100, 900) };
        assert_eq!(line(&done, Duration::from_secs(10)), "1,200 of 2,000 seeds, 120 per second");
        let failing = Done { failing: 2, ..done.clone() };
        assert_eq!(line(&failing, Duration::ZERO), "1,200 of 2,000 seeds, 1,200,000 per second, 2 scenarios failing");
        // A tenth of the work is done, although more than half of the seeds are.
        assert_eq!([5, 60].map(|gone| left(&done, Duration::from_secs(gone))), ["45s".to_owned(), "9 min".to_owned()]);
    }
}
