//! Compares the faults, operations and messages of a replay with those that its case recorded.
//!
//! A digest only tells whether two runs are equal. After a small change of the code they no longer
//! are, and the question is whether the new verdict still says anything about the recorded
//! violation. It does if the conditions that led to the violation occurred again:
//!
//! - every fault that had acted in the recorded run has acted again,
//! - every scripted operation was invoked,
//! - every kind of message is still sent, and in every epoch except the last as often as before.
//!
//! The last epoch is the one with the violation, where a repaired protocol behaves differently.
//! Messages that are missing there are reported but do not count.
//!
//! - If the case expects a pass, because the bug was repaired, the recorded run is one that passed.
//!   All of its messages must then occur again, including those of the last epoch and those without
//!   an epoch.
//! - If a kind of message is not sent any more, the protocol's message types have changed, and with
//!   them everything that depended on the kind.

use shaketable_sim::base::id::Endpoint;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::text::and_more;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::{InjectedFault, PlannedFault, Start};
use shaketable_sim::protocol::{AnyService, Line};
use shaketable_sim::result::Run;
use shaketable_text::{Faithful, Matches, Share};

use crate::scenario::case_record::{CaseRecord, Meaning, Traffic, traffic};
use crate::scenario::{Expected, Scenario};

/// Maximum number of missing messages to list.
const MAX_LINES: usize = 6;

/// Compares a run of a case with its record.
pub(crate) fn faithful(scenario: &Scenario, recorded: &CaseRecord, run: &Run<AnyService>) -> Faithful {
    match &recorded.meaning {
        _ if recorded.digest == run.digest => Faithful::Exactly,
        Some(meaning) => Faithful::ByMeaning(matches(scenario, meaning, run)),
        None => Faithful::Unknown,
    }
}

/// Returns, for each planned fault with a fixed time, the fault that was injected, if it was.
pub fn struck(planned: &[PlannedFault], applied: &[InjectedFault]) -> Vec<Option<InjectedFault>> {
    let mut left: Vec<&InjectedFault> = applied.iter().collect();
    let mut struck = vec![None; planned.len()];
    // Faults with equal arguments are matched first. In a file written by hand, a target may be
    // resolved only when the fault is injected, so that the arguments differ.
    for settled in [true, false] {
        for (planned, struck) in planned.iter().zip(&mut struck).filter(|(_, struck)| struck.is_none()) {
            let same = |one: &&InjectedFault| planned.kind.name == one.kind && planned.start == Start::At(one.at);
            let place = left.iter().position(|one| same(one) && (!settled || planned.args == one.args));
            *struck = place.map(|place| left.remove(place).clone());
        }
    }
    struck
}

fn matches(scenario: &Scenario, meaning: &Meaning, run: &Run<AnyService>) -> Matches {
    let mut matches = Matches {
        faults: Share::default(),
        operations: Share::default(),
        messages: Share::default(),
        amiss: Vec::new(),
        parted: Vec::new(),
    };
    // An earlier violation ends the run, so later faults and operations do not count.
    let end = if matches!(run.verdict, Verdict::Violation(_)) { run.end } else { Instant::MAX };
    match_faults(&mut matches, scenario, meaning, run, end);
    match_operations(&mut matches, scenario, run, end);
    match_messages(&mut matches, &scenario.expect.verdict, &meaning.messages, &traffic(run));
    matches
}

fn match_faults(matches: &mut Matches, scenario: &Scenario, meaning: &Meaning, run: &Run<AnyService>, end: Instant) {
    let planned = &scenario.plan.faults;
    let now = struck(planned, &run.applied);
    for (place, ((planned, was), now)) in planned.iter().zip(&meaning.acted).zip(now).enumerate() {
        if was.times == 0 || matches!(planned.start, Start::At(at) if at > end) {
            continue;
        }
        matches.faults.of += 1;
        if now.is_some_and(|now| now.acted > 0) {
            matches.faults.met += 1;
        } else {
            let times = if was.times == 1 { "once".to_owned() } else { format!("{} times", was.times) };
            let (kind, args) = (planned.kind.name, &planned.args);
            let fault = format!("fault {} ({kind} {args})", place + 1);
            matches.amiss.push(format!("{fault} had no effect; in the recorded run it took effect {times}"));
        }
    }
}

fn match_operations(matches: &mut Matches, scenario: &Scenario, run: &Run<AnyService>, end: Instant) {
    let Some(script) = &scenario.script else { return };
    let mut asked = Map::new();
    for operation in &run.history {
        *asked.get_or_insert_with(operation.id.client, || 0_u64) += 1;
    }
    let due = |line: &&Line| line.at <= end;
    for line in script.iter().filter(due) {
        matches.operations.of += 1;
        // A client invokes its operations in the order of the script.
        match asked.get_mut(&line.client).filter(|left| **left > 0) {
            Some(left) => {
                *left -= 1;
                matches.operations.met += 1;
            }
            None => matches.amiss.push(format!("operation \"{line}\" was not invoked")),
        }
    }
}

fn match_messages(matches: &mut Matches, expected: &Expected, was: &[Traffic], now: &[Traffic]) {
    let mut counts: Vec<_> = counts_by_epoch(now).collect();
    counts.compact_sort_by_key(|&(name, _)| name);
    let counts = Map::from_iter(counts);
    let kinds: Set<&str> = now.iter().map(|line| line.kind.as_str()).collect();
    let mut gone: Map<&str, u64> = Map::new();
    let mut missing = Vec::new();
    let last = counts_by_epoch(was).map(|((.., epoch), _)| epoch).max().unwrap_or(0);
    for (name, was) in counts_by_epoch(was) {
        let (from, to, kind, epoch) = name;
        let now = counts.get(&name).copied().unwrap_or(0);
        matches.messages.of += was;
        matches.messages.met += was.min(now);
        if !kinds.contains(&kind) {
            *gone.get_or_default(kind) += was;
        } else if now < was {
            missing.push((epoch, format!("{from}→{to} {kind} of epoch {epoch}: {now} sent, {was} recorded")));
        }
    }
    let told = gone.into_iter().map(|(kind, was)| format!("{kind} is no longer sent; {was} recorded"));
    matches.amiss.extend(told);
    // If a violation is expected, messages without an epoch do not count, because they may come
    // from the end of the run.
    let counts = |epoch: u64| matches!(expected, Expected::Pass) || (1..last).contains(&epoch);
    let (early, late): (Vec<_>, Vec<_>) = missing.into_iter().partition(|(epoch, _)| counts(*epoch));
    matches.amiss.extend(first_lines(early));
    matches.parted.extend(first_lines(late));
}

fn counts_by_epoch(lines: &[Traffic]) -> impl Iterator<Item = ((Endpoint, Endpoint, &str, u64), u64)> {
    lines.iter().flat_map(|line| {
        line.epochs.iter().map(|&(epoch, count)| ((line.from, line.to, line.kind.as_str(), epoch), count))
    })
}

/// Returns the lines in the order of their epochs, cut to a readable number.
fn first_lines(mut lines: Vec<(u64, String)>) -> Vec<String> {
    lines.compact_sort();
    let more = and_more("… ", lines.len(), MAX_LINES);
    let told = lines.into_iter().take(MAX_LINES).map(|(_, line)| line);
    told.chain(more.map(|more| more + " of this kind")).collect()
}

#[cfg(test)]
mod tests;
