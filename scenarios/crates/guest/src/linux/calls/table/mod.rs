//! The table of system calls, from which dispatch, the filter, the trace and the reference page are
//! derived. A call that is not listed never reaches the host's kernel.

pub(in crate::linux) mod entry;
mod files;
mod io;
mod memory;
mod processes;
mod sockets;
mod storage;
mod system;
mod unavailable;

use syscalls::Sysno;

use self::entry::{Action, Entry};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OK, Outcome, Reply, fail};

/// The entries, with their headings on the reference page.
pub(super) static FAMILIES: &[(&str, &[Entry])] = &[
    ("Time", system::TIME),
    ("Processes", processes::PROCESSES),
    ("Futexes and scheduling", processes::SCHEDULING),
    ("Signals", processes::SIGNALS),
    ("Users", processes::USERS),
    ("Memory", memory::MEMORY),
    ("System V IPC", system::IPC),
    ("Descriptors", io::DESCRIPTORS),
    ("Reads and writes", io::TRANSFERS),
    ("Polling", io::POLLING),
    ("Sockets", sockets::SOCKETS),
    ("Files", files::FILES),
    ("Directories", files::DIRECTORIES),
    ("Durability", storage::DURABILITY),
    ("Machine", system::MACHINE),
    ("Privileged calls", unavailable::PRIVILEGED),
    ("Optional kernel features", unavailable::OPTIONAL),
    ("Obsolete calls", unavailable::OBSOLETE),
    ("Calls newer than Linux 6.1", unavailable::NEWER),
];

/// The index is built at compile time, so that a duplicate entry does not compile.
static BY_NUMBER: [Option<&Entry>; Sysno::table_size()] = {
    let mut index = [None; Sysno::table_size()];
    let mut families = FAMILIES;
    while let [(_, family), later @ ..] = families {
        let mut entries = *family;
        while let [entry, rest @ ..] = entries {
            assert!(index[entry.number as usize].is_none(), "a system call has two entries");
            index[entry.number as usize] = Some(entry);
            entries = rest;
        }
        families = later;
    }
    index
};

pub(in crate::linux) fn find(number: Sysno) -> Option<&'static Entry> {
    BY_NUMBER[number as usize]
}

pub(in crate::linux) fn entries() -> impl Iterator<Item = &'static Entry> {
    BY_NUMBER.iter().flatten().copied()
}

/// Returns whether the seccomp profile for Docker forbids a call.
#[cfg(test)]
pub(super) fn is_forbidden_in_containers(number: Sysno) -> bool {
    use Sysno::*;
    let is_in = |family: &[Entry]| family.iter().any(|entry| entry.number == number);
    match number {
        // The supervisor needs these.
        fsconfig | fspick => false,
        mount | mount_setattr | move_mount | open_tree | pidfd_getfd | pivot_root | ptrace | umount2 => false,
        add_key | keyctl | request_key | quotactl | quotactl_fd | open_by_handle_at | userfaultfd => true,
        _ => is_in(unavailable::PRIVILEGED) || is_in(unavailable::OBSOLETE),
    }
}

impl Kernel {
    /// Makes one attempt at a trapped call.
    pub(in crate::linux) fn dispatch(&mut self, call: &mut Call) -> Reply {
        let entry = find(call.number).ok_or(Failure::Unsupported(""))?;
        call.free |= entry.free;
        self.check_exposure(call);
        let reply = match entry.action {
            Action::Handled(handler) => match self.track_files(call, handler) {
                // Passing a free call and forwarding it have the same effect on the schedule.
                Ok(Outcome::Pass) if entry.opens_file && call.free && self.exceeds_host_files(call)? => {
                    self.forward(call).map(Outcome::Return)
                }
                reply => reply,
            },
            Action::Stub => OK,
            Action::Refused(errno) => fail(errno),
            _ => Ok(Outcome::Pass),
        };
        if let Err(Failure::Errno(errno)) = reply {
            if errno.0 == nix::libc::ETXTBSY {
                self.notice("a write to an executable that has run");
            }
            self.check_file_limit(call, errno)?;
        }
        reply
    }
}

#[test]
fn every_call_has_an_entry() {
    let known = (0..Sysno::table_size()).filter_map(Sysno::new);
    assert_eq!(known.filter(|&number| find(number).is_none()).collect::<Vec<_>>(), []);
}
