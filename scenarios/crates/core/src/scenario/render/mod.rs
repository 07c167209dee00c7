//! Writes a scenario as a file, with all of its values.

mod sections;

use std::fmt::Write;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::faults::{InjectedFault, PlannedFault};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Bug;

use crate::runtime::Driver;
use crate::scenario::{Scenario, Strategy};
use crate::stored::case_defaults;
use sections::{heal_times, host_limit_args, sections, since_start};

/// The keys of faults whose values name nodes.
pub(super) const TARGET_KEYS: [&str; 4] = ["node", "from", "to", "groups"];

/// Writes what a seed draws before its run: the duration, the network, the protocol's parameters,
/// the heal, and the planned faults.
pub fn render_drawn(scenario: &Scenario, seed: Seed) -> String {
    let drawn = scenario.drawn(seed);
    let mut text = String::new();
    comment(&mut text, &format!("The configuration that seed {seed} generates from {}.", scenario.path.display()));
    keys(&mut text, &Args::new(vec![("duration", Value::Span(drawn.plan.duration))]));
    if scenario.strategy == Strategy::Auto {
        keys(&mut text, &Args::new(vec![("nodes", Value::Count(drawn.plan.nodes as u64))]));
        let sampled = sections(&drawn, false);
        let sampled = sampled
            .iter()
            .filter(|(name, _)| *name == "disk" || (*name == "clients" && drawn.runtime.driver() == Driver::Clients));
        sampled.for_each(|(name, args)| table(&mut text, name, args));
    }
    table(&mut text, "network", &drawn.plan.network.to_args());
    table(&mut text, drawn.protocol.name, &drawn.config);
    if let Some(mut heal) = drawn.plan.heal.as_ref().map(heal_times) {
        drawn.plan.extend_to().into_iter().for_each(|bound| heal.set("extend-to", Value::Span(bound)));
        if drawn.plan.has_permanent_failure() {
            heal.set("restore-quorum", Value::Flag(drawn.plan.restores_quorum));
        }
        if drawn.plan.finishes_faults && drawn.plan.heals_at_end() {
            heal.set("finish-faults", Value::Flag(true));
        }
        table(&mut text, "heal", &heal);
    }
    for fault in &drawn.plan.faults {
        text += "\n[[fault]]\n";
        text += &fault_line(&drawn, fault.kind.name, &non_default_args(fault));
    }
    text
}

/// Writes a scenario in which nothing is left to draw, with its faults as they are planned.
pub fn render_planned(drawn: &Scenario, bug: Option<&'static Bug>, seed: Seed) -> String {
    let mut text = String::new();
    body(&mut text, &Scenario { bug, ..drawn.clone() }, seed, &[]);
    for fault in &drawn.plan.faults {
        text += "\n[[fault]]\n";
        keys(&mut text, &Args::new(vec![(fault.kind.name, Value::Table(fault.written()))]));
    }
    text
}

/// Returns the keys of a planned fault whose values differ from the defaults.
fn non_default_args(fault: &PlannedFault) -> Args {
    let defaults = Args::defaults(fault.kind.params);
    let written = fault.written();
    let says = |(name, value): &(&'static str, &Value)| defaults.get(name) != Some(*value);
    Args::new(written.iter().filter(says).map(|(name, value)| (name, value.clone())).collect())
}

/// Writes everything that determines the run.
pub(crate) fn body(text: &mut String, scenario: &Scenario, seed: Seed, faults: &[InjectedFault]) {
    settings(text, scenario, seed, false);
    faults.iter().for_each(|applied| fault(text, scenario, applied));
}

/// Does the same for a saved case. If it `keeps_workload`, it has the parameters of the workload
/// that its script has replaced, from which its variations generate operations again.
pub(crate) fn case_body(
    text: &mut String,
    scenario: &Scenario,
    seed: Seed,
    faults: &[InjectedFault],
    keeps_workload: bool,
) {
    let config = case_defaults::as_new(scenario.protocol.name, &scenario.config);
    settings(text, &Scenario { config, ..scenario.clone() }, seed, keeps_workload);
    faults.iter().for_each(|applied| fault(text, scenario, applied));
}

/// Writes all values of a scenario but its faults, as its cases state them.
pub(super) fn render_settings(scenario: &Scenario) -> String {
    let mut text = String::new();
    // A case has its own faults, so it does not follow a key that depends on those of the scenario.
    let plan = Plan { restores_quorum: true, faults: Vec::new(), ..scenario.plan.clone() };
    settings(&mut text, &Scenario { plan, ..scenario.clone() }, Seed(0), false);
    table(&mut text, "expect", &scenario.bounds());
    text
}

fn settings(text: &mut String, scenario: &Scenario, seed: Seed, keeps_workload: bool) {
    let protocol = match scenario.bug {
        Some(bug) => format!("{}/{}", scenario.protocol.name, bug.name),
        None => scenario.protocol.name.to_owned(),
    };
    let seeds = format!("{seed}..{}", seed.0.saturating_add(1));
    *text += "\n";
    keys(
        text,
        &Args::new(vec![
            ("protocol", Value::Text(protocol)),
            ("nodes", Value::Count(scenario.plan.nodes as u64)),
            ("duration", Value::Span(scenario.plan.duration)),
            ("seeds", Value::Text(seeds)),
        ]),
    );
    table(text, scenario.protocol.name, &scenario.config);
    for (name, args) in sections(scenario, keeps_workload) {
        if name != "clients" || scenario.runtime.driver() == Driver::Clients {
            table(text, name, &args);
        } else if scenario.script.is_some() {
            table(text, name, &Args::default());
        }
        if name == "limits" {
            keys(text, &host_limit_args(scenario.host_limits));
        }
        if name == "clients" {
            script(text, scenario);
        }
    }
}

/// Writes the script with one operation per line, because there may be hundreds.
fn script(text: &mut String, scenario: &Scenario) {
    let Some(script) = &scenario.script else { return };
    *text += "script = [\n";
    for line in script {
        writeln!(text, "    {},", Value::Text(line.to_string())).expect("a string takes any text");
    }
    *text += "]\n";
}

/// Writes one line of a comment. Control characters become spaces.
pub(crate) fn comment(text: &mut String, line: &str) {
    let line: String = line.chars().map(|letter| if letter.is_control() { ' ' } else { letter }).collect();
    *text += format!("# {line}").trim_end();
    *text += "\n";
}

/// Returns the line of a fault, with the names of the services that it targets.
fn fault_line(scenario: &Scenario, kind: &str, args: &Args) -> String {
    let names = scenario.protocol.node_names;
    let entry = |(key, value): (&str, &Value)| match TARGET_KEYS.contains(&key) {
        true => format!("{key} = {}", names.apply(&value.to_string())),
        false => format!("{key} = {value}"),
    };
    match names.0.is_empty() {
        true => format!("{kind} = {}\n", Value::Table(args.clone())),
        false => format!("{kind} = {{ {} }}\n", args.iter().map(entry).collect::<Vec<_>>().join(", ")),
    }
}

fn fault(text: &mut String, scenario: &Scenario, applied: &InjectedFault) {
    let mut args = applied.args.clone();
    args.set("at", Value::Span(since_start(applied.at)));
    if let Some(lasting) = applied.lasting {
        args.set("for", Value::Spans(lasting, lasting));
    }
    if applied.permanent {
        args.set("permanent", Value::Flag(true));
    }
    *text += "\n[[fault]]\n";
    *text += &fault_line(scenario, applied.kind, &args);
}

pub(crate) fn table(text: &mut String, name: &str, args: &Args) {
    *text += &format!("\n[{name}]\n");
    keys(text, args);
}

fn keys(text: &mut String, args: &Args) {
    for (name, value) in args.iter() {
        *text += &format!("{name} = {value}\n");
    }
}
