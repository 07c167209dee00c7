//! The positions of numbers on an axis.

use shaketable_sim::base::sort::CompactSort;

/// Maximum number of ticks on an axis.
pub const TICKS: usize = 8;

/// Logarithm to the base 2, in thousandths. It is interpolated between powers of two: accurate
/// enough for a plot, and equal on every machine.
pub fn logarithm(number: u64) -> u64 {
    let number = number.max(1);
    let whole = number.ilog2();
    let rest = u128::from(number - (1 << whole)) * 1_000 / (1_u128 << whole);
    u64::from(whole) * 1_000 + rest as u64
}

/// The range of an axis.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scale {
    pub is_logarithmic: bool,
    from: u64,
    to: u64,
    /// In ascending order.
    pub ticks: Vec<u64>,
}

impl Scale {
    /// Returns a scale that has a tick at each value.
    pub fn at(values: &[u64], is_logarithmic: bool) -> Scale {
        let mut ticks = values.to_vec();
        ticks.compact_sort();
        ticks.dedup();
        let (from, to) = (ticks.first().copied().unwrap_or(0), ticks.last().copied().unwrap_or(0).max(1));
        Scale { is_logarithmic, from, to, ticks }
    }

    /// Returns a scale that includes the values, and has round ticks.
    pub fn around(values: &[u64], is_logarithmic: bool) -> Scale {
        let Scale { from: least, to: most, .. } = Scale::at(values, is_logarithmic);
        let ticks = round(is_logarithmic, least, most);
        let from = ticks.first().copied().unwrap_or(least).min(least);
        let to = ticks.last().copied().unwrap_or(most).max(most);
        Scale { is_logarithmic, from, to, ticks }
    }

    /// Returns the nearest position of a number on an axis of the given length.
    pub fn place(&self, number: u64, length: u64) -> u64 {
        let measure = |number| u128::from(if self.is_logarithmic { logarithm(number) } else { number });
        let along = measure(number).saturating_sub(measure(self.from));
        let whole = measure(self.to).saturating_sub(measure(self.from)).max(1);
        ((along * u128::from(length) + whole / 2) / whole) as u64
    }
}

/// Round numbers, from below the least value to above the greatest.
fn round(is_logarithmic: bool, least: u64, most: u64) -> Vec<u64> {
    let mut steps = (0..19).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
    if is_logarithmic {
        let all: Vec<u64> = steps.collect();
        let first = all.iter().rposition(|step| *step <= least.max(1)).unwrap_or(0);
        let last = all.iter().position(|step| *step >= most).unwrap_or(all.len() - 1);
        let wanted = &all[first..=last];
        // If there are too many ticks, only powers of ten stay.
        let tens = |step: &&u64| wanted.len() <= TICKS || step.ilog10() != (**step - 1).max(1).ilog10() || **step == 1;
        return wanted.iter().filter(tens).copied().collect();
    }
    let step = steps.find(|step| (most - least) / step < 5).unwrap_or(u64::MAX);
    let first = least / step;
    let last = most.div_ceil(step).max(first + 1);
    (first..=last).map(|number| number.saturating_mul(step)).collect()
}
