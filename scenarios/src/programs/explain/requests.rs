//! Turns the decoded requests of a passing run into the sites of faults.

use std::collections::BTreeSet;
use std::sync::Arc;

use shaketable_sim::id::NodeId;

use crate::programs::machine::suite::Observed;
use crate::programs::machine::traffic::RequestLog;
use crate::registry::Diagnosis;
use crate::runtime::requests::{RequestReport, RequestSite};

/// The most sites of one shape among tests that are reported together.
const MAX_SPREAD: usize = 4;

/// Returns the sites of a run. `tests_after` returns how many tests follow a result before the
/// next; each gets about one site of each shape.
pub(super) fn sites(log: &RequestLog, tests_after: &dyn Fn(Option<&str>) -> usize) -> Vec<RequestSite> {
    let mut sites = Vec::new();
    for writes in &log.writes {
        let count = tests_after(writes.after_test.as_deref()).min(MAX_SPREAD).min(writes.numbers.len());
        for index in 0..count {
            let nth = writes.numbers[index * writes.numbers.len() / count];
            sites.push(RequestSite { shape: writes.shape.clone(), after_test: writes.after_test.clone(), nth });
        }
    }
    sites
}

/// Returns every recorded write of a run.
pub(super) fn all_writes(log: &RequestLog) -> Vec<RequestSite> {
    let sites = log.writes.iter().flat_map(|writes| {
        let site = |&nth| RequestSite { shape: writes.shape.clone(), after_test: writes.after_test.clone(), nth };
        writes.numbers.iter().map(site)
    });
    sites.collect()
}

/// Returns the nodes that are likely the user's own: they call other nodes, or serve a web API to
/// the tests. A database only responds, in a protocol of its own.
pub(super) fn applications(log: &RequestLog, nodes: usize) -> BTreeSet<NodeId> {
    let is_web = |protocol: &&str| ["HTTP/1", "HTTP/2", "gRPC"].contains(protocol);
    let application = |((caller, server), protocols): (&(NodeId, NodeId), &BTreeSet<&str>)| {
        if caller.index() < nodes { Some(*caller) } else { protocols.iter().any(is_web).then_some(*server) }
    };
    log.routes.iter().filter_map(application).filter(|node| node.index() < nodes).collect()
}

/// Replaces what a run without a suite has recorded by its report.
pub(in crate::programs) fn report(diagnosis: &mut Diagnosis) {
    if let Some(observed) = Observed::of(diagnosis) {
        let sites = sites(&observed.requests, &|_| 1);
        diagnosis.requests = Some(Arc::new(RequestReport { sites, ..RequestReport::default() }));
    }
}
