//! Compares all small histories of some forms with the slow references.

use shaketable_sim::check::consistency::{Action, Call, Content, Guarantee, Guarantees, Level, Verdict, check};

use crate::consistency::{AMPLE, brute, call, unanswered};
use crate::scale::{sample, scaled};

/// For each level, how often it holds, is violated and is undecided.
#[derive(Default, Debug)]
pub(crate) struct Counts(pub(crate) [[u64; 3]; 9], pub(crate) u64);

impl Counts {
    /// Asserts that all levels hold often and are violated often. Monotonic writes are an
    /// exception: they hold for everything that is not from thin air.
    pub(crate) fn assert_both(&self, least: u64) {
        for (level, counts) in Level::ALL.iter().zip(&self.0) {
            let ever = *level != Level::Session(Guarantee::MonotonicWrites);
            assert!(counts[0] >= least && (counts[1] >= least) == ever, "{level}: {self:?}");
        }
    }
}

/// Compares the results of the check with those of the references, and verifies the evidence.
pub(crate) fn compare(history: &[Call], counts: &mut Counts) {
    let report = check(history, AMPLE);
    for (level, counts) in Level::ALL.into_iter().zip(&mut counts.0) {
        let verdict = report.verdict(level);
        match verdict {
            Verdict::Holds => counts[0] += 1,
            Verdict::Undecided(_) => {
                counts[2] += 1;
                assert_ne!(level, Level::Sequential, "{history:#?}");
                continue;
            }
            Verdict::Violated(evidence) => {
                counts[1] += 1;
                let story: Vec<Call> = evidence.story.iter().map(|&place| history[place as usize]).collect();
                assert!(!brute::holds(&story, level), "{level}: {history:#?}\n{evidence:?}");
                assert!(evidence.culprit.is_none_or(|culprit| evidence.story.contains(&culprit)), "{evidence:?}");
                // A violation of a weaker level is reported for the stronger one, too.
                let is_broken = |weaker: &Level| matches!(report.verdict(*weaker), Verdict::Violated(_));
                if counts[1] % 32 == 0
                    && !Level::ALL.iter().filter(|weaker| **weaker != level && level.implies(**weaker)).any(is_broken)
                {
                    assert_least(&story, level);
                }
            }
        }
        assert_eq!(*verdict == Verdict::Holds, brute::holds(history, level), "{level}: {history:#?}\n{report:#?}");
    }
    for level in Level::ALL {
        let undecided = matches!(report.verdict(level), Verdict::Undecided(_));
        assert!(!undecided || *report.verdict(Level::Sequential) != Verdict::Holds, "{history:#?}");
    }
    compare_together(history, counts);
}

/// Asserts that a story without any one of its operations is no violation. An operation that wrote
/// what others found cannot be left out, but its result can.
fn assert_least(story: &[Call], level: Level) {
    for at in 0..story.len() {
        let Call { action, key, .. } = story[at];
        let met = |other: &Call| match (action, other.action) {
            (Action::Write(put) | Action::Swap { put, .. }, Action::Read(found) | Action::Swap { found, .. }) => {
                found == put
            }
            (Action::Write(_) | Action::Swap { .. }, Action::Differs(_)) => true,
            _ => false,
        };
        let mut rest = story.to_vec();
        let of = rest.remove(at);
        if !rest.iter().any(|other| other.key == key && met(other)) {
            let is_broken = matches!(check(&rest, AMPLE).verdict(level), Verdict::Violated(_));
            assert!(!is_broken, "{level}, without {of:?}: {rest:?}");
        }
    }
}

/// Asserts that the smallest violated sets of guarantees are reported, and no others.
fn compare_together(history: &[Call], counts: &mut Counts) {
    let report = check(history, AMPLE);
    if Level::ALL.iter().any(|&level| matches!(report.verdict(level), Verdict::Undecided(_))) {
        return;
    }
    let mut violated: Vec<Guarantees> = Vec::new();
    for set in Guarantees::sets() {
        if violated.iter().any(|part| part.is_part_of(set)) || brute::holds_together(history, set) {
            continue;
        }
        violated.push(set);
        if set.members().count() > 1 {
            assert!(report.clashes().iter().any(|(told, _)| *told == set), "{history:#?}\n{set:?} {report:#?}");
            counts.1 += 1;
        }
    }
    assert!(report.clashes().iter().all(|(told, _)| violated.contains(told)), "{history:#?}\n{report:#?}");
}

/// An operation without its process and result.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Write(u64),
    Read(u64),
    Swap(u64),
}

use Form::{Read, Swap, Write};

/// Returns all results of an operation among these. The value that an operation writes is its
/// index, from 1.
fn actions(forms: &[Form], at: usize) -> Vec<Action> {
    let put = Some(at as u64 + 1);
    let contents = |key: u64| -> Vec<Content> {
        let writes = |form: &Form| *form == Write(key) || *form == Swap(key);
        let values = (1..).zip(forms).filter(|(_, form)| writes(form)).map(|(value, _)| Some(value));
        [None].into_iter().chain(values).collect()
    };
    match forms[at] {
        Write(_) => vec![Action::Write(put)],
        Read(key) => contents(key).into_iter().map(Action::Read).collect(),
        Swap(key) => contents(key).into_iter().map(|found| Action::Swap { found, put }).collect(),
    }
}

/// Returns the next number in mixed radix, if there is one.
fn advance(digits: &mut [usize], radix: impl Fn(usize) -> usize) -> bool {
    for (at, digit) in digits.iter_mut().enumerate() {
        *digit += 1;
        if *digit < radix(at) {
            return true;
        }
        *digit = 0;
    }
    false
}

/// Compares all histories of this many operations of these forms: by any processes, with any
/// results, all returned or the last of the writes not. It takes one in `step` of the assignments
/// of forms and processes.
fn compare_all(size: usize, forms: &[Form], step: u64) -> (u64, Counts) {
    let (mut compared, mut counts) = (0, Counts::default());
    let mut assignments = 0_u64;
    let mut chosen = vec![0; size];
    loop {
        let shape: Vec<Form> = chosen.iter().map(|&at| forms[at]).collect();
        let mut processes = vec![0; size];
        loop {
            // The names of processes do not matter.
            let new = |at: usize| processes[..at].iter().map(|of| of + 1).max().unwrap_or(0);
            if (0..size).all(|at| processes[at] <= new(at)) {
                assignments += 1;
                if assignments.is_multiple_of(step) {
                    compared += compare_answers(&shape, &processes, &mut counts);
                }
            }
            if !advance(&mut processes, |_| size) {
                break;
            }
        }
        if !advance(&mut chosen, |_| forms.len()) {
            return (compared, counts);
        }
    }
}

/// Compares all histories of these operations by these processes. Returns the number of those that
/// the references can cope with.
fn compare_answers(shape: &[Form], processes: &[usize], counts: &mut Counts) -> u64 {
    let actions: Vec<Vec<Action>> = (0..shape.len()).map(|at| actions(shape, at)).collect();
    let mut answers = vec![0; shape.len()];
    let mut compared = 0;
    loop {
        let operation = |at: usize| {
            let (Write(key) | Read(key) | Swap(key)) = shape[at];
            call(processes[at] as u64, key, actions[at][answers[at]])
        };
        let history: Vec<Call> = (0..shape.len()).map(operation).collect();
        if brute::size(&history) <= 5 {
            compare(&history, counts);
            compared += 1;
            if let Some(at) = (0..history.len()).rev().find(|&at| !history[at].action.is_read()) {
                let mut open = history.clone();
                open[at] = unanswered(open[at]);
                compare(&open, counts);
                compared += 1;
            }
        }
        if !advance(&mut answers, |at| actions[at].len()) {
            return compared;
        }
    }
}

#[test]
fn all_histories_of_three_operations_sampled() {
    let (compared, counts) = compare_all(3, &[Write(1), Write(2), Read(1), Read(2), Swap(1)], scaled(7, 1));
    assert!(compared > sample(5_000), "{compared}");
    counts.assert_both(sample(10));
}

#[test]
fn all_histories_of_four_operations_on_one_object() {
    let (compared, counts) = compare_all(4, &[Write(1), Read(1)], 1);
    assert_eq!(compared, 3_105);
    counts.assert_both(100);
    assert!(counts.1 > 50, "{counts:?}");
}

#[test]
fn all_histories_of_four_operations_on_two_objects_sampled() {
    let (compared, counts) = compare_all(4, &[Write(1), Write(2), Read(1), Read(2)], scaled(7, 1));
    assert!(compared > sample(20_000), "{compared}");
    counts.assert_both(sample(100));
}
