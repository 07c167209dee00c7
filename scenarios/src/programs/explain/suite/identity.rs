//! Tells apart the failures of one test: by their requests, and by their messages.
//!
//! Numbers, literals and paths are masked in every message. Any other value, such as a random name,
//! is only recognized because it differs in another seed.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex_lite::Regex;
use shaketable_sim::digest::digest_of;

use super::failure::Failure;
use crate::programs::explain::cause::template;
use crate::programs::machine::traffic::Hit;
use crate::runtime::requests::{Fingerprint, Occasion, SuiteCause, TOGETHER, short_digest, variant};

/// A path differs between clones.
static PATH: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\B(?:/[\w.@-]+){2,}").expect("the pattern is valid"));

/// The kind and the [`variant`] of a request, or of each that was resent together with it.
type Requests = BTreeSet<(String, Option<String>)>;

fn requests(hit: &Hit) -> Requests {
    let all = hit.resent_together().into_iter().map(|(first, _)| first).chain([&hit.exchange]);
    all.map(|it| (it.class.kind.clone(), variant(&it.class.kind, &it.class.detail))).collect()
}

/// Returns the kinds of a request and of those that were resent together with it.
pub(super) fn kinds(hit: &Hit) -> String {
    joined_kinds(&requests(hit))
}

fn joined_kinds(requests: &Requests) -> String {
    Vec::from_iter(BTreeSet::from_iter(requests.iter().map(|(kind, _)| &**kind))).join(TOGETHER)
}

/// A message, as its words with the separator that follows each.
#[derive(Clone)]
pub(super) struct Words(Vec<(String, String)>);

impl Words {
    pub(super) fn of(failure: &Failure<'_>, message: &str) -> Words {
        Words::new(&failure.masked(message))
    }

    fn new(message: &str) -> Words {
        let split = |piece: &str| {
            let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
            (word.to_owned(), piece[word.len()..].to_owned())
        };
        let message = PATH.replace_all(message, "*").replace('`', "'");
        Words(message.split_inclusive(|letter: char| !letter.is_alphanumeric()).map(split).collect())
    }

    /// Returns the positions of the words that differ, or `None` if the punctuation does.
    pub(super) fn differences(&self, other: &Words) -> Option<Vec<usize>> {
        let pairs = || self.0.iter().zip(&other.0);
        let is_alike = self.0.len() == other.0.len() && pairs().all(|(one, other)| one.1 == other.1);
        is_alike.then(|| pairs().enumerate().filter(|(_, (one, other))| one.0 != other.0).map(|it| it.0).collect())
    }

    /// Masks the words that differ in the most similar message of another seed.
    fn generalize(&mut self, others: &[Words]) {
        let closest = others.iter().filter_map(|other| self.differences(other)).min_by_key(Vec::len);
        closest.into_iter().flatten().for_each(|index| "0".clone_into(&mut self.0[index].0));
    }

    fn template(&self) -> String {
        template(&String::from_iter(self.0.iter().flat_map(|(word, separator)| [&**word, separator])))
    }
}

/// What distinguishes a failure from the others of its test.
pub(super) struct Identity {
    /// The kind that the fault has selected.
    kind: String,
    requests: Requests,
    message: Words,
}

impl Identity {
    pub(super) fn new(hit: &Hit, message: Words) -> Identity {
        Identity { kind: hit.kind.clone(), requests: requests(hit), message }
    }

    /// Drops what differs in the same failure of another seed, given its hits and its messages.
    pub(super) fn generalize(&mut self, hits: &[Hit], messages: &[Words]) {
        self.message.generalize(messages);
        let others = Requests::from_iter(hits.iter().filter(|hit| hit.kind == self.kind).flat_map(requests));
        if !others.is_empty() {
            self.requests = common(&self.requests, &others);
        }
    }

    pub(super) fn fingerprint(&self) -> Fingerprint {
        Fingerprint {
            requests: digest_of(&Vec::from_iter(&self.requests)),
            message: digest_of(&self.message.template()),
        }
    }

    /// Completes the cause of a lost response.
    pub(super) fn add_to(&self, cause: &SuiteCause) -> SuiteCause {
        let variant = match Vec::from_iter(self.requests.iter().filter_map(|(_, variant)| variant.as_deref()))[..] {
            [] => None,
            [only] => Some(only.to_owned()),
            ref several => Some(short_digest(&several.concat())),
        };
        let occasion = Occasion::LostResponse(joined_kinds(&self.requests));
        SuiteCause { occasion, variant, message: Some(self.message.template()), ..cause.clone() }
    }
}

/// Omits the requests that were in a pipeline by chance, and the variants that contain a value.
fn common(own: &Requests, others: &Requests) -> Requests {
    let kept = own.iter().filter(|(kind, _)| others.iter().any(|other| other.0 == *kind));
    kept.map(|request| (request.0.clone(), request.1.clone().filter(|_| others.contains(request)))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generalized(message: &str, others: &[&str]) -> String {
        let mut words = Words::new(message);
        words.generalize(&Vec::from_iter(others.iter().map(|other| Words::new(other))));
        words.template()
    }

    #[test]
    fn a_word_that_differs_in_another_seed_is_a_value() {
        assert_eq!(generalized("Error: ann paid twice", &["Error: bob paid twice"]), "Error: * paid twice");
        assert_eq!(generalized("no key tmp.abc", &["no key tmp.a1c"]), generalized("no key tmp.7bc", &[]));
        assert_eq!(generalized("wrong stock", &["wrong bill", "wrong stock", "it has timed out"]), "wrong stock");
        assert_eq!(generalized("no `a/b` in /home/ann/shop.rb", &[]), "no 'a/b' in *");
    }

    #[test]
    fn only_the_requests_of_every_seed_count() {
        let requests = |all: &[(&str, &str)]| {
            Requests::from_iter(all.iter().map(|(kind, detail)| ((*kind).to_owned(), variant(kind, detail))))
        };
        let own = requests(&[("EVAL", "return 7"), ("EXEC", "DEL"), ("SET", "")]);
        let others = requests(&[("EVAL", "return 8"), ("EXEC", "DEL"), ("SADD", "")]);
        assert_eq!(common(&own, &others), requests(&[("EVAL", ""), ("EXEC", "DEL")]));
    }
}
