//! Measures the figures of each node, if the plan has columns or bounds. It only observes the run.

mod load;
mod service;

use super::{Core, shares};
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::facts::Role;
use crate::judge::hosted::indexes::commits_in_log_of;
use crate::judge::membership::Membership;
use crate::judge::membership::has_open_change;
use crate::plan::figure::Figure;
use crate::result::figures::{Figures, Measurement, staleness};
use crate::spec::Spec;
use load::Load;
pub(super) use service::new_waits;

/// The counters that nodes have besides their milestones.
const COUNTERS: [&str; 3] = ["leader-changes", "elections", "crashes"];

#[derive(Clone)]
pub(super) struct Meter {
    /// The figures that the nodes' steps change.
    figures: Figures,
    /// Those at the end of a preload.
    preloaded: Figures,
    /// Those of the measured interval, once it has ended.
    closed: Option<Figures>,
    members: Vec<Member>,
    load: Load,
}

#[derive(Clone, Default)]
struct Member {
    /// Whether it could follow the log at the last change of a role or a fault.
    is_present: bool,
    /// Whether the latest membership change lists it. A joiner may learn its role only at the end.
    is_invited: bool,
    /// The time for which it had been present at its last arrival or departure, and when that was.
    presence: (Span, Instant),
    /// Its unfinished catch-ups, the oldest first. An absence suspends them, and does not end them.
    backlogs: Vec<Backlog>,
    /// How long the oldest had lasted when a membership change omitted the node.
    cancelled: Option<Span>,
    /// The entries that it had applied when its process last ended.
    applied_at_stop: u64,
}

#[derive(Clone, Copy)]
struct Backlog {
    /// The time for which the member had been present before this return.
    start: Span,
    /// The entries that were committed by then.
    entries: u64,
}

impl Member {
    /// Returns the time for which it has been present.
    fn time_present(&self, now: Instant) -> Span {
        let (before, since) = self.presence;
        if self.is_present { before + now.since(since) } else { before }
    }

    /// Returns for how long it has been catching up, if it is.
    fn wait(&self, now: Instant) -> Option<Span> {
        self.backlogs.first().map(|oldest| self.time_present(now) - oldest.start)
    }
}

impl Meter {
    pub(super) fn new(nodes: usize) -> Meter {
        Meter {
            figures: Figures::default(),
            preloaded: Figures::default(),
            closed: None,
            members: vec![Member::default(); nodes],
            load: Load::default(),
        }
    }
}

impl Core<'_> {
    /// Adds one to a counter of a node.
    #[inline]
    pub(super) fn count_for(&mut self, node: NodeId, name: &'static str) {
        if let Some(meter) = self.meter.as_mut().filter(|_| node.index() < self.plan.nodes) {
            meter.figures.add(name, Some(Endpoint::Node(node)), 1);
        }
    }

    pub(super) fn measure_invitation(&mut self, wanted: &[NodeId]) {
        let Some(meter) = &mut self.meter else { return };
        for (node, member) in NodeId::all(self.plan.nodes).zip(&mut meter.members) {
            member.is_invited = wanted.contains(&node);
            member.cancelled = member.cancelled.or(member.wait(self.now)).filter(|_| !member.is_invited);
        }
        self.measure_returns();
    }

    /// Starts the catch-up of each node that has restarted, resumed, reconnected or joined.
    pub(super) fn measure_returns(&mut self) {
        let Some(mut meter) = self.meter.take() else { return };
        for (node, member) in NodeId::all(self.plan.nodes).zip(&mut meter.members) {
            let is_present = self.can_follow(node, member.is_invited);
            if member.is_present != is_present {
                let (start, entries) = (member.time_present(self.now), commits_in_log_of(&self.cluster(), node));
                (member.is_present, member.presence) = (is_present, (start, self.now));
                let is_measured = is_present && entries > 0 && meter.closed.is_none();
                member.backlogs.extend(is_measured.then_some(Backlog { start, entries }));
            }
        }
        self.meter = Some(meter);
        NodeId::all(self.plan.nodes).for_each(|node| self.measure_progress(node));
    }

    fn can_follow(&self, node: NodeId, is_invited: bool) -> bool {
        let machine = &self.machines[node.index()];
        let is_member = match machine.observation.role {
            Role::Leader | Role::Candidate | Role::Follower | Role::Learner => is_invited || !machine.is_removed,
            Role::Outsider => is_invited,
            Role::Peer | Role::Faulty => false,
        };
        machine.up && !machine.is_paused() && is_member && self.cluster().reaches_majority(node, u64::MAX)
    }

    /// Ends the catch-ups of a node whose entries it has applied.
    #[inline]
    pub(super) fn measure_progress(&mut self, node: NodeId) {
        let Some(meter) = &mut self.meter else { return };
        let applied = self.machines[node.index()].observation.applied;
        let Some(member) = meter.members.get_mut(node.index()) else { return };
        let done = member.backlogs.iter().take_while(|backlog| applied >= backlog.entries).count();
        if let Some(wait) = member.wait(self.now).filter(|_| done > 0) {
            meter.figures.raise("catch-up", Endpoint::Node(node), wait.into());
            member.backlogs.drain(..done);
            member.cancelled = None;
        }
    }

    /// Takes the last measurements of a node whose process is about to end.
    pub(super) fn measure_stop(&mut self, node: NodeId) {
        self.measure_keys(node);
        self.measure_served(node);
        self.end_work(node, self.now);
        if let Some(member) = self.meter.as_mut().and_then(|meter| meter.members.get_mut(node.index())) {
            member.applied_at_stop = self.machines[node.index()].observation.applied;
        }
    }

    /// Reads the numbers of keys from a node whose process or run is about to end. It counts the
    /// received keys from its start.
    fn measure_keys(&mut self, node: NodeId) {
        let (Some(meter), Some(nodes)) = (&mut self.meter, &self.nodes) else { return };
        let of = Some(Endpoint::Node(node));
        for (name, text) in nodes.details(node) {
            match (name, text.parse::<u64>()) {
                ("stored-keys", Ok(count)) => meter.figures.set("keys-stored", of, count),
                ("keys-received", Ok(count)) => {
                    [of, None].into_iter().for_each(|of| meter.figures.add("keys-moved", of, count))
                }
                _ => {}
            }
        }
    }

    /// Returns each member with the committed entries that it has not applied. A member that is
    /// down keeps falling behind.
    fn lags(&self, states: &[Member]) -> Vec<(NodeId, u64)> {
        // After a panic, there are no nodes to ask for the members.
        if self.nodes.is_none() || self.coverage.commits == 0 {
            return Vec::new();
        }
        let (views, learners) = (Membership::of(&self.cluster()), self.cluster().learners());
        let members = NodeId::all(self.plan.nodes).filter(|node| views.all_include(*node) || learners.contains(node));
        let lag = |node: NodeId| {
            let (role, applied) = match &self.machines[node.index()] {
                machine if machine.up => (machine.observation.role, machine.observation.applied),
                machine => (machine.last_role, states[node.index()].applied_at_stop),
            };
            (role != Role::Peer).then(|| (node, commits_in_log_of(&self.cluster(), node).saturating_sub(applied)))
        };
        members.filter_map(lag).collect()
    }

    fn running_nodes(&self) -> Vec<NodeId> {
        NodeId::all(self.plan.nodes).filter(|node| self.machines[node.index()].up).collect()
    }

    /// Ends the measured interval, unless it has ended. Whatever has begun is still measured.
    pub(super) fn close_figures(&mut self, end: Instant) {
        if self.waits.is_closed() {
            return;
        }
        self.end_preload();
        self.waits.close(end, self.coverage.sent);
        if self.meter.is_none() {
            return;
        }
        self.measure_traffic(end);
        for node in self.running_nodes() {
            self.measure_served(node);
            self.end_work(node, Instant::MAX);
        }
        if self.nodes.is_some() {
            self.mark_removed_nodes();
        }
        let Some(mut meter) = self.meter.take() else { return };
        let mut figures = self.figures_of_interval(&meter);
        figures.subtract(&meter.preloaded, &["messages-sent", "requests", "served"]);
        meter.closed = Some(figures);
        self.meter = Some(meter);
    }

    /// Notes the traffic of a preload that has just ended, which the figures omit.
    pub(super) fn measure_preload(&mut self) {
        self.waits.omit_messages(self.coverage.sent);
        let Some(meter) = self.meter.clone() else { return };
        self.running_nodes().into_iter().for_each(|node| self.measure_served(node));
        let preloaded = self.meter.as_ref().map_or_default(|counted| self.figures_of_interval(counted));
        self.meter = Some(Box::new(Meter { preloaded, ..*meter }));
    }

    /// Returns the counts of the interval, and the state at its end.
    fn figures_of_interval(&self, meter: &Meter) -> Figures {
        let mut figures = meter.figures.clone();
        for (name, count) in self.coverage.named() {
            figures.set(name.to_owned(), None, count);
        }
        // The coverage gets these two only with the verdict.
        let injected = self.injector.injected();
        figures.set("faults", None, injected.len() as u64);
        figures.set("faults-acted", None, injected.iter().filter(|fault| fault.acted > 0).count() as u64);
        for (node, lag) in self.lags(&meter.members) {
            figures.raise("lag", Endpoint::Node(node), lag.into());
        }
        for node in NodeId::all(self.plan.nodes).map(Endpoint::Node) {
            let milestones = self.traits.milestones.iter().map(|milestone| milestone.name);
            for name in milestones.chain(COUNTERS).chain(["messages-sent", "requests"]) {
                figures.add(name, Some(node), 0);
            }
        }
        for sent in self.network.sent() {
            figures.add("messages-sent", Some(sent.from), sent.count);
            if matches!(sent.from, Endpoint::Client(_)) {
                [Some(sent.to), None].into_iter().for_each(|of| figures.add("requests", of, sent.count));
            }
        }
        self.add_load(&meter.load, &mut figures);
        figures
    }

    /// Ends all measurements with the run, and returns its figures if it has any.
    pub(super) fn take_figures<S: Spec>(&mut self, end: Instant) -> Option<Figures> {
        self.close_figures(end);
        self.waits.finish(end);
        self.meter.as_ref()?;
        self.running_nodes().into_iter().for_each(|node| self.measure_keys(node));
        if self.nodes.is_some() {
            self.mark_removed_nodes();
        }
        let Meter { figures: latest, closed, members, load, .. } = *self.meter.take()?;
        let mut figures = closed?;
        figures.replace(&latest, &["catch-up", "keys-stored", "keys-moved"]);
        self.add_unfinished_catch_ups(&members, &mut figures, end);
        for node in NodeId::all(self.plan.nodes).map(Endpoint::Node) {
            figures.get("keys-stored", node).into_iter().for_each(|count| figures.raise("keys-stored", node, count));
        }
        if let Some(nodes) = self.nodes.as_deref() {
            shares::measure(&self.cluster(), nodes, &self.machines, &mut figures);
        }
        if self.nodes.is_some() && has_open_change(&self.cluster()) {
            ["share-moved", "keys-moved"].into_iter().for_each(|name| figures.mark_lower_bound(name));
        }
        if let Some(longest) = self.longest_rebalancing(&load, end) {
            figures.set("rebalance", None, longest);
        }
        self.waits.add_figures(&mut figures);
        if self.plan.requests(&staleness::NAMES) {
            let (history, last) = (self.history::<S>(), self.waits.load_interval().end);
            staleness::add_figures(&mut figures, &history[..history.partition_point(|it| it.invoked.at < last)]);
        }
        Some(figures)
    }

    fn add_unfinished_catch_ups(&self, members: &[Member], figures: &mut Figures, end: Instant) {
        let has_caught_up = !figures.select(&Figure::read("catch-up")).is_empty();
        for ((node, member), machine) in NodeId::all(self.plan.nodes).zip(members).zip(&self.machines) {
            // A node may never learn of its removal, after which it has nothing to catch up with.
            let is_member = member.is_invited || !machine.is_removed;
            // The catch-up of a member that runs, but is cut off, is still to come.
            let follows = matches!(machine.observation.role, Role::Follower | Role::Candidate);
            let is_cut_off = has_caught_up && machine.up && follows && !member.is_present;
            let wait = member.wait(end).or(is_cut_off.then_some(Span::ZERO));
            if let Some(wait) = if is_member { wait } else { member.cancelled } {
                let unfinished = Measurement { value: wait.as_nanos(), is_lower_bound: true };
                figures.raise("catch-up", Endpoint::Node(node), unfinished);
            }
        }
    }
}
