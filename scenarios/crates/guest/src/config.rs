//! The settings of a machine.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::Span;

use crate::{Observe, container, network};

/// The hardware and the limits of a machine.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// The host name.
    pub name: String,
    /// The address of the network interface.
    pub address: Ipv4Addr,
    /// The machines that it can resolve and reach, itself included. Names and addresses may repeat;
    /// a reverse lookup returns the first name of an address.
    pub hosts: Vec<(String, Ipv4Addr)>,
    /// The resolver, and the sockets that it shares with other machines.
    pub network: network::NetworkOptions,
    /// The machines to which a write counts as a response.
    pub clients: Vec<Ipv4Addr>,
    /// Host files and directories, each with the path at which guests see it, read-only.
    pub mounts: Vec<(PathBuf, PathBuf)>,
    /// Executables of the host that get a link in [`HOST_COMMANDS`](crate::HOST_COMMANDS).
    pub commands: Vec<PathBuf>,
    /// The working directory of programs. It is created if no mount provides it.
    pub working_directory: String,
    /// The user and group id of programs.
    pub user: u32,
    /// Further writable directories, as absolute paths. They start empty, and are on the same disk
    /// as [`DATA`](crate::DATA).
    pub writable: Vec<String>,
    /// The image and the volumes.
    pub container: container::Container,
    /// The number of processors that guests see.
    pub cpus: u32,
    /// The granularity of timeouts: each expires at the next multiple.
    pub timer_slack: Span,
    /// The latency of `fsync`.
    pub sync_latency: Delay,
    /// The rules for what survives a power loss.
    pub file_system: FileSystem,
    /// The age at which unsynced writes become durable.
    pub writeback: Span,
    /// Whether each file is equally likely to be corrupted, instead of each sector.
    pub corrupts_by_file: bool,
    /// The optional outputs.
    pub observe: Observe,
    /// Unsupported system calls that fail with `ENOSYS` instead of stopping the machine.
    pub enosys: Vec<String>,
    /// The limits on resources.
    pub limits: Limits,
}

/// A model of what a file system guarantees across a power loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileSystem {
    /// ext4 with its default mount options.
    Ext4,
    /// Only what was synced, files and directories each on their own.
    Posix,
}

impl FileSystem {
    /// Returns its name in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            FileSystem::Ext4 => "ext4",
            FileSystem::Posix => "posix",
        }
    }
}

/// The limits on the resources of a machine.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Limits {
    /// Bytes of memory that each process can use.
    pub memory: u64,
    /// Bytes in the data directory, and in the temporary directories.
    pub disk: u64,
    /// Threads and processes.
    pub threads: usize,
    /// Open files of each process.
    pub files: u64,
    /// The hard limit, up to which a process can raise `files`.
    pub max_files: u64,
    /// Bytes of standard output and standard error between two reboots.
    pub output: u64,
    /// Real CPU time that a thread may use between two system calls.
    pub compute: Span,
}
