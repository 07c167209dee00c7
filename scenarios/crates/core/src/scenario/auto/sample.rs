//! Integer distributions for generated runs.

use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::Span;

pub fn percent(rng: &mut Stream, percent: u64) -> bool {
    rng.below(100) < percent
}

/// Picks one of several items by weight.
pub fn weighted<T: Copy>(rng: &mut Stream, items: &[(u32, T)]) -> T {
    let weights: Vec<u32> = items.iter().map(|(weight, _)| *weight).collect();
    items[rng.weighted(&weights)].1
}

/// Returns a number below 10,000. Unlike random samples, those of consecutive seeds are evenly
/// spread, so that even a short hunt has runs of every kind. Each `purpose` has its own sequence.
pub fn stratified(seed: Seed, purpose: usize) -> u64 {
    // The fractional parts of the golden ratio and of the root of 3.
    const STEPS: [u64; 2] = [0x9e37_79b9_7f4a_7c15, 0xbb67_ae85_84ca_a73b];
    let fraction = seed.0.wrapping_mul(STEPS[purpose]) >> 32;
    (fraction * 10_000) >> 32
}

/// Samples a number from `low` to `high`, both included, with a roughly uniform logarithm.
pub fn log_uniform(rng: &mut Stream, low: u64, high: u64) -> u64 {
    if low == 0 {
        return log_uniform(rng, 1, high.saturating_add(1)) - 1;
    }
    let high = high.max(low);
    loop {
        let floor = low << rng.between(0, u64::from((high / low).ilog2()));
        let value = floor.saturating_add(rng.below(floor));
        if value <= high {
            return value;
        }
    }
}

/// Returns this percentage of a span, rounded down to microseconds but not to zero.
pub fn scale(span: Span, percent: u64) -> Span {
    let micros = (span.as_nanos() / 1_000).saturating_mul(percent) / 100;
    Span::nanos(micros.max(1).saturating_mul(1_000))
}

/// Samples a span between two percentages of `unit`, with a roughly uniform logarithm.
pub fn multiple(rng: &mut Stream, unit: Span, low: u64, high: u64) -> Span {
    scale(unit, log_uniform(rng, low, high))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_uniform_covers_its_bounds_and_favours_small_numbers() {
        let rng = &mut Seed(1).stream("test");
        let samples: Vec<u64> = (0..4_000).map(|_| log_uniform(rng, 0, 62)).collect();
        assert_eq!((samples.iter().min(), samples.iter().max()), (Some(&0), Some(&62)));
        let small = samples.iter().filter(|&&sample| sample < 7).count();
        assert!((1_800..2_200).contains(&small), "{small}");
        assert_eq!(log_uniform(rng, 5, 5), 5);
        assert!(log_uniform(rng, u64::MAX / 2, u64::MAX) >= u64::MAX / 2);
    }
}
