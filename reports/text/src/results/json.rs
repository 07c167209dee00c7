//! The result of a sweep as JSON: one object.
//!
//! | field | meaning |
//! |---|---|
//! | `v` | version of this format, 1 |
//! | `tool` | version of the program |
//! | `exit` | exit code |
//! | `interrupted` | whether the sweep was stopped before it was complete |
//! | `scenarios` | one object for each scenario, in the order of the command line |
//! | `totals` | `seeds`, `simulated` and `coverage` of all scenarios |
//! | `limits` | in a comparison over a number that has bounds: the values that meet them |
//!
//! New fields may be added under the same version. None is removed or changes its meaning.
//!
//! A scenario has these fields, in this order. A field that does not apply is null or empty.
//!
//! - `name`, `protocol`, `outcome`
//! - `ok`: whether the outcome is as expected
//! - `expected`: the expected violation, with `violation`, `within-seeds` and `caught-at`
//! - `seeds`: `first`, `asked`, `ran`
//! - `simulated`: simulated time
//! - `coverage`: all counters by name, and `faults-by-kind` with `struck` and `acted` for each
//!   planned kind, even if no run has injected it
//! - `unmet`: coverage goals that were missed, with `name`, `wanted` and `got`
//! - `violations`: see below
//! - `inconclusive` and `assumption-exceeded`: `seeds`, `first`, `why`. The latter also has
//!   `broke`, the number of its seeds for each signature
//! - `nondeterministic`: `seeds`, `first`, `event`, `lines`, `reproduce`, and for programs `causes`
//! - `never-struck`: planned faults that no run has injected, with `number`, `kind` and `reason`
//! - `outcomes`, unless a violation is expected: the number of seeds that are `passed`, `violated`,
//!   `assumption-exceeded`, `nothing-tested`, `inconclusive` and `nondeterministic`
//! - `nodes-without-requests`, if there are any: each `node`, with the number of passing `seeds` in
//!   which it received no request
//! - `checks`: each property, with `name`, `result` (`held`, `violated` or `not-checked`) and `why`
//!   - One that only seeds with an exceeded assumption have broken is `not-checked`, and has
//!     `broken-seeds`.
//!   - Those that programs report can also be `missed`, and have `kind`, `location`,
//!     `satisfied-runs` and `violated-runs`.
//! - `evidence`, if a run passed: `passing-runs`, `with-effective-faults`,
//!   `with-completed-workload`, `with-final-checks`, `properties`, `evaluated-properties`, and
//!   `gaps`, each with `kind`, `reason`, `remedy` and `prevents-pass`
//! - `skipped-faults`, if there are any: `number`, `kind`, `reason` and `seeds`
//! - `late-faults`, if some have waited for their target: `number`, `kind`, `at` and `seeds`
//! - `exempt`, if there are any: the number of passing runs for each node or client that did not
//!   have to recover
//! - `remarks`, if there are any: each with `class`, `kind`, `reason` and `remedy`
//! - `longest-outage`, if clients ran: `seed`, `start`, `duration`, `affects` and `total`
//! - `settings`, with `--set`: each key, with its value as it was written
//! - `service`, if clients ran: `runs`, `succeeded`, `failed`, `messages`, `timeout-bound-runs`,
//!   `time-under-load`, `time-without-leader`, `unfinished-failovers`, `unfinished-outages`,
//!   `restored-quorums`, `omitted`, `omitted-failures`, `dropped`, `queued`, the distributions
//!   `latency`, `failover`, `outage`, `downtime` and those in `by-seed`, and `replay-worst`
//!   - A distribution has `count`, `mean`, `p10`, `p50`, `p90`, `p99` and `max`.
//!   - `start-ups` is their number, if seeds share any.
//! - `columns`, if the user has selected any: for each heading, its `value` and `unit`, the `count`
//!   of its seeds, their `mean`, `min`, `p10`, `p50`, `p90`, `p99` and `max`, and `lower-bounds`
//! - `statistics`, for Maelstrom nodes: `operations`, `succeeded`, `failed`, `server-messages`,
//!   `server-messages-per-op`, and `stable-latency` with `min`, `median`, `p95`, `p99` and `max`
//!
//! A limit has the `scenario`, its other `settings` and the `key`, the lists of values `met`,
//! `missed` and `undecided`, and `lowest` and `highest`, between which all values meet the bounds.
//!
//! A violation has these fields, in this order.
//!
//! - `signature`
//! - `right-protocol`: whether the protocol without its planted bug has the violation
//! - `seeds`: number of seeds that hit it
//! - of the run with the fewest events: `seed`, `digest`, `at`, `events`, `story`, `faults`,
//!   `reproduce`, and `page`, a file that shows the run, or null
//! - `subject`, if the violation names its disputed data: `{"index": 2}`
//!
//! Times are in nanoseconds. Digests are strings of 16 hexadecimal digits, because many programs
//! read JSON numbers as floats. The order of keys is always the same.

use serde_json::{Map, Value, json as value};
use shaketable_sim::result::Coverage;

use super::checks::Checklist;
use super::curves::{Curve, curves};
use super::evidence::Evidence;
use super::properties::add_properties_json;
use super::summary::{Found, Nondeterminism, Notice, Seeds, Side, Sought, Summary, Tested, Unmet, totals};
use crate::results::nondeterminism::SplitPoint;

impl Checklist {
    /// The result as JSON. This module describes the format.
    pub fn json(&self, summary: &Summary) -> Value {
        let (simulated, coverage) = totals(&summary.scenarios);
        let seeds: u64 = summary.scenarios.iter().map(|scenario| scenario.seeds.ran).sum();
        let mut json = value!({
            "v": 1,
            "tool": summary.version,
            "exit": summary.exit().code(),
            "interrupted": summary.interrupted,
            "scenarios": summary.scenarios.iter().map(|tested| scenario(tested, self)).collect::<Vec<_>>(),
            "totals": { "seeds": seeds, "simulated": simulated, "coverage": numbers(&coverage) },
        });
        let mut limits = curves(&summary.scenarios, self);
        limits.retain(Curve::has_bounds);
        if !limits.is_empty() {
            json["limits"] = limits.iter().map(Curve::json).collect();
        }
        json
    }
}

/// The object of one scenario.
pub(crate) fn scenario(tested: &Tested, checklist: &Checklist) -> Value {
    let Seeds { first, asked, ran } = tested.seeds;
    let mut json = value!({
        "name": tested.name,
        "protocol": tested.protocol,
        "outcome": tested.outcome.name(),
        "ok": tested.outcome.is_good(),
        "expected": tested.sought.as_ref().map(sought),
        "seeds": { "first": first, "asked": asked, "ran": ran },
        "simulated": tested.simulated,
        "coverage": numbers(&tested.coverage),
        "unmet": tested.unmet.iter().map(unmet).collect::<Vec<_>>(),
        "violations": tested.violations.iter().map(violation).collect::<Vec<_>>(),
        "inconclusive": tested.inconclusive.as_ref().map(notice),
        "assumption-exceeded": tested.exceeded.as_ref().map(notice),
        "nondeterministic": tested.wavering.as_ref().map(wavering),
        "never-struck": tested.coverage.never_struck,
    });
    tested.add_seed_counts(&mut json);
    let unused = Vec::from_iter(tested.coverage.evidence.without_requests.iter());
    if !unused.is_empty() {
        let node = |(node, seeds)| value!({ "node": node, "seeds": seeds });
        json["nodes-without-requests"] = unused.into_iter().map(node).collect();
    }
    if !checklist.of(tested).is_empty() {
        json["checks"] = checklist.results_json(tested);
    }
    add_properties_json(&mut json, &tested.coverage);
    Evidence(&tested.coverage).add_json(&mut json);
    if let Some((seed, outage)) = checklist.outage(tested) {
        json["longest-outage"] = value!(outage);
        json["longest-outage"]["seed"] = seed.into();
    }
    if let Some(configuration) = checklist.configuration(tested) {
        for (key, value) in &configuration.settings {
            json["settings"][key] = value.as_str().into();
        }
        if configuration.figures.runs() > 0 {
            json["service"] = configuration.figures.json();
            json["service"]["replay-worst"] = configuration.worst.as_deref().into();
            configuration.shared_startups.into_iter().for_each(|count| json["service"]["start-ups"] = count.into());
        }
        configuration.figures.columns().for_each(|column| json["columns"][&column.head] = column.json());
    }
    if let Some(statistics) = checklist.statistics(tested) {
        json["statistics"] = statistics.json();
    }
    json
}

/// The counters of a coverage, by name.
pub(crate) fn numbers(coverage: &Coverage) -> Map<String, Value> {
    let numbers = coverage.named().into_iter().map(|(name, number)| (name.to_owned(), number.into()));
    let mut kinds = coverage.kinds.clone();
    for planned in &coverage.never_struck {
        kinds.entry(planned.kind.clone()).or_default();
    }
    numbers.chain([("faults-by-kind".to_owned(), value!(kinds))]).collect()
}

fn sought(sought: &Sought) -> Value {
    value!({ "violation": sought.signature, "within-seeds": sought.within, "caught-at": sought.caught })
}

fn unmet(unmet: &Unmet) -> Value {
    value!({ "name": unmet.name, "wanted": unmet.wanted, "got": unmet.got })
}

fn notice(notice: &Notice) -> Value {
    notice.json("seeds")
}

fn violation(found: &Found) -> Value {
    let example = &found.example;
    let mut json = value!({
        "signature": found.signature,
        "right-protocol": found.side == Side::Reference,
        "seeds": found.seeds,
        "seed": example.seed,
        "digest": format!("{:016x}", example.digest),
        "at": example.at,
        "events": example.events,
        "story": example.story,
        "faults": example.faults,
        "reproduce": example.reproduce,
        "page": example.page,
    });
    example.subject.iter().for_each(|subject| json["subject"] = value!(subject));
    json
}

fn wavering(wavering: &Nondeterminism) -> Value {
    let split = &wavering.split;
    let (event, lines) = match &split.point {
        SplitPoint::Event { event, first, second } => (Some(*event), vec![first.as_deref(), second.as_deref()]),
        SplitPoint::Hidden { .. } => (None, Vec::new()),
    };
    let mut json = value!({
        "seeds": wavering.seeds,
        "first": wavering.first,
        "event": event,
        "lines": lines,
        "reproduce": wavering.reproduce,
    });
    if !split.causes.is_empty() {
        json["causes"] = split.causes.clone().into();
    }
    json
}
