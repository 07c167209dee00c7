//! What must hold of Zab and of its sessions, checked on the outputs of each event.
//!
//! Zxids say where each change and each answer belongs, so no check needs a search.

use std::fmt;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;

mod broadcast;
mod data;
mod session;
#[cfg(test)]
mod tests;

use super::Zab;
use super::config::Config;
use super::tree::Tree;
use super::types::{Output, Zxid};
use broadcast::Broadcast;
use session::View;

/// The properties of Zab.
pub(super) const PROPERTIES: &[Property] = &[
    Property {
        name: "one-leader-an-epoch",
        doc: "at most one leader is established per epoch (ZooKeeper's TLA+ model)",
    },
    Property {
        name: "prefix-consistency",
        doc: "a log is a prefix of the history of the leader that proposed its last transaction (adapted from ZooKeeper's TLA+ model, which states this for the committed prefix)",
    },
    Property { name: "integrity", doc: "a server delivers only transactions that a primary has broadcast (Zab §III)" },
    Property {
        name: "total-order",
        doc: "all servers that deliver a transaction have delivered the same transactions before it (Zab §III)",
    },
    Property {
        name: "agreement",
        doc: "of any two servers, one has delivered every transaction that the other has (Zab §III)",
    },
    Property {
        name: "local-primary-order",
        doc: "a primary's transactions are delivered in broadcast order, without gaps (Zab §III)",
    },
    Property {
        name: "global-primary-order",
        doc: "transactions from an earlier epoch are delivered before transactions from a later epoch (Zab §III)",
    },
    Property {
        name: "primary-integrity",
        doc: "a primary starts with every transaction from earlier epochs that is ever delivered (Zab §III)",
    },
    Property {
        name: "replicas-agree",
        doc: "a server's tree, and every read from it, reflects exactly the transactions up to its zxid (ZooKeeper §4.3)",
    },
    Property {
        name: "linearizable-writes",
        doc: "a write is delivered at most once, before its response, and its result follows from the preceding writes (ZooKeeper §2.3)",
    },
    Property {
        name: "session-monotone",
        doc: "an agent never sees an older tree than it has already seen, on any server (ZooKeeper §4.4)",
    },
    Property {
        name: "event-before-data",
        doc: "an agent receives a watch event before any response that reflects the change (ZooKeeper §2.3)",
    },
    Property {
        name: "observers-catch-up",
        doc: "after the heal, observers deliver every transaction that servers delivered before the heal",
    },
];

type Checked = Result<(), Box<InvariantViolation>>;

#[cold]
#[inline(never)]
fn violated(property: &'static str, story: fmt::Arguments<'_>) -> Box<InvariantViolation> {
    InvariantViolation::new(property, story.to_string())
}

/// The invariants of Zab.
#[derive(Clone, Default)]
pub struct Monitor {
    now: Now,
    broadcast: Broadcast,
    /// By node: the number of its last event that was checked, and what it has seen as an agent.
    nodes: Vec<(u64, View)>,
    servers: usize,
    every_event: bool,
    heal: Option<Instant>,
    /// The last transaction that was delivered before the heal.
    before_heal: Zxid,
    selection: Selection,
}

impl Monitor {
    fn check(&mut self, node: NodeId, output: &Output, tree: Option<&Tree>) -> Checked {
        let (here, broadcast, view) =
            (NodeEvent::of(node, self.now), &mut self.broadcast, &mut self.nodes[node.index()].1);
        match output {
            Output::Established { epoch, last } => broadcast.establish(*epoch, *last, here)?,
            Output::Broadcast { txn, after } => broadcast.propose(txn, *after, here),
            Output::Logged { zxid, after } => self.selection.filter(broadcast.log(*zxid, *after, node))?,
            Output::Delivered { txn, after } => broadcast.deliver(txn, *after, here)?,
            Output::Ready => {
                let tree = tree.expect("only servers become ready");
                broadcast.up_to(tree.zxid, here)?;
                broadcast.check_tree(tree, node)?;
            }
            Output::Connected(at) => {
                let data = broadcast.up_to(*at, here)?;
                if !self.every_event {
                    view.forget_transient_entries(*at, data);
                }
                view.see(*at, data, here, &self.selection)?;
            }
            Output::Written { id, ret, at } => {
                let data = broadcast.up_to(*at, here)?;
                view.see(*at, data, here, &self.selection)?;
                self.selection.filter(data.check_result(*id, ret, *at, node))?;
            }
            Output::Read { id, key, state, at, watch } => {
                let data = broadcast.up_to(*at, here)?;
                view.see(*at, data, here, &self.selection)?;
                self.selection.filter(data.check_read(*id, *key, state, *at, node))?;
                if *watch {
                    view.watches.insert(*key, (*at, here));
                }
            }
            Output::Notified(key) => drop(view.watches.remove(key)),
        }
        if self.heal.is_none_or(|heal| self.now.at <= heal) {
            self.before_heal = self.broadcast.last();
        }
        Ok(())
    }

    fn check_healed(&self, node: NodeId, tree: &Tree) -> Checked {
        let (has, due) = (tree.zxid, self.before_heal);
        if node.index() >= self.servers && has < due {
            let story = format_args!(
                "observer {node} has delivered up to {has}; expected at least {due}, which was delivered before the heal"
            );
            let violation = violated("observers-catch-up", story);
            self.selection.report(violation.against_any(self.broadcast.delivery(due), "delivered the transaction"))?;
        }
        self.broadcast.check_tree(tree, node)
    }
}

impl Invariants<Zab> for Monitor {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &["observers-catch-up"];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            "one-leader-an-epoch" => Some("leader-changes"),
            "event-before-data" => Some("watches-fired"),
            "observers-catch-up" => Some("observers-joined"),
            "linearizable-writes" => Some("completed-writes"),
            "session-monotone" => Some("completed-ops"),
            _ => Some("commits"),
        }
    }

    fn new(nodes: usize) -> Monitor {
        Monitor { nodes: vec![Default::default(); nodes], ..Monitor::default() }
    }

    fn configured(self, config: &Config) -> Monitor {
        Monitor { servers: config.servers, every_event: config.every_event, heal: config.heal, ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
        self.broadcast.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Zab) -> Checked {
        if std::mem::replace(&mut self.nodes[id.index()].0, node.events) == node.events {
            return Ok(());
        }
        for output in node.outputs() {
            self.check(id, output, node.tree()).or_else(|violation| self.selection.report(violation))?;
        }
        Ok(())
    }

    fn after_crash(&mut self, id: NodeId) {
        self.nodes[id.index()] = Default::default();
    }

    fn after_heal(&mut self, nodes: &[Option<&Zab>], _: &History<Any>) -> Checked {
        for (id, node) in NodeId::all(nodes.len()).zip(nodes) {
            node.and_then(Zab::tree).map_or(Ok(()), |tree| self.check_healed(id, tree))?;
        }
        Ok(())
    }
}
