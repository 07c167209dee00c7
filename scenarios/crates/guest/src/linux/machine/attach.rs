//! Runs a command whose standard streams belong to the user of a machine.

use std::rc::Rc;

use nix::unistd::{Pid, getpgid};

use crate::attached::Streams;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::stdio::{HostTerminal, Stdio};
use crate::linux::state::console::{CAPACITY, Console, RunningJob};
use crate::linux::tracing::status::stat_field;
use crate::model::device::terminal::TerminalEnd;
use crate::model::file::{File, Kind};
use crate::model::pipe::pipe;
use crate::model::scheduler::Tid;
use crate::{Attached, Command, Error, WindowSize};

fn pipes() -> (Streams, [Rc<File>; 3]) {
    let [(stdin, input), (output, stdout), (errors, stderr)] = [(); 3].map(|()| pipe(CAPACITY, false));
    let files = [Kind::PipeReader(stdin), Kind::PipeWriter(stdout), Kind::PipeWriter(stderr)];
    (Streams::Pipes { input: Some(input), outputs: [output, errors] }, files.map(|kind| File::new(kind, false)))
}

/// Returns the foreground process group of a process's terminal, as the host knows it.
fn foreground_group(process: Pid) -> Option<Pid> {
    stat_field(process, 8).ok().map(Pid::from_raw)
}

impl Kernel {
    pub(super) fn attach_job(&mut self, command: &Command, size: Option<WindowSize>) -> Result<Attached, Error> {
        let stdio = size.map_or(Stdio::Pipes, Stdio::Terminal);
        let (pid, terminal) = self.create_process(command, false, stdio)?;
        let (streams, files) = terminal.map_or_else(pipes, |terminal| self.simulate_terminal(terminal));
        let input = Rc::downgrade(&files[0]);
        self.begin_program(pid, files, stdio)?;
        let job = self.add_job(RunningJob { leader: Some(pid), console: Console::new().0, is_attached: true });
        Ok(Attached { job, input, streams })
    }

    fn simulate_terminal(&mut self, host: HostTerminal) -> (Streams, [Rc<File>; 3]) {
        let master = TerminalEnd::master(host.termios);
        self.descriptors.terminals.open.insert(host.device, Rc::clone(&master.terminal));
        let slave = File::new(Kind::Device(Box::new(TerminalEnd::slave(&master.terminal))), false);
        (Streams::Terminal { master, _host_master: host.master }, [(); 3].map(|()| Rc::clone(&slave)))
    }

    /// Sends the signals for the control characters in a job's input.
    pub(super) fn signal_foreground(&mut self, attached: &Attached) -> Result<(), Error> {
        let Some(terminal) = attached.terminal() else { return Ok(()) };
        let signals = std::mem::take(&mut terminal.borrow_mut().signals);
        for signal in signals {
            let mut members = self.processes_of(attached.job);
            members.retain(|pid| {
                let host = self.processes[pid].host;
                getpgid(Some(host)).ok() == foreground_group(host)
            });
            members.into_iter().try_for_each(|pid| self.raise(pid, None, signal))?;
        }
        Ok(())
    }

    pub(super) fn awaits_input(&self, attached: &Attached) -> bool {
        let input = attached.input.upgrade();
        // A program can also open its terminal again, as `/dev/tty`.
        let is_terminal = |file: &File| {
            let ends = file.device::<TerminalEnd>().zip(attached.terminal());
            ends.is_some_and(|(end, terminal)| Rc::ptr_eq(&end.terminal, terminal))
        };
        let is_input = |file: &File| is_terminal(file) || input.as_ref().is_some_and(|input| file.contains(input));
        let waits =
            |tid: &Tid| self.scheduler.awaited_files(*tid).into_iter().flatten().any(|(file, _)| is_input(file));
        self.threads.keys().any(waits)
    }
}
