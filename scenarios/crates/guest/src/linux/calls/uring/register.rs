//! `io_uring_register`: buffers, an `eventfd`, and the list of operations.

use std::ops::Range;

use super::operations::{LAST_OPERATION, is_supported};
use super::unsupported::of_registration;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd, OK, Pointer, Reply, count, fail};
use crate::linux::state::refusals::Attempt;
use crate::linux::state::ring::Ring;
use crate::model::abi::{EBUSY, EFAULT, EINVAL, ENXIO, EOPNOTSUPP, Result};
use crate::model::file::Kind;

const BUFFERS: u32 = 0;
const UNREGISTER_BUFFERS: u32 = 1;
const EVENTFD: u32 = 4;
const UNREGISTER_EVENTFD: u32 = 5;
const PROBE: u32 = 8;
const BUFFERS2: u32 = 15;
const BUFFERS_UPDATE: u32 = 16;

const MAX_BUFFERS: u32 = 1 << 14;
const MAX_BUFFER_SIZE: u64 = 1 << 30;

/// The size of `io_uring_rsrc_register` and of `io_uring_rsrc_update2`.
const RESOURCES: u32 = 32;
const SPARSE: u64 = 1;

fn read_buffers(call: &Call, vector: Pointer, len: u32) -> Result<Vec<Range<u64>>> {
    let read = |index: u32| match call.memory.read_words(vector.wrapping_add(16 * u64::from(index)))? {
        [0, 0] => Ok(0..0),
        [start, len @ 1..=MAX_BUFFER_SIZE] => {
            call.memory.read(start, 1)?;
            call.memory.read(start + len - 1, 1).map(|_| start..start + len)
        }
        _ => Err(EFAULT),
    };
    (0..len).map(read).collect()
}

/// Refuses tags, with which a guest would expect a completion when a buffer is released.
fn check_no_tags(call: &Call, tags: Pointer, len: u32) -> Result<()> {
    let has_tags = tags != 0 && call.memory.read(tags, 8 * len as usize)?.iter().any(|&byte| byte != 0);
    if has_tags { Err(EINVAL) } else { Ok(()) }
}

fn register_buffers(call: &Call, ring: &Ring, vector: Option<Pointer>, len: u32, tags: Pointer) -> Reply {
    if ring.buffers.borrow().is_some() {
        return fail(EBUSY);
    } else if !(1..=MAX_BUFFERS).contains(&len) {
        return fail(EINVAL);
    }
    check_no_tags(call, tags, len)?;
    let empty = || Ok(std::iter::repeat_n(0..0, len as usize).collect());
    ring.buffers.replace(Some(vector.map_or_else(empty, |vector| read_buffers(call, vector, len))?));
    OK
}

fn update_buffers(call: &Call, ring: &Ring, update: Pointer) -> Reply {
    let [first, vector, tags, len] = call.memory.read_words(update)?;
    let mut buffers = ring.buffers.borrow_mut();
    let end = first.checked_add(len).filter(|_| len > 0).ok_or(EINVAL)?;
    let slots = buffers.as_mut().ok_or(ENXIO)?.get_mut(first as usize..end as usize).ok_or(EINVAL)?;
    check_no_tags(call, tags, len as u32)?;
    slots.clone_from_slice(&read_buffers(call, vector, len as u32)?);
    count(slots.len())
}

fn probe(call: &Call, table: Pointer, len: u32) -> Reply {
    let len = len.min(u32::from(LAST_OPERATION) + 1) as u8;
    if call.memory.read(table, 16 + 8 * usize::from(len))?.iter().any(|&byte| byte != 0) {
        return fail(EINVAL);
    }
    let header = [LAST_OPERATION, len].into_iter().chain([0; 14]);
    let entries = (0..len).flat_map(|code| [code, 0, is_supported(code).into(), 0, 0, 0, 0, 0]);
    call.memory.write(table, &header.chain(entries).collect::<Vec<_>>())?;
    OK
}

impl Kernel {
    pub(in crate::linux::calls) fn io_uring_register(
        &mut self,
        call: &Call,
        fd: Fd,
        command: u32,
        argument: Pointer,
        len: u32,
    ) -> Reply {
        let file = self.ring_file(call, fd)?;
        let ring = file.device::<Ring>().ok_or(EOPNOTSUPP)?;
        match (command, argument, len) {
            (BUFFERS, 0, _) => fail(EFAULT),
            (BUFFERS, ..) => register_buffers(call, ring, Some(argument), len, 0),
            (BUFFERS2, _, RESOURCES) => match call.memory.read_words(argument)? {
                [head, 0, vector, tags] if head >> 32 == 0 || (head >> 32, vector) == (SPARSE, 0) => {
                    register_buffers(call, ring, (vector != 0).then_some(vector), head as u32, tags)
                }
                _ => fail(EINVAL),
            },
            (BUFFERS_UPDATE, _, RESOURCES) => update_buffers(call, ring, argument),
            (UNREGISTER_BUFFERS, 0, 0) => ring.buffers.take().map_or(fail(ENXIO), |_| OK),
            (EVENTFD, _, 1) if ring.eventfd.borrow().is_some() => fail(EBUSY),
            (EVENTFD, _, 1) => {
                let fd = call.memory.read_i32(argument)?;
                self.check_open(call, fd)?;
                let counter = self.file(call, fd).filter(|file| matches!(file.kind, Kind::Event(_)));
                ring.eventfd.replace(Some(counter.ok_or(EINVAL)?));
                OK
            }
            (UNREGISTER_EVENTFD, 0, 0) => ring.eventfd.take().map_or(fail(ENXIO), |_| OK),
            (PROBE, 1.., ..=256) => probe(call, argument, len),
            (UNREGISTER_BUFFERS | EVENTFD | UNREGISTER_EVENTFD | PROBE | BUFFERS2 | BUFFERS_UPDATE, ..) => fail(EINVAL),
            _ => {
                self.refuse_feature(call, &of_registration(command), Attempt::Call);
                fail(EINVAL)
            }
        }
    }
}
