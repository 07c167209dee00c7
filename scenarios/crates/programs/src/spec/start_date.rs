//! The date on which runs begin.
//!
//! A certificate that was issued while an image was built must be valid, so runs begin after that.
//! They begin at midnight, so that most rebuilds do not change the time that programs see.

use std::fmt;

use shaketable_sim::param::{Args, Value};

use crate::keys::START_DATE;

/// 2025-01-01, in seconds since 1970.
const FIRST: u64 = 1_735_689_600;
const MINUTES_PER_DAY: i64 = 24 * 60;

/// The least time since an image was built, so that a slow clock does not precede the build.
const MARGIN_MINUTES: i64 = 10;

/// A number of days since 2025-01-01.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct StartDate(usize);

/// Returns the year, month and day of all supported dates. Every fourth of these years is a leap
/// year.
fn calendar() -> impl Iterator<Item = [u32; 3]> {
    (2025..2100).flat_map(|year| {
        let february = if year % 4 == 0 { 29 } else { 28 };
        let months = (1..).zip([31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]);
        months.flat_map(move |(month, days)| (1..=days).map(move |day| [year, month, day]))
    })
}

/// Reads the `HH:MM` at the start of a text.
fn minutes(text: &str) -> Option<i64> {
    Some(text.get(..2)?.parse::<i64>().ok()? * 60 + text.get(3..5)?.parse::<i64>().ok()?)
}

impl StartDate {
    /// Returns the date that `[program]` states, unless it is invalid.
    pub(crate) fn of(program: &Args) -> Option<StartDate> {
        match program.get(START_DATE) {
            Some(Value::Text(date)) => StartDate::parse(date),
            _ => Some(StartDate::default()),
        }
    }

    fn parse(text: &str) -> Option<StartDate> {
        let fields = text.split('-').map(|field| field.parse().ok()).collect::<Option<Vec<u32>>>()?;
        calendar().position(|date| fields == date).map(StartDate)
    }

    /// Returns the first date after a time in the format of RFC 3339, if both are supported.
    pub(crate) fn after(time: &str) -> Option<StartDate> {
        let (date, time) = time.split_once('T')?;
        let zone = |sign| time.split_once(sign).map_or(Some(0), |(_, zone)| minutes(zone));
        let in_utc = minutes(time)? - zone('+')? + zone('-')?;
        let days = (in_utc + MARGIN_MINUTES).div_euclid(MINUTES_PER_DAY) + 1;
        let index = StartDate::parse(date)?.0.checked_add_signed(days as isize)?;
        calendar().nth(index).map(|_| StartDate(index))
    }

    /// Returns its midnight in UTC, in seconds since 1970.
    pub(crate) fn unix_seconds(self) -> u64 {
        FIRST + self.0 as u64 * MINUTES_PER_DAY as u64 * 60
    }
}

impl fmt::Display for StartDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [year, month, day] = calendar().nth(self.0).ok_or(fmt::Error)?;
        write!(f, "{year}-{month:02}-{day:02}")
    }
}
