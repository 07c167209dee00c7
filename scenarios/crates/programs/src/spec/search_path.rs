//! Makes the user's `PATH` select the same executables in a machine as on the host.
//!
//! A machine has its own `/run`, `/tmp` and other private directories. A link that leads through
//! one would dangle, and a search would then continue to another program of the same name.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Component, Path, PathBuf};
use std::{env, fs};

use shaketable_guest::PRIVATE;

/// The directories that are on the `PATH` of every machine.
const SYSTEM_DIRECTORIES: [&str; 6] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// Linux follows no more links in one path.
const MAX_LINKS: usize = 40;

#[derive(Default, Debug)]
pub(super) struct SearchPath {
    /// The value of `PATH` for a machine.
    pub(super) value: String,
    /// The executables outside the system's directories. Guests reach them through one directory
    /// of links, so their default `PATH` is constant, and a run depends only on those that it uses.
    pub(super) commands: Vec<PathBuf>,
    /// What machines must mount in their private directories.
    pub(super) exposed: Vec<PathBuf>,
    /// The directories and executables that no mount can make visible.
    pub(super) unreachable: Vec<PathBuf>,
}

/// Returns the directory or file to mount, if a private directory of machines hides this path.
pub(super) fn hidden_root(path: &Path) -> Option<PathBuf> {
    let is_hidden =
        matches!(path.components().nth(1), Some(Component::Normal(top)) if PRIVATE.iter().any(|own| top == *own));
    let depth = if path.starts_with("/var/tmp") { Some(4) } else { is_hidden.then_some(3) };
    depth.map(|depth| path.components().take(depth).collect())
}

/// Returns whether a mount at this hidden path leaves the machine its own directories and devices.
fn can_mount(path: &Path) -> bool {
    let is_special = ["/dev", "/proc", "/sys"].iter().any(|top| path.starts_with(top));
    path.components().count() >= 3 && path != Path::new("/var/tmp") && !is_special
}

pub(crate) fn is_executable(path: &Path) -> bool {
    #[cfg(unix)]
    let allowed = |file: &fs::Metadata| std::os::unix::fs::PermissionsExt::mode(&file.permissions()) & 0o111 != 0;
    #[cfg(not(unix))]
    let allowed = |_: &fs::Metadata| true;
    fs::metadata(path).is_ok_and(|file| file.is_file() && allowed(&file))
}

/// Returns the interpreter of a script. A search of `PATH` skips the script if that is missing.
fn interpreter(script: &Path) -> Option<PathBuf> {
    let mut head = [0; 256]; // Linux reads no more.
    let length = fs::File::open(script).ok()?.read(&mut head).ok()?;
    let line = String::from_utf8_lossy(head[..length].strip_prefix(b"#!")?);
    line.split_whitespace().next().map(PathBuf::from).filter(|path| path.is_absolute() && path.exists())
}

/// Resolves a path from a canonical directory, and adds the links on its way to `links`.
fn resolve(mut resolved: PathBuf, path: &Path, links: &mut Vec<PathBuf>) -> PathBuf {
    for component in path.components().filter(|component| *component != Component::CurDir) {
        if component == Component::ParentDir {
            resolved.pop();
            continue;
        }
        let next = resolved.join(component);
        resolved = match fs::read_link(&next) {
            Ok(target) if links.len() < MAX_LINKS => {
                links.push(next);
                resolve(resolved, &target, links)
            }
            _ => next,
        };
    }
    resolved
}

impl SearchPath {
    /// Returns the user's `PATH` for programs that start in `base`.
    pub(super) fn of_user(base: &Path) -> SearchPath {
        let current = env::current_dir().unwrap_or_default();
        let (mut search, mut commands) = (SearchPath::default(), BTreeMap::new());
        let mut entries = Vec::from_iter(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
        for entry in entries.iter_mut().filter(|entry| entry.is_dir()) {
            let (mut links, is_relative) = (Vec::new(), entry.is_relative());
            let directory = resolve(current.clone(), entry, &mut links);
            if !search.expose(hidden_root(&directory)) {
                search.unreachable.push(entry.clone());
                continue;
            }
            // Version managers create such a link for each shell, so its target also makes runs
            // repeatable. Other entries keep their text, on which saved cases depend.
            links.extend(entry.ancestors().filter(|path| path.ends_with("..")).map(|path| current.join(path)));
            if !links.iter().all(|link| search.is_visible(link)) || (is_relative && current != base) {
                entry.clone_from(&directory);
            }
            let is_system = SYSTEM_DIRECTORIES.iter().any(|system| directory == Path::new(system));
            // The distribution's directories are large, and users put their links elsewhere.
            if is_system && !directory.starts_with("/usr/local") {
                continue;
            }
            let files =
                fs::read_dir(directory).into_iter().flatten().flatten().map(|file| (file.file_name(), file.path()));
            for (name, file) in BTreeMap::from_iter(files.filter(|(_, file)| is_executable(file))) {
                if !search.follow(&file)
                    || !interpreter(&file).is_none_or(|path| search.follow_from(PathBuf::new(), &path))
                {
                    search.unreachable.push(file.clone());
                }
                if !is_system && !is_relative {
                    commands.entry(name).or_insert(file);
                }
            }
        }
        let value = Vec::from_iter(entries.iter().map(|entry| entry.to_string_lossy())).join(":");
        SearchPath { value, commands: commands.into_values().collect(), ..search }
    }

    fn is_visible(&self, path: &Path) -> bool {
        hidden_root(path).is_none() || self.exposed.iter().any(|root| path.starts_with(root))
    }

    /// Adds a mount unless another one contains it.
    pub(super) fn mount(&mut self, root: PathBuf) {
        if !self.is_visible(&root) {
            self.exposed.retain(|inner| !inner.starts_with(&root));
            self.exposed.push(root);
        }
    }

    /// Mounts a hidden path, if there is one. Returns `false` if that is impossible.
    pub(super) fn expose(&mut self, root: Option<PathBuf>) -> bool {
        let Some(root) = root else { return true };
        let is_possible = can_mount(&root);
        if is_possible {
            self.mount(root);
        }
        is_possible
    }

    /// Exposes all that a file in a canonical directory leads through. Returns whether it could.
    pub(super) fn follow(&mut self, file: &Path) -> bool {
        let (Some(directory), Some(name)) = (file.parent(), file.file_name()) else { return true };
        self.follow_from(directory.to_owned(), name.as_ref())
    }

    fn follow_from(&mut self, directory: PathBuf, path: &Path) -> bool {
        let mut links = Vec::new();
        let target = resolve(directory, path, &mut links);
        links.retain(|link| !self.is_visible(link));
        // A link needs only its own directory, and not the rest of `/run/user`.
        let place = |link: &Path| link.parent().filter(|parent| can_mount(parent)).unwrap_or(link).to_owned();
        self.expose(hidden_root(&target)) && links.iter().all(|link| self.expose(Some(place(link))))
    }
}
