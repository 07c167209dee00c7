//! The state of a machine.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};

use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::protocol::internal::{DiskCounts, PowerLoss, Preemption};
use shaketable_sim::rng::{Seed, Stream};
use shaketable_sim::time::{Instant, Ppm, Span};

use super::breakpoints::Breakpoints;
use super::calls::descriptors::Descriptors;
use super::calls::files::Files;
use super::calls::socket::Sockets;
use super::calls::system::ipc::Ipc;
use super::calls::time::timers::SignalTimers;
use super::console::Console;
use super::data_directory::DataDirectory;
use super::jobs::RunningJob;
use super::procfs::Procfs;
use super::root::{Root, SharedDisk};
use super::sandbox::Sandbox;
use super::snapshot::Exposure;
use super::spin::Processor;
pub(super) use super::task::{Process, Thread};
use crate::model::abi::Nanos;
use crate::model::clock::{Clock, Time};
use crate::model::device::sink::Records;
use crate::model::epoll::exclusive::Exclusive;
use crate::model::file::{File, Kind};
use crate::model::network::Network;
use crate::model::scheduler::{Scheduler, Tid};
use crate::{Command, Config, DATA, Error, Job, Machine, Output, Packet};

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
    pub(super) files: Files,
    pub(super) procfs: Procfs,
    pub(super) processor: Processor,
    pub(super) breakpoints: Breakpoints,
    pub(super) data: DataDirectory,
    pub(super) exposure: Exposure,
    pub(super) root: Root,
    pub(super) sandbox: Sandbox,
}

fn new_network(config: &Config, rng: &mut Stream) -> Network {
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
            procfs: Procfs::default(),
            processor: Processor::default(),
            breakpoints: Breakpoints::default(),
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

    pub(super) fn uptime(&self) -> Nanos {
        self.time.read(Clock::Monotonic)
    }

    /// Rebuilds the data directory from the model. Guests keep seeing the same inode numbers.
    fn restore_data(&mut self) -> Result<(), Error> {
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

impl Machine for Kernel {
    fn write_file(&mut self, path: &str, content: &[u8]) -> Result<(), Error> {
        let written = self.sandbox.write(&format!("{DATA}/{path}"), content);
        written.map_err(|error| Error(format!("cannot write {DATA}/{path}: {error}")))
    }

    fn persist(&mut self) -> Result<(), Error> {
        Ok(self.data.persist()?)
    }

    fn sync(&mut self) -> Result<(), Error> {
        self.data.scan_mapped(None)?;
        let until = self.data.disk.sequence();
        self.data.disk.sync(&crate::model::disk::Target::ALL, until);
        Ok(())
    }

    fn set_disk_faults(&mut self, faults: &[DiskTrouble]) {
        self.data.faults = faults.to_vec();
    }

    fn set_preemption(&mut self, how: Option<&Preemption>) {
        self.change_preemption(how);
    }

    fn take_disk_counts(&mut self) -> DiskCounts {
        std::mem::take(&mut self.data.counts)
    }

    fn has_disk_error(&self) -> bool {
        self.data.has_failed
    }

    fn lose_power(&mut self, keep: DiskAfterCrash, now: Instant) -> Result<PowerLoss, Error> {
        self.kill_all()?;
        self.data.scan_mapped(None)?;
        self.data.advance(self.time.now.max(now.as_nanos()))?;
        // Nothing but the fault decides, so that a saved case loses the same operations.
        let mut rng = Seed(self.config.address.to_bits().into()).stream(format_args!("{keep:?}"));
        let loss = self.drop_unsynced(keep, &mut rng)?;
        if loss.count > 0 {
            self.restore_data()?;
        }
        Ok(loss)
    }

    fn corrupt(&mut self, place: Ppm, misdirected: bool) -> Result<Option<String>, Error> {
        self.data.persist()?;
        let damage = self.damage_sector(place, misdirected)?;
        self.restore_data().map(|()| damage)
    }

    fn export(&self, to: &Path) -> Result<(), Error> {
        self.data.export(to).map_err(|error| Error(format!("cannot write {}: {error}", to.display())))
    }

    fn host_path(&self, path: &Path) -> PathBuf {
        self.sandbox.host_path(path)
    }

    fn executables(&self, directory: &str) -> Vec<String> {
        self.sandbox.executables(Path::new(directory))
    }

    fn is_server(&self) -> bool {
        self.network.is_server()
    }

    fn detach(&mut self) -> Result<Vec<crate::Process>, Error> {
        self.detach_all()
    }

    fn kill_all(&mut self) -> Result<(), Error> {
        self.main = NO_PROCESS;
        while let Some((&pid, _)) = self.processes.last_key_value() {
            self.kill_process(pid)?;
        }
        Ok(())
    }

    fn reboot(&mut self, rng: Stream) -> Result<(), Error> {
        self.kill_all()?;
        self.close_shared_sockets()?;
        let shared = self.sockets.shared.take();
        self.rng = rng;
        self.network = new_network(&self.config, &mut self.rng);
        self.time.reboot();
        (self.output_bytes, self.data.has_failed) = (0, false);
        self.hide_host_process()?;
        (self.sockets, self.procfs, self.ipc) = Default::default();
        shared.iter().for_each(|shared| self.share_sockets(shared));
        self.outputs.clear();
        self.sandbox.reboot();
        self.root.empty_temporary_directories()
    }

    fn reseed(&mut self, rng: Stream) {
        self.data.disk.end_startup();
        self.rng = rng;
    }

    fn spawn(&mut self, command: &Command) -> Result<(), Error> {
        let options = self.config.container.process.clone();
        if options.is_init {
            self.kill_process(INIT)?;
            // Each start of a container has new PID and IPC namespaces.
            if self.processes.is_empty() {
                self.hide_host_process()?;
                self.ipc = Ipc::default();
                self.sandbox.reboot();
            }
        }
        (self.main, self.console) = self.start_program(command, None, &options)?;
        Ok(())
    }

    fn spawn_job(&mut self, command: &Command) -> Result<Job, Error> {
        self.start_job(command, None)
    }

    fn spawn_seeded_job(&mut self, command: &Command, entropy: Stream) -> Result<Job, Error> {
        self.start_job(command, Some(entropy))
    }

    fn kill_job(&mut self, job: Job) -> Result<(), Error> {
        self.disown(job);
        self.processes_of(job).into_iter().rev().try_for_each(|pid| self.kill_process(pid))
    }

    fn terminate(&mut self) -> Result<(), Error> {
        self.signal(nix::libc::SIGTERM)
    }

    fn signal(&mut self, signal: i32) -> Result<(), Error> {
        match signal {
            nix::libc::SIGKILL => self.kill_process(self.main),
            1..=super::signals::LAST_SIGNAL => self.raise(self.main, None, signal),
            _ => Err(Error(format!("there is no signal {signal}"))),
        }
    }

    fn set_time(&mut self, monotonic: Instant, since_unix_epoch: Span) {
        self.outside = monotonic.as_nanos();
        self.time.now = self.time.now.max(self.outside);
        self.set_wall_offset(since_unix_epoch.as_nanos().wrapping_sub(self.outside));
    }

    fn receive(&mut self, packet: Packet) {
        self.network.receive(packet, self.time.now);
    }

    fn has_neighbors(&self) -> bool {
        self.uses_shared_sockets()
    }

    fn local_servers(&self) -> Vec<usize> {
        self.servers_of_shared_sockets()
    }

    fn poll_neighbors(&mut self) -> Result<bool, Error> {
        self.poll_shared_sockets()
    }

    fn leave_neighbors(&mut self) -> Result<(), Error> {
        self.close_shared_sockets()
    }

    fn write_stdin(&mut self, bytes: &[u8]) {
        let _ = self.console.stdin.write(bytes); // The program may have closed it.
    }

    fn run(&mut self) -> Result<Vec<Output>, Error> {
        self.run_slice()?;
        self.publish_processes();
        Ok(std::mem::take(&mut self.outputs))
    }

    fn next_wakeup(&self) -> Option<Instant> {
        let of_file = |file: &Weak<File>| match &file.upgrade()?.kind {
            Kind::Timer(timer) => timer.borrow().next,
            _ => None,
        };
        let left = self.timers.iter().filter_map(of_file).map(|deadline| self.time.until(deadline));
        let left = left.chain(self.signal_timers.next_expiry(self.time));
        let timers = left.map(|left| self.time.now.saturating_add(left)).chain(self.data.next_completion());
        let earliest = timers.chain(self.network.deadline()).chain(self.scheduler.next_wakeup(self.time)).min()?;
        Some(Instant::nanos(earliest.max(self.time.now)))
    }
}

impl Drop for Kernel {
    /// `init` cannot exit until the supervisor has reaped every other thread.
    fn drop(&mut self) {
        self.discard_processes();
        super::identity::forget(&self.root.devices);
    }
}
