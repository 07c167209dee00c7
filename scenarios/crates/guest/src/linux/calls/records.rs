//! The directory [`OUTPUT`]. Its files are real, so that they can be locked, synced and truncated,
//! but stay empty: writes to them go to a sink.

use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Outcome, Reply, descriptor_path};
use crate::model::device::sink::Sink;
use crate::model::file::{File, Kind};
use crate::model::scheduler::Tid;
use crate::{ExitStatus, OUTPUT};

/// Returns the path below [`OUTPUT`] of a link in the host's `/proc/PID/fd`.
fn output_name(link: &Path) -> Option<String> {
    Some(fs::read_link(link).ok()?.strip_prefix(OUTPUT).ok()?.to_string_lossy().into_owned())
}

impl Kernel {
    /// Completes the `open` of a real file. `existing` is a link to it, if it existed before.
    pub(in crate::linux) fn attach_sink(
        &mut self,
        call: &Call,
        opened: Outcome,
        flags: i32,
        existing: Option<PathBuf>,
    ) -> Reply {
        let fd = match opened {
            _ if flags & libc::O_ACCMODE == libc::O_RDONLY => return Ok(opened),
            Outcome::Return(fd) => fd,
            Outcome::Pass if existing.is_some_and(|link| output_name(&link).is_some()) => self.forward(call)?,
            _ => return Ok(opened),
        };
        let Some(name) = output_name(descriptor_path(call, fd as i32).as_ref()) else {
            return Ok(Outcome::Return(fd));
        };
        // The name of an `O_TMPFILE` file holds the host's inode number.
        let name = if flags & libc::O_TMPFILE == libc::O_TMPFILE { "unnamed".to_owned() } else { name };
        let sink = Sink::new(name, self.processes[&call.process].job, &self.records);
        self.install(call, fd, File::new(Kind::Device(Box::new(sink)), flags & libc::O_NONBLOCK != 0))
    }

    /// Closes the files of a process that has ended, so that its records precede its exit.
    pub(in crate::linux) fn close_files_at_exit(&mut self, pid: Tid, status: ExitStatus) {
        for (_, file) in std::mem::take(&mut self.process(pid).files) {
            // A fault must not turn half a line into a malformed record.
            let is_cut_off = matches!(status, ExitStatus::Signal(_)) && Rc::strong_count(&file) == 1;
            if let Some(sink) = file.device::<Sink>().filter(|_| is_cut_off) {
                sink.discard_unfinished_line();
            }
        }
        self.output_bytes += self.records.borrow_mut().drain(&mut self.outputs);
    }
}
