//! Tests that `explain` knows every word that a report prints as a result or a mark.
//!
//! The words come from the source of the functions that name the variants of a type. Their matches
//! are exhaustive, so a new variant adds a word, also if its type is private to another crate.

use std::fs;
use std::path::Path;

use shaketable_commands::describe::catalog::meanings;
use shaketable_commands::describe::explain::matches;

use super::shipped;
use crate::common::ROOT;

/// Each file, the start of a function in it, and the start of the kind that its words must have. An
/// empty kind stands for any on the pages about results and reports.
const PRINTERS: &[(&str, &str, &str)] = &[
    ("reports/verdicts/src/result/mod.rs", "fn name(", "a result"),
    ("reports/verdicts/src/result/case.rs", "fn name(", "a result"),
    ("reports/verdicts/src/result/case.rs", "fn label(", "a result"),
    ("reports/verdicts/src/fix/rate.rs", "fn name(", "a variation"),
    ("reports/text/src/results/ci/status.rs", "fn name(", "a result"),
    ("reports/text/src/results/properties.rs", "fn name(", "a result"),
    ("reports/text/src/results/seed_counts.rs", "fn name(", "a result"),
    ("reports/text/src/results/replay_match.rs", "fn brief(", ""),
    ("reports/src/documents/triage.rs", "let (word, tint) = match status", ""),
    ("reports/text/src/traffic/exchange.rs", "fn name(", "an outcome of a request"),
    ("reports/text/src/cause/figure.rs", "let status = match", "a state of a node"),
    ("reports/text/src/text/cells.rs", "fn result_word(", ""),
    ("reports/text/src/text/figure.rs", "fn legend(", "a mark"),
    ("reports/text/src/text/hunt/closing.rs", "fn counts(", ""),
    ("reports/text/src/text/properties.rs", "fn label(", "a result"),
    ("reports/text/src/text/synopsis.rs", "fn block(", ""),
    ("reports/text/src/text/summary.rs", "let faults = if are_effective", ""),
    ("reports/text/src/results/evidence/mod.rs", "fn remark_rows(", ""),
    ("scenarios/crates/programs/src/hunt/trial_result.rs", "fn name(", "a result"),
    ("sim/src/facts/observation.rs", "fn name(", "a state of a node"),
    ("sim/src/result/remark.rs", "fn name(", ""),
];

/// Returns the words in the item or statement that has `start` in its first line.
fn words(source: &str, start: &str) -> Vec<String> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let mut lines = source.lines().skip_while(|line| !line.contains(start));
    let first = lines.next().unwrap_or_default();
    let rest = lines.take_while(|line| line.is_empty() || indent(line) > indent(first));
    // The head of a match has the names of fields.
    let code = [first].into_iter().chain(rest).filter(|line| !line.contains("= match") && !line.contains("// "));
    let mut literals = Vec::new();
    for parts in code.map(|line| Vec::from_iter(line.split('"'))) {
        // The noun of a count is no result.
        literals
            .extend(parts.as_chunks::<2>().0.iter().filter(|pair| !pair[0].contains("counted(")).map(|pair| pair[1]));
    }
    // A legend has a symbol or a count before its word.
    let words = literals
        .into_iter()
        .map(|text| text.split_once("} ").filter(|_| text.starts_with('{')).map_or(text, |it| it.1));
    let is_word = |text: &&str| {
        text.starts_with(char::is_alphabetic) && text.chars().all(|it| it.is_ascii_lowercase() || " -".contains(it))
    };
    words.filter(is_word).map(str::to_owned).collect()
}

#[test]
fn explain_knows_every_result_and_mark() {
    let (all, mut unknown) = (meanings(&shipped()), Vec::new());
    for (file, start, kind) in PRINTERS {
        let source = fs::read_to_string(Path::new(ROOT).join(file)).expect(file);
        let words = words(&source, start);
        assert!(!words.is_empty(), "`{start}` in {file} prints no words");
        let mut candidates = Vec::from_iter(all.iter().filter(|meaning| meaning.kind.starts_with(kind)));
        candidates.retain(|meaning| matches!(meaning.page, Some("results" | "reports")));
        let is_unknown = |word: &String| !candidates.iter().any(|meaning| matches(meaning, word));
        unknown.extend(words.into_iter().filter(is_unknown).map(|word| format!("`{word}` in {file}")));
    }
    assert!(unknown.is_empty(), "add these to a file in scenarios/crates/core/src/scenario/texts: {unknown:#?}");
}

#[test]
fn a_new_variant_adds_a_word() {
    let source = "impl It {\n    fn name(self) -> &str {\n        match self {\n            It::Old => \"old\",\n\n            \
                  It::New(_) => \"{count} brand new\",\n        }\n    }\n\n    fn other() {\n        \"no\"\n    }\n}";
    assert_eq!(words(source, "fn name("), ["old", "brand new"]);
}
