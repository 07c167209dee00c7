//! Finds the statements that explain a race. It knows their tables but not their rows, so it only
//! guides the reader, and decides nothing.

use std::collections::BTreeSet;

use shaketable_core::runtime::races::Statement;

const STALE_READ: &str = "stale read";
const CONFLICTING_WRITE: &str = "conflicting write";

/// The statements of both requests in their order, each with its side.
type Log<'a> = [(&'a Statement, bool)];

/// Returns the index from which the other request can see a write.
fn commit(log: &Log<'_>, write: usize) -> usize {
    (write..log.len()).find(|index| log[*index].1 == log[write].1 && log[*index].0.is_commit()).unwrap_or(write)
}

/// Returns the tables of a query that the other request changes before the reader has committed
/// its own later writes.
fn stale_tables<'a>(log: &Log<'a>, read: usize) -> BTreeSet<&'a String> {
    let (query, side) = log[read];
    let last = (read..log.len()).rfind(|index| log[*index].1 == side && !log[*index].0.writes.is_empty());
    // A query that locks its rows waits for their new values.
    let Some(last) = last.filter(|_| query.writes.is_empty() && !query.locks) else { return BTreeSet::new() };
    let period = read..commit(log, last);
    let others =
        (0..log.len()).filter(|index| log[*index].1 != side && !log[*index].0.writes.is_disjoint(&query.reads));
    let missed = others.filter(|write| period.contains(&commit(log, *write)));
    missed.flat_map(|write| log[write].0.writes.intersection(&query.reads)).collect()
}

/// Returns the label of each statement. `wrong` has the tables with wrong rows or with errors.
pub(super) fn labels(log: &Log<'_>, wrong: &BTreeSet<String>) -> Vec<Option<&'static str>> {
    let stale = Vec::from_iter((0..log.len()).map(|index| stale_tables(log, index)));
    let mut tables = BTreeSet::from_iter(wrong);
    // The check may have read another table than the one that it guards.
    if stale.iter().all(|own| own.is_disjoint(&tables)) {
        tables.extend(stale.iter().flatten());
    }
    let label = |((statement, _), stale): (&(&Statement, bool), &BTreeSet<&String>)| {
        let conflicts = statement.writes.iter().any(|table| tables.contains(table));
        if stale.is_disjoint(&tables) { conflicts.then_some(CONFLICTING_WRITE) } else { Some(STALE_READ) }
    };
    log.iter().zip(&stale).map(label).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::statements::statement_of;

    #[test]
    fn a_read_is_stale_if_the_other_request_commits_before_the_reader() {
        // The sides alternate at each space, and the table `a` is wrong.
        for (turns, expected) in
            [("a aA A", "s-cc"), ("aA aA . .", "-csc--"), ("sa saAS. AS.", "-s--c--c--"), ("p PA A", "sccc")]
        {
            let sides = turns.split(' ').zip([false, true].into_iter().cycle());
            let all = sides.flat_map(|(turn, side)| turn.chars().map(move |letter| (statement_of(letter), side)));
            let all = Vec::from_iter(all);
            let found = labels(&Vec::from_iter(all.iter().map(|(one, side)| (one, *side))), &["a".to_owned()].into());
            assert_eq!(String::from_iter(found.iter().map(|label| &label.unwrap_or("-")[..1])), expected, "{turns}");
        }
    }
}
