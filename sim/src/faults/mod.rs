//! Faults: how they are planned, resolved, injected and ended.
//!
//! 1. A scenario *plans* a fault: a kind, a target such as `leader`, and when (at a time,
//!    repeatedly, or when the cluster reaches some state).
//! 2. When it is due, the planner *resolves* it: it draws what is random and names the nodes.
//! 3. The result is an [`InjectedFault`]: absolute, recorded, and itself a planned fault that draws
//!    nothing. So a recording is a scenario.
//! 4. The world carries out its [`Action`], and reverts it when the fault ends. Faults may overlap;
//!    each ends by itself.
//!
//! A kind of fault is one file in `kinds` and one line in [`FAULTS`].
//!
//! Planning affects neither the digest nor the order of events. Triggers see the node states after
//! an event, and a fault that waits for a state is injected one nanosecond later.
//!
//! Events with the same timestamp are processed in this order:
//!
//! 1. Faults that end.
//! 2. The heal.
//! 3. Fault injections, in the order of the plan.
//! 4. On ordered links, the messages that the end of a hold or pause has released.
//! 5. All other events, in the order in which they were scheduled.
//! 6. The heal's deadline.

use std::fmt;

use crate::base::rng::{Delay, Stream};
use crate::base::time::{Instant, Ppm, Span};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Param, Shape};

mod action;
pub(crate) mod build;
pub mod hosted;
mod kinds;
mod lasting;
pub mod protocols;
mod settle;
mod show;
pub mod trigger;

pub use action::Action;
pub use kinds::FAULTS;
pub use settle::{MAX_DOWN, ends, links, nodes, settle, settle_node, settle_within_budget, whom};
use trigger::{ON_MESSAGE, Trigger, WHEN};

/// A kind of fault. Its `Debug` text is its name, because the addresses of its functions differ
/// from build to build.
pub struct FaultType {
    /// The name in scenario files: `crash`.
    pub name: &'static str,
    /// The effect of the fault, in a sentence.
    pub doc: &'static str,
    /// The keys of its table, besides those of [`SCHEDULE`].
    pub params: &'static [Param],
    /// Whether the fault is over at once, so that `for` makes no sense.
    pub instantaneous: bool,
    /// Resolves the parameters: names the targets and draws what is random. The result satisfies
    /// the same `params` and resolves to itself without drawing. Returns `None` if there is no
    /// target.
    pub resolve: fn(&Args, &ClusterView<'_>, &mut Stream) -> Option<Args>,
    /// Returns the action for resolved parameters.
    pub action: fn(&Args, &ClusterView<'_>) -> Action,
}

impl fmt::Debug for FaultType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// When a fault is injected: keys that every fault's table may have. No kind of fault may have a
/// parameter of the same name.
pub static SCHEDULE: &[Param] = &[
    Param {
        name: "at",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "inject the fault once, at this time after the start of the run",
    },
    Param {
        name: "every",
        shape: Shape::Delay,
        default: DefaultValue::Absent,
        doc: "inject the fault repeatedly, waiting this long (sampled from the range or distribution) before each \
            injection. With an exponential or lognormal distribution, an injection is skipped if the fault is still \
            active on the same target. An exponential mean is therefore the mean time to a failure",
    },
    Param {
        name: "when",
        shape: Shape::Table(WHEN),
        default: DefaultValue::Absent,
        doc: "inject the fault when all of these conditions hold; `times` defaults to 1",
    },
    Param {
        name: "after",
        shape: Shape::Text,
        default: DefaultValue::Absent,
        doc: "inject the fault when a node reaches this milestone, provided that any `when` conditions hold; `times` \
            defaults to 1",
    },
    Param {
        name: "on-message",
        shape: Shape::Table(ON_MESSAGE),
        default: DefaultValue::Absent,
        doc: "inject the fault when a matching message is sent or delivered while the `when` conditions hold; `times` \
             defaults to 1",
    },
    Param {
        name: "delay",
        shape: Shape::Spans,
        default: DefaultValue::Absent,
        doc: "the delay (sampled from the range) between the trigger (`when`, `after` or `on-message`) and the \
             injection",
    },
    Param {
        name: "for",
        shape: Shape::Delay,
        default: DefaultValue::Absent,
        doc: "the duration of the fault (sampled from the range or distribution); by default it lasts until the heal",
    },
    Param {
        name: "since",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "do not inject the fault before this time",
    },
    Param {
        name: "until",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "do not inject the fault after this time; the heal always ends all faults except permanent ones",
    },
    Param {
        name: "times",
        shape: Shape::Count(1, 1_000_000),
        default: DefaultValue::Absent,
        doc: "the maximum number of injections",
    },
    Param {
        name: "permanent",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "keep the fault active after the heal, unless `restore-quorum` in [heal] ends it",
    },
];

/// A fault as a scenario plans it.
#[derive(Clone, Debug)]
pub struct PlannedFault {
    /// The kind.
    pub kind: &'static FaultType,
    /// The parameters, resolved or not.
    pub args: Args,
    /// When the fault is injected first.
    pub start: Start,
    /// The earliest time for injecting it.
    pub from: Instant,
    /// The latest time for injecting it.
    pub until: Instant,
    /// Maximum number of times that it is injected.
    pub times: u32,
    /// How long it lasts each time; until the heal if `None`.
    pub lasting: Option<Delay>,
    /// Whether it survives the heal.
    pub permanent: bool,
    /// Whether a strategy has generated it. Otherwise, a file states it.
    pub is_generated: bool,
}

/// When a planned fault is injected.
#[derive(Clone, PartialEq, Debug)]
pub enum Start {
    /// Once, at this time.
    At(Instant),
    /// Repeatedly, after such a wait each time.
    Every(Delay),
    /// When this trigger fires, after a delay within this range.
    When(Trigger, (Span, Span)),
}

/// A fault that was injected: everything is resolved, in the terms of scenario files.
#[derive(Clone, PartialEq, Debug)]
pub struct InjectedFault {
    /// The name of the kind.
    pub kind: &'static str,
    /// The parameters, all resolved.
    pub args: Args,
    /// When it was injected.
    pub at: Instant,
    /// How long it lasts; until the heal if `None`.
    pub lasting: Option<Span>,
    /// Whether it survives the heal.
    pub permanent: bool,
    /// How often it had an effect: messages dropped, held, duplicated or delayed, syncs slowed or
    /// failed, processes stopped.
    pub acted: u64,
}

/// The messages of a link that a rule applies to: those that match every field that is set.
#[derive(Clone, PartialEq, Eq, Debug, std::default::Default)]
pub struct MessageFilter {
    /// Messages of this kind.
    pub kind: Option<String>,
    /// Messages of this epoch.
    pub epoch: Option<u64>,
    /// The n-th message of its kind on its link, from 1: within its epoch if `epoch` is set, else
    /// since the beginning. This is known when a message is sent, and no longer when it arrives.
    pub nth: Option<u64>,
}

/// The effect on the messages of a link.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub enum LinkRule {
    /// All are dropped: those that are sent, and those that arrive.
    Cut,
    /// They wait at the receiver's end, and are delivered in order when the fault ends.
    Hold,
    /// This share is lost.
    Loss(Ppm),
    /// This share arrives twice. The second copy has a delay of its own, plus this one.
    Duplicate(Ppm, Delay),
    /// This share is delayed by this much more, so that others overtake them.
    Reorder(Ppm, Delay),
    /// All are delayed by this much more.
    Slow(Delay),
    /// They leave one after the other, at this number of bytes in a second.
    Narrow(u64),
}

/// The processor time that an event takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProcessorTime {
    /// For every event.
    pub event: Span,
    /// In addition, for each 1,000 bytes of the message and of the records that are written.
    pub kilobyte: Span,
    /// Whether the event's messages leave before this time is spent.
    pub is_background: bool,
}

/// The part of the unsynced records that a disk keeps when its node crashes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskAfterCrash {
    /// The oldest part, of this share; and whether the next record, if there is one, is torn. At
    /// 100 %, only the process dies, and a power failure can still take what was not synced.
    Share(Ppm, bool),
    /// The oldest part of each [file](crate::node::Node::file): this share of the first one, and
    /// another of each other.
    Files(Ppm),
    /// Nothing at all: even synced records are lost, and the disk comes back empty.
    Nothing,
}

/// A temporary disturbance of a disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskTrouble {
    /// Syncs take this much longer.
    Slow(Delay),
    /// Syncs fail.
    FailSync,
    /// Syncs return, and nothing is durable.
    IgnoreSync,
    /// Nothing more can be written.
    Full,
}

impl DiskTrouble {
    /// Returns a name, which is also part of the names of random streams.
    pub(crate) fn name(self) -> &'static str {
        match self {
            DiskTrouble::Slow(_) => "slow disk",
            DiskTrouble::FailSync => "failing syncs",
            DiskTrouble::IgnoreSync => "ignored syncs",
            DiskTrouble::Full => "full disk",
        }
    }
}
