//! The keys of `[program]` that searches write into their runs, and so into saved cases.

use shaketable_core::runtime::keys::{CRASH_SITES, test_key};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::{Args, Param, Shape, Value};

use super::params::{optional, required};

pub(crate) const RESEED: Param = optional(
    "reseed",
    Shape::Names,
    "the times from which a run makes new random choices, each as \"TIME with NUMBER\"; hunts write this key",
);

pub(crate) const COMMAND_WINDOW: Param = optional(
    "command-window",
    Shape::Span,
    "the period over which a test template spreads its commands; by default the time before the heal",
);

/// A key of `[program.test]`.
pub(crate) const REVIEW: Param = optional(
    "review",
    Shape::Flag,
    "make it a violation of `command/review` if a test mishandles both a lost response and a refused request",
);

/// A key of `[program.test]`.
pub(crate) const ONLY: Param =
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

pub(crate) fn is_under_review(args: &Args) -> bool {
    test_key(args, REVIEW.name) == Some(&Value::Flag(true))
}

/// Turns [`REVIEW`] on in a scenario with tests.
pub(crate) fn enable_review(args: &mut Args) {
    let mut test = args.table("test").clone();
    test.set(REVIEW.name, Value::Flag(true));
    args.set("test", Value::Table(test));
}

/// A time from which a run makes new random choices, and the salt that selects them.
pub(crate) type Reseed = (Instant, u64);

pub(crate) fn parse_reseed(text: &str) -> Option<Reseed> {
    let [time, "with", salt] = text.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    // At time 0, the machines do not exist yet.
    let time = time.parse().ok().filter(|time| *time > Span::ZERO)?;
    Some((Instant::ZERO + time, salt.parse().ok()?))
}

pub(crate) fn reseeds(args: &Args) -> Vec<Reseed> {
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
