//! The versions of each key and hint, and the ring, for figures.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::facts::view::{Cell, Ring, View};
use shaketable_sim::spec::{Data, Spec};

use super::Dynamo;
use super::versions::{Object, Version};

impl<S: Spec> Dynamo<S> {
    pub(super) fn show_keys(&self, view: &mut View<'_>) {
        if let Some(replica) = &self.replica {
            for &key in view.unseen(replica.changes()) {
                view.key("key", key, replica.owned_object(key).and_then(cell));
                view.key("hint", key, replica.hint(key).and_then(|hint| cell(&hint.object)));
            }
        }
        let (ring, table) = (self.ring(), &self.preferences.table);
        let build = || {
            let members = Vec::from_iter(ring.members.iter().map(NodeId::to_string)).join(" ");
            let version = format!("{}.{}", ring.epoch.number, ring.epoch.by);
            Ring::new(version, members, table.tokens())
        };
        view.ring(ring, build, |key| {
            key.parse().ok().map(|key: Key| (table.point(key).place(), table.replicas(key).to_vec()))
        });
    }
}

/// Siblings share one cell. A tombstone's value is `null`.
fn cell<V: Data + PartialEq + Default>(object: &Object<V>) -> Option<Cell> {
    let versions = object.versions();
    let counter = versions.last()?.dot.counter;
    let cell = match versions {
        [Version { value, .. }] => Cell::serialized(counter, value),
        _ => Cell::serialized(counter, &Vec::from_iter(versions.iter().map(|version| &version.value))),
    };
    Some(cell.version(Vec::from_iter(versions.iter().map(|version| version.dot.to_string())).join("+")))
}
