//! Turns the decoded requests of a passing run into the sites of faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shaketable_core::runtime::requests::{RequestReport, RequestSite};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::result::Diagnosis;

use crate::machine::suite::Observed;
use crate::machine::traffic::{EXCHANGE, Effect, RequestLog};

/// Returns all writes of a run by test. Within one, each shape has its turn before any has another.
pub(super) fn sites(log: &RequestLog) -> Vec<RequestSite> {
    // Migrations precede the first result, and also write data.
    let is_early_schema = |(site, effect): &(RequestSite, Effect)| *effect == Effect::Schema && is_before_results(site);
    let setup = &log.writes[..log.first_rollback.unwrap_or(log.writes.len())];
    let last_write =
        setup.iter().rposition(|(_, effect)| *effect == Effect::Write).filter(|_| log.first_rollback.is_none());
    let end_of_migrations = setup[..last_write.unwrap_or(setup.len())].iter().rposition(is_early_schema);

    let (mut tests, mut occurrences, mut ranked) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    for (index, (site, effect)) in log.writes.iter().enumerate() {
        let test = *tests.entry(&site.after_test).or_insert(index);
        let occurrence = *occurrences.entry((test, &site.shape, effect)).and_modify(|count| *count += 1).or_insert(0);
        let is_migration = Some(index) <= end_of_migrations || (*effect == Effect::Schema && site.after_test.is_some());
        ranked.insert(
            (test, is_migration, occurrence, *effect == Effect::Doubtful, index),
            RequestSite { is_migration, ..site.clone() },
        );
    }
    ranked.into_values().collect()
}

fn is_before_results(site: &RequestSite) -> bool {
    site.after_test.as_deref() == Some("")
}

/// Returns whether the tests roll their writes back, and only their set-up has committed any.
pub(super) fn only_rolls_back(log: &RequestLog) -> bool {
    let Some(first) = log.first_rollback.or(log.has_open_write.then_some(0)) else { return false };
    let has_migration = log.writes[..first].iter().any(|(_, effect)| *effect == Effect::Schema);
    let may_write = |(site, effect): &(RequestSite, Effect)| *effect == Effect::Write || site.shape.kind == EXCHANGE;
    let mut writes = log.writes.iter().enumerate().filter(|(_, write)| may_write(write));
    writes.all(|(index, (site, _))| has_migration && index < first && is_before_results(site))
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
pub(crate) fn report(diagnosis: &mut Diagnosis) {
    if let Some(observed) = Observed::of(diagnosis) {
        let sites = sites(&observed.requests);
        diagnosis.requests = Some(Arc::new(RequestReport { sites, ..RequestReport::default() }));
    }
}

#[cfg(test)]
mod tests {
    use shaketable_core::runtime::requests::RequestShape;

    use super::*;

    /// Reads one letter for each event: a result (`|`), a rollback (`r`), a change of the schema
    /// (`s`), a doubtful read (`?`), an uncommitted write (`o`), or a write of that kind.
    fn log(events: &str) -> RequestLog {
        let (mut log, mut test) = (RequestLog::default(), String::new());
        for letter in events.chars() {
            let shape = RequestShape { caller: 1, server: 0, kind: letter.to_string(), detail: String::new() };
            let site =
                RequestSite { shape, after_test: Some(test.clone()), nth: 1, is_migration: false, failure: None };
            match letter {
                '|' => test.push('t'),
                'r' => _ = log.first_rollback.get_or_insert(log.writes.len()),
                'o' => log.has_open_write = true,
                's' => log.writes.push((site, Effect::Schema)),
                '?' => log.writes.push((site, Effect::Doubtful)),
                _ => log.writes.push((site, Effect::Write)),
            }
        }
        log
    }

    #[test]
    fn kinds_order_the_writes_of_each_test_and_drop_none() {
        let order = |events| String::from_iter(sites(&log(events)).into_iter().map(|site| site.shape.kind));
        assert_eq!(order("sms?aab|ccd"), "ab?asmscdc");
        assert_eq!(order("saas"), "aass");
    }

    #[test]
    fn only_a_commit_of_a_test_counts_against_its_rollbacks() {
        assert_eq!(["smsmr|r|?s", "srr", "r", "so|o"].map(|events| only_rolls_back(&log(events))), [true; 4]);
        assert_eq!(["sr|a", "s|ar", "sra", "ar", "s", "soa"].map(|events| only_rolls_back(&log(events))), [false; 6]);
    }
}
