//! Raft's properties, of each group by itself, and those of the layer.

use std::marker::PhantomData;

use shaketable_protocols::raft::Raft;
use shaketable_protocols::raft::invariants::RaftInvariants;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::{Excess, Invariants, Node};
use shaketable_sim::spec::history::History;

use super::layer::Layer;
use super::{Acted, Config, Host};

/// After the heal, each group has caught up by itself.
pub const GROUPS_CATCH_UP: &str = "groups-catch-up";

/// The property of groups that Raft does not have.
pub const PROPERTY: Property = Property {
    name: GROUPS_CATCH_UP,
    doc: "after the heal, every live node has applied each group's committed entries, except recent ones, or is catching up",
};

/// How long a replica may take to apply what its group has committed.
const LAG: Span = Span::secs(1);

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct HostInvariants<L: Layer> {
    nodes: usize,
    /// Number of nodes that have replicas. They are the first ones.
    replicas: usize,
    groups: Vec<RaftInvariants>,
    /// By group: how much was committed, and by when that was known. The last entry is the present.
    /// Each has the event at which that much was first committed.
    committed: Vec<Vec<(Instant, u64, NodeEvent)>>,
    /// By node and group: the commit index, and when it last changed.
    advanced: Vec<(u64, Instant)>,
    layer: L::Invariants,
    now: Now,
    /// The group whose invariants were violated last.
    violated: Option<usize>,
    selection: Selection,
    of: PhantomData<L>,
}

impl<L: Layer> Invariants<Host<L>> for HostInvariants<L> {
    const PROPERTIES: &'static [Property] = <L::Invariants as Invariants<Host<L>>>::PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = <L::Invariants as Invariants<Host<L>>>::AFTER_HEAL;

    fn evidence(property: &str) -> Option<&'static str> {
        <L::Invariants as Invariants<Host<L>>>::evidence(property)
            .or(shaketable_protocols::raft::invariants::evidence(property))
    }

    fn new(nodes: usize) -> Self {
        HostInvariants {
            nodes,
            replicas: 0,
            groups: Vec::new(),
            committed: Vec::new(),
            advanced: Vec::new(),
            layer: Invariants::new(nodes),
            now: Now::default(),
            violated: None,
            selection: Selection::default(),
            of: PhantomData,
        }
    }

    fn configured(mut self, config: &Config<L::Config>) -> Self {
        let group =
            || Invariants::<Raft<L::Store>>::configured(Invariants::<Raft<L::Store>>::new(self.nodes), &config.raft);
        self.groups = (0..config.groups).map(|_| group()).collect();
        self.committed = vec![Vec::new(); config.groups];
        self.advanced = vec![(0, Instant::ZERO); self.nodes * config.groups];
        self.replicas = Host::<L>::replicas(config, self.nodes).len();
        self.layer = self.layer.configured(config);
        self
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
        self.groups.iter_mut().for_each(|group| Invariants::<Raft<L::Store>>::select(group, selection));
        self.layer.select(selection);
    }

    fn at(&mut self, now: Now) {
        self.now = now;
        self.layer.at(now);
    }

    fn after_event(&mut self, id: NodeId, node: &Host<L>) -> Result<(), Box<InvariantViolation>> {
        let groups = match node.acted {
            Acted::All => 0..node.groups.len(),
            Acted::One(group) => group as usize..group as usize + 1,
            Acted::None => 0..0,
        };
        for group in groups {
            let commit = node.groups[group].commit().get();
            let advanced = &mut self.advanced[id.index() * self.groups.len() + group];
            if advanced.0 != commit {
                *advanced = (commit, self.now.at);
                self.note_commit(id, group, commit);
            }
            Invariants::<Raft<L::Store>>::at(&mut self.groups[group], self.now);
            if let Err(mut breach) = self.selection.filter(self.groups[group].after_event(id, &node.groups[group])) {
                self.violated = Some(group);
                if self.groups.len() > 1 {
                    breach.story = format!("in group {}, {}", group + 1, breach.story);
                }
                return Err(breach);
            }
        }
        self.violated = None;
        self.layer.after_event(id, node)
    }

    fn unchecked(&self, property: &str) -> Option<&'static str> {
        if property == GROUPS_CATCH_UP && self.groups.len() == 1 {
            return Some("there is only one group");
        }
        self.layer.unchecked(property)
    }

    fn after_heal(
        &mut self,
        nodes: &[Option<&Host<L>>],
        history: &History<L::Service>,
    ) -> Result<(), Box<InvariantViolation>> {
        // What a single group has to catch up with, every run demands.
        let several = nodes.iter().enumerate().filter(|_| self.groups.len() > 1);
        for (index, node) in several.filter_map(|(index, node)| Some((index, (*node)?))) {
            for (group, replica) in node.groups.iter().enumerate() {
                let (seen, id) = (replica.observe(), NodeId::at(index));
                // A replica with a large backlog lags although it is catching up.
                let (_, advanced) = self.advanced[index * self.groups.len() + group];
                if self.now.at.since(advanced) <= LAG || replica.snapshot_received() > 0 {
                    continue;
                }
                let then = self.committed[group].iter().take_while(|(at, ..)| self.now.at.since(*at) > LAG).last();
                if let Some((at, commit, by)) = then.filter(|(_, commit, _)| seen.applied < *commit) {
                    let story = format!(
                        "{id} has applied {} entries of group {}; expected at least {commit}, which the group had committed at {at}",
                        seen.applied,
                        group + 1
                    );
                    let violation = InvariantViolation::new(GROUPS_CATCH_UP, story);
                    self.selection.report(violation.against(*by, "committed those entries"))?;
                }
            }
        }
        self.violated = None;
        self.layer.after_heal(nodes, history)
    }

    fn before_crash(&mut self, id: NodeId, node: &Host<L>) -> Result<(), Box<InvariantViolation>> {
        self.violated = None;
        self.layer.before_crash(id, node)
    }

    fn after_crash(&mut self, id: NodeId) {
        self.groups.iter_mut().for_each(|group| Invariants::<Raft<L::Store>>::after_crash(group, id));
        self.layer.after_crash(id);
    }

    fn after_silent_loss(&mut self, id: NodeId) {
        self.groups.iter_mut().for_each(|group| Invariants::<Raft<L::Store>>::after_silent_loss(group, id));
        self.layer.after_silent_loss(id);
    }

    fn excuse(&self, violation: &InvariantViolation) -> Option<String> {
        match self.violated {
            Some(group) => Invariants::<Raft<L::Store>>::excuse(&self.groups[group], violation),
            None => self.layer.excuse(violation),
        }
    }

    fn tolerates(&self, excess: Excess) -> bool {
        match excess {
            Excess::SilentLoss(id) | Excess::LostDisk(id) | Excess::Clock(id) if id.index() < self.replicas => {
                self.groups.iter().any(|group| Invariants::<Raft<L::Store>>::tolerates(group, excess))
            }
            _ => self.layer.tolerates(excess),
        }
    }
}

impl<L: Layer> HostInvariants<L> {
    /// Notes how much a group has committed, a few times a second.
    fn note_commit(&mut self, id: NodeId, group: usize, commit: u64) {
        let (known, here) = (&mut self.committed[group], NodeEvent::of(id, self.now));
        match known.last_mut() {
            Some((_, last, _)) if *last >= commit => {}
            Some((at, last, by)) if self.now.at.since(*at) < Span::millis(200) => (*last, *by) = (commit, here),
            _ => known.push((self.now.at, commit, here)),
        }
    }
}
