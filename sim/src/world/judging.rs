//! Connects the engine with the [judge](crate::judge): shows it the cluster, tells it of findings,
//! and executes its requests.

use std::sync::Arc;

use super::nodes::Nodes;
use super::{Core, Event};
use crate::base::digest::digest_of;
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Instant;
use crate::check::invariant::InvariantViolation;
use crate::check::{Abort, Indecision, PropertyId, Verdict};
use crate::facts::VoterSet;
use crate::faults::InjectedFault;
use crate::judge::membership::VotersOfKeys;
use crate::judge::{ClientState, Cluster, Declarations, HostedNodes, InForce, Judge, NodeState, Request, State};
use crate::machine::clock::Clock;
use crate::machine::queue::{Due, Rank};
use crate::param::target::NodeView;
use crate::result::figures::{Ending, check_bounds};
use crate::result::omissions::count_generated_faults;
use crate::result::properties::{MAX_PROPERTIES, PropertyEvent, PropertyState};
use crate::result::table::Finding;
use crate::result::{Diagnosis, Run};
use crate::spec::Spec;

impl State for Core<'_> {
    fn node(&self, node: NodeId) -> NodeState {
        self.machines[node.index()].state()
    }

    fn client(&self, client: ClientId) -> ClientState {
        self.clients[client.index()].state()
    }

    fn targets(&self) -> Vec<NodeView> {
        self.view()
    }

    fn faults(&self) -> &[InjectedFault] {
        self.injector.injected()
    }

    fn faults_in_force(&self) -> Vec<InForce<'_>> {
        self.injector.in_force().collect()
    }

    fn unread_damage(&self, node: NodeId) -> Vec<usize> {
        self.machines[node.index()].disk.unread_damage().iter().map(|damage| damage.fault).collect()
    }

    fn forgotten_voters(&self, node: NodeId) -> (u64, &[VoterSet]) {
        let (decided, sets) = &self.machines[node.index()].knew_voters;
        (*decided, sets)
    }

    fn own_clock(&self, node: NodeId) -> Clock {
        let machine = &self.machines[node.index()];
        Clock::new(machine.own_offset, machine.own_drift)
    }

    fn settled_voters(&self) -> Option<&VotersOfKeys> {
        self.settled_voters.as_ref()
    }

    fn requested_members(&self) -> Option<&[NodeId]> {
        self.incomplete_request()
    }

    fn has_measured_requests(&self) -> bool {
        self.waits.has_pending_requests()
    }

    fn unserved_clients(&self) -> Vec<ClientId> {
        self.waits.unserved_clients().collect()
    }

    fn set_checking(&self, is_checking: bool) {
        if is_checking { self.report_checking() } else { self.report_running() }
    }
}

impl Core<'_> {
    /// Returns what the judge can see. Within [`Core::with_nodes`], that omits the declarations.
    #[inline(never)]
    pub(super) fn cluster(&self) -> Cluster<'_> {
        Cluster {
            plan: self.plan,
            traits: &self.traits,
            model: self.model,
            kinds: self.kinds,
            now: self.now,
            heal: self.injector.heal,
            end: self.end,
            clients_until: self.clients_until,
            coverage: &self.coverage,
            network: &self.network,
            fault_log: &self.injector.log,
            state: self,
            history: &*self.operations,
            declarations: self.nodes.as_deref().map(|nodes| nodes as &dyn Declarations),
            hosted: self.hosted.as_deref().map(|hosted| hosted as &dyn HostedNodes),
        }
    }

    /// Does the same with the nodes that have been taken from the core.
    pub(super) fn cluster_of<'c>(&'c self, nodes: &'c dyn Nodes) -> Cluster<'c> {
        Cluster { declarations: Some(nodes), ..self.cluster() }
    }

    /// Lends the cluster to the judge.
    #[inline]
    pub(super) fn tell_judge<R>(&self, tell: impl FnOnce(&mut Judge, &Cluster<'_>) -> R) -> R {
        tell(&mut self.judge.borrow_mut(), &self.cluster())
    }

    #[inline]
    pub(super) fn healed_at(&self) -> Option<Instant> {
        self.judge.borrow().healed_at()
    }

    pub(super) fn execute_requests(&mut self) {
        for request in self.judge.get_mut().take_requests() {
            match request {
                Request::AdvanceTo(at) => self.now = at,
                Request::EndAt(end) => self.set_end(end),
                Request::CheckAt(at) => _ = self.queue.push(Due { at, rank: Rank::DEADLINE }, Event::Deadline),
                Request::StopClients => self.clients_until = self.clients_until.min(self.now),
                Request::ResumeWaits => self.waits.resume(self.now),
                Request::RepeatRequests => self.wake_waiting_clients(),
                Request::Wake(client) => self.wake_at(client, self.now),
                Request::ContinueFinalReads => self.wake_idle_clients(self.now),
                Request::RepeatFinalReads { start, at_rest } => self.repeat_final_reads(start, at_rest),
                Request::CountExtension => *self.coverage.recovery_extensions.get_or_insert(0) += 1,
            }
        }
    }

    pub(super) fn set_end(&mut self, end: Instant) {
        self.end = end;
        self.horizon = self.judge.get_mut().next_check().map_or(end, |at| at.max(self.now).min(end));
    }

    /// Makes the event loop stop for a deadline of the judge.
    #[inline]
    pub(super) fn limit_horizon(&mut self, deadline: Instant) {
        self.horizon = self.horizon.min(deadline.max(self.now));
    }

    /// Handles the instant of a deadline or of the end. Returns whether the run continues.
    #[cold]
    #[inline(never)]
    pub(super) fn on_horizon(&mut self) -> bool {
        if self.horizon == self.end && self.end >= Instant::ZERO + self.plan.duration {
            self.close_figures(self.end);
        }
        let mut continues = self.tell_judge(|judge, cluster| judge.on_horizon(cluster, self.horizon));
        self.execute_requests();
        if !continues && !self.judge.get_mut().is_over() {
            continues = self.wait_for_hosted_nodes();
        }
        if !continues {
            self.judge.get_mut().end();
        }
        self.set_end(self.end);
        continues
    }

    #[cold]
    #[inline(never)]
    pub(super) fn on_deadline(&mut self) {
        if self.tell_judge(|judge, cluster| judge.is_deadline(cluster)) {
            self.mark(12, 0, 0);
            self.tell_judge(Judge::on_deadline);
        }
    }

    /// Ends the run with a finding, unless it is over.
    pub(super) fn report(&mut self, finding: Finding) {
        self.judge.get_mut().report(self.plan, finding);
    }

    pub(super) fn abort(&mut self, reason: Abort, why: String) {
        self.report(Finding::Undecided(Indecision { why, abort: Some(reason) }));
    }

    pub(super) fn fail(&self, property: PropertyId, story: Vec<String>) {
        self.tell_judge(|judge, cluster| judge.fail(cluster, property, story));
    }

    #[cold]
    #[inline(never)]
    pub(super) fn on_invariant_violation(&self, nodes: &dyn Nodes, node: Option<NodeId>, found: InvariantViolation) {
        self.judge.borrow_mut().on_invariant_violation(&self.cluster_of(nodes), node, found);
    }

    /// Turns a hosted node's report about a property into a violation or a milestone.
    #[inline(never)]
    pub(super) fn on_property(&mut self, machine: NodeId, event: &PropertyEvent) {
        let name = event.name();
        if let PropertyState::Guidance(class) = event.state {
            return self.cover_report(machine, digest_of(&(name, class)));
        }
        self.mark_with(27, machine.index(), 1, event);
        let hits = self.coverage.record_property(event);
        if self.coverage.property_counts.len() > MAX_PROPERTIES {
            let why = format!("its nodes report more than {MAX_PROPERTIES} properties; use constant ids");
            return self.abort(Abort::CannotSimulate, format!("{} this scenario: {why}", Abort::CannotSimulate));
        }
        match &event.state {
            PropertyState::Declared | PropertyState::Guidance(_) => {}
            PropertyState::Satisfied => {
                self.diagnosis.evaluations.retain(|(other, _)| *other != machine);
                self.diagnosis.evaluations.push((machine, self.now));
                self.cover_report(machine, digest_of(&name));
                self.note_property(machine, name);
                if event.is_goal() && hits.is_power_of_two() {
                    self.note_property(machine, PropertyEvent::ANY_GOAL);
                }
                self.note_effect(|| format!("reached {name}"));
            }
            PropertyState::Violated(story) => {
                if self.plan.disables(name) {
                    return self.note_effect(|| format!("violated {name}, which is disabled"));
                }
                self.note_effect(|| format!("violated {name}"));
                let property = PropertyId::parse(name).expect("a property belongs to a known check");
                self.fail(property, story.lines().map(str::to_owned).collect());
            }
        }
    }

    /// Checks the sequence and the bounds in `[expect]`.
    fn check_expectations<S: Spec>(&mut self) {
        self.tell_judge(|judge, cluster| {
            judge.on_events(cluster, &self.injector.happened);
            judge.check_sequence(cluster);
        });
        // A stalled cluster may have its last event long before the end.
        let has_passed = self.judge.get_mut().table().is_passing();
        let end = if has_passed { self.now.max(Instant::ZERO + self.plan.duration) } else { self.now };
        let Some(mut figures) = self.take_figures::<S>(end) else { return };
        let verdict = self.judge.get_mut().table().verdict();
        // Without a quorum, no figure would have improved any more.
        let has_lost_quorum = matches!(verdict, Verdict::AssumptionExceeded(_));
        if !has_passed && !has_lost_quorum {
            let is_cut_short = self.tell_judge(|judge, cluster| judge.is_cut_short(cluster));
            figures.set_ending(if is_cut_short { Ending::CutShort } else { Ending::Failed });
        }
        if verdict.abort().is_none() {
            for finding in check_bounds(self.plan, &figures, &self.waits, self.now) {
                self.judge.get_mut().record(self.plan, finding);
            }
        }
        self.diagnosis.figures = Some(Arc::new(figures));
    }

    /// Completes the coverage. Returns the injected faults, of which the `lost` ones do not count
    /// as effective.
    fn count_faults(&mut self, lost: &[usize]) -> Vec<InjectedFault> {
        self.count_unanswered();
        NodeId::all(self.plan.nodes).for_each(|node| self.update_storage(node));
        let declared = self.model.map_or(&[][..], |model| model.messages);
        let is_known = |kind: &str| declared.contains(&kind) || self.network.has_sent(kind);
        self.coverage.never_struck = self.injector.never_struck(self.plan, &is_known);
        self.count_ignored_commands(lost);
        self.injector.report_missed_nodes(self.plan, &mut self.coverage);
        count_generated_faults(&self.plan.faults, &mut self.coverage);
        let applied = self.injector.take_applied();
        self.coverage.faults = applied.len() as u64;
        for (index, fault) in applied.iter().enumerate() {
            let acted = u64::from(fault.acted > 0 && !lost.contains(&index));
            self.coverage.faults_acted += acted;
            let kind = self.coverage.kinds.entry(fault.kind.into()).or_default();
            kind.struck += 1;
            kind.acted += acted;
        }
        applied
    }

    /// Returns the run, whose broken rows a control run may still excuse.
    #[inline(never)]
    pub(super) fn finish<S: Spec>(mut self) -> Run<S> {
        self.check_expectations::<S>();
        let verdict = self.explained_verdict();
        for remark in self.tell_judge(|judge, cluster| judge.remarks(cluster)) {
            remark.add_to(&mut self.coverage);
        }
        let mut lost = Vec::new();
        if self.judge.get_mut().table().is_passing() {
            self.count_nodes_without_requests();
            self.note_idle_targets();
            lost = self.lost_reconfigurations();
        }
        let applied = self.count_faults(&lost);
        self.diagnosis.is_saturated = self.judge.get_mut().is_saturated();
        Run {
            history: self.take_history(),
            seed: self.run_seed,
            verdict,
            table: self.judge.into_inner().into_table(),
            digest: self.digest.value(),
            checkpoints: self.checkpoints.into_vec(),
            end: self.now,
            applied,
            messages: self.network.sent(),
            states: self.states.map_or_default(|states| states.into_digests()),
            coverage: self.coverage,
            diagnosis: Diagnosis { waits: Some(Arc::new(self.waits)), heal: self.injector.heal, ..self.diagnosis },
        }
    }
}
