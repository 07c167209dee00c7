//! The order of the versions of a register, from assumptions about single keys.
//!
//! - If a key is *linearizable*, versions are ordered by real time: a transaction that read or
//!   wrote one version and completed before another transaction was invoked, which read or wrote
//!   another version, had the earlier one.
//! - If a key is *sequential*, the same holds within a process.
//! - Either may be false for a database that is serializable, so neither is assumed unless asked
//!   for (Kingsbury, Alvaro 2020). If the history itself shows that it is false, that is an
//!   [`Error`].

use std::cmp::Reverse;

use petgraph::algo::{kosaraju_scc, toposort};
use petgraph::graph::{DiGraph, NodeIndex};

use super::Assumptions;
use super::error::{Assumption, Error};
use super::graph::number;
use super::history::{Process, RegisterOp};
use super::prepare::Prepared;
use crate::base::sort::CompactSort;
use crate::check::packed::PackedSort;

/// Maximum number of next versions to keep for a version, if many were written concurrently. More
/// would only add material for cycles.
const NEXT: usize = 64;

/// A transaction read or wrote a version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Access {
    pub(super) version: u32,
    pub(super) transaction: u32,
    pub(super) writes: bool,
}

/// One version comes before another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Order {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) ground: Ground,
}

/// The reason for an order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Ground {
    /// This transaction read the earlier version and wrote the later one.
    Replaced(u32),
    /// The first transaction accessed the earlier version and completed before the second was
    /// invoked, which accessed the later one.
    LinearizableKeys(u32, u32),
    /// The first transaction accessed the earlier version and the second the later one, later in
    /// the same process.
    SequentialKeys(u32, u32),
}

/// Adds the orders that follow from the assumptions. Takes O(n log n) for n accesses; each
/// assumption adds at most [`NEXT`] orders a version.
pub(super) fn assume(
    prepared: &Prepared<'_, RegisterOp>,
    key: u32,
    assume: Assumptions,
    accesses: &[Access],
    versions: usize,
    orders: &mut Vec<Order>,
) -> Result<(), Error> {
    let id = |transaction: u32| prepared.history[transaction as usize].id;
    let broken = |assumption, (first, second)| Error::BrokenAssumption {
        assumption,
        key: prepared.name(key),
        first: id(first),
        second: id(second),
    };
    if assume.linearizable_keys {
        let spans = spans(prepared, accesses, versions);
        linearizable(&spans, orders).map_err(|pair| broken(Assumption::LinearizableKeys, pair))?;
    }
    if assume.sequential_keys {
        sequential(prepared, accesses, versions, orders).map_err(|pair| broken(Assumption::SequentialKeys, pair))?;
    }
    Ok(())
}

/// The period in which a version certainly existed.
#[derive(Clone, Copy)]
struct Span {
    version: u32,
    /// When the first transaction with an access to it had completed, and which that is.
    first_done: u64,
    done: u32,
    /// When the last transaction with an access to it was invoked, and which that is.
    last_asked: u64,
    asked: u32,
}

fn spans(prepared: &Prepared<'_, RegisterOp>, accesses: &[Access], versions: usize) -> Vec<Span> {
    let none = Span { version: 0, first_done: u64::MAX, done: 0, last_asked: 0, asked: 0 };
    let mut spans: Vec<Span> = (0..=versions as u32).map(|version| Span { version, ..none }).collect();
    for &Access { version, transaction, .. } in accesses {
        let span = &mut spans[version as usize];
        if let Some(done) = prepared.completed(transaction)
            && done < span.first_done
        {
            (span.first_done, span.done) = (done, transaction);
        }
        let asked = prepared.history[transaction as usize].invoked;
        if asked >= span.last_asked {
            (span.last_asked, span.asked) = (asked, transaction);
        }
    }
    spans
}

/// Orders the versions of a linearizable key: a version comes before another if an access to it had
/// completed before an access to the other was invoked.
///
/// Such a relation has a cycle only if it has one of two (Gibbons, Korach 1997, say so for zones),
/// and then the key is not linearizable. The error names the transaction that had completed, and
/// the one that was invoked later.
fn linearizable(spans: &[Span], orders: &mut Vec<Order>) -> Result<(), (u32, u32)> {
    if let Some(early) = spans[1..].iter().find(|span| span.first_done < spans[0].last_asked) {
        return Err((early.done, spans[0].asked)); // The initial version is the first by definition.
    }
    let spans = &spans[1..];
    let mut by_done: Vec<Span> = spans.to_vec();
    by_done.packed_sort_by_key(|span| (span.first_done, span.version));
    let latest = two_best(&by_done, |span| span.last_asked);
    for span in spans {
        let earlier = by_done.partition_point(|other| other.first_done < span.last_asked);
        let Some(best) = earlier.checked_sub(1) else { continue };
        let other = latest[best].into_iter().flatten().find(|other| other.version != span.version);
        if let Some(other) = other.filter(|other| other.last_asked > span.first_done) {
            return Err((span.done, other.asked));
        }
    }
    let mut by_asked: Vec<Span> = spans.to_vec();
    by_asked.packed_sort_by_key(|span| (!span.last_asked, span.version));
    let soonest = two_best(&by_asked, |span| Reverse(span.first_done));
    for span in spans {
        let later = by_asked.partition_point(|other| other.last_asked > span.first_done);
        let Some(best) = later.checked_sub(1) else { continue };
        // Versions that come after the one that completed first are implied by it.
        let Some(next) = soonest[best].into_iter().flatten().find(|other| other.version != span.version) else {
            continue;
        };
        let others = by_asked[..later].iter().rev().take_while(|other| other.last_asked <= next.first_done);
        let others = others.filter(|other| ![span.version, next.version].contains(&other.version)).take(NEXT);
        for other in others.chain([&next]) {
            let ground = Ground::LinearizableKeys(span.done, other.asked);
            orders.push(Order { from: span.version, to: other.version, ground });
        }
    }
    Ok(())
}

/// Returns for each suffix of a slice its two elements with the greatest keys, the greatest first.
fn two_best<K: Ord>(spans: &[Span], key: impl Fn(&Span) -> K) -> Vec<[Option<Span>; 2]> {
    let mut best: [Option<Span>; 2] = [None, None];
    let greater = |span: &Span, than: Option<Span>| than.is_none_or(|than| key(span) > key(&than));
    let next = |span: &Span| {
        if greater(span, best[0]) {
            best = [Some(*span), best[0]];
        } else if greater(span, best[1]) {
            best[1] = Some(*span);
        }
        best
    };
    spans.iter().map(next).collect()
}

/// Orders the versions of a sequential key: a version comes before another if a process accessed it
/// first. The error names the transactions that accessed one and then the other, although the other
/// came first.
fn sequential(
    prepared: &Prepared<'_, RegisterOp>,
    accesses: &[Access],
    versions: usize,
    orders: &mut Vec<Order>,
) -> Result<(), (u32, u32)> {
    let whose = |access: &Access| {
        let transaction = &prepared.history[access.transaction as usize];
        (transaction.process, transaction.invoked, access.writes, access.version)
    };
    let mut accesses = accesses.to_vec();
    accesses.compact_sort_by_key(whose);
    let mut found: Vec<Order> = Vec::new();
    let mut last: Option<(Process, [Access; 2])> = None;
    for own in accesses.chunk_by(|one, other| one.transaction == other.transaction) {
        // The version that the transaction read, and the one that it wrote. If it read several, it
        // contradicts itself, and one of them is enough.
        let met = [own[0], own[own.len() - 1]];
        let (process, transaction) = (whose(&own[0]).0, own[0].transaction);
        let before = last.filter(|(same, _)| *same == process).into_iter().flat_map(|(_, before)| before);
        for (from, to) in
            before.flat_map(|from| met.map(|to| (from, to))).filter(|(from, to)| from.version != to.version)
        {
            if to.version == 0 {
                return Err((from.transaction, to.transaction));
            }
            let ground = Ground::SequentialKeys(from.transaction, to.transaction);
            found.push(Order { from: from.version, to: to.version, ground });
        }
        // A transaction that is not known to have completed comes before no other.
        if prepared.completed(transaction).is_some() {
            last = Some((process, met));
        }
    }
    let mut graph: DiGraph<(), ()> = DiGraph::from_edges(found.iter().map(|order| (order.from, order.to)));
    while graph.node_count() <= versions {
        graph.add_node(());
    }
    let circle = number(&kosaraju_scc(&graph), graph.node_count());
    let circular = |order: &&Order| {
        let [from, to] = [order.from, order.to].map(|version| circle[version as usize]);
        from > 0 && from == to
    };
    if let Some(Order { ground: Ground::SequentialKeys(first, second), .. }) = found.iter().find(circular) {
        return Err((*first, *second));
    }
    orders.extend(found.into_iter().filter(|order| order.from > 0));
    Ok(())
}

/// Returns whether orders, which are sorted, put all versions from 1 on in one sequence.
pub(super) fn is_total(orders: &[Order], versions: usize) -> bool {
    let mut graph: DiGraph<(), ()> = DiGraph::new();
    for _ in 0..=versions {
        graph.add_node(());
    }
    let node = |version: u32| NodeIndex::new(version as usize);
    for order in orders {
        graph.add_edge(node(order.from), node(order.to), ());
    }
    let Ok(mut row) = toposort(&graph, None) else { return false };
    row.retain(|version| version.index() > 0);
    let known = |from: u32, to: u32| orders.binary_search_by_key(&(from, to), |order| (order.from, order.to)).is_ok();
    row.windows(2).all(|pair| known(pair[0].index() as u32, pair[1].index() as u32))
}
