//! The runs that lose the responses to writes, or that send two requests at once.

use shaketable_sim::base::id::{ClientId, NodeId};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;

use super::builder::planned;
use crate::runtime::keys::search::{enable_review, test_key};
use crate::runtime::races::RaceTrial;
use crate::runtime::requests::{LOSE_RESPONSE, RequestSite, SUITE, selects_request};
use crate::scenario::Scenario;

/// The names in `[swarm] without` that turn these runs off.
pub(super) const REQUESTS: &str = "requests";
pub(super) const RACES: &str = "races";

impl Scenario {
    pub fn has_suite(&self) -> bool {
        self.protocol.hosted && test_key(&self.config, "suite").is_some()
    }

    /// Returns whether it has a suite and one fault, at a request. The control runs of its verdict
    /// then show that the fault is necessary.
    pub fn is_request_trial(&self) -> bool {
        self.has_suite() && matches!(&self.plan.faults[..], [only] if selects_request(only))
    }

    pub(crate) fn race(&self) -> Option<RaceTrial> {
        self.has_suite().then(|| RaceTrial::of(&self.config)).flatten()
    }

    pub fn may_race(&self) -> bool {
        self.has_suite() && self.freedom.enables(RACES)
    }

    pub fn with_race(self, trial: Option<&RaceTrial>) -> Scenario {
        if self.has_suite() { Scenario { config: RaceTrial::set(trial, &self.config), ..self } } else { self }
    }

    pub fn may_lose_response(&self, site: &RequestSite) -> bool {
        self.freedom.enables(REQUESTS) && self.lost_response(site).is_some_and(|fault| self.may_generate(&fault))
    }

    pub(crate) fn lost_response(
        &self,
        RequestSite { shape, after_test, nth, .. }: &RequestSite,
    ) -> Option<PlannedFault> {
        let server = (shape.server < self.plan.nodes).then(|| NodeId::at(shape.server))?;
        let caller = match shape.caller.checked_sub(self.plan.nodes) {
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
    pub fn request_run(&self, sites: &[RequestSite]) -> Scenario {
        let mut run = self.without_faults();
        run.plan.faults.splice(..0, sites.iter().filter_map(|site| self.lost_response(site)));
        if !self.has_suite() {
            run.shorten_heal();
        }
        run
    }

    /// Returns a run of a suite whose failing tests only become candidates. One fault may have
    /// affected the test of another.
    pub fn screening_run(&self, sites: &[RequestSite]) -> Scenario {
        let mut run = self.request_run(sites);
        run.plan.disable_properties(&[SUITE.to_owned()]);
        run
    }

    /// Returns the run of a suite that fails if its test needs a review.
    pub fn review_run(&self, site: &RequestSite) -> Scenario {
        let mut run = self.request_run(std::slice::from_ref(site));
        enable_review(&mut run.config);
        run
    }
}
