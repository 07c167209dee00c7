//! Reports the status of files and file systems, without the fields that vary between hosts.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::libc;
use nix::sys::statfs::fstatfs;
use nix::sys::statvfs::fstatvfs;
use shaketable_sim::faults::DiskTrouble;

use super::host_status::HostStatus;
use super::lookup::{Handle, Target, as_path};
use crate::SCENARIO;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OK, Pointer, Reply, fail};
use crate::linux::tracing::identity::file_id;
use crate::linux::tracing::memory::to_bytes;
use crate::model::abi::{EBADF, EINVAL};
use crate::model::metadata::{FIXED_TIME, Key, Owner, Times, Timestamp, checkout_mode};

const BLOCK: u64 = 4096;
const SECTOR: u64 = 512;

/// The file system types of pipes, sockets, terminals and anonymous inodes.
const INTERNAL: [u64; 4] = [0x5049_5045, 0x534f_434b, 0x1cd1, 0x0904_1934];

/// Marks `f_flags` as valid.
const ST_VALID: u64 = 0x20;
const ST_RELATIME: u64 = 0x1000;

const STATX_BASIC_STATS: u32 = 0x7ff;
const STATX_BTIME: u32 = 0x800;
const STATX_DIOALIGN: u32 = 0x2000;
const STATX_RESERVED: u32 = 1 << 31;
const AT_STATX_SYNC_TYPE: i32 = 0x6000;

/// The status of a file as guests see it.
struct Status {
    device: u64,
    number: u64,
    links: u64,
    mode: u32,
    owner: Owner,
    special_device: u64,
    size: u64,
    sectors: u64,
    times: Times,
}

fn pair(low: u32, high: u32) -> u64 {
    u64::from(low) | u64::from(high) << 32
}

fn words(time: Timestamp) -> [u64; 2] {
    [time.seconds as u64, time.nanos]
}

/// Moves the time of a file before the simulated date. Build tools compare such times.
fn earlier(file: &HostStatus) -> Timestamp {
    const YEAR: i64 = 365 * 86_400;
    // ZIP archives have no times before 1980.
    Timestamp { seconds: (file.modified - 20 * YEAR).max(11 * YEAR), nanos: file.modified_nanos }
}

/// Returns whether a path is the scenario's own, and not part of a Python installation beside it.
fn is_scenario_path(path: &Path, binds: &[PathBuf]) -> bool {
    let is_installation = |directory: &Path| {
        let name = directory.file_name().unwrap_or_default().as_encoded_bytes();
        name == b"site-packages" || (name.starts_with(b"python") && directory.with_file_name("").ends_with("lib"))
    };
    (path.starts_with(SCENARIO) || binds.iter().any(|bind| path.starts_with(bind)))
        && !path.ancestors().any(is_installation)
}

impl Kernel {
    fn shown_device(&self, device: u64) -> u64 {
        self.root.devices.iter().position(|&own| own == device).map_or(1, |index| index as u64 + 2)
    }

    /// Returns the project's path on the host, if guests see it as it is there.
    fn own_path(&self) -> Option<&Path> {
        self.config.container.project.as_ref().filter(|project| project.is_of_suite).map(|project| &*project.directory)
    }

    fn is_in_scenario(&mut self, call: &Call, target: Target, path: &[u8], file: Key) -> bool {
        if let Some(&known) = self.files.in_scenario.get(&file) {
            return known;
        }
        let (Target::Descriptor(directory) | Target::At(directory, ..)) = target;
        let path = self.locate(call, directory, as_path(path), true).and_then(|file| file.guest_path());
        let below = |path: &Path| Some(Path::new(SCENARIO).join(path.strip_prefix(self.own_path()?).ok()?));
        let path = path.map(|path| below(&path).filter(|_| self.root.project_device == Some(file.0)).unwrap_or(path));
        *self
            .files
            .in_scenario
            .entry(file)
            .or_insert(path.is_some_and(|path| is_scenario_path(&path, &self.root.binds)))
    }

    /// Translates the host's status of a file. It may overwrite `buffer`.
    fn file_status(&mut self, call: &Call, target: Target, buffer: Pointer) -> Result<Status, Failure> {
        let path = self.prepare_target(call, target)?;
        let real = self.host_status(call, target, &path, buffer)?;
        let HostStatus { device, mode, .. } = real;
        let (file, kind) = ((device, file_id(device, real.inode)), mode & libc::S_IFMT);
        let size = if kind == libc::S_IFDIR { BLOCK } else { real.size };
        // ext4 stores a short link in the inode.
        let stored = if kind == libc::S_IFLNK && size < 60 { 0 } else { size };
        let sectors = |bytes: u64| bytes.div_ceil(BLOCK) * (BLOCK / SECTOR);
        let mut status = Status {
            device: self.shown_device(device),
            number: self.files.inode_number(file),
            links: real.links.min(1),
            mode,
            owner: self.default_owner(),
            special_device: real.special_device,
            size,
            sectors: sectors(stored),
            times: Times::all(FIXED_TIME),
        };
        if self.root.pseudo_file_system(device).is_some() {
            (status.links, status.size, status.sectors, status.times) = (1, 0, 0, Times::all(self.file_time()));
        } else if self.is_overlay(device) {
            // The blocks, and the links of a directory, depend on the host's file system.
            status.sectors = status.sectors.max(sectors(self.file_inode(file).reserved));
            if kind != libc::S_IFDIR {
                status.links = self.link_count((device, real.inode), real.links);
            }
        } else if self.is_writable_device(device) || (kind == libc::S_IFREG && status.links == 0) {
            let reserved = self.file_inode(file).reserved;
            status.links = real.links;
            if kind == libc::S_IFREG {
                status.sectors = real.sectors.min(status.sectors).max(sectors(reserved));
            }
        } else if matches!(kind, libc::S_IFREG | libc::S_IFDIR) && !self.root.devices.contains(&device) {
            if self.is_in_scenario(call, target, &path, file) {
                status.mode = kind | checkout_mode(mode);
            } else if kind == libc::S_IFREG {
                status.times = Times::all(Timestamp::new(real.modified, 0));
            }
        }
        if let Some(inode) = self.files.inodes.get(&file) {
            (status.times, status.owner) = (inode.times, inode.owner);
            status.mode = inode.mode.map_or(status.mode, |mode| kind | mode);
        }
        // These files look as in a read-only project. Python's caches depend on their times.
        if kind != libc::S_IFLNK && self.is_unchanged_in_project(file) {
            let is_own = self.is_in_scenario(call, target, &path, file);
            status.mode = if self.root.home_device == Some(device) { mode } else { kind | checkout_mode(mode) };
            if kind == libc::S_IFREG {
                status.links = 1;
                status.times = Times::all(match is_own {
                    true if self.own_path().is_some() => earlier(&real),
                    true => FIXED_TIME,
                    false => Timestamp::new(real.modified, 0),
                });
            }
        }
        Ok(status)
    }

    pub(in crate::linux::calls) fn stat(&mut self, call: &Call, target: Target, buffer: Pointer) -> Reply {
        let Status { device, number, links, mode, owner, special_device, size, sectors, times } =
            self.file_status(call, target, buffer)?;
        let mut shown = vec![device, number, links, pair(mode, owner.user), owner.group.into()];
        shown.extend([special_device, size, BLOCK, sectors]);
        shown.extend([times.accessed, times.modified, times.changed].into_iter().flat_map(words));
        shown.resize(size_of::<libc::stat>() / 8, 0);
        call.memory.write(buffer, &to_bytes(&shown))?;
        OK
    }

    pub(in crate::linux::calls) fn statx(
        &mut self,
        call: &Call,
        directory: i32,
        path: Pointer,
        flags: i32,
        mask: u32,
        buffer: Pointer,
    ) -> Reply {
        if mask & STATX_RESERVED != 0 || flags & AT_STATX_SYNC_TYPE == AT_STATX_SYNC_TYPE {
            return fail(EINVAL);
        }
        let Status { device, number, links, mode, owner, special_device, size, sectors, times } =
            self.file_status(call, Target::At(directory, path, flags & !AT_STATX_SYNC_TYPE), buffer)?;
        let direct = if mode & libc::S_IFMT == libc::S_IFREG { mask & STATX_DIOALIGN } else { 0 };
        let alignment = if direct == 0 { 0 } else { SECTOR as u32 };
        let mut shown = vec![pair(STATX_BASIC_STATS | STATX_BTIME | direct, BLOCK as u32), 0];
        shown.extend([pair(links as u32, owner.user), pair(owner.group, mode), number, size, sectors, 0]);
        shown.extend([times.accessed, times.created, times.changed, times.modified].into_iter().flat_map(words));
        shown.extend([special_device, device].map(|device| pair(libc::major(device), libc::minor(device))));
        shown.extend([0, pair(alignment, alignment)]);
        shown.resize(32, 0);
        call.memory.write(buffer, &to_bytes(&shown))?;
        OK
    }

    pub(in crate::linux::calls) fn statfs(&mut self, call: &Call, target: Target, buffer: Pointer) -> Reply {
        let file = match target {
            Target::Descriptor(..0) => return fail(EBADF),
            Target::Descriptor(fd) => Handle::of(call, fd)?,
            Target::At(..) => self.find_target(call, target)?,
        };
        let device = file.metadata.dev();
        let index = self.root.devices.iter().position(|&own| own == device);
        let is_tmpfs = self.root.mounts.iter().any(|mount| mount.device == index && mount.file_system == "tmpfs");
        let internal = Some(fstatfs(&file.file)?.filesystem_type().0 as u64).filter(|magic| INTERNAL.contains(magic));
        let (magic, [blocks, free, inodes, free_inodes], flags) = match self
            .root
            .pseudo_file_system(device)
            .or(internal)
        {
            Some(magic) => (magic, [0; 4], 0),
            None if self.is_writable_device(device) => {
                let real = fstatvfs(&file.file)?;
                let is_full = self.data.covers(device) && self.data.faults.contains(&DiskTrouble::Full);
                let free = if is_full { 0 } else { real.blocks_free() };
                let magic = if is_tmpfs { libc::TMPFS_MAGIC } else { libc::EXT4_SUPER_MAGIC };
                // How many inodes overlayfs uses for itself depends on the host's kernel.
                let free_inodes = if self.is_overlay(device) { free } else { real.files_free() };
                (magic as u64, [real.blocks(), free, real.files(), free_inodes], real.flags().bits() & libc::ST_RDONLY)
            }
            None => {
                let blocks = self.config.limits.disk / BLOCK;
                (
                    libc::EXT4_SUPER_MAGIC as u64,
                    [blocks, blocks - blocks / 8, blocks, blocks - blocks / 8],
                    libc::ST_RDONLY,
                )
            }
        };
        let (id, flags) = (self.shown_device(device), flags | ST_VALID | ST_RELATIME);
        let shown = [magic, BLOCK, blocks, free, free, inodes, free_inodes, id, 255, BLOCK, flags, 0, 0, 0, 0];
        call.memory.write(buffer, &to_bytes(&shown))?;
        OK
    }
}
