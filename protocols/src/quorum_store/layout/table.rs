//! The replicas of each key for one list of members, computed on demand.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

use shaketable_sim::base::id::{Key, NodeId};

use super::params::{Kind, Settings};
use crate::quorum_store::key_map::KeyMap;
use crate::quorum_store::placement::bounded::Bounded;
use crate::quorum_store::placement::buckets::Buckets;
use crate::quorum_store::placement::rendezvous::Rendezvous;
use crate::quorum_store::placement::ring::Ring;
use crate::quorum_store::placement::{Member, Placement, Point};

/// Pairs of a node that gains a key, and an old replica of that key.
type Transfers = BTreeSet<(NodeId, NodeId)>;

pub struct Table {
    pub(super) members: Vec<Member>,
    pub(super) settings: Rc<Settings>,
    pub(super) placement: Box<dyn Placement>,
    replicas: RefCell<KeyMap<Rc<[NodeId]>>>,
    /// The same by arc of the ring, of which there can be far fewer than keys.
    arcs: RefCell<Vec<Option<Rc<[NodeId]>>>>,
    preferences: RefCell<KeyMap<Rc<[NodeId]>>>,
    /// The transfers that lead here from the table of these members.
    transfers: RefCell<(Vec<NodeId>, Transfers)>,
}

impl Table {
    pub(super) fn new(members: Vec<Member>, settings: &Rc<Settings>) -> Table {
        let ring = || Ring::new(&members, settings.virtual_nodes, settings.token_seed);
        let mut replicas = KeyMap::default();
        let placement: Box<dyn Placement> = match settings.kind {
            Kind::Ring => Box::new(ring()),
            Kind::Rendezvous => Box::new(Rendezvous::new(&members)),
            Kind::Jump => Box::new(Buckets::jump(&members)),
            Kind::Modulo => Box::new(Buckets::modulo(&members)),
            // The place of a key depends on the others, so all are placed at once. One that no
            // client is known to use lies on the plain ring.
            Kind::Bounded => {
                let (ring, keys) = (ring(), (0..settings.keys).map(Key::at));
                let points = Vec::from_iter(keys.clone().map(|key| point(settings, key)));
                let placed = Bounded::new(&ring, settings.load_factor).place(&points, settings.replicas);
                keys.zip(placed).for_each(|(key, nodes)| _ = replicas.get_or_insert_with(key, || nodes.into()));
                Box::new(ring)
            }
        };
        let ((arcs, preferences, transfers), settings) = (Default::default(), Rc::clone(settings));
        Table { members, settings, placement, replicas: replicas.into(), arcs, preferences, transfers }
    }

    pub(super) fn has_members(&self, nodes: &[NodeId]) -> bool {
        self.members.iter().map(|member| &member.node).eq(nodes)
    }

    pub fn point(&self, key: Key) -> Point {
        point(&self.settings, key)
    }

    /// Returns the N replicas of a key, the most preferred first.
    pub fn replicas(&self, key: Key) -> Rc<[NodeId]> {
        Rc::clone(self.replicas.borrow_mut().get_or_insert_with(key, || self.place(self.point(key))))
    }

    fn place(&self, point: Point) -> Rc<[NodeId]> {
        let place = || self.placement.place(point, self.settings.replicas).into();
        let Some(arc) = self.placement.ring().map(|ring| ring.arc(point)) else { return place() };
        let mut arcs = self.arcs.borrow_mut();
        if arcs.len() <= arc {
            arcs.resize(arc + 1, None);
        }
        Rc::clone(arcs[arc].get_or_insert_with(place))
    }

    /// Returns all members in their order of preference for a key. Its replicas come first.
    pub fn preferences(&self, key: Key) -> Rc<[NodeId]> {
        Rc::clone(self.preferences.borrow_mut().get_or_insert_with(key, || {
            let (replicas, all) = (self.replicas(key), self.placement.place(self.point(key), self.members.len()));
            replicas.iter().copied().chain(all.into_iter().filter(|node| !replicas.contains(node))).collect()
        }))
    }

    /// Returns the replicas in `old` of all possible keys that a node gains in this table.
    pub(crate) fn sources(&self, old: &Table, node: NodeId) -> Vec<NodeId> {
        let (members, transfers) = &mut *self.transfers.borrow_mut();
        if !old.has_members(members) {
            (*members, *transfers) = (old.members.iter().map(|member| member.node).collect(), Transfers::new());
            for key in (0..usize::from(u16::MAX)).map(Key::at) {
                let (before, after) = (old.replicas(key), self.replicas(key));
                let gaining = after.iter().filter(|node| !before.contains(node));
                transfers.extend(gaining.flat_map(|&to| before.iter().map(move |&from| (to, from))));
            }
        }
        let own = transfers.range((node, NodeId::at(0))..).take_while(|(to, _)| *to == node);
        own.map(|(_, from)| *from).collect()
    }

    /// Returns the position and the owner of each virtual node, if there are any.
    pub fn tokens(&self) -> impl Iterator<Item = (u64, NodeId)> {
        self.placement.ring().into_iter().flat_map(Ring::tokens)
    }
}

fn point(settings: &Settings, key: Key) -> Point {
    Point::of(settings.key_seed << 32 | key.index() as u64)
}

impl fmt::Debug for Table {
    /// Omits the caches, which are no part of a node's state.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.members.fmt(f)
    }
}
