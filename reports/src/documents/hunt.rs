//! The full report of `hunt`.

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::invocation::without_settings;
use shaketable_text::results::hunt::{Canary, Hunted, HuntedScenario};
use shaketable_text::results::triage::Triage;
use shaketable_text::text::hunt::{finding_block, runs, sentence, unusable_runs};
use shaketable_text::text::report_block::Block;
use shaketable_text::text::{Style, Tint, counted, grouped, long_span};

use super::coverage::exercised;
use super::triage;
use crate::documents::format::{Axis, Cell, Document, Part, Plot, Section, Series, Table, details_that_fit};

impl Document {
    /// The full report of the hunt, with the sections for triage if that is given.
    pub fn of_hunt(hunted: &Hunted, triage: Option<&Triage>) -> Document {
        let (tint, found) = sentence(hunted);
        let simulated = hunted
            .grounds
            .iter()
            .fold(shaketable_sim::base::time::Span::ZERO, |sum, scenario| sum + scenario.simulated);
        let fact = |name: &str, text: String| (name.to_owned(), text);
        let mut facts = vec![
            fact("runs", runs(hunted)),
            fact("simulated", long_span(simulated)),
            fact("strategy", format!("{} from seed {}", hunted.strategy, hunted.base)),
            fact("resumes from", hunted.folder.clone()),
        ];
        facts.extend(hunted.shown_canaries().map(|canary| fact("canary", canary_text(canary))));
        facts.splice(0..0, triage.and_then(Triage::counts).map(|counts| fact("failures", counts)));
        let mut sections: Vec<Section> = triage.into_iter().flat_map(triage::sections).collect();
        sections.extend(finds(hunted, triage));
        let captioned: Vec<_> =
            hunted.grounds.iter().map(|scenario| (scenario.name.clone(), &scenario.coverage)).collect();
        sections.extend(super::evidence::section(&captioned));
        sections.extend(super::properties::section(&captioned).filter(|_| triage.is_none()));
        sections.extend(Section::of("Scenarios", vec![Part::Table(grounds(hunted))]));
        sections.extend(growth(hunted));
        let exercises: Vec<_> =
            hunted.grounds.iter().map(|scenario| (scenario.protocol.as_str(), &scenario.coverage)).collect();
        sections.extend(exercised(&exercises));
        Document {
            title: "Hunt".to_owned(),
            comment: triage.map(Triage::index).unwrap_or_default(),
            verdict: (tint, found),
            facts,
            sections,
        }
    }
}

fn canary_text(canary: &Canary) -> String {
    let runs = counted(canary.runs, "run");
    match &canary.found {
        Some((bug, signature)) => format!("{}/{bug} was caught by {signature} in {runs}", canary.protocol),
        None if canary.runs == 0 => format!("{} ran without a planted bug", canary.protocol),
        None => format!("no planted bug of {} was caught in {runs}", canary.protocol),
    }
}

/// The violations as a table, unexpected ones first, followed by their details.
fn finds(hunted: &Hunted, triage: Option<&Triage>) -> Option<Section> {
    let mut findings: Vec<_> = hunted.prey.iter().collect();
    findings.compact_sort_by_key(|finding| finding.expected);
    let mut table = Table::new(["violation", "protocol", "#runs", "first found in", "#fewest events", "reproduce"]);
    let untriaged = findings.iter().filter(|finding| (finding.expected && finding.known.is_none()) || triage.is_none());
    table.rows.extend(untriaged.map(|finding| {
        let first = finding.first.as_ref();
        let first = first
            .map_or("an existing case".to_owned(), |first| format!("run {} of {}", grouped(first.run), first.scenario));
        vec![
            Cell::code(&finding.signature).tinted(shaketable_text::text::hunt::mark_of(finding).tint()),
            Cell::new(&finding.protocol),
            Cell::number(finding.runs),
            Cell::new(first),
            Cell::number(finding.events),
            Cell::code(&finding.reproduce),
        ]
    }));
    let mut all: Vec<Block> = findings
        .iter()
        .filter(|finding| !finding.expected)
        .map(|&finding| finding_block(finding, Style::Plain))
        .collect();
    all.extend(hunted.grounds.iter().flat_map(|scenario| unusable_runs(scenario, Style::Plain)));
    let mut parts = vec![Part::Table(table)];
    parts.extend(details_that_fit(all.into_iter().map(Block::details).collect()));
    Section::of(if triage.is_some() { "Details" } else { "Violations" }, parts)
}

fn grounds(hunted: &Hunted) -> Table {
    let mut table =
        Table::new(["scenario", "#runs", "#failing runs", "#simulated", "#operations", "#events", "speed per core"]);
    let most = hunted.grounds.iter().map(|scenario| scenario.runs).max().unwrap_or(0);
    table.rows.extend(hunted.grounds.iter().map(|scenario| {
        let finding = Cell::number(scenario.finding);
        vec![
            Cell::code(&scenario.name),
            Cell::number(scenario.runs).share(scenario.runs, most),
            if scenario.finding > 0 { finding.tinted(Tint::Bad) } else { finding },
            Cell::new(long_span(scenario.simulated)),
            Cell::number(scenario.completed.max(scenario.coverage.completed_ops)),
            Cell::number(scenario.coverage.events),
            Cell::new(scenario.speed()),
        ]
    }));
    table
}

/// How the number of abstract states grew in a guided search.
fn growth(hunted: &Hunted) -> Option<Section> {
    let guided: Vec<&HuntedScenario> = hunted.grounds.iter().filter(|scenario| !scenario.states.is_empty()).collect();
    let series = guided.iter().map(|scenario| Series { name: stem(&scenario.name), points: scenario.states.clone() });
    let plot = Plot {
        title: "Distinct abstract cluster states discovered.".to_owned(),
        x: Axis::of_numbers("run", false),
        y: Axis::of_numbers("states", false),
        series: series.collect(),
    };
    let mut table = Table::new(["scenario", "#states", "#last discovery (run)"]);
    table.rows.extend(guided.iter().filter_map(|scenario| {
        let (run, states) = scenario.states.last()?;
        Some(vec![Cell::code(&scenario.name), Cell::number(*states), Cell::number(*run)])
    }));
    Section::of("New states", vec![Part::Plot(plot), Part::Table(table)])
}

/// The name of a file without its folder and extension.
fn stem(path: &str) -> String {
    let name = without_settings(path).rsplit('/').next().unwrap_or(path);
    name.strip_suffix(".toml").unwrap_or(name).to_owned()
}
