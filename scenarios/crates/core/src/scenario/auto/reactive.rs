//! Mechanisms whose faults are timed by the state of the run, and those that provoke such states.
//!
//! All of them are ordinary faults with triggers. So they pass the protocol's fault model like any
//! other, and a case records what they did.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::Role;
use shaketable_sim::faults::trigger::{DEPOSED_LEADER, Occasion, Phase, SURPRISE, State, Trigger, UNSYNCED};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;

use super::disruption::fault;
use super::sample::{log_uniform, multiple, percent, scale, weighted};
use super::schedule::Schedule;
use super::setup::round_trip;

/// The most injections of one fault that follows a trigger.
const TIMES: u32 = 200;

fn in_state(state: State) -> Trigger {
    Trigger { state, occasion: None }
}

fn in_role(role: Role) -> Trigger {
    in_state(State { role: Some(role), ..State::default() })
}

fn after(occasion: &str) -> Trigger {
    Trigger { state: State::default(), occasion: Some(Occasion::Milestone(occasion.to_owned())) }
}

impl Schedule<'_> {
    /// Redelivers old messages when roles and epochs change, and follows up on their effects.
    pub(super) fn old_messages(&mut self) {
        let Some(max_age) = self.max_age() else { return };
        let leaders = self.from.model.leaders;
        let new_epoch = in_state(State { epoch_at_least: Some(1), ..State::default() });
        let progress = in_state(State { completed: Some(log_uniform(self.from.rng, 1, 8)), ..State::default() });
        let occasions = [
            (leaders, 75, in_role(Role::Leader), "all", "it"),
            (leaders, 40, in_role(Role::Leader), "it", "all"),
            (leaders, 30, in_role(Role::Candidate), "all", "it"),
            (leaders, 40, in_role(Role::Follower), "all", "it"),
            (leaders, 60, after(DEPOSED_LEADER), "all", "it"),
            (leaders, 60, after(DEPOSED_LEADER), "it", "all"),
            (true, 40, new_epoch, "random", "all"),
            (true, if leaders { 20 } else { 70 }, progress.clone(), "random", "all"),
            (true, if leaders { 20 } else { 70 }, progress, "all", "random"),
        ];
        // One old message often undoes what another has set up, so most runs have few.
        let density = weighted(self.from.rng, &[(1, 30), (1, 60), (1, 100)]);
        for (applies, share, trigger, from, to) in occasions {
            let count =
                if applies && percent(self.from.rng, share * density / 100) { self.from.rng.between(1, 2) } else { 0 };
            for _ in 0..count {
                let (redelivery, longest) = (self.redelivery(from, to, max_age), self.round_trips(10, 300));
                self.react(redelivery, &trigger, (Span::ZERO, longest));
            }
        }
        // A message that was lost or is obsolete may also matter in the middle of an exchange.
        for _ in 0..self.from.rng.between(0, 1) {
            let (trigger, from) = (self.trigger().0, weighted(self.from.rng, &[(2, "all"), (1, "random")]));
            let to = self.involved(&trigger);
            let (redelivery, longest) = (self.redelivery(from, to, max_age), self.round_trips(1, 100));
            self.react(redelivery, &trigger, (Span::ZERO, longest));
        }
        if percent(self.from.rng, 60) {
            let (redelivery, period) = (self.redelivery("all", "random", max_age), self.round_trips(50, 800));
            self.faults.push(redelivery.every(scale(period, 20), period));
        }
        if leaders && percent(self.from.rng, 80) {
            self.follow_surprises(max_age);
        }
        if leaders {
            self.deposed_reads();
        }
    }

    /// Keeps the leader from repairing what an old message has changed, and lets its receiver act.
    fn follow_surprises(&mut self, max_age: Option<Span>) {
        let (surprise, at_once, lasting) = (after(SURPRISE), (Span::ZERO, Span::ZERO), self.round_trips(300, 1_200));
        self.react(fault("isolate", &[("node", "leader")]).lasting(scale(lasting, 60), lasting), &surprise, at_once);
        if self.from.model.commands.contains(&"campaign") && percent(self.from.rng, 60) {
            // A candidate would abandon the election that the old message has started.
            let follower = Trigger { state: in_role(Role::Follower).state, ..surprise.clone() };
            self.react(fault("campaign", &[("node", "it")]), &follower, at_once);
        }
        if percent(self.from.rng, 50) {
            let redelivery = self.redelivery("sender", "it", max_age);
            self.react(redelivery, &surprise, at_once);
        }
    }

    /// Writes at a new leader, and reads at the deposed one.
    pub(super) fn deposed_reads(&mut self) {
        let (deposed, trip) = (after(DEPOSED_LEADER), round_trip(&self.run.plan));
        let [write, read] = [("sender", "write"), ("it", "read")]
            .map(|(node, operation)| fault("client-request", &[("node", node), ("operation", operation)]));
        self.react(write, &deposed, (Span::ZERO, trip.times(2)));
        self.react(read, &deposed, (Span::ZERO, trip.times(2)));
    }

    /// Cuts the power of a node that has just sent something without waiting for its sync.
    pub(super) fn power_cuts(&mut self) {
        for kind in self.from.model.messages.iter().chain(&["Answer"]) {
            if percent(self.from.rng, 50) {
                let (kind, nth) = (format!("{UNSYNCED}{kind}"), log_uniform(self.from.rng, 1, 30));
                let occasion = Occasion::Message { kind, nth, epoch: None, from: None, to: None, phase: Phase::Sent };
                let disk = weighted(self.from.rng, &[(4, "lose-unsynced"), (1, "torn")]);
                let crash = fault("crash", &[("node", "sender"), ("disk", disk), ("max-down", "any")]);
                let (down, trigger) =
                    (self.round_trips(5, 400), Trigger { occasion: Some(occasion), ..Trigger::default() });
                self.react(crash.lasting(scale(down, 20), down), &trigger, (Span::ZERO, Span::ZERO));
            }
        }
    }

    /// Loses one type of message for several timeouts, so that the others have to make up for it.
    pub(super) fn mute(&mut self) {
        let Some(&kind) = self.from.rng.pick(self.from.model.messages) else { return };
        let (from, to) = weighted(self.from.rng, &[(2, ("all", "all")), (2, ("all", "random")), (3, ("some", "some"))]);
        let lasting = multiple(self.from.rng, self.timeout, 100, 800);
        let cut = fault("cut", &[("from", from), ("to", to), ("message", kind)]);
        self.faults.push(cut.lasting(scale(lasting, 50), lasting).every(scale(lasting, 20), lasting));
    }

    /// Repeats a few steps at intervals of round trips, each a cut with a command or a restart.
    /// Roles then change many times in a short run, often between the same few nodes.
    pub(super) fn churn(&mut self) {
        let mut favourites = self.voters.clone();
        self.from.rng.shuffle(&mut favourites);
        favourites.truncate(weighted(self.from.rng, &[(2, 2), (1, 3), (1, usize::MAX)]));
        // Without a command for it, only a timeout replaces a leader.
        let is_quick = self.from.model.commands.contains(&"campaign") || !self.from.model.leaders;
        let slow_share = if is_quick { weighted(self.from.rng, &[(2, 5), (1, 30), (1, 70)]) } else { 80 };
        let (node, steps) = (if self.from.model.leaders { "leader" } else { "random" }, self.from.rng.between(2, 4));
        for step in 0..steps as usize {
            let is_slow = percent(self.from.rng, slow_share);
            let lasting =
                if is_slow { multiple(self.from.rng, self.timeout, 60, 250) } else { self.round_trips(100, 600) };
            // The faults of one step share a fixed period, so that they stay together.
            let period =
                multiple(self.from.rng, lasting.max(round_trip(&self.run.plan).times(4)).times(steps), 100, 300);
            let heir = favourites.get(step % favourites.len().max(1)).copied().unwrap_or(NodeId::at(0));
            let faults = match is_quick && self.from.model.leaders && percent(self.from.rng, 50) {
                true => self.depose(&heir.to_string(), lasting),
                false => self.cut(lasting).into_iter().chain(self.deed(&heir.to_string(), lasting)).collect(),
            };
            // The responses to this request may be lost, and redelivered much later.
            let request = percent(self.from.rng, 80).then(|| {
                let operation = weighted(self.from.rng, &[(1, "read"), (1, "write")]);
                fault("client-request", &[("node", node), ("operation", operation)])
            });
            self.faults.extend(request.into_iter().chain(faults).map(|fault| fault.every(period, period)));
        }
        let period = self.round_trips(100, 800);
        self.faults.push(fault("client-request", &[("node", node)]).every(scale(period, 20), period));
    }

    /// Replaces a leader without its knowledge, before its timeout. It either hears nothing, or is
    /// cut off. The others restart, so that they no longer protect it.
    fn depose(&mut self, heir: &str, lasting: Span) -> Vec<PlannedFault> {
        let (trip, is_heard) = (round_trip(&self.run.plan), percent(self.from.rng, 50));
        let cut = fault("cut", &[("from", "all"), ("to", "leader"), ("both", if is_heard { "false" } else { "true" })]);
        let restart = fault("crash", &[("node", "not(leader)"), ("disk", "keep-unsynced"), ("max-down", "any")]);
        let (lasting, delay) = (lasting.max(trip.times(5)), if is_heard { scale(trip, 50) } else { Span::ZERO });
        let later = |fault: PlannedFault, delay: Span| PlannedFault { from: Instant::ZERO + delay, ..fault };
        vec![
            cut.lasting(lasting, lasting.times(2)),
            later(restart.lasting(Span::nanos(1), Span::nanos(1)), delay),
            later(fault("campaign", &[("node", heir)]), delay + Span::nanos(2)),
        ]
    }

    fn cut(&mut self, lasting: Span) -> Option<PlannedFault> {
        let (node, rng) = (if self.from.model.leaders { "leader" } else { "random" }, &mut *self.from.rng);
        let kind = if self.from.model.under_way.is_none() && percent(rng, 40) { "hold" } else { "cut" };
        let cut = match rng.weighted(&[2, 4, 2, 2, 2, 1]) {
            0 => return None,
            1 => fault(kind, &[("from", node), ("to", "all"), ("both", "true")]),
            2 if percent(rng, 50) => fault(kind, &[("from", node), ("to", "all")]),
            2 => fault(kind, &[("from", "all"), ("to", node)]),
            3 => fault(kind, &[("from", "some"), ("to", "some"), ("both", "true")]),
            4 => fault(kind, &[("from", "some"), ("to", "all"), ("message", rng.pick(self.from.model.messages)?)]),
            _ => fault("partition", &[]),
        };
        Some(cut.lasting(scale(lasting, 50), lasting))
    }

    /// Samples a command or a restart, which may make `heir` the leader.
    fn deed(&mut self, heir: &str, lasting: Span) -> Vec<PlannedFault> {
        let (model, rng) = (self.from.model, &mut *self.from.rng);
        let (leader, obeys) =
            (if model.leaders { "leader" } else { "random" }, |name| u32::from(model.commands.contains(&name)));
        let restart = |node: &str, down: Span| {
            fault("crash", &[("node", node), ("disk", "lose-unsynced"), ("max-down", "any")])
                .lasting(Span::nanos(1), down)
        };
        let campaign = fault("campaign", &[("node", heir)]);
        match rng.weighted(&[2, 6 * obeys("campaign"), 6 * obeys("transfer"), 2 * obeys("reconfigure"), 2, 1]) {
            0 => Vec::new(),
            1 => vec![campaign],
            2 => vec![fault("transfer", &[("node", leader), ("to", heir)])],
            3 => vec![fault(
                "reconfigure",
                &[("node", leader), ("members", weighted(rng, &[(3, "majority"), (1, "all")]))],
            )],
            4 => vec![restart(weighted(rng, &[(2, leader), (3, "random")]), multiple(rng, lasting, 3, 200))],
            // The others restart, and so forget their leader.
            _ => vec![restart(&format!("not({leader})"), Span::nanos(1))],
        }
    }

    /// Returns the limit on the age of a redelivered message, or `None` if the run allows none.
    fn max_age(&self) -> Option<Option<Span>> {
        let limit = self.from.model.under_way.map(|limit| scale(limit, 70));
        let is_too_tight = limit.is_some_and(|limit| limit < round_trip(&self.run.plan));
        (!is_too_tight && !self.run.rejects_duplicates(limit.unwrap_or(self.window))).then_some(limit)
    }

    fn redelivery(&mut self, from: &str, to: &str, max_age: Option<Span>) -> PlannedFault {
        let mut redelivery = fault("redeliver", &[("from", from), ("to", to)]);
        redelivery.args.set("replies", Value::Count(weighted(self.from.rng, &[(3, 0), (4, 1), (2, 2)])));
        if let Some(kind) = self.from.rng.pick(self.from.model.messages).filter(|_| percent(self.from.rng, 25)) {
            redelivery.args.set("message", Value::Text((*kind).to_owned()));
        }
        max_age.into_iter().for_each(|limit| redelivery.args.set("max-age", Value::Span(limit)));
        redelivery
    }

    fn react(&mut self, fault: PlannedFault, trigger: &Trigger, delay: (Span, Span)) {
        self.faults.push(PlannedFault { start: Start::When(trigger.clone(), delay), times: TIMES, ..fault });
    }

    /// Samples a span between two percentages of a round trip.
    fn round_trips(&mut self, low: u64, high: u64) -> Span {
        multiple(self.from.rng, round_trip(&self.run.plan), low, high)
    }
}
