//! The image and the volumes of a machine.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use shaketable_sim::base::rng::Stream;

use crate::model::metadata::ImageFile;
pub use crate::model::metadata::checkout_mode;
use crate::{Config, Error, Machine};

/// The path from which the Antithesis SDKs load their library.
pub const VOIDSTAR: &str = "/usr/lib/libvoidstar.so";

/// The image and the volumes of a machine. The default is the host's root, read-only.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Container {
    /// The root file system, below a writable layer.
    pub image: Option<Arc<Image>>,
    /// The group id of programs, if it is not [`Config::user`].
    pub group: Option<u32>,
    /// The supplementary groups of programs.
    pub groups: Vec<u32>,
    /// The mounts, in any order. Of several with the same target, the last one applies.
    pub mounts: Vec<Mount>,
    /// Makes the scenario's files in [`Config::mounts`] writable.
    pub project: Option<Project>,
    /// The volumes that are too large to copy. All machines of a run have the same list.
    pub layers: Vec<Layer>,
    /// The canonical paths that a copy of a host's directory omits.
    /// A bare name applies at any depth.
    pub hidden: Vec<PathBuf>,
    /// Further files that those copies omit, as do listings of the scenario's files and of binds.
    pub unlisted: PathFilter,
    /// Whether the machine has the bundled `/usr/lib/libvoidstar.so`.
    pub has_voidstar: bool,
    /// How the program and the jobs start.
    pub process: ProcessOptions,
    /// Whether the machine has [`crate::STOP_FAULTS`], hides the library from programs that cannot
    /// load it, and stops if the library cannot write a record.
    pub supports_harness: bool,
    /// Whether jobs report [`crate::Output::JobText`], and Ruby takes their output for a terminal.
    pub follows_progress: bool,
    /// The paths and the contents of further files.
    pub files: &'static [(&'static str, &'static str)],
}

/// A directory of the host that guests see at [`crate::SCENARIO`], below a writable layer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Project {
    /// Its canonical path. Machines never change it.
    pub directory: PathBuf,
    /// Whether a suite runs in it. Its files then keep the order of their times, and are also at
    /// their paths on the host, where programs start. Otherwise it stays read-only if the host
    /// cannot mount the layer.
    pub is_of_suite: bool,
    /// The user's home directory, if that gets a writable layer too.
    pub home: Option<PathBuf>,
}

/// The initial content of a named volume, as a lower layer of an overlay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Layer {
    /// The name of the volume, and of the only entry of `root`.
    pub name: String,
    /// A directory that never changes. Its files belong to the current user and group.
    pub root: PathBuf,
    /// As [`Volume::is_shared`].
    pub is_shared: bool,
}

impl Layer {
    /// Returns whether it is the content of a mount.
    pub fn provides(&self, source: &Source) -> bool {
        matches!(source, Source::Volume(volume) if volume.name.as_ref() == Some(&self.name))
    }
}

/// The ways in which the processes of a container differ from those of a plain machine.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ProcessOptions {
    /// Whether the program is process 1.
    pub is_init: bool,
    /// Whether each start has new process ids, IPC objects, tmpfs mounts and generated files.
    pub starts_fresh: bool,
    /// Whether the program's standard input is `/dev/null`.
    pub has_null_input: bool,
    /// Whether `/.dockerenv` exists, and set-id bits and file capabilities grant privileges.
    pub emulates_docker: bool,
    /// The soft and hard limits that replace the defaults, by index in [`RESOURCES`].
    pub limits: BTreeMap<usize, [u64; 2]>,
}

/// The names of the resource limits, in the order of their numbers.
#[rustfmt::skip]
pub const RESOURCES: [&str; 16] = [
    "cpu", "fsize", "data", "stack", "core", "rss", "nproc", "nofile", "memlock", "as", "locks", "sigpending",
    "msgqueue", "nice", "rtprio", "rttime",
];

/// Selects files by a path that the supervisor can open. The default selects none.
#[derive(Clone, Copy, Debug, Default)]
pub struct PathFilter(pub Option<fn(&Path) -> bool>);

impl PathFilter {
    /// Returns whether it selects this file.
    pub fn matches(self, path: &Path) -> bool {
        self.0.is_some_and(|matches| matches(path))
    }
}

impl PartialEq for PathFilter {
    fn eq(&self, other: &PathFilter) -> bool {
        match (self.0, other.0) {
            (Some(one), Some(other)) => std::ptr::fn_addr_eq(one, other),
            (one, other) => one.is_none() && other.is_none(),
        }
    }
}

/// The metadata that guests see for a file of an image.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Attributes {
    /// The id of the owner.
    pub user: u32,
    /// The id of the group.
    pub group: u32,
    /// The permissions, with the set-id and sticky bits.
    pub mode: u32,
}

/// An unpacked image. Machines never change it.
pub struct Image {
    root: PathBuf,
    /// The attributes by the host's inode number.
    #[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
    pub(crate) files: BTreeMap<u64, ImageFile>,
}

impl PartialEq for Image {
    fn eq(&self, other: &Image) -> bool {
        self.root == other.root
    }
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Image").finish_non_exhaustive()
    }
}

impl Image {
    /// Indexes the image in `root`. `files` has attributes by absolute path, as guests see it.
    ///
    /// On the host, each file must belong to the current user and group, and have its mode plus
    /// `0o600`, or `0o700` for a directory. Regular files need no set-id bits. A file that is not
    /// listed belongs to root, and has its real mode. Regular files show their real `mtime`.
    ///
    /// # Errors
    /// If a directory is unreadable, or the host's file system cannot hold an image.
    pub fn open(root: &Path, files: impl IntoIterator<Item = (PathBuf, Attributes)>) -> Result<Image, Error> {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        use crate::linux::index_image;
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        let index_image = |_: &Path, _: &BTreeMap<PathBuf, Attributes>| Ok(BTreeMap::new());
        let failed = |error: std::io::Error| Error(format!("cannot use the image in {}: {error}", root.display()));
        let files = index_image(root, &files.into_iter().collect()).map_err(failed)?;
        Ok(Image { root: root.canonicalize().map_err(failed)?, files })
    }

    /// Returns its directory on the host.
    pub fn root(&self) -> &Path {
        &self.root
    }
}

/// A file or directory that is mounted in a machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mount {
    /// The absolute path that guests see. It is created if it is missing.
    pub target: PathBuf,
    /// The source of the mount.
    pub source: Source,
}

/// The content of a [`Mount`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// A file or directory of the host, read-only.
    Host(PathBuf),
    /// A directory that every reboot and every fresh start empties.
    Tmpfs,
    /// Storage that survives a reboot.
    Volume(Volume),
}

/// Storage that survives a reboot. The default is an anonymous volume on the machine's disk.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Volume {
    /// Mounts with the same name show the same files.
    pub name: Option<String>,
    /// Whether it belongs to the [`SharedVolumes`].
    pub is_shared: bool,
    /// Whether this mount refuses changes.
    pub is_read_only: bool,
    /// The initial content.
    pub content: Content,
    /// The directory in it that this mount shows, without `..`. It is created if it is missing.
    pub subpath: PathBuf,
}

/// The initial content of a [`Volume`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Content {
    /// A copy of the image's directory at the target, if there is one.
    #[default]
    Image,
    /// A copy of a file or directory of the host.
    Host(PathBuf),
    /// A single file.
    File(Arc<[u8]>, Attributes),
    /// Nothing.
    Empty,
}

impl Config {
    /// Returns whether the machine shares volumes or its network namespace with others.
    pub fn is_shared(&self) -> bool {
        let is_shared = |mount: &Mount| matches!(mount.source, Source::Volume(Volume { is_shared: true, .. }));
        self.network.namespace_owner.is_some() || self.container.mounts.iter().any(is_shared)
    }
}

/// The volumes that the machines of one run share. Once a machine has mounted one, this restricts
/// the thread as a machine does: see [`create`](crate::create).
#[derive(Default)]
pub struct SharedVolumes {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    recording: crate::linux::SharedRecording,
}

impl SharedVolumes {
    /// Creates a machine that can mount these volumes, and that uses the [`cache`](crate::cache).
    ///
    /// # Errors
    /// As [`create`](crate::create).
    pub fn create(&self, config: Config, rng: Stream) -> Result<Box<dyn Machine>, Error> {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        return Ok(Box::new(crate::linux::Recorded::new(config, rng, &self.recording)?));
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        return Ok(crate::create(config, rng)?);
    }
}
