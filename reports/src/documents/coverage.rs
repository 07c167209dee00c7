//! The coverage of runs: faults that were injected and had an effect, protocol states that were
//! reached, and counters that stayed at zero.

use std::borrow::Cow;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::result::{Coverage, FaultCounts};
use shaketable_text::text::{Tint, grouped};

use crate::documents::format::{Cell, Part, Section, Table};

/// The sections about coverage, for pairs of a protocol and its coverage. A protocol with a planted
/// bug counts as the protocol itself.
pub(super) fn exercised(all: &[(&str, &Coverage)]) -> Vec<Section> {
    let mut coverage = Coverage::default();
    all.iter().for_each(|(_, one)| coverage.add(one));
    if coverage == Coverage::default() {
        return Vec::new();
    }
    let lead = "A fault is effective if it affected a message, a sync or a process. Other injections test nothing.";
    let lead = if coverage.kinds.is_empty() { "" } else { lead }.to_owned();
    let sections = [
        Section::of("Faults", vec![Part::Text(lead), Part::Table(faults(&coverage))]),
        Section::of("Coverage points", milestones(all)),
        Section::of("Counters", numbers(&coverage)),
    ];
    sections.into_iter().flatten().collect()
}

fn faults(coverage: &Coverage) -> Table {
    let mut table = Table::new(["fault", "#injected", "#effective"]);
    table.rows.extend(coverage.kinds.iter().map(|(kind, &FaultCounts { struck, acted })| {
        let cell = Cell::number(acted).share(acted, struck);
        vec![
            Cell::code(kind.as_ref()),
            Cell::number(struck),
            if acted == 0 { cell.tinted(Tint::Doubtful) } else { cell },
        ]
    }));
    table
}

/// The milestones that were missed, by protocol, and a table of the others.
fn milestones(all: &[(&str, &Coverage)]) -> Vec<Part> {
    let mut times: Map<(&str, &Cow<'static, str>), (u64, u64)> = Map::new();
    for (protocol, coverage) in all {
        let protocol = protocol.split('/').next().unwrap_or(protocol);
        for (state, &reached) in &coverage.milestones {
            let (sum, scenarios) = times.get_or_default((protocol, state));
            *sum += reached;
            *scenarios += u64::from(reached > 0);
        }
    }
    let (mut reached, missed): (Vec<_>, Vec<_>) = times.into_iter().partition(|(_, (sum, _))| *sum > 0);
    if reached.is_empty() && missed.is_empty() {
        return Vec::new();
    }
    let mut parts = vec![Part::Text(format!(
        "Coverage points are code paths that a protocol reports. The runs reached {} of {}; the table lists the \
         rarest first.",
        grouped(reached.len() as u64),
        grouped((reached.len() + missed.len()) as u64)
    ))];
    for missed in missed.chunk_by(|((one, _), _), ((other, _), _)| one == other) {
        let ((protocol, _), _) = missed[0];
        let names: Vec<&str> = missed.iter().map(|((_, name), _)| name.as_ref()).collect();
        parts.push(Part::Text(format!("Never reached in {protocol}: {}.", names.join(", "))));
    }
    reached.compact_sort_by_key(|(_, (sum, _))| *sum);
    let mut table = Table::new(["protocol", "coverage point", "#times reached", "#scenarios"]);
    table.rows.extend(reached.into_iter().map(|((protocol, name), (sum, scenarios))| {
        vec![Cell::new(protocol), Cell::code(name.as_ref()), Cell::number(sum), Cell::number(scenarios)]
    }));
    parts.push(Part::Table(table));
    parts
}

/// The counters. Those that stayed at zero are listed by name, because they are just as
/// informative.
fn numbers(coverage: &Coverage) -> Vec<Part> {
    let named = coverage.named();
    let all = named.iter().zip(Coverage::NAMES).map(|((name, number), (_, meaning))| (*name, *number, meaning.trim()));
    let (met, never): (Vec<_>, Vec<_>) = all.partition(|(_, number, _)| *number > 0);
    let mut table = Table::new(["counter", "#total", "meaning"]);
    table.rows.extend(met.into_iter().map(|(name, number, meaning)| {
        vec![Cell::code(name), Cell::number(number), Cell::new(meaning).tinted(Tint::Faint)]
    }));
    let never: Vec<&str> = never.into_iter().map(|(name, _, _)| name).collect();
    let never = if never.is_empty() { String::new() } else { format!("Always zero: {}.", never.join(", ")) };
    vec![Part::Text(never), Part::Table(table)]
}
