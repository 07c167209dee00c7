//! How the figures of a sweep and their spreads are written.

use super::grouped;
use crate::results::service::MILLION;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Notation {
    /// Nanoseconds.
    #[default]
    Time,
    /// Millionths, rounded down, so that only a sweep without failures has 100%.
    Percentage,
    /// Millionths, with three significant digits.
    SmallPercentage,
    /// Thousandths, with three significant digits.
    Decimal,
    /// Thousandths, as a whole number with separators.
    Whole,
    /// Thousandths, with one decimal.
    Tenths,
    /// Thousandths, with two decimals.
    Hundredths,
}

impl Notation {
    pub(crate) fn write(self, value: u64) -> String {
        self.write_like(value, value)
    }

    /// Writes a value in the unit in which `other` is written.
    fn write_like(self, value: u64, other: u64) -> String {
        match (self, other) {
            (Notation::Time, 1..100_000) => decimal(value, 1_000) + "us",
            (Notation::Time, 100_000..=999_000_000) => decimal(value, MILLION) + "ms",
            (Notation::Time, _) => decimal(value, 1_000 * MILLION) + "s",
            (Notation::Percentage, _) => exact(value / 100, 100) + "%",
            (Notation::SmallPercentage, _) => decimal(value, 10_000) + "%",
            (Notation::Decimal, _) => decimal(value, 1_000),
            (Notation::Whole, _) => grouped(value.saturating_add(500) / 1_000),
            (Notation::Tenths, _) => exact(value.saturating_add(50) / 100, 10),
            (Notation::Hundredths, _) => exact(value.div_ceil(10), 100),
        }
    }
}

/// Writes `value / unit` rounded up to three significant digits.
fn decimal(value: u64, unit: u64) -> String {
    let step = 10_u64.pow(value.max(100).ilog10() - 2);
    exact(value.div_ceil(step).saturating_mul(step), unit)
}

/// Writes `value / unit`, where the unit is a power of ten.
fn exact(value: u64, unit: u64) -> String {
    let text = format!("{}.{:02$}", value / unit, value % unit, unit.ilog10() as usize);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// A figure of one configuration.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reading {
    pub(crate) value: Option<u64>,
    /// The range of the middle 80% of the seeds.
    pub(crate) range: Option<(u64, u64)>,
    pub(crate) notation: Notation,
}

impl Reading {
    pub fn text(&self) -> Option<String> {
        self.value.map(|value| self.notation.write(value))
    }

    /// Returns its spread in the unit of its value. It may be empty.
    pub fn spread(&self) -> String {
        let Some((value, (low, high))) = self.value.zip(self.range) else { return String::new() };
        match high.saturating_sub(low) / 2 {
            half if half <= value => format!("±{}", self.notation.write_like(half, value)),
            _ => format!("{}..{}", self.notation.write(low), self.notation.write(high)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_rounded_without_hiding_a_failure() {
        let nanos = [0, 1_500, 250_000, 20_040_000, 100 * MILLION, 999_600_000, 12_050 * MILLION];
        let times = nanos.map(|nanos| Notation::Time.write(nanos));
        assert_eq!(times, ["0s", "1.5us", "0.25ms", "20.1ms", "100ms", "1s", "12.1s"]);
        assert_eq!([0, MILLION - 1, MILLION].map(|ppm| Notation::Percentage.write(ppm)), ["0%", "99.99%", "100%"]);
    }

    #[test]
    fn a_spread_has_the_unit_of_its_value() {
        let spread = |half: u64| {
            let range = Some((20 * MILLION - half, 20 * MILLION + half));
            Reading { value: Some(20 * MILLION), range, notation: Notation::Time }.spread()
        };
        assert_eq!([0, 50_000, 225_000].map(spread), ["±0ms", "±0.05ms", "±0.225ms"]);
    }
}
