//! Branches: runs that repeat an earlier one until a rare state, and then continue differently.

use std::borrow::Cow;

use shaketable_commands::search::hunt::Lane;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;

use super::{Counted, Source, Sources};
use crate::generator::BRANCHES;
use crate::generator::branches::{branch_window, branched};
use crate::hunt::archive::Lineage;
use crate::hunt::origin::RunOrigin;

pub(super) struct Branches;

impl Source for Branches {
    /// All branches of a turn begin at one moment, so that they share its snapshot.
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        let rng = &mut Seed(sources.base).stream(format_args!("branch point {}", sources.place(lane, 0)));
        let Some(moment) = sources.plans.archive.pick(rng).filter(|_| sources.hunted.freedom.enables(BRANCHES)) else {
            return;
        };
        for _ in 0..count {
            let mut lineage = moment.run.clone();
            lineage.branches.push((moment.point, sources.place(lane, turn.len())));
            turn.push(RunOrigin::Branch(moment.state, lineage));
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let RunOrigin::Branch(_, lineage) = origin else { unreachable!("the origin selects the source") };
        let (root, seed) = super::of(&RunOrigin::Anew).make(sources, lineage.root, &RunOrigin::Anew);
        let mut scenario = root.into_owned();
        for &(point, place) in &lineage.branches {
            scenario = branched(sources.template(), scenario, point, sources.seed(place).0);
        }
        (Cow::Owned(scenario), seed)
    }

    fn learn(&self, sources: &mut Sources<'_>, _: &mut Lane, counted: &Counted<'_>) {
        let RunOrigin::Branch(state, lineage) = counted.origin else { unreachable!("the origin selects the source") };
        let has_progressed = archive_states(sources, counted, lineage);
        sources.plans.archive.count_try(*state, has_progressed);
    }
}

/// Adds the states that a run has reached before its heal. Returns whether any is new.
pub(super) fn archive_states(sources: &mut Sources<'_>, counted: &Counted<'_>, lineage: &Lineage) -> bool {
    let sightings = &counted.diagnosis.sightings;
    // The branches of a failing run would mostly repeat its failure.
    if sightings.is_empty() || matches!(counted.run.verdict, Verdict::Violation(_)) {
        return false;
    }
    let window = branch_window(sources.hunted, counted.scenario).as_nanos();
    let before_heal = sightings.partition_point(|seen| seen.at.as_nanos() < window);
    sources.plans.archive.learn(counted.place, lineage, &sightings[..before_heal])
}
