//! Finds executables, and decides which host directories guests must see.

use std::path::{Component, Path, PathBuf};
use std::{env, fs};

use shaketable_guest::{PRIVATE, SCENARIO};

/// A directory with more entries is shown as a whole.
const MAX_ENTRIES: usize = 500;

/// The host's directories as guests see them.
#[derive(Debug)]
pub(super) struct Paths {
    /// The programs' working directory on the host.
    pub(super) base: PathBuf,
    /// All commands, variables and files of the scenario.
    mentioned: String,
    /// Directories of executables that a private directory would hide.
    exposed: Vec<PathBuf>,
}

fn canonical(directory: &Path) -> PathBuf {
    let directory = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
    fs::canonicalize(directory).unwrap_or_else(|_| directory.to_owned())
}

fn is_executable(path: &Path) -> bool {
    #[cfg(unix)]
    let allowed = |file: &fs::Metadata| std::os::unix::fs::PermissionsExt::mode(&file.permissions()) & 0o111 != 0;
    #[cfg(not(unix))]
    let allowed = |_: &fs::Metadata| true;
    fs::metadata(path).is_ok_and(|file| file.is_file() && allowed(&file))
}

impl Paths {
    /// `origin` is the scenario that a saved case came from. It is looked for from each ancestor of
    /// the case, and then from the working directory. `directory` is the value of that key.
    pub(super) fn new(file: &Path, origin: Option<&str>, directory: Option<&str>) -> Paths {
        let own = canonical(file.parent().unwrap_or(Path::new("")));
        let candidates: Vec<PathBuf> = match origin {
            Some(origin) => own.ancestors().chain([Path::new(".")]).map(|root| root.join(origin)).collect(),
            None => Vec::new(),
        };
        let found = candidates.iter().find(|file| file.is_file()).and_then(|file| file.parent());
        let base = canonical(&found.map_or(own, canonical).join(directory.unwrap_or(".")));
        Paths { base, mentioned: String::new(), exposed: Vec::new() }
    }

    /// Makes the files visible that a text refers to.
    pub(super) fn mention(&mut self, text: &str) {
        self.mentioned += text;
        self.mentioned.push('\n');
    }

    /// Returns the path by which guests start a program.
    ///
    /// # Errors
    /// If there is no such executable: the message, and help.
    pub(super) fn executable(&mut self, name: &str) -> Result<String, (String, String)> {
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
            let top: PathBuf = path.components().take(3).collect();
            let is_hidden = matches!(top.components().nth(1), Some(Component::Normal(top)) if PRIVATE.iter().any(|own| top == *own));
            if is_hidden && !top.is_dir() {
                return Err((
                    format!("guests cannot see {}", path.display()),
                    "move it into a subdirectory".to_owned(),
                ));
            } else if is_hidden && !self.exposed.contains(&top) {
                self.exposed.push(top);
            }
        }
        Ok(path.to_string_lossy().into_owned())
    }

    /// Returns the highest ancestor that the scenario reaches with `../`.
    fn top(&self) -> &Path {
        let below_root = self.base.ancestors().filter(|ancestor| ancestor.parent().is_some()).zip(0..);
        let reached = below_root.take_while(|(_, depth)| self.mentioned.contains(&"../".repeat(*depth)));
        reached.last().map_or(&self.base, |(ancestor, _)| ancestor)
    }

    /// Returns the host's files and directories, each with its place in a machine.
    ///
    /// Interpreters list the directory of a script, and that changes their heap. So the entries are
    /// shown one by one, in order, and without those that using Shaketable adds.
    pub(super) fn mounts(&self) -> Vec<(PathBuf, PathBuf)> {
        let mut mounts: Vec<_> = self.exposed.iter().map(|directory| (directory.clone(), directory.clone())).collect();
        let top = self.top();
        let place = |path: &Path| Path::new(SCENARIO).join(path.strip_prefix(top).unwrap_or(path));
        let levels = self.base.ancestors().take_while(|level| level.starts_with(top));
        let mut entries: Vec<PathBuf> =
            levels.flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path()).collect();
        entries.retain(|entry| !self.base.starts_with(entry) && self.is_shown(entry));
        entries.sort();
        if entries.len() > MAX_ENTRIES {
            mounts.push((top.to_owned(), SCENARIO.into()));
        } else {
            mounts.extend(entries.iter().filter_map(|entry| Some((fs::canonicalize(entry).ok()?, place(entry)))));
        }
        mounts
    }

    fn is_shown(&self, entry: &Path) -> bool {
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        let is_output = ["shaketable-out", "scenarios", "__pycache__"].contains(&&*name)
            || [".toml", ".html", ".ndjson"].iter().any(|ending| name.ends_with(ending));
        !is_output || self.mentioned.contains(&*name)
    }

    pub(super) fn working_directory(&self) -> String {
        Path::new(SCENARIO)
            .join(self.base.strip_prefix(self.top()).unwrap_or(Path::new("")))
            .to_string_lossy()
            .into_owned()
    }
}
