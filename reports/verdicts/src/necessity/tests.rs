//! Searches every small scripted system, and interrupts each search at every step.

use super::*;
use crate::scale::scaled;
use crate::testing::{chance, sequences};

const RIGOR: Rigor = Rigor { failures: 3, seeds: 8 };

/// The part that a fault has in the failure.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Part {
    Needed,
    /// It is needed, right after its event. Any removal of an earlier fault shifts that event.
    Aimed,
    /// It is needed, but only the second of its two targets.
    Wide,
    Irrelevant,
    Ineffective,
    /// Only the recorded seed needs it.
    Lucky,
    /// It delays the only event of an aimed fault until the recorded time.
    Delays,
}
use Part::*;

fn is_needed(part: &Part) -> bool {
    matches!(part, Needed | Aimed | Wide)
}

fn faults(parts: &[Part]) -> Vec<Fault> {
    let fault = |&part: &Part| Fault {
        has_acted: part != Ineffective,
        is_aimed: part == Aimed,
        narrowings: if part == Wide { 2 } else { 0 },
    };
    parts.iter().map(fault).collect()
}

fn fails(parts: &[Part], Experiment { kept, timing, attempt, narrowed }: &Experiment) -> bool {
    let is_missed = |(index, part): (usize, &Part)| match (kept.iter().position(|own| *own == index), part) {
        (None, Lucky) => *attempt == 0,
        (None, Delays) => *timing != Timing::FirstEvent,
        (None, _) => is_needed(part),
        (Some(position), Aimed) if position != index || *attempt > 0 => match *timing {
            Timing::Recorded => true,
            Timing::AimedFrom(first) => position < first,
            Timing::FirstEvent => false,
        },
        (Some(_), _) => *narrowed == Some((index, 0)),
    };
    !parts.iter().enumerate().any(is_missed)
}

struct Searched {
    parts: Vec<Part>,
    conclusion: Conclusion,
    /// The conclusion and the faults before each batch.
    interrupted: Vec<(Conclusion, Vec<Part>)>,
    experiments: Vec<Experiment>,
}

fn search(system: &[Part], mut fails: impl FnMut(&[Part], &Experiment) -> bool) -> Searched {
    let (mut search, mut parts) = (Necessity::new(faults(system), RIGOR), system.to_vec());
    let (mut interrupted, mut all) = (Vec::new(), Vec::new());
    while let Some(Batch { experiments, is_reduction }) = search.next() {
        assert!(!experiments.is_empty() && interrupted.len() < 100, "{system:?}");
        interrupted.push((search.conclusion(), parts.clone()));
        let found = experiments.iter().position(|experiment| fails(&parts, all.push_mut(experiment.clone())));
        if let Some(Experiment { kept, narrowed, .. }) = found.filter(|_| is_reduction).map(|index| &experiments[index])
        {
            narrowed.inspect(|(index, _)| parts[*index] = Needed);
            parts = kept.iter().map(|&index| parts[index]).collect();
        }
        search.record(found.map(|index| Reproduced { index, faults: faults(&parts) }));
    }
    Searched { parts, conclusion: search.conclusion(), interrupted, experiments: all }
}

#[test]
fn exactly_the_needed_faults_are_necessary_wherever_the_search_stops_sampled() {
    for system in
        (0..=scaled(3, 4)).flat_map(|length| sequences(&[Needed, Aimed, Wide, Irrelevant, Ineffective, Lucky], length))
    {
        let Searched { parts, conclusion, interrupted, .. } = search(&system, fails);
        let needed = system.iter().copied().filter(is_needed).map(|part| if part == Wide { Needed } else { part });
        assert_eq!(parts, Vec::from_iter(needed));
        let (seeds, has_narrowed) = (if parts.is_empty() { 0 } else { 3 }, system.contains(&Wide));
        assert_eq!(
            conclusion,
            Conclusion { is_minimal: true, seeds, failures: seeds, has_narrowed, is_cut_short: false }
        );
        for (conclusion, parts) in interrupted {
            assert_ne!(conclusion.is_minimal, conclusion.is_cut_short, "{system:?}");
            assert!(!conclusion.is_minimal || parts.iter().all(is_needed), "{system:?}");
            assert_eq!(conclusion.seeds, conclusion.failures, "a seed that has not run is not counted");
        }
    }
}

#[test]
fn faults_that_only_delay_an_event_are_not_necessary() {
    assert_eq!(search(&[Delays, Delays, Delays, Aimed], fails).parts, [Aimed]);
}

#[test]
fn a_failure_that_other_seeds_lack_proves_nothing() {
    let Searched { conclusion, experiments, .. } = search(&[Needed], |parts, it| it.attempt == 2 && fails(parts, it));
    assert_eq!(conclusion, Conclusion { seeds: 8, failures: 1, ..Conclusion::default() });
    assert_eq!(experiments.last().map(|last| last.attempt), Some(8));
}

#[test]
fn an_irrelevant_fault_is_rarely_necessary_for_a_flaky_failure() {
    let mut chance = chance();
    let searches = (0..1_000).map(|_| search(&[Lucky], |parts, experiment| fails(parts, experiment) && chance(300)));
    let wrong = searches.filter(|it| it.conclusion.is_minimal && !it.parts.is_empty()).count();
    assert!(wrong <= 1_000 >> RIGOR.failures, "{wrong}");
}

#[test]
fn no_run_is_wasted() {
    let runs = |system: &[Part]| search(system, fails).experiments.len();
    // One run without the fault, and three seeds with and without it.
    assert_eq!([runs(&[Needed]), runs(&[Aimed])], [7, 7]);
    assert_eq!(runs(&[Ineffective, Needed, Ineffective, Ineffective]), 1 + 7);
    assert_eq!(runs(&[Needed, Irrelevant, Irrelevant, Irrelevant]), 2 + 7);
    assert_eq!(runs(&[Irrelevant, Aimed]), 3 + 7);
    assert_eq!(runs(&[Wide]), 7 + 2);
    assert_eq!([runs(&[Needed, Needed]), runs(&[Needed, Wide])], [11, 11 + 2 + 11]);
}
