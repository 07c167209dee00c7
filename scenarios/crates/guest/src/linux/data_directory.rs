//! Moves the data directory between its real files and the durability model.

mod adoption;
mod rollback;
mod sharing;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use nix::libc;
use nix::sys::stat::{Mode, SFlag, mknod};
use nix::unistd::{Whence, lseek};
use shaketable_sim::faults::DiskTrouble;
use shaketable_sim::node::hosted::DiskCounts;

use self::adoption::Adoption;
pub(in crate::linux) use self::sharing::SavedMember;
use crate::linux::sandbox::root::{Mount, Root, sorted_entries};
use crate::linux::tracing::identity::Identity;
use crate::model::abi::{Nanos, SECOND};
use crate::model::disk::aio::Context;
use crate::model::disk::{Attribute, Content, Disk, Id, Inode, Kind, PAGE, Sequence, Target};
use crate::model::duplicate::duplicate;
use crate::model::metadata::{Key, accessible_mode};
use crate::model::scheduler::Tid;
use crate::{Config, DATA};

/// How often writes through shared mappings are looked for, besides at each sync.
const SCAN_INTERVAL: Nanos = SECOND;

/// The directory of an export that holds the other writable directories.
const EXPORTED: &str = ".writable";

pub(super) struct DataDirectory {
    pub(super) disk: Disk,
    pub(super) device: u64,
    pub(super) faults: Vec<DiskTrouble>,
    pub(super) counts: DiskCounts,
    /// Whether an injected fault has failed a call since the last reboot.
    pub(super) has_failed: bool,
    /// Whether the present `full-disk` has no free block left.
    pub(super) is_exhausted: bool,
    /// The files with a shared mapping.
    pub(super) mapped: BTreeMap<Id, Mapped>,
    /// The kernel AIO contexts, by process and by the address of their ring.
    pub(super) contexts: BTreeMap<(Tid, u64), Context<PendingSync>>,
    /// Whether any file has ever had `O_DIRECT`.
    pub(super) has_direct_files: bool,
    /// Whether an exit or `execve` may have closed a truncated file.
    pub(super) has_closed_files: bool,
    last_scan: Nanos,
    /// The data directory, and the other writable directories.
    volumes: Vec<Volume>,
    /// The machine's mount points, and whether each is on the disk.
    mounts: Vec<(PathBuf, bool)>,
    mounted_inodes: BTreeSet<Id>,
    /// Whether permissions are simulated, so that the real files must stay accessible.
    is_accessible: bool,
    empty: Disk,
    adoption: Adoption,
}

duplicate! {
    DataDirectory: deep [contexts] clone [disk, device, faults, counts, has_failed, is_exhausted, has_direct_files,
        has_closed_files, last_scan, volumes, mounts, mounted_inodes, is_accessible, empty, adoption] reset [mapped]
}

/// A mount point of the disk.
#[derive(Clone)]
struct Volume {
    guest: PathBuf,
    /// Its path for the supervisor, below which nothing is mounted.
    host: PathBuf,
}

/// A sync in progress.
#[derive(Clone, Debug)]
pub(super) struct PendingSync {
    pub(super) targets: Vec<Target>,
    pub(super) until: Sequence,
    /// Whether the call can report an error.
    pub(super) can_fail: bool,
    /// What the call returns if the sync succeeds.
    pub(super) result: i64,
}

pub(super) struct Mapped {
    pub(super) file: File,
    /// Whether it can change without a system call.
    pub(super) is_writable: bool,
}

/// Calls `visit` with each page of a file that is no hole.
pub(super) fn each_page(file: &File, mut visit: impl FnMut(u64, &[u8])) -> io::Result<()> {
    let (mut position, mut buffer) = (0, vec![0; 64 * PAGE as usize]);
    while let Ok(start) = lseek(file, position, Whence::SeekData) {
        let len = ((lseek(file, start, Whence::SeekHole)? - start) as usize).min(buffer.len());
        file.read_exact_at(&mut buffer[..len], start as u64)?;
        (start as u64..)
            .step_by(PAGE as usize)
            .zip(buffer[..len].chunks(PAGE as usize))
            .for_each(|(at, page)| visit(at, page));
        position = start + len as i64;
    }
    Ok(())
}

/// Runs `action` while the supervisor has access to a file, whatever its mode.
pub(super) fn with_access<T>(
    path: &Path,
    metadata: &Metadata,
    action: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    with_mode(path, metadata, if metadata.is_dir() { 0o700 } else { 0o400 }, action)
}

fn with_mode<T>(
    path: &Path,
    metadata: &Metadata,
    needed: u32,
    action: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    if metadata.mode() & needed == needed {
        return action();
    }
    fs::set_permissions(path, Permissions::from_mode(metadata.mode() | needed))?;
    let result = action();
    fs::set_permissions(path, metadata.permissions()).and(result)
}

/// Opens a file for reading, whatever its mode.
pub(super) fn open(path: &Path, metadata: &Metadata) -> io::Result<File> {
    with_access(path, metadata, || File::open(path))
}

/// Opens a file for writing, whatever its mode.
pub(super) fn open_for_writing(path: &Path, metadata: &Metadata) -> io::Result<File> {
    with_mode(path, metadata, 0o200, || File::options().write(true).open(path))
}

/// Returns how reports name a path: relative to the data directory if it is inside.
pub(super) fn report_path(path: &Path) -> &Path {
    path.strip_prefix(DATA).unwrap_or(path)
}

/// Reads an inode, without the entries of a directory.
pub(super) fn read_inode(path: &Path, metadata: &Metadata, name: String) -> io::Result<Inode> {
    let mut content = Content::default();
    let kind = if metadata.is_dir() {
        Kind::Directory
    } else if metadata.is_symlink() {
        Kind::Symlink(fs::read_link(path)?.into_os_string().into_vec())
    } else if metadata.is_file() {
        if metadata.len() > 0 {
            each_page(&open(path, metadata)?, |offset, page| content.write(offset, page))?;
            content.resize(metadata.len());
        }
        Kind::File
    } else {
        Kind::Special(metadata.mode() & libc::S_IFMT)
    };
    Ok(Inode::new(kind, metadata.mode() & 0o7777, name, content))
}

/// Adds a tree to a model, as durable. Returns the number of its root.
fn read_tree(disk: &mut Disk, path: &Path, name: &Path, parent: Option<Id>) -> io::Result<Id> {
    let metadata = fs::symlink_metadata(path)?;
    let entry = parent.zip(name.file_name()).map(|(parent, name)| (parent, name.as_bytes().to_vec()));
    let shown = if name.as_os_str().is_empty() { DATA.to_owned() } else { name.display().to_string() };
    disk.insert(metadata.id(), read_inode(path, &metadata, shown)?, entry);
    if metadata.is_dir() {
        with_access(path, &metadata, || {
            sorted_entries(path)?.iter().try_for_each(|child| {
                read_tree(disk, child, &name.join(child.file_name().unwrap_or_default()), Some(metadata.id())).map(drop)
            })
        })?;
    }
    Ok(metadata.id())
}

/// Creates the entries of a directory of the model. `written` has the path of each inode so far.
/// Mount points exist already, and keep their type.
fn write_tree(
    disk: &Disk,
    directory: Id,
    to: &Path,
    written: &mut BTreeMap<Id, PathBuf>,
    is_accessible: bool,
) -> io::Result<()> {
    for (name, id, inode) in disk.children(directory) {
        let path = to.join(OsStr::from_bytes(name));
        let (existing, is_directory) = (fs::symlink_metadata(&path).ok(), matches!(inode.kind, Kind::Directory));
        let mode = if is_accessible { accessible_mode(inode.mode, is_directory) } else { inode.mode };
        match (written.get(&id), &inode.kind) {
            (None, Kind::Directory) if existing.as_ref().is_none_or(Metadata::is_dir) => {
                fs::create_dir_all(&path)?;
                written.insert(id, path.clone());
                write_tree(disk, id, &path, written, is_accessible)?;
                fs::set_permissions(&path, Permissions::from_mode(mode))?;
            }
            (None, Kind::File) if existing.as_ref().is_none_or(Metadata::is_file) => {
                let file = existing.map_or_else(|| File::create_new(&path), |old| open_for_writing(&path, &old))?;
                file.set_len(0)?;
                inode.cached.extents().try_for_each(|(offset, page)| file.write_all_at(page, offset))?;
                file.set_len(inode.cached.len())?;
                file.set_permissions(Permissions::from_mode(mode))?;
            }
            (_, Kind::Directory) | (None, Kind::File) => continue,
            _ if existing.is_some() => continue,
            (Some(first), _) => fs::hard_link(first, &path)?,
            (None, Kind::Symlink(target)) => symlink(OsStr::from_bytes(target), &path)?,
            (None, Kind::Special(kind)) => {
                mknod(&path, SFlag::from_bits_truncate(*kind), Mode::empty(), 0)?;
                fs::set_permissions(&path, Permissions::from_mode(mode))?;
            }
        }
        written.entry(id).or_insert(path);
    }
    Ok(())
}

/// Makes a directory accessible, and removes all but the `kept` inodes and their parents. Returns
/// whether it is empty.
fn clear(directory: &Path, kept: &BTreeSet<Id>) -> io::Result<bool> {
    fs::set_permissions(directory, Permissions::from_mode(0o700))?;
    let mut is_empty = true;
    for path in sorted_entries(directory)? {
        let file = fs::symlink_metadata(&path)?;
        if (file.is_dir() && !clear(&path, kept)?) || kept.contains(&file.id()) {
            is_empty = false;
        } else if file.is_dir() {
            fs::remove_dir(&path)?;
        } else {
            fs::remove_file(&path)?;
        }
    }
    Ok(is_empty)
}

impl DataDirectory {
    /// The result is usable while `root` exists.
    pub(super) fn new(root: &Root, config: &Config) -> io::Result<DataDirectory> {
        let empty = Disk::new(config.file_system, config.writeback.as_nanos(), config.limits.disk);
        let (faults, counts, mapped, contexts) = Default::default();
        let (disk, device) = (empty.clone(), root.disk.root.device);
        let volumes = root.disk.directories.iter().cloned().map(|(guest, host)| Volume { guest, host }).collect();
        let is_on_disk = |mount: &Mount| mount.device.is_some_and(|index| root.devices[index] == device);
        let mut data = DataDirectory {
            disk,
            device,
            faults,
            counts,
            has_failed: false,
            is_exhausted: false,
            mapped,
            contexts,
            has_direct_files: false,
            has_closed_files: false,
            last_scan: 0,
            volumes,
            mounts: root.mounts.iter().map(|mount| (mount.path.clone(), is_on_disk(mount))).collect(),
            mounted_inodes: root.mounted_inodes.clone(),
            is_accessible: config.container.image.is_some(),
            empty,
            adoption: Adoption::new(root, config),
        };
        data.persist().map(|()| data)
    }

    /// Returns whether a guest's path without symbolic links is on the disk.
    pub(super) fn contains(&self, path: &str) -> bool {
        self.mounts.iter().rfind(|(point, _)| Path::new(path).starts_with(point)).is_some_and(|mount| mount.1)
    }

    /// Takes the real files as durable. No process may be running.
    pub(super) fn persist(&mut self) -> io::Result<()> {
        self.mapped.clear();
        self.disk.lost_attributes = std::mem::replace(&mut self.disk, self.empty.clone()).lost_attributes;
        for volume in &self.volumes {
            read_tree(&mut self.disk, &volume.host, report_path(&volume.guest), None)?;
        }
        Ok(())
    }

    /// Replaces the real files by those of the model. No process may be running. Returns the old
    /// and the new number of each inode.
    pub(super) fn restore(&mut self) -> io::Result<Vec<(Id, Id)>> {
        self.mapped.clear();
        self.volumes.iter().try_for_each(|volume| clear(&volume.host, &self.mounted_inodes).map(drop))?;
        let mut written = BTreeMap::new();
        for Volume { host, .. } in &self.volumes {
            let id = fs::metadata(host)?.id();
            written.insert(id, host.clone());
            write_tree(&self.disk, id, host, &mut written, self.is_accessible)?;
            fs::set_permissions(host, Permissions::from_mode(self.disk.inode(id).map_or(0o755, |inode| inode.mode)))?;
        }
        self.persist()?;
        Ok(written.into_iter().filter_map(|(old, path)| Some((old, fs::symlink_metadata(path).ok()?.id()))).collect())
    }

    /// Copies the files, as processes see them, into an empty directory of the host.
    pub(super) fn export(&self, to: &Path) -> io::Result<()> {
        let target = |volume: &Volume| match report_path(&volume.guest).strip_prefix("/") {
            Ok(path) => to.join(EXPORTED).join(path),
            Err(_) => to.join(report_path(&volume.guest)),
        };
        // These come first, so that no symbolic link of a guest can redirect them.
        self.volumes.iter().try_for_each(|volume| fs::create_dir_all(target(volume)))?;
        self.volumes.iter().try_for_each(|volume| {
            let mut copy = self.empty.clone();
            let root = read_tree(&mut copy, &volume.host, Path::new(""), None)?;
            copy.forget_special_files(); // A FIFO would block the tools that read an export.
            write_tree(&copy, root, &target(volume), &mut BTreeMap::new(), false)
        })
    }

    /// Records the new mode of a file, if that is on the disk.
    pub(super) fn change_mode(&mut self, file: &Metadata) {
        if let Some(id) = self.known_id(file.key()) {
            self.disk.change_mode(id, file.mode() & 0o7777);
        }
    }

    /// Records a change to an extended attribute, if its file is on the disk.
    pub(super) fn change_attribute(&mut self, file: Key, name: &[u8], old: Option<Vec<u8>>) {
        if let Some(id) = self.known_id(file) {
            self.disk.change_attribute((id, name.to_vec(), old));
        }
    }

    /// Returns the extended attributes that a power loss has reverted, by their old inode numbers.
    pub(super) fn take_lost_attributes(&mut self) -> Vec<Attribute> {
        std::mem::take(&mut self.disk.lost_attributes)
    }

    /// Notes that a process has exited or executed another program.
    pub(super) fn forget_program(&mut self, process: Tid) {
        self.contexts.retain(|(owner, _), _| *owner != process);
        self.has_closed_files = !self.disk.truncated().is_empty();
    }

    /// Returns the time at which the next asynchronous request completes.
    pub(super) fn next_completion(&self) -> Option<Nanos> {
        self.contexts.values().filter_map(Context::next_completion).min()
    }

    /// Advances the model from the end of the last slice to the start of the next. Returns whether
    /// it has scanned the mapped files.
    pub(super) fn advance(&mut self, now: Nanos) -> io::Result<bool> {
        self.apply_claims();
        let is_due = now >= self.last_scan + SCAN_INTERVAL;
        if is_due {
            self.last_scan = now;
            self.scan_mapped(None)?;
        }
        self.disk.advance(now);
        Ok(is_due)
    }

    /// Records the writes through the mappings of one file, or of all.
    pub(super) fn scan_mapped(&mut self, id: Option<Id>) -> io::Result<()> {
        let mut files = self.mapped.iter().filter(|(other, one)| one.is_writable && id.is_none_or(|id| id == **other));
        files.try_for_each(|(id, one)| record_differences(&mut self.disk, *id, &one.file))
    }
}

/// Records a write for each page in which a real file differs from the model. A page that a failed
/// sync has dropped may have been written again with the same content.
fn record_differences(disk: &mut Disk, id: Id, file: &File) -> io::Result<()> {
    let Some(inode) = disk.inode(id) else { return Ok(()) };
    let mut holes: BTreeSet<u64> = inode.cached.extents().map(|(offset, _)| offset).collect();
    each_page(file, |offset, page| {
        holes.remove(&offset);
        let index = offset / PAGE;
        if disk.inode(id).is_some_and(|inode| inode.cached.page(index) != page || inode.has_dropped(index)) {
            disk.write(id, offset, page.to_vec());
        }
    })?;
    holes.into_iter().for_each(|offset| disk.zero(id, offset..offset + PAGE));
    Ok(())
}
