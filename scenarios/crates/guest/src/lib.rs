//! Runs unmodified Linux programs deterministically. This crate is internal to Shaketable and has
//! no stable API.
//!
//! A [`Machine`] is a set of processes in namespaces of their own. One thread runs at a time. Time,
//! entropy, futexes, pipes and sockets exist only in the supervisor.
//!
//! - `model` holds the kernel models. They are pure, and tested without processes.
//! - `linux` traces the processes and maps their system calls to the models.

#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
mod attached;
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
pub mod cache;
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
pub mod cancellation;
mod config;
pub mod container;
pub mod coverage;
mod exit_status;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code, unused_imports))]
mod model;
pub mod network;
mod observe;
mod waits;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::{error, fmt};

use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::hosted::Preemption;
use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::node::hosted::{DiskCounts, PowerLoss};
use shaketable_sim::result::CrashSite;

pub use attached::{Attached, WindowSize};
pub use config::{Config, FileSystem, Limits};
pub use exit_status::ExitStatus;
pub use model::abi::signal_number;
pub use model::client::{TcpClient, TcpEnd};
pub use model::flow::{Flow, SegmentKind};
pub use model::packet::Packet;
pub use model::probe::Probe;
pub use observe::{Access, AccessKind, Crash, CrashId, FailedCall, FailureCause, Observe, TracedCall, Tracking};
pub use shaketable_sim::facts::CrashPoint as Point;
pub use waits::{BlockedCall, TcpConnection, TcpState, WaitingProcess, Waits};

/// The version of the execution model, which saved cases record. It says how to read them.
pub const EXECUTION_MODEL: u64 = 7;

/// The directory that survives a reboot.
pub const DATA: &str = "/data";

/// Where guests see the scenario's files, so that a run does not depend on their place on the host.
pub const SCENARIO: &str = "/scenario";

/// The directory with the links to [`Config::commands`].
pub const HOST_COMMANDS: &str = "/.path";

/// The directory in which each line that is written to a file becomes an [`Output::Record`].
pub const OUTPUT: &str = "/dev/antithesis";

/// An executable that writes its argument as a line to [`STOP_FAULTS_FILE`].
pub const STOP_FAULTS: &str = "/dev/stop-faults";

/// A file in [`OUTPUT`].
pub const STOP_FAULTS_FILE: &str = "shaketable-stop-faults";

/// The most bytes in a line of a file in [`OUTPUT`]. A longer line ends the run.
pub const MAX_RECORD: usize = 4 << 20;

/// The top-level directories that a machine has for itself. The host's are not visible.
pub const PRIVATE: [&str; 7] = ["data", "dev", "proc", "run", "scenario", "sys", "tmp"];

/// A process of a machine.
#[derive(Clone, Debug)]
pub struct Process {
    /// The id that guests see.
    pub id: i32,
    /// The id on the host.
    pub host_id: i32,
    /// Its command line.
    pub command: String,
}

/// A program to start. Paths are those that guests see.
#[derive(Clone, PartialEq, Debug)]
pub struct Command {
    /// The executable, which is also the first argument.
    pub program: String,
    /// The other arguments.
    pub args: Vec<String>,
    /// The whole environment, as `NAME=VALUE`.
    pub env: Vec<String>,
}

/// A command that runs beside the program of a machine, with all its descendants. A machine never
/// reuses a value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Job(u64);

/// Something that a machine has produced.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// A packet for another machine.
    Packet(Packet),
    /// A line of standard output.
    Stdout(String),
    /// A line of standard error.
    Stderr(String),
    /// Precedes a line of either stream that has lost trailing whitespace, or bytes that are not
    /// UTF-8. It has that whitespace, and U+FFFD with two hexadecimal digits for each such byte.
    Verbatim(String),
    /// The process that [`Machine::spawn`] started has ended.
    Exit(ExitStatus),
    /// A line of a job's standard output or standard error. Its background processes can write
    /// after [`Output::JobExit`].
    JobLine(Job, String),
    /// A part of a line that a job writes in several calls. The whole line follows its last part.
    JobText {
        /// The job that has written it.
        job: Job,
        /// The part, without a newline.
        text: String,
        /// Whether it is the first part.
        starts_line: bool,
    },
    /// A line that was written to a file in [`OUTPUT`].
    Record {
        /// The path of the file, relative to the directory.
        file: String,
        /// The line, without its newline.
        line: String,
        /// The job that opened the file.
        job: Option<Job>,
    },
    /// The first process of a job has ended.
    JobExit(Job, ExitStatus),
    /// A process that is not the first of the program or of a job has died of a fault or an abort.
    Crashed {
        /// Its name and id, and the signal.
        description: String,
        /// The job that it belongs to.
        job: Option<Job>,
    },
    /// A thread has got a fatal signal from a fault or an abort. Its process ends next.
    FatalSignal(Box<Crash>),
    /// The machine has been busy for so long that system calls now take this many times as long.
    Slowed(u32),
    /// A thread has been stalled. The text says which, where and for how long.
    Preempted(String),
    /// A thread of this process waits in a loop, in which it will be preempted from now on.
    Spinning(String),
    /// An allocation has exceeded the machine's memory. The text says which.
    OutOfMemory(String),
    /// A process cannot do without a feature that the machine lacks. The text says which.
    Unsupported(String),
    /// A query for the machine with this address has failed, because of a fault or its stop.
    LookupFailed(Ipv4Addr),
    /// A thread has reached a crash point. Nothing has run since.
    Point(Point),
    /// A thread has reached a crash site. Nothing has run since.
    Site(CrashSite),
    /// A thread of the program has just read the wall clock, and is about to read it again.
    BetweenReadings,
    /// Threads have entered new functions in this slice. This is the least of their digests.
    Entered(u64),
    /// A system call has failed.
    Failed(FailedCall),
    /// A system call, with its result.
    Call(TracedCall),
    /// A process has made this access for the first time.
    HostFile(Access),
}

/// Why a machine cannot be simulated. The machine is unusable afterwards.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error(String);

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl error::Error for Error {}

/// A simulated Linux machine. Its processes run only during [`run`](Machine::run), and die when it
/// is dropped.
#[allow(clippy::missing_errors_doc)]
pub trait Machine {
    /// Creates or replaces a file below [`DATA`].
    fn write_file(&mut self, path: &str, content: &[u8]) -> Result<(), Error>;

    /// Makes the data directory durable as it is. No process may be running.
    fn persist(&mut self) -> Result<(), Error>;

    /// Makes all writes so far durable at once. Processes may be running.
    fn sync(&mut self) -> Result<(), Error>;

    /// Sets the disk faults that are in force.
    fn set_disk_faults(&mut self, faults: &[DiskTrouble]);

    /// Starts, replaces or ends the preemption of threads between system calls.
    fn set_preemption(&mut self, how: Option<&Preemption>);

    /// Stalls a thread for `stall` after each of the next `count` system calls that wake another
    /// thread. A contended lock then passes to its waiter, even if the lock is unfair.
    fn force_handoffs(&mut self, count: u32, stall: Span);

    /// Returns what the disk has done since the last call.
    fn take_disk_counts(&mut self) -> DiskCounts;

    /// Returns whether a disk fault has failed a system call since the last reboot.
    fn has_disk_error(&self) -> bool;

    /// Kills all processes at this monotonic time, and drops the unsynced changes but for `keep`.
    fn lose_power(&mut self, keep: DiskAfterCrash, now: Instant) -> Result<PowerLoss, Error>;

    /// Damages a sector of the data directory, and says which. No process may be running.
    fn corrupt(&mut self, place: Ppm, misdirected: bool) -> Result<Option<String>, Error>;

    /// Copies the data directory into an empty directory of the host.
    fn export(&self, to: &Path) -> Result<(), Error>;

    /// Returns the path by which the caller reaches a file of the machine.
    fn host_path(&self, path: &Path) -> PathBuf;

    /// Returns the non-empty executables in the subdirectories of a directory, as sorted
    /// `SUBDIRECTORY/FILE`.
    fn executables(&self, directory: &str) -> Vec<String>;

    /// Returns whether a TCP or UDP socket waits for requests from other machines.
    fn is_server(&self) -> bool;

    /// Returns the addresses of its listening TCP sockets.
    fn listeners(&self) -> Result<Vec<std::net::SocketAddr>, Error>;

    /// Returns whether a program has opened a file for assertions without completing a line, or has
    /// stopped within one. The rest is probably in its buffer.
    fn has_unflushed_records(&self) -> bool;

    /// Leaves the processes stopped for a debugger. The machine cannot run afterwards.
    fn detach(&mut self) -> Result<Vec<Process>, Error>;

    /// Returns what its processes wait for. It does not change the machine.
    fn waits(&self) -> Result<Waits, Error>;

    /// Starts a job on pipes, or on a terminal of this size. It may read the memory of other
    /// processes. The machine's run cannot be repeated or saved afterwards.
    fn attach(&mut self, command: &Command, terminal: Option<WindowSize>) -> Result<Attached, Error>;

    /// Sends the signals that the input of a job has caused. Returns whether it waits for input.
    fn attend(&mut self, attached: &Attached) -> Result<bool, Error>;

    /// Kills all processes. Their connections are closed in the ordinary way.
    fn kill_all(&mut self) -> Result<(), Error>;

    /// Kills all processes, forgets their connections, and empties the temporary directories.
    /// Scheduling and entropy continue with `rng`.
    fn reboot(&mut self, rng: Stream) -> Result<(), Error>;

    /// Starts a program, with new standard streams. A container first loses its volatile state.
    fn spawn(&mut self, command: &Command) -> Result<(), Error>;

    /// Starts a command beside the program, if there is one. Its standard input is empty.
    fn spawn_job(&mut self, command: &Command) -> Result<Job, Error>;

    /// Starts a job whose processes derive all their random bytes from `entropy`.
    fn spawn_seeded_job(&mut self, command: &Command, entropy: Stream) -> Result<Job, Error>;

    /// Kills the remaining processes of a job. The next [`run`](Machine::run) reports its exit.
    fn kill_job(&mut self, job: Job) -> Result<(), Error>;

    /// Kills the descendant of the program that `seed` selects, if there is any, and describes it.
    fn kill_child(&mut self, seed: u64) -> Result<Option<String>, Error>;

    /// Changes its address, and how it resolves names.
    fn set_addressing(&mut self, addressing: &network::Addressing);

    /// Sends a signal to the process that [`spawn`](Machine::spawn) started.
    fn signal(&mut self, signal: i32) -> Result<(), Error>;

    /// Sets the clocks. The monotonic clock never goes back.
    fn set_time(&mut self, monotonic: Instant, since_unix_epoch: Span);

    /// Delivers a packet from another machine.
    fn receive(&mut self, packet: Packet);

    /// Returns whether it communicates with other machines without packets, through a shared
    /// network namespace or a Unix socket in a shared volume. Such machines are *neighbors*.
    fn has_neighbors(&self) -> bool {
        false
    }

    /// Returns the numbers of the neighbors that it has connected to, or through.
    fn local_servers(&self) -> Vec<usize> {
        Vec::new()
    }

    /// Notices what its neighbors have done. Returns whether it must therefore run now.
    fn poll_neighbors(&mut self) -> Result<bool, Error> {
        Ok(false)
    }

    /// Closes the sockets that other machines can reach without packets. Only a reboot can follow.
    fn leave_neighbors(&mut self) -> Result<(), Error> {
        Ok(())
    }

    /// Appends to the standard input of the program.
    fn write_stdin(&mut self, bytes: &[u8]);

    /// Runs threads until all are blocked, up to a log line or a crash point, or for 200 µs.
    fn run(&mut self) -> Result<Vec<Output>, Error>;

    /// Runs only the network stack, as if all processes were stopped. Returns the packets that it
    /// sends, and the monotonic time at which it must run again.
    fn run_network(&mut self) -> Result<(Vec<Packet>, Option<Instant>), Error>;

    /// Returns the monotonic time at which the machine must run again, unless it gets input.
    fn next_wakeup(&self) -> Option<Instant>;

    /// Tells the [`cache`] that later runs will likely make the same calls up to here, and others
    /// afterwards. It has no effect on the run.
    fn mark_prepared(&mut self) {}

    /// Tells the [`cache`] that the start-up of a later run may make the same calls up to here.
    /// That run's first snapshot replaces this one. It has no effect on the run.
    fn mark_booted(&mut self) {}

    /// Ends the start-up with a [`branch`](Machine::branch).
    fn reseed(&mut self, rng: Stream);

    /// Continues scheduling and entropy with `rng`. The [`cache`] takes a snapshot just before.
    fn branch(&mut self, rng: Stream);

    /// Selects the outputs that guide a search, from now on.
    fn set_tracking(&mut self, tracking: Tracking);
}

/// A machine that can return to an earlier state.
#[allow(clippy::missing_errors_doc)]
pub trait Restorable: Machine {
    /// Saves the whole state, unnoticed by guests. After an error, the machine remains usable.
    fn save(&mut self) -> Result<Snapshot, Error>;

    /// Returns to a state that this machine has saved, any number of times.
    fn restore(&mut self, snapshot: &Snapshot) -> Result<(), Error>;
}

/// A saved state of a machine. Dropping it frees its processes and memory.
pub struct Snapshot {
    #[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
    state: Box<dyn std::any::Any>,
    bytes: u64,
}

impl Snapshot {
    /// Returns an estimate of the memory that it retains.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }
}

/// Creates a machine without processes. Only the calling thread can use it. While it exists,
/// that thread can read the clock or execute `cpuid` only inside [`unrestricted`].
///
/// # Errors
/// If the platform is unsupported, or the host does not allow the isolation.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub fn create(config: Config, rng: Stream) -> Result<Box<dyn Restorable>, Error> {
    Ok(Box::new(linux::Kernel::new(config, rng, &mut None)?))
}

/// Creates a machine without processes.
///
/// # Errors
/// Always, on this platform.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub fn create(_: Config, _: Stream) -> Result<Box<dyn Restorable>, Error> {
    let (os, arch) = (std::env::consts::OS, std::env::consts::ARCH);
    Err(Error(format!("programs run only on Linux x86-64, and this is {os} {arch}; use a virtual machine")))
}

/// Describes the processor that guests see on this host.
pub fn processor() -> String {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    return linux::processor();
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    return std::env::consts::ARCH.to_owned();
}

/// Runs code that may read the clock or detect processor features, while machines may exist.
pub fn unrestricted(action: &mut dyn FnMut()) {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    linux::unrestricted(action);
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    action();
}
