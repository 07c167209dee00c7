//! A command whose standard streams belong to the user of a machine.

use std::cell::RefCell;
use std::fs;
use std::rc::{Rc, Weak};

use crate::Job;
use crate::model::device::Device;
use crate::model::device::terminal::{Terminal, TerminalEnd};
use crate::model::file::File;
use crate::model::pipe::{Reader, Writer};

/// The size of a terminal.
#[derive(Clone, Copy, Debug)]
pub struct WindowSize {
    /// The number of lines.
    pub rows: u16,
    /// The number of characters in a line.
    pub columns: u16,
}

/// A job that [`Machine::attach`](crate::Machine::attach) has started.
pub struct Attached {
    pub(crate) job: Job,
    /// The job's end of its standard input.
    pub(crate) input: Weak<File>,
    pub(crate) streams: Streams,
}

pub(crate) enum Streams {
    Pipes {
        /// `None` once it is closed.
        input: Option<Writer>,
        outputs: [Reader; 2],
    },
    Terminal {
        master: TerminalEnd,
        /// The host's kernel hangs the terminal up when this descriptor is closed.
        _host_master: fs::File,
    },
}

impl Attached {
    /// Returns its job.
    pub fn job(&self) -> Job {
        self.job
    }

    /// Appends to its standard input. Input that it cannot take is lost, as on a terminal.
    pub fn write(&mut self, bytes: &[u8]) {
        let _ = match &self.streams {
            Streams::Pipes { input, .. } => input.as_ref().map(|pipe| pipe.write(bytes)),
            Streams::Terminal { master, .. } => Some(master.write(bytes)),
        };
    }

    /// Ends its standard input, unless that is a terminal.
    pub fn close_input(&mut self) {
        if let Streams::Pipes { input, .. } = &mut self.streams {
            *input = None;
        }
    }

    /// Takes the new bytes of its standard output and its standard error. A terminal merges them.
    pub fn take_output(&mut self) -> [Vec<u8>; 2] {
        match &self.streams {
            Streams::Pipes { outputs, .. } => {
                outputs.each_ref().map(|pipe| pipe.read(usize::MAX, false).unwrap_or_default().bytes)
            }
            Streams::Terminal { master, .. } => [master.read(usize::MAX).unwrap_or_default(), Vec::new()],
        }
    }

    pub(crate) fn terminal(&self) -> Option<&Rc<RefCell<Terminal>>> {
        match &self.streams {
            Streams::Pipes { .. } => None,
            Streams::Terminal { master, .. } => Some(&master.terminal),
        }
    }
}
