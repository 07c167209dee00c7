//! Reads what the host's kernel knows about a guest thread.

use std::fs::{self, File};
use std::io::{self, Read};
use std::str::FromStr;

use nix::unistd::Pid;

use super::identity::file_id;
use super::sys::PAGE;

/// The content of `/proc/TID/status`.
#[derive(Default)]
pub(in crate::linux) struct Status(String);

impl Status {
    pub(in crate::linux) fn of(tid: Pid) -> io::Result<Status> {
        let mut bytes = Vec::with_capacity(4096);
        File::open(format!("/proc/{tid}/status"))?.read_to_end(&mut bytes)?;
        Ok(Status(String::from_utf8_lossy(&bytes).into_owned()))
    }

    pub(in crate::linux) fn field(&self, name: &str) -> &str {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).unwrap_or_default().trim()
    }

    /// Returns a set of signals, such as `SigBlk`.
    pub(in crate::linux) fn signals(&self, name: &str) -> u64 {
        u64::from_str_radix(self.field(name), 16).unwrap_or(0)
    }

    /// Replaces a set of signals.
    pub(in crate::linux) fn with_signals(self, name: &str, set: u64) -> Status {
        Status(format!("{name}:{set:x}\n{}", self.0))
    }

    /// Returns an id as guests see it, such as `NSpid`.
    pub(in crate::linux) fn guest_id(&self, name: &str) -> i32 {
        self.field(name).split_whitespace().last().and_then(|id| id.parse().ok()).unwrap_or(0)
    }

    pub(in crate::linux) fn is_sleeping(&self) -> bool {
        self.field("State").starts_with('S')
    }
}

/// Returns a numeric field of a thread's `stat`, by its number in proc_pid_stat(5).
pub(in crate::linux) fn stat_field<T: FromStr>(tid: Pid, number: usize) -> io::Result<T> {
    let mut bytes = [0; 1024];
    let len = File::open(format!("/proc/{tid}/task/{tid}/stat"))?.read(&mut bytes)?;
    // The thread's name is field 2, and may contain spaces.
    let after_name = bytes[..len].rsplit(|&byte| byte == b')').next().unwrap_or_default();
    let field = after_name.split(|&byte| byte == b' ').nth(number - 2).unwrap_or_default();
    String::from_utf8_lossy(field).parse().map_err(|_| io::ErrorKind::InvalidData.into())
}

/// Returns the standard signals that have a handler. This is faster than reading the [`Status`].
pub(in crate::linux) fn caught_signals(tid: Pid) -> io::Result<u64> {
    stat_field(tid, 34)
}

/// Returns the bytes of anonymous memory that a process has touched.
pub(in crate::linux) fn resident_bytes(tid: Pid) -> io::Result<u64> {
    let text = fs::read_to_string(format!("/proc/{tid}/statm"))?;
    let pages = |index| text.split(' ').nth(index).and_then(|field| field.parse::<u64>().ok()).unwrap_or(0);
    Ok(pages(1).saturating_sub(pages(2)) * PAGE as u64)
}

/// Returns the file offset and the status flags of a descriptor.
pub(in crate::linux) fn position_and_flags(tid: Pid, fd: i32) -> io::Result<(u64, i32)> {
    let mut bytes = [0; 64];
    let len = File::open(format!("/proc/{tid}/fdinfo/{fd}"))?.read(&mut bytes)?;
    let info = Status(String::from_utf8_lossy(&bytes[..len]).into_owned());
    Ok((info.field("pos").parse().unwrap_or(0), i32::from_str_radix(info.field("flags"), 8).unwrap_or(0)))
}

/// A line of `/proc/TID/maps`.
pub(in crate::linux) struct Mapping {
    pub(in crate::linux) range: std::ops::Range<u64>,
    pub(in crate::linux) permissions: String,
    pub(in crate::linux) offset: u64,
    pub(in crate::linux) device: u64,
    pub(in crate::linux) inode: u64,
    pub(in crate::linux) name: String,
}

impl Mapping {
    /// Extends an anonymous mapping by the next, if that continues it. Returns whether it does.
    pub(in crate::linux) fn join(&mut self, next: &Mapping) -> bool {
        let is_alike = self.permissions == next.permissions && self.name == next.name;
        let continues = is_alike && self.device == 0 && self.range.end == next.range.start;
        if continues {
            self.range.end = next.range.end;
        }
        continues
    }

    pub(in crate::linux) fn parse(line: &str) -> Option<Mapping> {
        let hex = |text: &str| u64::from_str_radix(text, 16).ok();
        let fields: Vec<&str> = line.splitn(6, ' ').collect();
        let (start, end) = fields.first()?.split_once('-')?;
        let (major, minor) = fields.get(3)?.split_once(':')?;
        let device = nix::sys::stat::makedev(hex(major)?, hex(minor)?);
        Some(Mapping {
            range: hex(start)?..hex(end)?,
            permissions: (*fields.get(1)?).to_owned(),
            offset: hex(fields.get(2)?)?,
            device,
            inode: file_id(device, fields.get(4)?.parse().ok()?),
            name: fields.get(5).map_or("", |name| name.trim()).to_owned(),
        })
    }
}

pub(in crate::linux) fn mappings(tid: Pid) -> io::Result<Vec<Mapping>> {
    Ok(String::from_utf8_lossy(&fs::read(format!("/proc/{tid}/maps"))?).lines().filter_map(Mapping::parse).collect())
}
