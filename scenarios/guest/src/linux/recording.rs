//! A machine that records its calls, and so can repeat or skip them.
//!
//! A machine is a deterministic function of its calls. While a run makes the recorded ones,
//! the recording answers, and no process runs. At the first difference, the machine restores the
//! last snapshot before it, and executes the calls in between.

mod pool;
mod request;

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::protocol::internal::{DiskCounts, PowerLoss, Preemption};
use shaketable_sim::rng::Stream;
use shaketable_sim::time::{Instant, Ppm, Span};

use self::pool::Reservation;
use self::request::{Request, Response, Rng};
use crate::linux::kernel::Kernel;
use crate::linux::state::exposure::Exposure;
use crate::{Command, Config, Error, Job, Machine, Output, Packet, Process, Restorable, Snapshot, cache};

/// A recording ends at this many bytes of requests, or of responses.
const MAX_BYTES: u64 = 64 << 20;

/// A run that has to repeat this many calls takes a snapshot after them.
const LONG_REPEAT: usize = 1_000;

const MAX_SNAPSHOTS: usize = 3;

struct Step {
    request: Request,
    /// `None` if no other run will use it.
    response: Option<Response>,
    /// The turns that were postponed, because their threads would have spun forever.
    postponed: Vec<u64>,
}

struct Recording {
    config: Config,
    rng: Rng,
    steps: Vec<Step>,
    /// Each with the number of steps before it, in ascending order.
    snapshots: Vec<(usize, Snapshot, Reservation)>,
    /// Whether a restore has failed or a guest could notice one, so that further snapshots would be
    /// wasted.
    avoids_snapshots: bool,
    kernel: Option<Kernel>,
}

/// The use of a recording by one run.
struct Player {
    recording: Recording,
    /// The number of calls so far.
    position: usize,
    /// Whether the kernel has executed all of them.
    is_live: bool,
    /// Whether the recording goes to the cache afterwards.
    is_cached: bool,
    request_bytes: u64,
    response_bytes: u64,
    /// The error of a call that cannot return one.
    failure: Option<Error>,
}

impl Recording {
    /// Brings the kernel to the end of the steps. Returns how many it has executed.
    fn catch_up(&mut self) -> Result<usize, Error> {
        if let (Some((position, snapshot, _)), Some(kernel)) = (self.snapshots.last(), &mut self.kernel) {
            let restored = cache::time_restore(|| kernel.restore(snapshot));
            match restored.and_then(|()| repeat(kernel, &self.steps[*position..])) {
                Ok(count) => {
                    cache::count_restore();
                    return Ok(count);
                }
                Err(cause) => cache::note(&cause.0),
            }
            self.abandon_snapshots();
        }
        self.kernel = None;
        self.snapshots.clear();
        repeat(self.kernel.insert(Kernel::new(self.config.clone(), (*self.rng.0).clone(), &mut None)?), &self.steps)
    }

    fn abandon_snapshots(&mut self) {
        self.avoids_snapshots = true;
        self.kernel = None;
        self.snapshots.clear();
    }

    fn take_snapshot(&mut self) {
        let is_new = self.snapshots.last().is_none_or(|(position, ..)| *position < self.steps.len());
        let Some(kernel) = self.kernel.as_mut().filter(|_| is_new && !self.avoids_snapshots) else { return };
        if self.snapshots.len() == MAX_SNAPSHOTS {
            self.snapshots.remove(1); // The first one serves the most runs.
        }
        match kernel.save() {
            Ok(saved) => {
                self.snapshots.extend(pool::reserve(saved.bytes()).map(|room| (self.steps.len(), saved, room)))
            }
            Err(cause) => cache::note(&cause.0),
        }
    }

    fn truncate(&mut self, len: usize) {
        self.steps.truncate(len);
        self.snapshots.retain(|(position, ..)| *position <= len);
    }
}

/// Executes recorded steps, and checks their outputs. Returns their number.
fn repeat(kernel: &mut Kernel, steps: &[Step]) -> Result<usize, Error> {
    for step in steps {
        kernel.processor.turns.postponed.clone_from(&step.postponed);
        if let (Response::Outputs(new), Some(Response::Outputs(old))) = (step.request.apply(kernel)?, &step.response)
            && new != *old
        {
            return Err(Error(
                "a machine did not repeat its earlier run; a file of the host may have changed".to_owned(),
            ));
        }
    }
    Ok(steps.len())
}

impl Player {
    fn kernel(&mut self) -> Result<&mut Kernel, Error> {
        if !std::mem::replace(&mut self.is_live, true) {
            self.recording.truncate(self.position);
            match self.recording.catch_up() {
                Ok(LONG_REPEAT..) if self.is_cached => self.recording.take_snapshot(),
                Ok(_) => {}
                Err(error) => (self.failure, self.is_cached) = (Some(error), false),
            }
        }
        self.failure.clone().map_or(Ok(()), Err)?;
        Ok(self.recording.kernel.as_mut().expect("it has caught up"))
    }

    fn call(&mut self, request: Request) -> Result<Response, Error> {
        self.request_bytes += request.bytes();
        let recorded = self.recording.steps.get(self.position).filter(|step| step.request == request);
        let response = match recorded.and_then(|step| step.response.clone()) {
            Some(response) => response,
            None => self.execute(request).inspect_err(|_| self.is_cached = false)?,
        };
        self.position += 1;
        self.response_bytes += response.bytes();
        Ok(response)
    }

    fn execute(&mut self, request: Request) -> Result<Response, Error> {
        self.kernel()?;
        let is_recorded = self.recording.steps.len() == self.position && self.request_bytes < MAX_BYTES;
        let is_kept = is_recorded && self.is_cached && self.response_bytes < MAX_BYTES;
        if is_kept && matches!(request, Request::Reseed(_)) {
            self.recording.take_snapshot();
        }
        let mut postponed = Vec::new();
        let response = loop {
            let kernel = self.kernel()?;
            kernel.processor.turns.postponed.clone_from(&postponed);
            match (request.apply(kernel), kernel.processor.turns.stuck.take(), kernel.exposure) {
                (_, _, Exposure::Noticed(state)) if is_recorded => {
                    cache::note(&format!("snapshots do not cover {state}"));
                    self.recording.abandon_snapshots();
                }
                // How far the thread has got depends on real time, so the machine must go back.
                (Err(_), Some(turn), _) if is_recorded => postponed.push(turn),
                (result, ..) => break result.inspect_err(|_| self.request_bytes = MAX_BYTES)?,
            }
            self.is_live = false;
        };
        if is_recorded {
            self.recording.steps.push(Step { request, response: is_kept.then(|| response.clone()), postponed });
        }
        Ok(response)
    }
}

/// The option is `None` only during the drop.
pub(crate) struct Recorded(RefCell<Option<Player>>);

impl Recorded {
    /// The machine must not mount shared volumes.
    pub(crate) fn new(config: Config, rng: Stream) -> Result<Recorded, Error> {
        let (rng, is_cached) = (Rng::from(rng), cache::is_enabled() && !config.observe.needs_results());
        let found = is_cached.then(|| pool::take(&config, &rng)).flatten();
        // Its answers may come from a restored run, even if this one never needs a restore.
        if found.as_ref().is_some_and(|recording| !recording.snapshots.is_empty()) {
            cache::count_use();
        }
        let (steps, snapshots, position, request_bytes, response_bytes) = Default::default();
        let recording =
            found.unwrap_or(Recording { config, rng, steps, snapshots, avoids_snapshots: false, kernel: None });
        let mut player =
            Player { recording, position, is_live: false, is_cached, request_bytes, response_bytes, failure: None };
        if player.recording.steps.is_empty() {
            player.kernel()?;
        }
        Ok(Recorded(RefCell::new(Some(player))))
    }

    fn with<T>(&self, action: impl FnOnce(&mut Player) -> T) -> T {
        action(self.0.borrow_mut().as_mut().expect("it has not been dropped"))
    }

    fn call(&self, request: Request) -> Result<Response, Error> {
        self.with(|player| player.call(request))
    }

    /// Makes a call without a result. A failure to catch up also fails the next call that has one.
    fn send(&self, request: Request) {
        let _ = self.call(request);
    }
}

impl Drop for Recorded {
    fn drop(&mut self) {
        match self.0.take() {
            Some(player) if player.is_cached && !std::thread::panicking() => pool::put(player.recording),
            _ => {}
        }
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
        self.with(|player| player.kernel()?.export(to))
    }

    fn host_path(&self, path: &Path) -> PathBuf {
        self.with(|player| player.kernel().map(|kernel| kernel.host_path(path)).unwrap_or_default())
    }

    fn executables(&self, directory: &str) -> Vec<String> {
        query!(self, Request::Executables(directory.into()), Names).unwrap_or_default()
    }

    fn is_server(&self) -> bool {
        query!(self, Request::IsServer, Flag).unwrap_or_default()
    }

    fn detach(&mut self) -> Result<Vec<Process>, Error> {
        self.with(|player| {
            player.is_cached = false;
            player.kernel()?.detach()
        })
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

    fn signal(&mut self, signal: i32) -> Result<(), Error> {
        self.call(Request::Signal(signal)).map(drop)
    }

    fn terminate(&mut self) -> Result<(), Error> {
        self.signal(nix::libc::SIGTERM)
    }

    fn set_time(&mut self, monotonic: Instant, since_unix_epoch: Span) {
        self.send(Request::SetTime(monotonic, since_unix_epoch));
    }

    fn receive(&mut self, packet: Packet) {
        self.send(Request::Receive(packet.into()));
    }

    fn write_stdin(&mut self, bytes: &[u8]) {
        self.send(Request::WriteStdin(bytes.into()));
    }

    fn run(&mut self) -> Result<Vec<Output>, Error> {
        query!(self, Request::Run, Outputs)
    }

    fn next_wakeup(&self) -> Option<Instant> {
        // After a failure, the next run must come at once and report it.
        query!(self, Request::NextWakeup, Wakeup).unwrap_or(Some(Instant::ZERO))
    }
}
