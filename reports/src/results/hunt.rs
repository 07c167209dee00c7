//! The result of `hunt`.

use serde_json::{Value, json};
use shaketable_sim::protocol::internal::{RUNS_WITHOUT_WORKLOAD, Remark, RemarkClass};
use shaketable_sim::run::Coverage;
use shaketable_sim::sort::CompactSort;
use shaketable_sim::time::Span;
use shaketable_verdicts::result::Facts;

use super::evidence::{Evidence, UNFINISHED_LIST};
use super::exit::Exit;
use super::hunt_details::{FindingDetails, HuntDetails, PatternResult, Unreached};
use super::json::numbers;
use super::outcome::exit_of;
use super::properties::add_properties_json;
use super::summary::{Nondeterminism, Notice, Outcome};
use crate::text::grouped;

/// The kinds of the gaps of tests that cannot be judged.
const EXCLUSIONS: [&str; 3] = ["excluded-test", "flaky-test", "unfinished-suite"];

/// The result of a hunt: a long search for unknown violations in several scenarios.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hunted {
    /// Version of the program.
    pub version: String,
    /// The search strategy.
    pub strategy: String,
    /// The first seed.
    pub base: u64,
    /// Folder with the saved cases and the state from which the next start continues.
    pub folder: String,
    /// Whether the user interrupted the hunt.
    pub interrupted: bool,
    /// Duration of this start of the hunt, in real time.
    pub elapsed: Span,
    /// One entry for each scenario, in the order of the command line.
    pub grounds: Vec<HuntedScenario>,
    /// One entry for each protocol, in the order in which the scenarios first name it.
    pub canaries: Vec<Canary>,
    /// One entry for each signature of each protocol, sorted by name.
    pub prey: Vec<HuntFinding>,
}

/// The part of a hunt that ran one scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HuntedScenario {
    /// The scenario's file.
    pub name: String,
    /// The protocol.
    pub protocol: String,
    /// Number of runs since the hunt began, over all of its starts.
    pub runs: u64,
    /// Number of runs that found a violation.
    pub finding: u64,
    /// Completed operations, in the runs that passed.
    pub completed: u64,
    /// Simulated time of all runs.
    pub simulated: Span,
    /// Coverage of all runs together.
    pub coverage: Coverage,
    /// Growth of the state coverage in a guided search, as pairs: the number of a run, from 1, and
    /// how many abstract states had been reached by then. There is a pair for the first run and for
    /// each run that reached a new state.
    pub states: Vec<(u64, u64)>,
    /// Number of runs that `busy` measures.
    pub timed: u64,
    /// Time that the threads of this start spent on the scenario, added up.
    pub busy: Span,
    /// Runs with more faults than the protocol tolerates, with the reason for the first.
    pub exceeded: Option<Notice>,
    /// The first of those in which a stated fault has broken a property.
    pub excess: Option<super::summary::Excess>,
    /// Runs that ran out of some budget, with the reason for the first.
    pub inconclusive: Option<Notice>,
    /// Runs that differed when they were repeated.
    pub wavering: Option<Nondeterminism>,
}

/// A planted bug that the hunt must find. If it does, a hunt that finds nothing else is known to
/// have searched.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Canary {
    /// The protocol without the bug, which is the one being hunted.
    pub protocol: String,
    /// Number of runs with planted bugs.
    pub runs: u64,
    /// The first bug that was found, and the signature of its violation.
    pub found: Option<(String, String)>,
}

/// All violations with the same signature in one protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HuntFinding {
    /// The protocol.
    pub protocol: String,
    /// The signature.
    pub signature: String,
    /// Whether the scenarios in which it occurred expect it.
    pub expected: bool,
    /// Number of runs that hit it since the hunt began. Zero if it is known only from a case that
    /// was saved before.
    pub runs: u64,
    /// The first run that hit it. `None` if no run did.
    pub first: Option<First>,
    /// Seed of the run with the fewest events.
    pub seed: u64,
    /// Number of events of that run.
    pub events: u64,
    /// Command that reproduces it.
    pub reproduce: String,
    /// Command that shrinks it.
    pub shrink: String,
    /// Page that shows the run, if one was written.
    pub page: Option<String>,
}

/// The first run that hit a violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct First {
    /// The scenario.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// Number of the run among those of its scenario, from 1.
    pub run: u64,
}

pub(crate) type Finding<'a> = (&'a HuntFinding, &'a FindingDetails);

impl Hunted {
    /// Pairs each finding with its details, if it has any.
    pub(crate) fn findings<'a>(&'a self, details: &'a [FindingDetails]) -> impl Iterator<Item = Finding<'a>> {
        static NONE: FindingDetails = FindingDetails {
            cause: String::new(),
            summary: None,
            faults: None,
            trial: None,
            blame: String::new(),
            known: None,
        };
        self.prey.iter().zip(details.iter().chain(std::iter::repeat(&NONE)))
    }

    /// Returns the canaries that a reader can act on. Programs have no bugs to plant.
    pub(crate) fn shown_canaries(&self) -> impl Iterator<Item = &Canary> {
        self.canaries.iter().filter(|canary| canary.protocol != "program")
    }

    /// Like [`hunted_json`], with the details.
    #[doc(hidden)]
    pub fn json_with(&self, details: &HuntDetails) -> Value {
        let mut json = hunted_json(self);
        json["exit"] = details.exit.unwrap_or_else(|| self.exit()).code().into();
        json["found"] = self.findings_json(&details.findings);
        for (key, value) in details.speed_json() {
            json["speed"][key] = value;
        }
        for (index, results) in details.crash_sites.iter().enumerate() {
            if let Some(results) = results {
                json["scenarios"][index]["crash-sites"] = results.json();
            }
        }
        for (index, patterns) in details.patterns.iter().enumerate().filter(|(_, patterns)| !patterns.is_empty()) {
            json["scenarios"][index]["patterns"] = patterns.iter().map(PatternResult::json).collect();
        }
        if !details.unreached.is_empty() {
            json["unreached"] = details.unreached.iter().map(Unreached::json).collect();
        }
        json
    }

    /// Findings that differ only in their cause share an item.
    fn findings_json(&self, details: &[FindingDetails]) -> Value {
        let mut all: Vec<_> = self.findings(details).collect();
        let key = |finding: &HuntFinding| (finding.protocol.clone(), finding.signature.clone(), finding.expected);
        // Known causes may lie between the new ones of their signature.
        all.compact_sort_by_key(|(_, details)| details.known.is_some());
        let with_faults = |(finding, details): Finding<'_>| {
            let mut json = finding_json(finding);
            if let Some(faults) = &details.faults {
                json["faults"] = faults.json();
            }
            if let Some(summary) = &details.summary {
                let mut lines = summary.lines();
                json["violation"] = lines.next().unwrap_or_default().into();
                if summary.contains('\n') {
                    json["facts"] = lines.collect();
                }
            }
            details.known.iter().for_each(|path| json["known"] = path.as_str().into());
            details.trial.iter().for_each(|trial| json["trial"] = trial.as_str().into());
            json
        };
        let merge = |group: &[Finding<'_>]| {
            let findings = || group.iter().map(|(finding, _)| *finding);
            let &(shortest, details) = group.iter().min_by_key(|(finding, _)| finding.events)?;
            let merged = HuntFinding {
                runs: findings().map(|finding| finding.runs).sum(),
                first: findings().filter_map(|finding| finding.first.clone()).min_by_key(|first| first.run),
                ..shortest.clone()
            };
            let mut json = with_faults((&merged, details));
            if group.len() > 1 || group.iter().any(|(_, details)| !details.cause.is_empty()) {
                json["causes"] = group.iter().copied().map(with_faults).collect();
                for (index, (_, FindingDetails { cause, .. })) in group.iter().enumerate() {
                    json["causes"][index]["cause"] = (!cause.is_empty()).then_some(cause.as_str()).into();
                }
            }
            Some(json)
        };
        all.chunk_by(|one, next| key(one.0) == key(next.0)).filter_map(merge).collect()
    }

    /// Exit status of the program. Spending the whole budget is a normal end, unless a list is
    /// unfinished. A hunt that could not have found anything has tested nothing.
    pub fn exit(&self) -> Exit {
        let is_valid = |scenario: &HuntedScenario| {
            scenario.completed > 0
                || scenario.finding > 0
                || scenario.coverage.milestones.contains_key(RUNS_WITHOUT_WORKLOAD)
        };
        // A protocol without planted bugs has no canary to find.
        let misses_canary = self.canaries.iter().any(|canary| canary.found.is_none() && canary.runs > 0);
        let has_valid_run = self.grounds.iter().any(is_valid);
        let has_gap = self.lacks_evidence() || self.has_excluded_tests() || misses_canary;
        // Findings and canaries belong to protocols, so the scenarios are judged together.
        let facts = Facts {
            is_nondeterministic: self.grounds.iter().any(|scenario| scenario.wavering.is_some()),
            has_violation: self.prey.iter().any(|finding| !finding.expected),
            has_inconclusive_run: self.grounds.iter().any(|scenario| scenario.inconclusive.is_some()),
            has_stated_excess: self.grounds.iter().any(|scenario| scenario.excess.is_some()),
            has_valid_run,
            // A gap comes first, because a larger budget may not close it.
            has_seeds_left: has_valid_run && !has_gap && self.has_gap(&[UNFINISHED_LIST]),
            has_gap,
            ..Facts::default()
        };
        exit_of(std::iter::once(Outcome::of(facts)), self.interrupted)
    }

    /// Returns whether a scenario without findings has too little evidence for a pass.
    pub(crate) fn lacks_evidence(&self) -> bool {
        self.grounds.iter().any(HuntedScenario::lacks_evidence)
    }

    /// Returns whether some tests of a suite could not be judged.
    pub(crate) fn has_excluded_tests(&self) -> bool {
        self.has_gap(&EXCLUSIONS)
    }

    /// Unlike other gaps, the omission of work counts beside known failures and those to review.
    fn has_gap(&self, kinds: &[&str]) -> bool {
        let mut gaps = self.grounds.iter().flat_map(|scenario| Remark::all(RemarkClass::Gap, &scenario.coverage));
        gaps.any(|gap| kinds.contains(&gap.kind.as_str()))
    }

    pub(crate) fn runs(&self) -> u64 {
        self.grounds.iter().map(|scenario| scenario.runs).sum()
    }

    /// Speed of this start: runs and simulated time for each second of real time.
    pub(crate) fn speed(&self) -> String {
        let timed = self.grounds.iter().map(|scenario| scenario.timed).sum();
        let simulated = self.grounds.iter().map(HuntedScenario::simulated_in_time).sum();
        speed(timed, simulated, self.elapsed)
    }
}

impl HuntedScenario {
    pub(crate) fn lacks_evidence(&self) -> bool {
        let is_always_excused = self.exceeded.as_ref().is_some_and(|notice| notice.seeds == self.runs);
        // With these gaps, the rest of the work may have been tested.
        let is_partial = |kind: &str| kind == UNFINISHED_LIST || EXCLUSIONS.contains(&kind);
        let gaps = Evidence(&self.coverage).decisive_gaps();
        self.finding == 0 && (is_always_excused || gaps.iter().any(|gap| !is_partial(&gap.kind)))
    }

    /// Speed on one core: runs and simulated time for each second of work.
    pub(crate) fn speed(&self) -> String {
        speed(self.timed, self.simulated_in_time(), self.busy)
    }

    /// Simulated time of the runs that were timed, in nanoseconds: their share of the total.
    fn simulated_in_time(&self) -> u64 {
        let share = u128::from(self.simulated.as_nanos()) * u128::from(self.timed) / u128::from(self.runs.max(1));
        u64::try_from(share).unwrap_or(u64::MAX)
    }
}

/// The rates `120 runs/s, 2,400 s/s`: runs, and seconds of simulated time, for each second of real
/// time. Empty if nothing was timed.
fn speed(runs: u64, simulated: u64, in_time: Span) -> String {
    let millis = u128::from(in_time.as_nanos() / 1_000_000).max(1);
    let rate = |thousandths: u128| match thousandths / millis {
        0 if thousandths > 0 => format!("0.{:03}", (thousandths * 1_000 / millis).max(1)),
        whole => grouped(u64::try_from(whole).unwrap_or(u64::MAX)),
    };
    match runs {
        0 => String::new(),
        runs => {
            format!("{} runs/s, {} s/s", rate(u128::from(runs) * 1_000), rate(u128::from(simulated) / 1_000_000))
        }
    }
}

/// The result as JSON. Only the values in `speed` depend on the machine and its load.
pub fn hunted_json(hunted: &Hunted) -> Value {
    let millis = |time: Span| time.as_nanos() / 1_000_000;
    let notice = |notice: &Option<Notice>| notice.as_ref().map(|notice| notice.json("runs"));
    let wavering = |wavering: &Nondeterminism| json!({ "runs": wavering.seeds, "first": wavering.first, "reproduce": wavering.reproduce });
    let scenario = |scenario: &HuntedScenario| {
        let mut json = json!({
            "name": scenario.name,
            "protocol": scenario.protocol,
            "runs": scenario.runs,
            "finding": scenario.finding,
            "completed-ops": scenario.completed,
            "simulated": scenario.simulated,
            "coverage": numbers(&scenario.coverage),
            "states": scenario.states.last().map(|(_, states)| states),
            "assumption-exceeded": notice(&scenario.exceeded),
            "inconclusive": notice(&scenario.inconclusive),
            "nondeterministic": scenario.wavering.as_ref().map(wavering),
        });
        if let Some(excess) = &scenario.excess {
            json["assumption-exceeded"]["reproduce"] = excess.reproduce.as_str().into();
        }
        add_properties_json(&mut json, &scenario.coverage);
        Evidence(&scenario.coverage).add_json(&mut json);
        json
    };
    let canary = |canary: &Canary| {
        let (bug, signature) = canary.found.clone().unzip();
        json!({ "protocol": canary.protocol, "runs": canary.runs, "bug": bug, "signature": signature })
    };
    let speed = |scenario: &HuntedScenario| json!({ "name": scenario.name, "runs": scenario.timed, "busy-ms": millis(scenario.busy) });
    json!({
        "v": 1,
        "tool": hunted.version,
        "exit": hunted.exit().code(),
        "interrupted": hunted.interrupted,
        "strategy": hunted.strategy,
        "base": hunted.base,
        "folder": hunted.folder,
        "runs": hunted.runs(),
        "found": hunted.prey.iter().map(finding_json).collect::<Vec<_>>(),
        "canaries": hunted.canaries.iter().map(canary).collect::<Vec<_>>(),
        "scenarios": hunted.grounds.iter().map(scenario).collect::<Vec<_>>(),
        "speed": {
            "elapsed-ms": millis(hunted.elapsed),
            "scenarios": hunted.grounds.iter().map(speed).collect::<Vec<_>>(),
        },
    })
}

fn finding_json(finding: &HuntFinding) -> Value {
    json!({
        "protocol": finding.protocol,
        "signature": finding.signature,
        "expected": finding.expected,
        "runs": finding.runs,
        "first": finding.first.as_ref().map(|first| json!({ "scenario": first.scenario, "seed": first.seed, "run": first.run })),
        "cheapest": { "seed": finding.seed, "events": finding.events },
        "reproduce": finding.reproduce,
        "shrink": finding.shrink,
        "page": finding.page,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_below_one_has_decimals() {
        assert_eq!(speed(3, 60_000_000_000, Span::secs(12)), "0.250 runs/s, 5 s/s");
    }
}
