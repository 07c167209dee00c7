//! What must hold of messages, besides Raft's properties.
//!
//! The monitor compares each new state of the queues with the one before it, and with what agents
//! have done. It does not carry out the log, so it shares no mistake with the state machine.

use std::collections::VecDeque;

use shaketable_protocols::raft::invariants::PROPERTIES as RAFT;
use shaketable_protocols::shared::tables::joined;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::any::{Any, Op};
use shaketable_sim::spec::history::{History, Outcome};
use shaketable_sim::spec::queue;

use super::agent::Agent;
use super::machine::{Item, State};
use super::{Broker, Config, Part};

const CONFIRMED_KEPT: &str = "confirmed-kept";
const SETTLED_ONCE: &str = "settled-once";
const WORKED_ON: &str = "worked-on";
const ONE_HOLDER: &str = "one-holder";
const IN_ORDER: &str = "first-deliveries-in-order";
const REPLICAS_AGREE: &str = "replicas-agree";
const ABANDONED_RETURNS: &str = "abandoned-returns";

const OWN: [Property; 7] = [
    Property {
        name: CONFIRMED_KEPT,
        doc: "a confirmed message is ready, held by a consumer or dead-lettered until a consumer settles it",
    },
    Property { name: SETTLED_ONCE, doc: "a settled (acknowledged) message is never requeued" },
    Property { name: WORKED_ON, doc: "a message is settled only after a consumer has returned it to a client" },
    Property {
        name: ONE_HOLDER,
        doc: "a message is in exactly one state: ready, held by one consumer, or dead-lettered",
    },
    Property {
        name: IN_ORDER,
        doc: "no message is delivered for the first time while an earlier message in its queue is ready",
    },
    Property {
        name: REPLICAS_AGREE,
        doc: "servers that have applied the same entries have identical queues (Raft §2)",
    },
    Property {
        name: ABANDONED_RETURNS,
        doc: "after the heal, no message stays with a consumer that is not processing it",
    },
];

/// All properties, with those of the group.
pub static PROPERTIES: &[Property] = joined!(Property: &OWN, RAFT);

/// Number of states that are kept. A replica that lags further is compared once it has caught up.
const KEPT: usize = 32;

/// What the earlier server did, in the report of a violation.
const ENQUEUED: &str = "enqueued the message";

type Checked = Result<(), Box<InvariantViolation>>;

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct Messages {
    now: Now,
    recovery: Span,
    /// By node: how many entries it had applied when it was last compared.
    applied: Vec<u64>,
    /// The latest states, each with its number of entries and where it was seen first.
    states: VecDeque<(u64, State, NodeEvent)>,
    /// By the number of the message.
    fates: Vec<Fate>,
    selection: Selection,
}

/// What is known of a message.
#[derive(Clone, Copy, Debug, Default)]
struct Fate {
    /// Its queue and its value.
    content: Option<(Key, u64)>,
    /// The number of entries of the last state that had it, and its deliveries there.
    applied: u64,
    deliveries: u32,
    /// When it was delivered, or its consumer was last seen at work on it.
    attended: Instant,
    /// Where it was first seen in a queue, and where its last delivery was first seen.
    enqueued: Option<NodeEvent>,
    delivered: Option<NodeEvent>,
    worked: bool,
    /// When a consumer asked to settle it.
    settling: Option<NodeEvent>,
    settled: bool,
}

impl Invariants<Broker> for Messages {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[ABANDONED_RETURNS];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            SETTLED_ONCE | WORKED_ON | IN_ORDER | ABANDONED_RETURNS => Some("first-deliveries"),
            CONFIRMED_KEPT | ONE_HOLDER | REPLICAS_AGREE => Some("completed-writes"),
            _ => None,
        }
    }

    fn new(nodes: usize) -> Self {
        Messages {
            now: Now::default(),
            recovery: Span::ZERO,
            applied: vec![0; nodes],
            states: VecDeque::new(),
            fates: Vec::new(),
            selection: Selection::default(),
        }
    }

    fn configured(self, config: &Config) -> Self {
        Messages { recovery: config.layer.recovery(), ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Broker) -> Checked {
        let seen = NodeEvent::of(id, self.now);
        if let Part::Agent(agent) = node.layer() {
            self.look_at_agent(agent, seen);
            return Ok(());
        }
        let replica = &node.groups()[0];
        let applied = replica.applied().get();
        let is_news = std::mem::replace(&mut self.applied[id.index()], applied) != applied;
        State::of(replica).filter(|_| is_news).map_or(Ok(()), |state| self.look_at_state(applied, state, seen))
    }

    fn before_crash(&mut self, id: NodeId, node: &Broker) -> Checked {
        self.after_event(id, node)
    }

    fn after_heal(&mut self, _: &[Option<&Broker>], history: &History<Any>) -> Checked {
        self.selection.filter(self.look_at_publications(history)).map_err(InvariantViolation::irreparable)?;
        for held in self.states.back().iter().flat_map(|(_, state, _)| state.held.values()) {
            let Fate { attended: since, delivered, .. } = self.fates[held.item.number as usize];
            if self.now.at.since(since) >= self.recovery {
                let story = format!(
                    "{} is still held by {}, which has not processed it since {since}; expected it to be requeued",
                    held.item, held.consumer
                );
                let violation = InvariantViolation::new(ABANDONED_RETURNS, story).about(held.op);
                return Err(violation.against_any(delivered, "delivered the message"));
            }
        }
        Ok(())
    }
}

impl Messages {
    /// Checks that each confirmed publication has become one message, and any other at most one.
    fn look_at_publications(&self, history: &History<Any>) -> Checked {
        // By content: how many messages are not yet owed to a confirmation, and how many are
        // unconfirmed.
        let mut counts: Map<(Key, u64), (u64, u64)> = Map::new();
        self.fates.iter().filter_map(|fate| fate.content).for_each(|content| counts.get_or_default(content).0 += 1);
        for operation in history {
            let Op::Queue(queue::Op { key, action: queue::Action::Enqueue(value) }) = operation.op else { continue };
            let (spare, unconfirmed) = counts.get_or_default((key, value));
            match operation.outcome {
                Outcome::Ok { .. } if *spare == 0 => {
                    let story = format!(
                        "lost message: the publish of {value} was confirmed, but it was never enqueued in {key}"
                    );
                    self.selection.report(InvariantViolation::new(CONFIRMED_KEPT, story).about(operation.id))?;
                }
                Outcome::Ok { .. } => *spare -= 1,
                Outcome::Unknown | Outcome::Failed => *unconfirmed += 1,
            }
        }
        let doubled = counts.iter().find(|(_, (spare, unconfirmed))| spare > unconfirmed);
        doubled.map_or(Ok(()), |((key, value), _)| {
            let story = format!("duplicate message: {value} was enqueued in {key} more often than it was published");
            let copies = self.fates.iter().filter(|fate| fate.content == Some((*key, *value)));
            Err(InvariantViolation::new(ONE_HOLDER, story)
                .against_any(copies.filter_map(|fate| fate.enqueued), ENQUEUED))
        })
    }

    fn look_at_agent(&mut self, agent: &Agent, seen: NodeEvent) {
        let held = self.states.back().into_iter().flat_map(|(_, state, _)| state.held.values());
        for held in held.filter(|held| held.consumer == seen.node && agent.jobs.contains_key(&held.op)) {
            self.fates[held.item.number as usize].attended = seen.at;
        }
        for job in agent.jobs.values() {
            if let Some(fate) = job.delivery.and_then(|(_, item)| self.fates.get_mut(item.number as usize)) {
                fate.worked |= job.worked;
                fate.settling = fate.settling.or(job.settled.then_some(seen));
            }
        }
    }

    fn look_at_state(&mut self, applied: u64, state: &State, seen: NodeEvent) -> Checked {
        if self.states.back().is_some_and(|(latest, ..)| applied <= *latest) {
            let differs = self.states.iter().rfind(|(other, ..)| *other == applied).filter(|known| known.1 != *state);
            let Some((_, other, first)) = differs else { return Ok(()) };
            let story = format!(
                "replicas diverged after {applied} entries: {} has {state}, but {} had {other}",
                seen.node, first.node
            );
            return Err(InvariantViolation::new(REPLICAS_AGREE, story).against(*first, "applied the same entries"));
        }
        let nothing = State::default();
        let before = self.states.back().map_or(&nothing, |(_, state, _)| state);
        self.fates.resize(self.fates.len().max(state.published as usize + 1), Fate::default());
        self.selection.filter(is_in_order(before, state, &self.fates))?;
        state
            .items()
            .try_for_each(|item| self.fates[item.number as usize].found(item, applied, seen, &self.selection))?;
        for number in before.items().map(|item| item.number).chain(before.published + 1..=state.published) {
            let fate = &mut self.fates[number as usize];
            if fate.applied < applied {
                self.selection.filter(fate.gone(number))?;
            }
        }
        if self.states.len() == KEPT {
            self.states.pop_front();
        }
        self.states.push_back((applied, state.clone(), seen));
        Ok(())
    }
}

/// Checks the first deliveries between two states against the messages that were ready all along.
fn is_in_order(before: &State, state: &State, fates: &[Fate]) -> Checked {
    for held in state.held.values().filter(|held| fates[held.item.number as usize].deliveries == 0) {
        let mut earlier =
            state.ready.iter().filter(|item| item.queue == held.item.queue && item.number < held.item.number);
        if let Some(passed) = earlier.find(|item| item.deliveries == 0 || before.ready.contains(item)) {
            let story = format!(
                "{} is delivered to {}; expected the earlier message {passed}, which is ready",
                held.item, held.consumer
            );
            let violation = InvariantViolation::new(IN_ORDER, story).about(held.op);
            return Err(violation.against_any(fates[passed.number as usize].enqueued, "enqueued the earlier message"));
        }
    }
    Ok(())
}

impl Fate {
    /// The state after so many entries has the message.
    fn found(&mut self, item: &Item, applied: u64, seen: NodeEvent, selection: &Selection) -> Checked {
        if self.settled {
            let violation =
                InvariantViolation::new(SETTLED_ONCE, format!("{item} was settled, but is in the queue again"));
            selection.report(violation.against_any(self.settling, "requested to settle the message"))?;
        }
        if self.applied == applied {
            let violation =
                InvariantViolation::new(ONE_HOLDER, format!("{item} appears twice in the queue state; expected once"));
            selection.report(violation.against_any(self.enqueued, ENQUEUED))?;
        }
        if item.deliveries > self.deliveries {
            (self.attended, self.delivered) = (seen.at, Some(seen));
        }
        if self.content.replace((item.queue, item.value)).is_none() {
            self.enqueued = Some(seen);
        }
        (self.applied, self.deliveries) = (applied, item.deliveries);
        Ok(())
    }

    /// The latest state does not have the message any more.
    fn gone(&mut self, number: u64) -> Checked {
        self.settled = self.settling.is_some();
        match self.settling {
            None => {
                let story = format!("lost message: m{number} is no longer in the queue, but no consumer settled it");
                Err(InvariantViolation::new(CONFIRMED_KEPT, story).against_any(self.enqueued, ENQUEUED))
            }
            Some(asked) if !self.worked => {
                let story = format!("m{number} was settled before {} returned it to a client", asked.node);
                Err(InvariantViolation::new(WORKED_ON, story).against(asked, "requested to settle the message"))
            }
            Some(_) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::{ClientId, OpId};
    use shaketable_sim::spec::any::Ret;
    use shaketable_sim::spec::history::{Moment, Operation};

    use super::*;

    /// Shows the monitor states with so many copies of one message, which a consumer may have
    /// worked on and settled. Returns the property that is violated.
    fn violated(copies: &[usize], settled: bool) -> Option<&'static str> {
        violated_among(&Selection::default(), copies, settled)
    }

    fn violated_among(selection: &Selection, copies: &[usize], settled: bool) -> Option<&'static str> {
        let (mut monitor, seen) = (Messages::new(1), NodeEvent::of(NodeId::at(0), Now::default()));
        monitor.select(selection);
        monitor.fates = vec![Fate { worked: settled, settling: settled.then_some(seen), ..Fate::default() }; 2];
        let item = Item { number: 1, queue: Key::at(0), value: 7, deliveries: 0 };
        let mut state = State::default();
        (1..).zip(copies).find_map(|(applied, copies)| {
            (state.published, state.ready) = (1, vec![item; *copies]);
            monitor.look_at_state(applied, &state, seen).err().map(|wrong| wrong.property)
        })
    }

    #[test]
    fn a_publication_is_one_message_if_it_is_confirmed_and_never_two() {
        let invoked = Moment { order: 0, at: Instant::ZERO };
        let violated = |outcome: Outcome<Ret>| {
            let op = Op::Queue(queue::Op { key: Key::at(0), action: queue::Action::Enqueue(7) });
            let id = OpId { client: ClientId::at(0), seq: 1 };
            let history = vec![Operation { id, op, invoked, node: NodeId::at(0), outcome }];
            [0, 1, 2].map(|copies| {
                let fates = vec![Fate { content: Some((Key::at(0), 7)), ..Fate::default() }; copies];
                Messages { fates, ..Messages::new(1) }.after_heal(&[], &history).err().map(|wrong| wrong.property)
            })
        };
        let confirmed = Outcome::Ok { ret: Ret::Queue(queue::Ret::Done), returned: invoked };
        assert_eq!(violated(confirmed), [Some(CONFIRMED_KEPT), None, Some(ONE_HOLDER)]);
        assert_eq!(violated(Outcome::Unknown), [None, None, Some(ONE_HOLDER)]);
    }

    #[test]
    fn a_message_is_there_once_from_its_publication_until_it_is_settled() {
        assert_eq!(violated(&[1, 1, 0, 0], true), None);
        assert_eq!(violated(&[1, 0], false), Some(CONFIRMED_KEPT));
        assert_eq!(violated(&[0], false), Some(CONFIRMED_KEPT));
        assert_eq!(violated(&[1, 2], false), Some(ONE_HOLDER));
        assert_eq!(violated(&[1, 0, 1], true), Some(SETTLED_ONCE));
    }

    #[test]
    fn a_disabled_property_neither_hides_nor_causes_a_violation() {
        let only = |name: &str| Selection::only(&[name.to_owned()]);
        assert_eq!(violated_among(&only(ONE_HOLDER), &[1, 0, 2], true), Some(ONE_HOLDER));
        assert_eq!(violated_among(&only(SETTLED_ONCE), &[1, 0, 1], false), None, "it was lost, not settled");
    }
}
