//! Lowers thresholds in the protocol's configuration. Some failures need, for example, as many
//! operations as there are entries before a snapshot.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::param::Value;

use super::Shrinker;
use super::coarse_cuts::planned;
use super::edit::changed;
use super::effort::FEW;
use super::lists::{faults, is_readable, operations};

/// Lowers each number in the protocol's configuration, if that leaves fewer faults and operations.
/// Otherwise keeps it, because the usual number is more informative.
pub(super) fn all(shrinker: &mut Shrinker<'_>) {
    for param in shrinker.scenario().protocol.params {
        lower(shrinker, param.name);
    }
}

pub(super) fn lower(shrinker: &mut Shrinker<'_>, name: &'static str) {
    let Some(&Value::Count(count)) = shrinker.scenario().config.get(name) else { return };
    let mut smaller: Vec<u64> =
        [1, 2, 4, count / 2].into_iter().filter(|&smaller| (1..count).contains(&smaller)).collect();
    smaller.compact_sort();
    smaller.dedup();
    for value in smaller {
        if is_readable(shrinker.scenario()) || shrinker.is_over() {
            return;
        }
        let (before, kept) = (planned(shrinker.scenario()), shrinker.kept);
        let change = changed(shrinker.scenario(), |scenario| scenario.config.set(name, Value::Count(value)));
        shrinker.on_trial(
            |shrinker| {
                if shrinker.try_one(change, FEW) {
                    operations(shrinker);
                    faults(shrinker);
                }
            },
            |left| planned(&left.scenario) < before,
        );
        if shrinker.kept > kept {
            break;
        }
    }
}
