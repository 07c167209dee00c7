//! The passes of shrinking and their order, from the coarsest cuts to rounder numbers.

use shaketable_core::cases::unshrunk;
use shaketable_core::runtime::Driver;
use shaketable_core::runtime::keys::READY_AFTER_HEAL;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::{NodeId, OpId};
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Verdict;
use shaketable_sim::param::{Args, Param, Shape, Value};
use shaketable_sim::plan::guarantee::{CONVERGENCE, EVENTUAL};
use shaketable_sim::plan::{CLIENTS, ClockPlan, DiskPlan, Heal, NetworkPlan, Plan, script};
use shaketable_sim::protocol::Line;

use super::edit::{
    Names, changed, rounded, shorter_transactions, times, with_small_names, with_times, without_idle_clients,
    without_node,
};
use super::effort::{FEW, MANY, ONCE};
use super::lists::{self, faults, operations};
use super::{Failing, Shrinker, coarse_cuts, explicit_messages, thresholds};

/// Maximum number of rounds. Cosmetic changes may allow further reductions.
const ROUNDS: usize = 4;

/// Runs all passes until none makes the case smaller.
pub(super) fn all(shrinker: &mut Shrinker<'_>) {
    if shrinker.long_wait.is_some() {
        shrinker.coarse = false;
        return faults(shrinker);
    }
    // Most passes need the script, so programs get all their seeds for it.
    shrinker.coarse = !shrinker.is_costly();
    write_script(shrinker);
    shrinker.coarse = true;
    if shrinker.is_costly() {
        // Cosmetic changes are not worth the time.
        return remove_parts(shrinker);
    }
    for _ in 0..ROUNDS {
        let before = shrinker.kept;
        remove_parts(shrinker);
        polish(shrinker);
        if shrinker.kept == before || shrinker.is_over() {
            return;
        }
    }
}

/// The passes that remove something, the coarsest first.
const PASSES: &[fn(&mut Shrinker<'_>)] = &[
    coarse_cuts::checks,
    coarse_cuts::last_part,
    coarse_cuts::keys,
    coarse_cuts::clients,
    environment,
    configuration,
    nodes,
    faults,
    addresses,
    operations,
    steps,
    coarse_cuts::together,
    clients,
    simplify_faults,
    idle_time,
];

/// The passes for programs: first those that make all later runs shorter.
const PROGRAM_PASSES: &[fn(&mut Shrinker<'_>)] = &[
    coarse_cuts::last_part,
    faults,
    aimed_fault_alone,
    coarse_cuts::keys,
    coarse_cuts::clients,
    clients,
    operations,
    idle_time,
    steps,
];

/// More expensive passes, for when the others do not remove anything.
const EXPENSIVE_PASSES: &[fn(&mut Shrinker<'_>)] =
    &[lists::random_subsets, explicit_messages::network, thresholds::all];

/// Runs the passes that remove something until none succeeds. Long lists are divided into fine
/// parts only when nothing else helps, because other cuts may shorten all runs.
fn remove_parts(shrinker: &mut Shrinker<'_>) {
    let (passes, expensive) = if shrinker.is_costly() { (PROGRAM_PASSES, &[][..]) } else { (PASSES, EXPENSIVE_PASSES) };
    loop {
        let before = shrinker.kept;
        for pass in passes {
            if shrinker.is_over() {
                return;
            }
            pass(shrinker);
        }
        for pass in expensive {
            if shrinker.kept == before && !shrinker.is_over() {
                pass(shrinker);
            }
        }
        if shrinker.kept > before {
            continue;
        }
        if !shrinker.coarse {
            return;
        }
        shrinker.coarse = false;
    }
}

/// Tries each aimed fault alone, at the first occurrence of its milestone. The other faults may
/// only delay that milestone until the recorded time.
fn aimed_fault_alone(shrinker: &mut Shrinker<'_>) {
    let all = &shrinker.scenario().plan.faults;
    let Some(provenance) = shrinker.provenance.as_ref().filter(|_| all.len() > 1) else { return };
    let aimed: Vec<_> = all.iter().rev().filter_map(|fault| provenance.at_first_event(fault, all)).collect();
    let alone = |scenario: &Scenario, index: usize| changed(scenario, |it| it.plan.faults = vec![aimed[index].clone()]);
    shrinker.try_all(aimed.len(), alone, ONCE);
}

/// Replaces random operations by a script of those that were invoked.
fn write_script(shrinker: &mut Shrinker<'_>) {
    let Failing { scenario, run } = &shrinker.smallest;
    let driver = scenario.runtime.driver();
    if let (Driver::Commands(_), None, Some(heal)) = (driver, &scenario.script, scenario.plan.heal) {
        // A final command waits for the others, possibly until after the duration.
        let lines = script::of(&run.history).into_iter().map(|line| Line { at: line.at.min(heal.at), ..line });
        let mut change = Scenario { script: Some(lines.collect()), ..scenario.clone() };
        scenario.runtime.pin_choices(&mut change.config, run.seed);
        shrinker.try_one(change, MANY);
    } else if scenario.script.is_none() && driver == Driver::Clients {
        let mut script = script::of(&run.history);
        if scenario.protocol.hosted {
            // Client programs do not retry elsewhere, so the node is part of the operation.
            script.iter_mut().zip(&run.history).for_each(|(line, operation)| line.to = Some(operation.node));
        }
        script.retain(|line| line.client != scenario.plan.clients.auditor());
        let keeps_generator = unshrunk::original(scenario).has_generated_workload;
        let change = changed(scenario, |scenario| {
            (scenario.plan.clients.open, scenario.plan.clients.rate) = (false, None);
            scenario.plan.clients.preloads = false;
            if scenario.protocol.hosted {
                // The script contains the final reads, which come after `until`.
                scenario.plan.clients.until = None;
                fix_extension(&mut scenario.plan, run.end, &run.verdict);
            } else if !keeps_generator {
                reset_generator(scenario);
            }
            // A wrong response may follow the planned end, but a script's lines must not.
            if matches!(&run.verdict, Verdict::Violation(it) if it.check != CheckKind::Liveness)
                && !scenario.protocol.hosted
            {
                let last = script.iter().map(|line| line.at.since(Instant::ZERO)).max();
                scenario.plan.duration = scenario.plan.duration.max(last.unwrap_or_default());
            }
            scenario.script = Some(script);
        });
        shrinker.try_one(change, MANY);
    } else {
        shrinker.try_one(scenario.clone(), ONCE);
    }
}

/// Resets the parameters for drawing operations, which have no effect with a script.
fn reset_generator(scenario: &mut Scenario) {
    let clients = &mut scenario.plan.clients;
    clients.pause = Args::defaults(CLIENTS).delay("pause");
    clients.mix = Args::defaults(scenario.workload.params);
}

/// States the time that a run was extended to as its duration, because a script cannot continue.
fn fix_extension(plan: &mut Plan, end: Instant, verdict: &Verdict) {
    let length = end.since(Instant::ZERO);
    // With a shorter bound, a correct program would fail these checks too.
    if matches!(verdict, Verdict::Violation(it) if [CONVERGENCE, EVENTUAL, READY_AFTER_HEAL.0].contains(&it.property.as_str()))
    {
        plan.duration = plan.duration.max(length);
        return;
    }
    if length > plan.duration {
        plan.duration = length;
        plan.heal.iter_mut().for_each(|heal| heal.within = end.since(heal.at));
    }
    plan.set_extend_to(None);
}

/// Writes the node of every operation into the script: the last one it was sent to, so that the
/// reader need not search for it.
fn addresses(shrinker: &mut Shrinker<'_>) {
    let Failing { scenario, run } = &shrinker.smallest;
    let mut asked: Vec<(OpId, NodeId)> = run.history.iter().map(|operation| (operation.id, operation.node)).collect();
    asked.compact_sort_by_key(|&(id, _)| id);
    let asked = Map::from_iter(asked);
    let Some(script) = &scenario.script else { return };
    let mut seqs = vec![0; scenario.plan.clients.count];
    let addressed = |line: &Line| {
        let seq = &mut seqs[line.client.index()];
        *seq += 1;
        let to = line.to.or(asked.get(&OpId { client: line.client, seq: *seq }).copied());
        Line { to, ..line.clone() }
    };
    let lines: Vec<Line> = script.iter().map(addressed).collect();
    if lines == *script {
        return;
    }
    let unaddressed: Vec<usize> = (0..lines.len()).filter(|&place| lines[place] != script[place]).collect();
    let all = changed(scenario, |scenario| scenario.script = Some(lines.clone()));
    if shrinker.try_one(all, MANY) {
        return;
    }
    for place in unaddressed {
        let scenario = shrinker.scenario();
        let one = changed(scenario, |scenario| {
            let script = scenario.script.iter_mut().flatten().nth(place);
            script.into_iter().for_each(|line| line.to = lines[place].to);
        });
        if !shrinker.is_over() {
            shrinker.try_one(one, FEW);
        }
    }
}

/// Removes steps of transactions, once few are left.
fn steps(shrinker: &mut Shrinker<'_>) {
    while lists::is_readable(shrinker.scenario()) && !shrinker.is_over() {
        let shorter = shorter_transactions(shrinker.scenario());
        let change = |scenario: &Scenario, place: usize| {
            let (line, op) = &shorter[place];
            changed(scenario, |scenario| {
                scenario.script.iter_mut().flatten().nth(*line).into_iter().for_each(|line| line.op = op.clone());
            })
        };
        if shrinker.try_all(shorter.len(), change, FEW).is_none() {
            return;
        }
    }
}

fn clients(shrinker: &mut Shrinker<'_>) {
    if shrinker.scenario().runtime.driver() == Driver::Clients
        && let Some(change) = without_idle_clients(shrinker.scenario())
    {
        shrinker.try_one(change, MANY);
    }
}

fn nodes(shrinker: &mut Shrinker<'_>) {
    while shrinker.scenario().plan.nodes > 1 && !shrinker.is_over() {
        let nodes = shrinker.scenario().plan.nodes;
        let without = |scenario: &Scenario, place| without_node(scenario, NodeId::at(nodes - 1 - place));
        if shrinker.try_all(nodes, without, MANY).is_none() {
            return;
        }
    }
}

/// Makes the environment reliable: no lost or delayed messages, no wrong clocks.
fn environment(shrinker: &mut Shrinker<'_>) {
    let changes: &[fn(&mut Scenario)] = &[
        |scenario| {
            let network = &mut scenario.plan.network;
            (network.loss, network.duplicate, network.reorder) = (Ppm::ZERO, Ppm::ZERO, Ppm::ZERO);
        },
        |scenario| scenario.plan.network.loss = Ppm::ZERO,
        |scenario| scenario.plan.network.duplicate = Ppm::ZERO,
        |scenario| scenario.plan.network.reorder = Ppm::ZERO,
        |scenario| {
            let NetworkPlan { delay, client_delay, .. } = &mut scenario.plan.network;
            (*delay, *client_delay) = (fixed_delay(*delay), fixed_delay(*client_delay));
        },
        |scenario| scenario.plan.network.client_delay = fixed_delay(scenario.plan.network.client_delay),
        |scenario| scenario.plan.disk = DiskPlan { sync: fixed_delay(scenario.plan.disk.sync), ..scenario.plan.disk },
        |scenario| scenario.plan.disk = DiskPlan { sync: Delay::Fixed(Span::ZERO), ..scenario.plan.disk },
        |scenario| scenario.plan.clock = ClockPlan { offset: (0, 0), drift: Ppm::ZERO },
        |scenario| scenario.plan.clock.offset = (0, 0),
        |scenario| scenario.plan.clock.drift = Ppm::ZERO,
    ];
    for change in changes {
        let scenario = shrinker.scenario();
        let calmer = changed(scenario, change);
        let same = (calmer.plan.network, calmer.plan.disk, calmer.plan.clock)
            == (scenario.plan.network, scenario.plan.disk, scenario.plan.clock);
        if !same && !shrinker.is_over() {
            shrinker.try_one(calmer, MANY);
        }
    }
}

/// Returns a fixed delay with the typical value of the given one.
fn fixed_delay(delay: Delay) -> Delay {
    match delay {
        Delay::Fixed(_) => delay,
        Delay::Uniform(low, high) => Delay::Fixed(Span::nanos(low.as_nanos().midpoint(high.as_nanos()))),
        Delay::Exponential { mean, .. } => Delay::Fixed(mean),
        Delay::LogNormal { median, .. } => Delay::Fixed(median),
    }
}

/// Resets the protocol's parameters to their defaults.
pub(super) fn configuration(shrinker: &mut Shrinker<'_>) {
    for param in shrinker.scenario().protocol.params {
        let scenario = shrinker.scenario();
        let plain = changed(scenario, |scenario| match default_value(param) {
            Some(value) => scenario.config.set(param.name, value),
            None => scenario.config.remove(param.name),
        });
        if plain.config.get(param.name) != scenario.config.get(param.name) && !shrinker.is_over() {
            shrinker.try_one(plain, MANY);
        }
    }
}

fn default_value(param: &'static Param) -> Option<Value> {
    Args::defaults(std::slice::from_ref(param)).get(param.name).cloned()
}

/// Simplifies each fault: until the end instead of for some time, one node instead of several, all
/// messages instead of some.
fn simplify_faults(shrinker: &mut Shrinker<'_>) {
    for place in 0..shrinker.scenario().plan.faults.len() {
        loop {
            let scenario = shrinker.scenario();
            let Some(fault) = scenario.plan.faults.get(place) else { return };
            let mut changes = Vec::new();
            if fault.lasting.is_some() {
                changes.push(changed(scenario, |scenario| scenario.plan.faults[place].lasting = None));
            }
            for param in fault.kind.params {
                for value in fault.args.get(param.name).map_or_else(Vec::new, |value| simpler(param, value)) {
                    changes.push(changed(scenario, |scenario| scenario.plan.faults[place].args.set(param.name, value)));
                }
            }
            let simpler = |_: &Scenario, place: usize| changes[place].clone();
            if shrinker.is_over() || shrinker.try_all(changes.len(), simpler, FEW).is_none() {
                break;
            }
        }
    }
}

/// Returns simpler alternatives to a value.
fn simpler(param: &Param, value: &Value) -> Vec<Value> {
    use shaketable_sim::param::target::Target;
    match (param.shape, value) {
        (_, Value::Target(Target::Each(targets))) => {
            let without = |gone: usize| {
                let mut left: Vec<Target> = targets.clone();
                left.remove(gone);
                Value::Target(if left.len() == 1 { left.remove(0) } else { Target::Each(left) })
            };
            (0..targets.len()).map(without).collect()
        }
        (Shape::Flag, Value::Flag(true)) => vec![Value::Flag(false)],
        (Shape::Odds, Value::Odds(odds)) if param.name == "odds" && *odds != Ppm::ONE => vec![Value::Odds(Ppm::ONE)],
        _ => Vec::new(),
    }
}

/// Shortens periods in which nothing is planned.
fn idle_time(shrinker: &mut Shrinker<'_>) {
    let mut place = 0;
    while !shrinker.is_over() {
        let scenario = shrinker.scenario();
        let times = times(scenario);
        let Some(&[from, to]) = times.get(place..place + 2) else { return };
        let gap = to.since(from);
        let cut = |scenario: &Scenario, place: usize| {
            let less = Span::nanos(gap.as_nanos() / 10 * [9, 5][place]);
            let moved = |at| if at >= to { at - less } else { at };
            let mut earlier = with_times(scenario, &moved);
            earlier.plan.duration = earlier.plan.duration - less;
            earlier.plan.heal = earlier.plan.heal.map(|heal| Heal { at: moved(heal.at), ..heal });
            earlier
        };
        // A fault that is aimed at a milestone may return to its old time, which is no progress.
        let has_aims = shrinker.provenance.as_ref().is_some_and(|known| known.has_immediate_aims());
        let (kept, latest) = (shrinker.kept, to - Span::nanos(gap.as_nanos() / 4));
        let has_moved = |new: &Failing| self::times(&new.scenario).get(place + 1).is_none_or(|&at| at <= latest);
        let try_cuts = |shrinker: &mut Shrinker<'_>| _ = shrinker.try_all(2, cut, FEW);
        match gap >= Span::millis(100) {
            true if has_aims => shrinker.on_trial(try_cuts, has_moved),
            true => try_cuts(shrinker),
            false => {}
        }
        if shrinker.kept == kept {
            place += 1;
        }
    }
}

/// Makes cosmetic changes: round times and small numbers.
fn polish(shrinker: &mut Shrinker<'_>) {
    for names in [Names::ALL, Names::VALUES, Names::KEYS] {
        if let Some(change) = with_small_names(shrinker.scenario(), names) {
            shrinker.try_one(change, FEW);
        }
    }
    for unit in [Span::millis(100), Span::millis(10), Span::millis(1), Span::micros(100)] {
        let all = with_times(shrinker.scenario(), &|at| rounded(at, unit));
        if times(&all) == times(shrinker.scenario()) || shrinker.is_over() || shrinker.try_one(all, FEW) {
            continue;
        }
        for time in times(shrinker.scenario()) {
            let scenario = shrinker.scenario();
            let one = with_times(scenario, &|at| if at == time { rounded(at, unit) } else { at });
            if times(&one) != times(scenario) && !shrinker.is_over() {
                shrinker.try_one(one, ONCE);
            }
        }
    }
}
