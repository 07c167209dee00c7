//! Substitutes the references to variables in groups and tests, from Compose files or from a case.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use shaketable_containers::compose::{self, Host, SECRET_PREFIX, SECRETS_DIRECTORY, Secrets};
use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};

use super::host::Files;
use crate::keys::{MOUNTED_FILES, PROGRAM};
use crate::load::base_directory;
use crate::spec::redaction::Redaction;
use crate::spec::template::{escape, unescape};
use crate::spec::text::printable;

/// The keys of a group whose texts are commands.
const COMMANDS: [&str; 4] = ["command", "entrypoint", "healthcheck", "post-start"];

/// The key of a group whose own keys, the names of networks, may come from variables.
const NETWORKS: &str = "networks";

/// The keys of `[recorded]` that are compared with the output of programs.
const COMPARED: [&str; 4] = ["signature", "cause", "test", "senders"];

/// How the texts of a key are written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Plain,
    Template,
    Command,
}

impl Syntax {
    fn of(key: &str) -> Syntax {
        match key {
            "env" | MOUNTED_FILES => Syntax::Template,
            _ if COMMANDS.contains(&key) => Syntax::Command,
            _ => Syntax::Plain,
        }
    }
}

/// A scenario with the values of its variables.
pub(crate) struct Revealed {
    pub(crate) root: Raw,
    pub(crate) errors: Vec<ParamError>,
    /// The files that define the variables.
    pub(crate) files: Vec<PathBuf>,
    /// Their values, and the contents of mounted secrets.
    secrets: Vec<String>,
}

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

/// Returns the keys of the groups and of the tests, with their values.
fn settings(program: &mut Raw) -> Vec<(&str, &mut Raw)> {
    let tables = children(program).into_iter().flat_map(|(key, value)| match key {
        "groups" => children(value),
        "test" => vec![(key, value)],
        _ => Vec::new(),
    });
    tables.flat_map(|(_, table)| children(table)).collect()
}

/// Replaces values by their references where the reader of Compose files has needed them itself.
pub(super) fn insert_references(group: &mut Raw, references: &BTreeMap<String, String>) {
    fn insert(raw: &mut Raw, references: &BTreeMap<String, String>) {
        if let RawKind::Text(text) = &mut raw.kind {
            *text = compose::insert_references(text, references);
        }
        children(raw).into_iter().for_each(|(_, child)| insert(child, references));
    }
    // The other keys have only words of our own, which a value may equal by accident.
    let is_copied =
        |key: &str| Syntax::of(key) == Syntax::Plain && !["role", "restart", "depends-on", "faults"].contains(&key);
    children(group).into_iter().filter(|(key, _)| is_copied(key)).for_each(|(_, value)| insert(value, references));
    for network in child(group, NETWORKS).map_or(&mut [][..], entries) {
        network.key = compose::insert_references(&network.key, references);
    }
}

fn entries(table: &mut Raw) -> &mut [Entry] {
    if let RawKind::Table(entries) = &mut table.kind { entries } else { &mut [] }
}

/// Substitutes the references in the scenario `root`, which is in `file`.
pub(crate) fn reveal(root: &Raw, file: &Path) -> Revealed {
    let mut revealed = root.clone();
    let nothing = &mut Raw { at: 0..0, kind: RawKind::Table(Vec::new()) };
    let program = child(&mut revealed, PROGRAM).unwrap_or(nothing);
    let (secrets, files, errors) = reveal_program(program, &base_directory(root, file));
    Revealed { root: revealed, errors, files, secrets }
}

/// Does the same in `[program]`. Returns the secrets, the files that define them, and the errors.
pub(super) fn reveal_program(program: &mut Raw, base: &Path) -> (Vec<String>, Vec<PathBuf>, Vec<ParamError>) {
    let host = Files { already_read: None, base: None };
    let (mut secrets, mut mounted, mut errors) = (Secrets::new(&host, base), Vec::new(), Vec::new());
    for (key, value) in settings(program) {
        reveal_all(value, Syntax::of(key), &mut secrets, &mut errors);
        for network in entries(value).iter_mut().filter(|_| key == NETWORKS) {
            let mut name = Raw { at: network.at.clone(), kind: RawKind::Text(network.key.clone()) };
            reveal_all(&mut name, Syntax::Plain, &mut secrets, &mut errors);
            if let RawKind::Text(name) = name.kind {
                network.key = name;
            }
        }
        if key == "volumes" {
            let files = secret_files(value).into_iter().flat_map(|source| files_at(base.join(source)));
            mounted.extend(files.filter_map(|file| host.read(&file).ok()));
        }
    }
    (secrets.values.into_iter().chain(mounted).collect(), secrets.paths, errors)
}

impl Revealed {
    /// Returns the texts to mask in the results of `masked`, the scenario with its references.
    pub(crate) fn redaction(&self, masked: &Raw) -> Redaction {
        fn texts(raw: &Raw) -> Vec<&str> {
            match &raw.kind {
                RawKind::Text(text) => vec![text],
                RawKind::List(items) => items.iter().flat_map(texts).collect(),
                _ => raw.entries().iter().flat_map(|entry| texts(&entry.value)).collect(),
            }
        }
        let settings = masked.entries().iter().filter(|entry| entry.key != "recorded").map(|entry| &entry.value);
        let compared = COMPARED.iter().filter_map(|key| masked.get("recorded")?.get(key));
        let groups = masked.get(PROGRAM).and_then(|program| program.get("groups")).map_or(&[][..], Raw::entries);
        let stated = settings.chain(compared).flat_map(texts).chain(groups.iter().map(|group| group.key.as_str()));
        Redaction::new(&self.secrets, &Vec::from_iter(stated).join("\n"))
    }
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

fn reveal_all(raw: &mut Raw, syntax: Syntax, secrets: &mut Secrets<'_>, errors: &mut Vec<ParamError>) {
    if let RawKind::Text(template) = &raw.kind
        && template.contains(SECRET_PREFIX)
    {
        match reveal_one(raw, template, syntax, secrets) {
            Ok(text) => raw.kind = RawKind::Text(if syntax == Syntax::Plain { text } else { escape(&text) }),
            Err(error) if errors.iter().any(|known| known.message == error.message) => {}
            Err(error) => errors.push(error),
        }
    }
    children(raw).into_iter().for_each(|(_, child)| reveal_all(child, syntax, secrets, errors));
}

fn reveal_one(raw: &Raw, template: &str, syntax: Syntax, secrets: &mut Secrets<'_>) -> Result<String, ParamError> {
    let placed = |error: compose::Error| ParamError {
        help: error.help.as_deref().map(printable),
        ..raw.error(printable(&error.message))
    };
    if syntax == Syntax::Plain {
        return secrets.reveal(template).map_err(placed);
    }
    let text = unescape(template).ok_or_else(|| raw.error("a text cannot have both a secret and a placeholder"))?;
    if syntax == Syntax::Template {
        return secrets.reveal(&text).map_err(placed);
    }
    let words = shlex::split(&text).ok_or_else(|| raw.error("the command has an unclosed quote"))?;
    let words = secrets.reveal_command(&words).map_err(placed)?;
    shlex::try_join(words.iter().map(String::as_str)).map_err(|_| raw.error("the text contains a null character"))
}
