//! The commands `test` and `inspect`, and the options that programs add to the other commands.

pub mod inspect;
mod maelstrom;
mod maelstrom_options;
mod maelstrom_scenario;
pub mod test;
#[cfg(test)]
mod tests;

use clap::builder::ArgPredicate;
use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use shaketable_commands::Extension;
use shaketable_commands::commands::dispatch::selection::{Selector, select};
use shaketable_commands::commands::dispatch::{Command, Session, exit_of, outputs, refuse_arguments};
use shaketable_commands::commands::{check, overwrite};
use shaketable_commands::search::hunt::Guides;
use shaketable_core::guard::Restarts;
use shaketable_core::scenario::files;
use shaketable_text::Exit;

use crate::backend::Programs;
use crate::hunt::ProgramGuides;
use crate::machine::payloads;
use crate::machine::snapshots::Snapshots;
use maelstrom_options::MaelstromTest;

/// The commands that accept the options of Maelstrom.
const WITH_MAELSTROM: [&str; 2] = ["run", "hunt"];

#[derive(Args, Debug)]
struct Options {
    /// Use at most this much memory for snapshots, which let runs skip the start-up; 0
    /// disables them [default: a quarter of the RAM, up to 4GiB]
    #[arg(long, global = true, env = "SHAKETABLE_SNAPSHOT_MEMORY", value_parser = parse_memory)]
    #[arg(value_name = "SIZE", help_heading = "Programs")]
    snapshot_memory: Option<u64>,
    /// Keep the payloads of programs' packets out of pages, traces and reports [default: only if
    /// the variable `CI` is set]
    #[arg(long, global = true, env = "SHAKETABLE_NO_PAYLOADS", help_heading = "Programs")]
    #[arg(action = clap::ArgAction::SetTrue, value_parser = clap::builder::FalseyValueParser::new())]
    no_payloads: bool,
    /// Include the payloads of programs' packets even if the variable `CI` is set
    #[arg(long, global = true, env = "SHAKETABLE_PAYLOADS", help_heading = "Programs")]
    #[arg(action = clap::ArgAction::SetTrue, value_parser = clap::builder::FalseyValueParser::new())]
    payloads: bool,
}

impl Options {
    /// CI systems publish their results, and payloads may have credentials.
    fn omits_payloads(&self, command_needs_them: bool) -> bool {
        let is_ci = std::env::var("CI").is_ok_and(|value| !["", "0", "false"].contains(&&*value.to_lowercase()));
        self.no_payloads || (is_ci && !self.payloads && !command_needs_them)
    }
}

fn parse_memory(text: &str) -> Result<u64, String> {
    if text == "0" { Ok(0) } else { check::parse_size(text) }
}

#[derive(Subcommand, Debug)]
enum OwnCommand {
    /// Find bugs with an existing test suite and its Compose file
    ///
    /// The command first runs the suite without faults. For each kind of write in each test, it
    /// then lets the write take effect, and drops its response. It reports a violation if the test
    /// fails in that case, but passes if the write is refused instead. If the suite tests your own
    /// services, it must also pass after they have recovered from faults.
    ///
    /// The command writes a scenario and hunts it, so it has the exit codes of `hunt`.
    Test(test::TestArgs),
    /// Stop a run of programs to run a command or gdb, or to export files and packets
    Inspect(inspect::Inspect),
}

fn parsed<T: FromArgMatches>(matches: &ArgMatches) -> T {
    T::from_arg_matches(matches).unwrap_or_else(|error| error.exit())
}

impl Extension for Programs {
    fn extend(&self, command_line: clap::Command) -> clap::Command {
        OwnCommand::augment_subcommands(Options::augment_args(command_line)).mut_subcommands(with_maelstrom_options)
    }

    fn restarts(&self, matches: &ArgMatches) -> Option<Restarts> {
        match parsed(matches) {
            OwnCommand::Test(_) => Some(Restarts::Once),
            OwnCommand::Inspect(_) => None,
        }
    }

    fn guides(&self) -> &'static dyn Guides {
        &ProgramGuides
    }

    fn dispatch(&self, session: &Session<'_>, matches: &ArgMatches, command: Option<Command>) -> Exit {
        crate::decoders::register();
        let options: Options = parsed(matches);
        let command = command.ok_or_else(|| parsed(matches));
        if options.omits_payloads(matches!(&command, Err(OwnCommand::Inspect(args)) if args.writes_payloads())) {
            payloads::omit();
        }
        let command = match command {
            Ok(command) => Ok(command),
            Err(OwnCommand::Test(args)) => test::prepare(args, session.look.quiet).map(Command::Hunt),
            Err(OwnCommand::Inspect(args)) => return run_inspect(args, session),
        };
        match command.and_then(|command| with_inputs(command, matches, session)) {
            Ok(command) => {
                let enable = || Snapshots::enable(options.snapshot_memory, session.look.quiet);
                let _snapshots = has_many_runs(&command).then(enable);
                session.run(&command)
            }
            Err(exit) => exit,
        }
    }
}

fn with_maelstrom_options(command: clap::Command) -> clap::Command {
    if !WITH_MAELSTROM.contains(&command.get_name()) {
        return command;
    }
    // With `--bin`, the positional arguments belong to the node.
    MaelstromTest::augment_args(command).mut_args(|option| match option.is_positional() {
        true => option.default_value_if("bin", ArgPredicate::IsPresent, None),
        false => option,
    })
}

/// Selects the inputs of a command, or writes them if it has `--bin`.
fn with_inputs(mut command: Command, matches: &ArgMatches, session: &Session<'_>) -> Result<Command, Exit> {
    let own = matches.subcommand().filter(|(name, _)| WITH_MAELSTROM.contains(name));
    match own.map(|(_, matches)| parsed::<MaelstromTest>(matches)).filter(|test| test.bin.is_some()) {
        Some(test) => maelstrom::write_scenarios(&mut command, test, session)?,
        None => {
            let selected = select(&mut command, session).and_then(|()| session.check_budget(&command));
            selected.map_err(|error| refuse_arguments(&error))?;
        }
    }
    Ok(command)
}

fn run_inspect(mut args: inspect::Inspect, session: &Session<'_>) -> Exit {
    let Session { look, tables, .. } = session;
    let checked = Selector::new(session).single(&mut args.path, &args.compose).and_then(|()| {
        let outputs = [("--syscalls", outputs::unless_stdout(&args.syscalls)), ("--pcap", args.pcap.as_deref())];
        overwrite::check(&outputs, &|| files::with_included(vec![args.path.clone()], tables))
    });
    if let Err(error) = checked {
        return refuse_arguments(&error);
    }
    let is_starting = args.boot || args.operations;
    let _heartbeat = is_starting.then(|| look.progress.heartbeat(look.quiet, "starting the system"));
    exit_of(inspect::inspect(&args, look, tables))
}

fn has_many_runs(command: &Command) -> bool {
    matches!(
        command,
        Command::Run(_)
            | Command::Hunt(_)
            | Command::Ci(_)
            | Command::Shrink(_)
            | Command::Blame(_)
            | Command::Diff(_)
            | Command::Regress { .. }
    )
}
