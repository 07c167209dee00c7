//! The data path of a pseudo-terminal, with a basic line discipline.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use super::Device;
use crate::model::abi::{EAGAIN, EIO, ERR, Edges, Events, HUP, IN, MILLISECOND, Nanos, OUT, Result, when};

/// The size of the kernel's `termios`: four words of flags, the discipline and the characters.
pub(crate) const TERMIOS_SIZE: usize = 36;
const CHARACTERS: usize = 17;

/// The capacity of each direction.
const CAPACITY: usize = 16_384;
const MAX_LINE: usize = 4095;

/// The offset of a word in `termios`, and bits of its lower half.
type Flag = (usize, u16);

const ISTRIP: Flag = (0, 0o40);
const INLCR: Flag = (0, 0o100);
const IGNCR: Flag = (0, 0o200);
const ICRNL: Flag = (0, 0o400);
const IUCLC: Flag = (0, 0o1000);
const IXON: Flag = (0, 0o2000);
const IXANY: Flag = (0, 0o4000);
const IUTF8: Flag = (0, 0o40_000);
const OPOST: Flag = (4, 0o1);
const OLCUC: Flag = (4, 0o2);
const ONLCR: Flag = (4, 0o4);
const OCRNL: Flag = (4, 0o10);
const ISIG: Flag = (12, 0o1);
const ICANON: Flag = (12, 0o2);
const ECHO: Flag = (12, 0o10);
const ECHOE: Flag = (12, 0o20);
const ECHOK: Flag = (12, 0o40);
const ECHONL: Flag = (12, 0o100);
const NOFLSH: Flag = (12, 0o200);
const ECHOCTL: Flag = (12, 0o1000);
const ECHOKE: Flag = (12, 0o4000);
const IEXTEN: Flag = (12, 0o100_000);

/// `PARMRK`, `ONOCR`, `XTABS`, `TOSTOP`, `ECHOPRT` and `EXTPROC`.
const UNSUPPORTED: [Flag; 6] = [(0, 0o10), (4, 0o20), (4, 0o14_000), (12, 0o400), (12, 0o2000), (14, 1)];

/// An internal event: there is input, even if less than `VMIN`.
pub(crate) const ANY_INPUT: Events = 1 << 14;

const VERASE: usize = 2;
const VKILL: usize = 3;
const VEOF: usize = 4;
const VTIME: usize = 5;
const VMIN: usize = 6;
const VSTART: usize = 8;
const VSTOP: usize = 9;
const VEOL: usize = 11;
const VREPRINT: usize = 12;
const VWERASE: usize = 14;
const VLNEXT: usize = 15;
const VEOL2: usize = 16;

/// `VINTR`, `VQUIT` and `VSUSP`, each with its signal.
const SIGNALS: [(usize, i32); 3] = [(0, 2), (1, 3), (10, 20)];

#[derive(Debug, Default)]
pub(crate) struct Terminal {
    termios: Vec<u8>,
    /// What the slave can read.
    input: VecDeque<u8>,
    /// The lengths of the lines in `input`, in canonical mode. An empty line is an end of file.
    lines: VecDeque<usize>,
    /// The line that is being edited.
    line: Vec<u8>,
    /// What the master can read.
    output: VecDeque<u8>,
    /// While output is stopped, the echoes that are held back.
    held: Option<VecDeque<u8>>,
    /// Whether the last byte was `VLNEXT`.
    quotes_next: bool,
    /// The signals that are due to the foreground process group.
    pub(crate) signals: BTreeSet<i32>,
    /// Number of open descriptions of the slave, once there has been one.
    slaves: Option<usize>,
    pub(crate) hung_up: bool,
    edges: Edges,
}

impl Terminal {
    fn setting(&self, offset: usize) -> u8 {
        self.termios.get(offset).copied().unwrap_or(0)
    }

    fn has(&self, (word, bit): Flag) -> bool {
        u16::from_le_bytes([self.setting(word), self.setting(word + 1)]) & bit == bit
    }

    fn character(&self, index: usize) -> u8 {
        self.setting(CHARACTERS + index)
    }

    fn is(&self, byte: u8, index: usize) -> bool {
        byte != 0 && byte == self.character(index)
    }

    pub(crate) fn supports(termios: Vec<u8>) -> bool {
        let terminal = Terminal { termios, ..Terminal::default() };
        !UNSUPPORTED.into_iter().any(|flag| terminal.has(flag))
    }

    fn is_extension(&self, byte: u8, index: usize) -> bool {
        self.has(IEXTEN) && self.is(byte, index)
    }

    fn start_output(&mut self) {
        if let Some(held) = self.held.take() {
            self.output.extend(held);
            self.edges.wake_all();
        }
    }

    pub(crate) fn configure(&mut self, termios: Vec<u8>) {
        let was_canonical = self.has(ICANON);
        self.termios = termios;
        if !self.has(IXON) {
            self.start_output();
        }
        if was_canonical != self.has(ICANON) {
            self.quotes_next = false;
            self.input.extend(self.line.drain(..));
            self.lines = Some(self.input.len()).filter(|&len| len > 0 && !was_canonical).into_iter().collect();
        }
        self.edges.wake_all();
    }

    pub(crate) fn flush_input(&mut self) {
        (self.input, self.lines, self.line) = Default::default();
        self.edges.write += 1;
    }

    /// Returns whether the master, or else the slave, can write.
    fn has_room(&self, is_master: bool) -> bool {
        let used = if is_master { self.input.len() + self.lines.len() } else { self.output.len() };
        used < CAPACITY && (is_master || self.held.is_none())
    }

    fn print(&mut self, byte: u8) {
        let bytes: &[u8] = match byte {
            _ if !self.has(OPOST) => &[byte],
            b'\n' if self.has(ONLCR) => b"\r\n",
            b'\r' if self.has(OCRNL) => b"\n",
            _ if self.has(OLCUC) => &[byte.to_ascii_uppercase()],
            _ => &[byte],
        };
        // Without room, an echo is dropped.
        if self.output.len() + self.held.as_ref().map_or(0, VecDeque::len) < CAPACITY {
            self.held.as_mut().unwrap_or(&mut self.output).extend(bytes);
        }
    }

    fn echo(&mut self, byte: u8) {
        if self.has(ECHO) && self.has(ECHOCTL) && byte.is_ascii_control() && !b"\t\n".contains(&byte) {
            self.print(b'^');
            self.print(byte ^ 0x40);
        } else if self.has(ECHO) || (byte == b'\n' && self.has(ECHONL) && self.has(ICANON)) {
            self.print(byte);
        }
    }

    /// Processes a byte that the master has written.
    fn enter(&mut self, byte: u8) {
        let byte = if self.has(ISTRIP) { byte & 0x7f } else { byte };
        let byte = if self.has(IUCLC) && self.has(IEXTEN) { byte.to_ascii_lowercase() } else { byte };
        if std::mem::take(&mut self.quotes_next) {
            self.line.extend((self.line.len() < MAX_LINE).then_some(byte));
            return self.echo(byte);
        } else if self.has(IXON) && self.is(byte, VSTART) {
            return self.start_output();
        } else if self.has(IXON) && self.is(byte, VSTOP) {
            self.held.get_or_insert_default();
            return;
        } else if self.has(IXANY) {
            self.start_output();
        }
        if let Some((_, signal)) = SIGNALS.into_iter().find(|&(index, _)| self.has(ISIG) && self.is(byte, index)) {
            self.signals.insert(signal);
            if !self.has(NOFLSH) {
                self.flush_input();
                self.held.iter_mut().for_each(VecDeque::clear);
            }
            self.start_output();
            return self.echo(byte);
        }
        let byte = match byte {
            b'\r' if self.has(IGNCR) => return,
            b'\r' if self.has(ICRNL) => b'\n',
            b'\n' if self.has(INLCR) => b'\r',
            _ => byte,
        };
        if self.has(ICANON) {
            self.edit(byte);
        } else {
            self.echo(byte);
            self.input.push_back(byte);
        }
    }

    /// Erases a character, a word or the line.
    fn erase(&mut self, key: u8) {
        let (is_single, is_word) = (self.is(key, VERASE), self.is(key, VWERASE));
        let is_visual = if is_single {
            self.has(ECHOE)
        } else {
            is_word || [ECHOE, ECHOK, ECHOKE].into_iter().all(|flag| self.has(flag))
        };
        if !is_visual && !self.line.is_empty() {
            self.echo(key);
            if !is_single && self.has(ECHO) && self.has(ECHOK) {
                self.print(b'\n');
            }
        }
        let mut in_word = false;
        while let Some(start) = self.line.iter().rposition(|byte| !self.has(IUTF8) || byte & 0xc0 != 0x80) {
            let first = self.line[start];
            let is_letter = first.is_ascii_alphanumeric() || first == b'_' || first >= 0xc0;
            if is_word && in_word && !is_letter {
                break;
            }
            in_word = is_letter;
            self.line.truncate(start);
            if is_visual && self.has(ECHO) {
                let width =
                    if first.is_ascii_control() && first != b'\t' { 2 * usize::from(self.has(ECHOCTL)) } else { 1 };
                b"\x08 \x08".repeat(width).into_iter().for_each(|byte| self.print(byte));
            }
            if is_single {
                break;
            }
        }
    }

    fn edit(&mut self, byte: u8) {
        if self.is(byte, VERASE) || self.is(byte, VKILL) || self.is_extension(byte, VWERASE) {
            return self.erase(byte);
        } else if self.is_extension(byte, VLNEXT) {
            self.quotes_next = true;
            if self.has(ECHO) && self.has(ECHOCTL) {
                b"^\x08".iter().for_each(|&byte| self.print(byte));
            }
            return;
        } else if self.is_extension(byte, VREPRINT) && self.has(ECHO) {
            return [byte, b'\n'].into_iter().chain(self.line.clone()).for_each(|byte| self.echo(byte));
        }
        let ends_line = byte == b'\n' || self.is(byte, VEOL) || self.is_extension(byte, VEOL2) || self.is(byte, VEOF);
        if !self.is(byte, VEOF) {
            self.echo(byte);
            self.line.extend((ends_line || self.line.len() < MAX_LINE).then_some(byte));
        }
        if ends_line {
            self.lines.push_back(self.line.len());
            self.input.extend(self.line.drain(..));
        }
    }

    fn has_input(&self) -> bool {
        !self.input.is_empty() || !self.lines.is_empty()
    }

    fn take_input(&mut self, max: usize) -> Vec<u8> {
        let line = self.lines.pop_front();
        let len = line.unwrap_or(self.input.len()).min(max);
        if let Some(line) = line.filter(|&line| line > len) {
            self.lines.push_front(line - len);
        }
        self.input.drain(..len).collect()
    }
}

/// An open file description of the master or the slave.
#[derive(Debug)]
pub(crate) struct TerminalEnd {
    pub(crate) terminal: Rc<RefCell<Terminal>>,
    is_master: bool,
}

impl TerminalEnd {
    pub(crate) fn master(termios: Vec<u8>) -> TerminalEnd {
        TerminalEnd { terminal: Rc::new(RefCell::new(Terminal { termios, ..Terminal::default() })), is_master: true }
    }

    pub(crate) fn slave(terminal: &Rc<RefCell<Terminal>>) -> TerminalEnd {
        *terminal.borrow_mut().slaves.get_or_insert(0) += 1;
        TerminalEnd { terminal: Rc::clone(terminal), is_master: false }
    }

    /// Returns the `VMIN` and `VTIME` that apply to a read.
    pub(crate) fn read_conditions(&self) -> (usize, Nanos) {
        let terminal = self.terminal.borrow();
        if self.is_master || terminal.has(ICANON) {
            return (1, 0);
        }
        (terminal.character(VMIN).into(), Nanos::from(terminal.character(VTIME)) * 100 * MILLISECOND)
    }

    /// Discards what this end has not read.
    pub(crate) fn flush(&self) {
        let mut terminal = self.terminal.borrow_mut();
        if self.is_master {
            terminal.output.clear();
            terminal.edges.write += 1;
        } else {
            terminal.flush_input();
        }
    }
}

impl Device for TerminalEnd {
    fn read(&self, max: usize) -> Result<Vec<u8>> {
        let terminal = &mut *self.terminal.borrow_mut();
        terminal.edges.write += u64::from(!terminal.has_room(!self.is_master));
        match self.is_master {
            _ if max == 0 || terminal.hung_up => Ok(Vec::new()),
            true if !terminal.output.is_empty() => {
                Ok(terminal.output.drain(..max.min(terminal.output.len())).collect())
            }
            true if terminal.slaves == Some(0) => Err(EIO),
            false if terminal.has_input() => Ok(terminal.take_input(max)),
            _ => Err(EAGAIN),
        }
    }

    fn write(&self, bytes: &[u8]) -> Result<usize> {
        let terminal = &mut *self.terminal.borrow_mut();
        if terminal.hung_up {
            return Err(EIO);
        } else if !terminal.has_room(self.is_master) && !bytes.is_empty() {
            return Err(if terminal.slaves == Some(0) { EIO } else { EAGAIN });
        }
        let mut written = 0;
        while written < bytes.len() && terminal.has_room(self.is_master) {
            if self.is_master {
                terminal.enter(bytes[written])
            } else {
                terminal.print(bytes[written])
            }
            written += 1;
        }
        terminal.edges.read += 1;
        Ok(written)
    }

    fn is_stream(&self) -> bool {
        true
    }

    fn available(&self) -> Option<usize> {
        let terminal = self.terminal.borrow();
        Some(if self.is_master { terminal.output.len() } else { terminal.input.len() })
    }

    fn poll(&self) -> Events {
        let terminal = self.terminal.borrow();
        let has_input = if self.is_master { !terminal.output.is_empty() } else { terminal.has_input() };
        let is_short = matches!(self.read_conditions(), (minimum @ 2.., 0) if terminal.input.len() < minimum);
        when(has_input, ANY_INPUT)
            | when(has_input && !is_short, IN)
            | when(terminal.has_room(self.is_master), OUT)
            | when(terminal.slaves == Some(0), HUP)
            | when(terminal.hung_up, IN | OUT | ERR | HUP)
    }

    fn edges(&self) -> Edges {
        self.terminal.borrow().edges
    }
}

impl Drop for TerminalEnd {
    fn drop(&mut self) {
        let mut terminal = self.terminal.borrow_mut();
        terminal.hung_up |= self.is_master;
        terminal.slaves = terminal.slaves.map(|slaves| slaves - usize::from(!self.is_master));
        terminal.edges.wake_all();
    }
}
