//! The keys of `[program]` that searches write into their runs, and so into saved cases.

use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::{Args, Param, Shape, Value};

use super::params::{optional, required};

pub(crate) const CRASH_SITES: Param =
    optional("crash-sites", Shape::Flag, "make each file operation a milestone, at which a fault can be injected");

pub const CLOCK_READINGS: Param =
    optional("clock-readings", Shape::Names, "the groups that have the milestone `between-clock-readings`");

/// The milestone between two adjacent readings of the wall clock.
pub const BETWEEN_READINGS: &str = "between-clock-readings";

/// Returns the names of the groups that have that milestone.
pub fn clock_readers(args: &Args) -> &[String] {
    if let Some(Value::Names(names)) = args.get(CLOCK_READINGS.name) { names } else { &[] }
}

pub const RESEED: Param = optional(
    "reseed",
    Shape::Names,
    "the times from which a run makes new random choices, each as \"TIME with NUMBER\"; hunts write this key",
);

pub const COMMAND_WINDOW: Param = optional(
    "command-window",
    Shape::Span,
    "the period over which a test template spreads its commands; by default the time before the heal",
);

/// A key of `[program.test]`.
pub const REVIEW: Param = optional(
    "review",
    Shape::Flag,
    "make it a violation of `command/review` if a test mishandles both a lost response and a refused request",
);

/// A key of `[program.test]`.
pub const ONLY: Param =
    optional("only", Shape::Text, "the test of the suite that runs alone, by the name that its runner prints");

/// The keys of `[program.test.race]`.
pub(super) static RACE: &[Param] = &[
    optional(
        "after-test",
        Shape::Text,
        "the last test that ends before the suite sends the two requests; omit it if they are in the first test",
    ),
    required("first", Shape::Text, "the kind of the first request, such as \"POST /orders/*/pay\""),
    optional("first-nth", Shape::Count(1, u64::MAX), "which request of the kind `first` is sent; 1 by default"),
    required("second", Shape::Text, "the kind of the second request, which may be a copy of the first"),
    optional("second-nth", Shape::Count(1, u64::MAX), "which request of the kind `second` is sent; 1 by default"),
    optional(
        "hold",
        Shape::Text,
        "the kind of the SQL statement that is held back while the other request runs, such as \"UPDATE orders\"",
    ),
    optional("hold-nth", Shape::Count(1, u64::MAX), "which statement of the kind `hold` is held back; 1 by default"),
    optional("hold-second", Shape::Flag, "whether the held statement belongs to the second request"),
];

/// Returns a value of `[program.test]`.
pub fn test_key<'a>(args: &'a Args, key: &str) -> Option<&'a Value> {
    if let Value::Table(test) = args.get("test")? { test.get(key) } else { None }
}

pub fn is_under_review(args: &Args) -> bool {
    test_key(args, REVIEW.name) == Some(&Value::Flag(true))
}

/// Turns [`REVIEW`] on in a scenario with tests.
pub(crate) fn enable_review(args: &mut Args) {
    let mut test = args.table("test").clone();
    test.set(REVIEW.name, Value::Flag(true));
    args.set("test", Value::Table(test));
}

/// A time from which a run makes new random choices, and the salt that selects them.
pub type Reseed = (Instant, u64);

pub fn parse_reseed(text: &str) -> Option<Reseed> {
    let [time, "with", salt] = text.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    // At time 0, the machines do not exist yet.
    let time = time.parse().ok().filter(|time| *time > Span::ZERO)?;
    Some((Instant::ZERO + time, salt.parse().ok()?))
}

pub fn reseeds(args: &Args) -> Vec<Reseed> {
    let Some(Value::Names(texts)) = args.get(RESEED.name) else { return Vec::new() };
    texts.iter().filter_map(|text| parse_reseed(text)).collect()
}

pub(crate) fn set_reseeds(args: &mut Args, reseeds: &[Reseed]) {
    let text = |(at, salt): &Reseed| format!("{} with {salt}", at.since(Instant::ZERO));
    set(args, &RESEED, Value::Names(reseeds.iter().map(text).collect()));
}

/// Sets a key, unless the scenario has a list with its name.
pub(crate) fn set(args: &mut Args, key: &Param, value: Value) {
    if !matches!(args.get(key.name), Some(Value::Table(_))) {
        args.set(key.name, value);
    }
}

/// Turns crash sites on, unless the scenario has turned them off.
pub(crate) fn enable_crash_sites(args: &mut Args) {
    if args.get(CRASH_SITES.name).is_none() {
        args.set(CRASH_SITES.name, Value::Flag(true));
    }
}

pub fn has_crash_sites(args: &Args) -> bool {
    args.get(CRASH_SITES.name) == Some(&Value::Flag(true))
}
