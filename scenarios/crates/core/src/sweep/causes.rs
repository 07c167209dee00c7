//! Counts the failing seeds of one signature by cause.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The most causes that a command distinguishes. Each costs a run, and a log line may never repeat.
pub const MAX_CAUSES: usize = 12;

/// The empty cause stands for all failures without one of their own.
pub(crate) type Causes = BTreeMap<String, CauseCount>;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CauseCount {
    pub seeds: u64,
    /// The number of events and the seed of the shortest run.
    pub shortest: (u64, u64),
}

/// Adds seeds to a cause. The result does not depend on the order of the calls.
pub(crate) fn add(causes: &mut Causes, cause: String, more: CauseCount) {
    let count = causes.entry(cause).or_insert(CauseCount { seeds: 0, ..more });
    *count = CauseCount { seeds: count.seeds.saturating_add(more.seeds), shortest: count.shortest.min(more.shortest) };
    if causes.len() > MAX_CAUSES + usize::from(causes.contains_key(""))
        && let Some((_, last)) = causes.pop_last()
    {
        add(causes, String::new(), last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excess_causes_are_pooled_in_any_order() {
        let count = |seeds: &mut dyn Iterator<Item = u64>| {
            let mut causes = Causes::new();
            for seed in seeds {
                add(&mut causes, format!("{:02}", seed % 20), CauseCount { seeds: 1, shortest: (9, seed) });
            }
            causes
        };
        let causes = count(&mut (0..40));
        assert_eq!((causes.len(), causes[""]), (13, CauseCount { seeds: 16, shortest: (9, 12) }));
        assert_eq!(causes, count(&mut (0..40).rev()));
    }
}
