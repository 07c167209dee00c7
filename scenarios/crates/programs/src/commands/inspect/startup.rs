//! Inspects the start-up of a cluster, and its operation templates.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::Write;

use serde_json::json;
use shaketable_core::output::own_files;
use shaketable_core::output::streams::stdout;
use shaketable_core::output::terminal::unless_closed;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_text::Exit;

use super::files::remove_mounted_files;
use super::{Inspect, cannot_write, report};
use crate::runtime::Supervised;
use crate::startup::boot::{Booted, Ending};
use crate::startup::rehearsal::Problem;

pub(super) fn rehearse(args: &Inspect, scenario: &Scenario) -> Result<Exit, String> {
    let programs = (scenario.runtime as &dyn Any).downcast_ref::<Supervised>();
    let rehearsal = programs.and_then(|programs| programs.rehearse(&scenario.setting(None, Seed(0))));
    let path = scenario.path.display();
    let (transcript, result) = rehearsal.ok_or_else(|| format!("{path} has no table [program.operations]"))?;
    let (exit, result, reason) = match result {
        Ok(()) => (Exit::Pass, "ready", "every template works".to_owned()),
        Err(Problem::Template(why)) => (Exit::Inconclusive, "failed", format!("{path}, {why}")),
        Err(Problem::Cluster(why)) => (Exit::Inconclusive, "not ready", why),
    };
    let gap = if result == "failed" { "\n" } else { "" };
    let json = json!({ "exit": exit.code(), "result": result, "reason": reason, "transcript": transcript });
    report(args, &format!("{transcript}{gap}{result}: {reason}\n"), json).map(|()| exit)
}

pub(super) fn programs(scenario: &Scenario) -> Result<&'static Supervised, &'static str> {
    (scenario.runtime as &dyn Any).downcast_ref().ok_or("the scenario does not run programs")
}

pub(super) fn boot(args: &Inspect, scenario: &Scenario, seed: Seed, quiet: bool) -> Result<Exit, String> {
    let programs = programs(scenario)?;
    let redaction = programs.redaction();
    let (mut written, mut logs) = (Ok(()), BTreeMap::<String, String>::new());
    let mut log = |time: Span, node: &str, line: &str| {
        let line = redaction.masked(line);
        let stamp = format!("{:3}.{:03}", time.as_nanos() / 1_000_000_000, time.as_nanos() / 1_000_000 % 1000);
        let _ = writeln!(logs.entry(node.to_owned()).or_default(), "{stamp} {line}");
        if !quiet && !args.format.is_json() && written.is_ok() {
            written = writeln!(stdout(), "{stamp} {node} | {line}");
        }
    };
    let booted = programs.boot(&scenario.drawn(seed).setting(None, seed), args.export.as_deref(), &mut log);
    let Booted { ending, failures, warnings } = booted.map_err(|error| error.to_string())?;
    unless_closed(written).map_err(|error| format!("cannot write: {error}"))?;
    if let Some(to) = &args.export {
        own_files::mark_export(to).map_err(|error| cannot_write(to, &error))?;
        remove_mounted_files(to, &scenario.config).map_err(|error| cannot_write(to, &error))?;
        for (node, log) in &logs {
            fs::write(to.join(format!("{node}.log")), log).map_err(|error| cannot_write(to, &error))?;
        }
    }
    let (exit, result, reason) = match ending {
        Ending::Ready(time) => (Exit::Pass, "ready", format!("the cluster started in {time}")),
        Ending::Exited(story) => (Exit::Violation, "failed", story),
        Ending::Inconclusive(why) => (Exit::Inconclusive, "not ready", why),
        Ending::Running(time) => (
            Exit::Inconclusive,
            "running",
            format!("no program exited in {time}; write a pattern `ready` in [program.log] to check readiness"),
        ),
    };
    let (reason, mut calls) = (redaction.masked(&reason), failures.json());
    redaction.mask_json(&mut calls);
    let warnings = Vec::from_iter(warnings.iter().map(|warning| redaction.masked(warning)));
    let failures = redaction.masked(&failures.to_string());
    let mut json =
        json!({ "exit": exit.code(), "result": result, "reason": reason, "logs": logs, "failed-calls": calls });
    let warned: String = warnings.iter().map(|warning| format!("warning: {warning}\n")).collect();
    json["warnings"] = warnings.into();
    report(args, &format!("\n{failures}\n{warned}{result}: {reason}\n"), json).map(|()| exit)
}
