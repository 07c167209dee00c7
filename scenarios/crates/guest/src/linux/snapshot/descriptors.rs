//! The descriptors of processes. A restore reopens the machine's own files. Placeholders and the
//! host's files stay open in the frozen process, and only get their offsets and flags back.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::fcntl::{FcntlArg, OFlag, fcntl, open};
use nix::libc;
use nix::sys::stat::Mode;
use nix::unistd::{Whence, lseek};
use syscalls::Sysno;

use super::channel::Receive;
use super::tree::{Entry, Pages};
use super::unsupported;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::paths::open_in_root;
use crate::linux::state::task::Process;
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::status::position_and_flags;
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::Remote;
use crate::model::metadata::Key;

/// An open file description of one of the machine's own files.
struct Description {
    /// Where the supervisor opens it.
    path: PathBuf,
    flags: i32,
    position: u64,
    /// The original, while the snapshot is being taken.
    sample: Option<OwnedFd>,
}

/// The open files of all processes.
#[derive(Default)]
pub(super) struct OpenFiles {
    descriptions: Vec<Description>,
    /// The deleted files, each with a path that it has during a restore.
    deleted: BTreeMap<Key, (PathBuf, Entry)>,
    /// The files from `O_TMPFILE`, by the index of their only description.
    unnamed: BTreeMap<usize, (Key, Entry)>,
    /// The files from `memfd_create`, which are restored in place.
    anonymous: BTreeMap<Key, (File, Pages)>,
    /// The files that some descriptor has a lock on.
    locked: BTreeSet<Key>,
}

impl OpenFiles {
    /// Adds a description that no descriptor shares. Returns its index.
    pub(super) fn add(&mut self, path: PathBuf, flags: i32) -> usize {
        self.descriptions.push(Description { path, flags, position: 0, sample: None });
        self.descriptions.len() - 1
    }

    pub(super) fn deleted_path(&self, file: Key) -> Option<PathBuf> {
        self.deleted.get(&file).map(|(path, _)| path.clone())
    }

    pub(super) fn has_anonymous(&self, file: Key) -> bool {
        self.anonymous.contains_key(&file)
    }

    /// Returns the path by which a restore reopens the file of a descriptor, or `None` if the
    /// frozen process keeps it open. Refuses every kind of file for which neither is known to work.
    fn locate(
        &mut self,
        kernel: &Kernel,
        link: &Path,
        file: &Metadata,
        is_simulated: bool,
    ) -> Result<Option<PathBuf>, Error> {
        let shown = fs::read_link(link)?;
        let name = shown.as_os_str().as_bytes();
        let is_own = kernel.root.devices.contains(&file.dev());
        let is_plain = file.is_file() || file.is_dir();
        match name.strip_suffix(b" (deleted)") {
            Some(_) if !is_own && name.starts_with(b"/memfd:") => self.add_anonymous(link, file).map(|()| None),
            // Placeholders, the host's read-only files and devices such as `/dev/null` have no
            // content that a guest could change.
            _ if !is_own && (is_simulated || is_plain || file.file_type().is_char_device()) => Ok(None),
            None if is_own && is_plain => Ok(Some(kernel.sandbox.host_path(&shown))),
            Some(_) if kernel.root.pseudo_file_system(file.dev()).is_some() => Ok(None),
            Some(name) if is_own && file.is_file() => self.add_deleted(kernel, link, file, name).map(Some),
            _ => unsupported("an open FIFO, symbolic link, deleted directory or other special file"),
        }
    }

    fn add_anonymous(&mut self, link: &Path, metadata: &Metadata) -> Result<(), Error> {
        if !self.has_anonymous(metadata.key()) {
            let file = File::options().read(true).write(true).open(link)?;
            let pages = Pages::read(&file)?;
            self.anonymous.insert(metadata.key(), (file, pages));
        }
        Ok(())
    }

    /// Saves a deleted file, and returns the path at which a restore creates and deletes it.
    fn add_deleted(&mut self, kernel: &Kernel, link: &Path, file: &Metadata, name: &[u8]) -> Result<PathBuf, Error> {
        let key = file.key();
        if let Some(path) = self.deleted_path(key) {
            return Ok(path);
        }
        // A symbolic link of a guest must not lead the supervisor out of the machine.
        let shown = Path::new(OsStr::from_bytes(name));
        let parent = shown.parent().unwrap_or(shown);
        let inside = open_in_root(&kernel.sandbox.host_path("/"), parent).and_then(|parent| parent.metadata());
        let parents = [inside, fs::metadata(kernel.sandbox.host_path(parent))];
        let [inside, outside] = parents.map(|found| found.ok().map(|found| (found.dev(), found.id())));
        if file.nlink() > 0 || inside != outside || inside.is_none_or(|(device, _)| device != file.dev()) {
            return unsupported("an open file that has lost its directory, or one of several names");
        }
        let path = kernel.sandbox.host_path(shown);
        // Linux shows the inode number of a file from `O_TMPFILE` instead of a name.
        if path.file_name().is_some_and(|last| last.as_bytes().starts_with(b"#")) {
            return Ok(path);
        } else if path.symlink_metadata().is_ok() || self.deleted.values().any(|(other, _)| *other == path) {
            return unsupported("an open file whose name another file has taken");
        }
        self.deleted.insert(key, (path.clone(), Entry::read(link, file)?));
        Ok(path)
    }

    /// Adds the description of a descriptor. Returns its index.
    fn add_open(&mut self, description: Description, link: &Path, file: &Metadata) -> Result<usize, Error> {
        let index = self.descriptions.len();
        // Unlike a deleted file, such a file can get a name, so a restore needs `O_TMPFILE` too.
        if file.nlink() == 0 && !self.deleted.contains_key(&file.key()) {
            let is_first = self.unnamed.values().all(|(key, _)| *key != file.key());
            if !is_first || description.flags & libc::O_TMPFILE != libc::O_TMPFILE {
                return unsupported("a file from `O_TMPFILE` that has been opened again");
            }
            self.unnamed.insert(index, (file.key(), Entry::read(link, file)?));
        }
        self.descriptions.push(description);
        Ok(index)
    }

    /// Refuses a file without a name that several machines have open. Each would get its own.
    pub(super) fn check_disjoint<'a>(all: impl Iterator<Item = &'a OpenFiles>) -> Result<(), Error> {
        let mut seen = BTreeSet::new();
        let mut keys = all.flat_map(|one| one.deleted.keys().chain(one.unnamed.values().map(|(key, _)| key)));
        if keys.all(|key| seen.insert(key)) {
            Ok(())
        } else {
            unsupported("a deleted file that two machines have open")
        }
    }

    /// Refuses a lock whose descriptor is closed, so that only a mapping keeps it.
    pub(super) fn check_mapped_locks(&self) -> Result<(), Error> {
        let mapped = self.descriptions.iter().filter(|one| one.sample.is_none());
        for file in mapped.filter_map(|one| File::open(&one.path).ok()) {
            let mut range = libc::flock { l_type: libc::F_WRLCK as i16, l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
            fcntl(&file, FcntlArg::F_OFD_GETLK(&mut range))?;
            let is_locked = range.l_type != libc::F_UNLCK as i16 || file.try_lock().is_err();
            // Closing is not enough while another thread's child shares the descriptor.
            file.unlock()?;
            if is_locked && !self.locked.contains(&file.metadata()?.key()) {
                return unsupported("a lock that only a mapping holds, as in a JVM without `-XX:-UsePerfData`");
            }
        }
        Ok(())
    }

    /// Releases the original descriptions, which would keep their locks.
    pub(super) fn close_samples(&mut self) {
        self.descriptions.iter_mut().for_each(|description| description.sample = None);
    }

    pub(super) fn bytes(&self) -> u64 {
        let anonymous = self.anonymous.values().map(|(_, pages)| pages.bytes());
        let unnamed = self.unnamed.values().map(|(_, entry)| entry.bytes());
        anonymous.chain(unnamed).chain(self.deleted.values().map(|(_, entry)| entry.bytes())).sum()
    }

    /// Opens all descriptions. The file systems must have been restored.
    pub(super) fn reopen(&self) -> Result<Vec<File>, Error> {
        self.anonymous.values().try_for_each(|(file, pages)| pages.restore(file, &|| file.try_clone()))?;
        self.deleted.values().try_for_each(|(path, entry)| entry.create(path))?;
        let mut files = Vec::new();
        for (index, Description { path, flags, position, .. }) in self.descriptions.iter().enumerate() {
            let unnamed = self.unnamed.get(&index);
            let path = unnamed.and(path.parent()).unwrap_or(path);
            let file = open(path, OFlag::from_bits_retain(flags | libc::O_CLOEXEC), Mode::S_IRWXU)?;
            if let Some((_, entry)) = unnamed {
                let link = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
                entry.fill(&link, &fs::metadata(&link)?)?;
                entry.restrict(&link)?;
            }
            if *position != 0 {
                lseek(&file, *position as i64, Whence::SeekSet)?;
            }
            files.push(file.into());
        }
        self.deleted
            .values()
            .try_for_each(|(path, entry)| entry.restrict(path).and_then(|()| fs::remove_file(path)))?;
        Ok(files)
    }
}

/// A lock that the host's kernel holds.
enum Lock {
    /// The operation of `flock`.
    Whole(i32),
    /// The command of `fcntl`, and its `struct flock`.
    Range(i32, [u64; 4]),
}

impl Lock {
    /// Parses a line of `fdinfo`, such as `lock: 1: POSIX ADVISORY WRITE 7 00:2f:3 0 EOF`.
    fn parse(line: &str) -> Option<Lock> {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let ["lock:", _, family, _, access, .., start, last] = fields[..] else { return None };
        let (whole, kind) =
            if access == "WRITE" { (libc::LOCK_EX, libc::F_WRLCK) } else { (libc::LOCK_SH, libc::F_RDLCK) };
        let start: u64 = start.parse().ok()?;
        let range = [kind as u64, start, last.parse().map_or(0, |last: u64| last + 1 - start), 0];
        Some(match family {
            "FLOCK" => Lock::Whole(whole),
            "OFDLCK" => Lock::Range(libc::F_OFD_SETLK, range),
            _ => Lock::Range(libc::F_SETLK, range),
        })
    }
}

struct Descriptor {
    fd: u64,
    position: u64,
    flags: i32,
    is_seekable: bool,
    /// The index of its description, if that is reopened.
    reopened: Option<usize>,
    locks: Vec<Lock>,
}

/// The descriptors of one process, in ascending order.
pub(super) struct Table(Vec<Descriptor>);

impl Table {
    pub(super) fn new(kernel: &Kernel, owner: &Process, files: &mut OpenFiles) -> Result<Table, Error> {
        let process = owner.host;
        let mut table = Vec::new();
        for entry in fs::read_dir(format!("/proc/{process}/fd"))? {
            let entry = entry?;
            let Ok(fd) = entry.file_name().to_string_lossy().parse() else { continue };
            let ((position, flags), file) = (position_and_flags(process, fd)?, fs::metadata(entry.path())?);
            let info = fs::read_to_string(format!("/proc/{process}/fdinfo/{fd}"))?;
            let locks: Vec<Lock> = info.lines().filter_map(Lock::parse).collect();
            let mut reopened = None;
            if let Some(path) = files.locate(kernel, &entry.path(), &file, owner.files.contains_key(&fd))? {
                for (index, known) in files.descriptions.iter().enumerate().filter(|(_, known)| known.path == path) {
                    if let Some(sample) = &known.sample
                        && sys::same_description(sample, process, fd)?
                    {
                        reopened = Some(index);
                    }
                }
                if reopened.is_none() {
                    let sample = Some(sys::copy_descriptor(process, fd)?);
                    let description = Description { path, flags, position, sample };
                    reopened = Some(files.add_open(description, &entry.path(), &file)?);
                }
                files.locked.extend(locks.first().map(|_| file.key()));
            } else if !locks.is_empty() {
                return unsupported("a lock on a file outside the machine's file systems");
            }
            let is_seekable = file.is_file() || file.is_dir();
            table.push(Descriptor { fd: fd as u64, position, flags, is_seekable, reopened, locks });
        }
        Ok(Table(table))
    }

    /// Returns a number above all descriptors.
    pub(super) fn end(&self) -> u64 {
        self.0.last().map_or(0, |last| last.fd + 1)
    }

    pub(super) fn close_reopened(&self, frozen: Remote) -> Result<(), Error> {
        let mut reopened = self.0.iter().filter(|descriptor| descriptor.reopened.is_some());
        reopened.try_for_each(|descriptor| frozen.call(Sysno::close, &[descriptor.fd]).map(drop))
    }

    pub(super) fn restore(&self, process: Remote, receive: Receive<'_>) -> Result<(), Error> {
        for &Descriptor { fd, position, flags, is_seekable, reopened, .. } in &self.0 {
            match reopened.map(receive).transpose()? {
                Some(new) if new == fd => {
                    process.call(Sysno::fcntl, &[fd, libc::F_SETFD as u64, (flags & libc::O_CLOEXEC != 0).into()])?;
                }
                Some(new) => {
                    process.call(Sysno::dup3, &[new, fd, (flags & libc::O_CLOEXEC) as u64])?;
                    process.call(Sysno::close, &[new])?;
                }
                None if flags & libc::O_PATH != 0 => {}
                None => {
                    let kept = sys::copy_descriptor(process.tid, fd as i32)?;
                    fcntl(&kept, FcntlArg::F_SETFL(OFlag::from_bits_retain(flags)))?;
                    if is_seekable {
                        lseek(&kept, position as i64, Whence::SeekSet)?;
                    }
                }
            }
        }
        // These come last, because closing any descriptor of a file releases its POSIX locks.
        for Descriptor { fd, locks, .. } in &self.0 {
            for lock in locks {
                match lock {
                    Lock::Whole(operation) => process.call(Sysno::flock, &[*fd, (operation | libc::LOCK_NB) as u64]),
                    Lock::Range(command, range) => {
                        process.call(Sysno::fcntl, &[*fd, *command as u64, process.put(&to_bytes(range))?])
                    }
                }?;
            }
        }
        Ok(())
    }
}
