//! Continues a run from one of its events, with other randomness.

use shaketable_sim::base::rng::Seed;
use shaketable_sim::plan::Fork;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Checkpoint, Run};

use super::Runner;
use crate::execution::run_once::Subject;
use crate::runtime::executions::Purpose;
use crate::runtime::{Cancelled, RunCost};

/// Continues a run, with all later randomness drawn from this seed.
pub(crate) type Continuation<'a> = &'a dyn Fn(Seed) -> Result<Run<AnyService>, Cancelled>;

impl Runner<'_> {
    /// Runs a seed until this many events have happened. Then calls `then` with that checkpoint.
    pub fn fork(
        self,
        subject: Subject<'_>,
        seed: Seed,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_>),
    ) -> Result<(), Cancelled> {
        let drawn = subject.scenario.drawn(seed);
        let subject = Subject { scenario: &drawn, ..subject };
        if drawn.runtime.cost() == RunCost::Milliseconds {
            subject.fork_drawn(seed, events, &mut |moment, rest| {
                then(moment, &|other| if self.is_over() { Err(Cancelled) } else { Ok(rest(Some(other))) });
            });
            return Ok(());
        }

        let moment = self.supervise(subject, drawn.runtime.has_snapshots(), move |subject| {
            let Subject { scenario, .. } = subject;
            scenario.runtime.checkpoint(scenario.protocol, &scenario.setting(subject.bug(), seed), events)
        })?;
        Purpose::Fork.count(1);
        // Processes cannot be copied, so each continuation is a whole run.
        then(moment, &|other| {
            let mut scenario = subject.scenario.clone();
            scenario.plan.fork = Some(Fork { events, seed: other });
            self.outcome(Subject { scenario: &scenario, ..subject }, seed, Purpose::Fork)
        });
        Ok(())
    }
}
