//! The calls that change directories. The supervisor looks up the names before and after a call,
//! and records the difference in the durability model.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::fcntl::{AT_FDCWD, AtFlags};
use nix::libc;

use crate::Point;
use crate::linux::calls::sites::Step;
use crate::linux::data_directory::report_path;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::procfs::descriptor_of;
use crate::linux::sandbox::root::paths::open_in_root;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Pointer, Reply, descriptor_path};
use crate::linux::tracing::identity::Identity;
use crate::model::abi::Errno;
use crate::model::disk::{Entry, Id};

/// A path argument, after the directory that it is relative to.
pub(super) type PathAt = (Fd, Pointer);

/// A kind of change to a directory.
#[derive(Clone, Copy)]
enum Change {
    Create,
    Mkdir,
    Delete,
    Link,
    /// Gives a name to the file of a descriptor.
    LinkDescriptor(Fd),
    Rename,
}

impl Change {
    /// Returns its name in the report of a power loss.
    fn verb(self) -> &'static str {
        match self {
            Change::Create => "create",
            Change::Mkdir => "mkdir",
            Change::Delete => "delete",
            Change::Link | Change::LinkDescriptor(_) => "link",
            Change::Rename => "rename",
        }
    }
}

/// A name in a directory below the data directory.
struct Name {
    /// Keeps `host` valid.
    _directory: File,
    parent: Metadata,
    host: PathBuf,
    entry: Entry,
    /// The path for reports.
    shown: String,
    before: Option<Id>,
}

impl Name {
    fn lookup(&self) -> Option<Metadata> {
        fs::symlink_metadata(&self.host).ok()
    }
}

/// Returns the descriptor that a call to `linkat` gives a name to. Guests have no real `/proc`, and
/// whether `AT_EMPTY_PATH` is permitted depends on the host.
fn linked_descriptor(call: &Call, (directory, path): PathAt, flags: i32) -> Option<Fd> {
    match &call.memory.read_path(path).ok()?[..] {
        b"" => (flags & libc::AT_EMPTY_PATH != 0).then_some(directory),
        path => descriptor_of(path).filter(|_| flags & libc::AT_SYMLINK_FOLLOW != 0),
    }
}

impl Kernel {
    /// Opens a path as the caller would, if it leads into the data directory.
    pub(super) fn resolve(&self, call: &Call, directory: i32, path: &[u8]) -> Option<(File, Metadata)> {
        let (path, process) = (Path::new(OsStr::from_bytes(path)), call.memory.0);
        let absolute = match directory {
            _ if path.is_absolute() => path.to_owned(),
            libc::AT_FDCWD => fs::read_link(format!("/proc/{process}/cwd")).ok()?.join(path),
            _ => fs::read_link(descriptor_path(call, directory)).ok()?.join(path),
        };
        let file = open_in_root(&self.sandbox.host_path("/"), &absolute).ok()?;
        let metadata = file.metadata().ok().filter(|metadata| self.data.covers(metadata.dev()))?;
        Some((file, metadata))
    }

    fn name(&mut self, call: &Call, directory: i32, path: &[u8]) -> Option<Name> {
        let path = Path::new(OsStr::from_bytes(path));
        let (directory, metadata) = self.resolve(call, directory, path.parent()?.as_os_str().as_bytes())?;
        let (name, parent) = (path.file_name()?, PathBuf::from(format!("/proc/self/fd/{}", directory.as_raw_fd())));
        let shown = report_path(&fs::read_link(&parent).ok()?).join(name).display().to_string();
        let (host, entry) = (parent.join(name), (self.data.id(&metadata), name.as_bytes().to_vec()));
        let before = fs::symlink_metadata(&host).ok().map(|file| self.data.id(&file));
        Some(Name { _directory: directory, parent: metadata, host, entry, shown, before })
    }

    pub(super) fn mkdir(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.change_directory(call, Change::Mkdir, &[path])
    }

    /// Executes `mknod`.
    pub(super) fn create_node(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.change_directory(call, Change::Create, &[path])
    }

    /// Records the file that `bind` has created.
    pub(super) fn record_socket(&mut self, call: &Call, path: &[u8]) -> Result<(), Failure> {
        self.record_creation(call, path)
    }

    fn record_creation(&mut self, call: &Call, path: &[u8]) -> Result<(), Failure> {
        let name = self.name(call, libc::AT_FDCWD, path);
        self.record_names(Change::Create, name.map(|name| Name { before: None, ..name }).as_slice())
    }

    pub(super) fn delete(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.change_directory(call, Change::Delete, &[path])
    }

    /// Creates a hard or symbolic link at `path`.
    pub(super) fn link(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.change_directory(call, Change::Link, &[path])
    }

    pub(super) fn linkat(&mut self, call: &mut Call, from: PathAt, to: PathAt, flags: i32) -> Reply {
        let change = linked_descriptor(call, from, flags).map_or(Change::Link, Change::LinkDescriptor);
        self.change_directory(call, change, &[to])
    }

    pub(super) fn rename(&mut self, call: &mut Call, from: PathAt, to: PathAt) -> Reply {
        self.change_directory(call, Change::Rename, &[from, to])
    }

    /// Executes a call that changes the entries at `paths`.
    fn change_directory(&mut self, call: &mut Call, change: Change, paths: &[PathAt]) -> Reply {
        let mut names = Vec::new();
        for &(directory, path) in paths {
            names.extend(self.name(call, directory, &call.memory.read_path(path)?));
        }
        match change {
            _ if names.len() < paths.len() => return Ok(Outcome::Pass),
            Change::Rename if !call.announced => return self.announce(call, Point::BeforeRename),
            Change::Create | Change::Mkdir if names[0].before.is_none() => self.allocate()?,
            Change::Delete | Change::Rename => {
                for (name, file) in names.iter().filter_map(|name| Some((name, name.lookup()?))) {
                    self.data.adopt(&name.host, &file, &|| name.shown.clone())?;
                }
            }
            _ => {}
        }
        match change {
            Change::LinkDescriptor(fd) => {
                let (from, to) = (descriptor_path(call, fd), &names[0].host);
                let linked = nix::unistd::linkat(AT_FDCWD, Path::new(&from), AT_FDCWD, to, AtFlags::AT_SYMLINK_FOLLOW);
                linked.map_err(|error| Errno(error as i32))?;
            }
            Change::Mkdir | Change::Delete | Change::Rename => {
                let entries: Vec<_> = names.iter().map(|name| (&*name.host, &name.parent)).collect();
                self.forward_directory_change(call, &entries)?;
            }
            _ => drop(self.forward(call)?),
        }
        if let [from, to] = &names[..] {
            self.data.disk.rename_paths(&from.shown, &to.shown);
            self.reach(Point::AfterRename);
        }
        self.record_names(change, &names).and(OK)
    }

    /// Opens a file with any of the [`STORAGE_FLAGS`](super::storage::STORAGE_FLAGS).
    pub(super) fn open_to_write(
        &mut self,
        call: &Call,
        directory: i32,
        path: &[u8],
        flags: i32,
        exists: bool,
    ) -> Reply {
        let is_new = |kernel: &mut Kernel| kernel.name(call, directory, path).is_some_and(|name| name.before.is_none());
        if flags & libc::O_CREAT != 0 && !self.data.faults.is_empty() && is_new(self) {
            self.allocate()?;
        }
        let fd = self.forward_open(call, flags)?;
        match self.data_file(call, fd as i32) {
            Some(file) if flags & libc::O_CREAT != 0 && self.is_created(&file, exists) => {
                // The path may have ended in a symbolic link.
                let real = fs::read_link(descriptor_path(call, fd as i32))?;
                self.record_creation(call, real.as_os_str().as_bytes())?;
            }
            Some(file) if file.is_file() && flags & libc::O_TRUNC != 0 => self.record_size(&file),
            _ => {}
        }
        Ok(Outcome::Return(fd))
    }

    /// Returns whether `open` has just created a file. `exists` is `false` for a link in `/proc`.
    fn is_created(&mut self, file: &Metadata, exists: bool) -> bool {
        if self.data.adopts(file.dev()) {
            return !exists && file.len() == 0 && !self.has_metadata(file.key());
        }
        self.data.disk.inode(file.id()).is_none()
    }

    fn record_names(&mut self, change: Change, names: &[Name]) -> Result<(), Failure> {
        let mut entries = Vec::new();
        for name in names {
            if self.data.adopts(name.parent.dev()) {
                self.data.claim(name.parent.key());
                self.data.before_change(name.host.parent().unwrap_or(&name.host), &name.parent)?;
                self.data.disk.adopt_entry(&name.entry, name.before);
            }
            let after = name.lookup();
            if let Some(file) = &after {
                self.data.add_linked(&name.host, file, &name.shown)?;
            }
            let after = after.map(|file| self.data.id(&file));
            entries.extend((after != name.before).then(|| (name.entry.clone(), after)));
        }
        let replacement = if let [from, to] = names { to.before.and(from.before) } else { None };
        replacement.map_or(Ok(()), |id| self.data.scan_mapped(Some(id)))?;
        let shown: Vec<&str> = names.iter().map(|name| name.shown.as_str()).collect();
        self.data.disk.relink(
            format!("{} {}", change.verb(), shown.join(" to ")),
            entries,
            names.last().and_then(|name| name.before),
        );
        let step = match change {
            Change::Create | Change::Mkdir => Step::GROWTH,
            Change::Rename => Step::RENAME,
            Change::Delete | Change::Link | Change::LinkDescriptor(_) => Step::CHANGE,
        };
        self.reach_path_site(step, change.verb(), &shown);
        if names.iter().any(|name| self.data.shared_device() == Some(name.parent.dev())) {
            self.data.release_open_files();
        }
        Ok(())
    }
}
