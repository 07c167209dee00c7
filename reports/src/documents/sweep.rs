//! The full report of `run`.

use std::cmp::Reverse;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_text::results::checks::Checklist;
use shaketable_text::results::curves::curves;
use shaketable_text::results::summary::{Found, Side, Summary, Tested, totals};
use shaketable_text::results::triage::Triage;
use shaketable_text::text::failure::{self, Meaning};
use shaketable_text::text::mark::Mark;
use shaketable_text::text::service::ServiceTable;
use shaketable_text::text::summary::result;
use shaketable_text::text::verdict;
use shaketable_text::text::{Style, Tint, counted, grouped, long_span};

use super::coverage::exercised;
use super::timeline::with_timelines;
use super::triage;
use crate::documents::format::{Cell, Details, Document, Pace, Part, Section, Table, details_that_fit, logarithm};

/// Number of seeds at which a bar is full. The scale is logarithmic.
const MOST_SEEDS: u64 = 1 << 14;

impl Document {
    /// The full report of the sweep, with the sections for triage if that is given.
    pub fn of_sweep(summary: &Summary, checklist: &Checklist, pace: Option<Pace>, triage: Option<&Triage>) -> Document {
        let all: Vec<&Tested> = summary.scenarios.iter().collect();
        let mut sections: Vec<Section> = triage.into_iter().flat_map(triage::sections).collect();
        sections.extend(match triage {
            Some(_) => Section::of("Details", details(&all)),
            None => Section::of("Failures", [vec![Part::Table(by_signature(&all))], details(&all)].concat()),
        });
        let service = ServiceTable::new(&summary.scenarios, checklist);
        let place = if service.is_comparison { 0 } else { sections.len() };
        let curves = curves(&summary.scenarios, checklist);
        super::service::section(&service, &curves).into_iter().for_each(|section| sections.insert(place, section));
        sections.extend(unchecked(&all, checklist));
        sections.extend(of_scenarios(&[("Scenarios", &all)], triage.is_none()));
        let mut facts = facts(&all, pace);
        facts.splice(0..0, triage.and_then(Triage::counts).map(|counts| ("failures".to_owned(), counts)));
        let comment = triage.map(Triage::index).unwrap_or_default();
        let mark = Mark::from(summary.exit());
        let verdict = (mark.tint(), format!("{}: {}", mark.word(), verdict::of_sweep(summary)));
        Document { title: "Run".to_owned(), verdict, facts, sections, comment }
    }
}

/// The properties that scenarios have left unchecked, with the reasons.
pub(super) fn unchecked(all: &[&Tested], checklist: &Checklist) -> Option<Section> {
    let mut table = Table::new(["scenario", "properties"]);
    for tested in all {
        table.rows.extend(checklist.gaps(tested).into_iter().map(|gap| vec![Cell::code(&tested.name), Cell::new(gap)]));
    }
    Section::of("Not tested", vec![Part::Table(table)])
}

/// How much was run, and how fast.
pub(super) fn facts(all: &[&Tested], pace: Option<Pace>) -> Vec<(String, String)> {
    let tested: Vec<Tested> = all.iter().map(|tested| (*tested).clone()).collect();
    let (simulated, coverage) = totals(&tested);
    let seeds = all.iter().map(|tested| tested.seeds.ran).sum();
    let mut facts: Vec<(String, String)> = [
        ("scenarios", grouped(all.len() as u64)),
        ("seeds", grouped(seeds)),
        ("simulated", long_span(simulated)),
        ("operations", grouped(coverage.completed_ops)),
        ("events", grouped(coverage.events)),
        ("faults", format!("{} injected, {} effective", grouped(coverage.faults), grouped(coverage.faults_acted))),
    ]
    .map(|(name, text)| (name.to_owned(), text))
    .into();
    facts.extend(pace.into_iter().flat_map(|pace| pace.facts(seeds, coverage.events, simulated)));
    facts
}

/// All sections but the violations. Scenarios come in groups, each with a title.
pub(super) fn of_scenarios(groups: &[(&'static str, &[&Tested])], with_properties: bool) -> Vec<Section> {
    let all: Vec<&Tested> = groups.iter().flat_map(|(_, group)| *group).copied().collect();
    let mut sections: Vec<Section> = planted(&all).into_iter().collect();
    let mut captioned = Vec::new();
    let mut named = Vec::new();
    for (title, group) in groups {
        captioned.extend(group.iter().map(|tested| (format!("{title}: {}", tested.name), &tested.coverage)));
        let suffix = if *title == groups[0].0 { String::new() } else { format!(" ({})", title.to_lowercase()) };
        named.extend(group.iter().map(|tested| (format!("{}{suffix}", tested.name), &tested.coverage)));
    }
    sections.extend(super::evidence::section(&named));
    sections.extend(super::properties::section(&captioned).filter(|_| with_properties));
    for (title, group) in groups {
        sections.extend(Section::of(title, vec![Part::Table(overview(group))]));
    }
    let exercises: Vec<_> = all.iter().map(|tested| (tested.protocol.as_str(), &tested.coverage)).collect();
    sections.extend(exercised(&exercises));
    sections
}

/// The details of unexpected results.
fn details(all: &[&Tested]) -> Vec<Part> {
    let mut worst: Vec<&&Tested> = all.iter().collect();
    worst.compact_sort_by_key(|tested| Reverse(tested.outcome.exit()));
    let texts = worst.into_iter().flat_map(|tested| {
        let blocks = failure::blocks(tested, all.len() == 1, Style::Plain).into_iter().rev();
        blocks.map(|block| {
            let details = block.details();
            Details { title: format!("{} in {}", details.title, tested.name), ..details }
        })
    });

    with_timelines(details_that_fit(texts.collect()), all)
}

/// Unexpected violations, by protocol and signature.
pub(super) fn by_signature(all: &[&Tested]) -> Table {
    struct Row<'a> {
        meaning: Meaning,
        seeds: u64,
        scenarios: Set<&'a str>,
        cheapest: &'a Found,
    }
    let mut rows: Map<(&str, &str, Side), Row<'_>> = Map::new();
    for tested in all {
        for found in &tested.violations {
            let meaning = Meaning::of(tested, found);
            if !meaning.is_bad() {
                continue;
            }
            let row = Row { meaning, seeds: 0, scenarios: Set::new(), cheapest: found };
            let row = rows.get_or_insert_with((&tested.protocol, &found.signature, found.side), || row);
            row.seeds += found.seeds;
            row.scenarios.insert(&tested.name);
            if found.example.events < row.cheapest.example.events {
                row.cheapest = found;
            }
        }
    }
    let mut table = Table::new(["violation", "protocol", "#seeds", "#scenarios", "#fewest events", "reproduce"]);
    table.rows.extend(rows.into_iter().map(|((protocol, signature, _), row)| {
        let whose = if row.meaning == Meaning::ReferenceViolates { " (reference implementation)" } else { "" };
        vec![
            Cell::code(signature).tinted(Tint::Bad),
            Cell::new(format!("{protocol}{whose}")),
            Cell::number(row.seeds),
            Cell::number(row.scenarios.len() as u64),
            Cell::number(row.cheapest.example.events),
            Cell::code(&row.cheapest.example.reproduce),
        ]
    }));
    table
}

/// The kill matrix of these seeds: which check caught each planted bug, and after how many seeds.
fn planted(all: &[&Tested]) -> Option<Section> {
    let mut table = Table::new([
        "planted bug",
        "#seeds until caught",
        "caught by",
        "other violations",
        "reference implementation",
        "scenario",
    ]);
    let sought = all.iter().filter_map(|tested| Some((tested, tested.sought.as_ref()?)));
    let mut rows: Vec<_> = sought.filter(|(tested, _)| tested.protocol.contains('/')).collect();
    let caught = rows.iter().filter(|(_, sought)| sought.caught.is_some()).count() as u64;
    // The hardest bugs first: those that were not caught, then those that took the most seeds.
    rows.compact_sort_by_key(|(tested, sought)| {
        Reverse(sought.caught.map_or(u64::MAX, |seed| seed - tested.seeds.first))
    });
    table.rows.extend(rows.iter().map(|(tested, sought)| {
        let after = sought.caught.map(|seed| seed - tested.seeds.first + 1);
        let when = match after {
            Some(after) => Cell::new(format!("{} of {}", grouped(after), grouped(sought.within)))
                .share(logarithm(after), logarithm(MOST_SEEDS)),
            None if tested.seeds.ran < sought.within => {
                let text = format!("not yet, after {} of {}", grouped(tested.seeds.ran), grouped(sought.within));
                Cell::new(text).tinted(Tint::Doubtful)
            }
            None => Cell::new(format!("not caught in {}", grouped(tested.seeds.ran))).tinted(Tint::Bad),
        };
        let met = |wanted: bool| -> Vec<&str> {
            let own = tested.violations.iter().filter(|found| found.side == Side::Own);
            own.map(|found| found.signature.as_str()).filter(|signature| sought.matches(signature) == wanted).collect()
        };
        let right = tested.violations.iter().any(|found| found.side == Side::Reference);
        vec![
            Cell::code(&tested.protocol),
            when,
            Cell::new(if after.is_some() { met(true).join(", ") } else { sought.signature.clone() }),
            Cell::new(met(false).join(", ")),
            match right {
                true => Cell::new("failed").tinted(Tint::Bad),
                false if tested.seeds.ran == 0 => Cell::new("not run").tinted(Tint::Doubtful),
                false => Cell::new("passed").tinted(Tint::Good),
            },
            Cell::new(&tested.name),
        ]
    }));
    let lead = format!(
        "{} of {} caught. The reference implementation ran with the same seeds.",
        grouped(caught),
        counted(rows.len() as u64, "planted bug")
    );
    Section::of("Planted bugs", if rows.is_empty() { Vec::new() } else { vec![Part::Text(lead), Part::Table(table)] })
}

fn overview(all: &[&Tested]) -> Table {
    let mut table =
        Table::new(["scenario", "result", "#seeds", "#simulated", "#operations", "#events", "#faults", "#effective"]);
    let most = all.iter().map(|tested| tested.coverage.events).max().unwrap_or(0);
    let mut all = all.to_vec();
    all.compact_sort_by_key(|tested| Reverse(tested.outcome.exit()));
    table.rows.extend(all.iter().map(|tested| {
        let shaketable_text::text::Cell { text, tint } = result(tested);
        let coverage = &tested.coverage;
        vec![
            Cell::code(&tested.name),
            Cell::new(text).tinted(tint),
            Cell::number(tested.seeds.ran),
            Cell::new(long_span(tested.simulated)),
            Cell::number(coverage.completed_ops),
            Cell::number(coverage.events).share(coverage.events, most),
            Cell::number(coverage.faults),
            Cell::number(coverage.faults_acted),
        ]
    }));
    table
}
