//! Test commands: a scenario's own tests as its workload.
//!
//! Each start of a command is an `operation`. The `schedule` decides on the starts, `jobs` runs and
//! judges them on their machines, and `protocol` connects both to the simulator.
//!
//! The simulator's clients are slots for one command each. The first client's machine is the test
//! machine.

mod completion;
mod jobs;
mod operation;
mod protocol;
mod schedule;

use shaketable_sim::id::NodeId;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::Setting;
use shaketable_sim::protocol::internal::{PropertyEvent, PropertyKind, PropertyState};
use shaketable_sim::rng::{Seed, Stream};
use shaketable_sim::time::Span;

use super::config::{CommandLine, Config, Program, intern};
use super::io::Action;
use crate::runtime::Driver;

pub(super) use completion::add_remarks;
pub(super) use jobs::{Jobs, OUTPUT_HEADING, TIMED_OUT};
pub(super) use operation::Start;
pub(super) use protocol::{protocol, workload};

/// The directory of the templates in a container.
pub(super) const IMAGE_TEMPLATES: &str = "/opt/antithesis/test/v1";

/// The default time limit for a command that may need long.
const LONG_WITHIN: Span = Span::secs(600);

/// The default time limit for other commands.
const DEFAULT_WITHIN: Span = Span::secs(120);

/// The seeds of commands are below this, so that scripts are readable.
const SEEDS: u64 = 1_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    During,
    After,
    First,
    Parallel,
    Serial,
    Singleton,
    Anytime,
    Eventually,
    Finally,
}

impl Kind {
    pub(super) const PREFIXES: [(&str, Kind); 7] = [
        ("first_", Kind::First),
        ("parallel_driver_", Kind::Parallel),
        ("serial_driver_", Kind::Serial),
        ("singleton_driver_", Kind::Singleton),
        ("anytime_", Kind::Anytime),
        ("eventually_", Kind::Eventually),
        ("finally_", Kind::Finally),
    ];

    pub(super) fn of_file(name: &str) -> Option<Kind> {
        Kind::PREFIXES.into_iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, kind)| kind)
    }

    fn is_driver(self) -> bool {
        matches!(self, Kind::Parallel | Kind::Serial | Kind::Singleton)
    }

    /// Returns whether a template runs such commands during the faults.
    pub(super) fn is_workload(self) -> bool {
        self.is_driver() || self == Kind::Anytime
    }

    fn is_final(self) -> bool {
        matches!(self, Kind::Eventually | Kind::Finally)
    }
}

pub(super) struct TestCommand {
    /// `during`, `after`, or `TEMPLATE/FILE`.
    pub(super) id: String,
    pub(super) kind: Kind,
    /// Whether its property includes the template, because another has a file of the same name.
    pub(super) is_qualified: bool,
    /// The machines that have the command. There is at least one.
    pub(super) places: Vec<(NodeId, CommandLine)>,
}

impl TestCommand {
    pub(super) fn template(&self) -> Option<&str> {
        self.id.split_once('/').map(|(template, _)| template)
    }

    fn property_id(&self) -> &str {
        if self.is_qualified { &self.id } else { self.name() }
    }

    pub(super) fn name(&self) -> &str {
        self.id.split_once('/').map_or(&self.id, |(_, file)| file)
    }

    fn launch(&self, seed: u64) -> Launch<'_> {
        let (machine, line) = &self.places[(seed % self.places.len() as u64) as usize];
        Launch { machine: *machine, command: self, line, seed }
    }

    fn sample(&self, rng: &mut Stream) -> Launch<'_> {
        self.launch(rng.below(SEEDS))
    }

    fn property(&self, state: PropertyState) -> Action {
        // A few seeds cannot be expected to run every command of every template.
        let kind = if self.template().is_some() { PropertyKind::OptionalCommand } else { PropertyKind::Command };
        let location = super::printable(&self.places[0].1.template);
        Action::Property(PropertyEvent::new("command", self.property_id(), kind, &location, state))
    }
}

/// A start of a command, resolved to its machine.
#[derive(Clone, Copy)]
pub(super) struct Launch<'a> {
    pub(super) machine: NodeId,
    command: &'a TestCommand,
    line: &'a CommandLine,
    seed: u64,
}

/// The validated content of `[program.test]`, with the templates of the images.
#[derive(Default)]
pub(super) struct Tests {
    pub(super) commands: Vec<TestCommand>,
    /// The number of slots for templates. One more is for all other commands.
    pub(super) concurrency: usize,
    /// The time limit after the heal, if the scenario has chosen one.
    pub(super) within: Option<Span>,
    /// Whether each command has a default limit of its own, and a run can pass without a driver
    /// that exceeds it.
    pub(super) is_patient: bool,
    pub(super) env: Vec<(&'static str, String)>,
    pub(super) from_images: bool,
}

impl Tests {
    pub(super) fn has_image_templates(&self) -> bool {
        self.from_images
    }

    /// Returns whether a template has drivers or `anytime_` commands.
    pub(super) fn has_workload(&self) -> bool {
        self.commands.iter().any(|command| command.kind.is_workload())
    }

    /// Returns whether this is the property of a driver or an `anytime_` command.
    pub(super) fn is_workload(&self, property: &str) -> bool {
        self.commands.iter().any(|command| command.kind.is_workload() && command.property_id() == property)
    }

    /// Returns whether a template has no final check left once one of its commands is killed.
    pub(super) fn relies_on_finally(&self, template: Option<&str>) -> bool {
        let checks = self.select(template, Kind::is_final);
        !checks.is_empty() && checks.iter().all(|check| check.kind == Kind::Finally)
    }

    /// Returns whether a template has a check that a killed command prevents.
    pub(super) fn has_finally(&self, template: Option<&str>) -> bool {
        !self.select(template, |kind| kind == Kind::Finally).is_empty()
    }

    /// Returns the sorted names of the templates.
    pub(super) fn templates(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.commands.iter().filter_map(TestCommand::template).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    pub(super) fn command(&self, id: &str) -> Option<&TestCommand> {
        self.commands.iter().find(|command| command.id == id)
    }

    fn launch(&self, start: &Start) -> Option<Launch<'_>> {
        Some(self.command(&start.command)?.launch(start.seed))
    }

    fn select_template(&self, stated: Option<&'static str>, seed: Seed) -> Option<&'static str> {
        stated.or_else(|| seed.stream("template").pick(&self.templates()).map(|name| intern(name)))
    }

    /// Returns the commands of some kinds that a run of this template can start.
    fn select(&self, template: Option<&str>, wanted: impl Fn(Kind) -> bool) -> Vec<&TestCommand> {
        let applies = |command: &&TestCommand| command.template().is_none() || command.template() == template;
        self.commands.iter().filter(applies).filter(|command| wanted(command.kind)).collect()
    }
}

pub(super) fn driver(program: &Program) -> Driver {
    match &program.tests {
        Some(tests) => Driver::Commands(tests.concurrency + 1),
        None if program.client.is_some() || program.maelstrom.is_some() => Driver::Clients,
        None => Driver::Programs,
    }
}

/// Returns whether the programs are the workload of a run. A `first_` command may start them.
pub(super) fn is_self_driven(program: &Program, setting: &Setting<'_>) -> bool {
    let Some(tests) = &program.tests else { return setting.workload.name == protocol::NO_WORKLOAD };
    let template = tests.select_template(stated_template(setting.args), setting.seed);
    tests.select(template, |kind| kind != Kind::First).is_empty()
}

/// Returns `test.template` in the values of `[program]`.
pub(super) fn stated_template(args: &Args) -> Option<&'static str> {
    let Value::Table(test) = args.get("test")? else { return None };
    test.get("template").map(|_| intern(test.text("template")))
}

/// Sets `test.template` to the template that a seed selects.
pub(super) fn pin_template(program: &Program, args: &mut Args, seed: Seed) {
    if let Some(name) = program.tests.as_ref().and_then(|tests| tests.select_template(stated_template(args), seed)) {
        let mut test = args.get("test").map_or_else(Args::default, |_| args.table("test").clone());
        test.set("template", Value::Text(name.to_owned()));
        args.set("test", Value::Table(test));
    }
}

/// Returns the `first_` command of a run, which is part of its start-up.
pub(super) fn first(config: &Config, seed: Seed) -> Option<Launch<'_>> {
    let (tests, rng) = (config.program.tests.as_ref()?, &mut seed.stream("first command"));
    let candidates = tests.select(tests.select_template(config.test_template, seed), |kind| kind == Kind::First);
    let command = *rng.pick(&candidates)?;
    Some(command.sample(rng))
}

/// Declares the property of each command, so that reports list those that never ran.
pub(super) fn declarations(program: &Program) -> impl Iterator<Item = Action> {
    program.tests.iter().flat_map(|tests| &tests.commands).map(|command| command.property(PropertyState::Declared))
}
