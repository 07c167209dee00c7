//! Sequence diagrams for Mermaid.
//!
//! The grammar: <https://mermaid.js.org/syntax/sequenceDiagram.html>.

use std::fmt::Write;

use shaketable_sim::base::sorted::Set;
use shaketable_text::recording::{Event, LaneAt, LaneKind, Place, Recording};

use super::view::{View, short};

/// Maximum length of a text, in characters.
const TEXT_MAX: usize = 90;

/// Writes a sequence diagram for Mermaid.
///
/// - The participants are the nodes and clients of the selected events, in the order of lanes.
/// - Messages are arrows at the time of their arrival. An arrow with a cross is a message that did
///   not arrive: it was dropped, lost or, if the arrow is dashed, held.
/// - Other events, and the new states of nodes, are notes.
/// - The event that shows the violation has a red background.
///
/// Long texts are cut, and each has a line of its own. Best for few events: a
/// [slice](shaketable_text::recording::Slice).
pub fn mermaid(recording: &Recording, places: &[Place]) -> String {
    render(&View::new(recording, places))
}

pub(super) fn render(view: &View<'_>) -> String {
    let mut diagram = Diagram { lanes: lanes(view), view, text: "sequenceDiagram\n".to_owned() };
    for lane in diagram.lanes.clone() {
        let (id, shown) = (diagram.id(lane), view.lane_name(lane));
        diagram.line(&if id == shown {
            format!("participant {id}")
        } else {
            format!("participant {id} as {}", escaped(shown))
        });
    }
    for (place, event) in view.events() {
        let violation = view.violation(place);
        if violation.is_some() {
            diagram.line("rect rgb(255, 205, 205)");
        }
        diagram.event(place, event);
        if let Some(violation) = violation {
            let story = violation.story.first().map(|told| format!(": {told}")).unwrap_or_default();
            let all = diagram.lanes.clone();
            diagram.note(&all, &[&format!("VIOLATION {}{story}", violation.signature)]);
            diagram.line("end");
        }
    }
    diagram.text
}

/// The participants.
fn lanes(view: &View<'_>) -> Vec<LaneAt> {
    let mut lanes = Set::new();
    for (place, event) in view.events() {
        lanes.insert(event.lane);
        lanes.extend(view.sender(place));
        lanes.extend(view.lost(place).iter().map(|lost| lost.to));
    }
    lanes.iter().copied().collect()
}

/// A diagram that is being written.
struct Diagram<'v, 'r> {
    view: &'v View<'r>,
    lanes: Vec<LaneAt>,
    text: String,
}

impl Diagram<'_, '_> {
    fn line(&mut self, line: &str) {
        writeln!(self.text, "    {line}").expect("a string takes any text");
    }

    /// Id of a lane in the diagram: its name, unless that may have a meaning in Mermaid.
    fn id(&self, lane: LaneAt) -> String {
        let name = &self.view.recording.lane(lane).name;
        let numbered =
            name.strip_prefix(['n', 'c']).is_some_and(|rest| rest.bytes().all(|digit| digit.is_ascii_digit()));
        if numbered || self.view.lane_kind(lane) == LaneKind::World { name.clone() } else { format!("lane{}", lane.0) }
    }

    fn arrow(&mut self, from: LaneAt, arrow: &str, to: LaneAt, text: &str) {
        let line = format!("{}{arrow}{}: {}", self.id(from), self.id(to), escaped(text));
        self.line(&line);
    }

    /// Writes a note that spans the first to the last of these lanes.
    fn note(&mut self, over: &[LaneAt], lines: &[&str]) {
        let mut ends: Vec<LaneAt> = over.first().into_iter().chain(over.last()).copied().collect();
        ends.dedup();
        let over = ends.into_iter().map(|lane| self.id(lane)).collect::<Vec<_>>().join(",");
        let text = lines.iter().map(|line| escaped(line)).collect::<Vec<_>>().join("<br/>");
        self.line(&format!("Note over {over}: {text}"));
    }

    fn event(&mut self, place: Place, event: &Event) {
        let (view, lane) = (self.view, event.lane);
        let at = event.at;
        let became = view.new_state(place);
        let arrow = match view.kind(event) {
            "dropped" => "-x",
            "held" => "--x",
            _ => "->>",
        };
        if let Some(sender) = view.sender(place) {
            let text = format!("{at} {}{}", short(&view.message(event), TEXT_MAX), view.arrival_note(event));
            self.arrow(sender, arrow, lane, &text);
            let asks = view.answers(event).then(|| view.next_operation(event));
            let lines: Vec<&str> = asks.iter().chain(&became).map(String::as_str).collect();
            if !lines.is_empty() {
                self.note(&[lane], &lines);
            }
        } else {
            let happened = format!("{at} {}", view.happened_there(event));
            let lines: Vec<&str> = [&happened].into_iter().chain(&became).map(String::as_str).collect();
            self.note(&[lane], &lines);
        }
        for lost in view.lost(place) {
            let label = view.recording.labels.word(lost.label);
            self.arrow(lane, "-x", lost.to, &format!("{at} {label} lost"));
        }
    }
}

/// Cuts a text, and escapes everything that has a meaning in Mermaid.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for letter in short(text, TEXT_MAX + 40).chars() {
        match letter {
            // Mermaid marks entities with the last two while it parses.
            '#' | ';' | '<' | '>' | '&' | '%' | '$' | '\\' | '`' | 'ﬂ' | '¶' => {
                write!(escaped, "#{};", u32::from(letter)).expect("a string takes any text");
            }
            _ => escaped.push(letter),
        }
    }
    // In a line with one of the first two words, Mermaid takes an entity for a colour and drops its
    // semicolon. The third is an option at the beginning of a text.
    escaped.replace("style", "#115;tyle").replace("classDef", "#99;lassDef").replace("wrap:", "wrap#58;")
}
