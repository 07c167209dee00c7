//! The list of commands, and their dispatcher.

use std::io;

use clap::{ArgMatches, FromArgMatches, Parser, Subcommand};
use shaketable_core::guard::Restarts;
use shaketable_core::output::own_files;
use shaketable_core::output::terminal::tell;
use shaketable_core::scenario::tables::Tables;
use shaketable_text::Exit;

use super::{
    blame, check, ci, completions, demo, diff, explain, hunt, list, merge, metrics, new, regress, replay, run, schema,
    shrink, trace,
};
use crate::options::{Format, Look};
use crate::search::hunt::Guides;

mod groups;
mod options;
pub mod outputs;
pub mod selection;

pub use options::CommandLine;
pub(crate) use options::parse;

/// Deterministic simulation testing for distributed systems
#[derive(Parser, Debug)]
#[command(name = "shaketable", version, after_help = EXIT_CODES, subcommand_required = true)]
#[command(arg_required_else_help = true)]
struct Root {
    #[command(flatten)]
    look: Look,
}

pub const EXIT_CODES: &str = "\
Exit codes:
    0  all results are as expected
    1  an unexpected violation occurred, or an expected one did not
    2  the arguments or an input file are invalid
    3  inconclusive: a budget ran out, a bound is undecided, or a program cannot be simulated
    4  nothing tested: no check could have failed, or the faults exceeded the fault model
    5  a run was nondeterministic, or a replay diverged from the recording
   70  Shaketable had an internal error
   75  `shrink` or `blame` ran out of budget; `shrink` resumes if you run it again
  130  the command was interrupted";

#[derive(Subcommand, Debug)]
pub enum Command {
    /// Take a one-minute tour: find and shrink a planted bug
    Demo(demo::Demo),
    /// Create a template for a Rust protocol or a Linux program
    New(new::New),
    /// Run scenarios over many seeds and check the expected results
    Run(run::Run),
    /// Merge the shards of a sweep or a hunt into one result
    ///
    /// The output is the same as if one command had run all seeds.
    Merge(merge::Merge),
    /// Search for unknown bugs with generated faults, until a budget is spent
    ///
    /// Repeat the command to resume the hunt. It exits with 0 if it has spent its budget and found
    /// nothing, and with 1 if it has found an unexpected violation.
    ///
    /// It exits with 3 if a run was inconclusive, or if the budget has ended before a hunt of
    /// programs has tried its whole list of faults. It exits with 4 if it has tested nothing, for
    /// example because no operation completed, or because it missed its canary, which is a planted
    /// bug that it must find. It exits with 5 if a repeated run gave a different result.
    Hunt(hunt::HuntArgs),
    /// Replay a saved case, a trace, or one seed of a scenario
    Replay(replay::Replay),
    /// Show the events of a run as text, a diagram, an HTML page or an export
    ///
    /// An event is shown if it matches all filters. Without filters, the `lanes`, `mermaid` and
    /// `dot` diagrams of a failing run show only the events that led to the violation.
    Trace(trace::Trace),
    /// Export a run's metrics for Prometheus, or generate a test for your alert rules
    Metrics(metrics::MetricsArgs),
    /// Compare two runs and show where and why they diverge
    ///
    /// Each run comes from a trace, a saved case or a scenario. With only one file, the second run
    /// is another seed, the same run without its planted bug, or the nearest passing run.
    Diff(diff::Diff),
    /// Shrink a failing run to a small counterexample
    Shrink(shrink::Shrink),
    /// Run the regression cases, each scenario's seeds, and then fresh seeds in CI
    Ci(ci::CiArgs),
    /// Check a recorded history of any system for linearizability
    ///
    /// Use `--level` to check other consistency models, or the isolation level of transactions.
    Check(check::Check),
    /// Add, list, replay and refresh regression cases
    Regress {
        #[command(subcommand)]
        what: regress::Regress,
    },
    /// Find the faults that a failure needs, and the events that made it likely
    ///
    /// For programs, the command first removes the faults that the failure does not need, and saves
    /// the result as a case.
    ///
    /// The command forks the failing run at selected events, and runs many continuations from each
    /// with different randomness. The failure probability at an event is the fraction of its
    /// continuations that fail too. A failure counts only if it occurs before, or shortly after,
    /// the time of the original failure.
    ///
    /// The continuations of a saved case keep its faults and their times. Those of a scenario with
    /// random faults sample new faults after the fork.
    Blame(blame::Blame),
    /// List scenarios, protocols, planted bugs, faults, checks, workloads or models
    List(list::List),
    /// Explain a word of a report, a protocol, a bug, a fault, a key or a limit
    Explain {
        /// Explain this name, such as `crash`, `raft/forgets-vote` or `nothing tested`
        #[arg(required = true)]
        name: Vec<String>,
        /// Choose the output format
        #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
        format: Format,
    },
    /// Print the JSON Schema of scenario files
    Schema {
        /// Print the schema for scenarios with `protocol = "program"`
        #[arg(long)]
        program: bool,
        /// Choose the output format, which is always JSON for a schema
        #[arg(long, value_parser = ["json"], default_value = "json")]
        format: String,
    },
    /// Print a shell completion script
    Completions {
        /// Generate the script for this shell
        shell: clap_complete::Shell,
        /// Choose the output format
        #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
        format: Format,
        /// Also write the manual pages into this directory, for packaging
        #[arg(long, hide = true, value_name = "DIR")]
        man_pages: Option<std::path::PathBuf>,
    },
}

impl Command {
    /// Returns the command of these arguments, unless it belongs to an extension.
    pub(crate) fn of(matches: &ArgMatches) -> Option<Command> {
        let is_own = matches.subcommand_name().is_some_and(Command::has_subcommand);
        is_own.then(|| Command::from_arg_matches(matches).unwrap_or_else(|error| error.exit()))
    }
}

/// The commands and options of a back end.
pub trait Extension: Sync {
    /// Declares them.
    fn extend(&self, command_line: clap::Command) -> clap::Command;

    /// Returns how the guard treats one of its commands. `None` if that needs no guard.
    fn restarts(&self, matches: &ArgMatches) -> Option<Restarts>;

    /// Returns the guides of the hunts of its scenarios.
    fn guides(&self) -> &'static dyn Guides;

    /// Runs any command, in place of [`Session::dispatch`]. `command` is `None` for one of its own.
    fn dispatch(&self, session: &Session<'_>, matches: &ArgMatches, command: Option<Command>) -> Exit;
}

/// What every command may use.
pub struct Session<'a> {
    pub look: Look,
    pub tables: Tables,
    pub(crate) command_line: CommandLine<'a>,
    pub(crate) guides: Option<&'static dyn Guides>,
}

impl Session<'_> {
    /// Selects the inputs of a command, and runs it.
    pub fn dispatch(&self, mut command: Command) -> Exit {
        match selection::select(&mut command, self).and_then(|()| self.check_budget(&command)) {
            Ok(()) => self.run(&command),
            Err(error) => refuse_arguments(&error),
        }
    }

    /// Checks that a hunt has a budget.
    ///
    /// # Errors
    /// If it has none, and its inputs have no default.
    pub fn check_budget(&self, command: &Command) -> Result<(), String> {
        let Command::Hunt(args) = command else { return Ok(()) };
        args.missing_budget(&self.tables).map_or(Ok(()), Err)
    }

    /// Runs a command whose inputs are selected.
    pub fn run(&self, command: &Command) -> Exit {
        let Session { ref look, tables, command_line, guides } = *self;
        if let Some(directory) = outputs::directory(command) {
            own_files::set_output_directory(directory);
        }
        if let Err(why) = outputs::spare_inputs(command, &tables) {
            return refuse_arguments(&why);
        }
        if outputs::junit(command).is_some_and(|junit| !junit.can_be_written()) {
            return Exit::Usage;
        }
        let _heartbeat = first_status(command).and_then(|status| look.progress.heartbeat(look.quiet, status));
        exit_of(match command {
            Command::Demo(args) => demo::demo(args, look, &tables),
            Command::New(args) => new::new(args),
            Command::Run(args) => run::run(args, look, tables),
            Command::Ci(args) => ci::ci(args, look, tables),
            Command::Regress { what } => regress::regress(what, look, &tables),
            Command::Check(args) => check::check(args, look),
            Command::Hunt(args) => hunt::hunt(args, look, tables, guides),
            Command::Merge(args) => merge::merge(args, look, tables, guides),
            Command::Replay(args) => replay::replay(args, look, &tables),
            Command::Trace(args) => trace::trace(args, look, &tables),
            Command::Metrics(args) => metrics::metrics(args, look, &tables),
            Command::Diff(args) => diff::diff(args, look, &tables),

            Command::Shrink(args) => shrink::shrink(args, look, &tables),
            Command::Blame(args) => blame::blame(args, look, &tables),
            Command::List(args) => list::list(args, look, &tables),
            Command::Explain { name, format } => explain::explain(&name.join(" "), *format, &tables),
            Command::Schema { program, .. } => schema::schema(&tables, *program),
            Command::Completions { man_pages: Some(directory), .. }
                if !completions::man_pages(command_line.full(), directory) =>
            {
                Ok(Exit::Usage)
            }
            Command::Completions { shell, format, .. } => {
                completions::completions(*shell, *format, command_line.full())
            }
        })
    }
}

/// Prints why the arguments of a command are invalid.
pub fn refuse_arguments(error: &str) -> Exit {
    tell(error);
    Exit::Usage
}

/// Returns the exit status of a command that may have failed to print its result.
pub fn exit_of(done: io::Result<Exit>) -> Exit {
    done.unwrap_or_else(|error: io::Error| {
        tell(&format!("error: cannot write: {error}\n"));
        Exit::Usage
    })
}

/// Returns the first status of a command that has a heartbeat. The other commands count their seeds
/// or steps, or leave the terminal to another program.
fn first_status(command: &Command) -> Option<&'static str> {
    match command {
        Command::Hunt(_) => Some("starting the system"),
        Command::Regress { what: regress::Regress::Add { .. } } => Some("measuring the case"),
        Command::Regress { .. } => Some("running the regression cases"),
        _ => None,
    }
}

/// Returns how the guard treats a command that ends abnormally. `None` if it needs no guard.
pub(crate) fn restarts(command: &Command) -> Option<Restarts> {
    match command {
        Command::New(_) | Command::Explain { .. } | Command::Schema { .. } | Command::Completions { .. } => None,
        Command::Replay(args) if args.break_at.is_some() => None,
        Command::List(_) => Some(Restarts::Never),
        Command::Check(_) => Some(Restarts::PerInput),
        _ => Some(Restarts::Once),
    }
}
