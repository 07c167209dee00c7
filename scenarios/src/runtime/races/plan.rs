//! Pairs the requests that write, and selects the statements to hold.

use std::collections::BTreeSet;

use shaketable_sim::sort::CompactSort;

use super::{ANY_TABLE, Hold, Nth, Pair, RaceTrial, Statement, Writer};

/// A request is paired with this many of the next writers. Later ones mostly need their results.
const NEIGHBORS: usize = 2;

fn overlap(one: &BTreeSet<String>, other: &BTreeSet<String>) -> bool {
    one.iter().any(|own| other.iter().any(|table| own == table || own == ANY_TABLE || table == ANY_TABLE))
}

impl Writer {
    /// Returns whether a statement writes or locks a table that this request uses.
    fn conflicts_with(&self, statement: &Statement) -> bool {
        let claimed = if statement.locks && statement.writes.is_empty() { &statement.reads } else { &statement.writes };
        self.statements.iter().any(|own| overlap(claimed, &own.reads) || overlap(claimed, &own.writes))
    }

    /// Returns its statements that conflict with another request, and the commits after them. Its
    /// reads come last. They matter only after another read, with which they may disagree.
    fn holds(&self, other: &Writer) -> Vec<Nth> {
        let (mut writes, mut reads, mut is_dirty) = (Vec::new(), Vec::new(), false);
        let last_write = self.statements.iter().rposition(|statement| !statement.writes.is_empty());
        for (index, statement) in self.statements.iter().enumerate() {
            let commits = is_dirty && ["COMMIT", "END"].contains(&statement.kind.as_str());
            let conflicts = other.conflicts_with(statement);
            is_dirty = (is_dirty || conflicts) && !commits;
            let nth = self.statements[..=index].iter().filter(|earlier| earlier.kind == statement.kind).count();
            let name = Nth { kind: statement.kind.clone(), nth: nth as u64 };
            if conflicts || commits {
                writes.push(name);
            } else if Some(index) < last_write
                && other.statements.iter().any(|it| overlap(&it.writes, &statement.reads))
            {
                reads.push(name);
            }
        }
        writes.into_iter().chain(reads.into_iter().skip(1)).collect()
    }
}

/// Returns the trial without a hold, and then the holds of both requests in turn.
fn trials(first: &Writer, second: &Writer) -> Vec<RaceTrial> {
    let pair = Pair { after_test: first.after_test.clone(), requests: [first.name.clone(), second.name.clone()] };
    let sides = [(false, first.holds(second)), (true, second.holds(first))];
    let mut holds = Vec::new();
    for (is_of_second, statements) in sides.into_iter().take(if pair.is_symmetric() { 1 } else { 2 }) {
        holds.extend(statements.into_iter().map(|statement| Hold { is_of_second, statement }).enumerate());
    }
    holds.compact_sort_by_key(|(rank, _)| *rank);
    let holds = [None].into_iter().chain(holds.into_iter().map(|(_, hold)| Some(hold)));
    holds.map(|hold| RaceTrial { pair: pair.clone(), hold }).collect()
}

/// Returns the trials of the pairs that have the same kinds of requests as this one, in any test.
pub(crate) fn trials_like(pair: &Pair, writers: &[Writer]) -> Vec<RaceTrial> {
    let mut all = Vec::new();
    for (index, first) in writers.iter().enumerate().filter(|(_, first)| first.name.kind == pair.requests[0].kind) {
        let is_partner =
            |next: &&Writer| next.after_test == first.after_test && next.name.kind == pair.requests[1].kind;
        let partners = if pair.is_symmetric() { &writers[index..=index] } else { &writers[index + 1..] };
        all.extend(partners.iter().filter(is_partner).take(NEIGHBORS).flat_map(|second| trials(first, second)));
    }
    all
}

/// Returns the trials of all conflicting pairs. Each pair has its turn before any has another, and
/// one that repeats the kinds and the statements of an earlier pair comes after all others.
pub(crate) fn all_trials(writers: &[Writer]) -> Vec<RaceTrial> {
    let (mut all, mut shapes) = (Vec::new(), BTreeSet::new());
    for (index, first) in writers.iter().enumerate() {
        let nearby = writers[index..].iter().take(1 + NEIGHBORS).filter(|next| next.after_test == first.after_test);
        for (distance, second) in nearby.enumerate() {
            let own = trials(first, second);
            if own.len() > 1 {
                let shape = [first, second].map(|writer| (&writer.name.kind, &writer.statements));
                let is_repeated = !shapes.insert((shape, distance == 0));
                // A request with itself needs half of the control runs.
                let rank = |round: usize| (is_repeated, round, round == 0 && distance > 0);
                all.extend(own.into_iter().enumerate().map(|(round, trial)| (rank(round), trial)));
            }
        }
    }
    all.compact_sort_by_key(|(rank, _)| *rank);
    all.into_iter().map(|(_, trial)| trial).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a statement from each letter: a small one reads its table, and a capital writes it.
    fn writer((index, letters): (usize, &&str)) -> Writer {
        let statement = |letter: char| {
            let (kind, tables) = (letter.to_string(), BTreeSet::from([letter.to_ascii_lowercase().to_string()]));
            match letter {
                '.' => Statement { kind: "COMMIT".to_owned(), ..Statement::default() },
                'a'..='z' => Statement { kind, reads: tables, ..Statement::default() },
                _ => Statement { kind, writes: tables, ..Statement::default() },
            }
        };
        let name = Nth { kind: "POST /".to_owned(), nth: index as u64 };
        Writer { after_test: String::new(), name, statements: letters.chars().map(statement).collect() }
    }

    fn planned(requests: &[&str]) -> String {
        let show = |RaceTrial { pair, hold }: RaceTrial| {
            let hold = hold.map(|Hold { is_of_second, statement }| {
                format!(":{}{}{}", u8::from(is_of_second), statement.kind, statement.nth)
            });
            format!("{}{}{}", pair.requests[0].nth, pair.requests[1].nth, hold.unwrap_or_default())
        };
        Vec::from_iter(all_trials(&Vec::from_iter(requests.iter().enumerate().map(writer))).into_iter().map(show))
            .join(" ")
    }

    #[test]
    fn each_conflicting_write_and_its_commit_is_held() {
        assert_eq!(planned(&["a.AA.b."]), "00 00:0A1 00:0A2 00:0COMMIT2");
        assert_eq!(planned(&["aaAa"]), "00 00:0A1 00:0a2");
    }

    #[test]
    fn a_pair_is_found_by_its_kinds_after_any_test() {
        let writers = Vec::from_iter(["A", "A"].iter().enumerate().map(writer));
        let count = |kind: &str, numbers: [u64; 2]| {
            let requests = numbers.map(|nth| Nth { kind: kind.to_owned(), nth });
            trials_like(&Pair { after_test: "gone".to_owned(), requests }, &writers).len()
        };
        assert_eq!([count("POST /", [7, 7]), count("POST /", [7, 8]), count("PUT /", [0, 0])], [4, 3, 0]);
    }

    #[test]
    fn every_pair_runs_at_once_before_any_hold() {
        assert_eq!(planned(&["bA", "B", "C"]), "00 11 22 01 00:0A1 01:1B1 11:0B1 22:0C1");
        assert_eq!(planned(&["A", "A"]), "00 01 00:0A1 01:0A1 01:1A1 11 11:0A1");
        assert!(planned(&["A", "*"]).contains("01 "));
    }
}
