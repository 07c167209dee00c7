//! The table of the properties that programs report.

use shaketable_sim::result::Coverage;
use shaketable_sim::result::properties::PropertySummary;

use crate::results::evidence::Evidence;
use crate::results::properties::{PropertyResult, by_severity, kind_name};
use crate::text::{Style, Tint, grouped, visible};

pub const TRUNCATED: &str = "Further properties are omitted, because there are too many; use constant ids.";

/// Returns the word and the colour of a result.
pub fn label(result: PropertyResult) -> (String, Tint) {
    let tint = match result {
        PropertyResult::Held => Tint::Good,
        PropertyResult::NotChecked(_) | PropertyResult::Missed(_) => Tint::Doubtful,
        PropertyResult::Violated => Tint::Bad,
    };
    let word = if matches!(result, PropertyResult::NotChecked(_)) { "not tested" } else { result.name() };
    (word.to_owned(), tint)
}

pub fn kind(property: &PropertySummary<'_>) -> &'static str {
    kind_name(property).unwrap_or_default()
}

/// Returns a table for each scenario that has properties.
pub(crate) fn tables<'a>(scenarios: impl ExactSizeIterator<Item = (&'a str, &'a Coverage)>, style: Style) -> String {
    let several = scenarios.len() > 1;
    let tables = scenarios.filter_map(|(name, coverage)| table(several.then_some(name), coverage, style));
    tables.collect::<Vec<_>>().join("\n")
}

/// Names can be long, so they are in the last column. The most serious results come last.
fn table(scenario: Option<&str>, coverage: &Coverage, style: Style) -> Option<String> {
    let rows = by_severity(coverage);
    let width = rows.iter().map(|(property, _)| kind(property).len()).max()?.max("kind".len());
    let columns = |kind: &str, satisfied: &str, violated: &str| format!("{kind:width$}  {satisfied:>9}  {violated:>8}");
    let scenario = scenario.map(|name| format!(" of {}", visible(name))).unwrap_or_default();
    let head = format!("{:11}  {}  property{scenario}", "result", columns("kind", "satisfied", "violated"));
    let mut lines = vec![style.paint(Tint::Faint, &head)];
    let is_unfinished = Evidence(coverage).has_unfinished_list();
    for (property, result) in rows.chunk_by(|one, other| one.1 == other.1).rev().flatten() {
        let (word, tint) = match result {
            PropertyResult::Held if is_unfinished => ("unfinished".to_owned(), Tint::Doubtful),
            _ => label(*result),
        };
        let mut cells = vec![
            style.paint(tint, &format!("{word:11}")),
            columns(kind(property), &grouped(property.satisfied), &grouped(property.violated)),
            visible(property.name),
        ];
        let notes: Vec<&str> =
            result.why().into_iter().chain([property.location]).filter(|note| !note.is_empty()).collect();
        if !notes.is_empty() {
            cells.push(style.paint(Tint::Faint, &format!("({})", visible(&notes.join("; ")))));
        }
        lines.push(cells.join("  "));
    }
    lines.extend(coverage.omits_properties.then(|| style.paint(Tint::Doubtful, TRUNCATED)));
    Some(lines.join("\n") + "\n")
}
