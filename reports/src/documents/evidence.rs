//! The section on what was tested, and what was not.

use shaketable_sim::result::Coverage;
use shaketable_text::results::evidence::Evidence;
use shaketable_text::text::Tint;

use crate::documents::format::{Cell, Part, Section, Table};

/// Returns a row for each scenario with passing runs, and one for each of its gaps.
pub(super) fn section(scenarios: &[(String, &Coverage)]) -> Option<Section> {
    let mut table = Table::new(["scenario", "status", "details"]);
    for (name, coverage) in scenarios {
        let evidence = Evidence(coverage);
        let row = |status: Cell, details: String| vec![Cell::code(name), status, Cell::new(details)];
        table.rows.extend(evidence.summary().map(|summary| row(Cell::new("tested"), summary)));
        table.rows.extend(evidence.remark_rows().map(|(tint, label, text)| row(Cell::new(label).tinted(tint), text)));
        for gap in evidence.gaps() {
            table.rows.push(row(Cell::new("not tested").tinted(Tint::Doubtful), gap.text()));
        }
    }
    Section::of("Evidence", vec![Part::Table(table)])
}
