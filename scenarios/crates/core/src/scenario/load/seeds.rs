//! Parses ranges of seeds: `0..200`, without the last number.

use std::ops::Range;

/// Parses a range of seeds such as `0..200`, which is 200 seeds.
///
/// # Errors
/// If it is no range, or an empty one: a message in lower case.
pub fn parse_seeds(text: &str) -> Result<Range<u64>, String> {
    let form = || "expected a range with the end excluded, such as `0..200`".to_owned();
    let (first, end) = text.split_once("..").ok_or_else(form)?;
    let number = |digits: &str| digits.trim().replace('_', "").parse::<u64>().map_err(|_| form());
    let seeds = number(first)?..number(end)?;
    if seeds.is_empty() {
        return Err(format!("the seed range {}..{} is empty: the end is excluded", seeds.start, seeds.end));
    }
    Ok(seeds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_range_without_its_end() {
        assert_eq!(parse_seeds("0..200"), Ok(0..200));
        assert_eq!(parse_seeds("17 .. 18"), Ok(17..18));
        assert_eq!(parse_seeds("5..5"), Err("the seed range 5..5 is empty: the end is excluded".to_owned()));
        for text in ["", "5", "0..", "..5", "0..-1", "a..b", "0..=5", "0..99999999999999999999"] {
            assert!(parse_seeds(text).is_err(), "{text} was read as seeds");
        }
    }
}
