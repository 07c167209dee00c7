//! Log Matching, checked with a hash chain over each server's log.

use std::hash::Hash;

use shaketable_sim::base::digest::Digest;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::{InvariantViolation, Selection};
use shaketable_sim::facts::view::Subject;

use super::{LOG_MATCHING, RaftInvariants, STATE_MACHINE_SAFETY, Seen, Variant, Variants, View, members};
use crate::raft::types::{EntryId, LogIndex, Payload, Term};

impl RaftInvariants {
    /// Brings the chain of a server up to date, and compares each new entry with those seen at its
    /// index. `before` is its chain before a crash, if it has just booted.
    #[inline(always)]
    pub(super) fn log_matching<O: Clone>(
        &mut self,
        id: NodeId,
        view: &View<'_, O>,
        before: Option<Vec<u64>>,
    ) -> Result<(), Box<InvariantViolation>> {
        let (seen, log) = (&self.servers[id.index()], view.log);
        let mut removed = None;
        if before.is_some()
            || log.truncations().0 != seen.truncations
            || seen.chain.len() < log.start().index.get() as usize
        {
            match self.rewind(id, log.start(), log.truncations(), before) {
                Ok(hashes) => removed = Some(hashes),
                Err(violation) => return self.unknown_log(id, None, violation),
            }
        } else if seen.chain.len() == log.last_index().get() as usize {
            return Ok(());
        }
        let now = self.seen(id);
        let seen = &mut self.servers[id.index()];
        let mut chain = seen.chain.last().copied().unwrap_or(0);
        let known_configurations = seen.configurations.len();
        for entry in log.slice(LogIndex::ZERO.plus(seen.chain.len() + 1), usize::MAX) {
            let mut digest = Digest::new();
            digest.fold(chain);
            entry.hash(&mut digest);
            chain = digest.value();
            let same_as_first = self.entries.get(seen.chain.len()).is_some_and(|known| known.first.chain == chain);
            seen.chain.push(chain);
            if !same_as_first {
                let variant = Variant { term: entry.term, chain, by: now };
                add_variant(&mut self.entries, seen.chain.len(), variant, &self.selection)?;
            }
            if let Payload::Config(_) = entry.payload {
                seen.configurations.push(LogIndex::ZERO.plus(seen.chain.len()));
            }
        }
        if let Some((from, old)) = removed
            && !old.is_empty()
        {
            self.copies_kept(id, from, &old)?;
        }
        let new = &self.servers[id.index()].configurations[known_configurations..];
        new.iter().try_for_each(|&index| members::check(id, index, view, self))
    }

    /// Handles a server whose snapshot matches no log, so that its hash chain is unknown. `leads`
    /// is the term in which it leads, if its election has not been checked yet.
    ///
    /// Always returns an error, because the checks of its log cannot continue. If the property is
    /// disabled, the server is treated as crashed and its disk as lost until the chain is known.
    #[cold]
    #[inline(never)]
    pub(super) fn unknown_log(
        &mut self,
        id: NodeId,
        leads: Option<Term>,
        violation: Box<InvariantViolation>,
    ) -> Result<(), Box<InvariantViolation>> {
        self.selection.report(violation.clone())?;
        self.disk_lost(id);
        let seen = &mut self.servers[id.index()];
        (seen.crashed, seen.leads) = (true, false);
        leads.map_or(Ok(()), |term| self.election_safety(id, term))?;
        Err(violation)
    }

    /// Resets the view of a server that has restarted. Returns its hash chain before the crash.
    #[cold]
    #[inline(never)]
    pub(super) fn restarted(&mut self, id: NodeId, start: EntryId) -> Result<Vec<u64>, Box<InvariantViolation>> {
        let mut chain = self.prefix(id, start)?;
        let seen = std::mem::take(&mut self.servers[id.index()]);
        chain.reserve(seen.chain.len() * 2);
        self.servers[id.index()] = Seen { chain, snapshot: seen.snapshot, ..Seen::default() };
        Ok(seen.chain)
    }

    /// Adjusts a hash chain to a truncation, a restart or an installed snapshot. Returns the
    /// position of the first removed hash, and the removed hashes.
    #[cold]
    #[inline(never)]
    fn rewind(
        &mut self,
        id: NodeId,
        start: EntryId,
        (truncations, cut): (u64, LogIndex),
        before: Option<Vec<u64>>,
    ) -> Result<(usize, Vec<u64>), Box<InvariantViolation>> {
        let seen = &mut self.servers[id.index()];
        let kept = match truncations - seen.truncations {
            0 => seen.chain.len(),
            1 => seen.chain.len().min(cut.get() as usize),
            _ => 0, // Only the last cut is known.
        };
        let (mut from, mut old) = (kept, Vec::new());
        if kept < seen.chain.len() {
            old = seen.chain.split_off(kept);
            seen.checked = seen.checked.min(kept);
            seen.configurations.retain(|at| at.get() as usize <= kept);
        }
        if let Some(before) = before {
            (from, old) = (0, before);
        }
        seen.truncations = truncations;
        if seen.chain.len() < start.index.get() as usize {
            let chain = self.prefix(id, start)?;
            self.servers[id.index()].chain = chain;
        }
        Ok((from, old))
    }

    /// Returns the chain of the entries that a snapshot replaces. They need not be known to be
    /// committed: the server that has found that out may have crashed before anybody looked. But
    /// some log had them once, and by Log Matching the last of them determines all before it.
    fn prefix(&self, id: NodeId, last: EntryId) -> Result<Vec<u64>, Box<InvariantViolation>> {
        let Some(place) = last.index.get().checked_sub(1).map(|place| place as usize) else { return Ok(Vec::new()) };
        let committed = self.committed.get(place).map(|committed| committed.chain);
        let chain = self.entries.get(place).and_then(|variants| variants.chain_of(last.term, committed));
        let has = |seen: &&Seen| chain.is_some() && seen.chain.get(place) == chain.as_ref();
        if let Some(seen) = self.servers.iter().find(has) {
            return Ok(seen.chain[..=place].to_vec());
        }
        if committed.is_some() && committed == chain {
            return Ok(self.committed[..=place].iter().map(|committed| committed.chain).collect());
        }
        let story = format!("{id} has a snapshot up to entry {last}, but no log ever contained that entry");
        let by = self.committed.get(place).map(|committed| committed.by);
        Err(InvariantViolation::new(STATE_MACHINE_SAFETY, story)
            .subject(Subject::Index(last.index.get()))
            .against_any(by, "committed a different entry at that index"))
    }
}

/// Records an entry, unless another log had one with this index and term. Then they must match.
#[inline(never)]
fn add_variant(
    entries: &mut Vec<Variants>,
    index: usize,
    variant: Variant,
    selection: &Selection,
) -> Result<(), Box<InvariantViolation>> {
    let Some(variants) = entries.get_mut(index - 1) else {
        entries.push(Variants { first: variant, others: Vec::new() });
        return Ok(());
    };
    let known = variants.first_like(variant);
    if known.chain == variant.chain {
        return Ok(());
    }
    let (id, entry) = (variant.by.node, EntryId { term: variant.term, index: LogIndex::ZERO.plus(index) });
    let story = format!("{id} and another server both logged entry {entry}, but their logs differ at or before it");
    selection.report(
        InvariantViolation::new(LOG_MATCHING, story)
            .subject(Subject::Index(index as u64))
            .against(known.by, "logged an entry with the same index and term"),
    )?;
    variants.others.push(variant);
    Ok(())
}
