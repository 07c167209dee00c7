//! The value of a setting as a number, so that it can lie in a range or on an axis.

use std::fmt;

use shaketable_sim::base::time::Span;

const MILLION: u64 = 1_000_000;

/// A duration, or a number with any suffix, such as `%`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quantity {
    /// Nanoseconds, or millionths of the number.
    pub amount: u64,
    /// The suffix of a number. `None` for a duration.
    pub suffix: Option<String>,
}

impl Quantity {
    /// Reads a value as `--set` has it, unless it is no quantity.
    pub fn read(text: &str) -> Option<Quantity> {
        let text = text.trim_matches(['"', '\'']);
        let (number, suffix) = Quantity::split(text);
        if let Some(span) = text.parse::<Span>().ok().filter(|_| !suffix.is_empty()) {
            return Some(Quantity { amount: span.as_nanos(), suffix: None });
        }
        let number = number.replace('_', "");
        let (whole, fraction) = number.split_once('.').unwrap_or((&number, ""));
        let is_unit = suffix.chars().all(|letter| letter.is_alphabetic() || "%/".contains(letter));
        let amount = format!("{whole}{fraction:0<6}").parse().ok()?;
        (is_unit && !whole.is_empty() && fraction.len() <= 6).then(|| Quantity { amount, suffix: Some(suffix.into()) })
    }

    /// Splits a text after its leading number.
    pub fn split(text: &str) -> (&str, &str) {
        text.split_at(
            text.find(|letter: char| !letter.is_ascii_digit() && !"._".contains(letter)).unwrap_or(text.len()),
        )
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(suffix) = &self.suffix else { return Span::nanos(self.amount).fmt(f) };
        let number = format!("{}.{:06}", self.amount / MILLION, self.amount % MILLION);
        write!(f, "{}{suffix}", number.trim_end_matches('0').trim_end_matches('.'))
    }
}
