//! Replaces `[program] compose` by a group for each service, before the scenario is read.
//!
//! Nothing later depends on the Compose files, and only `secrets` reads the variables of the host.

pub(super) mod build;
mod groups;
mod host;
pub(super) mod images;
mod options;
pub(super) mod secrets;
mod test_service;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::slice;

use shaketable_containers::compose::{self, Project, Request, Spanned};
use shaketable_containers::image::{Build, Pull};
use shaketable_core::input::project;
use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::scenario::load::{Included, set_default};
use shaketable_sim::param::{ParamError, Raw, RawKind};

use crate::keys::{PROGRAM, WAIT_FOR_WORKLOAD};
use crate::spec::text::printable;
use groups::{table, take, text};
use host::Files;

const KEY: &str = "compose";
const DURATION: &str = "30s";

/// The seeds of a Compose file without a scenario. A run of an application takes seconds.
const SEEDS: &str = "0..10";

/// The result of reading Compose files.
#[derive(Default)]
pub(crate) struct Expansion {
    pub(crate) included: Included,
    builds: Vec<Build>,
    pulls: BTreeMap<String, Pull>,
}

/// Returns the scenario that a Compose file implies.
pub(super) fn scenario(Selection { file: path, options }: &Selection, content: &str) -> (Raw, Expansion) {
    let file = Spanned { at: 0..0, value: path.to_owned() };
    let mut root = table(&file, [("protocol", text(&file, PROGRAM)), ("seeds", text(&file, SEEDS))]);
    let mut expansion = Expansion::default();
    let files = [path].into_iter().chain(options.files.iter().skip(1)).map(|path| file.with(path.clone()));
    let program = table(&file, []);
    let request = request(files.collect(), !options.files.is_empty(), options, &program);
    let host = Files { already_read: Some((path, content)), base: Some(parent(path)) };
    let project = compose::read(&request, content.len() + 1, &host);
    apply(&mut root, program, project, (&request.files, parent(path), Path::new("")), options, &mut expansion);
    (root, expansion)
}

/// Completes the scenario of a Compose file, if `--set` has given its services other roles.
pub(super) fn apply_roles(root: &mut Raw) {
    if let Some(groups) = secrets::child(root, PROGRAM).and_then(|program| secrets::child(program, "groups")) {
        groups::apply_roles(groups, true);
    }
}

pub(super) fn application_in(directory: &Path, options: &ComposeOptions) -> Option<Selection> {
    if !directory.is_dir() {
        return None;
    }
    let directory = directory.strip_prefix(".").unwrap_or(directory);
    let mut options = options.clone();
    if let Some(file) = compose::default_file(directory) {
        return Some(Selection { file, options });
    }
    options.files = compose::listed_files(directory, &options.env_files, &Files { already_read: None, base: None });
    let file = options.files.first().filter(|file| file.is_file())?.clone();
    if options.env_files.is_empty() && parent(&file) != directory {
        let candidates = [parent(&file), directory].map(|directory| directory.join(".env"));
        options.env_files.extend(candidates.into_iter().filter(|file| file.is_file()));
    }
    Some(Selection { file, options })
}

fn request(files: Vec<Spanned<PathBuf>>, is_exact: bool, options: &ComposeOptions, program: &Raw) -> Request {
    let ComposeOptions { env_files, profiles, omitted, selected, .. } = options.clone();
    let test_service = program.get("test").and_then(|test| as_path(test.get("service")?)?.to_str());
    Request {
        files,
        is_exact,
        env_files,
        profiles,
        omitted,
        selected,
        named: test_service.map(str::to_owned),
        builds: options.build,
        images: images::names(program).into_iter().map(str::to_owned).collect(),
    }
}

/// Expands the Compose files that a scenario names. Their positions follow those of its text.
pub(super) fn expand(
    root: &mut Raw,
    Selection { file: path, options }: &Selection,
    content: &str,
) -> Option<Expansion> {
    let mut expansion = Expansion::default();
    let mut program = root.get(PROGRAM)?.clone();
    // Released scenarios may have a list with this name.
    let value = take(&mut program, KEY).filter(|value| value.get("each").is_none())?;
    let items = if let RawKind::List(items) = &value.kind { items } else { slice::from_ref(&value) };
    let names: Option<Vec<&Path>> = items.iter().map(as_path).collect();
    let Some(names) = names.filter(|names| !names.is_empty()) else {
        expansion.included.errors.push(value.error("expected the path of a Compose file, or a list of paths"));
        return Some(expansion);
    };
    let base =
        project::join(parent(path).to_owned(), program.get("directory").and_then(as_path).unwrap_or(Path::new("")));
    let files: Vec<_> =
        items.iter().zip(&names).map(|(item, name)| Spanned { at: item.at.clone(), value: base.join(name) }).collect();
    let request = request(files, matches!(value.kind, RawKind::List(_)), options, &program);
    let project = compose::read(&request, content.len() + 1, &Files { already_read: None, base: Some(&base) });
    apply(root, program, project, (&request.files, &base, parent(names[0])), options, &mut expansion);
    Some(expansion)
}

fn as_path(raw: &Raw) -> Option<&Path> {
    if let RawKind::Text(text) = &raw.kind { Some(Path::new(text)) } else { None }
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

/// Sets `[program]` to `program` with the services of the project. `directory` is that of the
/// project, from the scenario's `base`.
fn apply(
    root: &mut Raw,
    mut program: Raw,
    project: Project,
    (files, base, directory): (&[Spanned<PathBuf>], &Path, &Path),
    options: &ComposeOptions,
    expansion: &mut Expansion,
) {
    let Project { services, builds, pulls, sources, errors, warnings, notes, references, unset } = project;
    (expansion.builds, expansion.pulls) = (builds, pulls);
    let included = &mut expansion.included;
    included.variables.unset = unset.into_iter().collect();
    included.files = sources.into_iter().map(|source| (source.path, source.text)).collect();
    included.notes.extend(notes.iter().map(|note| format!("note: {}\n", printable(note))));
    included.notes.extend(warnings.iter().map(|warning| format!("warning: {}\n", printable(warning))));
    included.errors.extend(errors.into_iter().map(|compose::Error { at, message, help }| ParamError {
        at,
        message,
        help,
    }));
    if included.errors.is_empty() {
        options::omit(&mut program, &options.omitted);
        groups::add(&mut program, &services, (directory, &references), included);
        included
            .notes
            .extend(test_service::replace(&mut program, &|program| _ = secrets::reveal_program(program, base)));
        for exemption in &options.exemptions {
            included.errors.extend(options::exempt(&mut program, &files[0].with(exemption)).err());
        }
        if root.get("duration").is_none() {
            set_default(&mut program, WAIT_FOR_WORKLOAD, Raw { at: files[0].at.clone(), kind: RawKind::Flag(true) });
        }
        share_clock(root, &files[0]);
        take(root, PROGRAM);
        set_default(root, PROGRAM, program);
        set_default(root, "duration", text(&files[0], DURATION));
    }
}

/// Containers read the clock of their host. The scenario can still state an offset or a drift.
fn share_clock(root: &mut Raw, file: &Spanned<PathBuf>) {
    let mut clock = take(root, "clock").unwrap_or_else(|| table(file, []));
    set_default(&mut clock, "offset", text(file, "0ms"));
    set_default(&mut clock, "drift", text(file, "0ppm"));
    set_default(root, "clock", clock);
}
