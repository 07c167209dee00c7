//! The kill matrix as a full report, and as a table in Markdown.

use shaketable_sim::base::sort::CompactSort;

use crate::documents::format::{Bar, Cell, Document, Part, Section, Table, logarithm, markdown_rows};
use crate::results::kill_matrix::{Matrix, Power};
use crate::text::{Tint, counted, grouped};

impl Matrix {
    /// The full report of the kill matrix.
    pub fn document(&self) -> Document {
        let (within, alone) = self.within;
        let caught = self.rows.iter().filter(|row| row.all.median().is_some()).count() as u64;
        let bugs = counted(self.rows.len() as u64, "scenario");
        let verdict = match self.rows.len() as u64 {
            done if self.left_out > 0 => (
                Tint::Doubtful,
                format!(
                    "interrupted: {} of {} were measured",
                    grouped(done),
                    counted(done + self.left_out, "scenario")
                ),
            ),
            0 => (Tint::Doubtful, "nothing was measured".to_owned()),
            all if caught == all => (Tint::Good, format!("all {bugs} catch their bug")),
            all => (
                Tint::Doubtful,
                format!("{} of {bugs} catch their bug in less than half of the sweeps", grouped(all - caught)),
            ),
        };
        let facts = [
            ("sweeps per scenario", grouped(self.sweeps)),
            ("seed limit", grouped(within)),
            ("seed limit with partial checks", grouped(alone)),
        ];
        let facts = facts.map(|(name, text)| (name.to_owned(), text)).into();
        let lead = "Seeds until the first violation: the median of the sweeps, with the minimum and maximum. The bars use a \
             logarithmic scale.";
        let mut table = table(self);
        for (cells, row) in table.rows.iter_mut().zip(&self.rows) {
            for (cell, (power, most)) in
                cells[1..].iter_mut().zip([(&row.all, within), (&row.invariants, alone), (&row.history, alone)])
            {
                decorate(cell, power, most);
            }
        }
        let checks = Section::of("By check", vec![Part::Table(by_check(self))]);
        let matrix = Section::of("Kill matrix", vec![Part::Text(lead.to_owned()), Part::Table(table)]);
        Document {
            title: "Planted bugs".to_owned(),
            comment: String::new(),
            verdict,
            facts,
            sections: matrix.into_iter().chain(checks).collect(),
        }
    }
}

/// The matrix as a table in Markdown.
pub fn markdown(matrix: &Matrix) -> String {
    let Matrix { sweeps, within: (all, some), .. } = matrix;
    let text = format!(
        "Seeds until the first violation: the median of {sweeps} independent sweeps (with the minimum and maximum). \
         Each sweep runs at most {} seeds with all checks, and {} with partial checks.\n\n",
        grouped(*all),
        grouped(*some)
    );
    text + &markdown_rows(&table(matrix))
}

/// A table with one row for each scenario.
fn table(matrix: &Matrix) -> Table {
    let mut table = Table::new([
        "planted bug",
        "all checks",
        "invariants only",
        "client history only",
        "first violation, with all checks",
    ]);
    table.rows.extend(matrix.rows.iter().map(|row| {
        let mut first: Vec<(&String, &u64)> = row.all.signatures.iter().collect();
        first.compact_sort_by_key(|(signature, count)| (std::cmp::Reverse(**count), (*signature).clone()));
        let first: Vec<String> = first.iter().map(|(signature, count)| format!("{signature} {count}")).collect();
        let [all, invariants, history] = [&row.all, &row.invariants, &row.history].map(|power| Cell::new(power.text()));
        vec![Cell::code(&row.bug), all, invariants, history, Cell::new(first.join(", "))]
    }));
    table
}

impl Power {
    /// The measurement as `median (least–most)`, with the number of sweeps that did not catch the
    /// bug.
    fn text(&self) -> String {
        let (Some(least), Some(most)) = (self.seeds.first(), self.seeds.last()) else {
            return "never".to_owned();
        };
        let range = if least == most { String::new() } else { format!(" ({}–{})", grouped(*least), grouped(*most)) };
        let missed = if self.missed == 0 { String::new() } else { format!(", missed by {}", self.missed) };
        match self.median() {
            Some(median) => format!("{}{range}{missed}", grouped(median)),
            None => format!("over half missed{range}{missed}"),
        }
    }
}

fn decorate(cell: &mut Cell, power: &Power, most: u64) {
    let whole = logarithm(most).max(1);
    let place = |seeds: u64| (logarithm(seeds) * 1_000 / whole).min(1_000);
    match (power.seeds.first(), power.seeds.last()) {
        (Some(&least), Some(&most)) => {
            cell.bar = Some(Bar { from: place(least), to: place(most), mark: power.median().map(place) });
        }
        _ => cell.tint = Tint::Doubtful,
    }
}

/// How many of the bugs each set of checks catches.
fn by_check(matrix: &Matrix) -> Table {
    let mut table = Table::new(["checks", "#bugs caught by most sweeps", "#caught by some", "#never caught"]);
    let all = matrix.rows.len() as u64;
    let mut row = |name: &str, powers: Vec<&Power>| {
        let most = powers.iter().filter(|power| power.median().is_some()).count() as u64;
        let never = powers.iter().filter(|power| power.seeds.is_empty()).count() as u64;
        table.rows.push(vec![
            Cell::new(name),
            Cell::number(most).share(most, all),
            Cell::number(all - most - never),
            Cell::number(never),
        ]);
    };
    if all > 0 {
        row("all checks", matrix.rows.iter().map(|row| &row.all).collect());
        row("invariants only", matrix.rows.iter().map(|row| &row.invariants).collect());
        row("client history only", matrix.rows.iter().map(|row| &row.history).collect());
    }
    table
}
