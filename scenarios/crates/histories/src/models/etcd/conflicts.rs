//! Finds two responses whose revisions contradict each other, without a search.
//!
//! Every write advances the one revision of the store, so the counterexample of a search contains
//! all earlier writes. These conflicts explain most violations with two operations.

use std::collections::BTreeMap;

use shaketable_sim::base::sort::CompactSort;

use super::spec::{Request, Ret, Step};
use crate::calls::Call;
use crate::check::direct::Blame;

/// An operation that returned.
pub(super) struct Completed<'h> {
    pub(super) call: &'h Call,
    pub(super) request: Request,
    pub(super) ret: Ret,
}

impl Completed<'_> {
    /// Returns the keys that it changed, each with its new value, or `None` if it was deleted.
    fn writes(&self) -> impl Iterator<Item = (&str, Option<u32>)> {
        let steps = match &self.request {
            Request::Txn { success, failure, .. } => {
                if self.ret.succeeded {
                    success.as_slice()
                } else {
                    failure
                }
            }
            _ => &[],
        };
        steps.iter().zip(&self.ret.results).filter_map(|(step, (count, _))| match step {
            Step::Put { key, value, .. } => Some((key.as_str(), Some(*value))),
            Step::Delete(key) if *count > 0 => Some((key.as_str(), None)),
            Step::Delete(_) | Step::Range(_) => None,
        })
    }

    /// Returns the revision of the store before it took effect, or a later one for a revocation.
    fn found(&self) -> u64 {
        self.ret.revision.saturating_sub(self.writes().next().is_some().into())
    }
}

/// Returns the conflict whose culprit returned first. `all` is in the order of invocations.
pub(super) fn first<'h>(all: &[Completed<'h>]) -> Option<Blame<'h>> {
    let mut by_return: Vec<&Completed<'h>> = all.iter().collect();
    by_return.compact_sort_by_key(|one| one.call.returned());
    let conflicts = [regression(all, &by_return), inconsistency(&by_return)];
    conflicts.into_iter().flatten().min_by_key(|blame| blame.culprit.returned())
}

/// Finds an operation that found an older revision than was returned before its invocation.
fn regression<'h>(all: &[Completed<'h>], by_return: &[&Completed<'h>]) -> Option<Blame<'h>> {
    let mut returned = by_return.iter().peekable();
    let mut newest: Option<&Completed<'h>> = None;
    all.iter().find_map(|one| {
        while let Some(earlier) = returned.next_if(|earlier| earlier.call.returned() < Some(one.call.asked.order)) {
            newest = newest.filter(|newest| newest.ret.revision > earlier.ret.revision).or(Some(earlier));
        }
        let newest = newest.filter(|newest| newest.ret.revision > one.found())?;
        let least = newest.ret.revision + (one.ret.revision - one.found());
        Some(Blame::expected(one.call, format!("a revision of at least {least}"), vec![newest.call]))
    })
}

/// Finds two writes with one revision, or an entry that differs from the write at its revision or
/// was overwritten before it was read.
fn inconsistency<'h>(by_return: &[&Completed<'h>]) -> Option<Blame<'h>> {
    let (mut by_revision, mut by_key) = (BTreeMap::new(), BTreeMap::new());
    let mut duplicate = None;
    for &one in by_return.iter().filter(|one| one.writes().next().is_some()) {
        let first: &Completed<'h> = by_revision.entry(one.ret.revision).or_insert(one);
        if first.call.asked.order != one.call.asked.order {
            let expected = "a revision that no other write has".to_owned();
            duplicate = Some(Blame::expected(one.call, expected, vec![first.call]));
            break;
        }
        by_key.extend(one.writes().map(|(key, _)| ((key, one.ret.revision), one)));
    }
    let wrong_entry = by_return.iter().find_map(|reader| {
        reader.ret.results.iter().flat_map(|(_, entries)| entries).find_map(|(key, entry)| {
            let key = key.as_str();
            let differs = |writer: &&&Completed<'h>| writer.writes().all(|write| write != (key, Some(entry.value)));
            let latest = by_key.range((key, 0)..=(key, reader.found())).next_back();
            let overwriter = latest.filter(|((_, revision), _)| *revision > entry.revision).map(|(_, writer)| writer);
            let writer = by_revision.get(&entry.revision).filter(differs).or(overwriter)?;
            let expected = format!("the effect of the write at revision {}", writer.ret.revision);
            let is_other = writer.call.asked.order != reader.call.asked.order;
            is_other.then(|| Blame::expected(reader.call, expected, vec![writer.call]))
        })
    });
    [duplicate, wrong_entry].into_iter().flatten().min_by_key(|blame| blame.culprit.returned())
}
