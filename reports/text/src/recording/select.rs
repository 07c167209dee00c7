//! Selects events of a run.

use std::collections::BTreeSet;

use shaketable_sim::base::time::Instant;

use super::{Event, LaneAt, LaneKind, Name, Place, Recording, Slice};

/// Which events to select. An event must meet all conditions. By default, all events but
/// [routine](Event::routine) ones are selected.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Filter {
    /// Only events of these lanes. Empty for all lanes.
    pub lanes: Vec<LaneAt>,
    /// Only events of these [kinds](Recording::kinds). Empty for all kinds.
    pub kinds: Vec<Name>,
    /// Only events about one of these [labels](Recording::labels) or of `keys`. If both are empty,
    /// events about anything.
    pub labels: Vec<Name>,
    /// Keys, such as `k19`, that occur anywhere in the event or its effects.
    pub keys: Vec<String>,
    /// Only events at this time or later.
    pub from: Option<Instant>,
    /// Only events at this time or earlier.
    pub to: Option<Instant>,
    /// Only events that [belong](Recording::of_operation) to this operation: `c1#7`.
    pub operation: Option<String>,
    /// Only events of this slice. Its central event is selected even if it is routine. Other
    /// routine events count towards the size of the slice, and are then left out.
    pub slice: Option<Slice>,
    /// Whether to include routine events.
    pub routine: bool,
}

/// Whether a text contains this word.
fn mentions(text: &str, word: &str) -> bool {
    let within = |letter: Option<char>| letter.is_some_and(char::is_alphanumeric);
    text.match_indices(word)
        .any(|(at, _)| !within(text[..at].chars().next_back()) && !within(text[at + word.len()..].chars().next()))
}

/// Builds a set by insertion, because `collect()` would also compile a sort.
fn tree(places: impl IntoIterator<Item = Place>) -> BTreeSet<Place> {
    let mut tree = BTreeSet::new();
    tree.extend(places);
    tree
}

impl Filter {
    /// Returns whether an event meets the conditions that need no other events.
    pub fn accepts(&self, event: &Event) -> bool {
        (self.routine || !event.routine) && self.matches(event)
    }

    fn matches(&self, event: &Event) -> bool {
        (self.lanes.is_empty() || self.lanes.contains(&event.lane))
            && (self.kinds.is_empty() || self.kinds.contains(&event.kind))
            && (self.labels.is_empty() && self.keys.is_empty()
                || event.label.is_some_and(|label| self.labels.contains(&label))
                || self.keys.iter().any(|key| mentions(&event.detail, key)))
            && self.from.is_none_or(|from| event.at >= from)
            && self.to.is_none_or(|to| event.at <= to)
    }
}

impl Recording {
    /// Returns the selected events, in order.
    pub fn select(&self, filter: &Filter) -> Vec<Place> {
        let slice = filter.slice.as_ref().map(|slice| tree(self.slice(slice)));
        let operation = filter.operation.as_ref().map(|id| tree(self.of_operation(id)));
        let wanted = |(place, event): &(Place, &Event)| {
            let asked_for = filter.slice.is_some_and(|slice| slice.of == *place);
            (filter.accepts(event) || asked_for && filter.matches(event))
                && [&slice, &operation].into_iter().flatten().all(|places| places.contains(place))
        };
        self.placed().filter(wanted).map(|(place, _)| place).collect()
    }

    /// The causal slice of the violation, about a screenful. Empty if there is no violation.
    ///
    /// - The event that shows the violation, and those that it
    ///   [contradicts](super::Violation::against).
    /// - The requests and responses of the operations involved.
    /// - Elections, faults, restarts, and the writes that crashes destroyed.
    /// - In the remaining room, the events that are causally closest to these.
    pub fn telling(&self) -> Vec<Place> {
        crate::cause::events(self)
    }

    /// The events of an operation, in order. Empty if there is no such operation. They lie between
    /// its invocation and its return, or the end of the run if it did not return:
    ///
    /// 1. Events about the operation: its invocation, its arrival at a node, each further attempt,
    ///    its return or the client's giving up.
    /// 2. What led to these: their causes and [origins](Recording::origins), the causes of those,
    ///    and so on.
    /// 3. What followed from all of these, by causes and origins. Timers and the events of other
    ///    clients do not count, because then every later event would follow.
    pub fn of_operation(&self, id: &str) -> Vec<Place> {
        let Some(operation) = self.operations.iter().find(|operation| operation.id == id) else { return Vec::new() };
        let last = operation.to.unwrap_or(Place(self.events.len().saturating_sub(1) as u32));
        let (first, origins) = (operation.from, self.origins());
        let before = |place: Place| {
            let origin = origins[place.0 as usize].map(|origin| origin.event);
            [self.event(place).cause, origin].into_iter().flatten().filter(|cause| *cause >= first)
        };
        let about = |place: &Place| {
            let named = self.event(*place).operation.as_deref().and_then(|id| id.split('.').next());
            named == Some(id) || *place == last && operation.to.is_some()
        };
        let within = || (first.0..=last.0).map(Place);
        let mut found = tree(within().filter(about));
        let mut edge: Vec<Place> = found.iter().copied().collect();
        while let Some(place) = edge.pop() {
            edge.extend(before(place).filter(|cause| found.insert(*cause)));
        }
        let stays = |place: Place| {
            let event = self.event(place);
            let other = event.lane != operation.lane && self.lane(event.lane).kind == LaneKind::Client;
            !other && self.kinds.word(event.kind) != "timer"
        };
        for place in within() {
            if stays(place) && before(place).any(|cause| found.contains(&cause)) {
                found.insert(place);
            }
        }
        found.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_a_word() {
        for (text, is_there) in
            [("k12", false), ("ak1", false), (r#"{"key":"k1"}"#, true), ("é k1", true), ("k12 k1", true)]
        {
            assert_eq!(mentions(text, "k1"), is_there, "{text}");
        }
    }
}
