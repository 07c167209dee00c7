//! Decides whether a fault excuses a violation. Two conditions must hold:
//!
//! 1. The fault exceeds the protocol's fault model by enough to matter. This module finds such
//!    faults, from the records that `disks` and `clocks` keep during the run.
//! 2. The violation disappears when the run is repeated with these faults removed, or clamped to
//!    the model. `experiment` repeats the run.
//!
//! With `beyond-assumptions` in `[check]`, nothing is excused, and a violation names the fault that
//! meets the first condition.
//!
//! Removing a fault also changes the schedule, so a rare bug may not recur in the repetition. The
//! first condition is therefore strict:
//!
//! - Ignored syncs, a misdirected write and corruption of the newest record explain any violation,
//!   including a panic, if synced data was lost before it. For corruption, a node must also have
//!   booted from that disk.
//! - Wiped or corrupted disks explain any violation if more nodes lost data than the model allows.
//! - Lost disks and permanent faults explain a liveness violation if the remaining nodes are no
//!   quorum at the heal's deadline. So does a membership change of `registry` with plain elections,
//!   in which a removed server can depose every leader.
//! - Clock error beyond `Node::clock_bound` explains the reads that were served from a lease while
//!   the holder's clock was too slow or set back, or another clock was too fast or set forward. The
//!   history must be correct without those reads.
//! - Earlier clock error beyond the fault model explains a liveness violation. It explains any
//!   violation if the protocol tolerates no jumps and has no clock bound.
//! - Clocks that differ by more than the model's skew even without faults explain any violation.
//! - An effective permanent fault explains liveness violations, and invariants that are checked
//!   after the heal, if it degrades a node or link, or if it is a cut that the model excludes.
//! - So does a network that loses most round trips.
//! - So does a network or a disk on which a typical round trip outlasts the protocol's timeout.
//! - An effective permanent cut also explains those invariants if it leaves the leader too few of
//!   the other nodes, such as chunk servers.

mod clocks;
mod disks;
mod experiment;

use super::Core;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::{Verdict, Violation};
use crate::faults::{Action, LinkRule};
use crate::node::Excess;
use crate::plan::swarm::FaultModel;

pub(super) use disks::LossCause;

/// The evidence that a run collects for excuses.
#[derive(Clone, Default)]
pub(super) struct Evidence {
    losses: Vec<disks::Loss>,
    clock_errors: Vec<clocks::ClockError>,
    /// The reads that a lease has answered since the first clock error.
    lease_reads: Vec<clocks::LeaseRead>,
    /// The protocol's own explanation of the invariant violation that ended the run.
    pub(super) claim: Option<String>,
    /// The faults that cost the cluster its quorum, if the run ended for that reason.
    pub(super) lost_quorum: Vec<usize>,
    /// Whether clients were stalled at that time.
    pub(super) is_stalled_without_quorum: bool,
    /// The power losses that undid file operations, each with its lines for a report.
    pub(super) power_losses: Vec<(Instant, Vec<String>)>,
    /// The time of the first that undid writes of a start-up.
    pub(super) startup_loss: Option<Instant>,
}

/// An excuse that meets the first condition.
pub(super) struct Excuse {
    /// The fault, the node and the consequence, in a sentence.
    why: String,
    /// The changes that bring the run within the fault model. Never empty.
    remedies: Vec<Remedy>,
    /// Whether the violation stands even if the remedies remove it. A control run then only shows
    /// its cause.
    only_explains: bool,
}

/// A change to the faults of a run. Indexes refer to injected faults.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Remedy {
    Remove(usize),
    LimitDrift(usize, Ppm),
    /// Limits the drift that clocks have without faults.
    LimitBaseDrift(Ppm),
    /// Removes the offsets and the drift that clocks have without faults.
    SynchronizeClocks,
    /// Limits the time that messages and syncs take without faults.
    LimitBaseDelay(Span),
    /// Limits the loss that the network has without faults to that of a healthy link.
    LimitBaseLoss,
}

impl Excuse {
    fn removing(why: String, faults: impl IntoIterator<Item = usize>) -> Option<Excuse> {
        let remedies: Vec<Remedy> = faults.into_iter().map(Remedy::Remove).collect();
        (!remedies.is_empty()).then_some(Excuse { why, remedies, only_explains: false })
    }
}

const RECONFIGURE: &str = "reconfigure";

/// Returns whether the protocol has declared that it need not recover from membership changes.
fn excludes_membership_changes(traits: &super::nodes::Traits, model: Option<&FaultModel>) -> bool {
    traits.limits_membership_changes && model.is_some_and(|model| !model.commands.contains(&RECONFIGURE))
}

fn is_cut(action: &Action) -> bool {
    matches!(action, Action::Links { rule: LinkRule::Cut | LinkRule::Hold, .. })
}

impl Core<'_> {
    /// Returns an excuse for the verdict, if a fault qualifies. If only some of the wrong responses
    /// can be excused, replaces the verdict by the violation among the others.
    pub(super) fn find_excuse(&self, verdict: &mut Verdict) -> Option<Excuse> {
        if !self.plan.checks_beyond_assumptions() {
            return self.exceeded_assumption(verdict);
        }
        let excuse = self.exceeded_assumption(&mut verdict.clone())?;
        if let (Verdict::Violation(violation), false) = (verdict, excuse.only_explains) {
            violation.story.push(format!("outside the fault model: {}", excuse.why));
        }
        excuse.only_explains.then_some(excuse)
    }

    fn exceeded_assumption(&self, verdict: &mut Verdict) -> Option<Excuse> {
        let violation = match verdict {
            Verdict::Violation(violation) => violation.clone(),
            Verdict::AssumptionExceeded(why) => {
                return Excuse::removing(why.clone(), self.evidence.lost_quorum.clone());
            }
            Verdict::Pass | Verdict::Inconclusive(_) => return None,
        };
        self.claimed_excuse(&violation)
            .or_else(|| self.disk_excuse(&violation))
            .or_else(|| self.degradation_excuse(&violation))
            .or_else(|| self.membership_excuse(&violation))
            .or_else(|| self.clock_excuse(verdict))
    }

    /// Returns whether the protocol must avoid this violation despite the fault.
    fn is_tolerated(&self, excess: Excess, violation: &Violation) -> bool {
        violation.check != "liveness" && self.nodes().tolerates(excess)
    }

    /// The protocol does not say which injected fault it blames, so the experiment removes those
    /// that lost data or disturbed clocks, or else all of them.
    fn claimed_excuse(&self, violation: &Violation) -> Option<Excuse> {
        let why = self.evidence.claim.clone().filter(|_| violation.check == "invariant")?;
        let losses = self.evidence.losses.iter().map(|loss| loss.fault);
        let clocks = self.evidence.clock_errors.iter().filter_map(|error| error.fault);
        Excuse::removing(why.clone(), losses.chain(clocks))
            .or_else(|| Excuse::removing(why, 0..self.injector.injected().len()))
    }

    /// A removed member can depose every leader (Ongaro's thesis §4.2.3), so a protocol may exclude
    /// membership changes from the commands that it recovers from.
    fn membership_excuse(&self, violation: &Violation) -> Option<Excuse> {
        if violation.check != "liveness"
            || self.coverage.reconfigurations == 0
            || !excludes_membership_changes(&self.traits, self.model)
        {
            return None;
        }
        let changes = self.injector.injected().iter().enumerate().filter(|(_, fault)| fault.kind == RECONFIGURE);
        let (_, first) = changes.clone().next()?;
        let why = format!(
            "the command `{RECONFIGURE}` at {} changed the membership, which the fault model excludes with these parameters",
            first.at
        );
        Excuse::removing(why, changes.map(|(index, _)| index))
    }

    /// A node or link that is neither healthy nor dead can stall any protocol with timeouts, for
    /// example as a slow leader that is never replaced. So can a cut link, unless the fault model
    /// allows permanent faults.
    fn degradation_excuse(&self, violation: &Violation) -> Option<Excuse> {
        let healed = self.healed.as_ref()?;
        if violation.check != "liveness" && !(violation.check == "invariant" && healed.invariant_failed) {
            return None;
        }
        if self.plan.is_too_lossy_to_recover() {
            let loss = self.plan.network.loss;
            let why =
                format!("the network loses {loss} of the messages even after the heal, so no recovery bound applies");
            return Some(Excuse { why, remedies: vec![Remedy::LimitBaseLoss], only_explains: false });
        }
        let (mut faults, mut effect) =
            (self.degrading_faults(), "degrades part of the cluster without stopping it, so no recovery bound applies");
        let cuts = self.injector.in_force().filter(|(_, fault, action)| fault.acted > 0 && is_cut(action));
        let cuts = cuts.map(|(index, ..)| index);
        if faults.is_empty() && self.model.is_some_and(|model| !model.for_ever) {
            (faults, effect) = (cuts.collect(), "cuts links, which the fault model allows only temporarily");
        } else if faults.is_empty() && healed.invariant_failed && healed.service_blocked {
            (faults, effect) = (cuts.collect(), "cuts the leader off from nodes that the service needs");
        }
        let Some(&first) = faults.first() else { return self.slowness_excuse() };
        let first = &self.injector.injected()[first];
        let why = format!("the permanent fault `{}` from {} {effect}", first.kind, first.at);
        Excuse::removing(why, faults)
    }

    /// Blames the network and the disks of a protocol, if they are too slow even without faults.
    fn slowness_excuse(&self) -> Option<Excuse> {
        let (round_trip, timeout) = (self.plan.typical_round_trip(), self.patience());
        (self.hosted.is_none() && round_trip > timeout).then(|| Excuse {
            why: format!(
                "with `delay` in [network] and `sync` in [disk], a round trip takes about {round_trip} and outlasts \
                 the protocol's timeout of {timeout}, so no recovery bound applies"
            ),
            remedies: vec![Remedy::LimitBaseDelay(Span::nanos(timeout.as_nanos() / 20))],
            only_explains: false,
        })
    }
}
