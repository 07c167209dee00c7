//! The service that the clients of a run received, and the bounds that a scenario sets on it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::history::{History, Outcome};
use crate::param::Value;
use crate::plan::Plan;
use crate::plan::safeguards::{MAX_LATENCY, MAX_OUTAGE};
use crate::run::Violation;
use crate::sort::CompactSort;
use crate::spec::Spec;
use crate::time::{Instant, Span};

/// The names of the latency percentiles, with their percentages.
pub const PERCENTILES: [(&str, usize); 4] = [("p50", 50), ("p90", 90), ("p99", 99), ("max", 100)];

/// The operations that an outage affects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Affected {
    All,
    Writes,
    Reads,
}

/// A period in which clients kept waiting for reads, for writes or for both, and none succeeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Outage {
    start: Instant,
    /// How long it lasted.
    pub duration: Span,
    affects: Affected,
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = match self.affects {
            Affected::All => "operation",
            Affected::Writes => "write",
            Affected::Reads => "read",
        };
        write!(f, "no {noun} succeeded for {}, from {}", brief(self.duration), brief(self.start.since(Instant::ZERO)))
    }
}

/// Rounds a span up to milliseconds, or to microseconds if it is shorter than ten of them.
pub fn brief(span: Span) -> Span {
    let unit = if span < Span::millis(10) { 1_000 } else { 1_000_000 };
    Span::nanos(span.as_nanos().div_ceil(unit).saturating_mul(unit))
}

/// The number of operations of one class.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Successes {
    /// All that were invoked.
    pub invoked: u64,
    /// Those that returned a result.
    pub succeeded: u64,
}

/// The figures of one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Availability {
    /// The operations that change nothing.
    pub reads: Successes,
    /// All others.
    pub writes: Successes,
    /// The [`PERCENTILES`] of the successful operations, if there are any.
    pub latency: Option<[Span; 4]>,
    /// `None` if no client has waited.
    pub longest_outage: Option<Outage>,
}

/// The period in which a client waited for an operation.
#[derive(Clone, Copy)]
struct Wait {
    start: Instant,
    end: Instant,
    is_read: bool,
    has_succeeded: bool,
}

/// The operations of a run, in the order of their invocation.
pub struct Waits {
    all: Vec<Wait>,
    /// A client that asks again within this time after a failure is still waiting for service.
    pause: Span,
}

impl Waits {
    /// Takes the history of a run that has ended at `end`.
    pub fn of<S: Spec>(history: &History<S>, plan: &Plan, end: Instant) -> Waits {
        // A history has no time of a failure. The client's deadline and next operation bound it.
        let mut next = Vec::new();
        let mut all = Vec::with_capacity(history.len());
        for operation in history.iter().rev() {
            let (client, start) = (operation.id.client.index(), operation.invoked.at);
            if next.len() <= client {
                next.resize(client + 1, end);
            }
            let following = std::mem::replace(&mut next[client], start);
            let (end, has_succeeded) = match &operation.outcome {
                Outcome::Ok { returned, .. } => (returned.at, true),
                // The first rejection has ended it. `pause` covers the time that this took.
                Outcome::Failed if plan.clients.gives_up_on_rejection() => (start + Span::nanos(1), false),
                _ => (following.min(start + plan.clients.give_up), false),
            };
            all.push(Wait { start, end, is_read: S::is_read(&operation.op), has_succeeded });
        }
        all.reverse();
        Waits { all, pause: plan.clients.timeout + plan.clients.pause.longest() }
    }

    /// Returns the longest outage. Among equal ones, that of all operations comes first.
    pub fn longest_outage(&self) -> Option<Outage> {
        // The lowest bit has the class, so that plain numbers are sorted, and only once.
        let successes = self.all.iter().filter(|wait| wait.has_succeeded);
        let mut returns: Vec<u64> = successes.map(|wait| wait.end.as_nanos() << 1 | u64::from(wait.is_read)).collect();
        returns.sort_unstable();
        let mut longest = Outage { start: Instant::ZERO, duration: Span::ZERO, affects: Affected::All };
        for (affects, other) in [(Affected::All, None), (Affected::Writes, Some(true)), (Affected::Reads, Some(false))]
        {
            let mut waits = self.all.iter().filter(|wait| Some(wait.is_read) != other).peekable();
            let returns =
                returns.iter().filter(|code| Some(**code & 1 == 1) != other).map(|code| Instant::nanos(code >> 1));
            // Clients have waited without a success from `start` to `waited`.
            let (mut start, mut waited) = (Instant::ZERO, Instant::ZERO);
            for success in returns.chain([Instant::MAX]) {
                loop {
                    let duration = waited.min(success).since(start);
                    if duration > longest.duration {
                        longest = Outage { start, duration, affects };
                    }
                    let Some(wait) = waits.next_if(|wait| wait.start < success) else { break };
                    if waited <= start || wait.start > waited + self.pause {
                        start = wait.start;
                    }
                    waited = waited.max(wait.end);
                }
                start = success;
            }
        }
        (longest.duration > Span::ZERO).then_some(longest)
    }

    /// Returns the operations at the [`PERCENTILES`], by the nearest rank.
    fn percentiles(&self) -> Option<[Wait; 4]> {
        let mut successes: Vec<Wait> = self.all.iter().copied().filter(|wait| wait.has_succeeded).collect();
        successes.compact_sort_by_key(|wait| wait.end.since(wait.start));
        let count = successes.len();
        (count > 0).then(|| PERCENTILES.map(|(_, percent)| successes[(count * percent).div_ceil(100) - 1]))
    }

    /// Returns all figures.
    pub fn availability(&self) -> Availability {
        let [reads, writes] = [true, false].map(|is_read| {
            let class = self.all.iter().filter(|wait| wait.is_read == is_read);
            Successes {
                invoked: class.clone().count() as u64,
                succeeded: class.filter(|wait| wait.has_succeeded).count() as u64,
            }
        });
        let latency = self.percentiles().map(|waits| waits.map(|wait| wait.end.since(wait.start)));
        Availability { reads, writes, latency, longest_outage: self.longest_outage() }
    }

    /// Returns the violation of a bound in `[expect]`, if there is one.
    pub(crate) fn check(&self, plan: &Plan, end: Instant) -> Option<Violation> {
        if let Some(&Value::Span(bound)) = plan.clients.mix.get(MAX_OUTAGE.stored)
            && let Some(outage) = self.longest_outage().filter(|outage| outage.duration > bound)
        {
            let story = format!("{outage}; `{}` in [expect] allows {bound}", MAX_OUTAGE.name);
            return Some(Violation::new("liveness", "outage", outage.start + outage.duration, vec![story]));
        }
        let Value::Table(bounds) = plan.clients.mix.get(MAX_LATENCY.stored)? else { return None };
        PERCENTILES.into_iter().zip(self.percentiles()?).find_map(|((name, _), wait)| {
            let (&Value::Span(bound), latency) = (bounds.get(name)?, wait.end.since(wait.start)) else { return None };
            let story = vec![
                format!("the {name} latency is {}; `{}` in [expect] allows {bound}", brief(latency), MAX_LATENCY.name),
                format!("an operation with that latency was invoked at {}", wait.start),
            ];
            (latency > bound).then(|| Violation::new("liveness", "latency", end, story))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Seed;

    fn waits(all: &[(u64, u64, bool, bool)], pause: u64) -> Waits {
        let wait = |&(start, end, is_read, has_succeeded)| Wait {
            start: Instant::nanos(start),
            end: Instant::nanos(end),
            is_read,
            has_succeeded,
        };
        Waits { all: all.iter().map(wait).collect(), pause: Span::nanos(pause) }
    }

    #[test]
    fn the_longest_outage_is_that_of_a_count_of_ticks() {
        let mut rng = Seed(0).stream("waits");
        for _ in 0..2_000 {
            let mut wait = |_| {
                let start = rng.below(20);
                (start, start + rng.between(1, 9), rng.below(2) == 0, rng.below(2) == 0)
            };
            let mut all: Vec<_> = (0..6).map(&mut wait).collect();
            all.compact_sort();
            let mut expected = 0;
            for other in [None, Some(true), Some(false)] {
                let (class, mut length) = (all.iter().filter(|wait| Some(wait.2) != other), 0);
                for tick in 0..30 {
                    length *= u64::from(!class.clone().any(|wait| wait.3 && wait.1 == tick));
                    length = if class.clone().any(|wait| (wait.0..wait.1).contains(&tick)) { length + 1 } else { 0 };
                    expected = expected.max(length);
                }
            }
            assert_eq!(
                waits(&all, 0).longest_outage().map(|outage| outage.duration.as_nanos()),
                Some(expected),
                "{all:?}"
            );
        }
    }

    #[test]
    fn a_pause_after_a_failure_does_not_end_an_outage_but_idle_time_does() {
        let all = [(0, 1, false, true), (2, 10, false, false), (12, 20, false, true)];
        assert_eq!([1, 2].map(|pause| waits(&all, pause).longest_outage().unwrap().duration.as_nanos()), [8, 18]);
        assert_eq!(waits(&[], 1).availability().longest_outage, None);
    }

    #[test]
    fn percentiles_are_those_of_the_successful_operations() {
        let all = Vec::from_iter((1..=210).map(|end| (0, end, end % 3 == 0, end <= 200)));
        let figures = waits(&all, 0).availability();
        assert_eq!(figures.latency, Some([100, 180, 198, 200].map(Span::nanos)));
        assert_eq!(figures.reads, Successes { invoked: 70, succeeded: 66 });
    }
}
