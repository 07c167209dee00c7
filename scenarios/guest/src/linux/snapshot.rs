//! Saves and restores the whole state of a machine. See `docs/internals/snapshots.md`.
//!
//! - `process` freezes a copy of each process, and forks it again. `thread` recreates its threads.
//! - `descriptors` and `shared_memory` cover the state that a fork does not copy.
//! - `tree` covers the file systems, and `channel` passes reopened files to a process.
//! - `exposure` detects the later calls that a snapshot could affect.
//!
//! Each descriptor and mapping must be of a kind that is known to be restorable.

mod channel;
mod descriptors;
mod process;
mod shared_memory;
mod thread;
mod tree;

use std::fs::File;
use std::path::PathBuf;
use std::rc::Rc;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::Pid;

use self::descriptors::OpenFiles;
use self::process::FrozenProcess;
use self::shared_memory::SharedMemory;
use self::tree::Tree;
use crate::linux::data_directory::Mapped;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::boot::{Boot, ProcessGuard};
use crate::linux::state::exposure::Exposure;
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::memory::Memory;
use crate::model::disk::Id;
use crate::model::duplicate::{Copier, Duplicate};
use crate::{Error, Restorable, Snapshot};

/// Frozen processes get ids above the first of these that the host allows, far from all guests.
const FROZEN_IDS: [i32; 3] = [4_190_000, 63_000, 31_000];

/// Gives a kernel a copy of the saved models.
type Models = Box<dyn Fn(&mut Kernel)>;

struct Saved {
    /// Identifies the machine.
    init: Pid,
    models: Models,
    trees: Vec<Tree>,
    /// The mapped files of the disk, and whether each mapping is writable.
    mapped: Vec<(Id, PathBuf, bool)>,
    files: OpenFiles,
    memory: SharedMemory,
    last_pid: i32,
    clock_page: Vec<u64>,
    /// They must end before their namespace.
    processes: Vec<FrozenProcess>,
    boot: Rc<Boot>,
}

fn unsupported<T>(obstacle: &str) -> Result<T, Error> {
    Err(Error(format!("snapshots do not cover {obstacle}")))
}

impl Kernel {
    fn save_models(&self) -> Result<Models, Error> {
        macro_rules! copy {
            (deep [$($deep:ident),*] clone [$($plain:ident),*]) => {{
                let Kernel { config: _, root: _, sandbox: _, exposure: _, proc_entries: _, $($deep,)* $($plain,)* } = self;
                let mut copier = Copier::default();
                $(let $deep = $deep.duplicate(&mut copier);)*
                $(let $plain = Clone::clone($plain);)*
                copier.obstacle.map_or(Ok(()), unsupported)?;
                Ok(Box::new(move |kernel: &mut Kernel| {
                    let mut copier = Copier::default();
                    $(kernel.$deep = $deep.duplicate(&mut copier);)*
                    $(kernel.$plain = Clone::clone(&$plain);)*
                }))
            }};
        }
        copy! {
            deep [scheduler, network, threads, processes, timers, console, jobs, records, sockets, descriptors,
                exclusive, files, data]
            clone [rng, time, outside, main, real_init, signal_timers, turn, ipc, started_jobs, output_bytes,
                outputs, busy_slices, ends_slice, procfs, processor, breakpoints]
        }
    }

    /// Kills all processes without telling the models. Only a restore can follow.
    pub(super) fn discard_processes(&mut self) {
        for &pid in self.processes.keys() {
            let threads = self.threads_of(pid).into_iter().filter_map(|tid| Some(self.threads.get(&tid)?.tracee.tid));
            drop(ProcessGuard(threads.collect()));
        }
        self.processes.clear();
        self.threads.clear();
        self.data.mapped.clear();
    }

    fn restore_saved(&mut self, saved: &Saved) -> Result<(), Error> {
        self.discard_processes();
        self.sandbox.enter(&saved.boot)?;
        self.hide_host_process()?;
        self.sandbox.reap_orphans();
        saved.trees.iter().try_for_each(Tree::restore)?;
        let descriptions = saved.files.reopen()?;
        saved.memory.create_segments(&saved.boot)?;
        let ids = saved.boot.counter("ns_last_pid")?;
        let thaw = |process: &FrozenProcess| process.thaw(&ids, &descriptions);
        let thawed = saved.processes.iter().map(thaw).collect::<Result<Vec<_>, _>>()?;
        ids.set(saved.last_pid)?;
        self.root.clock.restore(&saved.clock_page);

        // The saved models name host processes that no longer exist, so nothing may fail here.
        (saved.models)(self);
        for (frozen, mut guard) in saved.processes.iter().zip(thawed) {
            self.process(self.shown_id(frozen.threads[0].id)).host = guard.0[0];
            for (saved, host) in frozen.threads.iter().zip(guard.0.drain(..)) {
                let thread = self.thread(self.shown_id(saved.id));
                thread.tracee.tid = host;
                thread.call.iter_mut().for_each(|call| call.memory = Memory(host));
            }
        }
        for thread in saved.processes.iter().flat_map(|process| &process.threads) {
            thread.release(&mut self.thread(self.shown_id(thread.id)).tracee)?;
        }
        for &(id, ref path, is_writable) in &saved.mapped {
            self.data.mapped.insert(id, Mapped { file: File::open(path)?, is_writable });
        }
        Ok(saved.trees.iter().try_for_each(Tree::restrict)?)
    }
}

impl Restorable for Kernel {
    fn save(&mut self) -> Result<Snapshot, Error> {
        if self.root.shared.is_some() {
            return unsupported("volumes that several machines share");
        } else if self.processes.values().any(|process| process.is_entangled) {
            return unsupported("a process between `vfork` and `execve`");
        }
        // Cached machines keep descriptors open.
        let (_, most) = getrlimit(Resource::RLIMIT_NOFILE)?;
        setrlimit(Resource::RLIMIT_NOFILE, most, most)?;
        self.hide_host_process()?;
        let (models, boot) = (self.save_models()?, self.sandbox.boot()?);
        let ids = boot.counter("ns_last_pid")?;
        let trees = Tree::save_all(self)?;
        let mut mapped = Vec::new();
        for (&id, Mapped { file, is_writable }) in &self.data.mapped {
            let key = file.metadata()?.key();
            let Some(path) = trees.iter().find_map(|tree| tree.find(key)) else {
                return unsupported("a mapping of a deleted file on the disk");
            };
            mapped.push((id, path, *is_writable));
        }
        let (mut files, mut memory) = (OpenFiles::default(), SharedMemory::new(self, &boot)?);
        let (last_pid, pids) = (ids.get()?, self.processes.keys().copied().collect::<Vec<_>>());
        if !FROZEN_IDS.into_iter().any(|first| last_pid < first / 2 && ids.set(first).is_ok()) {
            return unsupported("a machine that has used half of its process ids");
        }
        let freeze = |pid| FrozenProcess::new(self, pid, &mut files, &mut memory);
        let processes = pids.into_iter().map(freeze).collect::<Result<Vec<_>, _>>();
        ids.set(last_pid)?;
        let processes = processes?;
        memory.check_complete()?;
        files.check_mapped_locks()?;
        files.close_samples();
        if self.exposure == Exposure::Unsaved {
            self.exposure = Exposure::Unnoticed;
        }
        // The durability model holds the content of the disk once more.
        let sizes = trees
            .iter()
            .chain(trees.iter().filter(|tree| self.data.covers(tree.device)))
            .map(Tree::bytes)
            .chain(processes.iter().map(|process| process.bytes));
        let (bytes, init) = (sizes.sum::<u64>() + files.bytes(), self.sandbox.id());
        Ok(Snapshot {
            state: Box::new(Saved {
                init,
                models,
                trees,
                mapped,
                files,
                memory,
                last_pid,
                clock_page: self.root.clock.save(),
                processes,
                boot,
            }),
            bytes,
        })
    }

    fn restore(&mut self, snapshot: &Snapshot) -> Result<(), Error> {
        let saved = snapshot.state.downcast_ref::<Saved>().filter(|saved| saved.init == self.sandbox.id());
        self.restore_saved(saved.ok_or_else(|| Error("the snapshot is of another machine".to_owned()))?)
    }
}
