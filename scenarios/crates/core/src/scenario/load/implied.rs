//! Adds the keys that a scenario of programs implies, before it is read.

use std::path::{Path, PathBuf};

use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};
use toml::de::DeTable;

use super::program::runs_programs;
use super::variables::Variables;
use super::{overrides, raw};
use crate::input::selection::{ComposeOptions, Selection};
use crate::runtime::keys::PROGRAM;
use crate::scenario::tables::Tables;

/// The result of reading the Compose files of a scenario.
#[derive(Default)]
pub struct Included {
    /// The files with their texts. Each begins one position after the end of the previous one.
    pub files: Vec<(PathBuf, String)>,
    pub errors: Vec<ParamError>,
    /// Lines for stderr.
    pub notes: String,
    pub variables: Variables,
}

/// Returns whether an input is a Compose file. A saved case may be loaded under the path of one.
pub fn is_compose(path: &Path, text: &str) -> bool {
    let is_yaml =
        path.extension().is_some_and(|end| end.eq_ignore_ascii_case("yaml") || end.eq_ignore_ascii_case("yml"));
    let is_toml = path.extension().is_some_and(|end| end.eq_ignore_ascii_case("toml"));
    let has_services = || {
        text.lines().any(|line| line.starts_with("services:"))
            || (text.trim_start().starts_with('{') && text.contains("\"services\""))
    };
    (is_yaml || (!is_toml && has_services())) && !DeTable::parse(text).is_ok_and(|table| !table.get_ref().is_empty())
}

/// Returns whether an input is a Compose file, or a scenario that names one.
pub fn uses_compose(path: &Path, text: &str, tables: &Tables) -> bool {
    let names_one = |root: Raw| root.get(PROGRAM).is_some_and(|program| program.get("compose").is_some());
    tables.backend.is_some() && (is_compose(path, text) || raw::read(text).ok().is_none_or(names_one))
}

/// Returns whether a TOML file is a scenario, unlike saved cases and an application's settings.
pub fn is_scenario(text: &str) -> bool {
    let is_written = |root: Raw| root.get("protocol").is_some() && root.get("recorded").is_none();
    raw::read(text).map_or_else(|_| text.lines().any(|line| line.starts_with("protocol")), is_written)
}

pub fn is_saved_case(text: &str) -> bool {
    raw::read(text).is_ok_and(|root| root.get("protocol").and(root.get("recorded")).is_some())
}

/// Returns the application that `docker compose up` would start in a directory.
pub fn application_in(directory: &Path, options: &ComposeOptions, tables: &Tables) -> Option<Selection> {
    tables.backend?.input_in(directory, options)
}

/// Parses a scenario or a Compose file, and adds the implied keys.
///
/// # Errors
/// If it has a syntax error in TOML, or is a Compose file that this build cannot run.
pub(super) fn read(path: &Path, text: &str, tables: &Tables) -> Result<(Raw, Included), ParamError> {
    let selection = Selection::of(path);
    let (mut root, included) = match tables.backend {
        _ if !is_compose(&selection.file, text) => (raw::read(text)?, Included::default()),
        Some(backend) => backend.translate(&selection, text),
        None => return Err(ParamError::new(0..0, "this build cannot run Compose files").help(tables.backend_help())),
    };
    let errors = overrides::apply(&mut root, &selection.options.overrides(), tables);
    if !errors.is_empty() {
        return Ok((root, Included { errors, ..included }));
    }
    let included = match tables.backend {
        Some(backend) if runs_programs(&root, tables) => backend.expand(&mut root, &selection, text, included),
        _ => included,
    };
    Ok((root, included))
}

/// Adds a key to a table, unless the table has it.
pub fn set_default(table: &mut Raw, key: &str, value: Raw) {
    if let RawKind::Table(entries) = &mut table.kind
        && entries.iter().all(|entry| entry.key != key)
    {
        entries.push(Entry { key: key.to_owned(), at: value.at.clone(), value });
    }
}
