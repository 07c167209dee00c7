//! The calls that could tell a machine with a snapshot from one without.
//!
//! A frozen process shares some objects of the host's kernel with its original and its forks, and a
//! restore recreates others imperfectly. That is harmless until a guest makes one of these calls.

use std::fs;
use std::os::unix::fs::MetadataExt;

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, descriptor_path};
use crate::linux::state::exposure::Exposure;

const F_GETSIG: i32 = 11;
const F_GETOWN_EX: i32 = 16;

/// `F_SETOWN`, `F_SETSIG` and `F_SETOWN_EX`. Only `O_ASYNC` or a query shows their effect.
const OWNER_COMMANDS: [i32; 3] = [libc::F_SETOWN, 10, 15];

impl Kernel {
    /// Checks a call before it is handled.
    pub(in crate::linux) fn check_exposure(&mut self, call: &Call) {
        if self.exposure == Exposure::Unnoticed
            && let Some(state) = self.exposed_state(call)
        {
            self.exposure = Exposure::Noticed(state);
        }
    }

    /// Notes that a call's result may differ if the machine has a snapshot.
    pub(super) fn notice(&mut self, state: &'static str) {
        if self.exposure == Exposure::Unnoticed {
            self.exposure = Exposure::Noticed(state);
        }
    }

    /// Ends a call whose result a restore has affected. The recording then executes it again.
    pub(super) fn expose(&mut self, state: &'static str) -> Failure {
        self.exposure = Exposure::Noticed(state);
        Error(format!("snapshots do not cover {state}; add `--snapshot-memory 0`")).into()
    }

    fn exposed_state(&self, call: &Call) -> Option<&'static str> {
        const SIGNALS: &str = "signal-driven I/O on a regular file";
        let [fd, command, argument, ..] = call.args.map(|argument| argument as i32);
        // A restore reopens only the machine's own files and directories.
        let if_kept = || {
            let file = fs::metadata(descriptor_path(call, fd)).ok()?;
            let is_reopened = self.root.devices.contains(&file.dev()) && (file.is_file() || file.is_dir());
            (!is_reopened).then_some("the locks and modes of files outside the machine's file systems")
        };
        // The model has the owner and the signal of a simulated file.
        let if_real = || self.file(call, fd).is_none().then_some(SIGNALS);
        match call.number {
            Sysno::flock | Sysno::fchmod => if_kept(),
            Sysno::fcntl => match command {
                libc::F_DUPFD | libc::F_DUPFD_CLOEXEC | libc::F_GETFD | libc::F_SETFD | libc::F_GETFL => None,
                libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ | libc::F_GET_SEALS => None,
                libc::F_SETFL if argument & libc::O_ASYNC == 0 => None,
                libc::F_SETFL | libc::F_GETOWN | F_GETSIG | F_GETOWN_EX => if_real(),
                // Without a lock, a query has the same result after a restore. Programs use one to
                // detect the kernel's features.
                libc::F_GETLK | libc::F_OFD_GETLK if self.descriptors.shared_locks.is_empty() => None,
                libc::F_GETLK..=libc::F_SETLKW | libc::F_OFD_GETLK..=libc::F_OFD_SETLKW => if_kept(),
                // The supervisor refuses the commands of newer kernels, such as RocksDB's write
                // hints.
                _ if command > libc::F_GET_SEALS || OWNER_COMMANDS.contains(&command) => None,
                _ => Some("the seals and leases of descriptors"),
            },
            Sysno::ioctl if command == libc::FIOASYNC as i32 => if_real(),
            // A reboot removes all segments.
            Sysno::shmctl if command > libc::IPC_STAT && self.ipc.has_had_segments() => {
                Some("the list of all System V segments")
            }
            _ => None,
        }
    }
}
