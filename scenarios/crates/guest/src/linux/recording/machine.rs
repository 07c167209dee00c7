//! A [`Machine`] whose calls go to a recording.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::hosted::Preemption;
use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::node::hosted::{DiskCounts, PowerLoss};

use super::Player;
use super::request::{Request, Response};
use crate::linux::kernel::Kernel;
use crate::network::Addressing;
use crate::{Attached, Command, Config, Error, Job, Machine, Output, Packet, Process, Tracking, Waits, WindowSize};

/// The recording of the machines of a run that share volumes or sockets.
#[derive(Default)]
pub(crate) struct SharedRecording(RefCell<Option<Rc<RefCell<Player>>>>);

pub(crate) struct Recorded {
    player: Rc<RefCell<Player>>,
    /// Its index in the recording's cluster.
    index: usize,
    is_shared: bool,
}

impl Recorded {
    pub(crate) fn new(config: Config, rng: Stream, shared: &SharedRecording) -> Result<Recorded, Error> {
        let (is_shared, is_observed) = (config.is_shared(), config.observe.needs_results());
        let creation = Request::Create(Box::new(config), rng.into());
        let start = || Rc::new(RefCell::new(Player::new(&creation, is_observed)));
        let player = if is_shared { Rc::clone(shared.0.borrow_mut().get_or_insert_with(start)) } else { start() };
        let index = player.borrow_mut().create(creation)?;
        Ok(Recorded { player, index, is_shared })
    }

    fn with_kernel<T>(&self, action: impl FnOnce(&mut Kernel) -> T) -> Result<T, Error> {
        Ok(action(&mut self.player.borrow_mut().cluster()?.kernels[self.index]))
    }

    fn call(&self, request: Request) -> Result<Response, Error> {
        self.player.borrow_mut().call(self.index, request)
    }

    /// Makes a call without a result. A failure to catch up also fails the next call that has one.
    fn send(&self, request: Request) {
        let _ = self.call(request);
    }
}

impl Drop for Recorded {
    fn drop(&mut self) {
        self.player.borrow_mut().dropped.push(self.index);
    }
}

/// Makes a call, and unwraps the kind of response that it has.
macro_rules! query {
    ($machine:expr, $request:expr, $kind:ident) => {
        $machine.call($request).map(|response| match response {
            Response::$kind(value) => value,
            _ => unreachable!("each request has one kind of response"),
        })
    };
}

impl Machine for Recorded {
    fn write_file(&mut self, path: &str, content: &[u8]) -> Result<(), Error> {
        self.call(Request::WriteFile(path.into(), content.into())).map(drop)
    }

    fn mark_prepared(&mut self) {
        self.player.borrow_mut().mark_prepared();
    }

    fn mark_booted(&mut self) {
        self.player.borrow_mut().mark_booted();
    }

    fn persist(&mut self) -> Result<(), Error> {
        self.call(Request::Persist).map(drop)
    }

    fn sync(&mut self) -> Result<(), Error> {
        self.call(Request::Sync).map(drop)
    }

    fn set_disk_faults(&mut self, faults: &[DiskTrouble]) {
        self.send(Request::SetDiskFaults(faults.to_vec()));
    }

    fn set_preemption(&mut self, how: Option<&Preemption>) {
        self.send(Request::SetPreemption(how.cloned().map(Box::new)));
    }

    fn force_handoffs(&mut self, count: u32, stall: Span) {
        self.send(Request::ForceHandoffs(count, stall));
    }

    fn take_disk_counts(&mut self) -> DiskCounts {
        query!(self, Request::TakeDiskCounts, Counts).unwrap_or_default()
    }

    fn has_disk_error(&self) -> bool {
        query!(self, Request::HasDiskError, Flag).unwrap_or_default()
    }

    fn lose_power(&mut self, keep: DiskAfterCrash, now: Instant) -> Result<PowerLoss, Error> {
        query!(self, Request::LosePower(keep, now), Loss)
    }

    fn corrupt(&mut self, place: Ppm, misdirected: bool) -> Result<Option<String>, Error> {
        query!(self, Request::Corrupt(place, misdirected), Damage)
    }

    fn export(&self, to: &Path) -> Result<(), Error> {
        self.with_kernel(|kernel| kernel.export(to))?
    }

    fn host_path(&self, path: &Path) -> PathBuf {
        self.with_kernel(|kernel| kernel.host_path(path)).unwrap_or_default()
    }

    fn executables(&self, directory: &str) -> Vec<String> {
        query!(self, Request::Executables(directory.into()), Names).unwrap_or_default()
    }

    fn has_unflushed_records(&self) -> bool {
        query!(self, Request::HasUnflushedRecords, Flag).unwrap_or_default()
    }

    fn is_server(&self) -> bool {
        query!(self, Request::IsServer, Flag).unwrap_or_default()
    }

    fn listeners(&self) -> Result<Vec<std::net::SocketAddr>, Error> {
        self.with_kernel(|kernel| kernel.listeners())?
    }

    fn detach(&mut self) -> Result<Vec<Process>, Error> {
        self.player.borrow_mut().is_cached = false;
        self.with_kernel(Kernel::detach)?
    }

    fn waits(&self) -> Result<Waits, Error> {
        self.with_kernel(|kernel| kernel.waits())?
    }

    fn attach(&mut self, command: &Command, terminal: Option<WindowSize>) -> Result<Attached, Error> {
        // The recording lacks this job, so it must never roll the machine back.
        self.player.borrow_mut().abandon();
        self.with_kernel(|kernel| kernel.attach(command, terminal))?
    }

    fn attend(&mut self, attached: &Attached) -> Result<bool, Error> {
        self.with_kernel(|kernel| kernel.attend(attached))?
    }

    fn kill_all(&mut self) -> Result<(), Error> {
        self.call(Request::KillAll).map(drop)
    }

    fn reboot(&mut self, rng: Stream) -> Result<(), Error> {
        self.call(Request::Reboot(rng.into())).map(drop)
    }

    fn reseed(&mut self, rng: Stream) {
        self.send(Request::Reseed(rng.into()));
    }

    fn branch(&mut self, rng: Stream) {
        self.send(Request::Branch(rng.into()));
    }

    fn set_tracking(&mut self, tracking: Tracking) {
        self.send(Request::SetTracking(tracking));
    }

    fn spawn(&mut self, command: &Command) -> Result<(), Error> {
        self.call(Request::Spawn(command.clone().into())).map(drop)
    }

    fn spawn_job(&mut self, command: &Command) -> Result<Job, Error> {
        query!(self, Request::SpawnJob(command.clone().into(), None), Job)
    }

    fn spawn_seeded_job(&mut self, command: &Command, entropy: Stream) -> Result<Job, Error> {
        query!(self, Request::SpawnJob(command.clone().into(), Some(entropy.into())), Job)
    }

    fn kill_job(&mut self, job: Job) -> Result<(), Error> {
        self.call(Request::KillJob(job)).map(drop)
    }

    fn kill_child(&mut self, seed: u64) -> Result<Option<String>, Error> {
        query!(self, Request::KillChild(seed), Damage)
    }

    fn set_addressing(&mut self, addressing: &Addressing) {
        self.send(Request::SetAddressing(addressing.clone().into()));
    }

    fn signal(&mut self, signal: i32) -> Result<(), Error> {
        self.call(Request::Signal(signal)).map(drop)
    }

    fn set_time(&mut self, monotonic: Instant, since_unix_epoch: Span) {
        self.send(Request::SetTime(monotonic, since_unix_epoch));
    }

    fn receive(&mut self, packet: Packet) {
        self.send(Request::Receive(packet.into()));
    }

    fn has_neighbors(&self) -> bool {
        self.is_shared && query!(self, Request::HasNeighbors, Flag).unwrap_or_default()
    }

    fn local_servers(&self) -> Vec<usize> {
        if self.is_shared { query!(self, Request::LocalServers, Machines).unwrap_or_default() } else { Vec::new() }
    }

    fn poll_neighbors(&mut self) -> Result<bool, Error> {
        if self.is_shared { query!(self, Request::PollNeighbors, Flag) } else { Ok(false) }
    }

    fn leave_neighbors(&mut self) -> Result<(), Error> {
        if self.is_shared { self.call(Request::LeaveNeighbors).map(drop) } else { Ok(()) }
    }

    fn write_stdin(&mut self, bytes: &[u8]) {
        self.send(Request::WriteStdin(bytes.into()));
    }

    fn run(&mut self) -> Result<Vec<Output>, Error> {
        query!(self, Request::Run, Outputs)
    }

    fn run_network(&mut self) -> Result<(Vec<Packet>, Option<Instant>), Error> {
        query!(self, Request::RunNetwork, Network)
    }

    fn next_wakeup(&self) -> Option<Instant> {
        // After a failure, the next run must come at once and report it.
        query!(self, Request::NextWakeup, Wakeup).unwrap_or(Some(Instant::ZERO))
    }
}
