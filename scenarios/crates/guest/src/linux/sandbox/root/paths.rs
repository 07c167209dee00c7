//! The supervisor's access to a machine's files by path. The host's kernel would resolve a guest's
//! absolute symbolic link on the host, so all links are resolved here first.

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2};

use crate::Command;
use crate::linux::sandbox::Sandbox;

/// The limit on symbolic links in one lookup.
const MAX_LINKS: usize = 40;

pub(super) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(mode))
}

impl Sandbox {
    /// Resolves the symbolic links in an absolute path of the machine, which need not exist.
    pub(super) fn resolve(&self, path: impl AsRef<Path>) -> io::Result<PathBuf> {
        let mut pending: Vec<_> = path.as_ref().iter().rev().map(ToOwned::to_owned).collect();
        let (mut resolved, mut links) = (PathBuf::from("/"), 0);
        while let Some(name) = pending.pop() {
            if name == ".." {
                resolved.pop();
            } else if name != "." {
                resolved.push(name);
                if let Ok(target) = fs::read_link(self.host_path(&resolved)) {
                    links += 1;
                    if links > MAX_LINKS {
                        return Err(nix::Error::ELOOP.into());
                    }
                    resolved.pop();
                    pending.extend(target.iter().rev().map(ToOwned::to_owned));
                }
            }
        }
        Ok(resolved)
    }

    /// Creates a directory and its parents, whatever the umask. Returns its resolved path.
    pub(super) fn make_directory(&self, directory: impl AsRef<Path>) -> io::Result<PathBuf> {
        let resolved = self.resolve(directory)?;
        let all = resolved.ancestors().map(|directory| self.host_path(directory));
        for missing in all.take_while(|directory| !directory.exists()).collect::<Vec<_>>().iter().rev() {
            fs::create_dir(missing)?;
            set_mode(missing, 0o755)?;
        }
        Ok(resolved)
    }

    /// Writes a file of the machine. Its mode does not depend on the supervisor's umask.
    pub(in crate::linux) fn write(&self, path: &(impl AsRef<Path> + ?Sized), content: &[u8]) -> io::Result<()> {
        let path = self.resolve(path)?;
        self.make_directory(path.parent().unwrap_or(&path))?;
        let mut file = File::create(self.host_path(path))?;
        file.write_all(content)?;
        file.set_permissions(Permissions::from_mode(0o644))
    }

    /// Removes an entry, unless it is missing or a directory. Returns the supervisor's path for it.
    pub(super) fn unlink(&self, path: impl AsRef<Path>) -> io::Result<PathBuf> {
        let path = path.as_ref();
        let parent = self.resolve(path.parent().unwrap_or(path))?;
        let entry = self.host_path(parent).join(path.file_name().unwrap_or_default());
        if entry.symlink_metadata().is_ok_and(|file| !file.is_dir()) {
            fs::remove_file(&entry)?;
        }
        Ok(entry)
    }

    /// Creates a mount point if it is missing. Returns its resolved path.
    pub(super) fn make_mount_point(&self, target: &Path, is_directory: bool) -> io::Result<PathBuf> {
        let target = self.resolve(target)?;
        match fs::metadata(self.host_path(&target)) {
            Ok(file) if file.is_dir() == is_directory => Ok(target),
            Ok(_) => Err(if is_directory { nix::Error::ENOTDIR } else { nix::Error::EISDIR }.into()),
            Err(_) if is_directory => self.make_directory(target),
            Err(_) => self.write(&target, b"").map(|()| target),
        }
    }

    /// Implements [`crate::Machine::executables`].
    pub(in crate::linux) fn executables(&self, directory: &Path) -> Vec<String> {
        let on_host = |relative: &str| self.resolve(directory.join(relative)).map(|path| self.host_path(path));
        let list = |relative: &str| {
            let entries = on_host(relative).and_then(|path| super::sorted_entries(&path)).unwrap_or_default();
            entries.into_iter().filter_map(|entry| Some(entry.file_name()?.to_str()?.to_owned()))
        };
        let is_executable = |relative: &String| {
            let file = on_host(relative).and_then(fs::metadata);
            file.is_ok_and(|file| file.is_file() && file.len() > 0 && file.mode() & 0o111 != 0)
        };
        let files = list("").flat_map(|parent| list(&parent).map(move |file| format!("{parent}/{file}")));
        files.filter(is_executable).collect()
    }

    /// Searches the command's `PATH` for its program, unless that has a slash.
    pub(in crate::linux) fn find_program(&self, command: &Command, directory: &str) -> Option<PathBuf> {
        let search = command.env.iter().find_map(|variable| variable.strip_prefix("PATH="));
        let entries = search.filter(|_| !command.program.contains('/'))?.split(':');
        entries.map(|entry| Path::new(directory).join(entry).join(&command.program)).find(|path| {
            let file = self.resolve(path).and_then(|path| fs::metadata(self.host_path(path)));
            file.is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0)
        })
    }
}

/// Opens a path with `O_PATH` as a guest would, given the guest's root.
pub(in crate::linux) fn open_in_root(root: &Path, path: &Path) -> io::Result<File> {
    let how = OpenHow::new().flags(OFlag::O_PATH | OFlag::O_CLOEXEC).resolve(ResolveFlag::RESOLVE_IN_ROOT);
    let root = File::open(root)?;
    loop {
        match openat2(&root, path, how) {
            // The kernel gives up on `..` if any process on the host renames something meanwhile.
            Err(nix::Error::EAGAIN) => {}
            result => return Ok(result?.into()),
        }
    }
}
