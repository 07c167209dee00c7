//! Shows the host's directories and commands to a machine without an image.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::unistd::symlinkat;

use super::{HOST_ETC, sorted_entries};
use crate::linux::sandbox::Sandbox;
use crate::linux::x86_64::voidstar;
use crate::{Config, Error, HOST_COMMANDS, PRIVATE};

fn is_private(path: &Path) -> bool {
    path.iter().nth(1).is_some_and(|top| PRIVATE.iter().any(|name| top == *name))
}

/// Resolves the host's symbolic links in a path that may not exist, such as `/var/run/server`.
pub(super) fn resolve(path: impl AsRef<Path>) -> PathBuf {
    path.as_ref().iter().fold(PathBuf::new(), |parent, name| match parent.join(name) {
        path if is_private(&path) => path,
        path => path.canonicalize().unwrap_or(path),
    })
}

impl Sandbox {
    /// Shows the host's top-level directories. The mount table omits them, as they vary by host.
    ///
    /// A read-only directory has no room for a `missing` mount point. Each ancestor of one is
    /// therefore rebuilt from its entries, and added to `rebuilt`.
    pub(super) fn show_host(&mut self, missing: &[&PathBuf], rebuilt: &mut Vec<PathBuf>) -> Result<(), Error> {
        let mut pending = sorted_entries(Path::new("/"))?;
        pending.retain(|entry| {
            !is_private(entry) && !entry.to_string_lossy().starts_with("/.") && (entry.is_dir() || entry.is_symlink())
        });
        while let Some(source) = pending.pop() {
            let in_etc = |rest: &Path| Path::new(HOST_ETC).iter().chain(rest).collect();
            let target = source.strip_prefix("/etc").map_or_else(|_| source.clone(), in_etc);
            if let Ok(link) = fs::read_link(&source) {
                symlink(link, self.host_path(&target))?;
            } else if source == Path::new(voidstar::PATH) && missing.contains(&&source) {
                // The bundled library replaces it.
            } else if missing.iter().any(|point| point.starts_with(&source) && point.parent() != Some("/etc".as_ref()))
            {
                fs::create_dir(self.host_path(&target))?;
                // A directory that the user cannot read appears empty.
                pending.extend(sorted_entries(&source).unwrap_or_default());
                rebuilt.push(target);
            } else if source.is_dir() {
                // The parent is a new directory, so the path has no links to resolve.
                fs::create_dir(self.host_path(&target))?;
                self.bind(&source, &target)?;
            } else if source.is_file() {
                File::create(self.host_path(&target))?;
                self.bind(&source, &target)?;
            }
        }
        Ok(())
    }

    pub(super) fn link_commands(&self, config: &Config) -> Result<(), Error> {
        fs::create_dir(self.host_path(HOST_COMMANDS))?;
        let commands = self.handle(HOST_COMMANDS)?;
        for command in &config.commands {
            match symlinkat(command, &commands.directory, command.file_name().unwrap_or_default()) {
                Ok(()) | Err(nix::Error::EEXIST) => {}
                Err(error) => return Err(io::Error::from(error).into()),
            }
        }
        Ok(())
    }
}
