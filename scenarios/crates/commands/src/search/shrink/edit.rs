//! Edits of a scenario. Each returns a changed copy.

use std::ops::Range;

use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::{ClientId, Endpoint, NodeId};
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Heal;
use shaketable_sim::protocol::{Line, Op};

/// From this number on, values identify the operation that writes them. Lower numbers are amounts.
const UNIQUE: u64 = 1_000_000;

/// Returns a copy of the scenario after `change`.
pub(super) fn changed(scenario: &Scenario, change: impl FnOnce(&mut Scenario)) -> Scenario {
    let mut scenario = scenario.clone();
    change(&mut scenario);
    scenario
}

/// Removes these faults.
pub(super) fn without_faults(scenario: &Scenario, places: Range<usize>) -> Scenario {
    changed(scenario, |scenario| drop(scenario.plan.faults.drain(places)))
}

/// Removes these operations from the script.
pub(super) fn without_operations(scenario: &Scenario, places: Range<usize>) -> Scenario {
    changed(scenario, |scenario| {
        scenario.script.iter_mut().for_each(|script| drop(script.drain(places.clone())));
    })
}

/// Removes a node and renumbers those after it. Faults and settings that concern only that node are
/// removed.
pub(super) fn without_node(scenario: &Scenario, gone: NodeId) -> Scenario {
    let mut scenario = renamed(scenario, &|endpoint| match endpoint {
        Endpoint::Node(node) if node == gone => None,
        Endpoint::Node(node) if node > gone => Some(Endpoint::Node(NodeId::at(node.index() - 1))),
        other => Some(other),
    });
    scenario.plan.nodes -= 1;
    scenario
}

/// Removes the clients without operations, but keeps at least one client. Returns `None` if there
/// is nothing to remove.
pub(super) fn without_idle_clients(scenario: &Scenario) -> Option<Scenario> {
    let script = scenario.script.as_ref()?;
    let mut asking: Vec<ClientId> = script.iter().map(|line| line.client).collect();
    asking.compact_sort();
    asking.dedup();
    let count = asking.len().max(1);
    if count == scenario.plan.clients.count {
        return None;
    }
    let mut scenario = renamed(scenario, &|endpoint| match endpoint {
        Endpoint::Client(client) => {
            asking.binary_search(&client).ok().map(|place| Endpoint::Client(ClientId::at(place)))
        }
        node => Some(node),
    });
    scenario.plan.clients.count = count;
    Some(scenario)
}

/// Renames nodes and clients. Removes whatever refers only to names that are gone.
fn renamed(scenario: &Scenario, name: &dyn Fn(Endpoint) -> Option<Endpoint>) -> Scenario {
    changed(scenario, |scenario| {
        let faults = std::mem::take(&mut scenario.plan.faults);
        for mut fault in faults {
            if let Some(args) = renamed_in(&fault.args, name) {
                fault.args = args;
                scenario.plan.faults.push(fault);
            }
        }
        if let Some(config) = renamed_in(&scenario.config, name) {
            scenario.config = config;
        }
        if let Some(script) = &mut scenario.script {
            *script = script.iter().filter_map(|line| renamed_line(line, name)).collect();
        }
    })
}

fn renamed_line(line: &Line, name: &dyn Fn(Endpoint) -> Option<Endpoint>) -> Option<Line> {
    let Some(Endpoint::Client(client)) = name(Endpoint::Client(line.client)) else { return None };
    let to = match line.to.and_then(|to| name(Endpoint::Node(to))) {
        Some(Endpoint::Node(to)) => Some(to),
        _ => None,
    };
    Some(Line { client, to, ..line.clone() })
}

/// Renames nodes and clients in values. Returns `None` if one of the values refers to none any
/// more.
fn renamed_in(args: &Args, name: &dyn Fn(Endpoint) -> Option<Endpoint>) -> Option<Args> {
    let value = |value: &Value| {
        Some(match value {
            Value::Target(target) => Value::Target(renamed_target(target, name)?),
            Value::Groups(groups) => {
                let groups: Vec<Target> = groups.iter().filter_map(|group| renamed_target(group, name)).collect();
                (!groups.is_empty()).then_some(Value::Groups(groups))?
            }
            Value::Table(args) => Value::Table(renamed_in(args, name)?),
            other => other.clone(),
        })
    };
    let values = args.iter().map(|(key, old)| Some((key, value(old)?)));
    values.collect::<Option<Vec<_>>>().map(Args::new)
}

fn renamed_target(target: &Target, name: &dyn Fn(Endpoint) -> Option<Endpoint>) -> Option<Target> {
    let one = |endpoint: Endpoint| {
        Some(match endpoint {
            Endpoint::Node(node) => Target::Node(node),
            Endpoint::Client(client) => Target::Client(client),
        })
    };
    match target {
        Target::Node(node) => name(Endpoint::Node(*node)).and_then(one),
        Target::Client(client) => name(Endpoint::Client(*client)).and_then(one),
        Target::Not(inner) => {
            Some(renamed_target(inner, name).map_or(Target::All, |inner| Target::Not(Box::new(inner))))
        }
        Target::Each(targets) => {
            let mut targets: Vec<Target> = targets.iter().filter_map(|target| renamed_target(target, name)).collect();
            match targets.len() {
                0 => None,
                1 => targets.pop(),
                _ => Some(Target::Each(targets)),
            }
        }
        word => Some(word.clone()),
    }
}

/// The kinds of names to replace by small ones.
#[derive(Clone, Copy)]
pub(super) struct Names {
    keys: bool,
    values: bool,
}

impl Names {
    pub(super) const ALL: Names = Names { keys: true, values: true };
    /// Keeps the keys, because a failure may depend on the placement of a key and not on any value.
    pub(super) const VALUES: Names = Names { keys: false, values: true };
    pub(super) const KEYS: Names = Names { keys: true, values: false };
}

/// Replaces the values and keys that the workload drew by 1, 2, … in their order of appearance.
/// Returns `None` if they are small already.
pub(super) fn with_small_names(scenario: &Scenario, names: Names) -> Option<Scenario> {
    let (mut values, mut keys) = (Map::new(), Map::new());
    let mut word = |word: &str| match (word.strip_prefix('k'), word.parse::<u64>()) {
        (Some(key), _) if names.keys && key.parse::<u64>().is_ok() => {
            let next = keys.len() + 1;
            format!("k{}", keys.get_or_insert_with(word.to_owned(), || next))
        }
        (_, Ok(value)) if names.values && value >= UNIQUE => {
            let next = values.len() + 1;
            values.get_or_insert_with(value, || next).to_string()
        }
        _ => word.to_owned(),
    };
    let mut read = |op: &Op| {
        let text = op.to_string().replace('→', " → ");
        // Steps of a transaction have commas between them.
        let words = text.split(' ').map(|text| match text.strip_suffix(',') {
            Some(last) => word(last) + ",",
            None => word(text),
        });
        let words: Vec<String> = words.collect();
        scenario.workload.read(&words.join(" ").replace(" → ", "→")).ok()
    };
    let script = scenario.script.as_ref()?;
    let lines: Option<Vec<Line>> =
        script.iter().map(|line| Some(Line { op: read(&line.op)?, ..line.clone() })).collect();
    let lines = lines.filter(|lines| lines != script)?;
    Some(changed(scenario, |scenario| scenario.script = Some(lines)))
}

/// Returns every transaction of the script without one of its steps, with its line.
pub(super) fn shorter_transactions(scenario: &Scenario) -> Vec<(usize, Op)> {
    let lines = scenario.script.iter().flatten().enumerate();
    let shorter = lines.flat_map(|(place, line)| {
        let text = line.op.to_string();
        let steps: Vec<&str> = text.split(", ").collect();
        let without = |gone: usize| [&steps[..gone], &steps[gone + 1..]].concat().join(", ");
        let texts: Vec<String> = (0..steps.len()).filter(|_| steps.len() > 1).map(without).collect();
        texts.into_iter().filter_map(move |text| Some((place, scenario.workload.read(&text).ok()?)))
    });
    shorter.collect()
}

/// Maps the times of all faults and operations with `moved`.
pub(super) fn with_times(scenario: &Scenario, moved: &dyn Fn(Instant) -> Instant) -> Scenario {
    changed(scenario, |scenario| {
        for fault in &mut scenario.plan.faults {
            if let Start::At(at) = fault.start {
                let end = fault.lasting.map(|lasting| moved(at + lasting.shortest()));
                fault.start = Start::At(moved(at));
                fault.lasting = end.map(|end| end.since(moved(at))).map(Delay::Fixed);
            }
        }
        scenario.script.iter_mut().flatten().for_each(|line| line.at = moved(line.at));
        scenario.plan.clients.until = scenario.plan.clients.until.map(moved);
    })
}

/// Returns all times at which something is planned, in order.
pub(super) fn times(scenario: &Scenario) -> Vec<Instant> {
    let mut times = vec![Instant::ZERO];
    for fault in &scenario.plan.faults {
        if let Start::At(at) = fault.start {
            times.push(at);
            times.extend(fault.lasting.map(|lasting| at + lasting.shortest()));
        }
    }
    times.extend(scenario.script.iter().flatten().map(|line| line.at));
    times.extend(scenario.plan.heal.map(|heal| heal.at));
    times.extend(scenario.plan.clients.until().filter(|&until| until < Instant::ZERO + scenario.plan.duration));
    times.compact_sort();
    times.dedup();
    times
}

/// Rounds a time down to a multiple of `unit`.
pub(super) fn rounded(at: Instant, unit: Span) -> Instant {
    Instant::nanos(at.as_nanos() / unit.as_nanos() * unit.as_nanos())
}

/// Returns the scenario as if the run had begun this long before `from`. Removes what was over by
/// then, and moves the rest forward.
pub(super) fn since(scenario: &Scenario, from: Instant, before: Span) -> Scenario {
    let less = Span::nanos(from.as_nanos().saturating_sub(before.as_nanos()));
    let begun = Instant::ZERO + less;
    let of_late = changed(scenario, |scenario| {
        scenario.plan.faults.retain(|fault| ends(fault).is_none_or(|end| end >= from));
        scenario.script.iter_mut().for_each(|script| script.retain(|line| line.at >= from));
    });
    // Faults that were active at `from` begin there.
    let mut earlier = with_times(&of_late, &|at| at.max(from) - less);
    earlier.plan.duration = earlier.plan.duration - less;
    earlier.plan.heal =
        earlier.plan.heal.filter(|heal| heal.at > begun).map(|heal| Heal { at: heal.at - less, ..heal });
    earlier
}

/// Returns when a fault of a case ends, or `None` if the heal ends it.
pub(super) fn ends(fault: &PlannedFault) -> Option<Instant> {
    match (&fault.start, fault.lasting) {
        (Start::At(at), _) if fault.kind.instantaneous => Some(*at),
        (Start::At(at), Some(lasting)) => Some(*at + lasting.shortest()),
        _ => None,
    }
}
