//! Whole numbers in arguments, spelled as in scenario files: `1000` or `1_000`.

use std::fmt::Display;
use std::num::ParseIntError;
use std::ops::RangeInclusive;
use std::str::FromStr;

/// Parses any number of its type.
pub fn number<T: FromStr<Err = ParseIntError>>(text: &str) -> Result<T, ParseIntError> {
    text.trim().replace('_', "").parse()
}

/// Returns a parser of the numbers in a range.
pub fn number_in<T>(range: RangeInclusive<T>) -> impl Fn(&str) -> Result<T, String> + Clone
where
    T: FromStr<Err = ParseIntError> + PartialOrd + Display + Clone,
{
    move |text| {
        let allowed = number(text).ok().filter(|number| range.contains(number));
        allowed.ok_or_else(|| format!("expected an integer from {} to {}", range.start(), range.end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_outside_its_range_is_refused() {
        assert_eq!(number_in(1..=5_u8)("6"), Err("expected an integer from 1 to 5".to_owned()));
    }
}
