//! The option `--known`: the failures that a report compares its own with.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use shaketable_core::input::project::REGRESSIONS;
use shaketable_core::output::terminal::tell;
use shaketable_core::scenario::files::{LoadError, find, read_text};
use shaketable_core::scenario::tables::Tables;
use shaketable_text::triage::{FailureId, KnownFailure, Source};
use toml::{Table, Value};

use super::system;
use crate::output::report_file::Report;

#[derive(Args, Debug)]
pub struct Baseline {
    /// In the report, mark a failure as known if this earlier report or these saved cases have it,
    /// and otherwise as new
    ///
    /// The option may be repeated. The cases in `scenarios/regressions` always count as known.
    #[arg(long, requires = "report", value_name = "FILE|DIR")]
    pub known: Vec<PathBuf>,
}

impl Baseline {
    /// Reads the known failures. Returns `None` if there is no baseline, or nothing needs one.
    ///
    /// # Errors
    /// If a file cannot be read, or is neither a report nor a case.
    pub(crate) fn read(&self, report: &Report, tables: &Tables) -> Result<Option<Vec<KnownFailure>>, LoadError> {
        let is_needed = report.report.is_some() || !self.known.is_empty();
        let default = Some(PathBuf::from(REGRESSIONS)).filter(|path| path.is_dir() && is_needed);
        let (mut failures, mut seen) = (None::<Vec<KnownFailure>>, BTreeSet::new());
        for path in self.known.iter().chain(&default) {
            let failures = failures.get_or_insert_default();
            let files = match path.is_dir().then(|| find(std::slice::from_ref(path), tables)) {
                None => vec![path.clone()],
                Some(Ok((_, errors))) if !errors.is_empty() => return Err(LoadError::Wrong(errors.concat())),
                Some(found) => found.map(|(files, _)| files).unwrap_or_default(),
            };
            for file in &files {
                // `--known` often names the default directory.
                if !seen.insert(fs::canonicalize(file).unwrap_or_else(|_| file.clone())) {
                    continue;
                }
                match read_file(file, path.is_dir()) {
                    Ok(more) => failures.extend(more),
                    // The default directory must not prevent the run.
                    Err(why) if !self.known.contains(path) => tell(&format!("warning: {why}\n")),
                    Err(why) => return Err(LoadError::Wrong(format!("error: {why}\n"))),
                }
            }
        }
        Ok(failures)
    }
}

/// Cases are not loaded as scenarios, which would need their binaries and images.
fn read_file(path: &Path, may_be_scenario: bool) -> Result<Vec<KnownFailure>, String> {
    let name = path.display().to_string();
    let text = read_text(path).map_err(|error| format!("cannot read {name}: {error}"))?;
    let known = |key, source| KnownFailure { key, path: name.clone(), source };
    if let Some(keys) = FailureId::read_index(&text) {
        let keys = keys.map_err(|(line, why)| format!("{name}:{line}: invalid list of failures: {why}"))?;
        return Ok(keys.into_iter().map(|key| known(key, Source::Report)).collect());
    }
    match text.parse::<Table>().map(|table| read_case(&table, &name)) {
        Ok(Some((key, source))) => Ok(vec![known(key, source)]),
        Ok(None) if may_be_scenario => Ok(Vec::new()),
        Err(error) if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml")) => {
            Err(format!("{name}: {}", error.to_string().trim_end()))
        }
        _ => Err(format!(
            "{name} has no list of failures\n   = help: `--known` takes saved cases, and reports that `run`, `merge` or \
             `hunt` of this release wrote with `--report`"
        )),
    }
}

fn read_case(case: &Table, name: &str) -> Option<(FailureId, Source)> {
    let recorded = |key| case.get("recorded")?.get(key)?.as_str();
    let key = FailureId {
        system: system(case.get("protocol")?.as_str()?, recorded("scenario").unwrap_or(name)),
        signature: recorded("signature")?.to_owned(),
        cause: recorded("cause").unwrap_or_default().to_owned(),
    };
    let is_open = case.get("expect").and_then(|expect| expect.get("verdict")).is_some_and(Value::is_table);
    Some((key, if is_open { Source::OpenCase } else { Source::FixedCase }))
}
