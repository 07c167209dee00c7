//! Test commands as a workload.
//!
//! The `schedule` decides on their starts, and `suite` on those of a suite. `protocol` connects
//! both to the simulator, and `completion` finds out how far a run got.
//!
//! Commands are not started before a snapshot. That would help only templates with many short
//! commands, and every run from the start would pay for all instances. A waiting process would also
//! see its clocks jump, which could expire a deadline that it has already set.

mod completion;
mod protocol;
mod schedule;
mod suite;

use shaketable_core::runtime::Driver;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::Setting;
use shaketable_sim::result::properties::PropertyState;

use crate::machine::io::Action;
use crate::spec::program::Program;
use crate::spec::test_commands::{Kind, stated_template};

pub(crate) use completion::{add_remarks, has_passed, has_passed_last};
pub(crate) use protocol::{protocol, workload};
pub(crate) use suite::is_load;

pub(crate) fn driver(program: &Program) -> Driver {
    match &program.tests {
        Some(tests) => Driver::Commands(tests.concurrency + 1),
        None if program.client.is_some() || program.maelstrom.is_some() => Driver::Clients,
        None => Driver::Programs,
    }
}

/// Returns whether the programs are the workload of a run. A `first_` command may start them.
pub(crate) fn is_self_driven(program: &Program, setting: &Setting<'_>) -> bool {
    let Some(tests) = &program.tests else { return setting.workload.name == protocol::NO_WORKLOAD };
    let template = tests.select_template(stated_template(setting.args), setting.seed);
    tests.select(template, |kind| kind != Kind::First).is_empty()
}

/// Sets `test.template` to the template that a seed selects.
pub(crate) fn pin_template(program: &Program, args: &mut Args, seed: Seed) {
    if let Some(name) = program.tests.as_ref().and_then(|tests| tests.select_template(stated_template(args), seed)) {
        let mut test = args.get("test").map_or_else(Args::default, |_| args.table("test").clone());
        test.set("template", Value::Text(name.to_owned()));
        args.set("test", Value::Table(test));
    }
}

/// Declares the property of each command, so that reports list those that never ran.
pub(super) fn declarations(program: &Program) -> impl Iterator<Item = Action> {
    let commands = program.test_commands().into_iter().flat_map(|tests| &tests.commands);
    commands.map(|command| Action::Property(command.property(PropertyState::Declared)))
}
