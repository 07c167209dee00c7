//! The checks of eventually consistent sets and counters.

use std::collections::BTreeMap;

use shaketable_sim::check::call::Call;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::set::{Action, Lost, check_durable};
use shaketable_sim::spec::history::Outcome;

use super::{Checked, Entry, Quiet, Rules, end, inconclusive, may_precede, require, result, violated};
use crate::workload::checking::of_final_reads;
use crate::workload::maelstrom::operations::{Op, Ret};

pub(in crate::workload::maelstrom) const NO_PHANTOMS: Property =
    Property { name: "no-phantoms", doc: "a read returns only elements that a client may have added" };

pub(in crate::workload::maelstrom) const CONVERGENCE: Property = Property {
    name: "convergence",
    doc: "after the heal, the final read at each node reflects every acknowledged write exactly once",
};

/// Maximum number of possible values of a counter. Beyond it, only their range is checked.
const MAX_SUMS: usize = 100_000;

fn added(operation: &Entry) -> Option<i64> {
    match operation.op {
        Op::Broadcast(number) | Op::Add(number) => Some(number),
        _ => None,
    }
}

impl Quiet {
    /// Returns whether the operation is a write that final reads must reflect.
    fn is_due(self, operation: &Entry) -> bool {
        let in_time = operation.invoked.at < self.from && end(operation) < self.converged;
        in_time && added(operation).is_some() && result(operation).is_some()
    }

    fn is_final_read(self, operation: &Entry) -> bool {
        operation.op == Op::Read && operation.invoked.at >= self.converged && result(operation).is_some()
    }
}

/// Runs a check of convergence, and ensures that it had something to check.
fn convergence(history: &[Entry], rules: &Rules, check: fn(&[Entry], Quiet) -> Checked) -> Checked {
    rules.check(CONVERGENCE, || {
        let quiet = rules.quiet.ok_or_else(|| inconclusive("convergence cannot be checked without a [heal]"))?;
        check(history, quiet).map_err(of_final_reads)?;
        // The faults have ended by then, so they do not explain this.
        if !history.iter().any(|read| quiet.is_final_read(read)) {
            let why = format!("convergence cannot be checked: no read from {} on succeeded", quiet.converged);
            return Err(inconclusive(why));
        }
        require(history.iter().any(|write| quiet.is_due(write)), "no write before the heal was acknowledged")
    })
}

pub(in crate::workload::maelstrom) fn set(history: &[Entry], rules: &Rules) -> Checked {
    rules.check(NO_PHANTOMS, || no_phantoms(history))?;
    convergence(history, rules, final_elements)?;
    rules.check(NO_PHANTOMS, || {
        require(history.iter().any(|read| read.op == Op::Read && result(read).is_some()), "no read succeeded")
    })
}

fn no_phantoms(history: &[Entry]) -> Checked {
    let mut adds: BTreeMap<i64, Vec<&Entry>> = BTreeMap::new();
    for (add, element) in history.iter().filter_map(|add| Some((add, added(add)?))) {
        adds.entry(element).or_default().push(add);
    }
    // If any addition of an element precedes a read, then so does the first that did not fail.
    let first = |adds: &[&Entry]| adds.iter().position(|add| add.outcome != Outcome::Failed);
    let adds: BTreeMap<i64, _> = adds.into_iter().map(|(element, adds)| (element, (first(&adds), adds))).collect();
    for read in history {
        let Some(Ret::Elements(elements)) = result(read) else { continue };
        for element in elements {
            let (first, adds) = adds.get(element).map_or((None, &[][..]), |(first, adds)| (*first, adds));
            if !first.is_some_and(|first| may_precede(adds[first], read)) {
                let what = format!("{} returned {element}, which no client had added", read.node);
                return violated(NO_PHANTOMS, what, &[adds, &[read]].concat());
            }
        }
    }
    Ok(())
}

fn final_elements(history: &[Entry], quiet: Quiet) -> Checked {
    let action = |operation| match (added(operation), result(operation)) {
        (Some(element), _) if quiet.is_due(operation) => Action::Add(element as u64),
        (_, Some(Ret::Elements(elements))) if quiet.is_final_read(operation) => {
            Action::Read(elements.iter().map(|&element| element as u64).collect())
        }
        _ => Action::Query,
    };
    let calls: Vec<_> = history.iter().map(|operation| Call::of(operation, action(operation))).collect();
    let Err(Lost { read, add, .. }) = check_durable(&calls) else { return Ok(()) };
    let (read, add) = (&history[read], &history[add]);
    let (element, waited) = (added(add).unwrap_or_default(), read.invoked.at.since(quiet.from));
    let what = format!("{waited} after the heal, {} still lacks {element}, which {} acknowledged", read.node, add.node);
    violated(CONVERGENCE, what, &[add, read])
}

pub(in crate::workload::maelstrom) fn counter(history: &[Entry], rules: &Rules) -> Checked {
    convergence(history, rules, final_counts)
}

/// Returns the sums of `base` and each subset of `deltas`, in order, unless there are too many.
fn subset_sums(base: i128, deltas: &[i128]) -> Option<Vec<i128>> {
    let mut counts: BTreeMap<i128, i128> = BTreeMap::new();
    deltas.iter().for_each(|&delta| *counts.entry(delta).or_default() += 1);
    let mut sums = vec![base];
    for (delta, mut count) in counts {
        // Bundles of 1, 2, 4, … equal deltas have the same sums as the single ones.
        let mut bundle = 1;
        while count > 0 {
            if sums.len() > MAX_SUMS {
                return None;
            }
            sums.extend(sums.iter().map(|sum| sum + bundle * delta).collect::<Vec<_>>());
            sums.sort();
            sums.dedup();
            count -= bundle;
            bundle = count.min(2 * bundle);
        }
    }
    Some(sums)
}

fn final_counts(history: &[Entry], quiet: Quiet) -> Checked {
    let (mut certain, mut optional) = (0, Vec::new());
    for write in history.iter().filter(|write| write.outcome != Outcome::Failed) {
        match added(write).map(i128::from) {
            Some(delta) if quiet.is_due(write) => certain += delta,
            delta => optional.extend(delta),
        }
    }
    let least = certain + optional.iter().filter(|&&delta| delta < 0).sum::<i128>();
    let most = certain + optional.iter().filter(|&&delta| delta > 0).sum::<i128>();
    let sums = subset_sums(certain, &optional);
    let is_possible = |count| match &sums {
        Some(sums) => sums.binary_search(&count).is_ok(),
        None => (least..=most).contains(&count),
    };
    for read in history.iter().filter(|read| quiet.is_final_read(read)) {
        if let Some(&Ret::Count(count)) = result(read)
            && !is_possible(count.into())
        {
            let (waited, node) = (read.invoked.at.since(quiet.from), read.node);
            let mut what = format!(
                "{waited} after the heal, {node} counts {count}, but the acknowledged additions sum to {certain}"
            );
            if !optional.is_empty() {
                what += &format!(", and no subset of the {} others makes up the difference", optional.len());
            }
            return violated(CONVERGENCE, what, &[read]);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use shaketable_sim::check::{PropertyClass, Verdict};

    use super::super::testing::{history, judge, rules, summary};
    use super::*;

    const WRITES: [&str; 4] = ["1 add 1 → ok", "2 add 2 → unknown", "3 add 4 → failed", "7000 add -8 → ok"];

    fn after_writes(check: fn(&[Entry], &Rules) -> Checked, reads: &[&str]) -> String {
        judge(check, &[&WRITES, reads].concat())
    }

    #[test]
    fn final_reads_have_every_element_that_was_acknowledged_before_the_heal() {
        assert_eq!(after_writes(set, &["7999 read → elements []", "8000 read → elements [1]"]), "pass");
        assert_eq!(after_writes(set, &["8000 read → elements [-8,1,2]"]), "pass");
        assert_eq!(after_writes(set, &["8000 read → elements [2]"]), "invariant/convergence [1, 5]");
    }

    #[test]
    fn no_read_has_an_element_that_was_not_added() {
        assert_eq!(after_writes(set, &["7500 read → elements [9]"]), "invariant/no-phantoms [5]");
        assert_eq!(after_writes(set, &["7500 read → elements [4]"]), "invariant/no-phantoms [3, 5]");
        assert_eq!(judge(set, &["1 read → elements [1]", "2 add 1 → ok"]), "invariant/no-phantoms [1, 2]");
    }

    #[test]
    fn a_final_count_is_the_sum_of_the_acknowledged_additions_and_some_others() {
        let passes = |count: &i64| after_writes(counter, &[&format!("8000 read → count {count}")]) == "pass";
        assert_eq!((-20..20).filter(passes).collect::<Vec<_>>(), [-7, -5, 1, 3]);
        assert_eq!(after_writes(counter, &["7999 read → count 0", "8000 read → count 2"]), "invariant/convergence [6]");
    }

    #[test]
    fn bundles_of_equal_deltas_have_the_sums_of_all_subsets() {
        let deltas: [i128; 10] = [3, 3, 3, 3, 3, 3, -7, -7, 0, 40];
        let sum = |subset: usize| (0..deltas.len()).map(|bit| deltas[bit] * (subset >> bit & 1) as i128).sum::<i128>();
        let expected: std::collections::BTreeSet<i128> = (0..1 << deltas.len()).map(sum).collect();
        assert_eq!(subset_sums(0, &deltas), Some(expected.into_iter().collect()));
        assert_eq!(subset_sums(0, &[1; 90_000]), Some((0..=90_000).collect()));
    }

    #[test]
    fn convergence_needs_a_write_a_final_read_and_a_complete_heal() {
        assert!(after_writes(counter, &["7999 read → count 1"]).ends_with("no read from 8s on succeeded"));
        assert!(judge(set, &["1 add 1 → unknown", "8000 read → elements []"]).ends_with("was acknowledged"));
        assert!(judge(set, &["1 add 1 → unknown"]).ends_with("no read from 8s on succeeded"));
        let lost = history(&["1 add 1 → ok", "8000 read → count 0"]);
        assert!(summary(counter(&lost, &Rules { quiet: None, ..rules() })).starts_with("inconclusive"));
        let verdict = counter(&lost, &rules()).unwrap_err();
        assert!(matches!(*verdict, Verdict::Violation(found) if found.class == PropertyClass::FinalReads));
    }
}
