//! Says how far a hunt has got through its list of patterns and crash sites.

use std::time::Duration;

use shaketable_commands::search::hunt::{Lane, Lists};
use shaketable_core::runtime::races;
use shaketable_core::runtime::requests::RequestSite;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};
use shaketable_text::{HuntedScenario, ListProgress, counted};
use shaketable_verdicts::trials::State;

use super::plans::Plans;
use super::sources::{Sources, list_runs};
use crate::generator::omitted_fault_classes;
use crate::generator::patterns::longest_outage;
use crate::generator::patterns::targets::groups_without_failover;

/// The most failing patterns or sites that a summary names.
const SHOWN_FAILURES: usize = 3;

/// Describes the failures among some results, and those that show nothing.
/// `has_suspects` says whether a run with several trials has failed, and they await their own runs.
fn outcomes(results: &[(String, State)], has_suspects: bool) -> String {
    let with = |wanted: State| results.iter().filter(move |(_, result)| *result == wanted);
    let failed: Vec<&str> = with(State::Failed).map(|(name, _)| name.as_str()).collect();
    let mut text = match failed.len() {
        0 if has_suspects => "none failed alone".to_owned(),
        0 => "none failed".to_owned(),
        count @ ..=SHOWN_FAILURES => format!("{count} failed ({})", failed.join("; ")),
        count => format!("{count} failed ({}; …)", failed[..SHOWN_FAILURES].join("; ")),
    };
    for (result, label) in
        [(State::ToReview, "to review"), (State::Unchecked, "not tested"), (State::Undecided, "inconclusive")]
    {
        match with(result).count() {
            0 => {}
            count => text += &format!(", {count} {label}"),
        }
    }
    text
}

fn remain(count: usize) -> &'static str {
    if count == 1 { "remains" } else { "remain" }
}

/// Shows a time in seconds, or rounded up to minutes.
fn shown(seconds: u64) -> String {
    if seconds < 120 { format!("{seconds}s") } else { format!("{}min", seconds.div_ceil(60)) }
}

/// Counts the states of a list's entries.
fn list_of(name: &'static str, states: &[State], suspects: Vec<String>) -> ListProgress {
    let count = |wanted: &[State]| states.iter().filter(|state| wanted.contains(state)).count();
    let is_tried = |state: &&State| **state == State::Suspected || !state.is_open();
    ListProgress {
        name,
        all: states.len(),
        tried: states.iter().filter(is_tried).count(),
        // A suspect needs no run of its own if a similar trial has failed.
        failed: count(&[State::Failed, State::Suspected]) - suspects.len(),
        survived: None,
        has_resend: false,
        // The test of an overshadowed fault has passed too, and a failure needs a retry.
        has_only_errors: count(&[State::ErrorReached, State::Unclear, State::NeedsCase, State::ToReview]) > 0
            && count(&[State::Tolerated, State::Overshadowed, State::Isolated, State::Suspected, State::Failed]) == 0,
        to_review: count(&[State::Unclear, State::NeedsCase, State::ToReview]),
        inconclusive: count(&[State::Undecided, State::Flaky]),
        untested: count(&[State::Unchecked]),
        suspects,
    }
}

fn named_list(name: &'static str, noun: &str, results: &[(String, State)]) -> ListProgress {
    let suspects = results.iter().filter(|(_, state)| *state == State::Suspected);
    let suspects = suspects.map(|(label, _)| format!("the {noun} `{label}`")).collect();
    list_of(name, &Vec::from_iter(results.iter().map(|(_, state)| *state)), suspects)
}

fn describe_site(site: &RequestSite) -> String {
    let test = match site.after_test.as_deref() {
        None => String::new(),
        Some("") => " in the first test".to_owned(),
        Some(previous) => format!(" in the test after `{previous}`"),
    };
    format!("the lost response to `{}`{test}", site.shape.kind)
}

impl Lists for Sources<'_> {
    fn lists(&self) -> Vec<ListProgress> {
        self.plans.lists(self.hunted)
    }

    fn stalls(&self) -> Option<ListProgress> {
        self.plans.short.as_ref()?.stalls.progress(self.hunted)
    }

    fn remaining_runs(&self, shard: Shard) -> u64 {
        self.plans.remaining_runs(shard)
    }

    fn add_progress(&self, lane: &Lane, run_time: Option<Duration>, report: &mut HuntedScenario) {
        let (plans, hunted) = (&self.plans, self.hunted);
        plans.add_remarks(hunted, lane, self.shard, run_time, &mut report.coverage);
        report.states = plans.archive.growth();
        report.crash_sites = plans.sites.summary(hunted);
        report.patterns = plans.patterns.summary(hunted);
    }
}

impl Plans {
    /// Returns the progress through each list that the scenario has.
    fn lists(&self, scenario: &Scenario) -> Vec<ListProgress> {
        let mut sites = named_list("crash sites", "crash site", &Vec::from_iter(self.sites.results(scenario)));
        sites.tried = sites.tried.max(self.sites.tried_sites());
        sites.all = sites.all.saturating_add(self.sites.summary(scenario).map_or(0, |summary| summary.omitted));
        let states = self.requests.states();
        let mut requests = list_of("lost responses", &states, self.requests.suspects().map(describe_site).collect());
        requests.has_resend = self.requests.has_resend;
        requests.survived = scenario.has_suite().then(|| states.iter().filter(|it| **it == State::Tolerated).count());
        let short = self.short.iter().flat_map(|short| short.patterns.results(scenario));
        let mut lists = vec![
            named_list("short patterns", "pattern", &Vec::from_iter(short)),
            list_of("concurrent requests", &self.races.states(), Vec::new()),
            requests,
            named_list("fault patterns", "pattern", &Vec::from_iter(self.patterns.results(scenario))),
            sites,
        ];
        lists.retain(|list| list.all > 0);
        lists.iter_mut().flat_map(|list| &mut list.suspects).for_each(|name| scenario.runtime.mask(name));
        lists
    }

    /// Returns about how many runs a shard needs for its patterns, crash sites and stalls.
    fn remaining_trials(&self, shard: Shard) -> u64 {
        let short = self.short.as_ref().map_or(0, |short| short.remaining_runs(shard));
        short + self.patterns.pending(shard).count() as u64 + self.sites.remaining_runs(shard)
    }

    /// Returns about how many runs a shard needs to finish its lists.
    fn remaining_runs(&self, shard: Shard) -> u64 {
        let list = self.remaining_trials(shard);
        let requests = if self.requests.has_pending(shard) { self.requests.remaining_runs() } else { 0 };
        list_runs(list) + requests + self.races.pending(shard).count() as u64
    }

    /// Adds the remarks on the list. `run_time` is the mean wall time of a run, if it is known.
    fn add_remarks(
        &self,
        scenario: &Scenario,
        lane: &Lane,
        shard: Shard,
        run_time: Option<Duration>,
        coverage: &mut Coverage,
    ) {
        let runs = self.remaining_runs(shard);
        if runs > 0 {
            let time = run_time.map(|each| each.saturating_mul(u32::try_from(runs).unwrap_or(u32::MAX)));
            let time =
                time.map_or(String::new(), |time| format!(" ({})", shown((time.as_secs() + 1).next_multiple_of(10))));
            let remedy = format!("repeat the command with a budget for about {}{time}", counted(runs, "more run"));
            let reason = match (self.races.pending(shard).count(), self.remaining_trials(shard)) {
                (1.., _) => "the remaining races and faults",
                (0, 1..) => "the remaining patterns and crash sites",
                (0, 0) => "the remaining lost responses",
            };
            Remark::unfinished_list(reason, &remedy).add_to(coverage);
        }
        let mut add = |class, kind: RemarkKind, reason: &str, remedy: &str| {
            Remark::new(class, kind, reason, remedy).add_to(coverage)
        };
        let omitted = omitted_fault_classes(scenario, &lane.coverage);
        if !omitted.is_empty() {
            let reason = format!("the fault classes that no run has had: {}", omitted.join(", "));
            add(RemarkClass::Gap, RemarkKind::OmittedFaults, &reason, "state one in a [[fault]] if it matters");
        }
        if !self.patterns.is_empty() {
            add(RemarkClass::Checked, "patterns".into(), &self.pattern_progress(scenario), "");
        }
        if let Some(text) = self.site_progress(scenario) {
            add(RemarkClass::Checked, "crash-sites".into(), &text, "");
        }
        if !self.requests.is_empty() {
            add(RemarkClass::Checked, "requests".into(), &self.requests.progress(), "");
        }
        if !self.races.is_empty() {
            add(RemarkClass::Checked, "races".into(), &self.races.progress(), "");
        }
        let (routes, columns) = races::ignored(&scenario.config);
        for (what, names) in self.races.masked([routes, columns].concat()) {
            add(RemarkClass::Gap, RemarkKind::MaskedData, &format!("races in {what}"), &format!("these are {names}"));
        }
        if let Some(longest) = self.patterns.longest_outage() {
            let reason = match longest_outage(scenario, longest).map(Duration::from) {
                Some(longest) => format!("outages longer than {}", shown(longest.as_secs().max(1))),
                None => "long outages, which `[swarm]` or the end of the faults rules out".to_owned(),
            };
            add(RemarkClass::Gap, RemarkKind::LongerOutages, &reason, "state one in a [[fault]] if it matters");
            if let groups @ [_, ..] = &groups_without_failover(scenario)[..] {
                let reason = format!("failover of {}, because every replica returns", groups.join(", "));
                let remedy = format!("if one may be lost permanently, add `expendable = {groups:?}` to [program]");
                add(RemarkClass::Gap, "untested-failover".into(), &reason, &remedy);
            }
        }
        if self.patterns.results(scenario).any(|(.., result)| result == State::Unchecked) {
            let remedy = "add an `after` command, or a workload that continues after the faults";
            add(RemarkClass::Gap, "unchecked-patterns".into(), "fault patterns after which no test has passed", remedy);
        }
        let undecided = self.patterns.results(scenario).filter(|(_, result)| *result == State::Undecided);
        if let names @ [_, ..] = &Vec::from_iter(undecided.map(|(name, _)| name))[..] {
            let shown = names[..names.len().min(SHOWN_FAILURES)].join("; ");
            let reason =
                format!("inconclusive patterns ({shown}{})", if names.len() > SHOWN_FAILURES { "; …" } else { "" });
            let remedy = "their runs had no verdict, or injected no fault, as when the target is a job that has ended";
            add(RemarkClass::Gap, "inconclusive-patterns".into(), &reason, remedy);
        }
        if self.sites.results(scenario).any(|(_, result)| result == State::Unchecked) {
            let remedy = "read the acknowledged data back after the faults";
            add(RemarkClass::Gap, "unchecked-sites".into(), "crash sites across which no data was checked", remedy);
        }
        if self.sites.lacks_recovery_sites() {
            let reason = "the crash sites of a recovery, because the run with one restart does not pass";
            add(RemarkClass::Gap, "recovery-sites".into(), reason, "remove the cause of that first");
        }
    }

    fn pattern_progress(&self, scenario: &Scenario) -> String {
        let results: Vec<_> = self.patterns.results(scenario).collect();
        let left = self.patterns.pending(Shard::WHOLE).count();
        let all = counted(results.len() as u64, "fault pattern");
        let mut text =
            format!("{} of {all} tried, {}", results.len() - left, outcomes(&results, self.patterns.has_suspects()));
        if left > 0 {
            text += &format!(", {left} {}", remain(left));
        }
        text
    }

    fn site_progress(&self, scenario: &Scenario) -> Option<String> {
        let summary = self.sites.summary(scenario)?;
        let results: Vec<_> = self.sites.results(scenario).collect();
        let all = counted(results.len().saturating_add(summary.omitted) as u64, "crash site");
        let mut text =
            format!("{} of {all} tried, {}", self.sites.tried_sites(), outcomes(&results, self.sites.has_suspects()));
        if summary.omitted > 0 {
            text += &format!(", {} beyond the limit", summary.omitted);
        }
        if let left @ 1.. = summary.pending_trials {
            text += &format!("; {left} of their {} {}", counted(summary.trials as u64, "trial"), remain(left));
        }
        if let ignored @ 1.. = self.sites.ignored().len() {
            text += &format!("; ignoring {} of the run without faults", counted(ignored as u64, "failure"));
        }
        Some(text)
    }
}
