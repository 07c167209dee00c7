//! Decides when the faults of a generated run are injected.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::Role;
use shaketable_sim::faults::trigger::{Occasion, Phase, State, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::protocol::{ExtraFault, Mode};

use super::Selection;
use super::disruption::{Disruptions, fault, loses_disk};
use super::sample::{log_uniform, multiple, percent, scale, weighted};
use super::setup::time_scale;
use crate::scenario::Scenario;

/// The most repetitions of a burst, which bounds the size of a plan.
const BURSTS: usize = 32;

/// A mechanism's name, how often a run may use it, and the function that adds its faults.
type Mechanism<T> = (&'static str, u64, fn(&mut T));

/// The faults of one run.
pub(super) struct Schedule<'a> {
    pub(super) run: &'a Scenario,
    pub(super) from: Disruptions<'a>,
    /// The node kind that elects the leader, if the protocol has several kinds.
    pub(super) electorate: Option<&'static str>,
    /// The nodes that can be elected.
    pub(super) voters: Vec<NodeId>,
    /// Whether the faults focus on a mode.
    has_focus: bool,
    /// The milestones that may trigger faults.
    milestones: Vec<&'static str>,
    /// One of the protocol's timeouts, which is the unit of all times here.
    pub(super) timeout: Span,
    /// The period in which faults are injected.
    pub(super) window: Span,
    pub(super) faults: Vec<PlannedFault>,
}

impl<'a> Schedule<'a> {
    /// Faults prefer the events and the fault types of `focus`.
    pub(super) fn new(
        run: &'a Scenario,
        model: &'a FaultModel,
        focus: Option<Mode>,
        rng: &'a mut Stream,
    ) -> Schedule<'a> {
        let (wanted, preferred) = focus.map(|mode| (mode.milestones, mode.faults)).unwrap_or_default();
        let (plan, protocol) = (&run.plan, run.protocol);
        let voters = run.peer_groups().into_iter().next();
        let voters = voters.map_or_else(|| NodeId::all(plan.nodes).collect(), |(_, nodes)| nodes);
        let kind = protocol.node_kinds(&run.config, plan.nodes).into_iter().next();
        let electorate = kind.filter(|(_, nodes)| *nodes == voters).map(|(name, _)| name);
        // A run with a heal has no verdict unless a quorum remains.
        let has_room = match plan.heal {
            Some(_) => model.disks == 0 && voters.len() >= 3,
            None => model.disks == 0 || percent(rng, 25),
        };
        let extra = usize::from(has_room && run.takes(ExtraFault::LostDisks));
        let disks = if plan.faults.iter().any(loses_disk) { 0 } else { model.disks + extra };
        let in_focus = |name: &&str| wanted.is_empty() || wanted.contains(name);
        Schedule {
            run,
            from: Disruptions {
                model,
                rng,
                names: protocol.target_names().filter(|name| !name.contains('(')).collect(),
                clients: plan.clients.count,
                disks,
                preferred,
                upgrades: protocol.hunt.upgrades,
                client_restarts: protocol.hunt.client_restarts,
            },
            electorate,
            has_focus: focus.is_some(),
            voters,
            milestones: protocol.milestones.iter().map(|milestone| milestone.name).filter(in_focus).collect(),
            timeout: model.patience,
            window: plan.heal.map_or(plan.duration, |heal| heal.at.since(Instant::ZERO)),
            faults: Vec::new(),
        }
    }

    /// Adds faults that were generated without regard to node kinds. In half of the runs, an
    /// isolated leader stays connected to the other kinds, as it does to its clients.
    pub(super) fn adopt(&mut self, faults: Vec<PlannedFault>) {
        let electorate = self.electorate.filter(|_| percent(self.from.rng, 50));
        let isolation = fault("isolate", &[("node", "leader"), ("direction", "both")]);
        for mut adopted in faults {
            if let Some(kind) = electorate.filter(|_| adopted.kind.name == "isolate" && adopted.args == isolation.args)
            {
                let cut = fault("cut", &[("from", "leader"), ("to", kind), ("both", "true")]);
                (adopted.kind, adopted.args) = (cut.kind, cut.args);
            }
            self.faults.push(adopted);
        }
    }

    pub(super) fn generate(&mut self, selection: &Selection) {
        let mechanisms: [Mechanism<Self>; 14] = [
            ("modes", 1, Self::mode),
            ("disk-loss", 1, Self::disk_loss),
            ("failovers", 2, Self::failovers),
            ("churn", 1, Self::churn),
            ("mute", 2, Self::mute),
            ("old-messages", 1, Self::old_messages),
            ("power-cuts", 1, Self::power_cuts),
            ("blackouts", 1, Self::blackouts),
            ("commands", 2, Self::commands),
            ("late-messages", 1, Self::late_messages),
            ("periodic", 4, Self::periodic),
            ("bursts", 1, Self::bursts),
            ("triggers", 4, Self::triggered),
            ("liveness", 3, Self::permanent),
        ];
        for (_, most, add) in mechanisms.into_iter().filter(|(name, ..)| selection.has(name)) {
            (0..self.from.rng.between(1, most)).for_each(|_| add(self));
        }
    }

    pub(super) fn finish(mut self) -> Vec<PlannedFault> {
        // Drift matters only if it lasts as long as a lease, so some runs have it throughout.
        if percent(self.from.rng, if self.from.model.jumps { 5 } else { 40 }) {
            self.drifting_clocks(self.run.plan.nodes);
        }
        self.faults
    }

    /// Returns the commands that the mode prefers, if there are any.
    pub(super) fn preferred_commands(mut self) -> Vec<PlannedFault> {
        if self.from.model.commands.iter().any(|command| self.from.preferred.contains(command)) {
            self.commands();
        }
        self.faults
    }

    /// The faults of the run's mode: those at its events, and the commands and the disk loss that
    /// it prefers.
    fn mode(&mut self) {
        if !self.has_focus {
            return;
        }
        let preferred = self.from.preferred;
        if preferred.contains(&"wipe") && percent(self.from.rng, 60) {
            self.disk_loss();
        }
        if self.from.model.commands.iter().any(|command| preferred.contains(command)) && percent(self.from.rng, 85) {
            self.commands();
        }
        (0..self.from.rng.between(1, 3)).for_each(|_| self.triggered());
    }

    /// One disruption, repeated throughout the run.
    fn periodic(&mut self) {
        let target = self.target();
        let period = multiple(self.from.rng, self.timeout, 30, 500);
        // It is active for part of each period, because a cluster without progress shows no bugs.
        let lasting = multiple(self.from.rng, period, 10, 200);
        let faults = self.from.sample(&target, lasting);
        // The faults of a disruption would drift apart with separate random intervals.
        let longest = if faults.len() > 1 { period } else { period.times(3) };
        if faults.iter().any(loses_disk) {
            let at = self.time();
            self.faults.extend(faults.into_iter().map(|fault| fault.at(at)));
        } else {
            self.faults.extend(faults.into_iter().map(|fault| fault.every(period, longest)));
        }
    }

    /// A random sequence of disruptions in quick succession, repeated with new timing.
    fn bursts(&mut self) {
        let length = multiple(self.from.rng, self.timeout, 50, 300);
        let mut steps = Vec::new();
        for _ in 0..self.from.rng.between(2, 5) {
            let target =
                if self.from.model.leaders && percent(self.from.rng, 40) { "leader".to_owned() } else { self.target() };
            let offset = if percent(self.from.rng, 35) { Span::ZERO } else { self.from.rng.span((Span::ZERO, length)) };
            let lasting = self.duration();
            steps.push((offset, self.from.sample(&target, lasting)));
        }
        let mut start = Span::ZERO;
        for pass in 0..BURSTS {
            start = start + self.from.rng.span((self.timeout, self.timeout.times(3)));
            for (offset, faults) in steps.iter().filter(|(_, faults)| pass == 0 || !faults.iter().any(loses_disk)) {
                let at = start + *offset + self.from.rng.span((Span::ZERO, scale(length, 8)));
                if at < self.window {
                    self.faults.extend(faults.iter().map(|fault| fault.clone().at(at)));
                }
            }
            start = start + length;
        }
    }

    /// One or two disruptions of the node that an event involves. Milestones and message types are
    /// equally likely whatever their frequency, so rare events get far more faults than their
    /// share. The faults cause further rare events, which other triggers extend into chains.
    fn triggered(&mut self) {
        let (trigger, times) = self.trigger();
        let from = Instant::ZERO + if percent(self.from.rng, 50) { Span::ZERO } else { scale(self.time(), 50) };
        for _ in 0..weighted(self.from.rng, &[(3, 1), (1, 2)]) {
            let node = self.involved(&trigger);
            let lasting = self.duration();
            let faults = self.from.sample(node, lasting);
            let times = if faults.iter().any(loses_disk) { 1 } else { times };
            let delay =
                if percent(self.from.rng, 60) { Span::ZERO } else { multiple(self.from.rng, self.timeout, 1, 100) };
            let start = Start::When(trigger.clone(), (if faults.len() > 1 { delay } else { Span::ZERO }, delay));
            self.faults.extend(faults.into_iter().map(|fault| PlannedFault {
                start: start.clone(),
                from,
                times,
                ..fault
            }));
        }
    }

    /// A fault that outlasts the heal. The heal ends only as many of them as a quorum needs, so
    /// the cluster must recover without the help of the remaining nodes.
    fn permanent(&mut self) {
        let any_type = self.from.model.for_ever;
        let is_tolerated = any_type || self.run.takes(ExtraFault::PermanentCrashes);
        if self.run.plan.heal.is_none() || !is_tolerated || percent(self.from.rng, 50) {
            return;
        }
        // A node that never returns takes its copies with it, which adds to those of a lost disk.
        let has_lost_disk = self.faults.iter().chain(&self.run.plan.faults).any(loses_disk);
        if has_lost_disk && !any_type && !self.run.takes(ExtraFault::LostDisks) {
            return;
        }
        let node = if self.from.model.leaders && percent(self.from.rng, 50) { "leader" } else { "random" };
        let permanent = match self.from.rng.weighted(if any_type { &[4, 2, 1, 1] } else { &[1] }) {
            0 => fault("crash", &[("node", node)]),
            1 => fault("isolate", &[("node", node)]),
            2 => fault("isolate", &[("node", node), ("direction", weighted(self.from.rng, &[(1, "in"), (1, "out")]))]),
            _ => fault("cut", &[("from", node), ("to", "random"), ("both", "true")]),
        };
        let permanent = if percent(self.from.rng, 50) {
            permanent.at(self.time())
        } else {
            let (trigger, _) = self.trigger();
            PlannedFault { until: Instant::ZERO + self.window, ..permanent.when(trigger) }
        };
        self.faults.push(PlannedFault { permanent: true, ..permanent });
    }

    /// Samples a trigger, and how often it may fire.
    pub(super) fn trigger(&mut self) -> (Trigger, u32) {
        let (model, rng) = (self.from.model, &mut *self.from.rng);
        let times = log_uniform(rng, 1, 24) as u32;
        let milestones = &self.milestones;
        let weight = |is_possible: bool, weight| if is_possible { weight } else { 0 };
        let weights =
            [weight(!milestones.is_empty(), 4), weight(!model.messages.is_empty(), 5), weight(model.leaders, 3), 1];
        let (mut state, mut occasion) = (State::default(), None);
        match rng.weighted(&weights) {
            0 => occasion = rng.pick(milestones).map(|name| Occasion::Milestone((*name).to_owned())),
            1 => {
                let nth = if percent(rng, 50) { 1 } else { log_uniform(rng, 2, 60) };
                let phase = weighted(rng, &[(1, Phase::Sent), (1, Phase::Delivered)]);
                let message = |kind: &&str| Occasion::Message {
                    kind: (*kind).to_owned(),
                    nth,
                    epoch: None,
                    from: None,
                    to: None,
                    phase,
                };
                occasion = rng.pick(model.messages).map(message);
            }
            2 => state.role = Some(weighted(rng, &[(3, Role::Leader), (1, Role::Candidate)])),
            _ => state.completed = Some(log_uniform(rng, 1, 60)),
        }
        (Trigger { state, occasion }, times)
    }

    /// Samples one of the nodes that a trigger involves.
    pub(super) fn involved(&mut self, trigger: &Trigger) -> &'static str {
        let is_message = matches!(trigger.occasion, Some(Occasion::Message { .. }));
        weighted(
            self.from.rng,
            &[
                (6, "it"),
                (if is_message { 6 } else { 0 }, "sender"),
                (u32::from(self.from.model.leaders), "leader"),
                (1, "random"),
            ],
        )
    }

    /// Samples a target for a fault without a trigger.
    fn target(&mut self) -> String {
        let rng = &mut *self.from.rng;
        let custom: Vec<&str> = self.run.protocol.target_names().collect();
        let fixed = format!("n{}", rng.between(1, self.run.plan.nodes as u64));
        let custom = rng.pick(&custom).copied();
        let leader = if self.from.model.leaders { 6 } else { 0 };
        let targets = [
            (leader, "leader"),
            (6, "random"),
            (2, "minority"),
            (1, "some"),
            (2, &fixed),
            (if custom.is_some() { 2 } else { 0 }, custom.unwrap_or_default()),
        ];
        weighted(rng, &targets).to_owned()
    }

    pub(super) fn duration(&mut self) -> Span {
        let unit = if percent(self.from.rng, 40) { time_scale(self.run, self.from.rng) } else { self.timeout };
        multiple(self.from.rng, unit, 40, 600)
    }

    pub(super) fn time(&mut self) -> Span {
        self.from.rng.span((Span::nanos(1), self.window))
    }
}
