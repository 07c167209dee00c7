//! The result of a sweep for a terminal: one line for each scenario, their coverage and failures.

use shaketable_sim::base::time::Span;
use shaketable_sim::result::{Coverage, FaultCounts};

use crate::invocation::line_width;
use crate::results::checks::Checklist;
use crate::results::curves::{Curve, curves};
use crate::results::summary::{Summary, Tested, totals};
use crate::text::cells::FEW;
pub use crate::text::cells::{faint, plain, result};
use crate::text::cells::{labelled, result_lines, seeds, with_result};
use crate::text::chart::charts;
use crate::text::chart_plot::plots;
use crate::text::screen::Screen;
use crate::text::service::ServiceTable;
use crate::text::{Cell, Style, Tint, counted, grouped, long_span, table, wrapped};
use crate::text::{evidence, failure, first_screen, limits, pivot, verdict};

/// Width of text, in columns. Tables may be wider.
const WIDTH: usize = 100;

/// Counters that have a column in the table.
const IN_TABLE: [&str; 4] = ["completed-ops", "events", "faults", "faults-acted"];

impl Checklist {
    /// The output of `run`. With `details`, it has all counters, figures and remarks.
    pub fn sweep_text(&self, summary: &Summary, details: bool, style: Style) -> String {
        let (all, mut screen) = (&summary.scenarios, Screen::new(style));
        let (service, curves) = (ServiceTable::new(all, self), curves(all, self));
        if details {
            self.add_details(&mut screen, all, &service);
        } else if all.len() > FEW && !service.is_comparison {
            self.add_folders(&mut screen, all);
        } else {
            self.add_results(&mut screen, all, &service, &curves);
        }
        let is_in_limit = |tested: &Tested| !details && curves.iter().any(|curve| curve.explains(tested));
        let shown = Vec::from_iter(all.iter().filter(|tested| !is_in_limit(tested)));
        screen.findings(limits::block(&curves, style));
        failure::add_findings(&mut screen, &shown, &failure::violations(&shown, all.len() == 1), details);
        screen.with_verdict(summary.exit(), &verdict::of_sweep(summary))
    }

    /// Returns for each scenario whether the text of `run` shows its violations in a block.
    pub fn shows_violations(&self, scenarios: &[Tested]) -> Vec<bool> {
        let curves = curves(scenarios, self);
        scenarios.iter().map(|tested| !curves.iter().any(|curve| curve.explains(tested))).collect()
    }

    /// Returns the default table. If no scenario has figures, it counts their work instead.
    pub(super) fn results(&self, scenarios: &[Tested], style: Style) -> String {
        first_screen::results(scenarios, self, style).unwrap_or_else(|| overview(scenarios, style))
    }

    /// Adds the figures of a few scenarios or of a comparison, and what their passes leave open.
    fn add_results(&self, screen: &mut Screen, all: &[Tested], service: &ServiceTable<'_>, curves: &[Curve<'_>]) {
        let style = screen.style();
        // The figures of a failing run describe only a part of it.
        let has_failed = matches!(all, [only] if !only.violations.is_empty() && !only.misses_only_bounds());
        let is_about_figures = service.is_comparison || service.is_selected;
        if !has_failed && !service.is_comparison && !(service.is_selected && all.len() == 1) {
            screen.data(self.results(all, style));
        }
        // The rows of the compact table are the legend of the plot.
        let pivot = pivot::table(service, curves, style);
        screen.data(plots(charts(service, curves), service.is_selected, pivot.is_none(), style));
        if is_about_figures {
            screen.data(pivot.unwrap_or_else(|| service.text(style)));
        }
        screen.data(self.statistics_text(all, style));
        screen.data(properties(all, style));
        let notes = if has_failed && !is_about_figures { String::new() } else { service.note_lines(style) };
        screen.data(notes + &self.remarks(all, service, false, style));
    }

    fn add_details(&self, screen: &mut Screen, all: &[Tested], service: &ServiceTable<'_>) {
        let style = screen.style();
        screen.data(overview(all, style));
        screen.data(service.text(style));
        screen.data(plots(charts(service, &curves(all, self)), service.is_selected, true, style));
        screen.data(coverage(all, style));
        screen.data(self.statistics_text(all, style));
        screen.data(properties(all, style));
        let outages = if service.is_comparison { String::new() } else { evidence::outages(all, self, style) };
        let tested = evidence::tested(all.iter().map(|tested| &tested.coverage), style);
        screen.data(service.footer(style) + &outages + &tested + &self.remarks(all, service, true, style));
    }

    fn statistics_text(&self, scenarios: &[Tested], style: Style) -> String {
        let tables = scenarios.iter().filter_map(|tested| {
            let name = (scenarios.len() > 1).then(|| ("scenario", tested.name.clone()));
            let row = |(label, text): (&str, String)| vec![faint(label.to_owned()), plain(text)];
            Some(table(&name.into_iter().chain(self.statistics(tested)?.lines()).map(row).collect::<Vec<_>>(), style))
        });
        Vec::from_iter(tables).join("\n")
    }

    /// Returns what the scenarios have not tested. The rows of a comparison share most of that.
    fn remarks(&self, all: &[Tested], service: &ServiceTable<'_>, details: bool, style: Style) -> String {
        if !service.is_comparison {
            return evidence::of_sweep(all, details, style) + &gaps(all, self, style);
        }
        let unchecked = service.remarks(&|row| self.gaps(row.tested));
        let unchecked = unchecked.iter().map(|gap| labelled(Tint::Doubtful, "not tested", gap, style));
        service.evidence(details, style) + &String::from_iter(unchecked)
    }
}

/// The properties that programs have reported.
pub(crate) fn properties(scenarios: &[Tested], style: Style) -> String {
    super::properties::tables(scenarios.iter().map(|tested| (tested.name.as_str(), &tested.coverage)), style)
}

/// The properties that were not checked, one line for each scenario and reason.
pub(crate) fn gaps(scenarios: &[Tested], checklist: &Checklist, style: Style) -> String {
    let mut text = String::new();
    for tested in scenarios {
        let place = if scenarios.len() > 1 { format!("in {}: ", tested.name) } else { String::new() };
        for gap in checklist.gaps(tested) {
            text += &labelled(Tint::Doubtful, "not tested", &format!("{place}{gap}"), style);
        }
    }
    text
}

/// The table's columns.
pub(crate) fn heads(scenarios: &[Tested]) -> Vec<Cell> {
    let are_effective = scenarios.iter().all(|tested| tested.coverage.faults_acted == tested.coverage.faults);
    let faults = if are_effective { "faults" } else { "effective faults" };
    ["scenario", "seeds", "simulated", "operations", "events", faults, "result"]
        .map(|head| faint(head.to_owned()))
        .into()
}

/// A table with one line for each scenario.
pub(crate) fn overview(scenarios: &[Tested], style: Style) -> String {
    let mut rows = vec![heads(scenarios)];
    rows.extend(scenarios.iter().flat_map(|scenario| lines(scenario.name.clone(), scenario)));
    if scenarios.len() > 1 {
        rows.push(sum(scenarios));
    }
    table(&rows, style)
}

/// The table's lines for a scenario.
pub(crate) fn lines(name: String, scenario: &Tested) -> Vec<Vec<Cell>> {
    let mut row = vec![plain(name), plain(seeds(scenario))];
    row.extend(numbers(scenario.simulated, &scenario.coverage).map(plain));
    with_result(vec![row], result_lines(scenario, false))
}

/// The table's last line: all scenarios together.
pub(crate) fn sum(scenarios: &[Tested]) -> Vec<Cell> {
    let (simulated, coverage) = totals(scenarios);
    let seeds = scenarios.iter().map(|scenario| scenario.seeds.ran).sum();
    let mut row = vec![counted(scenarios.len() as u64, "scenario"), grouped(seeds)];
    row.extend(numbers(simulated, &coverage));
    row.push(String::new());
    row.into_iter().map(faint).collect()
}

pub(crate) fn numbers(simulated: Span, coverage: &Coverage) -> [String; 4] {
    let faults = match (coverage.faults_acted, coverage.faults) {
        (acted, struck) if acted == struck => grouped(struck),
        (acted, struck) => format!("{} of {}", grouped(acted), grouped(struck)),
    };
    [long_span(simulated), grouped(coverage.completed_ops), grouped(coverage.events), faults]
}

/// The coverage of all runs. Counters that stayed at zero are listed, too, because they are just as
/// informative.
pub(crate) fn coverage(scenarios: &[Tested], style: Style) -> String {
    let (_, coverage) = totals(scenarios);
    if coverage == Coverage::default() {
        return String::new();
    }
    let of_interest = coverage.named().into_iter().filter(|(name, _)| !IN_TABLE.contains(name));
    let (met, never): (Vec<_>, Vec<_>) = of_interest.partition(|(_, number)| *number > 0);
    let line = |label: &str, words: Vec<String>| {
        let last = words.len().saturating_sub(1);
        let spaced = words.into_iter().enumerate();
        // A comma belongs to the word before it. The spaces within a word keep it on one line.
        let words = spaced.map(|(place, word)| if place == last { word } else { format!("{word},") });
        match wrapped(words, 10, line_width(WIDTH)) {
            text if text.is_empty() => String::new(),
            text => format!("{}  {text}\n", style.paint(Tint::Faint, label)),
        }
    };
    let kinds = coverage.kinds.iter().map(|(kind, &FaultCounts { struck, acted })| match acted {
        acted if acted == struck => format!("{kind} {}", grouped(struck)),
        acted => format!("{kind} {} of {}", grouped(acted), grouped(struck)),
    });
    let kinds = line("faults  ", kinds.collect());
    let met = met.into_iter().map(|(name, number)| format!("{name} {}", grouped(number))).collect();
    let never = never.into_iter().map(|(name, _)| name.to_owned()).collect();
    kinds + &line("coverage", met) + &line("not hit ", never)
}
