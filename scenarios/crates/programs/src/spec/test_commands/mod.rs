//! Test commands: a scenario's own tests as its workload.
//!
//! Each start of a command is an `operation`.
//!
//! The simulator's clients are slots for one command each. The first client's machine is the test
//! machine.

pub(crate) mod operation;
pub(crate) mod selection;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::CheckKind;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::result::properties::{PropertyEvent, PropertyKind, PropertyState};

use super::program::{Program, intern};
use super::template::CommandLine;
use super::text::printable;

pub(crate) use operation::Start;

/// The directory of the templates in a container.
pub(crate) const IMAGE_TEMPLATES: &str = "/opt/antithesis/test/v1";

/// The default time limit for a command that may need long.
pub(crate) const LONG_WITHIN: Span = Span::secs(600);

/// The default time limit for other commands.
pub(crate) const DEFAULT_WITHIN: Span = Span::secs(120);

/// The seeds of commands are below this, so that scripts are readable.
const SEEDS: u64 = 1_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    During,
    After,
    First,
    Parallel,
    Serial,
    Singleton,
    Anytime,
    Eventually,
    Finally,
    Suite,
}

impl Kind {
    pub(crate) const PREFIXES: [(&str, Kind); 7] = [
        ("first_", Kind::First),
        ("parallel_driver_", Kind::Parallel),
        ("serial_driver_", Kind::Serial),
        ("singleton_driver_", Kind::Singleton),
        ("anytime_", Kind::Anytime),
        ("eventually_", Kind::Eventually),
        ("finally_", Kind::Finally),
    ];

    pub(crate) fn of_file(name: &str) -> Option<Kind> {
        Kind::PREFIXES.into_iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, kind)| kind)
    }

    pub(crate) fn is_driver(self) -> bool {
        matches!(self, Kind::Parallel | Kind::Serial | Kind::Singleton)
    }

    /// Returns whether a template runs such commands during the faults.
    pub(crate) fn is_workload(self) -> bool {
        self.is_driver() || self == Kind::Anytime
    }

    pub(crate) fn is_final(self) -> bool {
        matches!(self, Kind::Eventually | Kind::Finally)
    }
}

pub(crate) struct TestCommand {
    /// `suite`, `during`, `after`, or `TEMPLATE/FILE`.
    pub(crate) id: String,
    pub(crate) kind: Kind,
    /// Whether its property includes the template, because another has a file of the same name.
    pub(crate) is_qualified: bool,
    /// The machines that have the command. There is at least one.
    pub(crate) places: Vec<(NodeId, CommandLine)>,
}

impl TestCommand {
    pub(crate) fn template(&self) -> Option<&str> {
        self.id.split_once('/').map(|(template, _)| template)
    }

    pub(crate) fn property_id(&self) -> &str {
        if self.is_qualified { &self.id } else { self.name() }
    }

    pub(crate) fn name(&self) -> &str {
        self.id.split_once('/').map_or(&self.id, |(_, file)| file)
    }

    pub(crate) fn launch(&self, seed: u64) -> Launch<'_> {
        let (machine, line) = &self.places[(seed % self.places.len() as u64) as usize];
        Launch { machine: *machine, command: self, line, seed }
    }

    pub(crate) fn sample(&self, rng: &mut Stream) -> Launch<'_> {
        self.launch(rng.below(SEEDS))
    }

    pub(crate) fn property(&self, state: PropertyState) -> PropertyEvent {
        // A few seeds cannot be expected to run every command of every template.
        let kind = if self.template().is_some() { PropertyKind::OptionalCommand } else { PropertyKind::Command };
        let location = printable(&self.places[0].1.template);
        PropertyEvent::new(CheckKind::Command, self.property_id(), kind, &location, state)
    }
}

/// A start of a command, resolved to its machine.
#[derive(Clone, Copy)]
pub(crate) struct Launch<'a> {
    pub(crate) machine: NodeId,
    pub(crate) command: &'a TestCommand,
    pub(crate) line: &'a CommandLine,
    pub(crate) seed: u64,
}

/// The validated content of `[program.test]`, with the templates of the images.
#[derive(Default)]
pub(crate) struct Tests {
    pub(crate) commands: Vec<TestCommand>,
    /// The number of slots for templates. One more is for all other commands.
    pub(crate) concurrency: usize,
    /// The time limit after the heal, if the scenario has chosen one.
    pub(crate) within: Option<Span>,
    /// Whether each command has a default limit of its own, and a run can pass without a driver
    /// that exceeds it.
    pub(crate) is_patient: bool,
    pub(crate) env: Vec<(&'static str, String)>,
    pub(crate) from_images: bool,
    /// The command that ends the start-up, on the test machine.
    pub(crate) setup: Option<CommandLine>,
}

impl Program {
    /// Returns the commands of `[program.test]`, whether they replace the clients or follow them.
    pub(crate) fn test_commands(&self) -> Option<&Tests> {
        self.tests.as_ref().or(self.after_clients.as_ref())
    }
}

impl Tests {
    pub(crate) fn has_image_templates(&self) -> bool {
        self.from_images
    }

    /// Returns the suite. A scenario that has one has no other commands.
    pub(crate) fn suite(&self) -> Option<&TestCommand> {
        self.commands.first().filter(|command| command.kind == Kind::Suite)
    }

    /// Returns whether a template has drivers or `anytime_` commands.
    pub(crate) fn has_workload(&self) -> bool {
        self.commands.iter().any(|command| command.kind.is_workload())
    }

    /// Returns whether this is the property of a driver or an `anytime_` command.
    pub(crate) fn is_workload(&self, property: &str) -> bool {
        self.commands.iter().any(|command| command.kind.is_workload() && command.property_id() == property)
    }

    /// Returns whether a template has no final check left once one of its commands is killed.
    pub(crate) fn relies_on_finally(&self, template: Option<&str>) -> bool {
        let checks = self.select(template, Kind::is_final);
        !checks.is_empty() && checks.iter().all(|check| check.kind == Kind::Finally)
    }

    /// Returns whether a template has a check that a killed command prevents.
    pub(crate) fn has_finally(&self, template: Option<&str>) -> bool {
        !self.select(template, |kind| kind == Kind::Finally).is_empty()
    }

    /// Returns the sorted names of the templates.
    pub(crate) fn templates(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.commands.iter().filter_map(TestCommand::template).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    pub(crate) fn command(&self, id: &str) -> Option<&TestCommand> {
        self.commands.iter().find(|command| command.id == id)
    }

    pub(crate) fn launch(&self, start: &Start) -> Option<Launch<'_>> {
        Some(self.command(&start.command)?.launch(start.seed))
    }

    pub(crate) fn select_template(&self, stated: Option<&'static str>, seed: Seed) -> Option<&'static str> {
        stated.or_else(|| seed.stream("template").pick(&self.templates()).map(|name| intern(name)))
    }

    /// Returns the commands of some kinds that a run of this template can start.
    pub(crate) fn select(&self, template: Option<&str>, wanted: impl Fn(Kind) -> bool) -> Vec<&TestCommand> {
        let applies = |command: &&TestCommand| command.template().is_none() || command.template() == template;
        self.commands.iter().filter(applies).filter(|command| wanted(command.kind)).collect()
    }
}

/// Returns `test.template` in the values of `[program]`.
pub(crate) fn stated_template(args: &Args) -> Option<&'static str> {
    let Value::Table(test) = args.get("test")? else { return None };
    test.get("template").map(|_| intern(test.text("template")))
}

/// Returns the `first_` command of a run, which is part of its start-up.
pub(crate) fn first<'a>(program: &'a Program, template: Option<&'static str>, seed: Seed) -> Option<Launch<'a>> {
    let (tests, rng) = (program.tests.as_ref()?, &mut seed.stream("first command"));
    let candidates = tests.select(tests.select_template(template, seed), |kind| kind == Kind::First);
    let command = *rng.pick(&candidates)?;
    Some(command.sample(rng))
}
