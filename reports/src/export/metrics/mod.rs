//! The metrics of a run, as Prometheus would have scraped them in simulated time.
//!
//! They are derived from the trace alone, so every protocol has them. In reading order:
//!
//! - `catalogue`: which metrics there are. `measure`: what each event does to them.
//! - `names`: further names for them, such as those of etcd.
//! - `scrape`: their values at the times of scrapes. `exposition`: these as text.
//! - `truth`: what was really wrong, and when. `rule_test`: a test that holds alerts against that.

mod catalogue;
mod decimal;
mod exposition;
mod measure;
mod names;
mod rule_test;
mod scrape;
#[cfg(test)]
mod tests;
mod truth;

use shaketable_sim::base::time::{Instant, Span};
use shaketable_text::recording::{LaneAt, Recording};
use shaketable_text::text::grouped;

use measure::Measured;
pub use names::Names;
pub use rule_test::{Expectation, RuleTest, parse_duration};

/// Maximum number of scrapes of a run. A query of Prometheus returns hardly more points.
const SCRAPES: u64 = 10_000;

/// The metrics of a run.
pub struct Metrics<'r> {
    recording: &'r Recording,
    measured: Measured,
    /// The metrics under each of their names.
    families: Vec<names::Family>,
    /// Labels of all series.
    labels: Vec<(String, String)>,
    /// The nodes that are no part of the system whose names the metrics have.
    applications: Vec<LaneAt>,
}

impl<'r> Metrics<'r> {
    /// Measures a run.
    ///
    /// # Errors
    /// If an alias is taken, or is for a metric that there is not. All messages are for people.
    pub fn of(recording: &'r Recording, names: &Names) -> Result<Metrics<'r>, String> {
        let measured = Measured::of(recording);
        let families = names.families(&measured.metrics)?;
        let has_role = |node: &LaneAt| !measured.of_node(catalogue::IS_LEADER, *node).is_empty();
        let (members, others): (Vec<LaneAt>, Vec<LaneAt>) = measure::nodes(recording).partition(has_role);
        let applications = if names.of_members && !members.is_empty() { others } else { Vec::new() };
        Ok(Metrics { recording, measured, applications, families, labels: names.labels(&recording.about) })
    }

    /// The end of the run, or the last event of a trace that was cut off.
    pub fn end(&self) -> Instant {
        let last = self.recording.events.last().map(|event| event.at);
        last.max(self.recording.outcome.as_ref().map(|outcome| outcome.end)).unwrap_or_default()
    }

    /// A scrape interval that suits the run: the usual 15 s, or less if it gives under 40 scrapes.
    pub fn interval(&self) -> Span {
        let fits = |interval: &Span| Instant::ZERO + interval.times(39) <= self.end();
        [15_000, 5_000, 1_000, 100].map(Span::millis).into_iter().find(fits).unwrap_or(Span::millis(10))
    }

    /// The times of the scrapes, from zero on.
    fn times(&self, interval: Span) -> Result<Vec<Instant>, String> {
        // Prometheus keeps milliseconds, and may lose one when it reads a timestamp.
        if interval < Span::millis(10) || !interval.as_nanos().is_multiple_of(1_000_000) {
            return Err(format!("invalid interval {interval}: it must be a multiple of 1ms and at least 10ms"));
        }
        match self.end().as_nanos() / interval.as_nanos() {
            0 => Err(format!("the run ends at {}, within its first interval of {interval}", self.end())),
            last @ ..=SCRAPES => Ok((0..=last).map(|number| Instant::ZERO + interval.times(number)).collect()),
            last => Err(format!(
                "an interval of {interval} gives {} scrapes, but the maximum is {}: choose a longer one",
                grouped(last),
                grouped(SCRAPES)
            )),
        }
    }
}
