//! Arguments of `replay`, `shrink` and `blame`, which are about one run.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::Args;
use shaketable_sim::time::Span;

use super::Format;
use super::number::{number, number_in};
use crate::scenario::Strategy;

/// Selects one run of a file.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct Which {
    /// Seed to run, such as `7` [default: the saved case's seed]
    #[arg(long, value_parser = number_in::<u64>(0..=u64::MAX - 1), value_name = "N")]
    pub(crate) seed: Option<u64>,

    /// Fault generation strategy that produced the run
    ///
    /// Omit this for a saved case, whose faults are already fixed.
    #[arg(long, value_enum, default_value_t, value_name = "HOW")]
    pub(crate) strategy: Strategy,
}

#[derive(Args, Debug)]
pub(crate) struct Replay {
    /// Saved case or scenario
    #[arg(value_name = "FILE")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Write every event to this file, one JSON object per line
    ///
    /// Use `-` for stdout; the report is then printed to stderr.
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,

    /// Write a self-contained HTML page of the run to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) page: Option<PathBuf>,

    /// Write the client history to this file, for `shaketable check`
    ///
    /// Use `-` for stdout; the report is then printed to stderr.
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,

    /// Stop in the debugger just before this event, such as `57`
    ///
    /// Start the program under gdb or lldb. The seed runs once, and only its verdict is printed.
    #[arg(long, conflicts_with_all = ["trace", "page", "history"], value_parser = number_in::<u64>(1..=u64::MAX), value_name = "N")]
    pub(crate) break_at: Option<u64>,
}

#[derive(Args, Debug)]
pub(crate) struct Shrink {
    /// Saved case or scenario; with `--table`, any number of files or directories
    #[arg(required = true, value_name = "FILE")]
    pub(crate) paths: Vec<PathBuf>,

    /// Shrink the failures of several scenarios and print their sizes as a Markdown table
    ///
    /// For each scenario that expects a violation, finds the first failing seed, shrinks that run
    /// and replays the shrunk case.
    #[arg(long, conflicts_with = "seed")]
    pub(crate) table: bool,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Output file for the smallest case so far [default: the case's name with `-shrunk`]
    ///
    /// If the file exists, shrinking resumes from it. With `--table`, this is the output directory
    /// for all cases.
    #[arg(short = 'o', long, value_name = "FILE")]
    pub(crate) to: Option<PathBuf>,

    /// Time limit, such as `30s`; with `--table`, the limit per case
    #[arg(long = "for", default_value = "2min", value_name = "TIME")]
    pub(crate) lasting: Span,

    /// Stop after this many runs
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub(crate) runs: Option<u64>,

    /// Number of parallel runs [default: one per core]
    ///
    /// Does not affect the result unless the time limit is reached.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,
}

#[derive(Args, Debug)]
pub(crate) struct Blame {
    /// Saved case or scenario
    #[arg(value_name = "FILE")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Number of continuations to run from each event
    #[arg(long, default_value_t = 100, value_parser = number_in::<u64>(1..=1_000_000), value_name = "N")]
    pub(crate) samples: u64,

    /// Maximum number of events at which to fork the run
    #[arg(long, default_value_t = 64, value_parser = number::<usize>, value_name = "N")]
    pub(crate) points: usize,

    /// Stop after this time, such as `30s`
    #[arg(long = "for", default_value = "2min", value_name = "TIME")]
    pub(crate) lasting: Span,

    /// Number of parallel runs [default: one per core]
    ///
    /// Does not affect the result unless the time limit is reached.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,
}
