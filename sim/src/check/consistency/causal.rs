//! Causal consistency, checked by bad patterns (Bouajjani, Enea, Guerraoui, Hamza 2017, "On
//! Verifying Causal Consistency", §5, Table 1).
//!
//! - The causal order `co` is the smallest order that contains the order of each process, and puts
//!   each write before its readers.
//! - If each value is written once, a history is causally consistent (CC) unless `co` is cyclic or
//!   a read returns something older than what it follows.
//! - Causal memory (CM, Ahamad et al. 1995) and causal convergence (CCv, Burckhardt 2014) forbid
//!   more.

use super::order::{Clocks, Events, Source, Stop, node};
use super::report::Pattern;
use crate::check::work::Work;

/// Number of steps to derive an order between two events.
const STEPS_PER_PAIR: u64 = 8;

/// A bad pattern, and the event with the wrong read, if it is one event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Bad {
    pub(super) pattern: Pattern,
    pub(super) reader: Option<u32>,
}

impl Bad {
    fn cycle(pattern: Pattern) -> Bad {
        Bad { pattern, reader: None }
    }
}

/// Returns the first bad pattern of CC, if there is one, in a history without ThinAirRead.
///
/// # Errors
/// If a budget runs out.
pub(super) fn causal(events: &Events, work: &mut Work) -> Result<Option<Bad>, Stop> {
    let clocks = match events.clocks(&events.causes, work) {
        Err(Stop::Cycle) => return Ok(Some(Bad::cycle(Pattern::CyclicCo))),
        other => other?,
    };
    for (reader, _, source) in events.reads() {
        let pattern = match source {
            Source::Event(writer) => {
                // If a later write of a chain is no newer than the one that was read, the earlier
                // ones are not either.
                let newer = |write| write != writer && clocks.is_before(events, writer, write);
                events.before(&clocks, reader).any(newer).then_some(Pattern::WriteCoRead)
            }
            Source::Initial => events.before(&clocks, reader).next().map(|_| Pattern::WriteCoInitRead),
        };
        if let Some(pattern) = pattern {
            return Ok(Some(Bad { pattern, reader: Some(reader) }));
        }
    }
    Ok(None)
}

/// Returns the bad pattern that CCv forbids in addition to those of CC, in a history that has none
/// of these.
///
/// All processes must agree on one order of the writes, and a process that reads a version must
/// have seen no later one. So each write to the object that comes before a read in `co` is older
/// than the version that was read (the conflict order `cf`). Without this rule replicas may
/// disagree on concurrent writes for ever.
///
/// # Errors
/// If a budget runs out.
pub(super) fn convergent(events: &Events, work: &mut Work) -> Result<Option<Bad>, Stop> {
    let clocks = events.clocks(&events.causes, work)?;
    let mut graph = events.causes.clone();
    for (older, newer) in older(events, &clocks, None) {
        graph.add_edge(node(older), node(newer), ());
    }
    match events.clocks(&graph, work) {
        Err(Stop::Cycle) => Ok(Some(Bad::cycle(Pattern::CyclicCf))),
        other => other.map(|_| None),
    }
}

/// Returns the bad pattern that CM forbids in addition to those of CC, in a history that has none
/// of these.
///
/// Each process must see all writes in *some* order that explains all of its own reads. Its
/// happened-before order `hb` contains `co`, and puts each write to the object that comes before
/// one of its reads in `hb` before the version that was read. The last operation of a process has
/// the largest `hb`, so it stands for all of them.
///
/// # Errors
/// If a budget runs out.
pub(super) fn memory(events: &Events, work: &mut Work) -> Result<Option<Bad>, Stop> {
    for chain in 0..events.chains.len() as u32 {
        if !events.reads().any(|(_, event, _)| event.chain == chain) {
            continue;
        }
        let clocks = match saturate(events, Rules { of: Some(chain), overwritten: false }, work) {
            Err(Stop::Cycle) => return Ok(Some(Bad::cycle(Pattern::CyclicHb))),
            other => other?,
        };
        let own =
            events.reads().filter(|(_, event, source)| events.leads_to(event, chain) && *source == Source::Initial);
        for (reader, ..) in own {
            if events.before(&clocks, reader).next().is_some() {
                return Ok(Some(Bad { pattern: Pattern::WriteHbInitRead, reader: Some(reader) }));
            }
        }
    }
    Ok(None)
}

/// The orders that follow from reads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    /// The chain whose reads count, together with those of the chains that it branches off from;
    /// `None` for the reads of all chains.
    pub(super) of: Option<u32>,
    /// Whether a version disappears for all processes when a newer one is written. Its readers then
    /// come before that write.
    pub(super) overwritten: bool,
}

/// Derives orders between events until nothing new follows.
///
/// # Errors
/// If an event must come before itself, or a budget runs out.
pub(super) fn saturate(events: &Events, rules: Rules, work: &mut Work) -> Result<Clocks, Stop> {
    let mut graph = events.causes.clone();
    let readers = if rules.overwritten { last_readers(events) } else { Vec::new() };
    if rules.overwritten {
        // There may be a pair for each event and each chain.
        events.fit(work)?;
        initial_first(events).for_each(|(reader, write)| _ = graph.add_edge(node(reader), node(write), ()));
    }
    loop {
        let clocks = events.clocks(&graph, work)?;
        let is_new = |&(one, other): &(u32, u32)| !clocks.is_before(events, one, other);
        let mut new: Vec<(u32, u32)> = older(events, &clocks, rules.of).filter(is_new).collect();
        for (write, _) in (0..).zip(&events.all).filter(|(_, event)| rules.overwritten && event.writes) {
            for gone in events.before(&clocks, write).map(|before| &readers[before as usize]) {
                work.scan(STEPS_PER_PAIR * gone.len() as u64)?;
                new.extend(
                    gone.iter().filter(|&&reader| reader != write).map(|&reader| (reader, write)).filter(is_new),
                );
            }
        }
        if new.is_empty() {
            return Ok(clocks);
        }
        new.into_iter().for_each(|(one, other)| _ = graph.add_edge(node(one), node(other), ()));
    }
}

/// Returns pairs of writes to one object: the first comes before a read that returned the version
/// of the second.
fn older<'a>(events: &'a Events, clocks: &'a Clocks, of: Option<u32>) -> impl Iterator<Item = (u32, u32)> + 'a {
    events.reads().filter(move |(_, event, _)| of.is_none_or(|chain| events.leads_to(event, chain))).flat_map(
        move |(reader, _, source)| {
            let before = events.before(clocks, reader);
            before.filter_map(move |write| match source {
                Source::Event(found) if found != write => Some((write, found)),
                _ => None,
            })
        },
    )
}

/// Returns for each write the last event of each chain that read it.
fn last_readers(events: &Events) -> Vec<Vec<u32>> {
    let mut readers: Vec<Vec<u32>> = vec![Vec::new(); events.all.len()];
    for (reader, event, source) in events.reads() {
        let Source::Event(writer) = source else { continue };
        let list = &mut readers[writer as usize];
        // Events are numbered chain by chain.
        match list.last_mut() {
            Some(last) if events.all[*last as usize].chain == event.chain => *last = reader,
            _ => list.push(reader),
        }
    }
    readers
}

/// Events that found an object in its initial state come before all writes to it. Returns the last
/// such event of each chain, with the first writes.
fn initial_first(events: &Events) -> impl Iterator<Item = (u32, u32)> + '_ {
    let mut last: Vec<Vec<u32>> = vec![Vec::new(); events.writes.len()];
    for (reader, event, _) in events.reads().filter(|(.., source)| *source == Source::Initial) {
        let list = &mut last[event.key as usize];
        match list.last_mut() {
            Some(before) if events.all[*before as usize].chain == event.chain => *before = reader,
            _ => list.push(reader),
        }
    }
    last.into_iter().zip(&events.writes).flat_map(|(readers, writes)| {
        let pairs = readers.into_iter().flat_map(move |reader| writes.iter().map(move |(_, list)| (reader, list[0])));
        pairs.filter(|(reader, write)| reader != write)
    })
}
