//! User ids, group ids and capabilities. They exist only in the supervisor: for the host's kernel,
//! all guests are one user, whose only capability lets the supervisor choose process ids.

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, Pointer, Reply, count, fail};
use crate::linux::state::credentials::{ALL_CAPABILITIES, Capability, Change, Credentials, IdKind, KEEP};
use crate::linux::tracing::memory::i32_at;
use crate::model::abi::{EINVAL, EPERM, Result};
use crate::model::scheduler::Tid;

const MAX_GROUPS: usize = 65536;

/// The versions of `capget` and `capset`. The first has 32-bit sets.
const VERSIONS: [i32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];

/// Reads the header of `capget` or `capset`. Returns the size of the data, and the thread.
fn read_header(call: &Call, header: Pointer) -> Result<(usize, Tid)> {
    let bytes = call.memory.read(header, 8)?;
    if !VERSIONS.contains(&i32_at(&bytes, 0)) {
        return call.memory.write(header, &VERSIONS[2].to_le_bytes()).and(Err(EINVAL));
    }
    Ok((if i32_at(&bytes, 0) == VERSIONS[0] { 12 } else { 24 }, i32_at(&bytes, 4)))
}

impl Kernel {
    /// Returns the credentials of a thread. Those of a process are its first thread's.
    pub(in crate::linux) fn credentials(&self, tid: Tid) -> &Credentials {
        &self.threads[&tid].settings.credentials
    }

    pub(in crate::linux) fn get_real_id(&self, call: &Call, kind: IdKind) -> Reply {
        count(self.credentials(call.tid).ids(kind).real as usize)
    }

    pub(in crate::linux) fn get_effective_id(&self, call: &Call, kind: IdKind) -> Reply {
        count(self.credentials(call.tid).ids(kind).effective as usize)
    }

    pub(in crate::linux) fn get_ids(&self, call: &Call, kind: IdKind, results: [Pointer; 3]) -> Reply {
        let ids = self.credentials(call.tid).ids(kind);
        for (address, id) in results.into_iter().zip([ids.real, ids.effective, ids.saved]) {
            call.memory.write(address, &id.to_le_bytes())?;
        }
        OK
    }

    pub(in crate::linux) fn set_ids(&mut self, call: &Call, kind: IdKind, change: Change) -> Reply {
        let own = &mut self.thread(call.tid).settings.credentials;
        let old = own.ids(kind);
        match kind {
            IdKind::User => own.change_user(change)?,
            IdKind::Group => own.group = old.changed(change, own.has(Capability::SetGid))?,
        }
        if own.ids(kind).file_system != old.file_system {
            let process = self.process(call.process);
            (process.parent_death_signal, process.dumpable) = (0, false);
        }
        if matches!(change, Change::FileSystem(_)) { count(old.file_system as usize) } else { OK }
    }

    pub(in crate::linux) fn getgroups(&self, call: &Call, len: i32, list: Pointer) -> Reply {
        let groups = &self.credentials(call.tid).groups;
        if len != 0 {
            if len < groups.len() as i32 {
                return fail(EINVAL);
            }
            call.memory.write(list, &groups.iter().flat_map(|id| id.to_le_bytes()).collect::<Vec<u8>>())?;
        }
        count(groups.len())
    }

    pub(in crate::linux) fn setgroups(&mut self, call: &Call, len: u32, list: Pointer) -> Reply {
        if !self.credentials(call.tid).has(Capability::SetGid) {
            return fail(EPERM);
        } else if len as usize > MAX_GROUPS {
            return fail(EINVAL);
        }
        let mut groups: Vec<u32> =
            call.memory.read(list, 4 * len as usize)?.chunks(4).map(|id| i32_at(id, 0) as u32).collect();
        if groups.contains(&KEEP) {
            return fail(EINVAL);
        }
        groups.sort();
        self.thread(call.tid).settings.credentials.groups = groups;
        OK
    }

    pub(in crate::linux) fn capget(&self, call: &Call, header: Pointer, data: Pointer) -> Reply {
        let (size, tid) = match read_header(call, header) {
            Ok(_) | Err(EINVAL) if data == 0 => return OK,
            header => header?,
        };
        let &Credentials { effective, permitted, inheritable, .. } = self.credentials(self.target_thread(call, tid)?);
        let half =
            |shift: u32| [effective, permitted, inheritable].map(|set| ((set >> shift) as u32).to_le_bytes()).concat();
        call.memory.write(data, &[half(0), half(32)].concat()[..size])?;
        OK
    }

    pub(in crate::linux) fn capset(&mut self, call: &Call, header: Pointer, data: Pointer) -> Reply {
        let (size, tid) = read_header(call, header)?;
        if tid != 0 && tid != call.tid {
            return fail(EPERM);
        }
        let mut bytes = call.memory.read(data, size)?;
        bytes.resize(24, 0);
        let half = |at| u64::from(i32_at(&bytes, at) as u32);
        let [effective, permitted, inheritable] =
            [0, 4, 8].map(|at| (half(at) | half(at + 12) << 32) & ALL_CAPABILITIES);
        let own = &mut self.thread(call.tid).settings.credentials;
        let addable = own.bounding & if own.has(Capability::SetPcap) { ALL_CAPABILITIES } else { own.permitted };
        if inheritable & !(own.inheritable | addable) != 0
            || permitted & !own.permitted != 0
            || effective & !permitted != 0
        {
            return fail(EPERM);
        }
        (own.effective, own.permitted, own.inheritable) = (effective, permitted, inheritable);
        own.ambient &= permitted & inheritable;
        OK
    }
}
