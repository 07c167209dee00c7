//! The conclusion of a run: the results of the checks that have followed it, and their excuses.

use std::collections::BTreeSet;

use super::excuses::{self, Excuse};
use super::{Checks, Cluster, Judge, convergence, hosted, invariants, rules};
use crate::base::id::{Endpoint, NodeId};
use crate::check::{CheckKind, PropertyId, Verdict, Violation};
use crate::plan::Plan;
use crate::result::remark::Remark;
use crate::result::table::Finding;

impl Judge {
    /// Runs the final checks, unless they have run. Then records the results of the checks that
    /// have followed the run. Returns whether the run has missed a milestone that it needs.
    pub(crate) fn conclude(&mut self, cluster: &Cluster<'_>) -> bool {
        self.decide(cluster);
        let Checks { elections, logged, leases, recovery, convergence, .. } = &self.checks;
        let mut results = Vec::new();
        if !self.output.is_cut_short(cluster) {
            let own = cluster.declared().invariants();
            results.extend(elections.result(cluster));
            results.extend(rules::results(cluster, elections.has_leaders()));
            results.extend(logged.results());
            // An invariant of the protocol may have the name of a rule.
            results.retain(|finding| !own.iter().any(|it| finding.is_about(&PropertyId::invariant(it.name))));
            results.extend(invariants::results(cluster, &own));
            results.extend(leases.as_ref().map(|leases| leases.result(cluster)));
            results.push(Finding::held(PropertyId::whole(CheckKind::Panic)));
        }
        if let Some(recovery) = recovery.as_ref().filter(|_| self.ending.is_complete()) {
            results.extend(recovery.results(cluster));
            results.extend(self.checks.collapse.result());
            results.extend(convergence.results(cluster, &recovery.scope));
        }
        if cluster.plan.heal.is_none() {
            results.extend(convergence::results_without_heal(cluster));
        }
        self.output.record(cluster.plan, results);
        if matches!(self.table().verdict(), Verdict::Violation(violation) if violation.class.is_about_time()) {
            self.output.overload = self.checks.collapse.describe(cluster);
            self.output.flood = self.output.flood.take().or(self.checks.collapse.flood());
        }
        self.ending.has_missed_requirement()
    }

    /// Checks the sequence of a run that has no other violation.
    pub(crate) fn check_sequence(&mut self, cluster: &Cluster<'_>) {
        if let Some(sequence) = self.checks.sequence.take().filter(|_| self.table().is_passing()) {
            self.output.record(cluster.plan, [sequence.result(cluster)]);
        }
    }

    /// A panic has ended the run, or its final checks.
    pub(crate) fn on_panic(&mut self, plan: &Plan, violation: Violation) {
        self.output.stop();
        self.output.record(plan, [Finding::broken(violation)]);
    }

    /// Returns each finding that a fault may explain, by its index in the table. Beyond the
    /// assumptions nothing is excused, and the violation only names that fault.
    pub(crate) fn excuses(&mut self, cluster: &Cluster<'_>) -> Vec<(usize, Excuse)> {
        let scope = self.checks.recovery.as_ref().map(|recovery| &recovery.scope);
        let mut found = Vec::new();
        for (index, finding) in self.output.table().findings().iter().enumerate() {
            found.extend(excuses::find(cluster, scope, &self.output.claims, finding).map(|excuse| (index, excuse)));
        }
        if cluster.plan.checks_beyond_assumptions() {
            for (index, excuse) in found.extract_if(.., |(_, excuse)| !excuse.only_explains) {
                if self.table().deciding() == Some(index) {
                    self.output.notes.push(format!("outside the fault model: {}", excuse.why));
                }
            }
        }
        found
    }

    /// Returns the observations of the checks that are no results.
    pub(crate) fn remarks(&self, cluster: &Cluster<'_>) -> Vec<Remark> {
        let of_rules = cluster.declarations.and_then(|nodes| nodes.rules()?.remark());
        let mut remarks = self.checks.elections.remarks(cluster, self.table().is_passing());
        remarks.extend(of_rules);
        remarks
    }

    /// Returns the nodes that a command on this machine can expect to have recovered, apart from
    /// the `changing` members. The others count as skipped. `None` before the heal.
    pub(crate) fn select_nodes_for(
        &mut self,
        cluster: &Cluster<'_>,
        asker: Endpoint,
        changing: &BTreeSet<NodeId>,
    ) -> Option<BTreeSet<NodeId>> {
        Some(hosted::select_nodes(cluster, &mut self.checks.recovery.as_mut()?.scope, asker, changing))
    }
}
