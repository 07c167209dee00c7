//! Finds executables, and decides which host directories guests must see.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs};

use shaketable_guest::container::PathFilter;
use shaketable_guest::{DATA, SCENARIO};

pub(crate) use super::search_path::is_executable;
use shaketable_core::input::project;
use shaketable_core::input::selection::Selection;

use super::search_path::{SearchPath, hidden_root};
use super::template::is_name;

/// A directory with more entries is shown as a whole.
const MAX_ENTRIES: usize = 500;

/// The host's directories as guests see them.
#[derive(Debug)]
pub(crate) struct Paths {
    /// The programs' working directory on the host.
    pub(crate) base: PathBuf,
    /// All commands, variables and files of the scenario.
    mentioned: String,
    /// The user's `PATH`, and the mounts that executables need.
    search: SearchPath,
    /// The executables that the scenario's own commands have found on it, by name.
    pub(crate) searched: BTreeMap<String, PathBuf>,
    /// Whether files are shown although their names are typical of Shaketable's output. A suite may
    /// use any file of its project.
    shows_all: bool,
}

/// Returns whether a TOML file is a scenario or a saved case.
fn is_scenario(path: &Path) -> bool {
    let text = fs::read(path).and_then(|bytes| shaketable_core::input::decode(&bytes)).unwrap_or_default();
    let mut top_level = text.lines().map(str::trim).take_while(|line| !line.starts_with('['));
    top_level
        .any(|line| line.split_once('=').is_some_and(|(key, _)| key.trim().trim_matches(['"', '\'']) == "protocol"))
}

fn home() -> Option<PathBuf> {
    env::home_dir()?.canonicalize().ok().filter(|home| home.parent().is_some())
}

fn canonical(directory: &Path) -> PathBuf {
    let directory = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
    fs::canonicalize(directory).unwrap_or_else(|_| directory.to_owned())
}

impl Paths {
    /// Only a saved case has an `origin` and a `location`. `directory` is the value of that key.
    pub(crate) fn base(file: &Path, origin: Option<&str>, location: Option<&str>, directory: Option<&str>) -> PathBuf {
        let own = canonical(file.parent().unwrap_or(Path::new("")));
        let origin = origin.map(|origin| Selection::of(origin.as_ref()).file);
        // The scenario of `test` leads back from the output directory to the project.
        let is_output = directory.is_some();
        let found = origin.and_then(|origin| {
            project::root_of(&own, &origin, location, is_output)?.join(origin).parent().map(Path::to_owned)
        });
        canonical(&project::join(found.unwrap_or(own), directory.unwrap_or(".").as_ref()))
    }

    pub(crate) fn new(base: PathBuf) -> Paths {
        let search = SearchPath::of_user(&base);
        Paths { base, mentioned: String::new(), search, searched: BTreeMap::new(), shows_all: false }
    }

    /// Returns the executables on the user's `PATH` that are outside the system's directories.
    pub(crate) fn commands(&self) -> &[PathBuf] {
        &self.search.commands
    }

    /// Returns what machines cannot see of the user's `PATH`, if the scenario refers to it.
    pub(crate) fn unreachable(&self) -> &[PathBuf] {
        if self.mentioned.contains("{path}") { &self.search.unreachable } else { &[] }
    }

    /// Shows all files of the project, also at their path on the host. The scripts of a virtual
    /// environment refer to that.
    pub(crate) fn show_project(&mut self) {
        self.shows_all = true;
        self.search.expose(hidden_root(&self.base));
    }

    /// Returns the user's `PATH` or home directory. A port or a list of that name takes precedence.
    pub(crate) fn placeholder(&self, word: &str) -> Option<String> {
        match word {
            "path" => Some(self.search.value.clone()),
            "home" => Some(home().unwrap_or_else(|| DATA.into()).to_string_lossy().into_owned()),
            _ => None,
        }
    }

    /// Returns the home directory, if the scenario refers to it.
    pub(crate) fn mentioned_home(&self) -> Option<PathBuf> {
        self.mentioned.contains("{home}").then(home).flatten()
    }

    /// Makes the files visible that a text refers to.
    pub(crate) fn mention(&mut self, text: &str) {
        self.mentioned += text;
        self.mentioned.push('\n');
    }

    /// Returns the path by which guests start a program.
    ///
    /// # Errors
    /// If there is no such executable: the message, and help.
    pub(crate) fn executable(&mut self, name: &str) -> Result<String, (String, String)> {
        if let Some((variable, _)) = name.split_once('=').filter(|(variable, _)| is_name(variable)) {
            let help = format!("a command is not run by a shell; set the variable with `env.{variable} = \"…\"`");
            return Err((format!("`{variable}=…` is no program"), help));
        }
        let found = if name.contains('/') {
            let path = self.base.join(name);
            if !path.exists() {
                return Err((
                    format!("`{name}` does not exist"),
                    format!("relative paths start from {}", self.base.display()),
                ));
            } else if !is_executable(&path) {
                return Err((
                    format!("`{name}` is not executable"),
                    format!("run `chmod +x {}`, or name its interpreter", path.display()),
                ));
            } else if Path::new(name).is_relative() {
                return Ok(name.to_owned());
            }
            path
        } else {
            let search = env::var_os("PATH").unwrap_or_default();
            env::split_paths(&search)
                .map(|directory| directory.join(name))
                .find(|path| is_executable(path))
                .ok_or_else(|| {
                    let help = if self.base.join(name).exists() {
                        format!("write `./{name}`")
                    } else {
                        "install it, or write its path".to_owned()
                    };
                    (format!("`{name}` is not on PATH"), help)
                })?
        };
        // The last component may be a link whose name selects what the program does.
        let path = canonical(found.parent().unwrap_or(&found)).join(found.file_name().unwrap_or_default());
        for path in [&path, &canonical(&path)] {
            let Some(top) = hidden_root(path) else { continue };
            if !top.is_dir() {
                return Err((
                    format!("guests cannot see {}", path.display()),
                    "move it into a subdirectory".to_owned(),
                ));
            }
            self.search.mount(top);
        }
        // If this fails, so does the start of the program, which involves no search.
        self.search.follow(&path);
        if !name.contains('/') {
            self.searched.insert(name.to_owned(), path.clone());
        }
        Ok(path.to_string_lossy().into_owned())
    }

    /// Returns the highest ancestor that the scenario reaches with `../`.
    pub(crate) fn top(&self) -> &Path {
        let below_root = self.base.ancestors().filter(|ancestor| ancestor.parent().is_some()).zip(0..);
        let reached = below_root.take_while(|(_, depth)| self.mentioned.contains(&"../".repeat(*depth)));
        reached.last().map_or(&self.base, |(ancestor, _)| ancestor)
    }

    /// Returns the host's files and directories, each with its place in a machine.
    ///
    /// Interpreters list the directory of a script, and that changes their heap. So the entries are
    /// shown one by one, in order, and without those that using Shaketable adds.
    pub(crate) fn mounts(&self, own: PathFilter) -> Vec<(PathBuf, PathBuf)> {
        let mut mounts: Vec<_> = self.search.exposed.iter().map(|path| (canonical(path), path.clone())).collect();
        let top = self.top();
        let place = |path: &Path| Path::new(SCENARIO).join(path.strip_prefix(top).unwrap_or(path));
        let levels = self.base.ancestors().take_while(|level| level.starts_with(top));
        let mut entries: Vec<PathBuf> =
            levels.flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path()).collect();
        entries.retain(|entry| !self.base.starts_with(entry) && self.is_shown(entry, own));
        entries.sort();
        if entries.len() > MAX_ENTRIES {
            mounts.push((top.to_owned(), SCENARIO.into()));
        } else {
            mounts.extend(entries.iter().filter_map(|entry| Some((fs::canonicalize(entry).ok()?, place(entry)))));
        }
        mounts
    }

    fn is_shown(&self, entry: &Path, own: PathFilter) -> bool {
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        let may_be_output = name == "scenarios" || [".html", ".ndjson"].iter().any(|ending| name.ends_with(ending));
        let is_output = ["shaketable-out", "__pycache__"].contains(&&*name)
            || (may_be_output && !self.shows_all)
            || (name.ends_with(".toml") && (!entry.is_file() || is_scenario(entry)))
            || own.matches(entry);
        !is_output || self.mentioned.contains(&*name)
    }

    /// Returns the files that change while the programs do not. A bare name applies at any depth.
    pub(crate) fn own_files(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(&self.base).into_iter().flatten().flatten().map(|entry| entry.path());
        let scenarios =
            entries.filter(|entry| entry.extension() == Some("toml".as_ref()) && entry.is_file() && is_scenario(entry));
        let repositories = self.base.ancestors().map(|directory| directory.join(".git"));
        scenarios.chain(repositories).chain(["shaketable-out", "__pycache__"].map(PathBuf::from)).collect()
    }

    pub(crate) fn working_directory(&self) -> String {
        Path::new(SCENARIO)
            .join(self.base.strip_prefix(self.top()).unwrap_or(Path::new("")))
            .to_string_lossy()
            .into_owned()
    }
}
