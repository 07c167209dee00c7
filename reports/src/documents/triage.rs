//! The sections that triage a sweep or a hunt.

use std::cmp::Reverse;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_text::results::checks::{Check, CheckResult};
use shaketable_text::results::properties::{PropertyResult, by_severity};
use shaketable_text::results::triage::{Binary, ExampleRun, Status, Triage, TriagedScenario};
use shaketable_text::text::Tint;
use shaketable_text::text::properties::{TRUNCATED, kind, label};

use crate::documents::format::{Axis, Cell, Part, Plot, Section, Series, Table};

/// The number of colours that a plot has.
const MAX_SERIES: usize = 8;

/// Returns the table of the unexpected failures, the most urgent first.
fn failures(triage: &Triage) -> Vec<Part> {
    let mut all: Vec<_> = triage.unexpected().map(|failure| (triage.status(&failure.key), failure)).collect();
    all.compact_sort_by_key(|(status, failure)| (status.map(|(status, _)| status), Reverse(failure.runs)));
    let mut table = Table::new(["status", "violation", "system", "#runs", "#events", "example", "reproduce"]);
    table.rows.extend(all.iter().map(|(status, failure)| {
        let (word, tint) = match status {
            None => ("", Tint::None),
            Some((Status::Regressed, _)) => ("regressed", Tint::Bad),
            Some((Status::New, _)) => ("new", Tint::Bad),
            Some((Status::Known, _)) => ("known", Tint::Doubtful),
        };
        vec![
            Cell::new(word).tinted(tint).with_note(status.and_then(|(_, path)| path).unwrap_or_default()),
            Cell::code(&failure.key.signature).with_note(&failure.key.cause),
            Cell::new(&failure.key.system),
            Cell::number(failure.runs),
            Cell::number(failure.events),
            link(&failure.example),
            Cell::code(&failure.example.reproduce),
        ]
    }));
    let mut parts = vec![Part::Table(table.without_empty_columns())];
    if triage.baseline.is_none() && !all.is_empty() {
        let hint = "To mark failures as new or known, pass an earlier report or saved cases with --known.";
        parts.push(Part::Text(hint.to_owned()));
    }
    parts
}

/// Returns the sections that begin a report.
pub(super) fn sections(triage: &Triage) -> impl Iterator<Item = Section> {
    [
        Section::of("Failures", failures(triage)),
        absent(triage),
        properties(triage),
        growth(&triage.scenarios),
        binaries(&triage.scenarios),
    ]
    .into_iter()
    .flatten()
}

fn absent(triage: &Triage) -> Option<Section> {
    let mut table = Table::new(["violation", "system", "report"]);
    table.rows.extend(triage.absent().map(|known| {
        let violation = Cell::code(&known.key.signature).with_note(&known.key.cause);
        vec![violation, Cell::new(&known.key.system), Cell::new(&known.path)]
    }));
    let lead = "These earlier failures did not occur. That does not show that they are fixed.";
    introduced("Not seen again", lead, table)
}

fn introduced(title: &'static str, lead: &str, table: Table) -> Option<Section> {
    (!table.rows.is_empty()).then(|| Section { title, parts: vec![Part::Text(lead.to_owned()), Part::Table(table)] })
}

fn link(run: &ExampleRun) -> Cell {
    Cell { link: run.page.clone(), ..Cell::new(format!("seed {}", run.seed)) }
}

/// Returns a link to the page of a run, or else its command.
fn example(run: Option<&ExampleRun>) -> Cell {
    run.map_or(Cell::new(""), |run| if run.page.is_some() { link(run) } else { Cell::code(&run.reproduce) })
}

fn properties(triage: &Triage) -> Option<Section> {
    let mut systems: Map<&str, Vec<&TriagedScenario>> = Map::new();
    triage.scenarios.iter().for_each(|scenario| systems.get_or_default(&scenario.system).push(scenario));
    let mut parts = Vec::new();
    for (system, scenarios) in systems.iter() {
        parts.extend((systems.len() > 1).then(|| Part::Text((*system).to_owned())));
        let mut rows: Vec<Row> = scenarios.iter().flat_map(|scenario| reported_rows(triage, scenario)).collect();
        rows.extend(check_rows(triage, scenarios));
        rows.compact_sort_by_key(|(result, _)| Reverse(*result));
        let mut table = Table::new(["result", "property", "kind", "#runs satisfied", "#runs violated", "example"]);
        table.rows.extend(rows.into_iter().map(|(_, cells)| cells));
        parts.push(Part::Table(table.without_empty_columns()));
        for TriagedScenario { coverage, .. } in scenarios {
            parts.extend(coverage.omits_properties.then(|| Part::Text(TRUNCATED.to_owned())));
        }
    }
    Section::of("Properties", parts)
}

type Row = (PropertyResult, Vec<Cell>);

fn result_cell(result: PropertyResult, why: &str) -> Cell {
    let (word, tint) = label(result);
    Cell::new(word).tinted(tint).with_note(why)
}

fn counterexample<'a>(
    triage: &'a Triage,
    scenario: &'a TriagedScenario,
    covers: &dyn Fn(&str) -> bool,
) -> Option<&'a ExampleRun> {
    let failures = triage.failures.iter().filter(|failure| failure.key.system == scenario.system);
    let mut runs = failures.map(|failure| (&failure.key.signature, &failure.example)).chain(&scenario.violating);
    runs.find(|(signature, _)| covers(signature)).map(|(_, run)| run)
}

/// Returns the rows of the properties that programs report.
fn reported_rows(triage: &Triage, scenario: &TriagedScenario) -> Vec<Row> {
    let rows = by_severity(&scenario.coverage).into_iter().map(|(property, result)| {
        let run = match result {
            _ if property.violated > 0 => counterexample(triage, scenario, &|name| name == property.name),
            PropertyResult::Held if property.satisfied == 0 => scenario.passing.as_ref(),
            _ => scenario.satisfying.get(property.name),
        };
        let cells = vec![
            result_cell(result, result.why().unwrap_or_default()),
            Cell::code(property.name).with_note(property.location),
            Cell::new(kind(&property)),
            Cell::number(property.satisfied),
            Cell::number(property.violated),
            example(run),
        ];
        (result, cells)
    });
    rows.collect()
}

/// Returns a row for each check, from the scenario with the most informative result.
fn check_rows(triage: &Triage, scenarios: &[&TriagedScenario]) -> Vec<Row> {
    let rank = |result: &CheckResult| {
        (*result == CheckResult::Violated, matches!(result, CheckResult::Excused(..)), *result == CheckResult::Held)
    };
    let mut best: Map<&str, (&Check, &CheckResult, &TriagedScenario)> = Map::new();
    for scenario in scenarios {
        for (check, result) in &scenario.checks {
            if best.get(&check.name.as_str()).is_none_or(|(_, known, _)| rank(result) > rank(known)) {
                best.insert(&check.name, (check, result, scenario));
            }
        }
    }
    let rows = best.into_values().map(|(check, result, scenario)| {
        let (result, why, run) = match result {
            CheckResult::Held => (PropertyResult::Held, "", scenario.passing.as_ref()),
            CheckResult::NotChecked(why) | CheckResult::Excused(why, _) => {
                (PropertyResult::NotChecked(""), why.as_str(), None)
            }
            CheckResult::Violated => {
                (PropertyResult::Violated, "", counterexample(triage, scenario, &|name| check.covers(name)))
            }
        };
        let empty = || Cell::new("");
        (result, vec![result_cell(result, why), Cell::code(&check.name), empty(), empty(), empty(), example(run)])
    });
    rows.collect()
}

/// Plots the scenarios whose coverage grew for longest.
fn growth(scenarios: &[TriagedScenario]) -> Option<Section> {
    let several_runs = scenarios.iter().filter(|scenario| scenario.runs > 1);
    let mut all: Vec<_> = several_runs.filter_map(|scenario| Some((scenario, *scenario.growth.last()?))).collect();
    all.compact_sort_by_key(|(_, (run, _))| Reverse(*run));
    let series = (1..).zip(all.iter().take(MAX_SERIES)).map(|(number, (scenario, (_, total)))| {
        let mut points = vec![(0, 0), scenario.growth[0]];
        points.extend(scenario.growth.windows(2).flat_map(|pair| [(pair[1].0 - 1, pair[0].1), pair[1]]));
        points.push((scenario.runs, *total));
        points.dedup();
        Series { name: if all.len() > 1 { format!("scenario {number}") } else { String::new() }, points }
    });
    let plot = Plot {
        title: "Distinct coverage points, counters, fault types and properties that the runs have reached.".to_owned(),
        x: Axis::of_numbers("run", false),
        y: Axis::of_numbers("reached", false),
        series: series.collect(),
    };
    let mut table = Table::new(["#number", "scenario", "#reached", "#last increase in run", "#runs"]);
    table.rows.extend((1..).zip(&all).map(|(number, (scenario, (run, total)))| {
        let number = if all.len() > 1 { Cell::number(number) } else { Cell::new("") };
        vec![number, Cell::code(&scenario.name), Cell::number(*total), Cell::number(*run), Cell::number(scenario.runs)]
    }));
    Section::of("Coverage over time", vec![Part::Plot(plot), Part::Table(table.without_empty_columns())])
}

fn binaries(scenarios: &[TriagedScenario]) -> Option<Section> {
    let mut users: Map<(&str, &str), (&Binary, Vec<&str>)> = Map::new();
    for scenario in scenarios {
        for binary in &scenario.binaries {
            users.get_or_insert_with((&binary.name, &binary.sha256), || (binary, Vec::new())).1.push(&scenario.name);
        }
    }
    let mut table = Table::new(["file or image", "version", "SHA-256", "scenarios"]);
    table.rows.extend(users.into_values().map(|(binary, users)| {
        vec![
            Cell::code(&binary.name),
            Cell::new(binary.version.as_deref().unwrap_or_default()),
            Cell::code(binary.sha256.chars().take(16).collect::<String>()),
            Cell::new(if scenarios.len() > 1 { users.join(", ") } else { String::new() }),
        ]
    }));
    let lead = "The runs used these files. Shared libraries are omitted.";
    introduced("Binaries", lead, table.without_empty_columns())
}
