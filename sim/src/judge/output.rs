//! What the judge produces: the table of results, and its requests to the engine.

use super::Cluster;
use crate::base::id::ClientId;
use crate::base::time::Instant;
use crate::check::{Flood, Verdict};
use crate::plan::Plan;
use crate::result::table::{self, Finding, Table};

/// Something that the engine must do. It executes requests in order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Request {
    /// Lets the time pass until this instant, before which there is no event.
    AdvanceTo(Instant),
    /// Makes this the end of the run.
    EndAt(Instant),
    /// Calls [`Judge::on_deadline`](super::Judge::on_deadline) at this time, as an event.
    CheckAt(Instant),
    /// Ends the workload.
    StopClients,
    /// Excludes the pause of the stopped clients from their waits, because they continue.
    ResumeWaits,
    /// Makes the idle clients repeat the requests whose waits are open.
    RepeatRequests,
    /// Makes an idle client send its next request.
    Wake(ClientId),
    /// Makes all idle clients continue their final reads.
    ContinueFinalReads,
    /// Starts the final reads again at this time. The workload resumes until then, unless the
    /// replicas are to converge at rest.
    RepeatFinalReads { start: Instant, at_rest: bool },
    /// Counts that the run continues past its end.
    CountExtension,
}

/// How far a run has come.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Course {
    #[default]
    Running,
    /// A finding has ended it.
    Stopped,
    /// It has reached its end.
    Ended,
}

/// The results so far, and the requests that the engine has not taken yet.
#[derive(Clone, Default)]
pub(super) struct Output {
    table: Table,
    course: Course,
    requests: Vec<Request>,
    /// The lines that the explanation of the run's violation gains.
    pub(super) notes: Vec<String>,
    /// The description of an overload. It explains the other lines, so it precedes them.
    pub(super) overload: Vec<String>,
    /// The messages that overload the cluster, if they explain the violation.
    pub(super) flood: Option<Flood>,
    /// The invariants whose violations the protocol itself blames on a fault, with its explanation.
    pub(super) claims: Vec<(&'static str, String)>,
}

/// Returns whether a finding is about a property that the plan sets aside.
pub(super) fn is_disabled(plan: &Plan, finding: &Finding) -> bool {
    let Finding::Row(row) = finding else { return false };
    !plan.disabled_properties().is_empty() && plan.disables(&row.property.to_string())
}

impl Output {
    pub(super) fn table(&self) -> &Table {
        &self.table
    }

    pub(super) fn into_table(self) -> Table {
        self.table
    }

    #[inline]
    pub(super) fn is_over(&self) -> bool {
        self.course != Course::Running
    }

    /// Returns whether a finding has ended the run before the duration was over.
    pub(super) fn is_cut_short(&self, cluster: &Cluster<'_>) -> bool {
        self.course == Course::Stopped && cluster.now < Instant::ZERO + cluster.plan.duration
    }

    /// Appends the findings whose properties are not disabled.
    pub(super) fn record(&mut self, plan: &Plan, findings: impl IntoIterator<Item = Finding>) {
        for finding in findings {
            if !is_disabled(plan, &finding) {
                self.table.add(finding);
            }
        }
    }

    /// Records a finding that ends the run, unless it is disabled or confined. The rest of the
    /// event that has ended a run is no part of it.
    pub(super) fn report(&mut self, plan: &Plan, finding: Finding) {
        if self.is_over() || is_disabled(plan, &finding) {
            return;
        }
        if !finding.is_confined() {
            self.stop();
        }
        self.table.add(finding);
    }

    /// Ends the run because of a finding.
    pub(super) fn stop(&mut self) {
        self.course = Course::Stopped;
    }

    /// Notes that the run has reached its end.
    pub(super) fn end(&mut self) {
        if self.course == Course::Running {
            self.course = Course::Ended;
        }
    }

    pub(super) fn request(&mut self, request: Request) {
        self.requests.push(request);
    }

    pub(super) fn take_requests(&mut self) -> Vec<Request> {
        std::mem::take(&mut self.requests)
    }

    /// Lets the time pass until the end of the run, and returns the cluster at that time.
    pub(super) fn advance_to_end<'c>(&mut self, cluster: &Cluster<'c>) -> Cluster<'c> {
        self.request(Request::AdvanceTo(cluster.end));
        cluster.at(cluster.end)
    }
}

/// The results of the final checks. A hosted run may repeat these checks after more time, so
/// they enter the table only when it ends.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) findings: Vec<Finding>,
    pub(super) notes: Vec<String>,
    /// Whether the run has missed a milestone that it needs.
    pub(super) has_missed_requirement: bool,
}

impl Draft {
    /// Appends the findings whose properties are not disabled.
    pub(super) fn add(&mut self, plan: &Plan, findings: impl IntoIterator<Item = Finding>) {
        self.findings.extend(findings.into_iter().filter(|finding| !is_disabled(plan, finding)));
    }

    /// Returns the verdict that the run would have with these results, apart from its confined
    /// failures. It decides which further checks are meaningful.
    pub(super) fn verdict(&self, table: &Table) -> Verdict {
        table::verdict(table.findings().iter().chain(&self.findings).filter(|finding| !finding.is_confined()))
    }
}
