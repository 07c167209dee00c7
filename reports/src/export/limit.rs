//! How much of a run the programs that draw exports can take, and which part they get.

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::recording::{Place, Recording};
use shaketable_text::text::grouped;

use super::mermaid::render;
use super::view::View;

/// Mermaid's default `maxTextSize`, in UTF-16 code units. Beyond it, it draws an error message.
const MERMAID_TEXT: usize = 50_000;

/// No event takes fewer characters in a diagram for Mermaid.
const MERMAID_LINE: usize = 10;

const SHIVIZ_EVENTS: usize = 1_000;
const GRAPHVIZ_EVENTS: usize = 300;

/// The limit of a program that draws an export.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// Mermaid refuses long texts.
    Mermaid,
    /// ShiViz is slow with many events.
    Shiviz,
    /// Graphviz is slow with many events.
    Graphviz,
}

impl Limit {
    /// Says what the limit is, in a sentence without a full stop.
    pub fn reason(self) -> String {
        let slow = |name: &str, most: usize| format!("{name} is slow with more than {} events", grouped(most as u64));
        match self {
            Limit::Mermaid => format!("Mermaid rejects more than {} characters", grouped(MERMAID_TEXT as u64)),
            Limit::Shiviz => slow("ShiViz", SHIVIZ_EVENTS),
            Limit::Graphviz => slow("Graphviz", GRAPHVIZ_EVENTS),
        }
    }

    /// Returns whether the export of these events is within the limit.
    pub fn allows(self, recording: &Recording, places: &[Place]) -> bool {
        places.len() <= self.most_events() && (self != Limit::Mermaid || fits_mermaid(&View::new(recording, places)))
    }

    /// Returns the number of events beyond which no export is within the limit.
    pub fn most_events(self) -> usize {
        match self {
            Limit::Mermaid => MERMAID_TEXT / MERMAID_LINE,
            Limit::Shiviz => SHIVIZ_EVENTS,
            Limit::Graphviz => GRAPHVIZ_EVENTS,
        }
    }

    /// Returns as many of these events as the limit allows, in order. Of a run with a violation,
    /// these are the events that [explain](Recording::telling) it and the last ones before it. Of
    /// any other run they are the first ones.
    pub fn fit(self, recording: &Recording, places: &[Place]) -> Vec<Place> {
        let telling = recording.telling();
        let shown = recording.violation().and_then(|violation| violation.event).unwrap_or(Place(0));
        let rank = |place: Place| (!telling.contains(&place), place > shown, place.0.abs_diff(shown.0));
        let mut ranked: Vec<_> = places.iter().map(|&place| (rank(place), place)).collect();
        ranked.compact_sort_by_key(|&(rank, _)| rank);
        let mut ranked: Vec<Place> = ranked.into_iter().map(|(_, place)| place).collect();
        ranked.truncate(self.most_events());
        if self == Limit::Mermaid {
            let mut view = View::new(recording, &[]);
            let counts: Vec<usize> = (1..=ranked.len()).collect();
            let count = counts.partition_point(|&count| {
                view.select(&ranked[..count]);
                fits_mermaid(&view)
            });
            ranked.truncate(count);
        }
        ranked.compact_sort();
        ranked
    }
}

fn fits_mermaid(view: &View<'_>) -> bool {
    render(view).encode_utf16().count() <= MERMAID_TEXT
}
