//! Messages in flight, by link, in the order in which they were sent. The script decides when each
//! is delivered or lost.

use std::collections::VecDeque;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::node::Message;

use crate::dialogues::script::Pick;

/// Sender and receiver.
pub(crate) type Link = (NodeId, NodeId);

/// All links.
pub(crate) struct Links<M> {
    /// Invariant: each link here has at least one message in flight.
    flight: Map<Link, VecDeque<M>>,
    held: Set<Link>,
}

impl<M: Message> Links<M> {
    pub(crate) fn new() -> Links<M> {
        Links { flight: Map::new(), held: Set::new() }
    }

    pub(crate) fn send(&mut self, link: Link, msg: M) {
        self.flight.get_or_default(link).push_back(msg);
    }

    /// Removes messages from a link, and returns them.
    ///
    /// # Errors
    /// Fails if there is no such message.
    pub(crate) fn take(&mut self, (from, to): Link, pick: &Pick) -> Result<Vec<M>, String> {
        let link =
            self.flight.get_mut(&(from, to)).ok_or_else(|| format!("nothing is under way from {from} to {to}"))?;
        let taken = match pick {
            Pick::All => link.drain(..).collect(),
            Pick::Oldest => link.pop_front().into_iter().collect(),
            Pick::OldestOf(kind) => match link.iter().position(|msg| msg.kind() == kind) {
                Some(place) => link.remove(place).into_iter().collect(),
                None => {
                    let there: Vec<_> = link.iter().map(Message::kind).collect();
                    return Err(format!("no {kind} is under way from {from} to {to}, only {}", there.join(", ")));
                }
            },
        };
        if link.is_empty() {
            self.flight.remove(&(from, to));
        }
        Ok(taken)
    }

    /// Puts a copy of a message, or of each, behind all others on its link.
    ///
    /// # Errors
    /// Fails if there is no such message.
    pub(crate) fn duplicate(&mut self, link: Link, pick: &Pick) -> Result<(), String> {
        let before = self.flight.get(&link).cloned();
        let copies = self.take(link, pick)?;
        let messages = self.flight.get_or_default(link);
        *messages = before.into_iter().flatten().chain(copies).collect();
        Ok(())
    }

    /// Holds a link, so that it is not [ready](Links::ready), or releases it.
    ///
    /// # Errors
    /// Fails if the link is held already, or released already.
    pub(crate) fn hold(&mut self, link: Link, hold: bool) -> Result<(), String> {
        let changed = if hold { self.held.insert(link) } else { self.held.remove(&link) };
        if changed {
            return Ok(());
        }
        Err(format!("{}→{} is {}held", link.0, link.1, if hold { "already " } else { "not " }))
    }

    /// Returns the links with messages in flight between these nodes, or between all if none are
    /// named.
    pub(crate) fn busy(&self, among: &[NodeId]) -> Vec<Link> {
        let named = |id: NodeId| among.is_empty() || among.contains(&id);
        self.flight.keys().copied().filter(|&(from, to)| named(from) && named(to)).collect()
    }

    /// Returns the [busy](Links::busy) links that are not held.
    pub(crate) fn ready(&self, among: &[NodeId]) -> Vec<Link> {
        self.busy(among).into_iter().filter(|link| !self.held.contains(link)).collect()
    }

    /// Returns all messages in flight, each with whether its link is held.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Link, &M, bool)> {
        self.flight
            .iter()
            .flat_map(move |(&link, messages)| messages.iter().map(move |msg| (link, msg, self.held.contains(&link))))
    }
}
