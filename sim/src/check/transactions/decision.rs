//! Decides a single isolation level, without the searches that only other levels need.

use super::isolation::Isolation;
use super::level::Level;
use super::report::{Ambiguous, Evidence, Finding, Report, Verdict};
use super::visibility::{self, Visibility};
use super::{Analysis, orders};
use crate::check::linearizable::{Budget, Reason};

/// The result for one level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Decision {
    /// The history satisfies the level.
    Holds,
    /// It does not.
    Violated(Violation),
    /// No anomaly was found, but these keys are left out.
    LeftOut(Vec<Ambiguous>),
    /// No anomaly was found, but the history does not reveal the order of all versions.
    NothingFound,
    /// No anomaly was found before the budget ran out.
    Exhausted(Reason),
}

/// An anomaly with its evidence: a [`Finding`], or one that has no [`Anomaly`](super::Anomaly).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name in the literature.
    pub name: &'static str,
    /// A short description.
    pub gist: &'static str,
    /// The source of the definition.
    pub source: &'static str,
    /// The evidence.
    pub evidence: Evidence,
}

impl From<&Finding> for Violation {
    fn from(Finding { anomaly, evidence }: &Finding) -> Violation {
        Violation { name: anomaly.name(), gist: anomaly.gist(), source: anomaly.source(), evidence: evidence.clone() }
    }
}

impl Decision {
    /// Explains why a search ended with [`Decision::Exhausted`].
    pub fn describe_limit(reason: Reason) -> String {
        let limit = if reason == Reason::States { "state" } else { "memory" };
        format!("no anomaly was found, but the search for a version order reached its {limit} limit")
    }
}

impl Report {
    /// Returns the result for a level, with the reason if it is undecided.
    pub fn decision(&self, level: Level) -> Decision {
        match self.verdict(level) {
            Verdict::Holds => Decision::Holds,
            Verdict::Violated(finding) => Decision::Violated(finding.into()),
            Verdict::NothingFound if !self.left_out.is_empty() => Decision::LeftOut(self.left_out.clone()),
            Verdict::NothingFound => self.exhausted.map_or(Decision::NothingFound, Decision::Exhausted),
        }
    }
}

pub(super) fn decide(analysis: &Analysis<'_>, isolation: Isolation, budget: Budget) -> Decision {
    let search = |level| orders::decide(analysis, Some(level), budget, &mut |_| {}).decision(level);
    if let Isolation::Level(level) = isolation {
        return search(level);
    }
    let known = analysis.report(analysis.findings.clone(), &analysis.open);
    if let Some(finding) = known.findings().iter().find(|finding| isolation.forbids(finding.anomaly)) {
        return Decision::Violated(finding.into());
    }
    let (visibility, stronger) = match isolation {
        Isolation::MonotonicAtomicView => (Visibility::EarlierReads, Level::SnapshotIsolation),
        Isolation::ReadAtomic => (Visibility::Reads, Level::SnapshotIsolation),
        Isolation::CausalCerone => (Visibility::Causes, Level::SnapshotIsolation),
        Isolation::Causal => (Visibility::CausesAndSessions, Level::StrongSessionSnapshotIsolation),
        Isolation::ConsistentView | Isolation::ParallelSnapshotIsolation => {
            (Visibility::Dependencies, Level::SnapshotIsolation)
        }
        // These forbid only cycles of known dependencies.
        _ => return known.decision(isolation.implied()),
    };
    if known.verdict(stronger) == Verdict::Holds {
        return Decision::Holds;
    }
    match visibility::decide(analysis, visibility, budget) {
        violated @ Decision::Violated(_) => violated,
        _ if !known.left_out.is_empty() => Decision::LeftOut(known.left_out),
        Decision::Holds => Decision::Holds,
        _ if search(stronger) == Decision::Holds => Decision::Holds,
        undecided => undecided,
    }
}
