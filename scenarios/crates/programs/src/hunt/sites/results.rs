//! Judges the trials of a run, and adds the sites of its recoveries.

use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::generator::OPERATOR_COMMAND;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::node::groups::ends_processes;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Run, SiteKind, SiteVisit};
use shaketable_verdicts::trials::{Observation, State};

use super::plan::{Listing, Stage, is_send, recovery_name, site_name};
use super::{SitePass, Trial};
use crate::generator::trials::{listing_restart_time, listing_restarts, site_fault};
use crate::generator::{Pack, SiteAim, SiteFault, SiteTrial, Slot, share_group};
use crate::hunt::origin::SiteRun;
use crate::hunt::trial_result::{TrialRun, observe};

/// A trigger injects its fault this long after the visit.
const TRIGGER_DELAY: Span = Span::nanos(1);

/// A recovery ends with the node's first send, or after this time.
const LONGEST_RECOVERY: Span = Span::secs(1);

/// A run of the pass, with the visits of its sites.
#[derive(Clone, Copy)]
struct Observed<'a> {
    scenario: &'a Scenario,
    run: &'a Run<AnyService>,
    visits: &'a [SiteVisit],
    /// `None` if it has passed all of its checks.
    failure: Option<Observation>,
}

impl<'a> Observed<'a> {
    /// Returns the result of an injected trial. A pass counts only if the run has checked something
    /// across the fault: data from before it, or the recovery from a disk that was being changed.
    fn result_of<'v>(self, fault: SiteFault, mut own_visits: impl Iterator<Item = &'v SiteVisit>) -> Observation {
        let has_obligation = fault == SiteFault::None
            || fault.is_disk_error()
            || self.run.coverage.evidence.obligation_checked > 0
            || own_visits.any(|visit| matches!(visit.site.kind, SiteKind::Commit | SiteKind::Change));
        observe(self.failure, true, has_obligation)
    }

    fn result_alone(self, trial: SiteTrial) -> Observation {
        let SiteTrial { at, node, fault, after_restart, .. } = trial;
        let Run { applied, coverage, .. } = self.run;
        let is_own =
            |visit: &&SiteVisit| fault == SiteFault::UnsyncedStartup || (visit.at, visit.node.index()) == (at, node);
        let is_stop = |fault: &InjectedFault| fault.at > at && fault.kind != OPERATOR_COMMAND;
        let has_stopped = applied.iter().any(is_stop) && coverage.faults_acted > 0;
        let has_acted = match fault {
            SiteFault::None => after_restart,
            _ if fault.is_disk_error() => coverage.syncs_failed + coverage.writes_refused > 0,
            SiteFault::UnsyncedStartup => has_stopped,
            _ => has_stopped && self.visits.iter().any(|visit| is_own(&visit)),
        };
        match has_acted {
            true => self.result_of(fault, self.visits.iter().filter(is_own)),
            false if fault.is_disk_error() && self.run.verdict == Verdict::Pass => Observation::Inapplicable,
            false => Observation::Undecided,
        }
    }

    fn injected_after(self, slot: &Slot, visit: &SiteVisit) -> impl Iterator<Item = &'a InjectedFault> {
        let at = visit.at + slot.trial.delay + TRIGGER_DELAY;
        self.run.applied.iter().filter(move |fault| fault.at == at && fault.acted > 0)
    }

    /// Returns the visit that has triggered the fault of a slot.
    fn trigger_of(self, slot: &Slot) -> Option<&'a SiteVisit> {
        let kind = site_fault(self.scenario, slot.trial.fault, NodeId::at(slot.trial.node))?.kind.name;
        let period = Instant::ZERO + slot.since..slot.until.map_or(Instant::MAX, |until| Instant::ZERO + until);
        let mut visits = self.visits.iter().filter(|visit| period.contains(&visit.at));
        visits.find(|visit| {
            visit.site.name == slot.aim.site && self.injected_after(slot, visit).any(|one| one.kind == kind)
        })
    }

    /// Returns whether a slot's fault has hit the intended program, and no other stop has hidden
    /// it.
    fn is_clean(self, slot: &Slot, visit: &SiteVisit) -> bool {
        let stops = self.injected_after(slot, visit).filter(|fault| ends_processes(fault.kind)).count();
        let own_stops = usize::from(!slot.trial.fault.is_disk_error());
        stops == own_stops && share_group(self.scenario, slot.trial.node, visit.node.index())
    }
}

impl SitePass {
    /// Records the results of a run.
    pub(in crate::hunt) fn record(&mut self, scenario: &Scenario, planned: &SiteRun, ran: TrialRun<'_>) {
        let visits = &ran.diagnosis.site_visits;
        let observed = Observed { scenario, run: ran.run, visits, failure: ran.failure(&self.ignored) };
        match planned {
            SiteRun::Alone(trial) => self.record_alone(*trial, observed),
            SiteRun::Packed(pack) => self.record_pack(pack, observed),
        }
    }

    /// Names the site of the last trial before a failure.
    pub(in crate::hunt) fn describe(
        &self,
        scenario: &Scenario,
        planned: &SiteRun,
        ran: TrialRun<'_>,
    ) -> Option<String> {
        let observed = Observed { scenario, run: ran.run, visits: &ran.diagnosis.site_visits, failure: None };
        let injected: Vec<(Instant, SiteTrial)> = match planned {
            SiteRun::Alone(trial) => vec![(trial.at, *trial)],
            SiteRun::Packed(pack) => {
                pack.slots.iter().filter_map(|slot| Some((observed.trigger_of(slot)?.at, slot.trial))).collect()
            }
        };
        let earlier = || injected.iter().filter(|(at, _)| *at <= ran.end());
        let (_, last) = earlier().max()?;
        let (trial, _) = self.trials.all().iter().find(|(trial, _)| trial.run == *last)?;
        let name = self.names.get(*trial.sites.first()?)?;
        Some(match earlier().count() {
            1 => format!("the crash site `{name}`"),
            count => format!("{count} faults at crash sites, the last at `{name}`"),
        })
    }

    fn trial_mut(&mut self, run: SiteTrial) -> Option<&mut Trial> {
        self.trials.trials_mut().find(|trial| trial.run == run)
    }

    fn record_alone(&mut self, run: SiteTrial, observed: Observed<'_>) {
        let Some(trial) = self.trial_mut(run).cloned() else { return };
        let observation = observed.result_alone(run);
        self.trials.record(&[(&trial, observation)], true);
        if !matches!(observation, Observation::Tolerated(_)) {
            return;
        }
        match trial.aim {
            Some(aim) => self.discover_sites(&[(run, &aim)], observed),
            None if run.fault == SiteFault::None => self.add_second_listing(observed),
            None => {}
        }
    }

    fn record_pack<'a>(&mut self, pack: &'a Pack, observed: Observed<'_>) {
        let triggers: Vec<Option<&SiteVisit>> = pack.slots.iter().map(|slot| observed.trigger_of(slot)).collect();
        let injected = triggers.iter().flatten().count();
        self.packed = (self.packed.0.saturating_add(1), self.packed.1.saturating_add(injected as u32));
        let has_passed = observed.failure.is_none();
        let failed_at =
            if let Verdict::Violation(violation) = &observed.run.verdict { violation.at } else { Instant::MAX };
        let last_before_failure = triggers.iter().flatten().map(|visit| visit.at).filter(|at| *at < failed_at).max();

        let (is_alone, mut results) = (pack.slots.len() == 1, Vec::new());
        for (slot, trigger) in pack.slots.iter().zip(&triggers) {
            let Some(trial) = self.trial_mut(slot.trial) else { continue };
            let is_suspect = !has_passed && !is_alone;
            let observation = match trigger {
                Some(visit) if is_suspect || observed.is_clean(slot, visit) => {
                    observed.result_of(slot.trial.fault, std::iter::once(*visit))
                }
                None if !has_passed && injected > 0 => Observation::Unreached,
                Some(_) | None => Observation::Missed,
            };
            results.push((trial.clone(), observation));
            // The failure has its case already, so most suspects can wait.
            if is_suspect && trigger.is_some_and(|visit| Some(visit.at) != last_before_failure) {
                trial.stage = trial.stage.max(Stage::Plausible);
            }
        }
        self.trials.record(&Vec::from_iter(results.iter().map(|(trial, observation)| (trial, *observation))), is_alone);
        if has_passed {
            let as_injected = |(slot, trigger): (&'a Slot, Option<&SiteVisit>)| {
                trigger.map(|visit| (SiteTrial { at: visit.at, node: visit.node.index(), ..slot.trial }, &slot.aim))
            };
            let injected: Vec<_> = pack.slots.iter().zip(triggers).filter_map(as_injected).collect();
            self.discover_sites(&injected, observed);
        }
    }

    fn knows(&self, name: &str) -> bool {
        let recovery = recovery_name(name);
        self.names.iter().any(|known| known == name || *known == recovery)
    }

    /// Adds the sites of the run with one restart: those of the recovery, and any new ones later.
    fn add_second_listing(&mut self, Observed { scenario, visits, .. }: Observed<'_>) {
        let groups = scenario.peer_groups();
        let since = listing_restart_time(scenario);
        let mut listed = Vec::new();
        for (node, _) in listing_restarts(scenario) {
            let own = || visits.iter().filter(move |visit| visit.at >= since && visit.node == node);
            let first_send = own().find(|visit| is_send(visit)).map_or(Instant::MAX, |send| send.at);
            let recovered = first_send.min(since + LONGEST_RECOVERY);
            listed.extend(own().filter(|visit| visit.at <= recovered || !self.knows(&site_name(&groups, visit))));
        }
        self.add_sites(scenario, &Listing::new(scenario, listed, true), None);
    }

    /// Adds the sites that no earlier run has reached. Each follows the last stop of its node.
    fn discover_sites(&mut self, injected: &[(SiteTrial, &SiteAim)], observed: Observed<'_>) {
        // Shards divide the sites of the second listing by their indexes, which must agree.
        if self.second_listing() == Some(State::Pending) {
            return;
        }
        let Observed { scenario, visits, .. } = observed;
        let groups = scenario.peer_groups();
        let mut seen: Vec<(NodeId, &str)> = Vec::new();
        for visit in visits {
            if seen.contains(&(visit.node, &visit.site.name)) {
                continue;
            }
            seen.push((visit.node, &visit.site.name));
            let own = injected.iter().filter(|(trial, _)| trial.node == visit.node.index() && trial.at < visit.at);
            let Some((trial, aim)) = own.max_by_key(|(trial, _)| trial.at) else { continue };
            // A chain of three stops is left to random runs.
            let is_first_stop =
                !trial.after_restart && !trial.fault.is_disk_error() && !trial.fault.reads_before_loss();
            if is_first_stop && !self.knows(&site_name(&groups, visit)) {
                self.add_sites(scenario, &Listing::new(scenario, vec![visit], true), Some((aim, trial.fault)));
            }
        }
    }
}
