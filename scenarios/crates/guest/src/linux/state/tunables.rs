//! The writable settings of a process.

use std::cell::Cell;
use std::os::unix::fs::FileExt;
use std::rc::Weak;
use std::{fs, io};

use crate::model::abi::{EACCES, EINVAL, EIO, ERANGE, ESRCH, Edges, Events, IN, OUT, Result};
use crate::model::device::Device;

#[derive(Clone, Copy, Debug)]
pub(in crate::linux) enum Setting {
    OomScoreAdjustment,
    CoredumpFilter,
}

/// The values of the settings. A child gets a copy.
#[derive(Clone, Copy, Debug)]
pub(in crate::linux) struct Tunables {
    oom_adjustment: i64,
    /// The lowest adjustment that needs no privilege.
    oom_floor: i64,
    coredump_filter: u32,
}

impl Default for Tunables {
    fn default() -> Tunables {
        Tunables { oom_adjustment: 0, oom_floor: 0, coredump_filter: 0x33 }
    }
}

/// Parses a decimal, octal or hexadecimal integer.
fn parse(bytes: &[u8]) -> Option<i64> {
    let text = str::from_utf8(bytes.split(|&byte| byte == 0).next()?.trim_ascii()).ok()?;
    let (digits, radix) = match text.strip_prefix(['+', '-']).unwrap_or(text) {
        hex if hex.starts_with("0x") || hex.starts_with("0X") => (&hex[2..], 16),
        digits => (digits, if digits.starts_with('0') { 8 } else { 10 }),
    };
    let value = i64::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with(['+', '-']))?;
    Some(if text.starts_with('-') { -value } else { value })
}

impl Tunables {
    pub(in crate::linux) fn text(self, setting: Setting) -> String {
        match setting {
            Setting::OomScoreAdjustment => format!("{}\n", self.oom_adjustment),
            Setting::CoredumpFilter => format!("{:08x}\n", self.coredump_filter),
        }
    }

    /// Returns the `oom_score` of a process that uses little memory.
    pub(in crate::linux) fn oom_score(self) -> i64 {
        (1000 + self.oom_adjustment) * 2 / 3
    }

    fn with(mut self, setting: Setting, value: i64, is_privileged: bool) -> Result<Tunables> {
        match (setting, value) {
            (Setting::OomScoreAdjustment, ..-1000 | 1001..) | (Setting::CoredumpFilter, ..0) => return Err(EINVAL),
            (Setting::CoredumpFilter, _) => self.coredump_filter = u32::try_from(value).or(Err(ERANGE))? & 0x1ff,
            _ if is_privileged => (self.oom_adjustment, self.oom_floor) = (value, value),
            _ if value < self.oom_floor => return Err(EACCES),
            _ => self.oom_adjustment = value,
        }
        Ok(self)
    }
}

/// A setting that is open for writing.
#[derive(Debug)]
pub(in crate::linux) struct OpenSetting {
    pub(in crate::linux) setting: Setting,
    pub(in crate::linux) values: Weak<Cell<Tunables>>,
    pub(in crate::linux) is_privileged: bool,
    /// The file that reads of the descriptor go to.
    pub(in crate::linux) placeholder: fs::File,
}

impl OpenSetting {
    pub(in crate::linux) fn show(&self, values: Tunables) -> io::Result<()> {
        self.placeholder.set_len(0)?;
        self.placeholder.write_all_at(values.text(self.setting).as_bytes(), 0)
    }
}

impl Device for OpenSetting {
    fn write(&self, bytes: &[u8]) -> Result<usize> {
        let values = self.values.upgrade().ok_or(ESRCH)?;
        values.set(values.get().with(self.setting, parse(bytes).ok_or(EINVAL)?, self.is_privileged)?);
        self.show(values.get()).map(|()| bytes.len()).or(Err(EIO))
    }

    fn is_regular(&self) -> bool {
        true
    }

    fn poll(&self) -> Events {
        IN | OUT
    }

    fn edges(&self) -> Edges {
        Edges::default()
    }
}
