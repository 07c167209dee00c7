//! Replaces `[program] compose` by a group for each service, before the scenario is read.
//!
//! Nothing later depends on the Compose files, nor on variables of the host other than `secrets`.

mod groups;
mod host;
pub(super) mod secrets;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::slice;

use shaketable_containers::compose::{self, Project, Spanned};
use shaketable_sim::param::{ParamError, Raw, RawKind};

use super::implied::{Included, set_default};
use crate::output::shell;
use crate::programs::printable;
use crate::runtime::program::{PROGRAM, WAIT_FOR_WORKLOAD};
use groups::{table, take, text};
use host::Files;

const KEY: &str = "compose";
const DURATION: &str = "30s";

/// The seeds of a Compose file without a scenario. A run of an application takes seconds.
const SEEDS: &str = "0..10";

/// Returns the scenario that a Compose file implies.
pub(super) fn scenario(path: &Path, content: &str) -> (Raw, Included) {
    let file = Spanned { at: 0..0, value: path.to_owned() };
    let mut root = table(&file, [("protocol", text(&file, PROGRAM)), ("seeds", text(&file, SEEDS))]);
    let (program, mut included) = (table(&file, []), Included::default());
    let mut files = vec![file];
    add_override(&mut files, &mut included);
    let project = compose::read(
        &files,
        content.len() + 1,
        &Files { already_read: Some((path, content)), base: Some(parent(path)) },
    );
    apply(&mut root, program, project, (&files, Path::new("")), &mut included);
    (root, included)
}

/// Expands the Compose files that a scenario names. Their positions follow those of its text.
pub(super) fn expand(root: &mut Raw, path: &Path, content: &str) -> Option<Included> {
    let mut included = Included::default();
    let mut program = root.get(PROGRAM)?.clone();
    // Released scenarios may have a list with this name.
    let value = take(&mut program, KEY).filter(|value| value.get("each").is_none())?;
    let items = if let RawKind::List(items) = &value.kind { items } else { slice::from_ref(&value) };
    let names: Option<Vec<&Path>> = items.iter().map(as_path).collect();
    let Some(names) = names.filter(|names| !names.is_empty()) else {
        included.errors.push(value.error("expected the path of a Compose file, or a list of paths"));
        return Some(included);
    };
    let base = parent(path).join(program.get("directory").and_then(as_path).unwrap_or(Path::new("")));
    let mut files: Vec<_> =
        items.iter().zip(&names).map(|(item, name)| Spanned { at: item.at.clone(), value: base.join(name) }).collect();
    if !matches!(value.kind, RawKind::List(_)) {
        add_override(&mut files, &mut included);
    }
    let project = compose::read(&files, content.len() + 1, &Files { already_read: None, base: Some(&base) });
    apply(root, program, project, (&files, parent(names[0])), &mut included);
    Some(included)
}

fn as_path(raw: &Raw) -> Option<&Path> {
    if let RawKind::Text(text) = &raw.kind { Some(Path::new(text)) } else { None }
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

fn add_override(files: &mut Vec<Spanned<PathBuf>>, included: &mut Included) {
    if let Some(path) = compose::override_file(&files[0].value) {
        included.notes +=
            &format!("note: merging {}, as `docker compose up` does\n", printable(&path.to_string_lossy()));
        files.push(files[0].with(path));
    }
}

/// Sets `[program]` to `program` with the services of the project. `directory` is that of the
/// project, as the scenario would refer to it.
fn apply(
    root: &mut Raw,
    mut program: Raw,
    project: Project,
    (files, directory): (&[Spanned<PathBuf>], &Path),
    included: &mut Included,
) {
    let Project { services, sources, errors, warnings, stored } = project;
    included.variables.stored = stored;
    included.files = sources.into_iter().map(|source| (source.path, source.text)).collect();
    included.notes.extend(warnings.iter().map(|warning| format!("warning: {}\n", printable(warning))));
    included.errors.extend(errors.into_iter().map(|compose::Error { at, message, help }| ParamError {
        at,
        message,
        help,
    }));
    if included.errors.is_empty() {
        included.hints = services.iter().filter_map(|service| build_hint(service, files)).collect();
        groups::add(&mut program, &services, directory, &mut included.errors);
        if root.get("duration").is_none() {
            set_default(&mut program, WAIT_FOR_WORKLOAD, Raw { at: files[0].at.clone(), kind: RawKind::Flag(true) });
        }
        take(root, PROGRAM);
        set_default(root, PROGRAM, program);
        set_default(root, "duration", text(&files[0], DURATION));
    }
}

/// Returns the help for a missing image that Compose can build.
fn build_hint(service: &compose::Service, files: &[Spanned<PathBuf>]) -> Option<(Range<usize>, String)> {
    let image = service.image.as_ref().unwrap_or(service.build.as_ref()?);
    let files: Vec<_> = files.iter().map(|file| shell::quoted(&file.value)).collect();
    Some((image.at.clone(), format!("build the image first: `docker compose -f {} build`", files.join(" -f "))))
}
