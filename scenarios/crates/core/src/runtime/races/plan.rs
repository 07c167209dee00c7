//! Pairs the requests that conflict, and selects the statements to hold.

use std::collections::BTreeSet;

use shaketable_sim::base::sort::CompactSort;

use super::{ANY_TABLE, Hold, Nth, Pair, RaceTrial, Statement, Writer};

/// A request is paired with this many of the next writers. Later ones mostly need their results.
const NEIGHBORS: usize = 2;

/// The number of holds that a likely pair tries before the other pairs begin. A further hold costs
/// one run, and a further pair also needs its control runs.
const HEAD_START: usize = 2;

/// The conflicting reads of a request that are held.
#[derive(Clone, Copy, PartialEq)]
enum Reads {
    /// Those after the first, with which they may disagree.
    Later,
    /// The first too. If the application locks it, the other request runs right after it.
    All,
}

pub fn overlap(one: &BTreeSet<String>, other: &BTreeSet<String>) -> bool {
    one.iter().any(|own| other.iter().any(|table| own == table || own == ANY_TABLE || table == ANY_TABLE))
}

impl Writer {
    /// Returns whether a statement writes or locks a table that this request uses.
    fn conflicts_with(&self, statement: &Statement) -> bool {
        let claimed = if statement.locks && statement.writes.is_empty() { &statement.reads } else { &statement.writes };
        self.statements.iter().any(|own| overlap(claimed, &own.reads) || overlap(claimed, &own.writes))
    }

    /// Returns its statements that conflict with another request, and the commits after them. The
    /// writes without an effect follow, because they often precede the read that becomes stale. Its
    /// reads come last.
    fn holds(&self, other: &Writer, scope: Reads) -> Vec<Nth> {
        let (mut writes, mut reads, mut is_dirty) = (Vec::new(), Vec::new(), false);
        let mut ineffective = Vec::new();
        let last_write = self.statements.iter().rposition(|statement| !statement.writes.is_empty());
        for (index, statement) in self.statements.iter().enumerate() {
            let commits = is_dirty && statement.is_commit();
            let conflicts = other.conflicts_with(statement);
            is_dirty = (is_dirty || conflicts) && !commits;
            let nth = self.statements[..=index].iter().filter(|earlier| earlier.kind == statement.kind).count();
            let name = Nth { kind: statement.kind.clone(), nth: nth as u64 };
            if conflicts && self.without_rows.contains(&index) {
                ineffective.push(name);
            } else if conflicts || commits {
                writes.push(name);
            } else if Some(index) < last_write
                && other.statements.iter().any(|it| overlap(&it.writes, &statement.reads))
            {
                reads.push(name);
            }
        }
        writes
            .into_iter()
            .chain(ineffective)
            .chain(reads.into_iter().skip(usize::from(scope == Reads::Later)))
            .collect()
    }

    /// Returns whether one conflicting statement may check, write and commit, so that no hold can
    /// separate these steps.
    fn may_race_within_statement(&self, other: &Writer) -> bool {
        let mut after_last_commit = self.statements.iter().rev().take_while(|statement| !statement.is_commit());
        after_last_commit.any(|statement| {
            let checks = !statement.reads.is_empty() || statement.writes.contains(ANY_TABLE);
            checks && !statement.writes.is_empty() && other.conflicts_with(statement)
        })
    }

    /// Returns what remains of it without its values.
    fn shape(&self) -> (&str, &[Statement]) {
        (&self.name.kind, &self.statements)
    }

    fn is_refused(&self) -> bool {
        !self.status.is_success()
    }
}

/// Returns the holds of both requests in turn.
fn holds(first: &Writer, second: &Writer, scope: Reads) -> Vec<Hold> {
    let sides = [(false, first.holds(second, scope)), (true, second.holds(first, scope))];
    let mut holds = Vec::new();
    for (is_of_second, statements) in sides.into_iter().take(if first.position == second.position { 1 } else { 2 }) {
        holds.extend(statements.into_iter().map(|statement| Hold { is_of_second, statement }).enumerate());
    }
    holds.compact_sort_by_key(|(rank, _)| *rank);
    holds.into_iter().map(|(_, hold)| hold).collect()
}

/// Returns the requests that may race with the first of these, beginning with itself. Each comes
/// with the number of writers between the two.
fn partners<'a>(requests: impl Iterator<Item = &'a Writer>) -> Vec<(&'a Writer, usize)> {
    let (mut requests, mut partners, mut between) = (requests.peekable(), Vec::new(), 0);
    let Some(&first) = requests.peek() else { return partners };
    for next in requests.take_while(|next| next.after_test == first.after_test) {
        // The first may have kept the next from writing, or the next may admit a refused first.
        if first.has_written || (first.is_refused() && next.has_written) {
            partners.push((next, between));
        }
        between += usize::from(next.has_written && next.position != first.position);
        if between == NEIGHBORS {
            break;
        }
    }
    partners
}

/// Two requests that conflict.
struct Candidate<'a> {
    requests: [&'a Writer; 2],
    holds: Vec<Hold>,
    /// Whether it is one request twice, or a write and the refusal that it has probably caused. The
    /// next request may also differ only in its values, as for two edits that are harmless twice.
    is_likely: bool,
    /// Whether no client can send the second request before the response to the first.
    is_dependent: bool,
}

fn candidates(writers: &[Writer]) -> impl Iterator<Item = Candidate<'_>> {
    let all = writers.iter().enumerate().flat_map(|(index, first)| {
        partners(writers[index..].iter()).into_iter().map(move |(second, between)| Candidate {
            requests: [first, second],
            holds: holds(first, second, Reads::Later),
            is_likely: between == 0 && (first.shape() == second.shape() || second.is_refused()),
            is_dependent: second.needs.contains(&first.position),
        })
    });
    all.filter(|candidate| !candidate.holds.is_empty())
}

/// Returns the number of conflicting pairs that [`all_trials`] skips.
pub fn dependent_pairs(writers: &[Writer]) -> usize {
    candidates(writers).filter(|candidate| candidate.is_dependent).count()
}

/// Returns the requests that are in none of [`all_trials`].
pub fn unpaired(writers: &[Writer]) -> impl Iterator<Item = &Writer> {
    let pairs = candidates(writers).filter(|candidate| !candidate.is_dependent);
    let paired = BTreeSet::from_iter(pairs.flat_map(|pair| pair.requests).map(|request| request.position));
    writers.iter().filter(move |writer| !paired.contains(&writer.position))
}

/// Returns the trials of the pairs that have the same kinds of requests as this one, in any test.
/// Each pair is also sent at once, because a change may only have hidden the race from the holds.
pub fn trials_like(pair: &Pair, writers: &[Writer]) -> Vec<RaceTrial> {
    let name = |writer: &Writer, index: usize| {
        writer.names().into_iter().find(|name| name.kind == pair.requests[index].kind).cloned()
    };
    let mut all = Vec::new();
    for (index, first) in writers.iter().enumerate().filter(|(_, first)| name(first, 0).is_some()) {
        let later = writers[index + 1..].iter().filter(|next| name(next, 1).is_some());
        for (second, _) in partners([first].into_iter().chain(later)) {
            let Some(requests) = name(first, 0).zip(name(second, 1)) else { continue };
            let own = Pair { after_test: first.after_test.clone(), requests: requests.into() };
            let is_possible = own == *pair || !second.needs.contains(&first.position);
            if is_possible && (first.position == second.position) == pair.is_symmetric() {
                let holds = [None].into_iter().chain(holds(first, second, Reads::All).into_iter().map(Some));
                all.extend(holds.map(|hold| RaceTrial { pair: own.clone(), hold }));
            }
        }
    }
    all
}

/// Returns the first of a request's statements that reads one of the `written` tables.
pub fn first_read(statements: &[&Statement], written: &BTreeSet<String>) -> Option<Nth> {
    let index = statements.iter().position(|statement| overlap(&statement.reads, written))?;
    let kind = statements[index].kind.clone();
    let nth = statements[..=index].iter().filter(|statement| statement.kind == kind).count() as u64;
    Some(Nth { kind, nth })
}

/// Returns the trials of all conflicting pairs, the likeliest first: each request against itself,
/// held at its first write. A pair that repeats the kinds and the statements of an earlier one
/// comes after all others.
pub fn all_trials(writers: &[Writer]) -> Vec<RaceTrial> {
    let (mut all, mut shapes) = (Vec::new(), BTreeSet::new());
    for Candidate { requests, holds, is_likely, .. } in candidates(writers).filter(|it| !it.is_dependent) {
        let [first, second] = requests;
        let pair = Pair { after_test: first.after_test.clone(), requests: requests.map(|it| it.name.clone()) };
        let is_repeated = !shapes.insert((requests.map(Writer::shape), is_likely, pair.is_symmetric()));
        let delay = if is_likely { 0 } else { HEAD_START };
        let unheld = first.may_race_within_statement(second) || second.may_race_within_statement(first);
        for (round, hold) in holds.into_iter().map(Some).chain(unheld.then_some(None)).enumerate() {
            all.push(((is_repeated, round + delay, !pair.is_symmetric()), RaceTrial { pair: pair.clone(), hold }));
        }
    }
    all.compact_sort_by_key(|(rank, _)| *rank);
    all.into_iter().map(|(_, trial)| trial).collect()
}

#[cfg(test)]
mod tests {
    use shaketable_verdicts::races::Status;

    use super::*;
    use crate::testing::statements::statement_of;

    /// Each letter is a statement, and `Z` affects no row. A final `!` refuses, and a final `^`
    /// needs the first response.
    fn writer((index, letters): (usize, &&str)) -> Writer {
        let statements = Vec::from_iter(letters.trim_end_matches(['!', '^']).chars().map(statement_of));
        Writer {
            after_test: String::new(),
            name: Nth { kind: "POST / pay".to_owned(), nth: index as u64 },
            on_route: Nth { kind: "POST /".to_owned(), nth: index as u64 },
            position: index as u64,
            needs: letters.ends_with('^').then_some(0).into_iter().collect(),
            status: Status::Code(if letters.ends_with('!') { 409 } else { 200 }),
            has_written: statements.iter().any(|statement| !statement.writes.is_empty()),
            statements,
            without_rows: letters.match_indices('Z').map(|(index, _)| index).collect(),
        }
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
        assert_eq!(planned(&["a.AA.b."]), "00:0A1 00:0A2 00:0COMMIT2");
        assert_eq!(planned(&["aaAa"]), "00:0A1 00:0a2");
    }

    #[test]
    fn a_pair_is_found_by_its_kinds_after_any_test() {
        let writers = Vec::from_iter(["A", "A"].iter().enumerate().map(writer));
        let count = |kind: &str, numbers: [u64; 2]| {
            let requests = numbers.map(|nth| Nth { kind: kind.to_owned(), nth });
            trials_like(&Pair { after_test: "gone".to_owned(), requests }, &writers).len()
        };
        assert_eq!([count("POST /", [7, 7]), count("POST /", [7, 8]), count("PUT /", [0, 0])], [4, 3, 0]);
        assert_eq!([count("POST / pay", [7, 7]), count("POST / tag", [7, 7])], [4, 0]);
    }

    #[test]
    fn the_search_for_a_fix_also_holds_the_first_read() {
        let writers = [writer((0, &"saA"))];
        let trials = trials_like(&all_trials(&writers)[0].pair, &writers);
        let held = Vec::from_iter(trials.into_iter().filter_map(|trial| Some(trial.hold?.statement)));
        assert_eq!(Vec::from_iter(held.iter().map(|statement| &statement.kind)), ["A", "a"]);
        let statements = Vec::from_iter(&writers[0].statements);
        assert_eq!(first_read(&statements, &statements[2].writes).as_ref(), held.last());
    }

    #[test]
    fn each_request_first_meets_itself_at_its_first_write() {
        assert_eq!(planned(&["bA.", "B", "C"]), "00:0A1 11:0B1 22:0C1 00:0COMMIT1 01:1B1");
        assert_eq!(planned(&["A", "A"]), "00:0A1 01:0A1 01:1A1 11:0A1");
    }

    #[test]
    fn two_edits_are_soon_held_at_the_write_that_has_an_effect() {
        assert!(planned(&["ZaA", "ZaA", "B"]).starts_with("00:0A1 22:0B1 01:0A1 00:0Z1"));
    }

    #[test]
    fn only_a_statement_that_checks_and_commits_needs_a_trial_without_a_hold() {
        assert_eq!([planned(&["*"]), planned(&["*."])], ["00:0*1 00", "00:0*1 00:0COMMIT1"]);
    }

    #[test]
    fn a_request_without_a_write_is_paired_with_the_writers_of_its_tables() {
        assert_eq!(planned(&["aA", "aA", "a!"]), "00:0A1 01:0A1 12:0A1 01:1A1 02:0A1 11:0A1");
        assert_eq!(planned(&["a", "a!", "A", "a"]), "22:0A1 12:1A1 23:0A1");
        assert!(planned(&["A", "b!", "b!", "A"]).contains("03:"), "it displaces no writer");
    }

    #[test]
    fn skipped_pairs_and_requests_are_counted() {
        assert_eq!(planned(&["A", "aA^"]), "00:0A1 11:0A1");
        let writers = Vec::from_iter(["A", "a^", "b!", "a!"].iter().enumerate().map(writer));
        assert_eq!(dependent_pairs(&writers), 1);
        assert_eq!(Vec::from_iter(unpaired(&writers).map(|writer| writer.position)), [1, 2]);
    }
}
