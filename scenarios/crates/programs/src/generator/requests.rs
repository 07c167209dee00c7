//! The runs that lose the responses to writes, or that send two requests at once.

use shaketable_core::runtime::requests::{LOSE_RESPONSE, RequestSite, SUITE};
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::{ClientId, NodeId};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;

use super::builder::planned;
use super::{may_generate, shorten_heal, without_faults};
use crate::keys::search::enable_review;

/// The names in `[swarm] without` that turn these runs off.
pub(super) const REQUESTS: &str = "requests";
pub(super) const RACES: &str = "races";

pub(crate) fn may_race(scenario: &Scenario) -> bool {
    scenario.has_suite() && scenario.freedom.enables(RACES)
}

pub(crate) fn may_lose_response(scenario: &Scenario, site: &RequestSite) -> bool {
    scenario.freedom.enables(REQUESTS)
        && lost_response(scenario, site).is_some_and(|fault| may_generate(scenario, &fault))
}

pub(crate) fn lost_response(
    scenario: &Scenario,
    RequestSite { shape, after_test, nth, .. }: &RequestSite,
) -> Option<PlannedFault> {
    let server = (shape.server < scenario.plan.nodes).then(|| NodeId::at(shape.server))?;
    let caller = match shape.caller.checked_sub(scenario.plan.nodes) {
        Some(client) => ClientId::at(client).to_string(),
        None => NodeId::at(shape.caller).to_string(),
    };
    let mut fault = planned(LOSE_RESPONSE, &server.to_string(), &[("peer", &caller)])?;
    fault.args.set("request", Value::Text(shape.kind.clone()));
    if *nth > 1 {
        fault.args.set("nth", Value::Count(*nth));
    }
    if let Some(test) = after_test {
        fault.args.set("after-test", Value::Text(test.clone()));
        // A suite takes as long as it needs, whenever the heal is.
        fault.permanent = true;
    }
    Some(fault)
}

/// Returns the run that loses the response at each site. Without sites, it has no faults.
pub(crate) fn request_run(scenario: &Scenario, sites: &[RequestSite]) -> Scenario {
    let mut run = without_faults(scenario);
    run.plan.faults.splice(..0, sites.iter().filter_map(|site| lost_response(scenario, site)));
    if !scenario.has_suite() {
        shorten_heal(&mut run);
    }
    run
}

/// Returns a run of a suite whose failing tests only become candidates. One fault may have
/// affected the test of another.
pub(crate) fn screening_run(scenario: &Scenario, sites: &[RequestSite]) -> Scenario {
    let mut run = request_run(scenario, sites);
    run.plan.disable_properties(&[SUITE.to_owned()]);
    run
}

/// Returns the run of a suite that fails if its test needs a review.
pub(crate) fn review_run(scenario: &Scenario, site: &RequestSite) -> Scenario {
    let mut run = request_run(scenario, std::slice::from_ref(site));
    enable_review(&mut run.config);
    run
}
