//! Pseudo-terminals. The placeholders are real terminals of the machine's own `devpts`, so the
//! host's kernel keeps their settings and sessions. Their data is simulated, because the host
//! delivers it asynchronously.

use std::fs;
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Reply, fail};
use crate::linux::state::descriptors::Terminals;
use crate::linux::tracing::memory::i32_at;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EINVAL, ENOTTY};
use crate::model::device::terminal::{TERMIOS_SIZE, Terminal, TerminalEnd};
use crate::model::file::{File, Kind};

/// Answers the queries behind `isatty`, as a new pseudo-terminal of 24 rows and 80 columns does.
pub(super) fn describe_terminal(call: &Call, request: libc::Ioctl, argument: u64) -> Reply {
    // `tty_std_termios` of Linux, as a `struct termios2`.
    const FLAGS: [u32; 4] = [0x500, 0x5, 0xbf, 0x8a3b];
    const CHARACTERS: [u8; 20] = [0, 3, 28, 127, 21, 4, 0, 1, 0, 17, 19, 26, 0, 18, 15, 23, 22, 0, 0, 0];
    const SPEED: [u8; 4] = 38_400_u32.to_le_bytes();
    let settings = [FLAGS.map(u32::to_le_bytes).as_flattened(), &CHARACTERS, &SPEED, &SPEED].concat();
    let size = [24, 80, 0, 0].map(u16::to_le_bytes);
    let answer = match request {
        libc::TCGETS => &settings[..TERMIOS_SIZE],
        libc::TCGETS2 => &settings,
        libc::TIOCGWINSZ => size.as_flattened(),
        _ => return fail(ENOTTY),
    };
    call.memory.write(argument, answer)?;
    OK
}

impl Kernel {
    /// Returns whether a file is the output of a followed job, and the caller is Ruby.
    ///
    /// Ruby buffers a pipe, and has no variable that prevents it. Other programs must see the pipe:
    /// on a terminal, they would start pagers and interactive reporters.
    pub(super) fn looks_like_terminal(&self, call: &Call, file: &File) -> bool {
        let executable = || fs::read_link(format!("/proc/{}/exe", self.processes[&call.process].host));
        self.jobs.values().any(|job| job.console.is_followed_output(file))
            && executable()
                .is_ok_and(|path| path.file_name().unwrap_or_default().as_encoded_bytes().starts_with(b"ruby"))
    }

    /// Opens a terminal, if the path names one.
    pub(super) fn open_terminal(&mut self, call: &Call, path: &[u8], flags: i32) -> Option<Reply> {
        let name = path.strip_prefix(b"/dev/")?;
        let is_master = name == b"ptmx" || name == b"pts/ptmx";
        let is_slave = name == b"tty" || matches!(name.strip_prefix(b"pts/"), Some([b'0'..=b'9', ..]));
        (is_master || is_slave).then(|| self.install_terminal(call, is_master, flags))
    }

    /// Executes a call that opens a terminal.
    fn install_terminal(&mut self, call: &Call, is_master: bool, flags: i32) -> Reply {
        let fd = self.forward(call)?;
        if flags & libc::O_PATH != 0 {
            return Ok(Outcome::Return(fd));
        }
        let device = i32_at(&self.query_terminal(call, fd as Fd, libc::TIOCGDEV, 4)?, 0);
        let end = if is_master {
            let end = TerminalEnd::master(self.query_terminal(call, fd as Fd, libc::TCGETS, TERMIOS_SIZE)?);
            self.descriptors.terminals.open.insert(device, Rc::clone(&end.terminal));
            end
        } else {
            let terminal = self.descriptors.terminals.open.get(&device);
            TerminalEnd::slave(terminal.ok_or(Failure::Unsupported(" of a terminal that is not simulated"))?)
        };
        self.install(call, fd, File::new(Kind::Device(Box::new(end)), flags & libc::O_NONBLOCK != 0))
    }

    fn query_terminal(&mut self, call: &Call, fd: Fd, request: libc::Ioctl, len: usize) -> Result<Vec<u8>, Failure> {
        self.execute(call, Sysno::ioctl, &[fd as u64, u64::from(request as u32), SCRATCH_ADDRESS])?;
        Ok(call.memory.read(SCRATCH_ADDRESS, len)?)
    }

    pub(super) fn terminal_ioctl(
        &mut self,
        call: &Call,
        fd: Fd,
        end: &TerminalEnd,
        request: u32,
        argument: u64,
    ) -> Reply {
        let request = request as libc::Ioctl;
        let result = match request {
            libc::TIOCGPTPEER => return self.install_terminal(call, false, argument as i32),
            libc::TCSETS | libc::TCSETSW | libc::TCSETSF | libc::TCSETS2 | libc::TCSETSW2 | libc::TCSETSF2 => {
                if !Terminal::supports(call.memory.read(argument, TERMIOS_SIZE)?) {
                    return fail(EINVAL);
                }
                self.forward(call)?;
                let termios = self.query_terminal(call, fd, libc::TCGETS, TERMIOS_SIZE)?;
                if matches!(request, libc::TCSETSF | libc::TCSETSF2) {
                    end.terminal.borrow_mut().flush_input();
                }
                end.terminal.borrow_mut().configure(termios);
                0
            }
            libc::TCFLSH if argument as i32 != libc::TCOFLUSH => self.forward(call).inspect(|_| end.flush())?,
            libc::TIOCSWINSZ | libc::TIOCSIG | libc::TIOCNOTTY => {
                self.forward(call)?;
                self.notice_terminal_signals().map(|()| 0)?
            }
            libc::TCGETS
            | libc::TCGETS2
            | libc::TIOCGWINSZ
            | libc::TIOCGETD
            | libc::TIOCOUTQ
            | libc::TCFLSH
            | libc::TCSBRK
            | libc::TCSBRKP
            | libc::TIOCGPTN
            | libc::TIOCGDEV
            | libc::TIOCSPTLCK
            | libc::TIOCGPTLCK
            | libc::TIOCEXCL
            | libc::TIOCNXCL
            | libc::TIOCSCTTY => self.forward(call)?,
            libc::TIOCGSID | libc::TIOCGPGRP => {
                self.forward(call)?;
                call.memory.write(argument, &self.shown_id(call.memory.read_i32(argument)?).to_le_bytes())?;
                0
            }
            libc::TIOCSPGRP if call.memory.read_i32(argument) == Ok(INIT) => {
                call.memory.write(SCRATCH_ADDRESS, &self.real_id(INIT).to_le_bytes())?;
                self.execute(call, Sysno::ioctl, &[fd as u64, call.args[1], SCRATCH_ADDRESS])?
            }
            libc::TIOCSPGRP => self.forward(call)?,
            _ => return fail(ENOTTY),
        };
        Ok(Outcome::Return(result))
    }

    /// Sends the signals for the control characters that a call has written to a master.
    pub(in crate::linux::calls) fn send_terminal_signals(
        &mut self,
        call: &Call,
        fd: Fd,
        file: &File,
    ) -> Result<(), Failure> {
        let Some(end) = file.device::<TerminalEnd>() else { return Ok(()) };
        let signals = std::mem::take(&mut end.terminal.borrow_mut().signals);
        for signal in signals {
            self.execute(call, Sysno::ioctl, &[fd as u64, u64::from(libc::TIOCSIG as u32), signal as u64])?;
            self.notice_terminal_signals()?;
        }
        Ok(())
    }

    /// The host's kernel sends `SIGHUP` when a master is closed or a session leader exits.
    pub(super) fn notice_hangups(&mut self) -> Result<(), Error> {
        let Terminals { open, processes } = &mut self.descriptors.terminals;
        if open.is_empty() {
            return Ok(());
        }
        let before = open.len();
        open.retain(|_, terminal| !terminal.borrow().hung_up);
        let has_exited = std::mem::replace(processes, self.processes.len()) > self.processes.len();
        if has_exited || open.len() < before { self.notice_terminal_signals() } else { Ok(()) }
    }

    fn notice_terminal_signals(&mut self) -> Result<(), Error> {
        let all: Vec<_> = self.processes.keys().copied().collect();
        all.into_iter().try_for_each(|pid| self.notice_signal(pid, None))
    }
}
