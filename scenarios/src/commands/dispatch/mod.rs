//! The list of commands, and their dispatcher.

use std::io;

use clap::{Parser, Subcommand};
use shaketable_reports::Exit;

use super::{
    blame, check, ci, completions, diff, explain, hunt, list, merge, metrics, new, regress, replay, run, schema,
    shrink, trace,
};
use crate::cli::{Format, Look};
use crate::guard::Restarts;
use crate::output::own_files;
use crate::output::terminal::tell;
use crate::scenario::tables::Tables;

#[cfg(feature = "protocols")]
use super::demo;
#[cfg(feature = "programs")]
use super::{inspect, test};

mod compose;
mod groups;
#[cfg(feature = "programs")]
mod maelstrom;
#[cfg(feature = "programs")]
mod maelstrom_scenario;
mod options;
mod outputs;
#[cfg(all(feature = "protocols", feature = "programs"))]
#[cfg(test)]
mod reference;

pub(crate) use groups::{grouped_command, without_maelstrom_help};
use options::command_line;
pub(crate) use options::parse;

/// Deterministic simulation testing for distributed systems
#[derive(Parser, Debug)]
#[command(name = "shaketable", version, after_help = EXIT_CODES)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) look: Look,
    /// Use at most this much memory for snapshots, which let runs skip the start-up; 0
    /// disables them [default: a quarter of the RAM, up to 4GiB]
    #[cfg(feature = "programs")]
    #[arg(long, global = true, env = "SHAKETABLE_SNAPSHOT_MEMORY", value_parser = parse_memory)]
    #[arg(value_name = "SIZE", help_heading = "Programs")]
    snapshot_memory: Option<u64>,
    /// Keep the payloads of programs' packets out of pages, traces and reports [default: only if
    /// the variable `CI` is set]
    #[cfg(feature = "programs")]
    #[arg(long, global = true, env = "SHAKETABLE_NO_PAYLOADS", help_heading = "Programs")]
    #[arg(action = clap::ArgAction::SetTrue, value_parser = clap::builder::FalseyValueParser::new())]
    no_payloads: bool,
    /// Include the payloads of programs' packets even if the variable `CI` is set
    #[cfg(feature = "programs")]
    #[arg(long, global = true, env = "SHAKETABLE_PAYLOADS", help_heading = "Programs")]
    #[arg(action = clap::ArgAction::SetTrue, value_parser = clap::builder::FalseyValueParser::new())]
    payloads: bool,
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Cli {
    /// CI systems publish their results, and payloads may have credentials.
    #[cfg(feature = "programs")]
    fn omits_payloads(&self) -> bool {
        let is_ci = std::env::var("CI").is_ok_and(|value| !["", "0", "false"].contains(&&*value.to_lowercase()));
        let wants_them = self.payloads || matches!(&self.command, Command::Inspect(args) if args.writes_payloads());
        self.no_payloads || (is_ci && !wants_them)
    }
}

const EXIT_CODES: &str = "\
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
pub(crate) enum Command {
    #[cfg(feature = "protocols")]
    /// Take a one-minute tour: find and shrink a planted bug
    Demo(demo::Demo),
    /// Create a template for a Rust protocol or a Linux program
    New(new::New),
    #[cfg(feature = "programs")]
    /// Find bugs with an existing test suite and its Compose file
    ///
    /// The command first runs the suite without faults. For each kind of write in each test, it
    /// then lets the write take effect, and drops its response. It reports a violation if the test
    /// fails in that case, but passes if the write is refused instead. If the suite tests your own
    /// services, it must also pass after they have recovered from faults.
    ///
    /// The command writes a scenario and hunts it, so it has the exit codes of `hunt`.
    Test(test::TestArgs),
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
    #[cfg(feature = "programs")]
    /// Stop a run of programs to run a command or gdb, or to export files and packets
    Inspect(inspect::Inspect),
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
        #[cfg(feature = "protocols")]
        #[arg(long, hide = true, value_name = "DIR")]
        man_pages: Option<std::path::PathBuf>,
    },
}

/// Runs the command that the arguments name.
pub(crate) fn dispatch(mut cli: Cli, tables: Tables) -> Exit {
    #[cfg(feature = "programs")]
    if cli.omits_payloads() {
        crate::programs::payloads::omit();
    }
    #[cfg(feature = "programs")]
    if let Command::Test(args) = cli.command {
        match test::prepare(args, cli.look.quiet) {
            Ok(hunt) => cli.command = Command::Hunt(hunt),
            Err(exit) => return exit,
        }
    }
    if let Err(error) = compose::select(&mut cli, &tables) {
        tell(&error);
        return Exit::Usage;
    }
    if let Command::Hunt(args) = &cli.command
        && let Some(error) = args.missing_budget(&tables)
    {
        tell(&error);
        return Exit::Usage;
    }
    #[cfg(feature = "programs")]
    let cli = match maelstrom::write_scenarios(cli) {
        Ok(cli) => cli,
        Err(exit) => return exit,
    };
    if let Some(directory) = outputs::directory(&cli.command) {
        own_files::set_output_directory(directory);
    }
    if let Err(why) = outputs::spare_inputs(&cli.command, &tables) {
        tell(&why);
        return Exit::Usage;
    }
    if outputs::junit(&cli.command).is_some_and(|junit| !junit.can_be_written()) {
        return Exit::Usage;
    }
    #[cfg(feature = "programs")]
    let _snapshots =
        has_many_runs(&cli.command).then(|| crate::programs::Snapshots::enable(cli.snapshot_memory, cli.look.quiet));
    let _heartbeat = first_status(&cli.command).and_then(|status| cli.look.progress.heartbeat(cli.look.quiet, status));
    let done = match &cli.command {
        #[cfg(feature = "protocols")]
        Command::Demo(args) => demo::demo(args, &cli.look, &tables),
        Command::New(args) => new::new(args),
        #[cfg(feature = "programs")]
        Command::Test(_) => unreachable!("it has become a hunt"),
        Command::Run(args) => run::run(args, &cli.look, tables),
        Command::Ci(args) => ci::ci(args, &cli.look, tables),
        Command::Regress { what } => regress::regress(what, &cli.look, &tables),
        Command::Check(args) => check::check(args, &cli.look),
        Command::Hunt(args) => hunt::hunt(args, &cli.look, tables),
        Command::Merge(args) => merge::merge(args, &cli.look, tables),
        Command::Replay(args) => replay::replay(args, &cli.look, &tables),
        Command::Trace(args) => trace::trace(args, &cli.look, &tables),
        #[cfg(feature = "programs")]
        Command::Inspect(args) => inspect::inspect(args, &cli.look, &tables),
        Command::Metrics(args) => metrics::metrics(args, &cli.look, &tables),
        Command::Diff(args) => diff::diff(args, &cli.look, &tables),

        Command::Shrink(args) => shrink::shrink(args, &cli.look, &tables),
        Command::Blame(args) => blame::blame(args, &cli.look, &tables),
        Command::List(args) => list::list(args, &cli.look, &tables),
        Command::Explain { name, format } => explain::explain(&name.join(" "), *format, &tables),
        Command::Schema { program, .. } => schema::schema(&tables, *program),
        #[cfg(feature = "protocols")]
        Command::Completions { man_pages: Some(directory), .. }
            if !completions::man_pages(command_line(), directory) =>
        {
            Ok(Exit::Usage)
        }
        Command::Completions { shell, format, .. } => completions::completions(*shell, *format, command_line()),
    };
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
        #[cfg(feature = "programs")]
        Command::Inspect(args) if args.boot || args.operations => Some("starting the system"),
        _ => None,
    }
}

#[cfg(feature = "programs")]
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

/// Returns how the guard treats a command that ends abnormally. `None` if it needs no guard.
pub(crate) fn restarts(command: &Command) -> Option<Restarts> {
    match command {
        Command::New(_) | Command::Explain { .. } | Command::Schema { .. } | Command::Completions { .. } => None,
        #[cfg(feature = "programs")]
        Command::Inspect(_) => None,
        Command::Replay(args) if args.break_at.is_some() => None,
        Command::List(_) => Some(Restarts::Never),
        Command::Check(_) => Some(Restarts::PerInput),
        _ => Some(Restarts::Once),
    }
}

#[cfg(feature = "programs")]
fn parse_memory(text: &str) -> Result<u64, String> {
    if text == "0" { Ok(0) } else { check::parse_size(text) }
}
#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn the_command_line_contradicts_itself_nowhere() {
        command_line().debug_assert();
    }

    #[test]
    fn one_seed_and_many_exclude_each_other() {
        let parse = |words: &[&str]| Cli::try_parse_from(words.iter().copied());
        assert!(parse(&["shaketable", "run", "x.toml", "--seed", "3"]).is_ok());
        assert!(parse(&["shaketable", "run", "x.toml", "--seed", "3", "--seeds", "0..9"]).is_err());
        assert!(parse(&["shaketable", "run", "--jobs", "0"]).is_err());
    }

    #[test]
    fn a_shard_is_given_whole_or_as_an_index_with_its_count() {
        let parse = |rest: &str| Cli::try_parse_from("shaketable run x.toml".split(' ').chain(rest.split(' ')));
        for right in ["--shard 1/1", "--shard 16/16", "--shard-index I --shard-count 4 --shard-base 1"] {
            assert!(parse(right).is_ok(), "{right}");
        }
        for wrong in [
            "--shard 0/4",
            "--shard 5/4",
            "--shard 1/0",
            "--shard 3",
            "--shard -1/4",
            "--shard-index I",
            "--shard-count 4",
            "--shard-index I --shard-count 0",
            "--shard-index I --shard-count 4 --shard-base 2",
            "--shard 1/4 --shard-index I --shard-count 4",
        ] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
