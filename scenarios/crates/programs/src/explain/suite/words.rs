//! The message of a failed test, without the values that differ between runs.
//!
//! Numbers, literals and paths are masked in every message. Any other value, such as a random name,
//! is only recognized because it differs in another seed.

use std::ops::Range;
use std::sync::LazyLock;

use regex_lite::Regex;

use super::failure::Failure;
use crate::explain::cause::template;

/// Bound the cost of a comparison, and the length of a cause.
const MAX_MESSAGE: usize = 1_000;
const MAX_SOURCE: usize = 160;

/// A path differs between clones.
static PATH: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\B(?:/[\w.@-]+){2,}").expect("the pattern is valid"));

/// The start of a string in source code, up to its first interpolation.
static STRING: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#""([^"{%#$]*)[^"]*"|'([^'{%#$]*)[^']*'|`([^`$]*)[^`]*`"#).expect("the pattern is valid")
});

#[derive(Clone)]
pub(super) struct Words {
    message: String,
    /// The failed assertion, if its library has worded the message, as it does for many others.
    source: Option<String>,
}

impl Words {
    pub(super) fn of(failure: &Failure<'_>, message: &str) -> Words {
        Words::new(&failure.masked(message), failure.source(message))
    }

    fn new(message: &str, source: Option<&str>) -> Words {
        // A formatter may change the quotes and the semicolon.
        let normalized =
            |code: &str| code.trim_end_matches(';').replace(['`', '"'], "'").chars().take(MAX_SOURCE).collect();
        // Python's bare `assert` has its source for a message. Its numbers are no values.
        let message = if source == Some(message) { "AssertionError" } else { message };
        Words {
            message: PATH.replace_all(message, "*").replace('`', "'").chars().take(MAX_MESSAGE).collect(),
            source: source.filter(|code| !states_message(code, message)).map(normalized),
        }
    }

    /// Returns the number of words that another lacks, or `None` if it is a different message.
    pub(super) fn distance(&self, other: &Words) -> Option<usize> {
        let [own, others] = [self, other].map(|it| words(&it.message).len());
        let common = common_words(&self.message, &other.message).len();
        let has_same_length = self.message.split(' ').count() == other.message.split(' ').count();
        (self.source == other.source && (has_same_length || 2 * common > own.min(others))).then(|| own - common)
    }

    /// Masks what differs in the most similar message of another seed. A value can have any length.
    pub(super) fn generalize(&mut self, others: &[Words]) {
        let similar = others.iter().filter_map(|other| Some((self.distance(other)?, &other.message)));
        let Some((_, other)) = similar.min_by_key(|(distance, _)| *distance) else { return };
        let (own, mut text, mut done) = (&self.message, String::new(), (0, 0));
        for (word, twin) in common_words(own, other).into_iter().chain([(end_of(own), end_of(other))]) {
            text += &merged(&own[done.0..word.start], &other[done.1..twin.start]);
            done = (word.end, twin.end);
            text += &own[word];
        }
        self.message = text;
    }

    pub(super) fn template(&self) -> String {
        let message = template(&self.message);
        self.source.as_ref().map_or_else(|| message.clone(), |source| format!("{message} at {source}"))
    }
}

/// Returns whether the source code of an assertion has the text of its message.
fn states_message(code: &str, message: &str) -> bool {
    let split = |text| Vec::from_iter(words(text).into_iter().map(|word| &text[word]));
    let said = split(message);
    let strings = STRING.captures_iter(code).filter_map(|found| Some(found.iter().flatten().last()?.as_str()));
    let mut texts = strings.filter(|text| text.contains(char::is_alphabetic)).map(split);
    texts.any(|text| said.windows(text.len()).any(|window| window == text))
}

fn end_of(text: &str) -> Range<usize> {
    text.len()..text.len()
}

fn words(text: &str) -> Vec<Range<usize>> {
    let mut words: Vec<Range<usize>> = Vec::new();
    for (index, letter) in text.char_indices().filter(|(_, letter)| letter.is_alphanumeric()) {
        let start = words.pop_if(|word| word.end == index).map_or(index, |word| word.start);
        words.push(start..index + letter.len_utf8());
    }
    words
}

/// Returns the longest common subsequence of the words of two texts, with their places in both.
fn common_words(one: &str, other: &str) -> Vec<(Range<usize>, Range<usize>)> {
    let (left, right) = (words(one), words(other));
    let is_equal = |i: usize, j: usize| one[left[i].clone()] == other[right[j].clone()];
    let mut lengths = vec![vec![0; right.len() + 1]; left.len() + 1];
    for (i, j) in (0..left.len()).rev().flat_map(|i| (0..right.len()).rev().map(move |j| (i, j))) {
        lengths[i][j] =
            if is_equal(i, j) { lengths[i + 1][j + 1] + 1 } else { lengths[i + 1][j].max(lengths[i][j + 1]) };
    }
    let (mut i, mut j, mut common) = (0, 0, Vec::new());
    while lengths[i][j] > 0 {
        if is_equal(i, j) {
            common.push((left[i].clone(), right[j].clone()));
            (i, j) = (i + 1, j + 1);
        } else if lengths[i + 1][j] >= lengths[i][j + 1] {
            i += 1;
        } else {
            j += 1;
        }
    }
    common
}

/// Replaces two different texts by a number, within the punctuation that both have.
fn merged(one: &str, other: &str) -> String {
    fn shared(pairs: impl Iterator<Item = (char, char)>) -> usize {
        pairs.take_while(|(one, other)| one == other && !one.is_alphanumeric()).map(|(it, _)| it.len_utf8()).sum()
    }
    let (start, end) = (shared(one.chars().zip(other.chars())), shared(one.chars().rev().zip(other.chars().rev())));
    if one == other { one.to_owned() } else { format!("{}0{}", &one[..start], &one[one.len() - end..]) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generalized(message: &str, others: &[&str]) -> String {
        let mut words = Words::new(message, None);
        words.generalize(&Vec::from_iter(others.iter().map(|other| Words::new(other, None))));
        words.template()
    }

    #[test]
    fn a_word_that_differs_in_another_seed_is_a_value() {
        assert_eq!(generalized("Error: ann paid twice", &["Error: bob paid twice"]), "Error: * paid twice");
        assert_eq!(generalized("no key tmp.abc", &["no key tmp.a1c"]), generalized("no key tmp.7bc", &[]));
        assert_eq!(generalized("wrong stock", &["wrong bill", "wrong stock", "it has timed out"]), "wrong stock");
        assert_eq!(generalized("wrong stock", &["it has timed out", ""]), "wrong stock");
        assert_eq!(generalized("no `a/b` in /srv/app/shop.rb", &[]), "no 'a/b' in *");
    }

    #[test]
    fn a_value_has_any_length_and_punctuation() {
        let values = ["aB-c_d", "-xY", "qq-", "Dr. Zoë Li", "-3"];
        for (own, other) in values.iter().zip(values.iter().cycle().skip(1)) {
            let [own, other] = [own, other].map(|it| format!("Error: user {it} paid for {it}, and again"));
            assert_eq!(generalized(&own, &[&other]), "Error: user * paid for *, and again", "{own}");
        }
    }

    #[test]
    fn the_source_counts_unless_it_states_the_message() {
        for (message, source, expected) in [
            ("expected 2 to be 1", r#"expect(get("e1")).toBe(1);"#, "expected * to be * at expect(get('e1')).toBe(1)"),
            ("2 != 1 : paid by ann", r#"self.assertEqual(n, 1, f"paid by {name}")"#, ": paid by ann"),
            ("assert n == 1", "assert n == 1", "AssertionError at assert n == 1"),
        ] {
            assert_eq!(Words::new(message, Some(source)).template(), expected);
        }
    }
}
