//! The calls of [`Machine`] and their results, as data.

use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::hosted::Preemption;
use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::node::hosted::{DiskCounts, PowerLoss};

use crate::linux::kernel::Kernel;
use crate::network::Addressing;
use crate::{Command, Config, Error, Job, Machine, Output, Packet, Tracking};

/// The memory that a step, a packet or an output counts for, without its data. It is not the size
/// of a type, because the end of a recording affects a run.
const OVERHEAD: u64 = 128;

/// A stream that is compared by its next 128 bits.
pub(super) struct Rng(pub(super) Box<Stream>);

impl From<Stream> for Rng {
    fn from(stream: Stream) -> Rng {
        Rng(Box::new(stream))
    }
}

impl PartialEq for Rng {
    fn eq(&self, other: &Rng) -> bool {
        let (mut one, mut other) = (self.0.clone(), other.0.clone());
        [one.next(), one.next()] == [other.next(), other.next()]
    }
}

#[derive(PartialEq)]
pub(super) enum Request {
    Create(Box<Config>, Rng),
    Drop,
    WriteFile(Box<str>, Box<[u8]>),
    Persist,
    Sync,
    SetDiskFaults(Vec<DiskTrouble>),
    SetPreemption(Option<Box<Preemption>>),
    ForceHandoffs(u32, Span),
    TakeDiskCounts,
    HasDiskError,
    HasUnflushedRecords,
    IsServer,
    LosePower(DiskAfterCrash, Instant),
    Corrupt(Ppm, bool),
    KillAll,
    Reboot(Rng),
    Reseed(Rng),
    Branch(Rng),
    SetTracking(Tracking),
    Spawn(Box<Command>),
    SpawnJob(Box<Command>, Option<Rng>),
    KillJob(Job),
    KillChild(u64),
    SetAddressing(Box<Addressing>),
    Signal(i32),
    SetTime(Instant, Span),
    Receive(Box<Packet>),
    WriteStdin(Box<[u8]>),
    Run,
    RunNetwork,
    NextWakeup,
    Executables(Box<str>),
    HasNeighbors,
    LocalServers,
    PollNeighbors,
    LeaveNeighbors,
}

#[derive(Clone)]
pub(super) enum Response {
    Done,
    Counts(DiskCounts),
    Flag(bool),
    Loss(PowerLoss),
    Damage(Option<String>),
    Job(Job),
    Names(Vec<String>),
    Machines(Vec<usize>),
    Outputs(Vec<Output>),
    Network((Vec<Packet>, Option<Instant>)),
    Wakeup(Option<Instant>),
}

impl Request {
    pub(super) fn apply(&self, machine: &mut Kernel) -> Result<Response, Error> {
        match self {
            Request::Create(..) => unreachable!("the cluster creates its machines"),
            Request::Drop => machine.shut_down(),
            Request::HasNeighbors => return Ok(Response::Flag(machine.has_neighbors())),
            Request::LocalServers => return Ok(Response::Machines(machine.local_servers())),
            Request::PollNeighbors => return machine.poll_neighbors().map(Response::Flag),
            Request::LeaveNeighbors => machine.leave_neighbors()?,
            Request::WriteFile(path, content) => machine.write_file(path, content)?,
            Request::Persist => machine.persist()?,
            Request::Sync => machine.sync()?,
            Request::SetDiskFaults(faults) => machine.set_disk_faults(faults),
            Request::SetPreemption(how) => machine.set_preemption(how.as_deref()),
            Request::ForceHandoffs(count, stall) => machine.force_handoffs(*count, *stall),
            Request::TakeDiskCounts => return Ok(Response::Counts(machine.take_disk_counts())),
            Request::HasUnflushedRecords => return Ok(Response::Flag(machine.has_unflushed_records())),
            Request::IsServer => return Ok(Response::Flag(machine.is_server())),
            Request::HasDiskError => return Ok(Response::Flag(machine.has_disk_error())),
            Request::LosePower(keep, now) => return machine.lose_power(*keep, *now).map(Response::Loss),
            Request::Corrupt(place, misdirected) => return machine.corrupt(*place, *misdirected).map(Response::Damage),
            Request::KillAll => machine.kill_all()?,
            Request::Reboot(rng) => machine.reboot(Stream::clone(&rng.0))?,
            Request::Reseed(rng) => machine.reseed(Stream::clone(&rng.0)),
            Request::Branch(rng) => machine.branch(Stream::clone(&rng.0)),
            Request::SetTracking(tracking) => machine.set_tracking(*tracking),
            Request::Spawn(command) => {
                crate::cache::count_start();
                machine.spawn(command)?;
            }
            Request::SpawnJob(command, None) => return machine.spawn_job(command).map(Response::Job),
            Request::SpawnJob(command, Some(rng)) => {
                return machine.spawn_seeded_job(command, Stream::clone(&rng.0)).map(Response::Job);
            }
            Request::KillJob(job) => machine.kill_job(*job)?,
            Request::KillChild(seed) => return machine.kill_child(*seed).map(Response::Damage),
            Request::SetAddressing(addressing) => machine.set_addressing(addressing),
            Request::Signal(signal) => machine.signal(*signal)?,
            Request::SetTime(monotonic, wall) => machine.set_time(*monotonic, *wall),
            Request::Receive(packet) => machine.receive(Packet::clone(packet)),
            Request::WriteStdin(bytes) => machine.write_stdin(bytes),
            Request::Run => return machine.run().map(Response::Outputs),
            Request::RunNetwork => return machine.run_network().map(Response::Network),
            Request::Executables(directory) => return Ok(Response::Names(machine.executables(directory))),
            Request::NextWakeup => return Ok(Response::Wakeup(machine.next_wakeup())),
        }
        Ok(Response::Done)
    }

    pub(super) fn is_reseed(&self) -> bool {
        matches!(self, Request::Reseed(_) | Request::Branch(_))
    }

    pub(super) fn bytes(&self) -> u64 {
        match self {
            Request::WriteFile(_, data) | Request::WriteStdin(data) => OVERHEAD + data.len() as u64,
            Request::Receive(packet) => 2 * OVERHEAD + packet.payload_len(),
            _ => OVERHEAD,
        }
    }
}

impl Response {
    pub(super) fn bytes(&self) -> u64 {
        if let Response::Network((packets, _)) = self {
            return packets.iter().map(|packet| OVERHEAD + packet.payload_len()).sum();
        }
        let Response::Outputs(outputs) = self else { return 0 };
        let data = |output: &Output| match output {
            Output::Packet(packet) => packet.payload_len(),
            Output::Stdout(line) | Output::Stderr(line) | Output::JobLine(_, line) | Output::Record { line, .. } => {
                line.len() as u64
            }
            Output::JobText { text, .. } => text.len() as u64,
            _ => 0,
        };
        outputs.iter().map(|output| OVERHEAD + data(output)).sum()
    }
}
