//! Divides the work of a guided hunt of programs among its sources, by weighted fair queueing.

use serde::{Deserialize, Serialize};

use super::origin::RunOrigin;

/// One value for each source: patterns, crash sites, lost responses, fresh runs and branches.
pub(super) type PerSource<T> = [T; 5];

/// The cost of each source in the present phase of a hunt.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Shares {
    costs: PerSource<u64>,
    runs: PerSource<u64>,
}

impl Shares {
    pub(super) fn is_empty(&self) -> bool {
        *self == Shares::default()
    }

    pub(super) fn add(&mut self, origin: &RunOrigin, cost: u64) {
        let source = match origin {
            RunOrigin::Patterns(_) => 0,
            RunOrigin::Sites(_) => 1,
            RunOrigin::Requests(_) | RunOrigin::Race(_) => 2,
            RunOrigin::Anew | RunOrigin::Without(_) => 3,
            RunOrigin::Branch(..) => 4,
            RunOrigin::Short(_) | RunOrigin::Listing => return,
        };
        self.costs[source] = self.costs[source].saturating_add(cost);
        self.runs[source] = self.runs[source].saturating_add(1);
    }

    /// Returns the source whose next run would exceed its share the least, after the `planned`
    /// runs. Those are assumed to have the mean cost of their source.
    pub(super) fn next(&self, weights: PerSource<u64>, planned: PerSource<usize>) -> Option<usize> {
        let mean = |source: usize| self.costs[source].checked_div(self.runs[source]);
        let usual = (0..weights.len()).find_map(mean).unwrap_or(1_000);
        let finish = |&source: &usize| {
            let ahead = mean(source).unwrap_or(usual).saturating_mul(planned[source] as u64 + 1);
            self.costs[source].saturating_add(ahead) / weights[source]
        };
        (0..weights.len()).filter(|&source| weights[source] > 0).min_by_key(finish)
    }
}

#[test]
fn sources_share_the_cost_by_their_weights() {
    let mut shares = Shares::default();
    for _ in 0..1_300 {
        match shares.next([3, 0, 0, 1, 0], [0; 5]) {
            Some(0) => shares.add(&RunOrigin::Patterns(Vec::new()), 30_000),
            Some(3) => shares.add(&RunOrigin::Anew, 3_000),
            other => panic!("{other:?} has no weight"),
        }
    }
    assert_eq!(shares.runs, [300, 0, 0, 1_000, 0]);
}
