//! The order of the sources in the turns of a guided hunt of programs.

use shaketable_commands::search::hunt::{Lane, TURN};
use shaketable_core::runtime::Driver;
use shaketable_core::scenario::Scenario;

use super::{BLOCK, Branches, Fresh, Listing, Patterns, Races, Requests, Short, Source, Sources, Trials};
use crate::generator::{has_services, states_faults};
use crate::hunt::archive::SIBLINGS;
use crate::hunt::origin::RunOrigin;
use crate::hunt::shares::PerSource;

/// A turn is planned without its own results, so the first ones are short.
const SHORTEST_TURN: u64 = 8;

/// The most runs with urgent trials at the start of a hunt.
const URGENT_RUNS: usize = 3;

/// Each source with the number of runs that it adds at a time. Branches share a snapshot.
const SOURCES: PerSource<(&dyn Source, usize)> =
    [(&Patterns, 1), (&Trials::All, 1), (&Requests, 1), (&Fresh, 1), (&Branches, BLOCK)];

/// Estimates the length of the turns that have this many runs of the list.
pub(in crate::hunt) fn list_runs(list: u64) -> u64 {
    list.saturating_add(list / 2)
}

/// Returns the shares of the [`SOURCES`]. Most crash sites of services are in a database, instead
/// of in the application.
fn weights(scenario: &Scenario, is_first_pass: bool) -> PerSource<u64> {
    match (has_services(scenario), is_first_pass) {
        (true, true) => [12, 0, 4, 0, 0],
        (true, false) => [24, 4, 4, 6, 1],
        (false, true) => [12, 8, 0, 0, 0],
        (false, false) => [10, 12, 0, 7, 1],
    }
}

impl Sources<'_> {
    pub(super) fn plan_guided(&self, lane: &Lane, turn: &mut Vec<RunOrigin>) {
        match &self.plans.short {
            None => self.plan_full(lane, turn),
            Some(short) if short.are_due() => Short.extend(self, lane, turn, TURN as usize),
            Some(short) if !short.is_listed => Listing.extend(self, lane, turn, 1),
            Some(short) => {
                self.plan_full(lane, turn);
                // A whole turn would keep the short runs waiting for minutes.
                turn.truncate(URGENT_RUNS.max(usize::try_from(short.full.runs / 2).unwrap_or(usize::MAX)));
            }
        }
    }

    fn plan_full(&self, lane: &Lane, turn: &mut Vec<RunOrigin>) {
        let has_list = self.plans.patterns.pending(self.shard).next().is_some()
            || self.plans.sites.has_pending(self.shard)
            || self.plans.requests.has_pending(self.shard);
        if self.hunted.has_suite() {
            self.plan_suite(lane, turn);
        } else if has_list {
            self.plan_list(lane, turn);
        } else {
            self.plan_random(lane, turn);
        }
    }

    /// Returns whether a kind of short fault is still untried.
    pub(in crate::hunt) fn is_first_pass(&self, lane: &Lane) -> bool {
        self.plans.patterns.is_first_pass(self.shard, &lane.classes.failing())
    }

    fn plan_list(&self, lane: &Lane, turn: &mut Vec<RunOrigin>) {
        let runs = self.plans.short.as_ref().map_or(lane.runs, |short| short.full.runs);
        let (is_new, is_first_pass) = (runs < URGENT_RUNS as u64, self.is_first_pass(lane));
        // A hunt must soon find what a sweep of the file finds.
        Fresh.extend(self, lane, turn, if is_new && states_faults(self.hunted) { BLOCK } else { 0 });
        if is_new && !has_services(self.hunted) {
            Trials::Urgent.extend(self, lane, turn, URGENT_RUNS - runs as usize);
        }
        Requests.extend(self, lane, turn, self.plans.requests.unconfirmed());

        let (mut weights, mut planned) = (weights(self.hunted, is_first_pass), PerSource::default());
        let length = turn.len() + (runs / 2).clamp(SHORTEST_TURN, TURN) as usize;
        while let Some(index) = self.plans.shares.next(weights, planned).filter(|_| turn.len() < length) {
            let ((source, count), before) = (SOURCES[index], turn.len());
            source.extend(self, lane, turn, count);
            planned[index] += turn.len() - before;
            match turn.len() == before {
                // The first pass ends with its patterns.
                true if is_first_pass && index == 0 => return,
                true => weights[index] = 0,
                false => {}
            }
        }
    }

    /// Branches get a larger share where they are cheap.
    fn plan_random(&self, lane: &Lane, turn: &mut Vec<RunOrigin>) {
        let blocks = match self.hunted.runtime.driver() {
            _ if has_services(self.hunted) => 8,
            // Every run must wait for the end of the commands, however early its last fault is.
            Driver::Commands(_) => 6,
            Driver::Clients | Driver::Programs => 3,
        };
        Fresh.extend(self, lane, turn, blocks * BLOCK);
        Branches.extend(self, lane, turn, SIBLINGS as usize);
    }

    /// The runs of a suite cannot branch, and it has no crash sites. If it tests no application,
    /// its hunt ends with its requests.
    fn plan_suite(&self, lane: &Lane, turn: &mut Vec<RunOrigin>) {
        if self.plans.races.pending(self.shard).next().is_some() {
            // Most applications never retry, so they have more races than bugs with lost responses.
            Races.extend(self, lane, turn, if self.plans.requests.unconfirmed() == 0 { 4 * BLOCK } else { 0 });
            let others = turn.len().div_ceil(2 * BLOCK).max(1);
            let has_tried_pairs =
                self.plans.races.pending(self.shard).next().is_some_and(|next| self.plans.races.has_tried(next));
            Patterns.extend(self, lane, turn, usize::from(has_tried_pairs && turn.len() >= BLOCK));
            return Requests.extend(self, lane, turn, others);
        }
        if self.plans.requests.has_pending(self.shard) {
            // The requests end the turn, so that their suspects are confirmed before any pattern.
            let may_wait = self.plans.requests.has_begun() && self.plans.requests.unconfirmed() == 0;
            Patterns.extend(self, lane, turn, if may_wait { BLOCK } else { 0 });
            return Requests.extend(self, lane, turn, BLOCK);
        }
        Patterns.extend(self, lane, turn, 2 * BLOCK);
        let has_random_runs = !self.ends_with_lists && (!self.plans.patterns.is_empty() || states_faults(self.hunted));
        if has_random_runs && !self.is_first_pass(lane) {
            let count = if turn.is_empty() { 4 * BLOCK } else { BLOCK };
            Fresh.extend(self, lane, turn, count);
        }
    }
}
