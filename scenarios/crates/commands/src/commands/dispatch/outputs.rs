//! The files that each command reads and writes, to keep it from overwriting its input.

use std::path::{Path, PathBuf};

use shaketable_core::scenario::files;
use shaketable_core::scenario::tables::Tables;

use super::Command;
use crate::commands::merge;
use crate::commands::overwrite::check;
use crate::commands::regress::Regress;
use crate::input::history_files;
use crate::output::junit::Junit;
use crate::output::report_file::Report;

/// Checks that no output option of a command names one of its input files.
///
/// # Errors
/// If one does. The message is for people.
pub(super) fn spare_inputs(command: &Command, tables: &Tables) -> Result<(), String> {
    let with_included = |paths| files::with_included(paths, tables);
    // The command itself reports paths that cannot be read.
    let scenarios =
        |paths: &[PathBuf]| files::find(paths, tables).map(|(found, _)| with_included(found)).unwrap_or_default();
    match command {
        Command::Run(args) => check(
            &[
                ("--digests", args.digests.as_deref()),
                args.functions.output(),
                report(&args.report),
                args.junit.output(),
            ],
            &|| [scenarios(&args.paths), args.baseline.known.clone()].concat(),
        ),
        Command::Ci(args) => {
            let outputs = [
                ("--junit", args.junit.as_deref()),
                ("--json", args.json.as_deref()),
                ("--summary", args.summary.as_deref()),
                report(&args.report),
            ];
            check(&outputs, &|| scenarios(&args.paths))
        }
        Command::Hunt(args) => check(&[args.functions.output(), report(&args.report), args.junit.output()], &|| {
            [scenarios(&args.paths), args.baseline.known.clone()].concat()
        }),
        Command::Merge(args) => check(&[report(&args.report), args.junit.output()], &|| {
            [merge::shard_files(&args.paths), args.baseline.known.clone()].concat()
        }),
        Command::Check(args) => {
            check(&[report(&args.report), args.junit.output()], &|| history_files::histories(&args.paths).0)
        }
        Command::Replay(args) => {
            let outputs = [
                ("--trace", unless_stdout(&args.trace)),
                ("--history", unless_stdout(&args.history)),
                ("--page", args.page.as_deref()),
                args.junit.output(),
            ];
            check(&outputs, &|| with_included(vec![args.path.clone()]))
        }
        Command::Trace(args) => check(&[("--out", args.out.as_deref())], &|| with_included(vec![args.path.clone()])),
        Command::Metrics(args) => check(&[("--out", args.out.as_deref())], &|| {
            args.rules.iter().cloned().chain(with_included(vec![args.path.clone()])).collect()
        }),
        Command::Diff(args) => check(&[("--page", args.page.as_deref())], &|| {
            with_included(args.other.iter().chain([&args.one]).cloned().collect())
        }),
        Command::Shrink(args) => check(&[("--to", args.to.as_deref())], &|| with_included(vec![args.path.clone()])),
        Command::Regress { what: Regress::Run { paths, junit, .. } } => {
            check(&[junit.output()], &|| scenarios(paths.paths()))
        }
        // These read no files, or write only new ones. `regress refresh` rewrites on purpose.
        Command::Demo(_)
        | Command::New(_)
        | Command::Regress { .. }
        | Command::Blame(_)
        | Command::List(_)
        | Command::Explain { .. }
        | Command::Schema { .. }
        | Command::Completions { .. } => Ok(()),
    }
}

/// Returns the option `--junit` of a command other than `ci`, which checks its own files.
pub(super) fn junit(command: &Command) -> Option<&Junit> {
    match command {
        Command::Run(args) => Some(&args.junit),
        Command::Hunt(args) => Some(&args.junit),
        Command::Merge(args) => Some(&args.junit),
        Command::Check(args) => Some(&args.junit),
        Command::Replay(args) => Some(&args.junit),
        Command::Regress { what: Regress::Run { junit, .. } } => Some(junit),
        _ => None,
    }
}

/// Returns the directory into which a command saves cases.
pub(super) fn directory(command: &Command) -> Option<&Path> {
    match command {
        Command::Run(args) => Some(&args.out),
        Command::Ci(args) => Some(&args.out),
        Command::Merge(args) => Some(&args.out),
        Command::Demo(args) => Some(&args.out),
        Command::Hunt(args) => args.out.as_deref(),
        _ => None,
    }
}

fn report(option: &Report) -> (&'static str, Option<&Path>) {
    ("--report", option.report.as_ref().map(|file| file.path.as_path()))
}

pub fn unless_stdout(path: &Option<PathBuf>) -> Option<&Path> {
    path.as_deref().filter(|path| *path != Path::new("-"))
}
