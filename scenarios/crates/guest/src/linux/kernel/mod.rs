//! The state of a machine.

pub(in crate::linux) mod init;
mod jobs;
mod lifecycle;
pub(super) mod procfs;
pub(super) mod signals;

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use shaketable_sim::base::rng::Stream;

use crate::linux::breakpoints::Breakpoints;
use crate::linux::data_directory::DataDirectory;
use crate::linux::sandbox::Sandbox;
use crate::linux::sandbox::root::{Root, SharedDisk};
use crate::linux::state::console::{Console, RunningJob};
use crate::linux::state::descriptors::Descriptors;
use crate::linux::state::exposure::Exposure;
use crate::linux::state::files::Files;
use crate::linux::state::ipc::Ipc;
use crate::linux::state::processor::Processor;
use crate::linux::state::procfs::Procfs;
use crate::linux::state::refusals::Refusals;
use crate::linux::state::ring::Rings;
use crate::linux::state::sockets::Sockets;
use crate::linux::state::task::{Process, Thread};
use crate::linux::state::timers::SignalTimers;
use crate::model::abi::Nanos;
use crate::model::clock::{Clock, Time};
use crate::model::device::sink::Records;
use crate::model::epoll::exclusive::Exclusive;
use crate::model::file::File;
use crate::model::network::Network;
use crate::model::scheduler::{Scheduler, Tid};
use crate::{Config, Error, Job, Output};

/// The process id of `init`.
pub(super) const INIT: Tid = 1;

/// The id that guests see for a parent or a sender outside the machine.
pub(super) const NO_PROCESS: Tid = 0;

pub(crate) struct Kernel {
    pub(super) config: Config,
    pub(super) rng: Stream,
    pub(super) time: Time,
    /// The monotonic time outside. The machine's own may be ahead by a slice.
    pub(super) outside: Nanos,
    pub(super) scheduler: Scheduler,
    pub(super) network: Network,
    pub(super) threads: BTreeMap<Tid, Thread>,
    pub(super) processes: BTreeMap<Tid, Process>,
    /// The process that was spawned last.
    pub(super) main: Tid,
    /// The id that the host's kernel has for the guests' process 1.
    pub(super) real_init: Tid,
    pub(super) timers: Vec<Weak<File>>,
    pub(super) signal_timers: SignalTimers,
    /// The running thread, and the time up to which it has been charged.
    pub(super) turn: Option<(Tid, Nanos)>,
    pub(super) ipc: Ipc,
    pub(super) console: Console,
    pub(super) jobs: BTreeMap<Job, RunningJob>,
    pub(super) started_jobs: u64,
    pub(super) records: Rc<RefCell<Records>>,
    pub(super) output_bytes: u64,
    pub(super) outputs: Vec<Output>,
    /// Number of slices since all threads were last blocked.
    pub(super) busy_slices: u32,
    /// Whether the slice ends after the present system call.
    pub(super) ends_slice: bool,
    pub(super) sockets: Sockets,
    pub(super) descriptors: Descriptors,
    pub(super) exclusive: Exclusive,
    pub(super) rings: Rings,
    pub(super) refusals: Refusals,
    pub(super) files: Files,
    pub(super) procfs: Procfs,
    /// A cache, which depends only on the configuration.
    pub(super) proc_entries: OnceCell<procfs::tree::Entries>,
    pub(super) processor: Processor,
    pub(super) breakpoints: Breakpoints,
    pub(super) tracking: crate::Tracking,
    pub(super) data: DataDirectory,
    pub(super) exposure: Exposure,
    pub(super) root: Root,
    pub(super) sandbox: Sandbox,
}

pub(super) fn new_network(config: &Config, rng: &mut Stream) -> Network {
    Network::in_cluster(config.address, config.hosts.clone(), config.network.clone(), rng.next() as u32)
}

impl Kernel {
    pub(crate) fn new(config: Config, mut rng: Stream, shared: &mut Option<SharedDisk>) -> Result<Kernel, Error> {
        let (sandbox, mut root) = Root::create(&config, shared)?;
        Ok(Kernel {
            data: DataDirectory::new(&root, &config)?,
            ends_slice: false,
            exposure: Exposure::Unsaved,
            sandbox,
            time: Time::default(),
            outside: 0,
            scheduler: Scheduler::new(config.timer_slack.as_nanos()),
            network: new_network(&config, &mut rng),
            threads: BTreeMap::new(),
            processes: BTreeMap::new(),
            main: NO_PROCESS,
            real_init: INIT,
            timers: Vec::new(),
            signal_timers: SignalTimers::default(),
            turn: None,
            ipc: Ipc::default(),
            console: Console::new().0,
            output_bytes: 0,
            outputs: Vec::new(),
            busy_slices: 0,
            jobs: BTreeMap::new(),
            started_jobs: 0,
            records: Records::new(config.limits.output),
            sockets: Sockets::default(),
            descriptors: Descriptors::default(),
            files: Files::new(&mut root),
            root,
            exclusive: Exclusive::default(),
            rings: Rings::default(),
            refusals: Refusals::default(),
            procfs: Procfs::default(),
            proc_entries: OnceCell::new(),
            processor: Processor::default(),
            breakpoints: Breakpoints::default(),
            tracking: crate::Tracking::default(),
            config,
            rng,
        })
    }

    pub(super) fn thread(&mut self, tid: Tid) -> &mut Thread {
        self.threads.get_mut(&tid).expect("a thread that has ended is not referred to")
    }

    pub(super) fn process(&mut self, pid: Tid) -> &mut Process {
        self.processes.get_mut(&pid).expect("a process that has ended is not referred to")
    }

    /// Returns the threads of a process, the first thread first.
    pub(super) fn threads_of(&self, pid: Tid) -> Vec<Tid> {
        let others = self.threads.iter().filter(|(tid, thread)| thread.process == pid && **tid != pid);
        std::iter::once(pid).chain(others.map(|(tid, _)| *tid)).collect()
    }

    /// Returns a thread and its process.
    pub(super) fn task(&mut self, tid: Tid) -> (&mut Thread, &mut Process) {
        let thread = self.threads.get_mut(&tid).expect("a thread that has ended is not referred to");
        let process = self.processes.get_mut(&thread.process).expect("a thread has a process");
        (thread, process)
    }

    pub(super) fn uptime(&self) -> Nanos {
        self.time.read(Clock::Monotonic)
    }

    /// Rebuilds the data directory from the model. Guests keep seeing the same inode numbers.
    pub(super) fn restore_data(&mut self) -> Result<(), Error> {
        let inodes = self.data.restore()?;
        self.revert_lost_attributes();
        self.files.restore(self.data.device, &inodes);
        Ok(())
    }

    /// Returns the source of a process's random bytes.
    pub(super) fn entropy_source(&mut self, pid: Tid) -> &mut Stream {
        self.processes.get_mut(&pid).and_then(|process| process.entropy.as_mut()).unwrap_or(&mut self.rng)
    }

    pub(super) fn entropy(&mut self, pid: Tid, len: usize) -> Vec<u8> {
        let source = self.entropy_source(pid);
        std::iter::repeat_with(|| source.next().to_le_bytes()).flatten().take(len).collect()
    }
}
