//! Mechanisms for one class of faults each.
//!
//! Most failures need two or three of these classes at once. Each mechanism is selected separately,
//! which makes such a combination far more likely than sampling from all fault types would.

use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::Role;
use shaketable_sim::faults::trigger::{State, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;
use shaketable_sim::protocol::ExtraFault;

use super::disruption::fault;
use super::sample::{log_uniform, multiple, percent, scale, weighted};
use super::schedule::Schedule;

/// The start of faults that last for the whole run.
const START: Span = Span::nanos(1);

/// The most elections after which clocks change their rates.
const ELECTIONS: u32 = 50;

/// Fires at a node that wins an election, once there have been this many since it last fired.
fn elected(leader_changes: Option<u64>) -> Trigger {
    Trigger { state: State { role: Some(Role::Leader), leader_changes, ..State::default() }, occasion: None }
}

impl Schedule<'_> {
    /// Repeatedly disconnects or crashes the leader, for long enough that it is replaced.
    pub(super) fn failovers(&mut self) {
        if !self.from.model.leaders {
            return;
        }
        let lasting = self.duration().max(self.timeout);
        let (may_delay, rng) = (self.from.model.under_way.is_none(), &mut *self.from.rng);
        let period = multiple(rng, lasting, 70, 200);
        let peers = self.electorate.filter(|_| percent(rng, 70)).unwrap_or("all");
        let kind = if may_delay && percent(rng, 35) { "hold" } else { "cut" };
        let failure = match rng.weighted(&[2, 1, 1, 1]) {
            0 => fault(kind, &[("from", "leader"), ("to", peers), ("both", "true")]),
            1 => fault(kind, &[("from", "leader"), ("to", peers)]),
            2 => fault(kind, &[("from", peers), ("to", "leader")]),
            _ => fault("crash", &[("node", "leader"), ("max-down", "any")]),
        };
        self.faults.push(failure.lasting(scale(lasting, 40), lasting).every(scale(period, 50), scale(period, 150)));
        if percent(self.from.rng, 30) {
            self.deposed_reads();
        }
    }

    /// Power failures of the whole cluster, after which one node returns late. The others must
    /// recover from their own disks, so an acknowledgement of unsynced writes shows.
    pub(super) fn blackouts(&mut self) {
        let sync = multiple(self.from.rng, self.timeout, 4, 25);
        let (trigger, delay) = if self.from.model.leaders && percent(self.from.rng, 60) {
            // The next election after a blackout is spared, so that clients can write.
            self.periodic_crashes();
            (elected(Some(2)), self.from.rng.span((Span::ZERO, sync.times(3))))
        } else {
            (self.trigger().0, Span::ZERO)
        };
        let late = self.involved(&trigger);
        let rng = &mut *self.from.rng;
        let (times, disk) = (log_uniform(rng, 4, 24) as u32, weighted(rng, &[(2, "lose-unsynced"), (1, "torn")]));
        for (node, (low, high)) in [(late, (60, 300)), ("all", (2, 30))] {
            let longest = multiple(rng, self.timeout, low, high);
            let crash = fault("crash", &[("node", node), ("disk", disk), ("max-down", "any")]);
            let start = Start::When(trigger.clone(), (delay, delay));
            self.faults.push(PlannedFault { times, start, ..crash.lasting(scale(longest, 30), longest) });
        }
        if self.from.model.under_way.is_none() && percent(rng, 70) {
            let mut slow = fault("slow-disk", &[("node", "all"), ("by", "0s")]);
            slow.args.set("by", Value::Delay(Delay::Uniform(Span::ZERO, sync)));
            self.faults.push(slow.at(START));
        }
    }

    fn periodic_crashes(&mut self) {
        let rng = &mut *self.from.rng;
        let (period, longest) = (multiple(rng, self.timeout, 80, 300), multiple(rng, self.timeout, 2, 100));
        let crash = fault("crash", &[("node", weighted(rng, &[(1, "leader"), (1, "all")])), ("max-down", "any")]);
        self.faults.push(crash.lasting(scale(longest, 20), longest).every(period, period.times(2)));
    }

    /// Repeats one operator command.
    pub(super) fn commands(&mut self) {
        let period = multiple(self.from.rng, self.timeout, 15, 200);
        let command = self.from.command("random");
        self.faults.extend(command.into_iter().map(|command| command.every(period, period.times(3))));
    }

    /// Loses one disk, if the protocol tolerates that.
    pub(super) fn disk_loss(&mut self) {
        if self.run.takes(ExtraFault::IgnoredSyncs) && self.run.plan.heal.is_none() && percent(self.from.rng, 20) {
            return self.ignore_syncs();
        }
        if self.from.disks > 0 && self.from.model.commands.contains(&"reconfigure") && percent(self.from.rng, 60) {
            self.from.disks -= 1;
            self.replace_member();
        } else if self.from.disks > 0 {
            let at = self.time();
            let loss = self.from.lose_disk("random");
            self.faults.extend(loss.into_iter().map(|fault| fault.at(at)));
        }
    }

    /// Delays or loses some messages of a random subset of the types. The other types keep the
    /// cluster running, so its state changes before the late messages arrive.
    pub(super) fn late_messages(&mut self) {
        let longest = multiple(self.from.rng, self.timeout, 50, 400);
        let by = Delay::Uniform(scale(self.from.delay(longest), 10), self.from.delay(longest));
        let kind = weighted(self.from.rng, &[(3, "reorder"), (1, "loss")]);
        for message in self.from.model.messages {
            if percent(self.from.rng, 40) {
                let odds = format!("{}%", log_uniform(self.from.rng, 10, 70));
                let mut late = fault(kind, &[("odds", &odds), ("message", message)]);
                if kind == "reorder" {
                    late.args.set("by", Value::Delay(by));
                }
                self.faults.push(late.at(START));
            }
        }
    }

    /// Lets all clocks drift by as much as the protocol tolerates. The worst case is a slow leader
    /// among fast followers. A slow node seldom wins an election, so the rates follow the leader.
    pub(super) fn drifting_clocks(&mut self, nodes: usize) {
        if self.from.model.leaders && percent(self.from.rng, 70) {
            for (node, direction) in [("it", "slow"), ("not(it)", "fast")] {
                let Some(mut drift) = self.from.drift(node) else { return };
                drift.args.set("direction", Value::Choice(direction));
                self.faults.push(PlannedFault { times: ELECTIONS, ..drift.when(elected(None)) });
            }
        } else {
            let drifts = (1..=nodes).filter_map(|node| self.from.drift(&format!("n{node}")));
            self.faults.extend(drifts.map(|drift| drift.at(START)));
        }
    }
}
