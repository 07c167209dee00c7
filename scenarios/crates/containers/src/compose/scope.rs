//! Selects the files of a project, and the directory and variables with which each is read.

use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use super::reader::{Reader, Variables};
use super::{Error, Host, Position, Request, Spanned};

/// The names that `docker compose` looks for, in its order.
const DEFAULT_NAMES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_NAMES: [&str; 4] =
    ["compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"];
pub(super) const DOTENV: &str = ".env";

/// The context of a file. `include` and `extends` bring files with another one.
#[derive(Clone, Default)]
pub(super) struct Scope {
    /// The start of relative paths. Like `env_files`, it is relative to [`Reader::directory`].
    pub(super) directory: PathBuf,
    /// In a file that `extends` has brought: the `directory` of the extending project.
    pub(super) extending: Option<PathBuf>,
    /// The variables of `env_files`.
    pub(super) defaults: Rc<Variables>,
    /// Earlier lists take precedence, and within a list later files do.
    pub(super) env_files: Vec<Vec<PathBuf>>,
}

/// Returns the Compose file with a default name in a directory.
pub fn default_file(directory: &Path) -> Option<PathBuf> {
    DEFAULT_NAMES.iter().map(|name| directory.join(name)).find(|path| path.is_file())
}

/// Returns the files that `COMPOSE_FILE` names for a command in this directory.
pub fn listed_files(directory: &Path, env_files: &[PathBuf], host: &dyn Host) -> Vec<PathBuf> {
    let mut reader = Reader::new(host, directory, 0);
    // Reading the project reports the error.
    let _ = reader.read_defaults(&(0..0), env_files);
    reader.listed_files().iter().map(|file| directory.join(file)).collect()
}

pub(super) fn parent(path: &Path) -> PathBuf {
    path.parent().unwrap_or(Path::new("")).to_owned()
}

/// Removes `.` and `..` without following links, as Compose does.
pub(super) fn clean(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for part in path.components().filter(|part| *part != Component::CurDir) {
        if part == Component::ParentDir && (cleaned.file_name().is_some() || cleaned.has_root()) {
            cleaned.pop();
        } else {
            cleaned.push(part);
        }
    }
    cleaned
}

/// Returns the path from a directory to a file, so that a case survives a move of the project.
fn relative(file: &Path, directory: &Path) -> PathBuf {
    if let Ok(inside) = file.strip_prefix(directory) {
        return inside.to_owned();
    }
    let (Ok(from), Ok(to)) = (directory.canonicalize(), std::path::absolute(file)) else { return file.to_owned() };
    let shared = from.iter().zip(&to).take_while(|(one, other)| one == other).count();
    let up = from.iter().skip(shared).map(|_| "..".as_ref());
    if file.is_absolute() { to } else { up.chain(to.iter().skip(shared)).collect() }
}

fn paths_in(list: Option<String>, separator: &str) -> Vec<PathBuf> {
    let list = list.unwrap_or_default();
    list.split(separator).filter(|path| !path.is_empty()).map(|path| clean(path.as_ref())).collect()
}

impl Reader<'_> {
    pub(super) fn within<T>(&mut self, scope: &Scope, read: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.scope, scope.clone());
        let result = read(self);
        self.scope = outer;
        result
    }

    /// Adds the variables of environment files, unless the scope has them.
    pub(super) fn add_defaults(&mut self, at: &Position, files: Vec<PathBuf>, is_required: bool) -> Result<(), Error> {
        // A service gets these values only through the variables that are built from them.
        let references = self.references.take();
        let mut defaults = Variables::new();
        for file in &files {
            let file = Spanned { at: at.clone(), value: self.directory.join(file) };
            self.env_file(&file, is_required, false, &Variables::new(), &mut defaults)?;
        }
        self.references.replace(references);
        self.count_bytes(at, self.scope.defaults.values().map(|value| value.value.len()).sum())?;
        defaults.extend((*self.scope.defaults).clone());
        self.scope.defaults = Rc::new(defaults);
        self.scope.env_files.push(files);
        Ok(())
    }

    /// Reads `.env` or its replacements. Returns whether `.env` files are in use.
    fn read_defaults(&mut self, at: &Position, given: &[PathBuf]) -> Result<bool, Error> {
        let mut files: Vec<PathBuf> = given.iter().map(|file| relative(file, &self.directory)).collect();
        if files.is_empty() {
            let exported = paths_in(self.variable("COMPOSE_ENV_FILES"), ",");
            files = exported.iter().map(|file| relative(file, &self.directory)).collect();
        }
        let is_disabled = self
            .variable("COMPOSE_DISABLE_ENV_FILE")
            .is_some_and(|value| ["1", "t", "true"].contains(&&*value.to_lowercase()));
        let uses_dotenv = files.is_empty() && !is_disabled;
        if uses_dotenv {
            files.push(DOTENV.into());
        }
        self.add_defaults(at, files, !uses_dotenv)?;
        Ok(uses_dotenv)
    }

    fn listed_files(&self) -> Vec<PathBuf> {
        let separator = self.variable("COMPOSE_PATH_SEPARATOR").filter(|separator| !separator.is_empty());
        // An exported value describes the working directory, and not one that an argument names.
        let real = |directory: &Path| self.host.locate(&Path::new(".").join(directory)).0;
        let list = match real(&self.directory) == real(Path::new("")) {
            true => self.variable("COMPOSE_FILE"),
            false => self.scope.defaults.get("COMPOSE_FILE").map(|list| list.value.clone()),
        };
        paths_in(list, separator.as_deref().unwrap_or(":"))
    }

    /// Sets the scope of the project, and returns its files.
    pub(super) fn select_files(&mut self, request: &Request) -> Result<Vec<Spanned<PathBuf>>, Error> {
        let mut files = request.files.clone();
        let first = &request.files[0];
        // The digest that a case records of its sources has the Compose files before `.env`.
        for file in &files {
            self.open(file, true)?;
        }
        let is_default = !request.is_exact && DEFAULT_NAMES.iter().any(|name| first.value.ends_with(name));
        let mut overrides = OVERRIDE_NAMES.iter().map(|name| first.with(self.directory.join(name)));
        let overriding = overrides.find(|file| is_default && file.value.exists());
        if let Some(file) = &overriding {
            self.open(file, true)?;
        }
        let uses_dotenv = self.read_defaults(&first.at, &request.env_files)?;
        let listed = if is_default { self.listed_files() } else { Vec::new() };
        if let Some(main) = listed.first() {
            let place = self.scope.defaults.get("COMPOSE_FILE").map_or(first.with(()), |variable| variable.with(()));
            files = listed.iter().map(|file| place.with(self.directory.join(file))).collect();
            let names: Vec<_> = files.iter().map(|file| file.value.to_string_lossy()).collect();
            self.project.notes.push(format!("COMPOSE_FILE selects {}; `-f` overrides it", names.join(", ")));
            self.scope.directory = parent(main);
            if uses_dotenv && self.scope.directory != Path::new("") {
                self.add_defaults(&first.at, vec![self.scope.directory.join(DOTENV)], false)?;
            }
        } else if let Some(file) = overriding {
            self.project.notes.push(format!("merging {}, as `docker compose up` does", file.value.display()));
            files.push(file);
        }
        Ok(files)
    }
}
