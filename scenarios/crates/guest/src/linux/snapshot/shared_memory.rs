//! The memory that a fork does not copy: shared mappings, and those that `madvise` has excluded.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;

use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::channel::Receive;
use super::descriptors::OpenFiles;
use super::mapped_files::MappedFiles;
use super::unsupported;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::boot::Boot;
use crate::linux::state::ipc::Family;
use crate::linux::tracing::memory::Memory;
use crate::linux::tracing::status::Mapping;
use crate::linux::tracing::sys::PAGE;
use crate::linux::x86_64::remote::Remote;
use crate::linux::x86_64::vdso::CLOCK_ADDRESS;

/// The size of the largest mapping whose content is read.
const MAX_CONTENT: u64 = 1 << 30;

/// The flags in `smaps` that affect a fork, with the advice that clears and that sets each.
const ADVICE: [(&str, [i32; 2]); 2] =
    [("wf", [libc::MADV_KEEPONFORK, libc::MADV_WIPEONFORK]), ("dc", [libc::MADV_DOFORK, libc::MADV_DONTFORK])];

/// How `maps` names the shared memory that is in no file system.
const ANONYMOUS: [&str; 2] = ["/dev/zero ", "/memfd:"];

/// A System V segment.
struct Segment {
    key: u64,
    mode: u64,
    size: u64,
    /// Whether some process saves its content.
    is_saved: bool,
}

/// The host's id of each segment, by the id that guests see.
pub(super) type SegmentIds = BTreeMap<i32, i32>;

/// The shared memory of all processes.
pub(super) struct SharedMemory {
    /// By the ids that guests see.
    segments: BTreeMap<i32, Segment>,
    /// The device, the inode, the offset and the length of each range whose content is saved.
    saved: BTreeSet<[u64; 4]>,
}

impl SharedMemory {
    pub(super) fn new(kernel: &Kernel, boot: &Boot) -> Result<SharedMemory, Error> {
        let mut segments = BTreeMap::new();
        for (family, id) in kernel.ipc.ids() {
            if family != Family::Memory {
                return unsupported("System V semaphores and message queues");
            }
            let on_host = kernel.ipc.host_segment(id);
            boot.remote.call(Sysno::shmctl, &[on_host as u64, libc::IPC_STAT as u64, boot.remote.scratch()])?;
            let [key, _, mode, _, _, _, size] = boot.remote.get()?;
            segments.insert(id, Segment { key, mode: mode >> 32 & 0o777, size, is_saved: false });
        }
        Ok(SharedMemory { segments, saved: BTreeSet::new() })
    }

    pub(super) fn check_complete(&self) -> Result<(), Error> {
        let is_complete = self.segments.values().all(|segment| segment.is_saved);
        if is_complete { Ok(()) } else { unsupported("a System V segment that no process can write") }
    }

    /// Replaces all System V objects by empty segments. Returns their ids on the host.
    pub(super) fn create_segments(&self, boot: &Boot) -> Result<SegmentIds, Error> {
        for id in boot.ipc_ids.take() {
            for call in [Sysno::shmctl, Sysno::semctl, Sysno::msgctl] {
                boot.remote.attempt(call, &[id as u64])?; // `IPC_RMID` is 0.
            }
        }
        let mut ids = SegmentIds::new();
        for (&id, Segment { key, mode, size, .. }) in &self.segments {
            boot.set_counter(Family::Memory.counter(), id)?;
            let on_host = boot.remote.call(Sysno::shmget, &[*key, *size, mode | libc::IPC_CREAT as u64])? as i32;
            boot.ipc_ids.borrow_mut().push(on_host);
            ids.insert(id, on_host);
        }
        Ok(ids)
    }
}

/// Where a restore gets a mapping from.
enum Source {
    /// The frozen process keeps it.
    Inherited,
    /// The description with this index.
    File(usize),
    Segment(i32),
}

struct Region {
    mapping: Mapping,
    source: Source,
    /// The nonzero pages by address, unless a file or another process has the content.
    content: Option<Vec<(u64, Vec<u8>)>>,
}

/// The mappings of one process that need more than a fork.
#[derive(Default)]
pub(super) struct AddressSpace {
    regions: Vec<Region>,
    /// The start, the length and the pair from [`ADVICE`].
    advice: Vec<(u64, u64, [i32; 2])>,
    pub(super) bytes: u64,
}

fn len(mapping: &Mapping) -> u64 {
    mapping.range.end - mapping.range.start
}

impl Region {
    fn new(
        kernel: &Kernel,
        process: Pid,
        mapping: Mapping,
        access: i32,
        files: &mut OpenFiles,
        (memory, mapped): (&mut SharedMemory, &MappedFiles<'_>),
    ) -> Result<Region, Error> {
        let (key, is_named) = ((mapping.device, mapping.inode), !mapping.name.ends_with(" (deleted)"));
        let path = kernel.sandbox.host_path(&mapping.name);
        let is_own = is_named && kernel.root.devices.contains(&fs::metadata(&path)?.dev());
        let is_writable = mapping.permissions.starts_with("rw");
        // The inode number of a segment is its id.
        let id = kernel.ipc.guest_segment(mapping.inode as i32);
        let segment = memory.segments.get_mut(&id).filter(|_| mapping.name.starts_with("/SYSV"));
        // `sem_open` maps a file, and then gives it another name.
        let other_name = || files.deleted_path(key).or_else(|| mapped.path_of(&mapping).filter(|_| !is_named));
        let source = match (is_own.then_some(path).or_else(other_name), segment) {
            (Some(path), _) => Source::File(files.add(path, access)),
            (None, Some(segment)) if len(&mapping) < segment.size => return unsupported("a split System V segment"),
            (None, Some(segment)) => {
                segment.is_saved |= is_writable;
                Source::Segment(id)
            }
            (None, None) if is_named || ANONYMOUS.iter().any(|prefix| mapping.name.starts_with(prefix)) => {
                Source::Inherited
            }
            // Only its mappings can change it, so it is like anonymous memory.
            (None, None) if MappedFiles::is_unreachable_in_memory(kernel, &mapping) => Source::Inherited,
            (None, None) => return unsupported("a shared mapping of a removed segment, or of an open deleted file"),
        };
        let has_file = is_named || matches!(source, Source::File(_)) || files.has_anonymous(key);
        if !has_file && !is_writable && matches!(source, Source::Inherited) {
            // `mprotect` would let a run change it for all later ones.
            return unsupported("anonymous shared memory that is not writable");
        } else if has_file || !is_writable || !memory.saved.insert([key.0, key.1, mapping.offset, len(&mapping)]) {
            return Ok(Region { mapping, source, content: None });
        } else if len(&mapping) > MAX_CONTENT {
            return unsupported("a shared mapping of more than 1 GiB");
        }
        // The pages after the end of a file are unreadable.
        let pages =
            mapping.range.clone().step_by(PAGE).map_while(|at| Some((at, Memory(process).read(at, PAGE).ok()?)));
        Ok(Region { content: Some(pages.filter(|(_, page)| *page != [0; PAGE]).collect()), mapping, source })
    }

    fn restore(&self, process: Remote, receive: Receive<'_>, segments: &SegmentIds) -> Result<(), Error> {
        let (Mapping { range, permissions, offset, .. }, len) = (&self.mapping, len(&self.mapping));
        let rights = [('r', libc::PROT_READ), ('w', libc::PROT_WRITE), ('x', libc::PROT_EXEC)];
        let protection =
            rights.iter().filter(|(letter, _)| permissions.contains(*letter)).map(|(_, bit)| *bit as u64).sum();
        match self.source {
            Source::Inherited => {}
            Source::File(index) => {
                let (fd, flags) = (receive(index)?, (libc::MAP_SHARED | libc::MAP_FIXED) as u64);
                process.call(Sysno::mmap, &[range.start, len, protection, flags, fd, *offset])?;
                process.call(Sysno::close, &[fd])?;
            }
            Source::Segment(id) => {
                process.call(Sysno::shmat, &[segments[&id] as u64, range.start])?;
                process.call(Sysno::mprotect, &[range.start, len, protection])?;
            }
        }
        if let Some(pages) = &self.content {
            process.call(Sysno::madvise, &[range.start, len, libc::MADV_REMOVE as u64])?;
            pages.iter().try_for_each(|(at, page)| Memory(process.tid).write(*at, page)).or(Err(nix::Error::EFAULT))?;
        }
        Ok(())
    }
}

impl AddressSpace {
    pub(super) fn new(
        kernel: &Kernel,
        process: Pid,
        files: &mut OpenFiles,
        (memory, mapped): (&mut SharedMemory, &mut MappedFiles<'_>),
    ) -> Result<AddressSpace, Error> {
        let (mut space, mut current) = (AddressSpace::default(), None);
        // Each mapping begins with its line from `maps`, and ends with its flags.
        for line in String::from_utf8_lossy(&fs::read(format!("/proc/{process}/smaps"))?).lines() {
            if current.is_none() {
                current = Mapping::parse(line);
            } else if let Some(size) = line.strip_prefix("Anonymous:").or_else(|| line.strip_prefix("Swap:")) {
                space.bytes += size.trim_end_matches("kB").trim().parse::<u64>().unwrap_or(0) << 10;
            } else if let Some(flags) = line.strip_prefix("VmFlags:")
                && let Some(mapping) = current.take()
            {
                let advice = ADVICE.iter().filter(|(flag, _)| flags.contains(flag));
                space.advice.extend(advice.map(|&(_, pair)| (mapping.range.start, len(&mapping), pair)));
                if mapping.permissions.ends_with('p') {
                    mapped.add_private(kernel, process, &mapping)?;
                } else if mapping.range.start != CLOCK_ADDRESS {
                    let access = if flags.contains("mw") { libc::O_RDWR } else { libc::O_RDONLY };
                    let region = Region::new(kernel, process, mapping, access, files, (memory, mapped))?;
                    space.bytes += region.content.as_ref().map_or(0, |pages| (2 * PAGE * pages.len()) as u64);
                    space.regions.push(region);
                }
            }
        }
        Ok(space)
    }

    /// Applies or withdraws the advice that keeps memory from a child.
    pub(super) fn set_advice(&self, process: Remote, applies: bool) -> Result<(), Error> {
        self.advice.iter().try_for_each(|&(start, len, pair)| {
            process.call(Sysno::madvise, &[start, len, pair[usize::from(applies)] as u64]).map(drop)
        })
    }

    pub(super) fn unmap_reopened(&self, frozen: Remote) -> Result<(), Error> {
        for Region { mapping, .. } in self.regions.iter().filter(|region| !matches!(region.source, Source::Inherited)) {
            frozen.call(Sysno::munmap, &[mapping.range.start, len(mapping)])?;
        }
        Ok(())
    }

    pub(super) fn restore(&self, process: Remote, receive: Receive<'_>, segments: &SegmentIds) -> Result<(), Error> {
        self.regions.iter().try_for_each(|region| region.restore(process, receive, segments))?;
        self.set_advice(process, true)
    }
}
