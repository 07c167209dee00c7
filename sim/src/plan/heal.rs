//! The end of the faults, and the time for recovery: `[heal]`.

use super::{Plan, stated};
use crate::base::time::{Instant, Ppm, Span};
use crate::faults::{PlannedFault, Start};
use crate::param::{Args, DefaultValue, Param, Shape, Value};

/// From this loss rate on, most round trips fail.
const HEAVY_LOSS: Ppm = Ppm::percent(30);

/// `[heal]`.
pub static HEAL: &[Param] = &[
    Param {
        name: "at",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "the time at which all faults end, except permanent ones. The default is 60% of the duration, or later \
            if a stated fault lasts longer",
    },
    Param {
        name: "within",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "the recovery bound: the longest time that a client or a lagging node may wait after the heal. For a \
            Rust protocol, the default is 60s, or ten of its timeouts if that is longer. Programs other than \
            Maelstrom nodes get at least 3min",
    },
    Param {
        name: "extend-to",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "a recovery bound that replaces `within`. With this key, `within` is only the time after which the \
            cluster is first checked for its recovery",
    },
    Param {
        name: "restore-quorum",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "whether the heal also ends permanent faults, beginning with the latest, until the healthy nodes are a \
            quorum. By default, a `[heal]` does so only for generated faults, and only if the file states no \
            permanent fault itself",
    },
    Param {
        name: "finish-faults",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "whether a heal at the end of the duration lets faults last as stated, for as long as a request or a \
            failover that began before it is unfinished. A delay or a limit of capacity from time 0 then stays until \
            those requests have ended. This is the default only for a file without `[heal]`",
    },
];

/// The end of the faults. Create one with [`Heal::new`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Heal {
    /// When all faults end, except permanent ones.
    pub at: Instant,
    /// How long the cluster then has to serve every client and to catch up.
    pub within: Span,
    /// How long after the heal a run waits for recovery, if that differs from `within`.
    pub extend_to: Option<Span>,
}

impl Heal {
    /// Creates a heal after which the cluster must recover `within` this time.
    pub const fn new(at: Instant, within: Span) -> Heal {
        Heal { at, within, extend_to: None }
    }

    /// Reads the values of [`HEAL`].
    pub fn from_args(args: &Args) -> Heal {
        Heal {
            at: Instant::ZERO + args.span("at"),
            within: args.span("within"),
            extend_to: args.get("extend-to").map(|_| args.span("extend-to")),
        }
    }
}

impl Plan {
    /// Returns the values of [`HEAL`], if the plan has a heal.
    #[doc(hidden)]
    pub fn heal_args(&self, is_hosted: bool) -> Option<Args> {
        let Heal { at, within, extend_to } = self.heal?;
        let bound = extend_to.and(self.recovery_bound(is_hosted));
        // A stated `within` must not exceed the bound. It defaults to the rest of the run.
        let omits_within = bound.is_some_and(|bound| bound < within) && at + within == Instant::ZERO + self.duration;
        let quorum_matters = !self.restores_quorum || self.faults.iter().any(|fault| fault.permanent);
        Some(stated([
            ("at", Some(Value::Span(at.since(Instant::ZERO)))),
            ("within", (!omits_within).then_some(Value::Span(within))),
            ("restore-quorum", quorum_matters.then_some(Value::Flag(self.restores_quorum))),
            ("finish-faults", (self.finishes_faults && self.heals_at_end()).then_some(Value::Flag(true))),
            ("extend-to", bound.map(Value::Span)),
        ]))
    }

    /// Returns the time after the heal until which a run that has not recovered continues.
    #[doc(hidden)]
    pub fn extend_to(&self) -> Option<Span> {
        let heal = self.heal?;
        Some(heal.within.max(heal.extend_to?))
    }

    /// Sets or removes [`Heal::extend_to`], if the plan has a heal.
    #[doc(hidden)]
    pub fn set_extend_to(&mut self, bound: Option<Span>) {
        self.heal.iter_mut().for_each(|heal| heal.extend_to = bound);
    }

    /// Returns the longest wait after the heal. A Rust protocol's default can be shorter than the
    /// rest of the run, which `within` then holds.
    #[doc(hidden)]
    pub fn recovery_bound(&self, is_hosted: bool) -> Option<Span> {
        let heal = self.heal?;
        Some(if is_hosted { self.extend_to() } else { heal.extend_to }.unwrap_or(heal.within))
    }

    /// Returns whether the faults last for the whole duration, so that the recovery follows it.
    #[doc(hidden)]
    pub fn heals_at_end(&self) -> bool {
        self.heal.is_some_and(|heal| heal.at == Instant::ZERO + self.duration)
    }

    /// Returns whether a fault outlasts the heal. A distance does not count: it never ends.
    #[doc(hidden)]
    pub fn has_permanent_failure(&self) -> bool {
        self.faults.iter().any(|fault| fault.permanent && !is_distance(fault))
    }

    /// Returns whether the network itself loses so much that no recovery bound applies.
    #[doc(hidden)]
    pub fn is_too_lossy_to_recover(&self) -> bool {
        self.network.loss >= HEAVY_LOSS
    }

    /// Returns the usual time for a request, a sync and the response, without faults.
    #[doc(hidden)]
    pub fn typical_round_trip(&self) -> Span {
        self.network.delay.typical().times(2) + self.disk.sync.typical()
    }

    /// Returns the time in which a node sends this many copies of a value, with the lasting limits.
    #[doc(hidden)]
    pub fn replication_time(&self, copies: usize) -> Span {
        let size = self.clients.value_size.unwrap_or(0);
        let at_rate = |bytes: u64, rate: u64| Span::nanos(bytes.saturating_mul(1_000_000_000) / rate.max(1));
        let of_faults = self.faults.iter().filter(|fault| fault.permanent).map(|fault| match fault.kind.name {
            "narrow-link" => at_rate(size, fault.args.count("rate")),
            "slow-processor" => Span::nanos(fault.args.span("kilobyte").as_nanos().saturating_mul(size) / 1_000),
            _ => Span::ZERO,
        });
        let of_interface = self.network.bandwidth.map(|rate| at_rate(size * copies as u64, rate));
        of_faults.chain(of_interface).max().unwrap_or_default()
    }

    /// Returns the longest delay that the environment adds to a link or a disk.
    pub(crate) fn longest_distance(&self) -> Span {
        let distances = self.faults.iter().filter(|fault| is_distance(fault));
        distances.map(|fault| fault.args.delay("by").longest()).max().unwrap_or_default()
    }

    /// Returns what distances can add to a request: round trips to a node, a leader and a quorum.
    pub(crate) fn travel_time(&self) -> Span {
        self.longest_distance().times(6)
    }

    /// Returns the longest time for a request over this distance, a sync and the response.
    pub(crate) fn round_trip(&self, distance: Span) -> Span {
        (self.network.delay.longest() + distance).times(2) + self.disk.sync.longest()
    }
}

/// For hosted nodes, and so in their cases, the earliest time of a fault is 1 ns.
fn is_distance(fault: &PlannedFault) -> bool {
    ["slow-link", "slow-disk"].contains(&fault.kind.name)
        && fault.permanent
        && matches!(fault.start, Start::At(at) if at <= Instant::nanos(1))
}
