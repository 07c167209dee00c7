//! Saves and restores the whole state of machines.
//!
//! - `process` freezes a copy of each process, and forks it again. `thread` recreates its threads.
//! - `descriptors`, `shared_memory` and `mapped_files` cover the state that a fork does not copy.
//! - `tree` covers the file systems, and `channel` passes reopened files to a process.
//! - `exposure` detects the later calls that a snapshot could affect.
//!
//! Each descriptor and mapping must be of a kind that is known to be restorable.
//!
//! The kernel models are copied deeply, with their sharing. They include parents, process groups
//! and sessions, which a new process cannot choose on the host. A frozen process closes the
//! machine's files, so that it holds no lock. It stays in the PID namespace of its boot, with an id
//! far above those of guests, and ends with its snapshot or with the supervisor.
//!
//! The host's counter of process ids cannot be set back in a container, where `/proc/sys` is
//! read-only. After a restore, the supervisor therefore chooses every id with `clone3`. For this,
//! guests have `CAP_CHECKPOINT_RESTORE` in their own user namespace.
//!
//! `shaketable explain snapshot-limits` lists the state that cannot be restored.

mod channel;
mod descriptors;
mod mapped_files;
mod process;
mod shared_memory;
mod thread;
mod tree;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::rc::Rc;
use std::slice;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::Pid;

use self::descriptors::OpenFiles;
use self::mapped_files::{MappedFiles, MarkedFile};
use self::process::FrozenProcess;
use self::shared_memory::SharedMemory;
use self::tree::Tree;
use crate::linux::data_directory::Mapped;
use crate::linux::data_directory::SavedMember;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox;
use crate::linux::sandbox::boot::Boot;
use crate::linux::sandbox::root::Store;
use crate::linux::state::exposure::Exposure;
use crate::linux::state::sockets::SharedSockets;
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::memory::Memory;
use crate::model::disk::Id;
use crate::model::duplicate::{Copier, Duplicate};
use crate::model::scheduler::Tid;
use crate::{Error, Restorable, Snapshot};

/// Gives a kernel a copy of its saved models.
type Models = Box<dyn Fn(&mut Kernel, &mut Copier)>;

/// The state of machines that share volumes or sockets, or of a single one.
pub(super) struct Saved {
    machines: Vec<SavedMachine>,
    /// The file systems of all machines, each once.
    trees: Vec<Tree>,
    sockets: Rc<SharedSockets>,
    /// The list of the shared volumes, and the metadata of their files.
    store: Option<(Rc<RefCell<Store>>, Store)>,
    pub(super) bytes: u64,
}

struct SavedMachine {
    /// Identifies the machine.
    init: Pid,
    models: Models,
    /// The mapped files of the disk, and whether each mapping is writable.
    mapped: Vec<(Id, PathBuf, bool)>,
    files: OpenFiles,
    memory: SharedMemory,
    libraries: Vec<MarkedFile>,
    last_id: Tid,
    clock_page: Vec<u64>,
    member: Option<SavedMember>,
    /// They must end before their namespace.
    processes: Vec<FrozenProcess>,
    boot: Rc<Boot>,
}

fn unsupported<T>(obstacle: &str) -> Result<T, Error> {
    Err(Error(format!("snapshots do not cover {obstacle}")))
}

impl Kernel {
    fn save_models(&self, copier: &mut Copier) -> Models {
        macro_rules! copy {
            (deep [$($deep:ident),*] clone [$($plain:ident),*]) => {{
                let Kernel { root: _, sandbox: _, exposure: _, proc_entries: _, $($deep,)* $($plain,)* } = self;
                $(let $deep = $deep.duplicate(copier);)*
                $(let $plain = Clone::clone($plain);)*
                Box::new(move |kernel: &mut Kernel, copier: &mut Copier| {
                    $(kernel.$deep = $deep.duplicate(copier);)*
                    $(kernel.$plain = Clone::clone(&$plain);)*
                    // These are derived from the configuration, whose address may have changed.
                    kernel.proc_entries.take();
                })
            }};
        }
        copy! {
            deep [scheduler, network, threads, processes, timers, console, jobs, records, sockets, descriptors,
                exclusive, rings, files, data]
            clone [rng, time, outside, main, real_init, signal_timers, turn, ipc, started_jobs, output_bytes,
                outputs, busy_slices, ends_slice, procfs, processor, breakpoints, tracking, config, refusals]
        }
    }

    /// Returns its threads with their ids on the host.
    fn host_threads(&self) -> BTreeMap<Tid, Pid> {
        self.threads.iter().map(|(&tid, thread)| (tid, thread.tracee.tid)).collect()
    }
}

impl SavedMachine {
    fn new(kernel: &mut Kernel, models: Models, trees: &[Tree]) -> Result<SavedMachine, Error> {
        let boot = kernel.sandbox.boot()?;
        let mut mapped = Vec::new();
        for (&id, Mapped { file, is_writable }) in &kernel.data.mapped {
            let key = file.metadata()?.key();
            let Some(path) = trees.iter().find_map(|tree| tree.find(key)) else {
                return unsupported("a mapping of a deleted file on the disk");
            };
            mapped.push((id, path, *is_writable));
        }
        let (mut files, mut memory) = (OpenFiles::default(), SharedMemory::new(kernel, &boot)?);
        let pids: Vec<Tid> = kernel.processes.keys().copied().collect();
        let mut libraries = MappedFiles::new(trees);
        let freeze = |pid| FrozenProcess::new(kernel, pid, &mut files, (&mut memory, &mut libraries));
        let processes = pids.into_iter().map(freeze).collect::<Result<Vec<_>, _>>()?;
        memory.check_complete()?;
        files.check_mapped_locks()?;
        files.close_samples();
        Ok(SavedMachine {
            init: kernel.sandbox.id(),
            models,
            mapped,
            files,
            memory,
            libraries: libraries.marked,
            last_id: boot.last_id(),
            clock_page: kernel.root.clock.save(),
            member: kernel.data.save_member(&kernel.host_threads()),
            processes,
            boot,
        })
    }

    /// Restores the processes and the models. The file systems must have been restored.
    fn restore(&self, kernel: &mut Kernel, copier: &mut Copier) -> Result<(), Error> {
        let descriptions = self.files.reopen()?;
        let segments = self.memory.create_segments(&self.boot)?;
        let thaw = |process: &FrozenProcess| process.thaw(&descriptions, &segments);
        let thawed = self.processes.iter().map(thaw).collect::<Result<Vec<_>, _>>()?;
        self.boot.rewind(self.last_id);
        kernel.root.clock.restore(&self.clock_page);

        // The saved models name host processes that no longer exist, so nothing may fail here.
        (self.models)(kernel, copier);
        kernel.ipc.moved = segments.into_iter().filter(|(id, on_host)| id != on_host).collect();
        for (frozen, mut guard) in self.processes.iter().zip(thawed) {
            kernel.process(kernel.shown_id(frozen.threads[0].id)).host = guard.0[0];
            for (saved, host) in frozen.threads.iter().zip(guard.0.drain(..)) {
                let thread = kernel.thread(kernel.shown_id(saved.id));
                thread.tracee.move_to(host);
                thread.call.iter_mut().for_each(|call| call.memory = Memory(host));
            }
        }
        self.member.iter().for_each(|member| kernel.data.restore_member(member, &kernel.host_threads()));

        for thread in self.processes.iter().flat_map(|process| &process.threads) {
            thread.release(&mut kernel.thread(kernel.shown_id(thread.id)).tracee)?;
        }
        for &(id, ref path, is_writable) in &self.mapped {
            kernel.data.mapped.insert(id, Mapped { file: File::open(path)?, is_writable });
        }
        Ok(())
    }
}

impl Saved {
    /// Saves machines unnoticed by their guests. After an error, they remain usable.
    pub(super) fn new(kernels: &mut [Kernel], sockets: &Rc<SharedSockets>) -> Result<Saved, Error> {
        let saved = Saved::save(kernels, sockets);
        sandbox::await_inheritors();
        saved
    }

    fn save(kernels: &mut [Kernel], sockets: &Rc<SharedSockets>) -> Result<Saved, Error> {
        if kernels.iter().flat_map(|kernel| kernel.processes.values()).any(|process| process.is_entangled) {
            return unsupported("a process between `vfork` and `execve`");
        }
        // Cached machines keep descriptors open.
        let (_, most) = getrlimit(Resource::RLIMIT_NOFILE)?;
        setrlimit(Resource::RLIMIT_NOFILE, most, most)?;
        kernels.iter_mut().try_for_each(Kernel::hide_host_process)?;

        // A connection between two machines is one object, so they need the same copier.
        let mut copier = Copier::default();
        let models: Vec<Models> = kernels.iter().map(|kernel| kernel.save_models(&mut copier)).collect();
        let sockets = sockets.duplicate(&mut copier);
        copier.obstacle.map_or(Ok(()), unsupported)?;
        let trees = Tree::save_all(kernels)?;
        let save = |(kernel, models)| SavedMachine::new(kernel, models, &trees);
        let machines = kernels.iter_mut().zip(models).map(save).collect::<Result<Vec<_>, _>>()?;
        OpenFiles::check_disjoint(machines.iter().map(|machine| &machine.files))?;
        for kernel in kernels.iter_mut().filter(|kernel| kernel.exposure == Exposure::Unsaved) {
            kernel.exposure = Exposure::Unnoticed;
        }

        // The durability model holds the content of the disk once more.
        let modelled = trees.iter().filter(|tree| kernels.iter().any(|kernel| kernel.data.covers(tree.device)));
        let mut bytes: u64 = trees.iter().chain(modelled).map(Tree::bytes).sum();
        for SavedMachine { processes, files, .. } in &machines {
            bytes += files.bytes() + processes.iter().map(|process| process.bytes).sum::<u64>();
        }
        let store = kernels.iter().find_map(|kernel| kernel.root.shared.as_ref());
        let store = store.map(|store| (Rc::clone(store), store.borrow().clone()));
        Ok(Saved { machines, trees, sockets, store, bytes })
    }

    pub(super) fn machine_count(&self) -> usize {
        self.machines.len()
    }

    /// Restores the machines that it was taken of. Returns the sockets that they share.
    pub(super) fn restore(&self, kernels: &mut [Kernel]) -> Result<Rc<SharedSockets>, Error> {
        if !kernels.iter().map(|kernel| kernel.sandbox.id()).eq(self.machines.iter().map(|saved| saved.init)) {
            return Err(Error("the snapshot is of another machine".to_owned()));
        }
        self.machines.iter().flat_map(|saved| &saved.libraries).try_for_each(MarkedFile::check_unchanged)?;
        for (kernel, saved) in kernels.iter_mut().zip(&self.machines) {
            kernel.discard_processes();
            kernel.sandbox.enter(&saved.boot)?;
            kernel.hide_host_process()?;
            kernel.sandbox.reap_orphans();
        }
        self.trees.iter().try_for_each(Tree::restore)?;
        self.store.iter().for_each(|(store, saved)| drop(store.replace(saved.clone())));
        let mut copier = Copier::default();
        for (kernel, saved) in kernels.iter_mut().zip(&self.machines) {
            saved.restore(kernel, &mut copier)?;
        }
        self.trees.iter().try_for_each(Tree::restrict)?;
        sandbox::await_inheritors();
        Ok(self.sockets.duplicate(&mut copier))
    }
}

impl Restorable for Kernel {
    fn save(&mut self) -> Result<Snapshot, Error> {
        let saved = Saved::new(slice::from_mut(self), &Rc::default())?;
        Ok(Snapshot { bytes: saved.bytes, state: Box::new(saved) })
    }

    fn restore(&mut self, snapshot: &Snapshot) -> Result<(), Error> {
        let saved = snapshot.state.downcast_ref::<Saved>().expect("only `save` creates snapshots");
        saved.restore(slice::from_mut(self)).map(drop)
    }
}
