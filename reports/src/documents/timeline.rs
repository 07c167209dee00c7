//! The timeline of a failure in a report.
//!
//! A summary may be merged from shards, and so holds only the text of each violation and no trace.
//! The times are therefore read from that text. Lines without a time are left out.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_text::cause::faults::built_in;
use shaketable_text::results::summary::{Found, Tested};

use crate::documents::format::{Interval, Kind, Part, Timeline};

/// Adds a timeline after the details of each violation.
pub(super) fn with_timelines(parts: Vec<Part>, all: &[&Tested]) -> Vec<Part> {
    let violation_in = |text: &str| {
        let is_named = |found: &&Found| text.trim_end().ends_with(&format!(": {}", found.example.reproduce));
        all.iter().flat_map(|tested| &tested.violations).find(is_named)
    };
    let with_timeline = |part: Part| {
        let found = if let Part::Details(details) = &part { violation_in(&details.text) } else { None };
        [Some(part), found.and_then(timeline).map(Part::Timeline)]
    };
    parts.into_iter().flat_map(with_timeline).flatten().collect()
}

/// `None` if the violation itself would be the only row.
fn timeline(found: &Found) -> Option<Timeline> {
    let at = found.example.at;
    let faults = found.example.faults.iter().filter_map(|line| fault(line));
    let events = found.example.story.iter().filter_map(|line| operation(line).or_else(|| earlier_event(line)));
    let mut rows: Vec<Interval> = faults.chain(events).filter(|row| row.from <= at).collect();
    if rows.is_empty() {
        return None;
    }
    rows.compact_sort_by_key(|row| row.from);
    rows.push(Interval {
        label: format!("violation: {}", found.signature),
        kind: Kind::Violation,
        from: at,
        to: Some(at),
    });
    Some(Timeline { rows, violation: at })
}

/// Reads `crash = { node = "n1", at = "1s", for = "20ms" }`.
fn fault(line: &str) -> Option<Interval> {
    let (kind, args) = line.split_once(" = {")?;
    let value = |key: &str| Some(args.split_once(&format!(" {key} = \""))?.1.split_once('"')?.0);
    let from = instant(value("at")?)?;
    let lasting = value("for").and_then(|span| span.parse::<Span>().ok());
    let is_instant = built_in(kind).is_some_and(|known| known.instantaneous);
    // A remark after the table says that the fault has ended. Without a duration the heal ended it,
    // at a time that the text does not give, so only its injection is drawn.
    let is_healed = lasting.is_none() && !is_instant && !args.ends_with('}');
    let to = lasting.map(|span| from + span).or((is_instant || is_healed).then_some(from));
    let targets: Vec<&str> = ["node", "side", "from", "to"].into_iter().filter_map(value).collect();
    let label = format!("fault: {kind} {}", targets.join(" → ")).trim_end().to_owned();
    let label = if is_healed { format!("{label} (until the heal)") } else { label };
    Some(Interval { label, kind: Kind::Fault, from, to })
}

/// Reads `c1#2 get k1 → 1   4ms … 5ms`, which may lack the end or be followed by a remark.
fn operation(line: &str) -> Option<Interval> {
    let mut columns = line.trim().split("   ");
    let label = columns.next()?.to_owned();
    let (from, to) = columns.next()?.split_once(" …")?;
    // Only the operation with the impossible result has a remark.
    let kind = if columns.next().is_some() { Kind::Violation } else { Kind::Event };
    Some(Interval { label, kind, from: instant(from)?, to: instant(to) })
}

/// Reads `earlier, n1 applied it at 1.2s`.
fn earlier_event(line: &str) -> Option<Interval> {
    let (label, at) = line.strip_prefix("earlier, ")?.rsplit_once(" at ")?;
    let at = instant(at)?;
    Some(Interval { label: label.to_owned(), kind: Kind::Event, from: at, to: Some(at) })
}

fn instant(text: &str) -> Option<Instant> {
    text.trim().parse::<Span>().ok().map(|span| Instant::ZERO + span)
}

#[cfg(test)]
mod tests {
    use shaketable_text::results::summary::{Example, Side};
    use shaketable_text::text::Tint;

    use super::*;
    use crate::documents::format::{Document, Section};

    fn found(story: &[&str], faults: &[&str]) -> Found {
        let lines = |lines: &[&str]| lines.iter().map(|line| (*line).to_owned()).collect();
        let (story, faults, at) = (lines(story), lines(faults), Instant::ZERO + Span::secs(2));
        let example = Example {
            seed: 0,
            digest: 0,
            at,
            events: 9,
            story,
            subject: None,
            faults,
            reproduce: String::new(),
            page: None,
            synopsis: None,
        };
        Found { signature: "linearizability/get".to_owned(), side: Side::Own, seeds: 1, example }
    }

    #[test]
    fn rows_come_from_the_lines_that_have_times() {
        let story = [
            "c2#1 get k1 → none   1.5s … 2s   not linearizable: returned none, expected 1",
            "c1#1 put k1 1 → unknown   300ms …",
            "earlier, n1 applied it at 400ms",
            "nodes: n1 down",
        ];
        let faults = [
            "… 3 more before these, since 0s:",
            "campaign = { node = \"n1\", at = \"50ms\" } (over by 2s)",
            "cut = { from = \"n1\", to = \"n2\", at = \"100ms\", for = \"20ms\" }",
            "isolate = { node = \"n1\", at = \"200ms\" }",
            "pause = { node = \"n2\", at = \"250ms\" } (over by 2s)",
        ];
        let rows = timeline(&found(&story, &faults)).expect("a timeline").rows;
        let millis = |at: Instant| at.as_nanos() / 1_000_000;
        let rows: Vec<_> =
            rows.iter().map(|row| (&*row.label, row.kind, millis(row.from), row.to.map(millis))).collect();
        let expected = [
            ("fault: campaign n1", Kind::Fault, 50, Some(50)),
            ("fault: cut n1 → n2", Kind::Fault, 100, Some(120)),
            ("fault: isolate n1", Kind::Fault, 200, None),
            ("fault: pause n2 (until the heal)", Kind::Fault, 250, Some(250)),
            ("c1#1 put k1 1 → unknown", Kind::Event, 300, None),
            ("n1 applied it", Kind::Event, 400, Some(400)),
            ("c2#1 get k1 → none", Kind::Violation, 1_500, Some(2_000)),
            ("violation: linearizability/get", Kind::Violation, 2_000, Some(2_000)),
        ];
        assert_eq!(rows, expected);
        assert_eq!(timeline(&found(&["nodes: n1 down"], &[])), None);
    }

    #[test]
    fn bars_are_to_scale_and_labels_stay_text() {
        let timeline = timeline(&found(&["c1#1 put <b> → ok   1s … 1.5s"], &[])).expect("a timeline");
        let sections = Vec::from_iter(Section::of("Failures", vec![Part::Timeline(timeline)]));
        let document = Document {
            title: String::new(),
            comment: String::new(),
            verdict: (Tint::Bad, String::new()),
            facts: vec![],
            sections,
        };
        let html = document.html(|_| None);
        assert!(html.contains("put &lt;b&gt; → ok") && html.contains("<rect x=\"0\" width=\"500\""), "{html}");
    }
}
