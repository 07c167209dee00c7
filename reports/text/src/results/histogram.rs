//! A histogram of bounded size, whose sum does not depend on the order of its parts.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Counts of integers. A percentile is less than 1 % above the exact one, and never below it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Histogram {
    /// The upper bound and the count of each bucket in use, in ascending order.
    buckets: Vec<(u64, u64)>,
    pub(crate) sum: u64,
    pub(crate) max: u64,
}

/// Returns the upper bound of a value's bucket. There are 350 for each power of ten. They are
/// decimal, so that a round duration is reported exactly.
fn bucket(value: u64) -> u64 {
    let unit = 10_u64.pow(value.max(100).ilog10() - 2);
    let step = match value / unit {
        ..200 => unit,
        200..500 => 2 * unit,
        _ => 5 * unit,
    };
    value.div_ceil(step).saturating_mul(step)
}

impl Histogram {
    pub(crate) fn of(mut values: Vec<u64>) -> Histogram {
        values.sort_unstable();
        Histogram::of_sorted(values.into_iter().map(|value| (value, 1)))
    }

    /// Takes values in ascending order, each with the number of its occurrences.
    pub(crate) fn of_sorted(values: impl Iterator<Item = (u64, u64)>) -> Histogram {
        let mut histogram = Histogram::default();
        for (value, times) in values {
            match histogram.buckets.last_mut() {
                Some((bound, count)) if value <= *bound => *count += times,
                _ => histogram.buckets.push((bucket(value), times)),
            }
            (histogram.sum, histogram.max) = (histogram.sum.saturating_add(value.saturating_mul(times)), value);
        }
        histogram
    }

    pub(crate) fn add(&mut self, other: &Histogram) {
        for &(bound, count) in &other.buckets {
            match self.buckets.binary_search_by_key(&bound, |bucket| bucket.0) {
                Ok(index) => self.buckets[index].1 = self.buckets[index].1.saturating_add(count),
                Err(index) => self.buckets.insert(index, (bound, count)),
            }
        }
        (self.sum, self.max) = (self.sum.saturating_add(other.sum), self.max.max(other.max));
    }

    /// Returns each bound with the number of values up to it.
    pub fn cumulative(&self) -> impl Iterator<Item = (u64, u64)> {
        self.buckets.iter().scan(0_u64, |total, &(bound, count)| {
            *total = total.saturating_add(count);
            Some((bound.min(self.max), *total))
        })
    }

    pub fn count(&self) -> u64 {
        self.cumulative().last().map_or(0, |(_, total)| total)
    }

    /// Returns a percentile by the nearest rank, unless there is no value.
    pub fn percentile(&self, percent: u64) -> Option<u64> {
        self.quantile(percent * 10_000)
    }

    /// Returns the same for a share of the values, in parts per million.
    pub(crate) fn quantile(&self, ppm: u64) -> Option<u64> {
        let rank = (u128::from(self.count()) * u128::from(ppm)).div_ceil(1_000_000) as u64;
        self.cumulative().find(|(_, total)| *total >= rank).map(|(bound, _)| bound)
    }

    /// Returns the range of the middle 80 %, if there are several values.
    pub(crate) fn middle(&self) -> Option<(u64, u64)> {
        self.percentile(10).zip(self.percentile(90)).filter(|_| self.count() > 1)
    }

    pub(crate) fn json(&self) -> Value {
        let Some(mean) = self.sum.checked_div(self.count()) else { return Value::Null };
        let mut json = json!({ "count": self.count(), "mean": mean });
        for (name, percent) in [("p10", 10), ("p50", 50), ("p90", 90), ("p99", 99), ("max", 100)] {
            json[name] = self.percentile(percent).into();
        }
        json
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_within_one_percent_however_the_values_are_divided() {
        let values = Vec::from_iter((0..10_000_u64).map(|number| number.pow(3)));
        let mut sum = Histogram::default();
        values.rchunks(777).for_each(|part| sum.add(&Histogram::of(part.to_vec())));
        assert_eq!(sum, Histogram::of(values.clone()));
        for percent in 1..=100 {
            let exact = values[percent * 100 - 1];
            assert!((exact..=exact + exact / 100).contains(&sum.percentile(percent as u64).unwrap()), "{percent}");
        }
        assert_eq!(Histogram::of(vec![u64::MAX]).percentile(50), Some(u64::MAX));
    }

    #[test]
    fn the_size_depends_only_on_the_range() {
        assert_eq!(Histogram::of(Vec::from_iter(10_001..=100_000)).buckets.len(), 350);
    }

    #[test]
    fn a_spread_needs_two_values() {
        assert_eq!(Histogram::of(vec![7]).middle(), None);
        assert_eq!(Histogram::of(Vec::from_iter(1..=100)).middle(), Some((10, 90)));
    }
}
