//! The replicated state machine: what is ready, what is with whom, and what is dead. It is one
//! object, since a consumer is suspected in all queues at once.
//!
//! Calls are repeated and may arrive late, so a step that comes again does no harm. At worst it
//! makes a delivery that nobody works on, which comes back.

use std::fmt;

use serde::Serialize;
use shaketable_protocols::raft::Raft;
use shaketable_protocols::shared::replicated::ByRules;
use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::{Spec, queue};

use super::rules::Rules;

/// The number of a delivery.
pub type Tag = u64;

/// The specification of the state machine.
#[derive(Clone, Debug)]
pub struct Deliveries;

/// A message in a queue.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Item {
    /// Its number among all publications, from 1.
    pub(super) number: u64,
    pub(super) queue: Key,
    pub(super) value: u64,
    /// How often it was delivered.
    pub(super) deliveries: u32,
}

/// A message that a consumer holds.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Delivery {
    pub(super) item: Item,
    pub(super) consumer: NodeId,
    /// The client's operation for which it was taken.
    pub(super) op: OpId,
}

/// The state of all queues.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct State {
    /// Number of publications.
    pub(super) published: u64,
    last_tag: Tag,
    /// In the order in which they are to be delivered.
    pub(super) ready: Vec<Item>,
    pub(super) held: Map<Tag, Delivery>,
    pub(super) dead: Vec<Item>,
    /// The agents to which something was delivered.
    consumers: Vec<NodeId>,
    /// The last operation of each client that is complete, and its result: a client may repeat it
    /// at another agent.
    results: Map<ClientId, (u32, queue::Ret)>,
}

/// An operation of the state machine.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(transparent)]
pub struct Op {
    pub(super) step: Step,
    #[serde(skip)]
    pub(super) limit: Option<u32>,
    #[serde(skip)]
    pub(super) rules: ByRules<dyn Rules>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Step {
    Publish(OpId, Key, u64),
    Take(OpId, Key, NodeId),
    Settle(Tag),
    Return(Tag),
    /// Nobody seems to work on these deliveries.
    Suspect(Vec<Tag>),
}

/// A result of the state machine.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ret {
    /// The client's operation is complete, with this result.
    Result(queue::Ret),
    /// The consumer holds this message.
    Delivered(Tag, Item),
    /// The deliveries are over.
    Returned {
        /// Number of their messages that have become dead letters.
        dead: usize,
    },
    /// The message is settled, unless it had come back before.
    Settled,
    /// Another agent works on the operation, or its client has gone on.
    Declined,
}

impl Spec for Deliveries {
    type Op = Op;
    type Ret = Ret;
    type State = State;

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply(state: &mut State, op: &Op) -> Ret {
        let rules = op.rules.0;
        match op.step {
            Step::Publish(id, queue, value) => state.repeated(id, rules).unwrap_or_else(|| {
                state.published += 1;
                state.ready.push(Item { number: state.published, queue, value, deliveries: 0 });
                state.complete(id, queue::Ret::Done)
            }),
            Step::Take(id, queue, consumer) => match state.delivery_for(id) {
                Some((tag, held)) if held.consumer == consumer => Ret::Delivered(tag, held.item),
                Some(_) => Ret::Declined,
                None => state.repeated(id, rules).unwrap_or_else(|| state.take(id, queue, consumer)),
            },
            Step::Settle(tag) => {
                if let Some(held) = state.held.remove(&tag) {
                    state.complete(held.op, queue::Ret::Value(Some(held.item.value)));
                }
                Ret::Settled
            }
            Step::Return(tag) => state.take_back(&[tag], op),
            Step::Suspect(ref tags) if rules.returns_suspected(state.consumers.len()) => state.take_back(tags, op),
            Step::Suspect(_) => Ret::Declined,
        }
    }

    fn is_read(_: &Op) -> bool {
        false
    }

    fn is_idempotent(_: &Op) -> bool {
        true
    }
}

impl State {
    /// Returns the state of a replica; `None` before its first operation.
    pub fn of(replica: &Raft<Deliveries>) -> Option<&State> {
        replica.service().objects().next().map(|(_, state)| state)
    }

    /// Returns all messages that are not settled.
    pub(super) fn items(&self) -> impl Iterator<Item = &Item> {
        self.dead.iter().chain(self.held.values().map(|held| &held.item)).chain(&self.ready)
    }

    fn delivery_for(&self, op: OpId) -> Option<(Tag, Delivery)> {
        self.held.iter().find(|(_, held)| held.op == op).map(|(tag, held)| (*tag, *held))
    }

    /// Returns the answer to an operation that is not to be carried out any more.
    fn repeated(&self, id: OpId, rules: &dyn Rules) -> Option<Ret> {
        let (last, ret) = self.results.get(&id.client).filter(|(last, _)| rules.is_repeat(*last, id.seq))?;
        Some(if *last == id.seq { Ret::Result(ret.clone()) } else { Ret::Declined })
    }

    fn complete(&mut self, id: OpId, ret: queue::Ret) -> Ret {
        if self.results.get(&id.client).is_none_or(|(last, _)| *last < id.seq) {
            self.results.insert(id.client, (id.seq, ret.clone()));
        }
        Ret::Result(ret)
    }

    fn take(&mut self, op: OpId, queue: Key, consumer: NodeId) -> Ret {
        let Some(place) = self.ready.iter().position(|item| item.queue == queue) else {
            return self.complete(op, queue::Ret::Value(None));
        };
        if !self.consumers.contains(&consumer) {
            self.consumers.push(consumer);
        }
        let mut item = self.ready.remove(place);
        item.deliveries += 1;
        self.last_tag += 1;
        self.held.insert(self.last_tag, Delivery { item, consumer, op });
        Ret::Delivered(self.last_tag, item)
    }

    fn take_back(&mut self, tags: &[Tag], Op { limit, rules: ByRules(rules), .. }: &Op) -> Ret {
        let back = tags.iter().filter_map(|tag| self.held.remove(tag));
        let back: Map<u64, Item> = back.map(|held| (rules.return_rank(held.item.number), held.item)).collect();
        let before = self.dead.len();
        for item in back.into_values() {
            if limit.is_some_and(|limit| rules.is_dead(item.deliveries, limit)) {
                self.dead.push(item);
            } else {
                let returned = self.ready.iter().take_while(|item| item.deliveries > 0).count();
                self.ready.insert(rules.return_place(returned, self.ready.len()), item);
            }
        }
        Ret::Returned { dead: self.dead.len() - before }
    }
}

impl fmt::Display for Item {
    /// As in `m3 (k1 7)`: the third message that was published, with its queue and value.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "m{} ({} {})", self.number, self.queue, self.value)
    }
}

impl fmt::Display for State {
    /// As in `ready [m3 m4], m2 with n4, dead [m1]`. Long lists are cut.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |items: &[Item]| {
            let first: Vec<String> = items.iter().take(8).map(|item| format!("m{}", item.number)).collect();
            first.join(" ") + if items.len() > first.len() { " …" } else { "" }
        };
        write!(f, "ready [{}]", list(&self.ready))?;
        self.held.values().try_for_each(|held| write!(f, ", m{} with {}", held.item.number, held.consumer))?;
        if self.dead.is_empty() { Ok(()) } else { write!(f, ", dead [{}]", list(&self.dead)) }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.step {
            Step::Publish(id, queue, value) => write!(f, "publish {queue} {value} for {id}"),
            Step::Take(id, queue, consumer) => write!(f, "take {queue} to {consumer} for {id}"),
            Step::Settle(tag) => write!(f, "settle d{tag}"),
            Step::Return(tag) => write!(f, "return d{tag}"),
            Step::Suspect(tags) => {
                f.write_str("suspect")?;
                tags.iter().try_for_each(|tag| write!(f, " d{tag}"))
            }
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Result(ret) => ret.fmt(f),
            Ret::Delivered(tag, item) => write!(f, "d{tag}: {item}"),
            Ret::Returned { dead } => write!(f, "returned, {dead} dead"),
            Ret::Settled => f.write_str("settled"),
            Ret::Declined => f.write_str("declined"),
        }
    }
}
