//! Tells apart the failures of one test: by their requests, and by their messages.

use std::collections::BTreeSet;

use shaketable_core::runtime::cause::{Occasion, SuiteCause, TOGETHER};
use shaketable_core::runtime::requests::{Fingerprint, short_digest, variant};
use shaketable_sim::base::digest::digest_of;

use super::words::Words;
use crate::machine::traffic::Hit;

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
