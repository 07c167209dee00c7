//! The result of `hunt`.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Span;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::remark::RemarkEffect;
use shaketable_verdicts::result::{Facts, combine, is_mostly_excused, judge};

use super::evidence::Evidence;
use super::hunt_progress::{CrashSiteResults, Executions, ListProgress, MechanismTotals, PatternResult, Unreached};
use super::json::numbers;
use super::needed_faults::NeededFaults;
use super::properties::add_properties_json;
use super::summary::{Nondeterminism, Notice};
use crate::Exit;
use crate::hosted::is_hosted;
use crate::text::grouped;

/// The result of a hunt: a long search for unknown violations in several scenarios.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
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
    /// One entry for each scenario whose runs the `auto` strategy generates.
    pub unreached: Vec<Unreached>,
    /// The totals of `all` generated runs, and of those that use each mechanism.
    pub mechanisms: Vec<(&'static str, MechanismTotals)>,
    /// `None` unless a scenario runs programs.
    pub executions: Option<Executions>,
    /// The lists of all scenarios.
    pub lists: Vec<ListProgress>,
    /// About how many runs would finish those lists.
    pub remaining_runs: u64,
    /// The wall time of those runs, if it is known.
    pub remaining_time: Option<Span>,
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
    /// `None` if the scenario has no pass over crash sites.
    pub crash_sites: Option<CrashSiteResults>,
    /// The scenario's list of fault patterns, if it has one.
    pub patterns: Vec<PatternResult>,
}

/// A planted bug that the hunt must find. If it does, a hunt that finds nothing else is known to
/// have searched.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Canary {
    /// The protocol without the bug, which is the one being hunted.
    pub protocol: String,
    /// Number of runs with planted bugs.
    pub runs: u64,
    /// The first bug that was found, and the signature of its violation.
    pub found: Option<(String, String)>,
}

/// All violations with the same signature in one protocol.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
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
    /// The text that distinguishes it from other findings with its signature, if any.
    pub cause: String,
    /// The first line of the violation, if programs have failed.
    pub summary: Option<String>,
    /// `None` unless programs have failed.
    pub faults: Option<NeededFaults>,
    /// The patterns or the crash site of the run that its case derives from, if it had any.
    pub trial: Option<String>,
    /// The command that removes the unneeded faults.
    pub blame: String,
    /// The case or the report because of which `test --known` expects it.
    pub known: Option<String>,
}

/// The first run that hit a violation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct First {
    /// The scenario.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// Number of the run among those of its scenario, from 1.
    pub run: u64,
}

impl Hunted {
    /// Returns the canaries that a reader can act on. Programs have no bugs to plant.
    pub fn shown_canaries(&self) -> impl Iterator<Item = &Canary> {
        // A hunt of a planted bug that has found it needs no other evidence.
        let is_proven = |canary: &Canary| {
            self.prey
                .iter()
                .any(|found| found.protocol.split_once('/').is_some_and(|(name, _)| name == canary.protocol))
        };
        self.canaries.iter().filter(move |it| !is_hosted(&it.protocol) && (it.found.is_some() || !is_proven(it)))
    }

    /// Findings that differ only in their cause share an item.
    fn findings_json(&self) -> Value {
        let mut all = Vec::from_iter(&self.prey);
        // Known causes may lie between the new ones of their signature.
        all.compact_sort_by_key(|finding| finding.known.is_some());
        let merge = |group: &[&HuntFinding]| {
            let shortest = *group.iter().min_by_key(|finding| finding.events)?;
            let mut json = finding_json(&HuntFinding {
                runs: group.iter().map(|finding| finding.runs).sum(),
                first: group.iter().filter_map(|finding| finding.first.clone()).min_by_key(|first| first.run),
                ..shortest.clone()
            });
            if group.len() > 1 || !shortest.cause.is_empty() {
                json["causes"] = group.iter().copied().map(finding_json).collect();
                for (index, HuntFinding { cause, .. }) in group.iter().enumerate() {
                    json["causes"][index]["cause"] = (!cause.is_empty()).then_some(cause.as_str()).into();
                }
            }
            Some(json)
        };
        let key = |finding: &HuntFinding| (finding.protocol.clone(), finding.signature.clone(), finding.expected);
        all.chunk_by(|one, next| key(one) == key(next)).filter_map(merge).collect()
    }

    /// Exit status of the program. Spending the whole budget is a normal end, unless a list is
    /// unfinished. A hunt that could not have found anything has tested nothing.
    pub fn exit(&self) -> Exit {
        let is_valid = |scenario: &HuntedScenario| {
            scenario.completed > 0 || scenario.finding > 0 || scenario.coverage.runs_without_workload.is_some()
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
            has_stated_excess: self.exceeds_an_assumption(),
            has_valid_run,
            // A gap comes first, because a larger budget may not close it.
            has_seeds_left: has_valid_run && !has_gap && self.has_gap(RemarkEffect::LeavesTrials),
            has_gap,
            ..Facts::default()
        };
        combine([judge(facts)], self.interrupted).exit()
    }

    /// Returns whether a stated fault outside the fault model has broken a property.
    pub fn exceeds_an_assumption(&self) -> bool {
        self.grounds.iter().any(|scenario| scenario.excess.is_some())
    }

    /// Returns whether a scenario without findings has too little evidence for a pass.
    pub(crate) fn lacks_evidence(&self) -> bool {
        self.grounds.iter().any(HuntedScenario::lacks_evidence)
    }

    /// Returns whether some tests of a suite could not be judged.
    pub(crate) fn has_excluded_tests(&self) -> bool {
        self.has_gap(RemarkEffect::ExcludesTests)
    }

    /// Unlike other gaps, the omission of work counts beside known failures and those to review.
    fn has_gap(&self, effect: RemarkEffect) -> bool {
        self.grounds.iter().any(|scenario| Evidence(&scenario.coverage).has_remark(effect))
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

impl Hunted {
    /// Returns the end of a hunt's last line, which qualifies its result.
    pub(crate) fn caveats(&self) -> String {
        let suites = || self.lists.iter().filter(|list| list.survived.is_some());
        let has_only_errors = suites().next().is_some() && suites().all(|list| list.has_only_errors);
        let reason = if suites().any(|list| list.has_resend) { "" } else { "nothing retried: " };
        let no_survivor = has_only_errors.then(|| format!("{reason}no test survived a lost response"));
        no_survivor.into_iter().chain(self.shortfall()).map(|text| format!("; {text}")).collect()
    }

    /// Says how little was tried, if a list is unfinished.
    pub(crate) fn shortfall(&self) -> Option<String> {
        let sum = |count: fn(&ListProgress) -> usize| self.lists.iter().map(|list| count(list) as u64).sum::<u64>();
        let (tried, all) = (sum(|list| list.tried), sum(|list| list.all));
        let name = if let [list] = &self.lists[..] { list.name } else { "planned faults" };
        if tried < all {
            return Some(format!("only {} of {} {name} tried", grouped(tried), grouped(all)));
        }
        (self.remaining_runs > 0).then(|| "some planned runs remain".to_owned())
    }

    /// Returns the further keys of `speed`.
    fn speed_json(&self) -> Vec<(&'static str, Value)> {
        let mut keys = Vec::new();
        if let Some(Executions { by_purpose, removal_runs, removal_time }) = &self.executions {
            keys.push(("executions", by_purpose.iter().map(|(_, count, _)| count).sum::<u64>().into()));
            keys.push(("executions-by-purpose", by_purpose.iter().map(|&(name, count, _)| (name, count)).collect()));
            keys.push(("cost-by-purpose", by_purpose.iter().map(|&(name, _, cost)| (name, cost)).collect()));
            keys.push(("removal-ms", (removal_time.as_nanos() / 1_000_000).into()));
            keys.push(("removal-runs", (*removal_runs).into()));
        }
        if !self.unreached.is_empty() {
            keys.push(("mechanisms", self.mechanisms.iter().map(|(name, totals)| (*name, totals.json())).collect()));
        }
        keys
    }
}

impl HuntedScenario {
    pub(crate) fn lacks_evidence(&self) -> bool {
        let is_excused = self.exceeded.as_ref().is_some_and(|notice| is_mostly_excused(notice.seeds, self.runs));
        // With the other decisive gaps, the rest of the work may have been tested.
        let gaps = Evidence(&self.coverage).decisive_gaps();
        self.finding == 0 && (is_excused || gaps.iter().any(|gap| gap.effect == RemarkEffect::PreventsPass))
    }

    /// Speed on one core: runs and simulated time for each second of work.
    pub fn speed(&self) -> String {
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

/// The result as JSON, with the exit status of the process. Only the values in `speed` depend on
/// the machine and its load.
pub fn hunted_json(hunted: &Hunted, exit: Exit) -> Value {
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
        if let Some(results) = &scenario.crash_sites {
            json["crash-sites"] = results.json();
        }
        if !scenario.patterns.is_empty() {
            json["patterns"] = scenario.patterns.iter().map(PatternResult::json).collect();
        }
        json
    };
    let canary = |canary: &Canary| {
        let (bug, signature) = canary.found.clone().unzip();
        json!({ "protocol": canary.protocol, "runs": canary.runs, "bug": bug, "signature": signature })
    };
    let speed = |scenario: &HuntedScenario| json!({ "name": scenario.name, "runs": scenario.timed, "busy-ms": millis(scenario.busy) });
    let mut json = json!({
        "v": 1,
        "tool": hunted.version,
        "exit": exit.code(),
        "interrupted": hunted.interrupted,
        "strategy": hunted.strategy,
        "base": hunted.base,
        "folder": hunted.folder,
        "runs": hunted.runs(),
        "found": hunted.findings_json(),
        "canaries": hunted.canaries.iter().map(canary).collect::<Vec<_>>(),
        "scenarios": hunted.grounds.iter().map(scenario).collect::<Vec<_>>(),
        "speed": {
            "elapsed-ms": millis(hunted.elapsed),
            "scenarios": hunted.grounds.iter().map(speed).collect::<Vec<_>>(),
        },
    });
    for (key, value) in hunted.speed_json() {
        json["speed"][key] = value;
    }
    if !hunted.unreached.is_empty() {
        json["unreached"] = hunted.unreached.iter().map(Unreached::json).collect();
    }
    json
}

fn finding_json(finding: &HuntFinding) -> Value {
    let mut json = json!({
        "protocol": finding.protocol,
        "signature": finding.signature,
        "expected": finding.expected,
        "runs": finding.runs,
        "first": finding.first.as_ref().map(|first| json!({ "scenario": first.scenario, "seed": first.seed, "run": first.run })),
        "cheapest": { "seed": finding.seed, "events": finding.events },
        "reproduce": finding.reproduce,
        "shrink": finding.shrink,
        "page": finding.page,
    });
    if let Some(faults) = &finding.faults {
        json["faults"] = faults.json();
    }
    if let Some(summary) = &finding.summary {
        let mut lines = summary.lines();
        json["violation"] = lines.next().unwrap_or_default().into();
        if summary.contains('\n') {
            json["facts"] = lines.collect();
        }
    }
    finding.known.iter().for_each(|path| json["known"] = path.as_str().into());
    finding.trial.iter().for_each(|trial| json["trial"] = trial.as_str().into());
    json
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_below_one_has_decimals() {
        assert_eq!(speed(3, 60_000_000_000, Span::secs(12)), "0.250 runs/s, 5 s/s");
    }
}
