//! Shows what a machine does, without changing it: its system calls and the host's files that it
//! reads. Also hands its processes to a debugger.

use std::fs;
use std::os::unix::fs::MetadataExt;

use nix::libc;
use nix::sys::ptrace;
use syscalls::Sysno;

use super::threads::{self, command_line};
use crate::linux::calls::table;
use crate::linux::calls::table::entry::DEFAULT_TRACE;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Outcome, Reply};
use crate::linux::tracing::status::mappings;
use crate::linux::tracing::sys;
use crate::model::scheduler::Tid;
use crate::observe::Piece;
use crate::{AccessKind, Error, FailedCall, FailureCause, Output, Process, TracedCall};

/// The number of bytes that are shown of a write.
const SHOWN_BYTES: usize = 48;

/// The number of bytes that are read of it, to recognize a secret that starts in the shown ones.
const READ_BYTES: u64 = 256;

/// The errors for a missing feature or privilege.
const REFUSALS: [i32; 6] =
    [libc::ENOSYS, libc::EPERM, libc::EOPNOTSUPP, libc::EAFNOSUPPORT, libc::EPROTONOSUPPORT, libc::ENOPROTOOPT];

/// Describes a call that is about to be made.
pub(in crate::linux) fn describe(call: &Call) -> TracedCall {
    let argument = |index: usize, kind: char| {
        let value = call.args[index];
        let quoted = match kind {
            'n' if value as i32 == libc::AT_FDCWD => return Piece::Text("AT_FDCWD".to_owned()),
            'n' if value >> 32 == 0 => return Piece::Text((value as i32).to_string()),
            'n' => return Piece::Text((value as i64).to_string()),
            's' => call.memory.read_path(value).ok().map(|bytes| Piece::Quoted { shown: bytes.len(), bytes }),
            'b' => {
                let bytes = call.memory.read(value, call.args[index + 1].min(READ_BYTES) as usize);
                bytes.ok().map(|bytes| Piece::Quoted { bytes, shown: SHOWN_BYTES })
            }
            _ => None,
        };
        quoted.unwrap_or_else(|| Piece::Text(format!("{value:#x}")))
    };
    let format = table::find(call.number).map_or(DEFAULT_TRACE, |entry| entry.trace);
    let mut traced = TracedCall::default().with_text(format!("[{}] {}(", call.tid, call.number));
    for (index, kind) in format.chars().enumerate() {
        traced = traced.with_text(if index == 0 { "" } else { ", " }).with(argument(index, kind));
    }
    traced.with_text(")")
}

/// Returns the address of the first path that a call takes.
fn path_argument(call: &Call) -> Option<u64> {
    Some(call.args[table::find(call.number)?.trace.find('s')?])
}

impl Kernel {
    /// Dispatches a call, and reports it once it has a result.
    pub(in crate::linux) fn dispatch_observed(&mut self, call: &mut Call) -> Reply {
        let observe = self.config.observe;
        let description = observe.calls.then(|| describe(call));
        let needs_result = observe.calls || (observe.failures && path_argument(call).is_some());
        let reply = self.dispatch(call);
        if matches!(reply, Ok(Outcome::Pass)) && needs_result {
            let tracee = &mut self.thread(call.tid).tracee;
            let result = tracee.execute(call.number, &call.args)?;
            tracee.finish(result);
            self.report(call, description, &Ok(Outcome::Return(result)));
        } else {
            self.report(call, description, &reply);
        }
        reply
    }

    /// Makes an attempt at a call that no thread is stopped at, and so cannot pass to the host.
    pub(in crate::linux) fn dispatch_to_end(&mut self, call: &mut Call) -> Reply {
        let description = self.config.observe.calls.then(|| describe(call).with_text(" (io_uring)"));
        let reply = match self.dispatch(call) {
            Ok(Outcome::Pass) => self.forward(call).map(Outcome::Return),
            reply => reply,
        };
        if self.config.observe.needs_results() {
            self.report(call, description, &reply);
        }
        reply
    }

    fn report(&mut self, call: &Call, description: Option<TracedCall>, reply: &Reply) {
        match *reply {
            Ok(Outcome::Return(errno @ -4095..0)) => self.note_failure(call, -errno as i32),
            Err(Failure::Errno(errno)) => self.note_failure(call, errno.0),
            _ => {}
        }
        let error = |errno| format!(" = {:?}", nix::Error::from_raw(errno));
        let ending = match *reply {
            Ok(Outcome::Return(errno @ -4095..0)) => error(-errno as i32),
            Ok(Outcome::Return(result)) => format!(" = {result}"),
            Ok(Outcome::Block(..)) if !call.retried => " blocks".to_owned(),
            Ok(Outcome::Done) => String::new(),
            Err(Failure::Errno(errno)) => error(errno.0),
            _ => return,
        };
        self.outputs.extend(description.map(|traced| Output::Call(traced.with_text(ending))));
    }

    fn note_failure(&mut self, call: &Call, errno: i32) {
        let Some(process) = self.processes.get(&call.process).filter(|_| self.config.observe.failures) else { return };
        let path = || Some(String::from_utf8_lossy(&call.memory.read_path(path_argument(call)?).ok()?).into_owned());
        let (cause, subject) = match errno {
            libc::ENOENT => (FailureCause::Missing, path()),
            libc::EROFS | libc::EACCES => (FailureCause::Denied, path()),
            _ if REFUSALS.contains(&errno) => {
                let selectors = match call.number {
                    Sysno::socket => &call.args[..3],
                    Sysno::setsockopt | Sysno::getsockopt => &call.args[1..3],
                    Sysno::prctl => &call.args[..1],
                    _ => &[],
                };
                let selectors: String = selectors.iter().map(|&value| format!(" {}", value as i32)).collect();
                (FailureCause::Refused, Some(format!("{}{selectors} ({:?})", call.number, nix::Error::from_raw(errno))))
            }
            _ => return,
        };
        let process = threads::name(process.host);
        self.outputs.extend(subject.map(|subject| Output::Failed(FailedCall { process, cause, subject })));
    }

    /// Reports the executable and the dynamic loader of a new program.
    pub(in crate::linux) fn note_executable(&mut self, pid: Tid) -> Result<(), Error> {
        if self.config.observe.files {
            let files = mappings(self.processes[&pid].host)?.into_iter().filter(|one| one.offset == 0);
            let names = files.map(|mapping| mapping.name).filter(|name| name.starts_with('/'));
            let of_host = |name: &String| {
                fs::metadata(self.sandbox.host_path(name)).is_ok_and(|file| !self.root.devices.contains(&file.dev()))
            };
            let names: Vec<String> = names.filter(of_host).collect();
            names.into_iter().for_each(|name| self.report_access(AccessKind::Content, name.into()));
        }
        Ok(())
    }

    /// Stops tracing all threads, and leaves them stopped just before their system calls.
    pub(in crate::linux) fn detach_all(&mut self) -> Result<Vec<Process>, Error> {
        for thread in self.threads.values() {
            sys::send_signal(self.processes[&thread.process].host, Some(thread.tracee.tid), libc::SIGSTOP)?;
        }
        for mut thread in std::mem::take(&mut self.threads).into_values() {
            if thread.call.is_some() {
                thread.tracee.rewind();
            }
            thread.tracee.store()?;
            ptrace::detach(thread.tracee.tid, None)?;
        }
        let process = |(&id, process): (&Tid, &crate::linux::state::task::Process)| Process {
            id,
            host_id: process.host.as_raw(),
            command: command_line(process.host),
        };
        Ok(self.processes.iter().map(process).collect())
    }
}
