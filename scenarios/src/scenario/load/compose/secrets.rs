//! Substitutes the references to secrets in groups and tests, from Compose files or from a case.

use std::path::{Path, PathBuf};

use shaketable_containers::compose::{self, Host, SECRET_PREFIX, SECRETS_DIRECTORY, Secrets};
use shaketable_sim::param::{ParamError, Raw, RawKind};

use super::host::Files;
use crate::programs::keys::{MOUNTED_FILES, PROGRAM};
use crate::programs::{base_directory, escape, printable, unescape};
use crate::scenario::load::implied::Included;

/// The keys of a group whose texts are commands.
const COMMANDS: [&str; 4] = ["command", "entrypoint", "healthcheck", "post-start"];

pub(super) fn children(raw: &mut Raw) -> Vec<(&str, &mut Raw)> {
    match &mut raw.kind {
        RawKind::Table(entries) => entries.iter_mut().map(|entry| (entry.key.as_str(), &mut entry.value)).collect(),
        RawKind::List(items) => items.iter_mut().map(|item| ("", item)).collect(),
        _ => Vec::new(),
    }
}

pub(super) fn child<'a>(raw: &'a mut Raw, key: &str) -> Option<&'a mut Raw> {
    children(raw).into_iter().find(|(name, _)| *name == key).map(|(_, value)| value)
}

/// Substitutes the references in the scenario `root`, which is in `file`.
pub(in crate::scenario::load) fn reveal(root: &mut Raw, file: &Path, included: &mut Included) {
    let masked = root.get(PROGRAM).cloned();
    let host = Files { already_read: None, base: None };
    let base = base_directory(root, file);
    let mut secrets = Secrets::new(&host, &base);
    let Some(program) = child(root, PROGRAM) else { return };
    let tables = children(program).into_iter().flat_map(|(key, value)| match key {
        "groups" => children(value),
        "test" => vec![(key, value)],
        _ => Vec::new(),
    });
    for (key, value) in tables.flat_map(|(_, table)| children(table)) {
        if key == "env" || key == MOUNTED_FILES || COMMANDS.contains(&key) {
            reveal_all(value, COMMANDS.contains(&key), &mut secrets, &mut included.errors);
        } else if key == "volumes" {
            let files = secret_files(value).into_iter().flat_map(|source| files_at(base.join(source)));
            let contents = files.filter_map(|file| host.read(&file).ok());
            included.variables.secrets.extend(contents.map(|content| content.trim().to_owned()));
        }
    }
    included.variables.masked = masked.filter(|_| !secrets.values.is_empty());
    included.variables.secrets.extend(secrets.values);
    included.variables.files = secrets.paths;
}

/// Returns the entries of a directory, or else the path itself.
fn files_at(path: PathBuf) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else { return vec![path] };
    let mut files: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    files.sort_unstable();
    files
}

/// Returns the host's files that are mounted as secrets. Logs must not bring them into a case.
fn secret_files(volumes: &Raw) -> Vec<&str> {
    match &volumes.kind {
        RawKind::List(items) => items.iter().flat_map(secret_files).collect(),
        RawKind::Text(item) => {
            let mut parts = item.split(':');
            let source = parts.next();
            let has_usual_target = parts.next().is_some_and(|target| Path::new(target).starts_with(SECRETS_DIRECTORY));
            let is_marked = parts.flat_map(|options| options.split(',')).any(|option| option == "secret");
            source.filter(|_| has_usual_target || is_marked).into_iter().collect()
        }
        _ => Vec::new(),
    }
}

fn reveal_all(raw: &mut Raw, is_command: bool, secrets: &mut Secrets<'_>, errors: &mut Vec<ParamError>) {
    if let RawKind::Text(template) = &raw.kind
        && template.contains(SECRET_PREFIX)
    {
        match reveal_one(raw, template, is_command, secrets) {
            Ok(text) => raw.kind = RawKind::Text(escape(&text)),
            Err(error) if errors.iter().any(|known| known.message == error.message) => {}
            Err(error) => errors.push(error),
        }
    }
    children(raw).into_iter().for_each(|(_, child)| reveal_all(child, is_command, secrets, errors));
}

fn reveal_one(raw: &Raw, template: &str, is_command: bool, secrets: &mut Secrets<'_>) -> Result<String, ParamError> {
    let placed = |error: compose::Error| ParamError {
        help: error.help.as_deref().map(printable),
        ..raw.error(printable(&error.message))
    };
    let text = unescape(template).ok_or_else(|| raw.error("a text cannot have both a secret and a placeholder"))?;
    if !is_command {
        return secrets.reveal(&text).map_err(placed);
    }
    let words = shlex::split(&text).ok_or_else(|| raw.error("the command has an unclosed quote"))?;
    let words = secrets.reveal_command(&words).map_err(placed)?;
    shlex::try_join(words.iter().map(String::as_str)).map_err(|_| raw.error("the text contains a null character"))
}
