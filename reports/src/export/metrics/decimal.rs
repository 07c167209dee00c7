//! Values of metrics. They are no floats, so that no byte of an export depends on rounding.

use std::fmt;

use shaketable_sim::base::time::Span;

const BILLION: i128 = 1_000_000_000;

/// A number in billionths. Of seconds, these are nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct Decimal(pub(super) i128);

/// How the label `le` spells the bound of a bucket.
pub(super) type Spelling = fn(&Decimal) -> String;

impl Decimal {
    pub(super) const ONE: Decimal = Decimal(BILLION);

    pub(super) fn whole(number: impl Into<i128>) -> Decimal {
        Decimal(number.into() * BILLION)
    }

    pub(super) fn seconds(span: Span) -> Decimal {
        Decimal(span.as_nanos().into())
    }

    /// Writes a bucket bound as a canonical number of OpenMetrics: `1.0`, `0.25`. Those below
    /// 0.0001 or from a million on would need an exponent, but no histogram has such a bound.
    pub(super) fn canonical(&self) -> String {
        if self.0 % BILLION == 0 { format!("{self}.0") } else { self.to_string() }
    }

    /// Reads a plain number or a truth value: `7`, `-0.25`, `true`.
    pub(super) fn parse(text: &str) -> Option<Decimal> {
        if let (Some(b'0'..=b'9'), Ok(whole)) = (text.as_bytes().first(), text.parse::<u64>()) {
            return Some(Decimal::whole(whole));
        }
        if let Ok(truth) = text.parse::<bool>() {
            return Some(Decimal::whole(truth));
        }
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let digits = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
        let plain = digits(whole.strip_prefix('-').unwrap_or(whole)) && digits(fraction);
        plain.then(|| format!("{whole}{fraction:0<9.9}").parse().ok()).flatten().map(Decimal)
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.0 < 0 { "-" } else { "" }, (self.0 / BILLION).abs())?;
        match (self.0 % BILLION).abs() {
            0 => Ok(()),
            fraction => f.write_str(format!(".{fraction:09}").trim_end_matches('0')),
        }
    }
}
