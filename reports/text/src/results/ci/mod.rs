//! The result of `ci`, the checks that a change has to pass: scenarios with their own seeds, saved
//! regression cases, and fresh seeds.
//!
//! A scenario has *properties*: each invariant that it checks, linearizability, progress, each
//! coverage goal. CI systems know tests and not seeds, so each property is reported as one test,
//! however many seeds ran.

mod status;

use std::collections::BTreeSet;

use serde_json::{Value, json as value};
use shaketable_verdicts::result::{Facts, combine, judge};

use super::checks::Checklist;
use super::json::scenario as scenario_json;
use super::regressions::{Case, Regressions};
use super::summary::{Found, Outcome, Tested};
use crate::Exit;

pub use status::Failure;
pub use status::Status;

/// The result of all checks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ci {
    /// Version of the program.
    pub version: String,
    /// The scenarios, run with their own seeds.
    pub own: Vec<Examined>,
    /// The saved regression cases.
    pub regressions: Regressions,
    /// The scenarios that should pass, run with fresh seeds.
    pub fresh: Option<Fresh>,
    /// Why the checks are incomplete, if they are.
    pub cut_short: Option<CutShort>,
}

/// The results of fresh seeds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fresh {
    /// The text from which the seeds are derived.
    pub from: String,
    /// The scenarios that had time to run.
    pub scenarios: Vec<Examined>,
}

/// Why the checks ended early.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CutShort {
    /// The time limit was reached.
    Time,
    /// The user interrupted them.
    Interrupt,
}

/// The result of one scenario, and its properties.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Examined {
    /// The result.
    pub tested: Tested,
    /// The properties.
    pub properties: Vec<Property>,
}

/// A property that a scenario must have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Property {
    /// The requirement.
    pub about: About,
    /// Line of the scenario's file that requires it, from 1.
    pub line: u64,
}

/// The requirement of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum About {
    /// No run has this violation: a check (`linearizability`), or check and property
    /// (`invariant/election-safety`).
    Never(String),
    /// Some run has the expected violation.
    Caught,
    /// The protocol without its planted bug has no violation with the same seeds.
    RightSurvives,
    /// All runs together reach at least this value of the counter.
    Reach(&'static str, u64),
    /// Some operation completes.
    Something,
    /// Every run is decided: no budget runs out, and no assumption is exceeded.
    Decided,
    /// The same seed gives the same run.
    Deterministic,
}

impl About {
    /// Name of the test.
    pub fn name(&self) -> String {
        match self {
            About::Never(check) if check == "panic" => "no panic".to_owned(),
            About::Never(signature) => signature.clone(),
            About::Caught => "the expected violation is found".to_owned(),
            About::RightSurvives => "the right protocol survives".to_owned(),
            About::Reach(name, wanted) => format!("reaches {name} {wanted}"),
            About::Something => "operations complete".to_owned(),
            About::Decided => "every run is decided".to_owned(),
            About::Deterministic => "the same seed gives the same run".to_owned(),
        }
    }
}

impl Ci {
    /// Exit status of the program: the most serious one. An interrupt takes precedence over the
    /// others. Checks that did not run may fail, so a time limit that was reached makes the result
    /// inconclusive.
    pub fn exit(&self) -> Exit {
        let skipped = self.cut_short.map(|_| Outcome::Unfinished);
        combine(self.finished().chain(skipped), self.cut_short == Some(CutShort::Interrupt)).exit()
    }

    /// Returns the results of the scenarios and cases that have one.
    fn finished(&self) -> impl Iterator<Item = Outcome> {
        let fresh = self.fresh.iter().flat_map(|fresh| &fresh.scenarios);
        let scenarios = self.own.iter().chain(fresh).map(|examined| examined.tested.outcome);
        scenarios
            .chain(self.regressions.cases.iter().map(Case::outcome))
            .filter(|outcome| *outcome != Outcome::Unfinished)
    }

    /// Which checks did not run, in words. `None` if all of them did.
    pub fn left_out(&self) -> Option<String> {
        let why = match self.cut_short? {
            CutShort::Time => "out of time",
            CutShort::Interrupt => "interrupted",
        };
        let partly = self.own.iter().filter(|examined| examined.tested.outcome == Outcome::Unfinished).count() as u64;
        let cases = self.regressions.asked - self.regressions.cases.len() as u64;
        let left = [(partly, "scenario"), (cases, "case")];
        let left = left.iter().filter(|(count, _)| *count > 0);
        let left: Vec<String> = left.map(|(count, noun)| crate::text::counted(*count, noun)).collect();
        Some(match left.as_slice() {
            [] => why.to_owned(),
            left => format!("{why}: not all seeds were run for {}", left.join(" and ")),
        })
    }
}

impl Fresh {
    /// Adds the results of another round of seeds. Rounds go on as long as there is time.
    pub fn add(&mut self, round: Vec<Examined>) {
        for Examined { tested, properties } in round.into_iter().filter(|examined| examined.tested.seeds.ran > 0) {
            match self.scenarios.iter_mut().find(|known| known.tested.name == tested.name) {
                Some(known) => {
                    join(&mut known.tested, tested);
                    let listed: BTreeSet<String> =
                        known.properties.iter().map(|property| property.about.name()).collect();
                    known
                        .properties
                        .extend(properties.into_iter().filter(|property| !listed.contains(&property.about.name())));
                }
                None => self.scenarios.push(Examined { tested: ended(tested), properties }),
            }
        }
    }
}

/// Closes a round that the time limit cut short: the seeds that ran are all its seeds.
fn ended(mut tested: Tested) -> Tested {
    tested.seeds.asked = tested.seeds.ran;
    if tested.outcome == Outcome::Unfinished {
        // It has no failure, and the scenario's own seeds have supplied the evidence.
        let (has_inconclusive_run, has_stated_excess) = (tested.inconclusive.is_some(), tested.excess.is_some());
        tested.outcome =
            judge(Facts { has_inconclusive_run, has_stated_excess, has_valid_run: true, ..Facts::default() });
    }
    tested
}

/// Adds the results of a later round: counters add up, and of each violation the run with the
/// fewest events stays.
fn join(known: &mut Tested, later: Tested) {
    let later = ended(later);
    known.seeds.asked += later.seeds.asked;
    known.seeds.ran += later.seeds.ran;
    known.simulated = known.simulated + later.simulated;
    known.coverage.add(&later.coverage);
    if later.outcome.exit().or(known.outcome.exit()) != known.outcome.exit() {
        known.outcome = later.outcome;
    }
    known.excess = known.excess.take().or(later.excess);
    for found in later.violations {
        let same = |other: &&mut Found| other.signature == found.signature && other.side == found.side;
        match known.violations.iter_mut().find(same) {
            None => known.violations.push(found),
            Some(other) => {
                other.seeds += found.seeds;
                if found.example.events < other.example.events {
                    other.example = found.example;
                }
            }
        }
    }
    for (known, later) in [(&mut known.inconclusive, later.inconclusive), (&mut known.exceeded, later.exceeded)] {
        match (known.as_mut(), later) {
            (Some(known), Some(later)) => known.seeds += later.seeds,
            (None, later) => *known = later,
            (Some(_), None) => {}
        }
    }
    match (known.wavering.as_mut(), later.wavering) {
        (Some(known), Some(later)) => known.seeds += later.seeds,
        (None, later) => known.wavering = later,
        (Some(_), None) => {}
    }
}

impl Checklist {
    /// The result as JSON.
    ///
    /// - `own`, and `scenarios` in `fresh`, have the format of a [sweep](mod@crate::json). Each
    ///   scenario also has `properties`, with `name`, `status` (`held`, `broken`, `unsteady`,
    ///   `unknown`) and `why`.
    /// - `regressions` has the format of [its own report](crate::regressions_json).
    pub fn ci_json(&self, ci: &Ci) -> Value {
        let all = |scenarios: &[Examined]| scenarios.iter().map(|one| examined(one, self)).collect::<Vec<_>>();
        let fresh = |fresh: &Fresh| value!({ "from": fresh.from, "scenarios": all(&fresh.scenarios) });
        value!({
            "v": 1,
            "tool": ci.version,
            "exit": ci.exit().code(),
            "left-out": ci.left_out(),
            "own": all(&ci.own),
            "regressions": self.regressions_json(&ci.regressions),
            "fresh": ci.fresh.as_ref().map(fresh),
        })
    }
}

fn examined(examined: &Examined, checklist: &Checklist) -> Value {
    let mut json = scenario_json(&examined.tested, checklist);
    let property = |property: &Property| {
        let status = checklist.status(examined, property);
        value!({ "name": property.about.name(), "status": status.name(), "why": status.why() })
    };
    json["properties"] = examined.properties.iter().map(property).collect();
    json
}
