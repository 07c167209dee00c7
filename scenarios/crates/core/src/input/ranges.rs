//! Ranges in `--set`, with both ends: `100..500`, with a step as `100..500:50`, or with a factor as
//! `1..1000:x10`.

use shaketable_text::Quantity;

const MILLION: u64 = 1_000_000;

/// The most steps of a range that states none.
const STEPS: u64 = 10;

/// Returns the values of a range, or `None` if the text is no range.
///
/// # Errors
/// If it is a range without values, or with more than `limit`.
pub(super) fn values(text: &str, limit: usize) -> Result<Option<Vec<String>>, String> {
    let (range, step) = text.split_once(':').map_or((text, None), |(range, step)| (range, Some(step.trim())));
    let Some((low, high)) = range.split_once("..").filter(|_| !text.starts_with(['"', '\''])) else { return Ok(None) };
    let (low, high) = (low.trim(), high.trim_start_matches('=').trim());
    // A bare number has the unit of the upper end, as in `0..20%`.
    let unit = Quantity::split(high).1;
    let read =
        |text: &str| Quantity::read(&[text, if Quantity::split(text).1.is_empty() { unit } else { "" }].concat());
    let (Some(first), Some(last)) = (read(low), read(high)) else { return Ok(None) };
    if first.suffix != last.suffix {
        return Err(format!("the ends of `{text}` need the same unit"));
    } else if first.amount > last.amount {
        return Err(format!("the range `{text}` is reversed; write the lower end first"));
    }
    let invalid = || format!("the step of `{text}` is invalid; write one as in `100..500:50`, or a factor as `:x2`");
    // Whole numbers stay whole, because most keys accept no others.
    let is_whole = last.suffix.as_deref() == Some("") && !range.replace("..", "").contains('.');
    let next: Box<dyn Fn(u64) -> Option<u64>> = match step.map(|step| (step, step.strip_prefix('x'))) {
        None => {
            let step = round_step(last.amount - first.amount, if is_whole { MILLION } else { 1 });
            Box::new(move |amount| (amount / step + 1).checked_mul(step))
        }
        Some((_, Some(factor))) => {
            let factor = factor.parse::<u64>().ok().filter(|factor| *factor > 1).ok_or_else(invalid)?;
            if first.amount == 0 {
                return Err(format!("the range `{text}` has a factor, so it must begin above 0"));
            }
            Box::new(move |amount| amount.checked_mul(factor))
        }
        Some((step, None)) => {
            let step = read(step).filter(|step| step.suffix == last.suffix && step.amount > 0).ok_or_else(invalid)?;
            Box::new(move |amount| amount.checked_add(step.amount))
        }
    };
    let amounts = std::iter::successors(Some(first.amount), |amount| next(*amount));
    let amounts = Vec::from_iter(amounts.take_while(|amount| *amount < last.amount).take(limit).chain([last.amount]));
    if amounts.len() > limit {
        return Err(format!("the range `{text}` has more than {limit} values; use a larger step"));
    }
    Ok(Some(amounts.into_iter().map(|amount| Quantity { amount, ..last.clone() }.to_string()).collect()))
}

/// Returns the smallest round step, of at least `least`, that divides a length into few parts.
fn round_step(length: u64, least: u64) -> u64 {
    let mut steps = (0..19).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
    steps.find(|step| *step >= least && length.div_ceil(*step) <= STEPS).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_both_ends_and_round_values_between_them() {
        for (range, expected) in [
            ("3..7", "3 4 5 6 7"),
            ("3..=3", "3"),
            ("3..9:2", "3 5 7 9"),
            ("1..30", "1 5 10 15 20 25 30"),
            ("1..1_000:x10", "1 10 100 1000"),
            ("10..25:10", "10 20 25"),
            ("0..3%", "0% 0.5% 1% 1.5% 2% 2.5% 3%"),
            ("0..1.2", "0 0.2 0.4 0.6 0.8 1 1.2"),
            ("500ms..2s:500ms", "500ms 1s 1.5s 2s"),
            ("0..20ms:10", "0s 10ms 20ms"),
        ] {
            assert_eq!(values(range, 64).unwrap().unwrap().join(" "), expected);
        }
    }

    #[test]
    fn other_texts_are_no_ranges_and_wrong_ranges_are_errors() {
        for text in ["5", "../data", "a..b", "\"1..5\"", "1..", "cat 1..5", "1..2..3", "1..99999999999999999999"] {
            assert_eq!(values(text, 64), Ok(None), "{text}");
        }
        for text in ["9..3", "1ms..5%", "1..9:0", "1..9:x1", "0..9:x2", "1..9:1ms", "1..9:", "1..65:1"] {
            assert!(values(text, 64).is_err(), "{text}");
        }
    }
}
