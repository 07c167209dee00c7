//! `explain NAME`: everything that a name means in a scenario file.

use shaketable_core::scenario::tables::Tables;
use shaketable_sim::check::CHECKS;
use shaketable_sim::param::{DefaultValue, Param, Shape, nearest};
use shaketable_sim::result::properties::split_property;
use shaketable_text::command;

use super::catalog::{Block, Meaning, Summary, meanings};
use super::layout::{Page, column, unbroken};

/// Returns what a name means in a scenario file: a protocol, a planted bug, a kind of fault, a
/// check or property, a workload, a target, a table, a key, a count of `reach` or a milestone. A
/// name with several meanings gets all of them.
///
/// # Errors
/// If the name is unknown: a sentence that suggests the nearest one.
pub(crate) fn explain(name: &str, tables: &Tables) -> Result<String, String> {
    explainer(tables)(name)
}

/// Returns [`explain`] for these tables, which it indexes once.
pub fn explainer(tables: &Tables) -> impl Fn(&str) -> Result<String, String> {
    let all = meanings(tables);
    move |name| look_up(name, &all)
}

fn look_up(name: &str, all: &[Meaning]) -> Result<String, String> {
    let bare = name.trim_matches(['[', ']']);
    // Most checks name their violations after an operation, an anomaly or a user's own property.
    let check = bare.split_once('/').map(|(check, _)| check).filter(|check| {
        split_property(name).is_some() || (*check != "invariant" && CHECKS.iter().any(|(known, _)| known == check))
    });
    let general = ["-process", "-realtime"].into_iter().find_map(|order| bare.strip_suffix(order));
    let mut candidates = [bare].into_iter().chain(general).chain(check);
    let bare = candidates.find(|candidate| all.iter().any(|meaning| matches(meaning, candidate))).unwrap_or(bare);
    let mut page = Page::default();
    for meaning in all.iter().filter(|meaning| matches(meaning, bare)) {
        page.gap();
        page.line(&format!("{bare}: {}", meaning.kind));
        page.line("");
        write_meaning(&mut page, meaning);
    }
    match page.text() {
        text if !text.is_empty() => Ok(text),
        _ => {
            let names = all.iter().flat_map(|meaning| meaning.names.iter().map(String::as_str));
            // A symbol of a figure is one edit away from any short name.
            let names = names.filter(|name| name.chars().count() > 1);
            Err(match nearest(bare, names) {
                Some(near) => format!("unknown name `{bare}`; did you mean `{near}`?"),
                None => format!("unknown name `{bare}`; `{}` shows the lists of names", command("list --help")),
            })
        }
    }
}

/// Reports print some names in capitals, and JSON has hyphens where text has spaces.
pub fn matches(meaning: &Meaning, name: &str) -> bool {
    let normal = |byte: u8| if byte == b' ' { b'-' } else { byte.to_ascii_lowercase() };
    meaning
        .names
        .iter()
        .any(|known| known.len() == name.len() && known.bytes().map(normal).eq(name.bytes().map(normal)))
}

fn write_meaning(page: &mut Page, meaning: &Meaning) {
    match meaning.summary {
        Summary::Text(text) => page.paragraph(2, text),
        Summary::Key(key) => rows(page, 2, std::slice::from_ref(key)),
    }
    for text in &meaning.details {
        page.gap();
        page.paragraph(2, text);
    }
    let mut continues_paragraph = meaning.details.is_empty();
    for block in &meaning.blocks {
        let is_paragraph = matches!(block, Block::Paragraph(_) | Block::CommonKeys(_));
        if !(is_paragraph && continues_paragraph) {
            page.gap();
        }
        continues_paragraph = is_paragraph;
        match block {
            Block::Paragraph(text) | Block::CommonKeys(text) => page.paragraph(2, text),
            Block::Names { title, rows: names, .. } => {
                page.line(&format!("{title}:"));
                let column = column(names.iter().map(|(name, _)| *name));
                names.iter().for_each(|(name, doc)| page.row(2, column, name, doc));
            }
            Block::Keys { title, keys, .. } => {
                page.line(&format!("{title}:"));
                rows(page, 2, keys);
            }
        }
    }
}

fn rows(page: &mut Page, indent: usize, params: &[Param]) {
    let column = column(params.iter().map(|param| param.name));
    for param in params {
        page.row(indent, column, param.name, param.doc);
        let inner = indent + column;
        if !matches!(param.shape, Shape::Table(_)) {
            page.paragraph(inner + 2, &value_form(param));
        }
        match param.shape {
            Shape::Choice(words) => words.iter().for_each(|(word, doc)| choice(page, inner, words, word, doc)),
            Shape::Table(params) => rows(page, inner + 2, params),
            Shape::ChoiceOrTable(words, params) => {
                words.iter().for_each(|(word, doc)| choice(page, inner, words, word, doc));
                rows(page, inner + 2, params);
            }
            _ => {}
        }
    }
}

fn choice(page: &mut Page, indent: usize, words: &[(&str, &str)], word: &str, doc: &str) {
    let column = column(words.iter().map(|(word, _)| *word)) + 2;
    page.row(indent + 2, column, &format!("\"{word}\""), doc);
}

/// Returns the form of a value and its default. An example is shown unless the default is one.
fn value_form(param: &Param) -> String {
    let default = param.default.value(&param.shape);
    let form = match param.shape {
        Shape::Choice(_) | Shape::ChoiceOrTable(..) | Shape::Text | Shape::Flag => param.shape.noun().to_owned(),
        Shape::Count(low, u64::MAX) => format!("an integer, at least {low}"),
        Shape::Count(low, high) => format!("an integer from {low} to {high}"),
        Shape::Delay | Shape::Target | Shape::Nodes => {
            format!("{}: {}", param.shape.noun(), param.shape.example().replace('`', ""))
        }
        shape if default.is_none() => format!("{}: {}", shape.noun(), shape.example().replace('`', "")),
        shape => shape.noun().to_owned(),
    };
    match (param.default, default) {
        (_, Some(value)) => format!("({form}; default: {})", unbroken(&value.to_string())),
        (DefaultValue::Required, None) => format!("({form}; required)"),
        (_, None) => format!("({form})"),
    }
}

#[cfg(test)]
mod tests {
    use shaketable_core::scenario::tables::{SECTIONS, TOP};
    use shaketable_sim::faults::SCHEDULE;
    use shaketable_sim::faults::trigger::{ON_MESSAGE, WHEN};
    use shaketable_text::{Judgement, Outcome};

    use super::*;
    use crate::testing::stand_ins::tables;

    #[test]
    fn a_name_is_explained_in_all_its_meanings() {
        let names =
            ["raft", "forgets-vote", "crash", "jump", "kv", "network", "[[fault]]", "leader", "not", "loss", "crashes"];
        let texts = names.map(|name| explain(name, &tables()).expect("a meaning"));
        insta::assert_snapshot!(texts.join("\n----\n\n"));
    }

    #[test]
    fn an_unknown_name_is_met_with_the_nearest() {
        let unknown = |name| explain(name, &tables()).expect_err("unknown");
        assert_eq!(unknown("forget-vote"), "unknown name `forget-vote`; did you mean `forgets-vote`?");
        assert_eq!(unknown("zebra"), "unknown name `zebra`; `shaketable list --help` shows the lists of names");
        assert_eq!(unknown(""), "unknown name ``; `shaketable list --help` shows the lists of names");
    }

    #[test]
    fn every_result_is_explained_as_text_and_json_spell_it() {
        use Judgement::*;
        use Outcome::*;
        let tables = tables();
        let explain = explainer(&tables);
        let result = |name: &str| {
            let text = explain(name).unwrap_or_else(|unknown| panic!("{unknown}"));
            let (_, text) = text.split_once(": a result of").unwrap_or_else(|| panic!("{name} is no result"));
            text.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let good_or_bad = [Passed, Caught, Violated, Missed, ReferenceViolated];
        for outcome in
            good_or_bad.into_iter().chain([Inconclusive, NothingTested, Outcome::Nondeterministic, Unfinished])
        {
            let text = result(outcome.name());
            assert!(text.contains(&format!("The exit code is {}.", outcome.exit().code())), "{text}");
        }
        let cases = [Alone, StillFails, Holds, Fixed, FailsAgain, FailsDifferently, Diverged, Undecided];
        let others = [
            "held",
            "not checked",
            "missed",
            "tolerated",
            "unchecked",
            "pending",
            "FAIL",
            "UNTESTED",
            "to review",
            "REVIEW",
            "suspected",
            "nothing found",
            "not as expected",
            "not linearizable",
        ];
        for name in cases.map(Judgement::name).into_iter().chain(others) {
            assert_eq!(result(name), result(&name.replace(' ', "-")));
        }
    }

    #[test]
    fn every_key_is_explained() {
        let tables = crate::testing::shipped();
        let sections = SECTIONS.iter().map(|section| section.params);
        let faults = tables.all_faults().map(|kind| kind.params);
        let all = sections.chain(faults).chain([TOP, SCHEDULE, WHEN, ON_MESSAGE]);
        let (mut pending, explain): (Vec<&Param>, _) = (all.flatten().collect(), explainer(&tables));
        while let Some(param) = pending.pop() {
            let text = explain(param.name).unwrap_or_else(|unknown| panic!("{unknown}"));
            assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
            if let Shape::Table(inner) | Shape::ChoiceOrTable(_, inner) = param.shape {
                pending.extend(inner);
            }
        }
    }

    #[test]
    fn a_shared_property_is_explained_once() {
        let text = explain("election-safety", &crate::testing::shipped()).expect("a known name");
        assert!(text.starts_with("election-safety: a property of raft, shards, "), "{text}");
        assert_eq!(text.matches("a property of").count(), 1, "{text}");
    }
}
