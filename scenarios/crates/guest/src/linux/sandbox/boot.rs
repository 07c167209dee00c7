//! The PID and IPC namespaces of one boot of a machine. Its snapshots keep them alive.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::Error;
use crate::linux::tracing::stop::{Stop, wait_any};
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::Remote;
use crate::linux::x86_64::tracee::Tracee;
use crate::model::scheduler::Tid;

/// Kills a traced process when dropped. It holds the threads, the first thread first.
pub(in crate::linux) struct ProcessGuard(pub(in crate::linux) Vec<Pid>);

impl Drop for ProcessGuard {
    fn drop(&mut self) {
        let _ = self.0.first().map(|&process| sys::send_signal(process, None, libc::SIGKILL));
        for &thread in self.0.iter().rev() {
            while matches!(wait_any(thread), Ok((_, stop)) if !matches!(stop, Stop::Gone(_))) {}
        }
    }
}

pub(in crate::linux) struct Boot {
    /// Process 1, which is stopped at a planted `syscall`.
    pub(in crate::linux) first: Tracee,
    pub(in crate::linux) remote: Remote,
    /// The ids of the System V objects that have been created since the last restore.
    pub(in crate::linux) ipc_ids: RefCell<Vec<i32>>,
    /// The last id of a guest.
    last_id: Cell<Tid>,
    /// Whether a restore has set `last_id` back. The host's kernel cannot follow, because
    /// `ns_last_pid` is read-only in containers, so the supervisor chooses all further ids.
    is_rewound: Cell<bool>,
    /// The number of processes that snapshots have frozen.
    pub(in crate::linux) frozen: Cell<Tid>,
    _guard: ProcessGuard,
    /// The enclosing namespace must end last.
    _parent: Rc<ProcessGuard>,
}

impl Boot {
    pub(in crate::linux) fn new(first: Tracee, scratch: u64, parent: Rc<ProcessGuard>) -> Boot {
        let (remote, guard) = (Remote::planted(&first, scratch), ProcessGuard(vec![first.tid]));
        let (ipc_ids, is_rewound, frozen) = Default::default();
        Boot { first, remote, ipc_ids, last_id: Cell::new(1), is_rewound, frozen, _guard: guard, _parent: parent }
    }

    /// Returns the id for the next thread or process, unless the host's kernel chooses it.
    pub(in crate::linux) fn next_id(&self) -> Option<Tid> {
        self.is_rewound().then(|| self.last_id() + 1)
    }

    pub(in crate::linux) fn last_id(&self) -> Tid {
        self.last_id.get()
    }

    pub(in crate::linux) fn note_id(&self, id: Tid) {
        self.last_id.set(id);
    }

    pub(in crate::linux) fn is_rewound(&self) -> bool {
        self.is_rewound.get()
    }

    pub(in crate::linux) fn rewind(&self, last_id: Tid) {
        self.last_id.set(last_id);
        self.is_rewound.set(true);
    }

    /// Chooses the next id of a kind of System V objects. Returns `false` if the host forbids that.
    pub(in crate::linux) fn set_counter(&self, name: &str, value: i32) -> Result<bool, Error> {
        // The working directory is the host's `/proc`.
        let (remote, text) = (self.remote, value.to_string());
        let path = remote.put(format!("sys/kernel/{name}").as_bytes())?;
        let Ok(fd) = remote.call(Sysno::open, &[path, libc::O_RDWR as u64]) else { return Ok(false) };
        let is_written = remote.attempt(Sysno::write, &[fd, remote.put(text.as_bytes())?, text.len() as u64])?;
        remote.call(Sysno::close, &[fd]).map(|_| is_written)
    }
}
