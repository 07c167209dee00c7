//! The full report of `check`.

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::Exit;
use shaketable_text::results::check::Checked;
use shaketable_text::text::check::{checked_in_full, wrong};
use shaketable_text::text::{Style, Tint, counted, grouped};

use crate::documents::format::{Cell, Details, Document, Part, Section, Table, details_that_fit};

/// Width of drawings on a page, in columns.
const WIDTH: usize = 110;

impl Document {
    /// The full report of some histories.
    pub fn of_check(all: &[Checked]) -> Document {
        let exit = all.iter().map(Checked::exit).fold(Exit::Pass, Exit::or);
        let good = all.iter().filter(|one| one.exit() == Exit::Pass).count() as u64;
        let histories = match all.len() {
            1 => "1 history".to_owned(),
            more => format!("{} histories", grouped(more as u64)),
        };
        let verdict = match (exit, all.len()) {
            (_, 0) => (Tint::Doubtful, "nothing was checked".to_owned()),
            (Exit::Pass, _) => (Tint::Good, format!("{histories}: all hold")),
            _ => (tint(exit), format!("{} of {histories} hold", grouped(good))),
        };
        let mut worst: Vec<&Checked> = all.iter().collect();
        worst.compact_sort_by_key(|one| std::cmp::Reverse(one.exit()));
        let texts = worst.iter().filter(|one| one.exit() != Exit::Pass).map(|one| Details {
            tint: tint(one.exit()),
            title: one.name.clone(),
            text: match one.judged {
                Ok(_) => checked_in_full(one, WIDTH, Style::Plain),
                Err(_) => wrong(one, Style::Plain),
            },
            page: None,
        });
        let sections = [
            Section::of("Histories", vec![Part::Table(overview(&worst))]),
            Section::of("Violations", details_that_fit(texts.collect())),
        ];
        Document {
            title: "Check".to_owned(),
            comment: String::new(),
            verdict,
            facts: Vec::new(),
            sections: sections.into_iter().flatten().collect(),
        }
    }
}

fn tint(exit: Exit) -> Tint {
    match exit {
        Exit::Pass => Tint::Good,
        Exit::Inconclusive | Exit::NothingTested => Tint::Doubtful,
        _ => Tint::Bad,
    }
}

fn overview(all: &[&Checked]) -> Table {
    let mut table = Table::new([
        "history",
        "result",
        "level",
        "strongest level satisfied",
        "model",
        "#operations",
        "#ok",
        "#keys",
        "format",
    ]);
    table.rows.extend(all.iter().map(|one| {
        let result = |text: &str| Cell::new(text).tinted(tint(one.exit()));
        let name = Cell::code(&one.name);
        match &one.judged {
            Err(mistakes) => {
                let mistakes = counted(mistakes.len() as u64, "error");
                let mut cells = vec![name, result(&format!("parse failed: {mistakes}"))];
                cells.resize(9, Cell::new(""));
                cells
            }
            Ok(judged) => vec![
                name,
                result(match one.exit() {
                    Exit::Pass => "holds",
                    Exit::Inconclusive => "inconclusive",
                    Exit::NothingTested => "nothing tested",
                    _ => "violated",
                }),
                Cell::new(judged.found.asked),
                Cell::new(judged.found.strongest.join(", ")),
                Cell::new(judged.model),
                Cell::number(judged.outcomes.total()),
                Cell::number(judged.outcomes.ok),
                Cell::number(judged.found.keys),
                Cell::new(judged.format),
            ],
        }
    }));
    table
}
