//! Draws intervals of simulated time as horizontal bars, one row each.

use std::fmt::Write;

use shaketable_sim::base::time::Instant;

use super::escape::escaped;

const ANY: &str = "a string takes any text";

/// The faults and operations that led to a violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Timeline {
    /// The rows, none of which starts after `violation`.
    pub(crate) rows: Vec<Interval>,
    /// When the violation was detected.
    pub(crate) violation: Instant,
}

/// A row of a timeline.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Interval {
    pub(crate) label: String,
    pub(crate) kind: Kind,
    pub(crate) from: Instant,
    /// `None` if the end is unknown, or is not before the violation.
    pub(crate) to: Option<Instant>,
}

/// The meaning of a row, which decides its colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Fault,
    Event,
    Violation,
}

/// The timeline as a table whose last column holds the bars. The axis ends at the violation.
pub(super) fn drawn(timeline: &Timeline) -> String {
    let end = timeline.violation;
    let start = timeline.rows.iter().map(|row| row.from).min().unwrap_or(end);
    let length = u128::from(end.since(start).as_nanos()).max(1);
    let position = |at: Instant| u128::from(at.min(end).since(start).as_nanos()) * 1_000 / length;
    let mut text = format!(
        "<div class=\"wide\" role=\"group\" aria-label=\"Timeline of the failure\" tabindex=\"0\">\n\
         <table class=\"timeline\">\n<thead><tr><th scope=\"col\">timeline</th>\
         <th scope=\"col\" class=\"number\">start</th><th scope=\"col\" class=\"number\">end</th>\
         <th scope=\"col\" class=\"axis\"><span>{start}</span> <span>{end}</span></th></tr></thead>\n<tbody>\n"
    );
    for Interval { label, kind, from, to } in &timeline.rows {
        let class = match kind {
            Kind::Fault => "fault",
            Kind::Event => "event",
            Kind::Violation => "violation",
        };
        // An instant must be visible, too.
        let width = position(to.unwrap_or(end)).saturating_sub(position(*from)).max(8);
        let x = position(*from).min(1_000 - width);
        let to = to.map_or("…".to_owned(), |to| if to == *from { String::new() } else { to.to_string() });
        writeln!(
            text,
            "<tr class=\"{class}\"><td><code>{}</code></td><td class=\"number\">{from}</td>\
             <td class=\"number\">{to}</td><td><svg viewBox=\"0 0 1000 10\" preserveAspectRatio=\"none\" \
             aria-hidden=\"true\"><rect x=\"{x}\" width=\"{width}\" height=\"10\"/></svg></td></tr>",
            escaped(label)
        )
        .expect(ANY);
    }
    text + "</tbody>\n</table>\n</div>\n"
}
