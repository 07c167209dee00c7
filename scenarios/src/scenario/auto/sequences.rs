//! Mechanisms whose faults must reach particular nodes in a particular order.

use shaketable_sim::faults::PlannedFault;
use shaketable_sim::id::NodeId;
use shaketable_sim::param::Value;
use shaketable_sim::rng::Delay;
use shaketable_sim::time::Span;

use super::disruption::{fault, loses_disk};
use super::sample::{multiple, percent, scale, weighted};
use super::schedule::Schedule;

/// The maximum number of times that a run repeats a sequence, which bounds the size of its plan.
const PASSES: usize = 8;

impl Schedule<'_> {
    /// Deposes a leader and elects it again, and delivers messages of its first term in its second.
    /// A further disruption follows, because later messages would repair their effect.
    pub(super) fn reelections(&mut self) {
        if !self.from.model.leaders || self.from.model.under_way.is_some() {
            return;
        }
        let node = self.voter();
        let mut start = self.timeouts(100, 200);
        for _ in 0..PASSES {
            self.elect(&node, start);
            let delayed_from = start + self.timeouts(40, 120);
            let deposed = delayed_from + self.timeouts(10, 60);
            let reelected = deposed + self.timeouts(50, 250);
            let arrival = reelected + self.timeouts(5, 60);
            self.delay_messages(&node, (delayed_from, deposed), arrival);
            self.depose(&node, deposed, reelected - deposed);
            self.elect(&node, reelected);
            let (target, lasting) = (weighted(self.from.rng, &[(3, node.as_str()), (1, "random")]), self.duration());
            let at = reelected + self.timeouts(3, 100);
            let disruption = self.from.sample(target, lasting);
            if !disruption.iter().any(loses_disk) {
                disruption.into_iter().for_each(|fault| self.add(fault, at));
            }
            start = arrival + self.timeouts(100, 300);
        }
    }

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

    /// Makes it likely that a node leads soon after `at`.
    fn elect(&mut self, node: &str, at: Span) {
        let commands = self.from.model.commands;
        if commands.contains(&"transfer") && percent(self.from.rng, 70) {
            return self.add(fault("transfer", &[("node", "leader"), ("to", node)]), at);
        }
        // The restarted nodes have no leader, and their election timers expire later.
        let brief = self.timeouts(1, 5);
        let others = fault("crash", &[("node", &format!("not({node})")), ("max-down", "any")]);
        self.add(others.lasting(brief, brief), at);
        if commands.contains(&"campaign") {
            let delay = self.timeouts(15, 40);
            self.add(fault("campaign", &[("node", node)]), at + brief + delay);
        }
    }

    /// Replaces a leader, which must be reachable again within `longest`.
    fn depose(&mut self, node: &str, at: Span, longest: Span) {
        let (commands, others) = (self.from.model.commands, format!("not({node})"));
        if commands.contains(&"transfer") && percent(self.from.rng, 40) {
            return self.add(fault("transfer", &[("node", node), ("to", "follower")]), at);
        }
        let failure = weighted(self.from.rng, &[(2, "isolate"), (1, "crash")]);
        self.add(fault(failure, &[("node", node)]).lasting(scale(longest, 30), scale(longest, 70)), at);
        if commands.contains(&"campaign") {
            let delay = self.timeouts(1, 20);
            let candidate = weighted(self.from.rng, &[(2, "follower"), (1, others.as_str())]);
            self.add(fault("campaign", &[("node", candidate)]), at + delay);
        }
    }

    /// Delays the messages to or from a node that are sent in `period`, or copies of them, until
    /// about `arrival`. Later messages overtake them.
    fn delay_messages(&mut self, node: &str, period: (Span, Span), arrival: Span) {
        let rng = &mut *self.from.rng;
        let (kind, key) = weighted(rng, &[(1, ("duplicate", "later")), (1, ("reorder", "by"))]);
        let (from, to) = weighted(rng, &[(3, ("all", node)), (2, (node, "all")), (1, (node, node))]);
        let mut params = vec![("odds", "100%")];
        if from != to {
            params.extend([("from", from), ("to", to)]);
        }
        params.extend(rng.pick(self.from.model.messages).filter(|_| percent(rng, 25)).map(|kind| ("message", *kind)));
        let mut delay = fault(kind, &params);
        delay.args.set(key, Value::Delay(Delay::Uniform(arrival - period.1, arrival - period.0)));
        self.add(delay.lasting(period.1 - period.0, period.1 - period.0), period.0);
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
