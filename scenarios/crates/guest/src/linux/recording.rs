//! Machines that record their calls, and so can repeat or skip them.
//!
//! A machine is a deterministic function of its calls. While a run makes the recorded ones,
//! the recording answers, and no process runs. At the first difference, the machine restores the
//! last snapshot before it, and executes the calls in between. Machines that share volumes or
//! sockets affect each other without calls, so they have one recording.

mod backoff;
mod cluster;
mod machine;
mod pool;
mod request;

use std::collections::BTreeMap;

use self::backoff::Backoff;
use self::cluster::Cluster;
pub(crate) use self::machine::{Recorded, SharedRecording};
use self::pool::Reservation;
use self::request::{Request, Response};
use super::snapshot::Saved;
use super::state::processor::FoundLoop;
use crate::{Error, cache};

/// A recording ends at this many bytes of requests, or of responses, for each machine.
const MAX_BYTES: u64 = 64 << 20;

/// A run that has to repeat this many calls takes a snapshot after them.
const LONG_REPEAT: usize = 1_000;

const MAX_SNAPSHOTS: usize = 3;

/// The numbers of calls before a refused snapshot at which earlier ones are tried. Some obstacles
/// pass, such as a `vfork`. A later snapshot would serve only one seed.
const EARLY_ATTEMPTS: [usize; 3] = [512, 128, 32];

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum EarlyAttempts {
    #[default]
    Unneeded,
    Due,
    Made,
}

struct Step {
    machine: usize,
    request: Request,
    /// `None` if no other run will use it.
    response: Option<Response>,
    /// The endless loops that threads have entered in this step.
    loops: Vec<FoundLoop>,
}

#[derive(Default)]
struct Recording {
    /// The first one creates a machine.
    steps: Vec<Step>,
    /// Each with the number of steps before it, in ascending order.
    snapshots: Vec<(usize, Saved, Reservation)>,
    /// Whether all snapshots are guesses at the end of a start-up. They serve until a run has one.
    is_provisional: bool,
    /// A snapshot is lost if its restore fails, or if a guest could notice it.
    backoff: Backoff,
    early_attempts: EarlyAttempts,
    /// The number of steps before a suite's first request, which include its builds and imports.
    prepared_at: Option<usize>,
    cluster: Cluster,
}

/// The use of a recording by one run.
struct Player {
    recording: Recording,
    /// The number of calls so far.
    position: usize,
    /// The number of machines so far.
    machines: usize,
    /// The machines that have been dropped since the last call. Unless another call follows, that
    /// makes no difference.
    dropped: Vec<usize>,
    /// Whether the cluster has executed all calls.
    is_live: bool,
    /// Whether the recording goes to the cache afterwards.
    is_cached: bool,
    /// Whether a call is missing from the recording, so that no later one can be added.
    has_ended: bool,
    request_bytes: u64,
    response_bytes: u64,
    /// The error of a call that cannot return one.
    failure: Option<Error>,
    /// The number of calls that the last restore has skipped.
    restored_at: usize,
    /// For each machine, whether a snapshot has skipped everything before its last branch.
    branch_starts: BTreeMap<usize, bool>,
}

impl Recording {
    /// Brings the cluster to the end of the steps. Returns how many it has executed.
    fn catch_up(&mut self) -> Result<usize, Error> {
        if let Some((position, snapshot, _)) = self.snapshots.last() {
            let restored = cache::time_restore(|| self.cluster.restore(snapshot));
            match restored.and_then(|()| repeat(&mut self.cluster, &self.steps[*position..])) {
                Ok(count) => {
                    cache::count_restore();
                    return Ok(count);
                }
                // The cause may precede the end of the start-up, and so not affect its snapshot.
                Err(_) if self.is_provisional => {}
                Err(cause) => {
                    self.cluster.note(&cause.0);
                    self.backoff.on_loss();
                }
            }
        }
        self.discard_cluster();
        let (mut done, len) = (0, self.steps.len());
        if self.early_attempts == EarlyAttempts::Due && len >= LONG_REPEAT && self.backoff.allows_snapshots() {
            self.early_attempts = EarlyAttempts::Made;
            for position in EARLY_ATTEMPTS.map(|calls| len - calls) {
                done += repeat(&mut self.cluster, &self.steps[done..position])?;
                self.take_snapshot(position);
                // The latest one saves the most.
                self.snapshots.drain(..self.snapshots.len().saturating_sub(1));
            }
        }
        Ok(done + repeat(&mut self.cluster, &self.steps[done..])?)
    }

    fn discard_cluster(&mut self) {
        self.cluster = Cluster::default();
        self.snapshots.clear();
    }

    /// Saves the cluster, which has executed this many steps.
    fn save(&mut self, position: usize) -> Result<(), Error> {
        if !self.backoff.allows_snapshots() || self.snapshots.last().is_some_and(|(last, ..)| *last == position) {
            return Ok(());
        } else if self.snapshots.len() == MAX_SNAPSHOTS {
            // The first one serves the most runs, and that of a prepared suite saves the most work.
            self.snapshots.remove(if self.prepared_at == Some(self.snapshots[1].0) { 2 } else { 1 });
        }
        let saved = self.cluster.save()?;
        self.snapshots.extend(pool::reserve(saved.bytes).map(|room| (position, saved, room)));
        Ok(())
    }

    /// Saves the cluster in place of its provisional snapshots, and reports an obstacle.
    fn take_snapshot(&mut self, position: usize) {
        match self.save(position) {
            Ok(()) => {
                if std::mem::take(&mut self.is_provisional) {
                    self.snapshots.drain(..self.snapshots.len().saturating_sub(1));
                }
            }
            Err(cause) if self.snapshots.is_empty() => {
                self.cluster.note(&cause.0);
                if self.early_attempts == EarlyAttempts::Unneeded {
                    self.early_attempts = EarlyAttempts::Due;
                }
            }
            Err(cause) if self.is_provisional || self.prepared_at == Some(position) => self.cluster.note(&cause.0),
            // The machine still has an earlier snapshot.
            Err(_) => {}
        }
    }

    fn truncate(&mut self, len: usize) {
        self.steps.truncate(len);
        self.snapshots.retain(|(position, ..)| *position <= len);
    }
}

/// Executes a call, and stops its threads in these loops.
fn apply(cluster: &mut Cluster, machine: usize, request: &Request, loops: &[FoundLoop]) -> Result<Response, Error> {
    if let Some(kernel) = cluster.kernels.get_mut(machine) {
        kernel.processor.loops.expect(loops);
    }
    cluster.apply(machine, request)
}

/// Executes recorded steps, and checks their outputs. Returns their number.
fn repeat(cluster: &mut Cluster, steps: &[Step]) -> Result<usize, Error> {
    for Step { machine, request, response, loops } in steps {
        if let (Response::Outputs(new), Some(Response::Outputs(old))) =
            (apply(cluster, *machine, request, loops)?, response)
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
    fn new(creation: &Request, is_observed: bool) -> Player {
        let is_cached = cache::is_enabled() && !is_observed;
        let recording = is_cached.then(|| pool::take(creation)).flatten().unwrap_or_default();
        // Its answers may come from a restored run, even if this one never needs a restore.
        if !recording.snapshots.is_empty() {
            cache::count_use();
        }
        Player {
            recording,
            position: 0,
            machines: 0,
            dropped: Vec::new(),
            is_live: false,
            is_cached,
            has_ended: false,
            request_bytes: 0,
            response_bytes: 0,
            failure: None,
            restored_at: 0,
            branch_starts: BTreeMap::new(),
        }
    }

    /// Creates a machine, and returns its index.
    fn create(&mut self, creation: Request) -> Result<usize, Error> {
        self.call(self.machines, creation)?;
        self.machines += 1;
        Ok(self.machines - 1)
    }

    fn mark_prepared(&mut self) {
        // Otherwise, the recorded run has passed this point.
        if self.is_live && self.is_cached && !self.has_ended {
            self.recording.prepared_at = Some(self.recording.steps.len());
            self.recording.take_snapshot(self.recording.steps.len());
        }
    }

    fn mark_booted(&mut self) {
        if self.is_live && self.is_cached && !self.has_ended {
            self.recording.is_provisional |= self.recording.snapshots.is_empty();
            // The first run reports an obstacle that lasts until the end of its start-up.
            let _ = self.recording.save(self.recording.steps.len());
        }
    }

    /// Ends the recording, and keeps it out of the cache.
    fn abandon(&mut self) {
        (self.is_cached, self.has_ended) = (false, true);
    }

    fn cluster(&mut self) -> Result<&mut Cluster, Error> {
        if !std::mem::replace(&mut self.is_live, true) {
            self.recording.truncate(self.position);
            match self.recording.catch_up() {
                Ok(repeated) => {
                    self.restored_at = self.recording.steps.len() - repeated;
                    if repeated >= LONG_REPEAT && self.is_cached {
                        self.recording.take_snapshot(self.recording.steps.len());
                    }
                }
                Err(error) => (self.failure, self.is_cached) = (Some(error), false),
            }
        }
        self.failure.clone().map_or(Ok(&mut self.recording.cluster), Err)
    }

    fn call(&mut self, machine: usize, request: Request) -> Result<Response, Error> {
        for dropped in std::mem::take(&mut self.dropped) {
            self.call(dropped, Request::Drop)?;
        }
        self.request_bytes += request.bytes();
        let recorded = self.recording.steps.get(self.position);
        let recorded = recorded.filter(|step| step.machine == machine && step.request == request);
        let response = match recorded.and_then(|step| step.response.clone()) {
            Some(response) => response,
            None => self.execute(machine, request).inspect_err(|_| self.abandon())?,
        };
        self.position += 1;
        self.response_bytes += response.bytes();
        Ok(response)
    }

    fn execute(&mut self, machine: usize, request: Request) -> Result<Response, Error> {
        self.cluster()?;
        if matches!(request, Request::Branch(_)) && self.is_cached {
            let executed = self.recording.steps.get(self.restored_at..).unwrap_or_default();
            self.branch_starts.insert(machine, executed.iter().all(|step| step.request.is_reseed()));
        }
        let capacity = MAX_BYTES * self.machines.max(1) as u64;
        self.has_ended |= self.request_bytes >= capacity;
        let is_kept = !self.has_ended && self.is_cached && self.response_bytes < capacity;
        // All machines are reseeded in a row, and need only one snapshot.
        if is_kept && request.is_reseed() && !self.recording.steps.last().is_some_and(|last| last.request.is_reseed()) {
            self.recording.take_snapshot(self.recording.steps.len());
        }
        let mut loops = Vec::new();
        let response = loop {
            let cluster = self.cluster()?;
            let result = apply(cluster, machine, &request, &loops);
            let found = cluster.kernels.get_mut(machine).and_then(|kernel| kernel.processor.loops.found.take());
            match (cluster.exposed_state(machine), found) {
                _ if self.has_ended => break result?,
                (Some(state), _) => {
                    self.recording.cluster.note(&format!("snapshots do not cover {state}"));
                    self.recording.backoff.on_loss();
                    self.recording.discard_cluster();
                }
                // How far the thread has got depends on real time, so the machine must go back.
                (None, Some(found)) => loops.push(found),
                (None, None) => break result?,
            }
            self.is_live = false;
        };
        if !self.has_ended {
            self.recording.steps.push(Step { machine, request, response: is_kept.then(|| response.clone()), loops });
        }
        Ok(response)
    }
}

impl Drop for Player {
    fn drop(&mut self) {
        self.branch_starts.values().copied().for_each(cache::count_branch);
        self.recording.backoff.on_end(self.restored_at > 0);
        if self.is_cached && !std::thread::panicking() {
            pool::put(std::mem::take(&mut self.recording));
        }
    }
}
