//! Adds the keys that a scenario of programs implies, before it is read.

use std::path::{Path, PathBuf};

use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};
use toml::de::DeTable;

use super::program::runs_programs;
use super::variables::Variables;
use super::{overrides, raw};
use crate::input::selection::{ComposeOptions, Selection};
use crate::programs::keys::{CONTAINER, PROGRAM};
use crate::scenario::tables::Tables;
use crate::stored::program_cases;

#[cfg(feature = "programs")]
use super::compose;

/// The result of reading the Compose files of a scenario.
#[derive(Default)]
pub(super) struct Included {
    /// The files with their texts. Each begins one position after the end of the previous one.
    pub(super) files: Vec<(PathBuf, String)>,
    pub(super) errors: Vec<ParamError>,
    #[cfg(feature = "programs")]
    pub(super) builds: Vec<shaketable_containers::image::Build>,
    #[cfg(feature = "programs")]
    pub(super) pulls: std::collections::BTreeMap<String, shaketable_containers::image::Pull>,
    /// Lines for stderr.
    pub(super) notes: String,
    pub(super) variables: Variables,
}

/// Returns whether an input is a Compose file. A saved case may be loaded under the path of one.
pub(crate) fn is_compose(path: &Path, text: &str) -> bool {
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
pub(crate) fn uses_compose(path: &Path, text: &str) -> bool {
    let names_one = |root: Raw| root.get(PROGRAM).is_some_and(|program| program.get("compose").is_some());
    cfg!(feature = "programs") && (is_compose(path, text) || raw::read(text).ok().is_none_or(names_one))
}

/// Returns whether a TOML file is a scenario, unlike saved cases and an application's settings.
pub(crate) fn is_scenario(text: &str) -> bool {
    let is_written = |root: Raw| root.get("protocol").is_some() && root.get("recorded").is_none();
    raw::read(text).map_or_else(|_| text.lines().any(|line| line.starts_with("protocol")), is_written)
}

pub(crate) fn is_saved_case(text: &str) -> bool {
    raw::read(text).is_ok_and(|root| root.get("protocol").and(root.get("recorded")).is_some())
}

/// Returns the application that `docker compose up` would start in a directory.
#[cfg_attr(not(feature = "programs"), expect(unused_variables, reason = "such a build reads no Compose files"))]
pub(crate) fn application_in(directory: &Path, options: &ComposeOptions) -> Option<Selection> {
    #[cfg(feature = "programs")]
    return compose::application_in(directory, options);
    #[cfg(not(feature = "programs"))]
    None
}

/// Parses a scenario or a Compose file, and adds the implied keys.
///
/// # Errors
/// If it has a syntax error in TOML, or is a Compose file that this build cannot run.
pub(super) fn read(path: &Path, text: &str, tables: &Tables) -> Result<(Raw, Included), ParamError> {
    let selection = Selection::of(path);
    let path = &selection.file;
    let (mut root, included) = if is_compose(path, text) {
        #[cfg(not(feature = "programs"))]
        return Err(ParamError::new(0..0, "Compose files need the feature `programs` of the crate `shaketable`"));
        #[cfg(feature = "programs")]
        compose::scenario(&selection, text)
    } else {
        (raw::read(text)?, Included::default())
    };
    let errors = overrides::apply(&mut root, &selection.options.overrides(), tables);
    if !errors.is_empty() {
        return Ok((root, Included { errors, ..included }));
    }
    #[cfg(feature = "programs")]
    if is_compose(path, text) {
        compose::apply_roles(&mut root);
    }
    program_cases::state_former_defaults(&mut root);
    #[cfg(feature = "programs")]
    let mut included = runs_programs(&root, tables)
        .then(|| compose::expand(&mut root, &selection, text))
        .flatten()
        .unwrap_or(included);
    #[cfg(feature = "programs")]
    if runs_programs(&root, tables) {
        let revealed = compose::secrets::reveal(&root, path);
        included.variables.revealed = revealed.root.get(PROGRAM).filter(|_| revealed.root != root).cloned();
        included.variables.files = revealed.files;
        included.errors.extend(revealed.errors);
    }
    if runs_programs(&root, tables) {
        add_idle_node(&mut root);
    }
    if runs_programs(&root, tables)
        && let Some(nodes) = root.get(PROGRAM).and_then(grouped_nodes)
    {
        set_default(&mut root, "nodes", nodes);
    }
    Ok((root, included))
}

/// Completes a scenario that has only tests, because a cluster needs a node. No fault affects that
/// node, so the result says that nothing was tested.
fn add_idle_node(root: &mut Raw) {
    let has_nodes = root.get("nodes").is_some();
    let RawKind::Table(entries) = &mut root.kind else { return };
    let Some(Entry { value: program, .. }) = entries.iter_mut().find(|entry| entry.key == PROGRAM) else { return };
    let has_software = ["command", "entrypoint", "image", "groups"].iter().any(|key| program.get(key).is_some());
    let Some(at) = program.get("test").filter(|_| !has_nodes && !has_software).map(|test| test.at.clone()) else {
        return;
    };
    let value = |kind| Raw { at: at.clone(), kind };
    let (mut group, mut groups) = (value(RawKind::Table(Vec::new())), value(RawKind::Table(Vec::new())));
    set_default(&mut group, "command", value(RawKind::Text("sleep infinity".to_owned())));
    set_default(&mut group, "faults", value(RawKind::List(Vec::new())));
    set_default(&mut groups, "idle", group);
    set_default(program, "groups", groups);
    set_default(root, "duration", value(RawKind::Text("10s".to_owned())));
}

/// Adds a key to a table, unless the table has it.
pub(super) fn set_default(table: &mut Raw, key: &str, value: Raw) {
    if let RawKind::Table(entries) = &mut table.kind
        && entries.iter().all(|entry| entry.key != key)
    {
        entries.push(Entry { key: key.to_owned(), at: value.at.clone(), value });
    }
}

/// Returns the number of nodes, if the groups define them all.
fn grouped_nodes(program: &Raw) -> Option<Raw> {
    let table = program.get("groups").filter(|table| !table.entries().is_empty())?;
    let groups = || table.entries().iter().map(|group| &group.value);
    let is_container = |group: &Raw| {
        group.get("role").is_some_and(|role| role.kind == RawKind::Text("service".into()))
            || group.get(CONTAINER).is_some_and(|flag| flag.kind == RawKind::Flag(true))
    };
    // Otherwise the common command is probably meant for nodes outside the groups.
    let is_inherited = groups().all(is_container) && groups().any(|group| group.get("command").is_none());
    let size = |group: &Raw| match group.get("nodes") {
        Some(&Raw { kind: RawKind::Int(nodes @ 0..=100), .. }) => nodes,
        _ => 1,
    };
    (program.get("command").is_none() || is_inherited)
        .then(|| Raw { at: table.at.clone(), kind: RawKind::Int(groups().map(size).sum()) })
}
