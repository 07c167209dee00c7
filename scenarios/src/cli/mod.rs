//! Command-line arguments, declared for `clap`; one file for each group of commands.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::PathBuf;

use clap::builder::{FalseyValueParser, PossibleValue};
use clap::{ArgAction, Args, Parser, Subcommand, ValueEnum};

use crate::scenario::Strategy;
use crate::scenario::describe::What;
use crate::scenario::load::parse_seeds;

mod check;
mod groups;
mod hunt;
#[cfg(feature = "programs")]
mod inspect;
mod keep;
#[cfg(feature = "programs")]
pub(crate) mod maelstrom;
mod measure;
mod metrics;
mod number;
mod one;
mod report;
mod shards;
mod trace;

pub(crate) use check::Check;
pub(crate) use groups::grouped_command;
pub(crate) use hunt::{Hunt, Search};
#[cfg(feature = "programs")]
pub(crate) use inspect::Inspect;
pub(crate) use keep::{Accepted, Ci, CiFormat, Regress};
#[cfg(feature = "protocols")]
pub(crate) use measure::Placements;
pub(crate) use measure::{Bugs, NEGATIVE};
pub(crate) use metrics::{Exposition, Metrics, System};
use number::{number, number_in};
pub(crate) use one::{Blame, Replay, Shrink, Which};
pub(crate) use report::{Report, ReportFile, Written};
pub(crate) use shards::{Merge, Part};
pub(crate) use trace::{Diff, Shape, Trace};

/// Deterministic simulation testing for distributed systems
#[derive(Parser, Debug)]
#[command(name = "shaketable", version, after_help = EXIT_CODES)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) look: Look,
    #[command(subcommand)]
    pub(crate) command: Command,
}

const EXIT_CODES: &str = "\
Exit codes:
    0  all results are as expected
    1  an unexpected violation, or an expected violation that did not occur
    2  invalid arguments or an invalid input file
    3  inconclusive: a budget ran out, or a quorum was still catching up
    4  nothing was tested: no operation completed, or the faults exceeded the fault model
    5  a run was nondeterministic, or a replay diverged from the recording
   70  internal error
   75  `shrink` ran out of budget; run it again to resume
  130  interrupted";

/// Display options, which every command has.
#[derive(Args, Debug)]
#[command(next_help_heading = "Display")]
pub(crate) struct Look {
    /// Colour the output
    #[arg(long, global = true, value_enum, default_value_t = When::Auto, env = "SHAKETABLE_COLOR", value_name = "WHEN")]
    pub(crate) color: When,

    /// Show progress on stderr as a bar or as lines
    #[arg(long, global = true, value_enum, default_value_t = Show::Auto, env = "SHAKETABLE_PROGRESS", value_name = "HOW")]
    pub(crate) progress: Show,

    /// Print only errors on stderr, without progress or status messages
    #[arg(short, long, global = true, action = ArgAction::SetTrue, value_parser = FalseyValueParser::new(), env = "SHAKETABLE_QUIET")]
    pub(crate) quiet: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub(crate) enum When {
    /// On a terminal, unless NO_COLOR is set
    Auto,
    Always,
    Never,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub(crate) enum Show {
    /// A bar on a terminal, otherwise lines
    Auto,
    Bar,
    /// A line every ten seconds
    Counter,
    None,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    #[cfg(feature = "protocols")]
    /// Take a one-minute tour: find and shrink a planted bug
    Demo(Demo),
    /// Create a crate with a template for your own protocol
    New(New),
    /// Run scenarios over many seeds and check the expected results
    Run(Run),
    /// Merge the shards of a sweep into one result
    ///
    /// The output is the same as that of an unsharded run.
    Merge(Merge),
    /// Search for unknown bugs within a budget (resumable)
    ///
    /// Exhausting the budget is a normal end. The exit code is 1 if the hunt found an unexpected
    /// violation, 5 if a repeated run gave a different result, 3 if a run was inconclusive, and 4
    /// if the hunt proves nothing: no operation completed, or it missed its canary (a planted bug
    /// that it must find).
    Hunt(Hunt),
    /// Replay a saved case, or one seed of a scenario
    Replay(Replay),
    /// Show the events of a run as text, a diagram, an HTML page or an export
    ///
    /// An event is shown if it matches all filters. Without filters, the `lanes`, `mermaid` and
    /// `dot` diagrams of a failing run show only the events that led to the violation.
    Trace(Trace),
    #[cfg(feature = "programs")]
    /// Replay programs up to an event; export files, system calls or packets, or attach gdb
    Inspect(Inspect),
    /// Export a run's metrics for Prometheus, or generate a test for your alert rules
    Metrics(Metrics),
    /// Compare two runs and show where and why they diverge
    ///
    /// Compares two traces, saved cases or scenarios. Given one file, compares it with another
    /// seed, or with the same run without its planted bug.
    Diff(Diff),
    /// Shrink a failing run to a small counterexample
    Shrink(Shrink),
    /// Run regression cases, each scenario's seeds, and then fresh seeds, for CI
    Ci(Ci),
    /// Check a recorded history of any system for linearizability
    ///
    /// Use `--level` to check other consistency models, or the isolation level of transactions.
    Check(Check),
    /// Add, list, replay and refresh regression cases
    Regress {
        #[command(subcommand)]
        what: Regress,
    },
    /// Find the events that made a failure likely, and then certain
    ///
    /// Forks the failing run at selected events and runs many continuations with different
    /// randomness. The failure probability at an event is the fraction of its continuations that
    /// also fail, no later than shortly after the original failure.
    ///
    /// Only the randomness changes. A saved case keeps its faults and their times. A scenario with
    /// random faults resamples the faults after the fork.
    Blame(Blame),
    /// Measure how many seeds it takes to catch each planted bug
    ///
    /// Also reports which checks detect it.
    #[command(hide = true)]
    Bugs(Bugs),
    #[cfg(feature = "protocols")]
    /// Measure load balance and key movement of the placement algorithms
    ///
    /// Covers all placement algorithms. Key movement is measured when a node joins or leaves.
    #[command(hide = true)]
    Placements(Placements),
    /// List scenarios, protocols, planted bugs, faults, checks, workloads or models
    List(List),
    /// Explain a protocol, bug, property, fault, workload, key or check
    Explain {
        /// Name to explain, such as `crash` or `raft/forgets-vote`
        name: String,
    },
    /// Print the JSON Schema of scenario files
    Schema {
        /// Print the schema for scenarios with `protocol = "program"`
        #[arg(long)]
        program: bool,
    },
    /// Print a shell completion script
    Completions {
        /// Shell to generate the script for
        shell: clap_complete::Shell,
    },
}

#[cfg(feature = "protocols")]
#[derive(Args, Debug)]
pub(crate) struct Demo {
    /// Output directory for the saved case and its HTML page
    #[arg(long, default_value = "shaketable-out", env = "SHAKETABLE_OUT", value_name = "DIR")]
    pub(crate) out: PathBuf,
}

#[derive(Args, Debug)]
pub(crate) struct New {
    /// Directory to create, such as `mystore`. Its last component names the crate and the protocol
    #[arg(value_name = "NAME")]
    pub(crate) path: PathBuf,

    /// Directory or git URL of the Shaketable dependency [default: the source this program was
    /// built from]
    #[arg(long, value_name = "DIR|URL")]
    pub(crate) source: Option<String>,

    /// Generate scenarios and a client for an unmodified program instead of a crate
    #[arg(long, conflicts_with = "source")]
    pub(crate) program: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Run {
    /// Scenario files, or directories that contain them
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[cfg_attr(feature = "programs", arg(default_value_if("bin", clap::builder::ArgPredicate::IsPresent, None)))]
    pub(crate) paths: Vec<PathBuf>,

    /// Override the files' seeds with a range, `0..1000` (end excluded), or with random seeds,
    /// `random:1000`
    ///
    /// A file's `reach` requirements are checked only if at least as many seeds run as the file
    /// specifies.
    #[arg(long, value_parser = parse_choice, value_name = "SEEDS")]
    pub(crate) seeds: Option<SeedArg>,

    /// Run only this seed, such as `7`
    #[arg(long, conflicts_with = "seeds", value_parser = number_in::<u64>(0..=u64::MAX - 1), value_name = "N")]
    pub(crate) seed: Option<u64>,

    /// Fault generation strategy
    #[arg(long, value_enum, default_value_t, value_name = "HOW")]
    pub(crate) strategy: Strategy,

    /// Run every seed twice, to detect nondeterminism [default: failing seeds and one in 64]
    #[arg(long)]
    pub(crate) twice: bool,

    /// Print the configuration that this seed generates, as a scenario file, without running it
    #[arg(long, conflicts_with_all = ["seeds", "seed"], value_parser = number_in::<u64>(0..=u64::MAX - 1), value_name = "N")]
    pub(crate) explain_seed: Option<u64>,

    /// Number of seeds to run in parallel [default: one per core]
    ///
    /// Does not affect the results.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) details: Details,

    /// Output directory for the saved cases and HTML pages of failing runs
    ///
    /// A page is written for each of the first twenty reported violations. With `--shard`, the
    /// shard file is written here.
    #[arg(long, default_value = "shaketable-out", env = "SHAKETABLE_OUT", value_name = "DIR")]
    pub(crate) out: PathBuf,

    /// Write each run's digest to this file, for comparison with another sweep
    #[arg(long, value_name = "FILE", conflicts_with_all = ["shard", "shard_index"])]
    pub(crate) digests: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) part: Part,

    #[cfg(feature = "programs")]
    #[command(flatten)]
    pub(crate) maelstrom: maelstrom::MaelstromTest,
}

/// Level of detail in text for people.
#[derive(Args, Debug)]
pub(crate) struct Details {
    /// Print one line per scenario, even in large sweeps, and the coverage of all scenarios
    #[arg(long)]
    pub(crate) details: bool,
}

#[derive(Args, Debug)]
pub(crate) struct List {
    /// Category to list, such as `faults`
    #[arg(value_enum)]
    pub(crate) what: Listed,

    /// With `scenarios`: the scenario files, or directories that contain them
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,
}

/// Kinds of things that can be listed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Listed {
    /// A kind of thing that scenario files can name.
    Tables(What),
    /// Scenario files.
    Scenarios,
}

impl ValueEnum for Listed {
    fn value_variants<'a>() -> &'a [Listed] {
        &[
            Listed::Scenarios,
            Listed::Tables(What::Protocols),
            Listed::Tables(What::Bugs),
            Listed::Tables(What::Faults),
            Listed::Tables(What::Checks),
            Listed::Tables(What::Levels),
            Listed::Tables(What::Workloads),
            Listed::Tables(What::Models),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Listed::Tables(what) => what.to_possible_value(),
            Listed::Scenarios => Some(PossibleValue::new("scenarios").help("Scenario files")),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub(crate) enum Format {
    /// Human-readable text
    Human,
    /// A single JSON object
    Json,
}

/// Value of `--seeds`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SeedArg {
    /// A range of seeds.
    Range(Range<u64>),
    /// This many fresh seeds, which are drawn at random.
    Random(u64),
}

fn parse_choice(text: &str) -> Result<SeedArg, String> {
    match text.trim().strip_prefix("random:") {
        Some(count) => match number(count) {
            Ok(count @ 1..=1_000_000_000_000) => Ok(SeedArg::Random(count)),
            _ => Err("expected a number of random seeds, such as `random:1000`".to_owned()),
        },
        None => parse_seeds(text).map(SeedArg::Range),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_contradicts_itself_nowhere() {
        Cli::command().debug_assert();
    }

    #[test]
    fn seeds_are_a_range_or_a_number_of_fresh_ones() {
        assert_eq!(parse_choice("3..9"), Ok(SeedArg::Range(3..9)));
        assert_eq!(parse_choice("random:1_000"), Ok(SeedArg::Random(1_000)));
        for text in ["random:0", "random:", "random:x", "random", "9..3", "random:2000000000000"] {
            assert!(parse_choice(text).is_err(), "{text} was read as seeds");
        }
    }

    #[test]
    fn everything_that_can_be_described_can_be_listed() {
        let listed = Listed::value_variants();
        for what in What::value_variants() {
            assert!(listed.contains(&Listed::Tables(*what)), "{what:?} is missing");
        }
        assert_eq!(listed.len(), What::value_variants().len() + 1);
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
