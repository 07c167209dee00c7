//! `shaketable merge`: merges the shards of a sweep or a hunt into one result.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use shaketable_core::cases::case_format;
use shaketable_core::ci::properties::as_ci;
use shaketable_core::input;
use shaketable_core::output::terminal::tell;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::scenario::files;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::counts::{Part, Terms};
use shaketable_core::sweep::{checklist, summary};
use shaketable_reports::junit::ci_junit;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_text::Exit;

use super::{hunt, refuse, report, warn};
use crate::options::{Details, Format, Look};
use crate::output::junit::Junit;
use crate::output::report_file::{Report, can_save_into};
use crate::search::hunt::{Guides, Merged};
use crate::shards::{self, Executable, Flaw, Refusal, Sheet};
use crate::triage::{Baseline, Collector};

#[derive(Args, Debug)]
pub struct Merge {
    /// Merge the shards in these files or directories; a shard may occur more than once
    #[arg(default_value = "shaketable-out", value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) details: Details,

    /// Save the cases and HTML pages of failing runs in this directory
    ///
    /// A page is written for each of the first twenty reported violations.
    #[arg(long, default_value = "shaketable-out", env = "SHAKETABLE_OUT", value_name = "DIR")]
    pub(crate) out: PathBuf,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) junit: Junit,

    #[command(flatten)]
    pub(crate) baseline: Baseline,
}

/// Reads the shards in `args`, and prints the results of the whole sweep.
///
/// # Errors
/// If they cannot be printed.
pub(super) fn merge(
    args: &Merge,
    look: &Look,
    tables: Tables,
    guides: Option<&'static dyn Guides>,
) -> io::Result<Exit> {
    if !args.report.can_be_written() || !can_save_into(&args.out) {
        return Ok(Exit::Usage);
    }
    let files = shard_files(&args.paths);
    if files.iter().any(|file| Merged::is_shard(file)) {
        return merge_hunt(&files, args, look, tables, guides);
    }
    let collector = match Collector::new((&args.report, &args.baseline), &args.out, tables, look.quiet) {
        Ok(collector) => collector,
        Err(error) => return Ok(refuse(&error)),
    };
    let merged = read_all(&args.paths)
        .and_then(|read| Ok((shards::merge_systems(&read)?, shards::merge(&read)?, read[0].1.executable)));
    let (systems, mut parts, executable) = match merged {
        Ok(merged) => merged,
        Err(Refusal { exit, text }) => {
            tell(&text);
            return Ok(exit);
        }
    };
    let is_this_build = Executable::current() == Ok(executable);
    if !is_this_build {
        report_other_build(&mut parts);
    }
    let mut cases = Cases::new(&args.out, case_format::render, tables);
    let checklist = checklist(&parts);
    let mut summary = summary(parts.clone(), &mut cases);
    // A page repeats its run, which needs the build and the files that the shards have tested.
    if is_this_build && !warn_of_local_changes(&parts, &systems, &tables) {
        cases.draw(summary.scenarios.iter_mut());
    }
    let collector = collector.with_systems(systems);
    warn(&cases);
    let text = |terms: &Terms| {
        let present = files::read_or_embedded(Path::new(&terms.name), &tables).ok();
        present.filter(|text| digest_of(text) == terms.text).unwrap_or_default()
    };
    let exit = args.junit.write(summary.exit(), &|| ci_junit(&checklist, &as_ci(&parts, &summary, &text)));
    report((&summary, &checklist), None, (&args.report, collector, &parts), (args.format, &args.details), look, exit)
}

fn merge_hunt(
    files: &[PathBuf],
    args: &Merge,
    look: &Look,
    tables: Tables,
    guides: Option<&'static dyn Guides>,
) -> io::Result<Exit> {
    if let Some(other) = files.iter().find(|file| !Merged::is_shard(file)) {
        let other = other.display();
        return Ok(refuse(
            &format!("error: {other} cannot be merged with a hunt; name the shards of only one\n").into(),
        ));
    }
    let output = hunt::Output {
        details: args.details.details,
        format: args.format,
        report: &args.report,
        junit: &args.junit,
        baseline: &args.baseline,
        look,
        tables,
        guides,
    };
    match Merged::read(files, guides) {
        Ok(merged) => hunt::merge(merged, &args.out, &output),
        Err(Refusal { exit, text }) => {
            tell(&text);
            Ok(exit)
        }
    }
}

/// Stored shards keep their results, but these say nothing about the code of this build.
fn report_other_build(parts: &mut [Part]) {
    tell("warning: the shards have tested another build, so no run is repeated for a page\n");
    let (reason, remedy) = ("this build, because the shards have tested another build", "run them again");
    for part in parts {
        *part.counts.coverage.evidence.remarks.of(Remark::new(RemarkClass::Gap, "other-build", reason, remedy)) += 1;
    }
}

/// Returns whether this machine has other files than those that the shards have tested.
fn warn_of_local_changes(parts: &[Part], systems: &[SystemIdentity], tables: &Tables) -> bool {
    let mut recorded = parts.iter().zip(systems).filter(|(_, system)| !system.is_empty());
    let changes = recorded.find_map(|(part, system)| {
        files::read(Path::new(&part.terms.name), tables, false).ok()?.runtime.changes_since(system)
    });
    if let Some(changes) = &changes {
        tell(&format!(
            "warning: the files here differ from those that the shards tested ({changes}), so no run is repeated for a page\n"
        ));
    }
    changes.is_some()
}

/// Reads these files, and all files in these folders that are named like shards.
fn read_all(paths: &[PathBuf]) -> Result<Vec<(PathBuf, Sheet)>, Refusal> {
    let (mut files, mut refusals) = (Vec::new(), Vec::new());
    for path in paths {
        refusals.extend(find(path, &mut files).err().map(|error| cannot_read(path, &error)));
    }
    let mut read = Vec::new();
    for path in files {
        match read_one(&path) {
            Ok(sheet) => read.push((path, sheet)),
            Err(refusal) => refusals.push(refusal),
        }
    }
    let all = |one: Refusal, other: Refusal| Refusal { exit: one.exit.or(other.exit), text: one.text + &other.text };
    refusals.into_iter().reduce(all).map_or(Ok(read), Err)
}

/// Finds the files of shards. A path that is a file counts whatever its name is; folders are
/// searched recursively.
fn find(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if input::is_stdin(path) || !fs::metadata(path)?.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    let mut entries = fs::read_dir(path)?.collect::<Result<Vec<_>, _>>()?;
    entries.compact_sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        // Do not follow links to folders: they may lead back up.
        if entry.file_type()?.is_dir() {
            find(&entry.path(), files)?;
        } else if Sheet::is_file_name(&entry.file_name().to_string_lossy().to_lowercase())
            || Merged::is_shard(&entry.path())
        {
            files.push(entry.path());
        }
    }
    Ok(())
}

/// Returns the shard files at and below these paths, as far as they can be listed.
pub(super) fn shard_files(paths: &[PathBuf]) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in paths {
        let _ = find(path, &mut files);
    }
    files
}

fn read_one(path: &Path) -> Result<Sheet, Refusal> {
    let bytes = input::open(path).and_then(input::whole).map_err(|error| cannot_read(path, &error))?;
    let text = input::decode(&bytes).map_err(|error| Refusal {
        exit: Exit::Inconclusive,
        text: format!("error: cannot read {}: {error}, or run this shard again\n", path.display()),
    })?;
    // Space around lines is no damage.
    let text: String =
        text.lines().map(str::trim).filter(|line| !line.is_empty()).flat_map(|line| [line, "\n"]).collect();
    Sheet::parse(&text).map_err(|flaw| match flaw {
        Flaw::Foreign(why) => {
            Refusal { exit: Exit::Usage, text: format!("error: cannot merge {}: {why}\n", path.display()) }
        }
        // The shard counts as missing: it can be run again.
        Flaw::Damaged => Refusal {
            exit: Exit::Inconclusive,
            text: format!("error: {} is corrupt; run this shard again\n", path.display()),
        },
    })
}

fn cannot_read(path: &Path, error: &io::Error) -> Refusal {
    Refusal { exit: Exit::Usage, text: format!("error: cannot read {}: {error}\n", path.display()) }
}
