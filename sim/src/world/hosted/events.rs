//! Lets hosted nodes suspend the faults, and prolong a run that would otherwise pass.
//!
//! In this *overtime* there are no faults and no client operations. The history has been checked,
//! so only the hosted nodes can still change the verdict.

use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::check::invariant::InvariantViolation;
use crate::faults::Action;
use crate::faults::trigger::Passing;
use crate::judge::Judge;
use crate::node::hosted::{HostedEvent, Outages, RunEnd, Unfinished};
use crate::result::CleanExit;
use crate::result::table::Finding;
use crate::world::{Core, Event};

/// The interval at which the hosted nodes are polled in overtime. Polling is not an event.
const POLL: Span = Span::secs(1);

impl Core<'_> {
    fn overtime_since(&self) -> Option<Instant> {
        self.hosted.as_ref()?.overtime_since
    }

    fn is_in_overtime(&self) -> bool {
        self.overtime_since().is_some()
    }

    pub(in crate::world) fn allows_faults(&self) -> bool {
        self.hosted.as_ref().is_none_or(|hosted| self.now >= hosted.quiet_until && hosted.overtime_since.is_none())
    }

    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_hosted_event(&mut self, node: NodeId, event: HostedEvent) {
        match event {
            HostedEvent::Completed(..) if self.injector.injected().is_empty() => {}
            HostedEvent::Completed(story, symptom) => {
                self.diagnosis.clean_exits.push(CleanExit { node, at: self.now, story, symptom });
            }
            HostedEvent::Remark(remark) => remark.add_to(&mut self.coverage),
            HostedEvent::Unchecked(unchecked) => {
                let (property, reason) = *unchecked;
                self.judge.get_mut().record(self.plan, Finding::open(property, reason));
            }
            HostedEvent::FaultActed(applied) => self.injector.acted(applied),
            HostedEvent::Wake(other) => self.wake_processes(other),
            HostedEvent::Site(site) => self.on_site(node, site),
            HostedEvent::Entered(function) => self.cover_report(node, function),
            HostedEvent::Elected(leader, epoch) => {
                self.tell_judge(|judge, cluster| judge.on_logged_election(cluster, leader, epoch));
            }
            HostedEvent::Applied(_) | HostedEvent::State(..) if self.plan.denies_consensus() => {}
            HostedEvent::Applied(line) => {
                let is_healed = self.healed_at().is_some();
                self.hosted_mut().indexes.add(node, line.index, is_healed);
                self.tell_judge(|judge, cluster| judge.on_logged_entry(cluster, node, &line));
            }
            HostedEvent::State(index, hash) => {
                self.tell_judge(|judge, cluster| judge.on_logged_state(cluster, node, index, &hash));
            }
            HostedEvent::MemberCommandEnded(failure) => self.on_member_command_ended(node, failure),
            HostedEvent::AfterEnded => self.on_after_ended(),
            HostedEvent::Request { kind, route: (caller, server), phase } => {
                let (from, to) = (self.endpoint(caller), self.endpoint(server));
                self.note_message(|| Passing { phase, from, to, kind, epoch: 0 });
            }
            HostedEvent::StopFaults(span) => {
                let until = self.now + span;
                let hosted = self.hosted_mut();
                hosted.quiet_until = hosted.quiet_until.max(until);
                let temporary = self.injector.in_force().filter(|(_, fault, _)| !fault.permanent);
                let temporary: Vec<usize> = temporary.map(|(applied, ..)| applied).collect();
                for applied in temporary {
                    self.push(self.now, Event::FaultOver { applied });
                }
            }
        }
    }

    /// Tells the hosted nodes which faults are in force. Any running node passes that on to all.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn announce_outages(&self) {
        let Some(nodes) = self.nodes.as_ref().filter(|_| self.hosted.is_some()) else { return };
        let Some(storage) = NodeId::all(self.plan.nodes).find_map(|node| nodes.storage(node)) else { return };
        let mut outages = Outages::default();
        for (applied, fault, action) in self.injector.in_force() {
            match action {
                Action::Crash { nodes, .. } | Action::Stop { nodes, .. } => outages.stopped.extend(nodes),
                Action::Pause { nodes }
                | Action::PauseBetweenEffects { nodes, .. }
                | Action::Processor { nodes, .. } => outages.stalled.extend(nodes),
                Action::Application { nodes, .. } if !fault.demands_recovery(action) => {
                    self.add_application_outages(applied, nodes, &mut outages);
                }
                Action::Disk { nodes, .. } => outages.disks.extend(nodes),
                Action::Links { links, .. } => outages.links.extend(links.iter().filter_map(|link| match *link {
                    (Endpoint::Node(from), Endpoint::Node(to)) => Some((from, to)),
                    _ => None,
                })),
                _ => {}
            }
        }
        storage.set_outages(outages);
    }

    /// Makes the only timer of a hosted node expire now.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn wake_processes(&mut self, node: NodeId) {
        let machine = &mut self.machines[node.index()];
        // The remaining effects would set the timer again.
        machine.awaits_wake = machine.interrupted;
        if machine.up && !machine.interrupted && !machine.timers.is_empty() {
            self.set_timer(node, 0, Span::ZERO);
        }
    }

    /// Handles the end of a run. Returns whether it continues.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn wait_for_hosted_nodes(&mut self) -> bool {
        let Some(unfinished) = self.hosting().and_then(|_| self.unfinished_hosted_node()) else { return false };
        if !self.is_in_overtime() {
            self.report_checking();
            self.tell_judge(Judge::decide);
            self.report_running();
            if !self.judge.get_mut().table().is_passing() {
                return false;
            }
            self.hosted_mut().overtime_since = Some(self.end);
            self.clients_until = self.clients_until.min(self.end);
        }
        match unfinished {
            Unfinished::Waiting => {
                self.advance_after();
                self.end += POLL;
            }
            Unfinished::Inconclusive(why) => self.report(Finding::undecided(why)),
            Unfinished::Violated(invariant, story, symptom) => {
                self.diagnosis.symptom = Some(symptom);
                let violation = InvariantViolation::new(invariant, story);
                self.on_invariant_violation(self.nodes(), None, *violation);
                return false;
            }
        }
        !self.judge.get_mut().is_over()
    }

    fn unfinished_hosted_node(&self) -> Option<Unfinished> {
        // Faults that never end leave nothing to wait for.
        let faults_end = if self.injector.injected().is_empty() { Instant::ZERO } else { self.healed_at()? };
        let bound = self.plan.heal.map_or(Instant::MAX, |heal| heal.at + self.plan.extend_to().unwrap_or(heal.within));
        let poll = |node: NodeId| {
            self.nodes().storage(node)?.unfinished(RunEnd {
                now: self.machines[node.index()].clock.read_monotonic(self.end),
                without_faults: self.end.since(faults_end),
                past_bound: self.end.since(bound),
                overtime: self.end.since(self.overtime_since().unwrap_or(self.end)),
                has_permanent_fault: self.injector.in_force().next().is_some(),
            })
        };
        // One hosted node's timeout must not hide a violation that another is about to show.
        NodeId::all(self.plan.nodes).filter_map(poll).chain(self.unfinished_after()).min_by_key(|unfinished| {
            match unfinished {
                Unfinished::Violated(..) => 0,
                Unfinished::Waiting => 1,
                Unfinished::Inconclusive(_) => 2,
            }
        })
    }
}
