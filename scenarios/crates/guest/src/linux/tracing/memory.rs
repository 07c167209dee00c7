//! Reads and writes the memory of a guest.

use std::io::{IoSlice, IoSliceMut};

use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

use super::sys::PAGE;
use crate::model::abi::{EFAULT, EINVAL, ENAMETOOLONG, Nanos, Result, SECOND};

const PATH_MAX: usize = 4096;
const IOV_MAX: u64 = 1024;

#[derive(Clone, Copy, Debug)]
pub(in crate::linux) struct Memory(pub(in crate::linux) Pid);

/// The data argument of a read or write.
#[derive(Clone, Copy)]
pub(in crate::linux) enum Data {
    /// The address and length of one buffer.
    Buffer(u64, u64),
    /// The address and number of `iovec` structures.
    Vector(u64, u64),
}

/// The buffers of a vectored read or write.
pub(in crate::linux) struct Buffers(Vec<RemoteIoVec>);

impl Buffers {
    pub(in crate::linux) fn single(address: u64, len: u64) -> Buffers {
        Buffers(vec![RemoteIoVec { base: address as usize, len: len.min(i32::MAX as u64) as usize }])
    }

    pub(in crate::linux) fn len(&self) -> usize {
        self.0.iter().map(|buffer| buffer.len).sum()
    }

    /// Drops the first bytes.
    pub(in crate::linux) fn skip(&mut self, mut count: usize) {
        for buffer in &mut self.0 {
            let skipped = count.min(buffer.len);
            (buffer.base, buffer.len, count) =
                (buffer.base.wrapping_add(skipped), buffer.len - skipped, count - skipped);
        }
    }
}

/// Returns the little-endian word at an offset.
pub(in crate::linux) fn u64_at(bytes: &[u8], offset: usize) -> u64 {
    bytes[offset..].first_chunk().map_or(0, |word| u64::from_le_bytes(*word))
}

pub(in crate::linux) fn i32_at(bytes: &[u8], offset: usize) -> i32 {
    bytes[offset..].first_chunk().map_or(0, |word| i32::from_le_bytes(*word))
}

pub(in crate::linux) fn to_bytes(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

impl Memory {
    pub(in crate::linux) fn gather(self, buffers: &Buffers, len: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; len];
        let complete = len == 0 || process_vm_readv(self.0, &mut [IoSliceMut::new(&mut bytes)], &buffers.0) == Ok(len);
        if complete { Ok(bytes) } else { Err(EFAULT) }
    }

    pub(in crate::linux) fn scatter(self, buffers: &Buffers, bytes: &[u8]) -> Result<()> {
        let complete =
            bytes.is_empty() || process_vm_writev(self.0, &[IoSlice::new(bytes)], &buffers.0) == Ok(bytes.len());
        if complete { Ok(()) } else { Err(EFAULT) }
    }

    pub(in crate::linux) fn read(self, address: u64, len: usize) -> Result<Vec<u8>> {
        self.gather(&Buffers::single(address, len as u64), len)
    }

    pub(in crate::linux) fn write(self, address: u64, bytes: &[u8]) -> Result<()> {
        self.scatter(&Buffers::single(address, bytes.len() as u64), bytes)
    }

    /// Writes an optional result: nothing if the address is null.
    pub(in crate::linux) fn write_optional(self, address: u64, bytes: &[u8]) -> Result<()> {
        if address == 0 { Ok(()) } else { self.write(address, bytes) }
    }

    pub(in crate::linux) fn read_i32(self, address: u64) -> Result<i32> {
        Ok(i32_at(&self.read(address, 4)?, 0))
    }

    pub(in crate::linux) fn read_words<const N: usize>(self, address: u64) -> Result<[u64; N]> {
        let bytes = self.read(address, 8 * N)?;
        Ok(std::array::from_fn(|index| u64_at(&bytes, 8 * index)))
    }

    pub(in crate::linux) fn read_iovec(self, address: u64, count: u64) -> Result<Buffers> {
        if count > IOV_MAX {
            return Err(EINVAL);
        }
        let entries = self.read(address, 16 * count as usize)?;
        if entries.chunks(16).any(|entry| (u64_at(entry, 8) as i64) < 0) {
            return Err(EINVAL);
        }
        let buffers = entries.chunks(16).flat_map(|entry| Buffers::single(u64_at(entry, 0), u64_at(entry, 8)).0);
        Ok(Buffers(buffers.collect()))
    }

    pub(in crate::linux) fn buffers(self, data: Data) -> Result<Buffers> {
        match data {
            Data::Buffer(address, len) => Ok(Buffers::single(address, len)),
            Data::Vector(address, count) => self.read_iovec(address, count),
        }
    }

    pub(in crate::linux) fn read_path(self, address: u64) -> Result<Vec<u8>> {
        let mut path = Vec::new();
        while path.len() < PATH_MAX {
            let at = address.wrapping_add(path.len() as u64);
            let chunk = self.read(at, (PAGE - at as usize % PAGE).min(256))?;
            let end = chunk.iter().position(|&byte| byte == 0);
            path.extend(&chunk[..end.unwrap_or(chunk.len())]);
            if end.is_some() {
                return Ok(path);
            }
        }
        Err(ENAMETOOLONG)
    }

    /// Reads a `timespec` or a `timeval`. `unit` is that of its second field.
    pub(in crate::linux) fn read_time(self, address: u64, unit: Nanos) -> Result<Nanos> {
        let [seconds, fraction] = self.read_words(address)?;
        if (seconds as i64) < 0 || fraction >= SECOND / unit {
            return Err(EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND).saturating_add(fraction * unit).min(i64::MAX as u64))
    }

    /// Reads a timeout. A null pointer means none.
    pub(in crate::linux) fn read_timeout(self, address: u64, unit: Nanos) -> Result<Option<Nanos>> {
        (address != 0).then(|| self.read_time(address, unit)).transpose()
    }
}

/// Encodes a `timespec` or a `timeval`.
pub(in crate::linux) fn time_bytes(time: Nanos, unit: Nanos) -> Vec<u8> {
    to_bytes(&[time / SECOND, time % SECOND / unit])
}
