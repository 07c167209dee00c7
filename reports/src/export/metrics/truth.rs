//! What was really wrong in a run, and when: what alerts are held against.

use std::ops::Range;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Set;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_text::collect::CollectSorted;
use shaketable_text::recording::{Fate, LaneAt};

use super::Metrics;
use super::catalogue::{HAS_LEADER, IS_LEADER, SYNC_DURATION, UP};
use super::decimal::Decimal;
use super::measure::{nodes, value_at};

/// A sync is slow if it takes longer than this.
const SLOW: Span = Span::millis(500);

/// A condition of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Truth {
    /// No running node leads.
    NoLeader,
    /// A running node knows of no leader.
    LeaderlessNode,
    /// No more than half of the voting nodes run.
    NoQuorum,
    /// A node is down or paused.
    NodeDown,
    /// Clients have asked, and none has been answered since.
    Unserved,
    /// The latest sync of a running node was slow.
    SlowSync,
    /// It never holds.
    Never,
}

pub(super) const TRUTHS: [(&str, Truth); 7] = [
    ("no-leader", Truth::NoLeader),
    ("leaderless-node", Truth::LeaderlessNode),
    ("no-quorum", Truth::NoQuorum),
    ("node-down", Truth::NodeDown),
    ("unserved", Truth::Unserved),
    ("slow-sync", Truth::SlowSync),
    ("never", Truth::Never),
];

impl Metrics<'_> {
    /// When a condition held, in the order of the beginnings. One that is about single nodes has
    /// spans for each, which may overlap. What never ended lasts until [`Instant::MAX`].
    ///
    /// # Errors
    /// If the run does not show what the condition is about.
    pub(super) fn spans(&self, truth: Truth, interval: Span) -> Result<Vec<Range<Instant>>, String> {
        let (metric, missing) = match truth {
            Truth::NoLeader => {
                (IS_LEADER, "no node in this run is a leader or follower: report the role in `Node::observe`")
            }
            Truth::LeaderlessNode => {
                (HAS_LEADER, "no node in this run reports its leader: report it in `Node::observe`")
            }
            Truth::SlowSync => (SYNC_DURATION, "syncs take no time in this run: set `sync` under `[disk]`"),
            _ => (UP, "this run has no nodes"),
        };
        if self.measured.series(metric).next().is_none() {
            return Err(missing.to_owned());
        }
        let series = self.measured.series(metric).chain(self.measured.series(UP)).map(|(_, points)| points);
        let changes: Set<Instant> =
            series.chain(self.measured.votes.values()).flatten().map(|(at, _)| *at).collect_set();
        let all = || nodes(self.recording).filter(|node| !self.is_application(Some(*node)));
        let shown = |node, at| value_at(self.measured.of_node(metric, node), at).filter(|_| self.is_up(node, at));
        let of_cluster = |holds: &dyn Fn(Instant) -> bool| spans(changes.iter().map(|at| (*at, holds(*at))));
        let of_each = |holds: &dyn Fn(LaneAt, Instant) -> bool| {
            all().flat_map(|node| of_cluster(&|at| holds(node, at))).collect()
        };
        let mut spans: Vec<Range<Instant>> = match truth {
            Truth::NoLeader => of_cluster(&|at| all().all(|node| shown(node, at) != Some(Decimal::ONE))),
            Truth::LeaderlessNode => of_each(&|node, at| shown(node, at) == Some(Decimal(0))),
            Truth::NoQuorum => of_cluster(&|at| !self.has_quorum(at)),
            Truth::NodeDown => of_each(&|node, at| !self.is_up(node, at)),
            Truth::SlowSync => of_each(&|node, at| shown(node, at) > Some(Decimal::seconds(SLOW))),
            Truth::Unserved => self.unserved(interval),
            Truth::Never => Vec::new(),
        };
        spans.compact_sort_by_key(|span| span.start);
        Ok(spans)
    }

    fn has_quorum(&self, at: Instant) -> bool {
        let votes =
            |node: &LaneAt| self.measured.votes.get(node).and_then(|votes| value_at(votes, at)) != Some(Decimal(0));
        let voters = || nodes(self.recording).filter(votes);
        2 * voters().filter(|node| self.is_up(*node, at)).count() > voters().count()
    }

    /// Every operation takes some time, so only waits of an interval or more count.
    fn unserved(&self, interval: Span) -> Vec<Range<Instant>> {
        // Of one event, the end of an operation comes before the beginning of the next.
        let mut steps = Vec::new();
        for operation in &self.recording.operations {
            steps.push((operation.from, 1, false));
            steps.extend(operation.to.map(|to| (to, -1, operation.fate == Fate::Ok)));
        }
        steps.compact_sort();
        let (mut waiting, mut states) = (0, Vec::new());
        for (place, step, answered) in steps {
            let at = self.recording.event(place).at;
            waiting += step;
            states.extend(answered.then_some((at, false)));
            states.extend((waiting > 0).then_some((at, true)));
        }
        let mut spans = spans(states.into_iter());
        spans.retain(|span| span.end.min(self.end()).since(span.start) >= interval);
        spans
    }
}

/// The spans in which something holds, given whether it does from each of some instants on.
fn spans(states: impl Iterator<Item = (Instant, bool)>) -> Vec<Range<Instant>> {
    let (mut spans, mut since) = (Vec::new(), None);
    for (at, holds) in states.chain([(Instant::MAX, false)]) {
        if holds {
            since.get_or_insert(at);
        } else {
            spans.extend(since.take().map(|since| since..at));
        }
    }
    spans
}
