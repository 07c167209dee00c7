//! Futexes.

pub(in crate::linux) mod owned;

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OK, OnSignal, Pointer, Reply, command, count, fail};
use crate::linux::tracing::status::mappings;
use crate::model::abi::{EAGAIN, EINVAL, ENOSYS, ETIMEDOUT};
use crate::model::clock::{Clock, Deadline};
use crate::model::scheduler::{FutexKey, Until};

const ANY: u32 = u32::MAX;

/// The arguments of `futex`, whose meaning depends on the operation.
#[derive(Clone, Copy)]
pub(super) struct Futex {
    pub(super) word: Pointer,
    pub(super) operation: i32,
    /// The value that a wait expects, or the number of threads to wake.
    pub(super) value: i32,
    /// The timeout of a wait. Operations on two words pass a second number of threads instead.
    pub(super) timeout: Pointer,
    pub(super) word2: Pointer,
    /// A bit set, the value that a requeue expects, or the encoded operation of `FUTEX_WAKE_OP`.
    pub(super) value3: i32,
}

impl Kernel {
    pub(super) fn futex(&mut self, call: &mut Call, futex: Futex) -> Reply {
        let Futex { word, operation, value, timeout, word2, value3 } = futex;
        let (limit, limit2, bits) = (value.max(1) as usize, timeout as i32, value3 as u32);
        let key = |address| futex_key(call, address, operation);
        match command(operation) {
            _ if call.woken => OK,
            libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if bits == 0 => fail(EINVAL),
            libc::FUTEX_WAIT => self.futex_wait(call, futex, ANY, false),
            libc::FUTEX_WAIT_BITSET => self.futex_wait(call, futex, bits, true),
            libc::FUTEX_WAKE => count(self.wake_futex(key(word)?, limit, ANY)),
            libc::FUTEX_WAKE_BITSET => count(self.wake_futex(key(word)?, limit, bits)),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE if value < 0 || limit2 < 0 => fail(EINVAL),
            libc::FUTEX_CMP_REQUEUE if call.memory.read_i32(word)? != value3 => fail(EAGAIN),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                let (from, to) = (key(word)?, key(word2)?);
                let woken = self.wake_futex(from, value as usize, ANY);
                count(woken + self.scheduler.futex_requeue(from, to, limit2 as usize))
            }
            libc::FUTEX_WAKE_OP => {
                let (first, second) = (key(word)?, key(word2)?);
                let (new, wakes) = wake_op(value3, call.memory.read_i32(word2)?).ok_or(ENOSYS)?;
                call.memory.write(word2, &new.to_le_bytes())?;
                let second_limit = if wakes { limit2.max(1) as usize } else { 0 };
                count(self.wake_futex(first, limit, ANY) + self.wake_futex(second, second_limit, ANY))
            }
            libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2 | libc::FUTEX_TRYLOCK_PI => self.futex_lock(call, futex),
            libc::FUTEX_UNLOCK_PI => self.futex_unlock(call, futex),
            _ => fail(ENOSYS),
        }
    }

    fn futex_wait(&mut self, call: &mut Call, futex: Futex, bits: u32, absolute: bool) -> Reply {
        let Futex { word, operation, value: expected, timeout, .. } = futex;
        if !call.retried {
            let clock = if operation & libc::FUTEX_CLOCK_REALTIME != 0 { Clock::Wall } else { Clock::Monotonic };
            let deadline = |at| if absolute { Deadline { clock, at } } else { self.time.after(at) };
            call.deadline = call.memory.read_timeout(timeout, 1)?.map(deadline);
        } else if self.has_expired(call) {
            return fail(ETIMEDOUT);
        }
        let key = futex_key(call, word, operation)?;
        if call.memory.read_i32(word)? != expected {
            return fail(EAGAIN);
        }
        self.block(call, Until::Futex { key, bits }, OnSignal::Restart, fail(ETIMEDOUT))
    }

    pub(super) fn wake_futex(&mut self, key: FutexKey, limit: usize, bits: u32) -> usize {
        let woken = self.scheduler.futex_wake(key, limit, bits);
        for tid in woken {
            self.threads
                .get_mut(tid)
                .and_then(|thread| thread.call.as_mut())
                .into_iter()
                .for_each(|call| call.woken = true);
        }
        woken.len()
    }
}

/// Returns the key of the futex at an address.
fn futex_key(call: &Call, address: Pointer, operation: i32) -> Result<FutexKey, Failure> {
    if !address.is_multiple_of(4) {
        return Err(EINVAL.into());
    }
    if operation & libc::FUTEX_PRIVATE_FLAG == 0 {
        let mapping = mappings(call.memory.0)?.into_iter().find(|mapping| mapping.range.contains(&address));
        if let Some(shared) = mapping.filter(|mapping| mapping.permissions.ends_with('s')) {
            return Ok(FutexKey::Shared { inode: shared.inode, offset: shared.offset + address - shared.range.start });
        }
    }
    Ok(FutexKey::Private { process: call.process, address })
}

/// Applies the operation of `FUTEX_WAKE_OP`. Returns the new value and the comparison's result.
fn wake_op(encoded: i32, old: i32) -> Option<(i32, bool)> {
    let (operand, comparand) = (encoded << 8 >> 20, encoded << 20 >> 20);
    let operand = if encoded < 0 { 1 << (operand & 31) } else { operand };
    let new = [operand, old.wrapping_add(operand), old | operand, old & !operand, old ^ operand];
    let wakes =
        [old == comparand, old != comparand, old < comparand, old <= comparand, old > comparand, old >= comparand];
    Some((*new.get((encoded >> 28 & 7) as usize)?, *wakes.get((encoded >> 24 & 15) as usize)?))
}
