//! The image and the volumes of a group.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use shaketable_containers::image::{Image, User, resolve};
use shaketable_guest::container as guest;
use shaketable_guest::container::{Content, Mount, Source, Volume};

/// Docker's `PATH` for images that set none.
pub(crate) const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

#[derive(Clone, Default)]
pub(crate) struct Container {
    /// The value of the key `image`. It is set even if the image has failed to load.
    pub(crate) reference: Option<String>,
    pub(crate) image: Option<Arc<Image>>,
    /// The same image, indexed for machines.
    pub(crate) root: Option<Arc<guest::Image>>,
    pub(crate) user: Option<User>,
    /// A relative path starts from the scenario's directory.
    pub(crate) workdir: PathBuf,
    /// Their targets are distinct.
    pub(crate) mounts: Vec<Mount>,
    /// The files that copies of host directories omit.
    pub(crate) hidden: Vec<PathBuf>,
    /// The key `libvoidstar`. It is the same for all groups, and applies to clients too.
    pub(crate) has_voidstar: bool,
}

/// Returns the host's file or directory that a mount starts with.
pub(crate) fn host_source(mount: &Mount) -> Option<&Path> {
    match &mount.source {
        Source::Host(source) | Source::Volume(Volume { content: Content::Host(source), .. }) => Some(source),
        Source::Volume(_) | Source::Tmpfs => None,
    }
}

impl Container {
    /// Returns the innermost mount that contains a path.
    pub(crate) fn mount_of(&self, path: &Path) -> Option<&Mount> {
        self.mounts.iter().filter(|mount| path.starts_with(&mount.target)).max_by_key(|mount| &mount.target)
    }

    /// Maps a path without symbolic links to the host.
    fn locate(&self, path: &Path) -> Option<PathBuf> {
        let (source, target) = match self.mount_of(path) {
            None | Some(Mount { source: Source::Volume(Volume { content: Content::Image, .. }), .. }) => {
                (self.image.as_ref()?.root.as_path(), Path::new("/"))
            }
            Some(mount) => (host_source(mount)?, mount.target.as_path()),
        };
        Some(source.iter().chain(path.strip_prefix(target).ok()?).collect())
    }

    /// Follows symbolic links as a new machine would. Returns `None` for a loop.
    pub(crate) fn resolve(&self, path: &Path) -> Option<PathBuf> {
        resolve(path, &|path| fs::read_link(self.locate(path)?).ok())
    }

    /// Returns where a file of the image or of a bind mount is on the host, if it exists.
    pub(crate) fn host_path(&self, path: impl AsRef<Path>) -> Option<PathBuf> {
        self.locate(&self.resolve(path.as_ref())?).filter(|path| path.exists())
    }

    /// Returns the sorted names in a directory of the image or of a bind mount.
    pub(crate) fn list(&self, directory: impl AsRef<Path>) -> Vec<String> {
        let Some(directory) = self.resolve(directory.as_ref()) else { return Vec::new() };
        let entries = self.locate(&directory).into_iter().flat_map(fs::read_dir).flatten().flatten();
        let mounted = self.mounts.iter().filter_map(|mount| mount.target.strip_prefix(&directory).ok()?.iter().next());
        let names = entries.map(|entry| entry.file_name()).chain(mounted.map(ToOwned::to_owned));
        names.map(|name| name.to_string_lossy().into_owned()).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the variables that the image sets.
    pub(crate) fn env(&self) -> impl Iterator<Item = (&str, &str)> {
        self.image.iter().flat_map(|image| &image.config.env).filter_map(|variable| variable.split_once('='))
    }
}
