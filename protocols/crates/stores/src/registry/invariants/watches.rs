//! Compares what watchers are told with all events that there have been.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Selection};

use super::{Checked, WATCH_COMPLETE, WATCH_ORDERED};
use crate::registry::partial;
use crate::registry::types::{Event, Notice, Revision};

/// All events in order, each with where it was applied first.
#[derive(Clone, Debug, Default)]
pub(super) struct Events {
    all: Vec<(Event, NodeEvent)>,
    /// The entries after the first `merged` events, so that a reload is checked incrementally.
    entries: Map<Key, (Event, NodeEvent)>,
    merged: usize,
}

impl Events {
    pub(super) fn note(&mut self, events: &[Event], seen: NodeEvent) {
        self.all.extend(events.iter().map(|event| (event.clone(), seen)));
    }

    fn between(&self, after: Revision, upto: Revision) -> impl Iterator<Item = &(Event, NodeEvent)> {
        let first = self.all.partition_point(|(event, _)| event.revision <= after);
        self.all[first..].iter().take_while(move |(event, _)| event.revision <= upto)
    }

    /// Returns where the change with this revision was applied first.
    fn applied(&self, revision: Revision) -> Option<NodeEvent> {
        self.between(revision.saturating_sub(1), revision).next().map(|(_, seen)| *seen)
    }

    /// Sets `entries` to those of this revision.
    fn merge_upto(&mut self, upto: Revision) {
        let end = self.all.partition_point(|(event, _)| event.revision <= upto);
        if end < self.merged {
            (self.entries, self.merged) = (Map::new(), 0);
        }
        for (event, seen) in &self.all[self.merged..end] {
            let entry = self.entries.get_or_insert_with(event.key, || (event.clone(), *seen));
            (entry.0.revision, entry.1) = (event.revision, *seen);
            partial::merge(&mut entry.0.value, &event.value);
        }
        self.merged = end;
    }

    /// Checks a notice that an agent has taken.
    pub(super) fn check(&mut self, notice: &Notice, server: NodeId, agent: NodeId, selection: &Selection) -> Checked {
        let Notice { after, upto, ref events, whole } = *notice;
        let mut known = after;
        for revision in events.iter().map(|event| event.revision).filter(|_| !whole).chain(whole.then_some(upto)) {
            if revision <= known {
                let story =
                    format!("{server} sends r{revision} to the watch of {agent}; expected a revision after r{known}");
                let violation = InvariantViolation::new(WATCH_ORDERED, story);
                selection.report(violation.against_any(self.applied(revision), "applied that revision"))?;
            }
            known = revision;
        }
        let due: Vec<_> = if whole {
            self.merge_upto(upto);
            self.entries.values().filter(|(event, _)| !event.is_deletion()).collect()
        } else {
            self.between(after, upto).collect()
        };
        if due.iter().map(|(event, _)| event).eq(events) {
            return Ok(());
        }
        let told = format!("{server} advances the watch of {agent} from r{after} to r{upto}");
        let unexpected = events.iter().find(|event| !due.iter().any(|(due, _)| due == *event));
        selection.report(match due.into_iter().find(|(event, _)| !events.contains(event)) {
            Some(missed) => lacks(&told, missed),
            None => InvariantViolation::new(WATCH_COMPLETE, format!("{told} with an unexpected event"))
                .against_any(unexpected.and_then(|event| self.applied(event.revision)), "applied the unexpected event"),
        })
    }

    /// Checks that a watcher at this revision lacks no event that happened long ago.
    pub(super) fn caught_up(&self, agent: NodeId, known: Revision, long_ago: impl Fn(&Instant) -> bool) -> Checked {
        let missed = self.between(known, Revision::MAX).next().filter(|(_, seen)| long_ago(&seen.at));
        missed.map_or(Ok(()), |missed| Err(lacks(&format!("the watch of {agent} is stuck at r{known}"), missed)))
    }
}

fn lacks(watch: &str, (event, seen): &(Event, NodeEvent)) -> Box<InvariantViolation> {
    let what = if event.is_deletion() { "deletion" } else { "change" };
    let story = format!("missed event: {watch} without the {what} of {} at r{}", event.key, event.revision);
    InvariantViolation::new(WATCH_COMPLETE, story).against(*seen, "applied the missed event")
}

#[cfg(test)]
mod tests {
    use shaketable_sim::check::invariant::Now;
    use shaketable_sim::spec::any::State;

    use super::*;

    #[test]
    fn a_reload_has_the_entries_of_its_revision_and_a_watcher_must_catch_up() {
        let node = NodeId::at(0);
        let event = |revision, key, value| Event { revision, key: Key::at(key), value };
        let all = [event(1, 0, State::Counter(1)), event(2, 1, State::Counter(2)), event(4, 0, State::Fresh)];
        let mut events = Events::default();
        events.note(&all, NodeEvent::of(node, Now::default()));
        let mut reload = |upto, told: &[Event]| {
            events.check(
                &Notice { after: 0, upto, events: told.to_vec(), whole: true },
                node,
                node,
                &Selection::default(),
            )
        };
        assert!(reload(3, &all[..2]).is_ok() && reload(4, &all[1..2]).is_ok());
        assert!(reload(3, &all[1..2]).is_err(), "an entry is missing");
        assert!(reload(4, &all[..2]).is_err(), "an entry was deleted");
        assert!(events.caught_up(node, 4, |_| true).is_ok() && events.caught_up(node, 3, |_| false).is_ok());
        assert!(events.caught_up(node, 3, |_| true).is_err());
    }
}
