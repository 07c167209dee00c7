//! Measurements of placements as a full report, and as a table in Markdown.

use crate::documents::format::{Axis, Bar, Cell, Document, Part, Plot, Section, Series, Table, Unit, markdown_rows};
use crate::results::placement::{Balance, Survey};
use crate::text::{Tint, counted, grouped, percent};

impl Survey {
    /// The full report of the survey.
    pub fn document(&self) -> Document {
        let fact = |name: &str, text: String| (name.to_owned(), text);
        let facts = vec![
            fact("keys", grouped(self.keys)),
            fact("virtual nodes per node", self.virtual_nodes.to_string()),
            fact("load bound", format!("{} above the mean, in whole keys", percent(u64::from(self.slack)))),
        ];
        let verdict = match self.rows.len() as u64 {
            0 => (Tint::Doubtful, "nothing was measured".to_owned()),
            rows => (Tint::None, counted(rows, "measurement")),
        };
        let balance = [
            Part::Plot(self.plot(
                "Load of the most loaded node relative to the mean; 100 % is perfectly balanced.",
                "most loaded node",
                false,
                |row: &Balance| row.fullest,
            )),
            Part::Plot(self.plot(
                "Load of the least loaded node relative to the mean; 100 % is perfectly balanced.",
                "least loaded node",
                false,
                |row: &Balance| row.emptiest,
            )),
        ];
        let movement = [
            Part::Plot(self.plot(
                "Fraction of keys that move when a node joins.",
                "keys moved",
                true,
                |row: &Balance| row.join.0,
            )),
            Part::Plot(self.plot(
                "Fraction of keys that move when the oldest node leaves.",
                "keys moved",
                true,
                |row: &Balance| row.first_leaves.0,
            )),
        ];
        let mut numbers = table(self);
        // A bar reaches from the emptiest to the fullest node, with a mark at the mean.
        let most = self.rows.iter().map(|row: &Balance| row.fullest).max().unwrap_or(1);
        for (cells, row) in numbers.rows.iter_mut().zip(&self.rows) {
            let place = |load: u64| load * 1_000 / most;
            cells[2].bar =
                Some(Bar { from: place(row.emptiest), to: place(row.fullest), mark: Some(place(1_000_000)) });
        }
        let sections = [
            Section::of("Balance", balance.into()),
            Section::of("Movement", movement.into()),
            Section::of("Measurements", vec![Part::Table(numbers)]),
        ];
        Document {
            title: "Placements".to_owned(),
            comment: String::new(),
            verdict,
            facts,
            sections: sections.into_iter().flatten().collect(),
        }
    }

    /// A plot with one line for each placement.
    fn plot(&self, title: &str, name: &'static str, logarithmic: bool, of: impl Fn(&Balance) -> u64) -> Plot {
        let mut series: Vec<Series> = Vec::new();
        for row in &self.rows {
            let point = (row.nodes as u64, of(row));
            match series.iter_mut().find(|series| series.name == row.placement) {
                Some(series) => series.points.push(point),
                None => series.push(Series { name: row.placement.clone(), points: vec![point] }),
            }
        }
        let x = Axis::of_numbers("nodes", true);
        Plot { title: title.to_owned(), x, y: Axis { name, logarithmic, unit: Unit::Share }, series }
    }
}

/// The survey as a table in Markdown.
pub fn survey_markdown(survey: &Survey) -> String {
    let text = format!(
        "{} keys with one replica each, on nodes of equal weight; {} virtual nodes per node; bounded loads are at \
         most {} above the mean.\n\n",
        grouped(survey.keys),
        survey.virtual_nodes,
        percent(u64::from(survey.slack))
    );
    text + &markdown_rows(&table(survey))
}

/// A table with one row for each placement and number of nodes.
fn table(survey: &Survey) -> Table {
    let mut table = Table::new([
        "nodes",
        "placement",
        "maximum load / mean",
        "minimum load / mean",
        "moved on join (optimum)",
        "moved when the newest leaves",
        "moved when the oldest leaves",
    ]);
    let moved = |(moved, least): (u64, u64)| Cell::new(format!("{} ({})", percent(moved), percent(least)));
    table.rows.extend(survey.rows.iter().map(|row| {
        vec![
            Cell::number(row.nodes as u64),
            Cell::new(&row.placement),
            Cell::new(percent(row.fullest)),
            Cell::new(percent(row.emptiest)),
            moved(row.join),
            moved(row.last_leaves),
            moved(row.first_leaves),
        ]
    }));
    table
}
