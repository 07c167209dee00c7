//! The result of `ci` and of `regress run` for a terminal: a line for each scenario and case, the
//! findings, and the verdict.

use crate::Exit;
use crate::hosted::is_hosted;
use crate::results::checks::Checklist;
use crate::results::ci::{Ci, Examined};
use crate::results::evidence::Evidence;
use crate::results::regressions::{Case, Regressions};
use crate::results::summary::{Outcome, Tested};
use crate::text::cells::{result, seeds};
use crate::text::columns::padded;
use crate::text::mark::Mark;
use crate::text::screen::Screen;
use crate::text::service::ServiceTable;
use crate::text::summary::{gaps, properties};
use crate::text::{Style, Tint, counted, evidence, failure, regressions, verdict, visible, width};

/// A scenario or a case in the list.
struct Item {
    mark: Mark,
    name: String,
    result: String,
}

impl Checklist {
    /// Lists what a scenario has not checked or tested, one item per line.
    pub fn omissions(&self, tested: &Tested) -> Vec<String> {
        let unchecked = self.gaps(tested).into_iter().map(|gap| format!("not tested: {gap}"));
        let untested = Evidence(&tested.coverage).gaps().into_iter().map(|gap| format!("not tested: {}", gap.text()));
        unchecked.chain(untested).collect()
    }

    /// The result of `ci` for a terminal. With `details`, it has the figures and all remarks.
    pub fn ci_human(&self, ci: &Ci, details: bool, style: Style) -> String {
        let tested = |scenarios: &[Examined]| Vec::from_iter(scenarios.iter().map(|it| it.tested.clone()));
        let (own, fresh) = (tested(&ci.own), ci.fresh.as_ref().map_or_default(|fresh| tested(&fresh.scenarios)));
        let from = ci.fresh.as_ref().map_or_default(|fresh| format!(", fresh from {}", fresh.from));
        let items = own.iter().map(|tested| item(tested, "")).chain(fresh.iter().map(|tested| item(tested, &from)));
        let mut screen = Screen::new(style);
        screen.data(list(&Vec::from_iter(items.chain(ci.regressions.cases.iter().map(case_item))), style));
        for scenarios in [&own, &fresh].into_iter().filter(|scenarios| details && !scenarios.is_empty()) {
            screen.data(self.results(scenarios, style));
            let tested = evidence::tested(scenarios.iter().map(|tested| &tested.coverage), style);
            screen.data(ServiceTable::new(scenarios, self).note_lines(style) + &tested);
        }
        screen.data(properties(&own, style));
        let remarks = evidence::of_sweep(&own, details, style) + &gaps(&own, self, style);
        screen.data(remarks + &self.case_notes(&ci.regressions, style));

        let all = Vec::from_iter(own.iter().chain(&fresh));
        let mut violations = failure::violations(&all, false);
        // A regression case is the shortest way to see a bug that has returned.
        let case_block = |case: &Case| {
            let signature = regressions::signature(case);
            let is_same = |it: &mut failure::Violation<'_>| {
                let protocol = &case.replayed.protocol;
                it.is_bad() && !is_hosted(protocol) && signature.as_ref().is_some_and(|own| it.is_about(protocol, own))
            };
            let places = Vec::from_iter(violations.extract_if(.., is_same).flat_map(|it| it.places()));
            regressions::block(case, &places, details, style)
        };
        let cases = Vec::from_iter(ci.regressions.amiss().into_iter().map(case_block));
        failure::add_findings(&mut screen, &all, &violations, details);
        screen.findings(cases);

        let finished = Vec::from_iter(all.into_iter().filter(|tested| tested.outcome != Outcome::Unfinished));
        let of_cases = (ci.regressions.asked > 0).then(|| regressions::conclusion(&ci.regressions));
        let of_scenarios = match (finished.is_empty(), own.is_empty()) {
            (true, false) => Some("no scenario finished".to_owned()),
            (true, true) if of_cases.is_some() => None,
            _ => Some(verdict::of_scenarios(&finished)),
        };
        let parts = Vec::from_iter(of_cases.into_iter().chain(of_scenarios).chain(ci.left_out()));
        screen.with_verdict(ci.exit(), &parts.join("; "))
    }

    /// The result of `regress run` for a terminal.
    pub fn regressions(&self, regressions: &Regressions, style: Style) -> String {
        let mut screen = Screen::new(style);
        screen.data(list(&Vec::from_iter(regressions.cases.iter().map(case_item)), style));
        screen.data(self.case_notes(regressions, style));
        screen.findings(regressions.amiss().into_iter().map(|case| regressions::block(case, &[], false, style)));
        screen.with_verdict(regressions.exit(), &regressions::conclusion(regressions))
    }

    fn case_notes(&self, regressions: &Regressions, style: Style) -> String {
        let notes = regressions.cases.iter().filter_map(|case| self.stored_settings_note(case));
        notes.map(|note| style.paint(Tint::Doubtful, &note) + "\n").collect()
    }
}

fn item(tested: &Tested, from: &str) -> Item {
    let seeds = if tested.seeds_wanted() == 1 { counted(tested.seeds.ran, "seed") } else { seeds(tested) + " seeds" };
    let result = match tested.outcome {
        Outcome::Passed if !tested.has_other_outcomes() => format!("{seeds}{from}"),
        _ => format!("{seeds}{from}: {}", result(tested).text),
    };
    let mark = if tested.outcome == Outcome::Unfinished { Mark::Inconclusive } else { tested.outcome.exit().into() };
    Item { mark, name: tested.name.clone(), result }
}

fn case_item(case: &Case) -> Item {
    let label = case.replayed.judgement().label();
    let past = case.replayed.recorded.as_ref().filter(|past| case.exit() == Exit::Pass && past.faithful.is_faithful());
    let result = past.map_or_else(|| label.to_owned(), |past| format!("{label}; reproduced {}", past.faithful.brief()));
    Item { mark: case.exit().into(), name: case.replayed.scenario.clone(), result }
}

fn list(items: &[Item], style: Style) -> String {
    let marks = items.iter().map(|item| item.mark.word().len()).max().unwrap_or(0);
    let names = items.iter().map(|item| width(&visible(&item.name))).max().unwrap_or(0);
    let line = |Item { mark, name, result }: &Item| {
        let gap = " ".repeat(marks - mark.word().len());
        format!("{}{gap}  {}   {}\n", mark.painted(style), padded(&visible(name), names), visible(result))
    };
    items.iter().map(line).collect()
}
