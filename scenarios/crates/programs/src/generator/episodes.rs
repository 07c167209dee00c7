//! The episodes that any program can meet. Each takes its start, and returns its length.

use shaketable_core::scenario::auto::disruption::{Disruptions, fault};
use shaketable_core::scenario::auto::sample::{multiple, percent, scale, weighted};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::CrashPoint;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::result::CrashSite;

use super::builder::{Builder, Choice, ONLY_PROCESSES, STALLS, STOPS, after, planned, with_delay};

const ABSENCES: &[Choice] = &[(6, "isolate", &[]), (1, "pause", &[]), (2, "kill", &[])];

pub(super) const DISK_ERRORS: &[Choice] = &[(1, "full-disk", &[]), (1, "fail-sync", &[])];

impl Builder<'_> {
    /// Stalls a node until timeouts and leases expire. A single node has no peer that would notice.
    pub(super) fn failover(&mut self, start: Span) -> Span {
        let node = self.leader_or_random();
        let lasting = if self.scenario.plan.nodes > 1 { self.units(120, 800) } else { self.units(20, 200) };
        self.timed(STALLS, node, start, lasting)
    }

    /// Keeps a node away until it needs a snapshot, and may interrupt its return.
    pub(super) fn catch_up(&mut self, start: Span) -> Span {
        if self.scenario.plan.nodes == 1 {
            return Span::ZERO;
        }
        let (node, lasting) = (self.any_node(), multiple(self.rng, self.window, 20, 65));
        let mut length = self.timed(ABSENCES, &node, start, lasting);
        // Peers that restart lose the recent history that they keep in memory.
        if self.enables("blackouts") && percent(self.rng, 35) {
            let (offset, down) = (scale(length, self.rng.between(60, 95)), self.units(2, 30));
            self.timed(STOPS, &format!("not({node})"), start + offset, down);
        }
        match self.rng.below(4) {
            0 if self.enables("triggers") => {
                length = length + self.triggered(CrashPoint::AfterRename.milestone().name, start + length)
            }
            1 => {
                length = length + self.units(2, 150);
                let target = if percent(self.rng, 60) { &node } else { self.leader_or_random() };
                let (fault, lasting) = self.stop_or_stall(target);
                self.add(fault.map(|fault| fault.at(start + length)));
                length = length + lasting;
            }
            _ => {}
        }
        length
    }

    pub(super) fn restart(&mut self, start: Span) -> Span {
        let (node, lasting) = (self.leader_or_random(), self.units(2, 200));
        self.timed(STOPS, node, start, lasting)
    }

    pub(super) fn blackout(&mut self, start: Span) -> Span {
        let (nodes, lasting) = (weighted(self.rng, &[(3, "all"), (2, "majority")]), self.units(2, 60));
        self.timed(STOPS, nodes, start, lasting) + self.unit
    }

    /// Overlapping or adjacent faults, so that successive quorums have few nodes in common.
    pub(super) fn burst(&mut self, start: Span) -> Span {
        let (mut offset, mut length) = (Span::ZERO, Span::ZERO);
        for step in 0..self.rng.between(2, 4) {
            let (choices, lasting) =
                if step % 2 == 0 { (STALLS, self.units(50, 300)) } else { (STOPS, self.units(2, 60)) };
            let node = self.leader_or_random();
            length = length.max(offset + self.timed(choices, node, start + offset, lasting));
            offset = offset + scale(lasting, self.rng.between(50, 100));
        }
        length
    }

    /// Restarts the only node that two successive majorities have in common.
    pub(super) fn quorum_handover(&mut self, start: Span) -> Span {
        let count = self.scenario.plan.nodes;
        if count < 3 {
            return Span::ZERO;
        }
        let first = self.rng.below(count as u64) as usize;
        let node = |offset: usize| NodeId::at((first + offset) % count).to_string();
        let (before, down, after) = (self.units(100, 400), self.units(2, 60), self.units(300, 1_200));
        for offset in 1..=(count - 1) / 2 {
            self.timed(ABSENCES, &node(offset), start, before);
            self.timed(ABSENCES, &node(count - offset), start + before, after);
        }
        self.timed(STOPS, &node(0), start + before, down);
        before + after
    }

    /// Makes two nodes that cannot reach each other compete for the vote of a third, which restarts
    /// as soon as one has won.
    pub(super) fn contested_election(&mut self, start: Span) -> Span {
        let count = self.scenario.plan.nodes;
        if count < 3 || !self.model.leaders || !self.enables("triggers") {
            return Span::ZERO;
        }
        let first = self.rng.below(count as u64) as usize;
        let [candidate, rival, voter] = [0, 1, 2].map(|offset| NodeId::at((first + offset) % count).to_string());
        let lasting = self.units(300, 500);
        let cut = fault("cut", &[("from", &candidate), ("to", &rival), ("both", "true")]);
        self.add([cut.lasting(lasting, lasting).at(start)]);

        // After a restart of all nodes, both have the same epoch.
        let deposed = if self.enables("blackouts") { "all" } else { "leader" };
        let down = self.units(2, 20);
        self.timed(STOPS, deposed, start, down);

        let down = self.units(1, 5);
        let restart = self.fault(STOPS, &voter, down);
        // The winner's first entry would make the rival's log too old for a vote.
        let silence = self.units(100, 200);
        let isolation = self.fault(&[(1, "isolate", &[])], "it", silence).filter(|_| percent(self.rng, 50));
        self.add(restart.into_iter().chain(isolation).map(|fault| after("leader", start, Span::ZERO, fault)));
        lasting
    }

    /// Cuts the power while syncs are pending, so that an early acknowledgement has time to arrive.
    pub(super) fn crash_in_slow_sync(&mut self, start: Span) -> Span {
        let node = if self.enables("blackouts") && percent(self.rng, 30) { "all".to_owned() } else { self.any_node() };
        let (stall, down) = (self.units(10, 50), self.units(2, 60));
        let slow = planned("slow-disk", &node, &[("by", "0s")]);
        self.add(slow.map(|fault| with_delay(fault, Delay::Fixed(stall)).lasting(stall, stall).at(start)));
        stall + self.timed(&[(1, "crash", &[("disk", "lose-unsynced")])], &node, start + stall, down)
    }

    pub(super) fn at_crash_point(&mut self, start: Span) -> Span {
        let mut points = self.milestones(true);
        if self.has_crash_sites {
            points.extend([CrashSite::RARE, CrashSite::UNSYNCED].repeat(3));
        }
        let Some(point) = self.rng.pick(&points) else { return Span::ZERO };
        let node = if self.enables("blackouts") && percent(self.rng, 20) { "all" } else { "it" };
        let lasting = self.units(2, 40);
        let fault = self.fault(STOPS, node, lasting);
        self.add(fault.map(|fault| after(point, start, Span::ZERO, fault)));
        lasting
    }

    /// Milestones are equally likely, so rare ones get more than their share of the faults.
    pub(super) fn at_milestone(&mut self, start: Span) -> Span {
        let milestones = self.milestones(false);
        self.rng.pick(&milestones).map_or(Span::ZERO, |milestone| self.triggered(milestone, start))
    }

    fn milestones(&self, crash_points: bool) -> Vec<&'static str> {
        let names = self.model.milestones.iter().map(|milestone| milestone.name);
        names.filter(|name| CrashPoint::MILESTONES.iter().any(|point| point.name == *name) == crash_points).collect()
    }

    pub(super) fn triggered(&mut self, milestone: &str, start: Span) -> Span {
        // Clients reach milestones too, but no fault can stop them.
        let node = if percent(self.rng, 70) { "it" } else { self.leader_or_random() };
        let (fault, lasting) = self.stop_or_stall(node);
        let delay = if percent(self.rng, 50) { Span::ZERO } else { self.short_delay() };
        self.add(fault.map(|fault| after(milestone, start, delay, fault)));
        lasting
    }

    /// Any fault of the fault model, including those of disks, links and clocks.
    pub(super) fn any_disruption(&mut self, start: Span) -> Span {
        let (node, longest) = (self.leader_or_random(), self.units(50, 400));
        let mut disruptions = Disruptions {
            model: &FaultModel { patience: self.unit, ..self.model.clone() },
            rng: self.rng,
            names: Vec::new(),
            clients: self.scenario.plan.clients.count.max(1),
            disks: 0,
            preferred: &["partition", "loss", "narrow-link"],
            upgrades: false,
            client_restarts: false,
        };
        let faults = disruptions.sample(node, longest);
        self.add(faults.into_iter().map(|fault| fault.at(start)));
        scale(longest, 50)
    }

    /// Wipes a disk, or corrupts it and restarts its node, once it has some data.
    pub(super) fn disk_loss(&mut self) {
        let (node, start) = (self.any_node(), scale(self.window, self.rng.between(25, 90)));
        let lasting = self.units(2, 60);
        let Some(loss) = self.fault(&[(3, "rot", &[]), (1, "wipe", &[])], &node, lasting) else { return };
        if !loss.kind.instantaneous {
            return self.add([loss.at(start)]);
        }
        // If all nodes restart, the damaged one can win the election.
        let restarted = if self.enables("blackouts") && percent(self.rng, 50) { "all" } else { &node };
        let (gap, times) = (Span::nanos(1_000), self.rng.between(1, 5) as u32);
        self.add([PlannedFault { lasting: None, from: Instant::ZERO + start, times, ..loss.every(gap, gap) }]);
        self.timed(&[(1, "crash", &[])], restarted, start + Span::millis(1), lasting);
    }

    /// Stops a node, and stops it again while it recovers.
    pub(super) fn interrupted_recovery(&mut self, start: Span) -> Span {
        let node = if self.enables("blackouts") && percent(self.rng, 20) { "all".to_owned() } else { self.any_node() };
        let (first, second) = (self.units(1, 50), self.units(1, 10));
        let restart = start + self.timed(STOPS, &node, start, first);
        // A recovery takes between a few system calls and a few seconds.
        let delay = self.short_delay().times(weighted(self.rng, &[(3, 1), (1, 10)]));
        if self.enables("triggers") && percent(self.rng, 40) {
            let point = if self.has_crash_sites { CrashSite::RARE } else { CrashPoint::BeforeSync.milestone().name };
            let stop = self.fault(STOPS, &node, second);
            self.add(stop.map(|stop| after(point, restart + scale(delay, 10), Span::ZERO, stop)));
        } else {
            self.timed(STOPS, &node, restart + delay, second);
        }
        first + delay + second
    }

    /// A disk error that lasts long enough to use up preallocated space and retries. The writes
    /// that it has lost show only after a restart.
    pub(super) fn disk_error(&mut self, start: Span) -> Span {
        let node = if self.enables("blackouts") && percent(self.rng, 25) { "all".to_owned() } else { self.any_node() };
        let lasting = self.units(10, 500);
        let lasting = self.timed(DISK_ERRORS, &node, start, lasting);
        if percent(self.rng, 50) {
            let (offset, down) = (multiple(self.rng, lasting, 50, 200), self.units(2, 30));
            self.timed(STOPS, &node, start + offset, down);
        }
        lasting
    }

    /// Syncs of varying latency, which widen the windows that the other families aim at.
    pub(super) fn slow_disk(&mut self, start: Span) -> Span {
        let node = if percent(self.rng, 35) { "all" } else { self.leader_or_random() };
        let (longest, lasting) = (self.units(3, 80), self.units(100, 300));
        let slow = planned("slow-disk", node, &[("by", "0s")]).map(|slow| slow.lasting(lasting, lasting).at(start));
        self.add(slow.map(|slow| with_delay(slow, Delay::Uniform(Span::ZERO, longest))));
        lasting
    }

    /// Holds, slows or cuts links in one direction, so that messages arrive in a later term.
    pub(super) fn degraded_link(&mut self, start: Span) -> Span {
        let node = self.leader_or_random();
        self.degrade_links_of(node, start)
    }

    pub(super) fn degrade_links_of(&mut self, node: &str, start: Span) -> Span {
        let peers = weighted(self.rng, &[(3, "all"), (2, "follower")]);
        let (from, to) = if percent(self.rng, 50) { (node, peers) } else { (peers, node) };
        let (from, to) = (("from", from), ("to", to));
        let delay = Delay::Fixed(self.units(10, 150));
        let link = match self.rng.weighted(&[4, 2, 2]) {
            0 => fault("hold", &[from, to]),
            1 => fault("cut", &[from, to]),
            _ => with_delay(fault("slow-link", &[from, to, ("by", "0s")]), delay),
        };
        let lasting = self.units(50, 400);
        self.add([link.lasting(lasting, lasting).at(start)]);
        lasting
    }

    /// Deposes the leader, or the next one as soon as it is elected.
    pub(super) fn quick_failover(&mut self, start: Span) -> Span {
        const DEPOSALS: &[Choice] =
            &[(4, "isolate", &[]), (1, "pause", &[]), (1, "pause", ONLY_PROCESSES), (1, "kill", &[])];
        let lasting = self.units(100, 300);
        if self.model.leaders && self.enables("triggers") && percent(self.rng, 40) {
            let (deposal, delay) = (self.fault(DEPOSALS, "it", lasting), self.short_delay());
            self.add(deposal.map(|deposal| after("leader", start, delay, deposal)));
            return Span::ZERO;
        }
        let node = self.leader_or_random();
        self.timed(DEPOSALS, node, start, lasting)
    }
}
