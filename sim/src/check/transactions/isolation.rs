//! The isolation levels that a user can select, by their names in Elle.

use super::anomaly::{Anomaly, Scope, Shape};
use super::level::Level;

/// An isolation level. A [`Report`](super::Report) covers every [`Level`]; the others are decided
/// one at a time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Isolation {
    /// A level of a report.
    Level(Level),
    /// Read uncommitted, with a version order that agrees with the order of each process.
    StrongSessionReadUncommitted,
    /// Read uncommitted, with a version order that agrees with real time.
    StrongReadUncommitted,
    /// Read committed, with dependencies that agree with the order of each process.
    StrongSessionReadCommitted,
    /// Read committed, with dependencies that agree with real time.
    StrongReadCommitted,
    /// Once a transaction has read a write of another, its later reads see all writes of that one
    /// (Bailis et al. 2013).
    MonotonicAtomicView,
    /// A transaction sees all writes of another, or none (Cerone, Bernardi, Gotsman 2015).
    ReadAtomic,
    /// Read atomic, and a transaction sees everything that the transactions it sees have seen (the
    /// same source).
    CausalCerone,
    /// The same, and a transaction sees the earlier ones of its process (Biswas, Enea 2019).
    Causal,
    /// PL-2+ (Adya 1999): read committed without G-single.
    ConsistentView,
    /// Consistent view, and a transaction sees its own writes (Cerone, Gotsman 2016).
    ParallelSnapshotIsolation,
}

use Isolation::{
    Causal, CausalCerone, ConsistentView, MonotonicAtomicView, ParallelSnapshotIsolation, ReadAtomic,
    StrongReadCommitted, StrongReadUncommitted, StrongSessionReadCommitted, StrongSessionReadUncommitted,
};

impl Isolation {
    /// Returns the level with this name, such as `read-atomic`.
    pub fn named(name: &str) -> Option<Isolation> {
        Some(match name {
            "strong-serializable" => Isolation::Level(Level::StrictSerializable),
            "conflict-serializable" => Isolation::Level(Level::Serializable),
            "strong-session-read-uncommitted" => StrongSessionReadUncommitted,
            "strong-read-uncommitted" => StrongReadUncommitted,
            "strong-session-read-committed" => StrongSessionReadCommitted,
            "strong-read-committed" => StrongReadCommitted,
            "monotonic-atomic-view" => MonotonicAtomicView,
            "read-atomic" => ReadAtomic,
            "causal-cerone" => CausalCerone,
            "causal" => Causal,
            "consistent-view" => ConsistentView,
            "parallel-snapshot-isolation" => ParallelSnapshotIsolation,
            _ => Isolation::Level(Level::ALL.into_iter().find(|level| level.name().split(' ').eq(name.split('-')))?),
        })
    }

    /// Returns the strongest [`Level`] that this implies.
    pub fn implied(self) -> Level {
        match self {
            Isolation::Level(level) => level,
            StrongSessionReadUncommitted | StrongReadUncommitted => Level::ReadUncommitted,
            _ => Level::ReadCommitted,
        }
    }

    /// Returns whether no history of this level has this anomaly.
    pub(super) fn forbids(self, anomaly: Anomaly) -> bool {
        let is_cycle = |widest: Scope, weakest: Shape| matches!(anomaly, Anomaly::Cycle(scope, shape) if scope <= widest && shape <= weakest);
        let is_skew = anomaly == Anomaly::LostUpdate || is_cycle(Scope::Data, Shape::GSingle);
        self.implied().forbids(anomaly)
            || match self {
                Isolation::Level(_) | MonotonicAtomicView => false,
                StrongSessionReadUncommitted => is_cycle(Scope::Session, Shape::G0),
                StrongReadUncommitted => is_cycle(Scope::RealTime, Shape::G0),
                StrongSessionReadCommitted => is_cycle(Scope::Session, Shape::G1c),
                StrongReadCommitted => is_cycle(Scope::RealTime, Shape::G1c),
                ReadAtomic | CausalCerone => anomaly == Anomaly::Internal,
                Causal => anomaly == Anomaly::Internal || is_cycle(Scope::Session, Shape::G1c),
                ConsistentView => is_skew,
                ParallelSnapshotIsolation => anomaly == Anomaly::Internal || is_skew,
            }
    }
}
