//! Describes an execution by its content, so that a scenario and its reloaded case share results.

use shaketable_core::runtime::Driver;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Setting;
use shaketable_sim::result::properties::split_property;

use crate::keys::search::REVIEW;
use crate::machine::directions::Probe;
use crate::machine::inputs::images;
use crate::spec::program::Program;
use crate::workload::test_commands::driver;

/// The tables of `[program]` that gain keys after they are read. In others, such as `env` and
/// `groups`, the order of the keys matters.
const COMPLETED_TABLES: [&str; 2] = ["discovery", "test"];

/// Equal keys must mean equal executions. The reverse only saves time.
pub(super) fn of(program: &Program, setting: &Setting<'_>) -> String {
    let Setting { plan, args, bug: _, seed, workload, script, check_level: _ } = *setting;
    let mut args = sorted(args);
    for name in COMPLETED_TABLES {
        if let Some(Value::Table(table)) = args.get(name) {
            // Only the conclusion depends on this key.
            let executed = table.iter().filter(|(key, _)| *key != REVIEW.name);
            let executed = Args::new(executed.map(|(key, value)| (key, value.clone())).collect());
            args.set(name, Value::Table(sorted(&executed)));
        }
    }
    let faults: Vec<String> = plan.faults.iter().map(describe_fault).collect();
    // The other directions follow from the rest of the key.
    let probe = Probe::of(plan);
    let mut plan = Plan { faults: Vec::new(), directions: None, ..plan.clone() };
    // The cache itself compares the properties that programs report.
    let disabled = plan.disabled_properties().iter().filter(|name| split_property(name).is_none());
    plan.check.disabled = Some(disabled.cloned().collect());
    plan.clients.mix = sorted(&plan.clients.mix);
    if driver(program) != Driver::Clients {
        // It has no effect without clients, so a case does not state it.
        plan.clients.round_robin = None;
    }

    // What the loader has resolved on the host, and the values that `args` only refers to.
    let layers: Vec<&str> = program.layers.iter().map(|(_, copy)| copy.digest.as_str()).collect();
    let host =
        (&program.paths.base, &program.paths.searched, &program.mounts, images(program), layers, &program.redaction);
    format!("{:?}", (seed, workload.name, args, plan, probe, faults, script, host))
}

fn sorted(args: &Args) -> Args {
    let mut entries: Vec<(&'static str, Value)> = args.iter().map(|(name, value)| (name, value.clone())).collect();
    entries.compact_sort_by_key(|(name, _)| *name);
    Args::new(entries)
}

fn describe_fault(fault: &PlannedFault) -> String {
    let PlannedFault { kind, args, start, from, until, times, lasting, permanent, is_generated } = fault;
    format!("{:?}", (kind.name, sorted(args), start, from, until, times, lasting, permanent, is_generated))
}
