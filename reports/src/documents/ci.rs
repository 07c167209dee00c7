//! The full report of `ci`.

use shaketable_text::Exit;
use shaketable_text::results::checks::Checklist;
use shaketable_text::results::ci::{Ci, Examined, Status};
use shaketable_text::results::summary::{Outcome, Tested};
use shaketable_text::text::{Tint, grouped};

use super::sweep::{by_signature, facts, of_scenarios, unchecked};
use super::timeline::with_timelines;
use crate::documents::format::{Cell, Details, Document, Pace, Part, Section, Table, details_that_fit};

impl Document {
    /// The full report of all checks.
    pub fn of_ci(ci: &Ci, checklist: &Checklist, pace: Option<Pace>) -> Document {
        let fresh = ci.fresh.iter().flat_map(|fresh| &fresh.scenarios);
        let examined: Vec<&Examined> = ci.own.iter().chain(fresh).collect();
        let tested: Vec<&Tested> = examined.iter().map(|examined| &examined.tested).collect();
        let mut head = Vec::from_iter(ci.left_out().map(Part::Text));
        head.push(Part::Table(parts(ci)));
        head.extend(
            ci.regressions.cases.iter().filter_map(|case| checklist.stored_settings_note(case)).map(Part::Text),
        );
        let (broken, unknown) = failures(ci, &examined);
        let mut wrong = vec![Part::Table(by_signature(&tested))];
        wrong.extend(with_timelines(details_that_fit(broken), &tested));
        let mut sections = Vec::from_iter(Section::of("Summary", head));
        sections.extend(Section::of("Failures", wrong));
        sections.extend(Section::of("Inconclusive", vec![Part::Table(unknown)]));
        let (own, fresh) = tested.split_at(ci.own.len());
        sections.extend(unchecked(own, checklist));
        sections.extend(of_scenarios(&[("Scenarios", own), ("Fresh seeds", fresh)], true));
        Document {
            title: "Shaketable".to_owned(),
            comment: String::new(),
            verdict: verdict(ci.exit()),
            facts: facts(&tested, pace),
            sections,
        }
    }
}

/// A table with one line each for the scenarios, the regression cases, and the fresh seeds.
fn parts(ci: &Ci) -> Table {
    let mut table = Table::new(["part", "#as expected", "#seeds", "#events"]);
    table.rows.push(row("scenarios".to_owned(), &ci.own));
    let cases = &ci.regressions;
    if cases.asked > 0 {
        let good = cases.cases.iter().filter(|case| case.exit() == Exit::Pass).count() as u64;
        let events = cases.cases.iter().map(|case| case.replayed.events).sum();
        let of = format!("{} of {}", grouped(good), grouped(cases.asked));
        table.rows.push(vec![
            Cell::new("regression cases"),
            Cell::new(of),
            Cell::number(cases.asked),
            Cell::number(events),
        ]);
    }
    if let Some(fresh) = &ci.fresh {
        table.rows.push(row(format!("fresh seeds from {}", fresh.from), &fresh.scenarios));
    }
    table
}

fn verdict(exit: Exit) -> (Tint, String) {
    let (tint, text) = match exit {
        Exit::Pass => (Tint::Good, "all as expected"),
        Exit::Violation => (Tint::Bad, "not as expected"),
        Exit::Nondeterministic => (Tint::Bad, "nondeterministic or diverged"),
        Exit::Inconclusive => (Tint::Doubtful, "some results are inconclusive"),
        Exit::NothingTested => (Tint::Doubtful, "nothing tested"),
        Exit::Interrupted | Exit::Stopped => (Tint::Doubtful, "stopped"),
        Exit::Usage | Exit::Internal => (Tint::Bad, "error"),
    };
    (tint, text.to_owned())
}

fn row(what: String, scenarios: &[Examined]) -> Vec<Cell> {
    let good = scenarios.iter().filter(|examined| examined.tested.outcome.is_good()).count() as u64;
    let of = format!("{} of {}", grouped(good), grouped(scenarios.len() as u64));
    let ran = scenarios.iter().map(|examined| examined.tested.seeds.ran).sum();
    let events = scenarios.iter().map(|examined| examined.tested.coverage.events).sum();
    vec![Cell::new(what), Cell::new(of), Cell::number(ran), Cell::number(events)]
}

/// Everything that failed, and a table of what is undecided.
fn failures(ci: &Ci, examined: &[&Examined]) -> (Vec<Details>, Table) {
    let mut broken = Vec::new();
    let mut unknown = Table::new(["property", "scenario", "reason"]);
    for case in ci.regressions.cases.iter().filter(|case| case.exit() != Exit::Pass) {
        let title = format!("{}: {}", case.replayed.judgement().label(), case.replayed.scenario);
        broken.push(Details { tint: Tint::Bad, title, text: case.lines().join("\n"), page: None });
    }
    for examined in examined {
        let name = &examined.tested.name;
        for property in &examined.properties {
            match examined.status(property) {
                Status::Held => {}
                Status::Broken(failure) | Status::Unsteady(failure) => {
                    let title = format!("{}: {name}", property.about.name());
                    let text = format!("{}\n{}", failure.message, failure.text());
                    broken.push(Details { tint: Tint::Bad, title, text, page: failure.page });
                }
                // The report says once, above, that seeds did not run.
                Status::Unknown(_) if examined.tested.outcome == Outcome::Unfinished => {}
                Status::Unknown(why) => {
                    unknown.rows.push(vec![Cell::new(property.about.name()), Cell::code(name), Cell::new(why)]);
                }
            }
        }
    }
    (broken, unknown)
}
