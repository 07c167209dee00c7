//! The system calls: `table` lists them, and the other modules hold their handlers, by family.

pub(super) mod descriptors;
pub(super) mod directories;
pub(super) mod exposure;
pub(super) mod files;
pub(super) mod filter;
pub(super) mod futex;
pub(super) mod io;
pub(super) mod mapping;
mod overcommit;
pub(super) mod poll;
pub(super) mod process;
pub(super) mod records;
#[cfg(test)]
mod reference_page;
pub(super) mod signal;
mod sites;
pub(super) mod socket;
pub(super) mod socket_address;
pub(super) mod socket_options;
pub(super) mod storage;
pub(super) mod system;
pub(super) mod table;
pub(super) mod time;
mod uring;
pub(super) mod voidstar;

use std::rc::Rc;

use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OnSignal, Outcome, Reply};
use crate::model::abi::{Errno, Nanos};
use crate::model::file::File;
use crate::model::scheduler::Until;
use crate::{Output, Point};

impl Kernel {
    /// Reports a crash point. The slice ends, so that a fault can take effect right there.
    fn reach(&mut self, point: Point) {
        self.outputs.push(Output::Point(point));
        self.ends_slice = true;
    }

    /// Reports the crash point before a call.
    fn announce(&mut self, call: &mut Call, point: Point) -> Reply {
        call.announced = true;
        self.reach(point);
        Ok(Outcome::Yield)
    }

    /// Returns the simulated file of a descriptor. Regular files and closed descriptors have none.
    pub(in crate::linux) fn file(&self, call: &Call, fd: i32) -> Option<Rc<File>> {
        let held = call.held.iter().find(|(held, _)| *held == fd).map(|(_, file)| file);
        held.or_else(|| self.processes[&call.process].files.get(&fd)).cloned()
    }

    /// Makes later attempts at a call use the file that a descriptor has now.
    fn hold(&self, call: &mut Call, fd: i32) {
        if call.held.iter().all(|(held, _)| *held != fd) {
            call.held.extend(self.file(call, fd).map(|file| (fd, file)));
        }
    }

    /// Lets the host's kernel execute a system call in the calling thread.
    pub(in crate::linux) fn execute(&mut self, call: &Call, number: Sysno, args: &[u64]) -> Result<i64, Failure> {
        match self.thread(call.tid).tracee.execute(number, args)? {
            error @ -4095..0 => Err(Errno(-error as i32).into()),
            result => Ok(result),
        }
    }

    /// Lets the host's kernel execute the call itself, and returns its result.
    pub(in crate::linux) fn forward(&mut self, call: &Call) -> Result<i64, Failure> {
        self.execute(call, call.number, &call.args)
    }

    /// Starts the timeout of a call at its first attempt.
    fn start_timeout(&self, call: &mut Call, timeout: Option<Nanos>) {
        if !call.retried {
            call.deadline = timeout.map(|timeout| self.time.after(timeout));
        }
    }

    fn has_expired(&self, call: &Call) -> bool {
        call.deadline.is_some_and(|deadline| self.time.until(deadline) == 0)
    }

    /// Blocks a call, or ends it with `expired` if its deadline has passed.
    fn block(&self, call: &Call, until: Until, on_signal: OnSignal, expired: Reply) -> Reply {
        if self.has_expired(call) { expired } else { Ok(Outcome::Block(until, on_signal)) }
    }
}
