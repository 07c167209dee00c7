//! A frozen fork of a process. It keeps the private memory, the signal handlers and the limits.

use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use nix::libc::{CLONE_FILES, CLONE_FS, CLONE_PARENT, CLONE_SIGHAND, CLONE_SYSVSEM, CLONE_THREAD, CLONE_VM, SIGCHLD};
use syscalls::Sysno;

use super::channel::Channel;
use super::descriptors::{OpenFiles, Table};
use super::mapped_files::MappedFiles;
use super::shared_memory::{AddressSpace, SegmentIds, SharedMemory};
use super::thread::SavedThread;
use super::unsupported;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::boot::{Boot, ProcessGuard};
use crate::linux::sandbox::tracer;
use crate::linux::state::family::Membership;
use crate::linux::state::task::Process;
use crate::linux::tracing::memory::i32_at;
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::{self, Remote};
use crate::model::scheduler::Tid;

const FORK: i32 = CLONE_PARENT | SIGCHLD;
const THREAD: i32 = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD | CLONE_SYSVSEM;

/// Frozen processes get ids above the first of these that the host allows, far from all guests.
const FROZEN_IDS: [Tid; 3] = [4_190_000, 63_000, 31_000];

/// Forks a process for a snapshot.
fn freeze(original: Remote, boot: &Boot) -> Result<Remote, Error> {
    boot.frozen.update(|count| count + 1);
    let mut forked = unsupported("a machine that has used half of its process ids");
    for first in FROZEN_IDS.into_iter().filter(|first| boot.last_id() < first / 2) {
        forked = forked.or_else(|_| original.spawn(FORK, Some(first + boot.frozen.get())));
    }
    forked
}

pub(super) struct FrozenProcess {
    frozen: Remote,
    _guard: ProcessGuard,
    channel: Channel,
    /// The first thread comes first.
    pub(super) threads: Vec<SavedThread>,
    /// The `siginfo_t` of each signal that is pending for the whole process.
    signals: Vec<[u8; 128]>,
    table: Table,
    space: AddressSpace,
    /// The working directory, if a restore may recreate it.
    directory: Option<PathBuf>,
    membership: Membership,
    pub(super) bytes: u64,
}

impl FrozenProcess {
    pub(super) fn new(
        kernel: &mut Kernel,
        pid: Tid,
        files: &mut OpenFiles,
        memory: (&mut SharedMemory, &mut MappedFiles<'_>),
    ) -> Result<FrozenProcess, Error> {
        let Process { host, membership, .. } = kernel.processes[&pid];
        let membership =
            Membership { group: kernel.real_id(membership.group), session: kernel.real_id(membership.session) };
        let table = Table::new(kernel, &kernel.processes[&pid], files)?;
        let space = AddressSpace::new(kernel, host, files, memory)?;
        let threads =
            kernel.threads_of(pid).into_iter().map(|tid| SavedThread::new(kernel.real_id(tid), kernel.thread(tid)));
        let (threads, signals) = (threads.collect::<Result<_, _>>()?, sys::pending_signals(host, true)?);
        let link = format!("/proc/{host}/cwd");
        let own = fs::metadata(&link).ok().filter(|found| kernel.root.devices.contains(&found.dev()));
        if own.as_ref().is_some_and(|found| found.nlink() == 0) {
            return unsupported("a deleted working directory");
        }
        let is_own = own.is_some();
        let directory = is_own.then(|| fs::read_link(link)).transpose()?;

        let boot = kernel.sandbox.boot()?;
        let (frozen, guard) = remote::borrow(&mut kernel.thread(pid).tracee, |original| {
            let forked = space.set_advice(original, false).and_then(|()| freeze(original, &boot));
            let forked = forked.map(|frozen| (frozen, ProcessGuard(vec![frozen.tid])));
            space.set_advice(original, true).and(forked)
        })?;
        // It must not keep process ids, locks or deleted files in use.
        frozen.call(Sysno::setsid, &[])?;
        frozen.call(Sysno::chdir, &[frozen.put(if is_own { b"/" } else { b"." })?])?;
        table.close_reopened(frozen)?;
        space.unmap_reopened(frozen)?;
        let (channel, bytes) = (Channel::new(frozen, table.end())?, space.bytes);
        Ok(FrozenProcess {
            frozen,
            _guard: guard,
            channel,
            threads,
            signals,
            table,
            space,
            directory,
            membership,
            bytes,
        })
    }

    /// Creates a process with the saved ids. Its threads still need their registers and masks.
    pub(super) fn thaw(&self, descriptions: &[File], segments: &SegmentIds) -> Result<ProcessGuard, Error> {
        tracer::pin(self.frozen.tid)?;
        let (mut guard, mut created) = (ProcessGuard(Vec::new()), Vec::<Remote>::new());
        for &SavedThread { id, .. } in &self.threads {
            let (parent, flags) = created.first().map_or((self.frozen, FORK), |&first| (first, THREAD));
            let new = parent.spawn(flags, Some(id))?;
            guard.0.push(new.tid);
            created.push(new);
        }
        let (process, first) = (created[0], &self.threads[0]);
        if self.membership.group == first.id {
            process.call(if self.membership.session == first.id { Sysno::setsid } else { Sysno::setpgid }, &[])?;
        }
        if let Some(directory) = &self.directory {
            process.call(Sysno::chdir, &[process.put(directory.as_os_str().as_bytes())?])?;
        }
        let receive = |index: usize| self.channel.pass(&descriptions[index], process);
        self.space.restore(process, &receive, segments)?;
        self.table.restore(process, &receive)?;
        self.channel.close(process)?;
        for info in &self.signals {
            process.call(Sysno::rt_sigqueueinfo, &[first.id as u64, i32_at(info, 0) as u64, process.put(info)?])?;
        }
        self.threads.iter().zip(created).try_for_each(|(saved, new)| saved.restore(new, first))?;
        Ok(guard)
    }
}
