//! Mechanisms whose faults must reach particular nodes in a particular order.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::PlannedFault;

use super::disruption::fault;
use super::sample::{multiple, scale};
use super::schedule::Schedule;

impl Schedule<'_> {
    /// Wipes a member's disk, removes the member and adds it again, as an operator would. Each
    /// request is repeated, because a deposed leader forgets it.
    pub(super) fn replace_member(&mut self) {
        let (node, mut at) = (self.voter(), scale(self.time(), 60));
        let longest = self.timeouts(3, 100);
        self.add(fault("wipe", &[("node", &node)]).lasting(Span::nanos(1), longest), at);
        let leader = if self.from.model.leaders { "leader" } else { "random" };
        for members in [&format!("not({node})"), "all"] {
            for _ in 0..3 {
                at = at + self.timeouts(20, 120);
                self.add(fault("reconfigure", &[("node", leader), ("members", members)]), at);
            }
        }
    }

    /// Lets a disk ignore syncs while a peer lags, and then cuts its power. Later, the leader
    /// fails, so the node's lost acknowledgements decide the next election.
    pub(super) fn ignore_syncs(&mut self) {
        let (node, start, lasting) = (self.voter(), scale(self.time(), 50), self.timeouts(50, 300));
        let failover = lasting + self.timeouts(150, 400);
        self.add(fault("ignore-sync", &[("node", &node)]).lasting(lasting, lasting), start);
        let lag = fault("cut", &[("from", "leader"), ("to", "follower")]);
        self.add(lag.lasting(failover, failover), start);
        let brief = self.timeouts(1, 20);
        let power_failure = fault("crash", &[("node", &node), ("disk", "lose-unsynced"), ("max-down", "any")]);
        self.add(power_failure.lasting(brief, brief), start + lasting);
        let down = self.timeouts(200, 500);
        self.add(fault("crash", &[("node", "leader"), ("max-down", "any")]).lasting(down, down), start + failover);
    }

    /// Samples a node that can be elected.
    fn voter(&mut self) -> String {
        self.from.rng.pick(&self.voters).copied().unwrap_or(NodeId::at(0)).to_string()
    }

    /// Samples a span between two percentages of the timeout.
    fn timeouts(&mut self, low: u64, high: u64) -> Span {
        multiple(self.from.rng, self.timeout, low, high)
    }

    /// Adds a fault, unless its time is past the faulty period.
    fn add(&mut self, fault: PlannedFault, at: Span) {
        if at < self.window {
            self.faults.push(fault.at(at));
        }
    }
}
