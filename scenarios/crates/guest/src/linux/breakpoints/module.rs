//! An executable mapping of a file, and the breakpoints in it. Addresses are those of the process.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::binary::Binary;
use crate::Error;
use crate::linux::tracing::elf;
use crate::linux::tracing::status::Mapping;
use crate::linux::tracing::sys::PAGE;
use crate::linux::x86_64::sites::INT3;

/// Many breakpoints are planted in pieces of this size.
const CHUNK: u64 = 16 * PAGE as u64;

#[derive(Clone)]
pub(in crate::linux) struct Module {
    pub(in crate::linux) range: Range<u64>,
    pub(in crate::linux) path: String,
    pub(super) binary: Arc<Binary>,
    /// What the loader has added to the addresses of the file.
    bias: u64,
    inode: u64,
}

impl Module {
    pub(in crate::linux) fn open(host: Pid, mapping: &Mapping) -> Option<Module> {
        let binary = Binary::load(&elf::open_mapped(host, mapping)?)?;
        let start = mapping.range.start.wrapping_sub(mapping.offset).wrapping_add(binary.offset);
        let bias = start.wrapping_sub(binary.address);
        Some(Module { range: mapping.range.clone(), path: mapping.name.clone(), binary, bias, inode: mapping.inode })
    }

    /// Returns whether a mapping is still this one. Its file may have been renamed or deleted.
    pub(in crate::linux) fn is(&self, mapping: &Mapping) -> bool {
        self.range == mapping.range && self.inode == mapping.inode
    }

    pub(in crate::linux) fn file_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    pub(in crate::linux) fn function_at(&self, address: u64) -> Option<usize> {
        self.binary.function_at(address.wrapping_sub(self.bias))
    }

    pub(in crate::linux) fn entry(&self, function: usize) -> u64 {
        self.binary.functions[function].range.start.wrapping_add(self.bias)
    }

    pub(in crate::linux) fn relocate(&self, address: u64) -> u64 {
        address.wrapping_add(self.bias)
    }

    /// Returns the function, the file, and the address as `addr2line` takes it.
    pub(in crate::linux) fn describe(&self, address: u64) -> String {
        let place = format!("{}+{:#x}", self.file_name(), address.wrapping_sub(self.bias));
        match self.function_at(address).map(|index| &self.binary.functions[index]) {
            Some(function) if !function.symbol.is_empty() => {
                format!("in {:.160} at {place}", function.name())
            }
            _ => format!("at {place}"),
        }
    }

    fn original(&self, address: u64) -> Option<u8> {
        self.binary.byte(address.wrapping_sub(self.bias))
    }

    /// Plants a breakpoint at the entry of each selected function.
    pub(in crate::linux) fn plant_entries(&self, host: Pid, select: impl FnMut(&usize) -> bool) -> Result<(), Error> {
        let entries = (0..self.binary.functions.len()).filter(select).map(|index| self.entry(index));
        let entries: Vec<u64> = entries.filter(|entry| self.range.contains(entry)).collect();
        let memory = File::options().read(true).write(true).open(format!("/proc/{host}/mem"))?;
        for chunk in entries.chunk_by(|one, other| one / CHUNK == other / CHUNK) {
            let (start, mut is_changed) = (chunk[0], false);
            let mut bytes = vec![0; (chunk[chunk.len() - 1] + 1 - start) as usize];
            memory.read_exact_at(&mut bytes, start)?;
            for &entry in chunk {
                let byte = &mut bytes[(entry - start) as usize];
                if Some(*byte) == self.original(entry) {
                    (*byte, is_changed) = (INT3, true);
                }
            }
            if is_changed {
                memory.write_all_at(&bytes, start)?;
            }
        }
        Ok(())
    }

    /// Plants a breakpoint, unless the code has been unmapped or changed.
    pub(in crate::linux) fn plant(&self, host: Pid, address: u64) -> Result<(), Error> {
        let is_intact = |(at, &byte): (u64, &u8)| byte == INT3 || self.original(at).is_none_or(|own| own == byte);
        match read_word(host, address) {
            Some(word) if self.range.contains(&address) && (address & !7..).zip(&word).all(is_intact) => {
                write_byte(host, address, word, INT3)
            }
            _ => Ok(()),
        }
    }

    /// Removes a breakpoint. Returns whether there was one.
    pub(in crate::linux) fn remove(&self, host: Pid, address: u64) -> Result<bool, Error> {
        match (read_word(host, address), self.original(address)) {
            (Some(word), Some(original)) if word[address as usize % 8] == INT3 && original != INT3 => {
                write_byte(host, address, word, original).map(|()| true)
            }
            _ => Ok(false),
        }
    }
}

/// Reads the aligned word that contains an address.
fn read_word(host: Pid, address: u64) -> Option<[u8; 8]> {
    ptrace::read(host, (address & !7) as ptrace::AddressType).ok().map(i64::to_le_bytes)
}

fn write_byte(host: Pid, address: u64, mut word: [u8; 8], byte: u8) -> Result<(), Error> {
    word[address as usize % 8] = byte;
    Ok(ptrace::write(host, (address & !7) as ptrace::AddressType, i64::from_le_bytes(word))?)
}
