//! The section about the properties that programs report.

use shaketable_sim::result::Coverage;
use shaketable_text::results::properties::by_severity;
use shaketable_text::text::Tint;
use shaketable_text::text::properties::{TRUNCATED, kind, label};

use crate::documents::format::{Cell, Part, Section, Table};

/// Returns a table for each scenario that has properties. Each scenario comes with its caption.
pub(super) fn section(scenarios: &[(String, &Coverage)]) -> Option<Section> {
    let mut parts = Vec::new();
    for (caption, coverage) in scenarios {
        let mut table =
            Table::new(["property", "result", "kind", "#runs satisfied", "#runs violated", "location", "reason"]);
        table.rows.extend(by_severity(coverage).into_iter().map(|(property, result)| {
            let (word, tint) = label(result);
            vec![
                Cell::code(property.name),
                Cell::new(word).tinted(tint),
                Cell::new(kind(&property)),
                Cell::number(property.satisfied),
                Cell::number(property.violated),
                Cell::code(property.location),
                Cell::new(result.why().unwrap_or_default()).tinted(Tint::Faint),
            ]
        }));
        if !table.rows.is_empty() {
            parts.extend((scenarios.len() > 1).then(|| Part::Text(caption.clone())));
            parts.push(Part::Table(table));
            parts.extend(coverage.omits_properties.then(|| Part::Text(TRUNCATED.to_owned())));
        }
    }
    Section::of("Properties", parts)
}
