//! An operation that has been submitted to a ring.

use std::rc::Rc;

use syscalls::Sysno;

use crate::linux::state::call::{Call, Fd, Pointer};
use crate::model::abi::{Events, Nanos};
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::model::file::File;
use crate::model::scheduler::Tid;

/// The flags of a submission.
pub(in crate::linux) const DRAIN: u8 = 2;
pub(in crate::linux) const LINK: u8 = 4;
pub(in crate::linux) const HARD_LINK: u8 = 8;
pub(in crate::linux) const SKIP_SUCCESS: u8 = 64;

/// An operation that is equivalent to a system call.
#[derive(Clone, Debug)]
pub(in crate::linux) struct Operation {
    pub(in crate::linux) number: Sysno,
    pub(in crate::linux) args: [u64; 6],
    /// The structures and paths that the arguments point to, as they were at the submission. The
    /// guest may have reused their memory since, so each attempt puts them in a staging area.
    pub(in crate::linux) staged: Vec<u8>,
    /// The descriptor that it reads, writes or syncs.
    pub(in crate::linux) fd: Option<Fd>,
    /// The `msghdr` that receives the output fields of the staged one.
    pub(in crate::linux) header: Option<Pointer>,
    /// The least result with which its link continues.
    pub(in crate::linux) least_result: i64,
    /// Whether it waits until all data is transferred.
    pub(in crate::linux) waits_for_all: bool,
    /// Whether Linux hands it to a worker thread, unless it concerns a pipe or a socket.
    pub(in crate::linux) may_block: bool,
    /// Whether it starts again after each success.
    pub(in crate::linux) repeats: bool,
    /// Whether a second completion says that its buffer is free.
    pub(in crate::linux) is_zero_copy: bool,
}

/// The requests that a cancellation applies to.
#[derive(Clone, Copy, Debug)]
pub(in crate::linux) enum Selection {
    UserData(u64),
    Poll(u64),
    Timeout(u64),
    Descriptor(Fd),
    Any,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::linux) enum Expiry {
    /// The time counts from the start of the request.
    After(Nanos),
    At(Nanos),
}

impl Expiry {
    pub(super) fn deadline(self, now: Nanos) -> Nanos {
        match self {
            Expiry::After(span) => now.saturating_add(span),
            Expiry::At(deadline) => deadline,
        }
    }
}

#[derive(Clone, Debug)]
pub(in crate::linux) enum Action {
    /// It completes with this result.
    Result(i32),
    Call(Box<Operation>),
    Poll {
        fd: Fd,
        events: Events,
        repeats: bool,
    },
    /// `count` is the number of other completions that end it early, or 0.
    Timeout {
        expiry: Expiry,
        count: u32,
        is_success: bool,
    },
    /// It cancels the previous request of its link.
    LinkTimeout(Expiry),
    UpdateTimeout {
        user_data: u64,
        expiry: Expiry,
    },
    Cancel {
        selection: Selection,
        all: bool,
    },
}

/// A request between two attempts.
#[derive(Debug, Default)]
pub(in crate::linux) struct Progress {
    pub(in crate::linux) call: Option<Call>,
    /// The files that it waits for.
    pub(in crate::linux) awaited: Vec<(Rc<File>, Events)>,
}

duplicate!(Progress: deep [call, awaited]);

#[derive(Debug)]
pub(in crate::linux) struct Request {
    pub(in crate::linux) submitter: Tid,
    pub(in crate::linux) user_data: u64,
    pub(in crate::linux) flags: u8,
    pub(in crate::linux) action: Action,
    pub(in crate::linux) progress: Progress,
    /// Whether it has got past its link, a drain and the latency of a worker.
    pub(in crate::linux) is_started: bool,
    /// The time of its next attempt, unless it only waits for files or other requests.
    pub(super) due: Option<Nanos>,
    /// The next request of its link, and the timeout that guards it or the request that it guards.
    pub(super) successor: Option<u64>,
    pub(super) guard: Option<u64>,
    pub(super) has_predecessor: bool,
}

impl Duplicate for Request {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Request { action: self.action.clone(), progress: self.progress.duplicate(copier), ..*self }
    }
}

impl Request {
    pub(in crate::linux) fn new(submitter: Tid, user_data: u64, flags: u8, action: Action) -> Request {
        let (progress, is_started, due, successor, guard, has_predecessor) = Default::default();
        Request { submitter, user_data, flags, action, progress, is_started, due, successor, guard, has_predecessor }
    }

    pub(in crate::linux) fn is_linked(&self) -> bool {
        self.flags & (LINK | HARD_LINK) != 0
    }

    pub(in crate::linux) fn fd(&self) -> Option<Fd> {
        match &self.action {
            Action::Call(operation) => operation.fd,
            Action::Poll { fd, .. } => Some(*fd),
            _ => None,
        }
    }

    /// Returns the simulated file that it has begun to use. Its descriptor may be closed by now.
    pub(in crate::linux) fn held_file(&self) -> Option<Rc<File>> {
        let held = self.progress.call.iter().flat_map(|call| &call.held).map(|(_, file)| file);
        held.chain(self.progress.awaited.iter().map(|(file, _)| file)).next().cloned()
    }

    pub(super) fn is_in(&self, selection: Selection) -> bool {
        match (selection, &self.action) {
            (_, Action::LinkTimeout(_)) => false,
            (Selection::UserData(wanted), _)
            | (Selection::Poll(wanted), Action::Poll { .. })
            | (Selection::Timeout(wanted), Action::Timeout { .. }) => self.user_data == wanted,
            (selection, _) => matches!(selection, Selection::Any),
        }
    }
}
