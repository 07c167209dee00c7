//! User ids, group ids and capabilities. They exist only in the supervisor: for the host's kernel,
//! all guests are one user without capabilities.

use nix::libc;

use crate::Config;
use crate::linux::call::{Call, OK, Pointer, Reply, count, fail};
use crate::linux::kernel::Kernel;
use crate::linux::memory::i32_at;
use crate::model::abi::{EINVAL, EPERM, Result};
use crate::model::scheduler::Tid;

/// The argument that leaves an id unchanged.
const KEEP: u32 = u32::MAX;

const MAX_GROUPS: usize = 65536;
const LAST_CAPABILITY: u64 = 40;
const ALL_CAPABILITIES: u64 = (2 << LAST_CAPABILITY) - 1;

/// The capabilities that follow the file-system user id.
const FILE_CAPABILITIES: u64 = 0x1_0800_021f;

/// The versions of `capget` and `capset`. The first has 32-bit sets.
const VERSIONS: [i32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];

const NO_ROOT: u64 = 1;
const NO_SETUID_FIXUP: u64 = 1 << 2;
const KEEP_CAPS: u64 = 1 << 4;
const NO_AMBIENT_RAISE: u64 = 1 << 6;
/// Each of these secure bits locks the one below it.
const LOCKS: u64 = 0xaa;

#[derive(Clone, Copy)]
pub(in crate::linux) enum Capability {
    DacOverride = 1,
    Kill = 5,
    SetGid = 6,
    SetUid = 7,
    SetPcap = 8,
    SysNice = 23,
    SysResource = 24,
    SetFcap = 31,
}

/// Root has those above, and `CHOWN`, `FOWNER`, `FSETID`, `NET_BIND_SERVICE` and `IPC_LOCK`. It has
/// `DAC_OVERRIDE` and `SETFCAP` only in an image.
const ROOT_CAPABILITIES: u64 = 0x180_45f9;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::linux) struct Ids {
    pub(in crate::linux) real: u32,
    pub(in crate::linux) effective: u32,
    pub(in crate::linux) saved: u32,
    pub(in crate::linux) file_system: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) enum IdKind {
    User,
    Group,
}

/// The arguments of `setuid`, `setreuid`, `setresuid` and `setfsuid`, or of their group variants.
#[derive(Clone, Copy)]
pub(in crate::linux) enum Change {
    One(u32),
    Two(u32, u32),
    Three(u32, u32, u32),
    FileSystem(u32),
}

impl Ids {
    fn new(real: u32, effective: u32, saved: u32) -> Ids {
        Ids { real, effective, saved, file_system: effective }
    }

    fn contains(self, id: u32) -> bool {
        [self.real, self.effective, self.saved].contains(&id)
    }

    fn changed(self, change: Change, privileged: bool) -> Result<Ids> {
        let Ids { real, effective, saved, .. } = self;
        let all = &[real, effective, saved][..];
        let pick = |new, old, allowed: &[u32]| match new {
            KEEP => Ok(old),
            _ if privileged || allowed.contains(&new) => Ok(new),
            _ => Err(EPERM),
        };
        Ok(match change {
            Change::One(KEEP) => return Err(EINVAL),
            Change::One(id) if privileged => Ids::new(id, id, id),
            Change::One(id) => Ids::new(real, pick(id, effective, &[real, saved])?, saved),
            Change::Two(first, second) => {
                let new = pick(second, effective, all)?;
                let saves = first != KEEP || (second != KEEP && second != real);
                Ids::new(pick(first, real, &[real, effective])?, new, if saves { new } else { saved })
            }
            Change::Three(first, second, third) => {
                Ids::new(pick(first, real, all)?, pick(second, effective, all)?, pick(third, saved, all)?)
            }
            Change::FileSystem(id) => {
                pick(id, self.file_system, all).map_or(self, |file_system| Ids { file_system, ..self })
            }
        })
    }
}

#[derive(Clone, Debug)]
pub(in crate::linux) struct Credentials {
    pub(in crate::linux) user: Ids,
    pub(in crate::linux) group: Ids,
    /// The supplementary groups, sorted.
    pub(in crate::linux) groups: Vec<u32>,
    pub(in crate::linux) effective: u64,
    pub(in crate::linux) permitted: u64,
    pub(in crate::linux) inheritable: u64,
    pub(in crate::linux) bounding: u64,
    pub(in crate::linux) ambient: u64,
    pub(in crate::linux) no_new_privileges: bool,
    secure_bits: u64,
}

/// The set-id bits and the capabilities of an executable.
#[derive(Default, PartialEq)]
pub(in crate::linux) struct FilePrivileges {
    pub(in crate::linux) user: Option<u32>,
    pub(in crate::linux) group: Option<u32>,
    pub(in crate::linux) permitted: u64,
    pub(in crate::linux) inheritable: u64,
    pub(in crate::linux) is_effective: bool,
}

impl Credentials {
    pub(in crate::linux) fn new(id: u32) -> Credentials {
        let (ids, capabilities) = (Ids::new(id, id, id), if id == 0 { ROOT_CAPABILITIES } else { 0 });
        Credentials {
            user: ids,
            group: ids,
            groups: Vec::new(),
            effective: capabilities,
            permitted: capabilities,
            inheritable: 0,
            bounding: ROOT_CAPABILITIES,
            ambient: 0,
            no_new_privileges: false,
            secure_bits: 0,
        }
    }

    pub(super) fn of_program(config: &Config) -> Credentials {
        let (container, mut own) = (&config.container, Credentials::new(config.user));
        let group = container.group.unwrap_or(config.user);
        (own.group, own.groups) = (Ids::new(group, group, group), container.groups.clone());
        own.groups.sort();
        own.bounding |= u64::from(container.image.is_some()) << Capability::DacOverride as u32;
        own.bounding |= u64::from(container.process.emulates_docker) << Capability::SetFcap as u32;
        own.exec();
        own
    }

    pub(in crate::linux) fn has(&self, capability: Capability) -> bool {
        self.effective >> capability as u32 & 1 == 1
    }

    pub(in crate::linux) fn may_signal(&self, other: &Credentials) -> bool {
        let matches = |id| id == other.user.real || id == other.user.saved;
        self.has(Capability::Kill) || matches(self.user.real) || matches(self.user.effective)
    }

    /// Applies `execve` of a file without capabilities or a set-id bit.
    pub(in crate::linux) fn exec(&mut self) {
        let is_root = |id| id == 0 && self.secure_bits & NO_ROOT == 0;
        let (real, effective) = (is_root(self.user.real), is_root(self.user.effective));
        let limit = if self.no_new_privileges { self.permitted } else { ALL_CAPABILITIES };
        self.permitted = self.ambient | if real || effective { (self.bounding | self.inheritable) & limit } else { 0 };
        self.effective = if effective { self.permitted } else { self.ambient };
        self.secure_bits &= !KEEP_CAPS;
        for ids in [&mut self.user, &mut self.group] {
            *ids = Ids::new(ids.real, ids.effective, ids.effective);
        }
    }

    /// Adds the privileges of a file after [`Credentials::exec`]. Returns whether the program must
    /// distrust its environment.
    pub(in crate::linux) fn grant(&mut self, file: &FilePrivileges) -> bool {
        if self.no_new_privileges || *file == FilePrivileges::default() {
            return false;
        }
        self.user.effective = file.user.unwrap_or(self.user.effective);
        self.group.effective = file.group.unwrap_or(self.group.effective);
        self.ambient = 0;
        self.exec();
        self.permitted |= (file.permitted & self.bounding) | (file.inheritable & self.inheritable);
        if file.is_effective {
            self.effective = self.permitted;
        }
        [self.user, self.group].iter().any(|ids| ids.real != ids.effective)
            || (self.user.real != 0 && self.permitted != 0)
    }

    fn ids(&self, kind: IdKind) -> Ids {
        if kind == IdKind::User { self.user } else { self.group }
    }

    fn change_user(&mut self, change: Change) -> Result<()> {
        let (old, new) = (self.user, self.user.changed(change, self.has(Capability::SetUid))?);
        self.user = new;
        if self.secure_bits & NO_SETUID_FIXUP != 0 {
            return Ok(());
        }
        if old.contains(0) && !new.contains(0) {
            self.ambient = 0;
            if self.secure_bits & KEEP_CAPS == 0 {
                (self.permitted, self.effective) = (0, 0);
            }
        }
        let (ids, affected) = match change {
            Change::FileSystem(_) => ((old.file_system, new.file_system), FILE_CAPABILITIES),
            _ => ((old.effective, new.effective), ALL_CAPABILITIES),
        };
        match ids {
            (0, 1..) => self.effective &= !affected,
            (1.., 0) => self.effective |= self.permitted & affected,
            _ => {}
        }
        Ok(())
    }

    /// Executes an option of `prctl`. Any option that is not about credentials is invalid.
    pub(super) fn control(&mut self, option: i32, args: [u64; 4]) -> Result<u64> {
        let (privileged, locks) = (self.has(Capability::SetPcap), self.secure_bits & LOCKS);
        match (option, args) {
            (libc::PR_GET_NO_NEW_PRIVS, [0, 0, 0, 0]) => return Ok(self.no_new_privileges.into()),
            (libc::PR_SET_NO_NEW_PRIVS, [1, 0, 0, 0]) => self.no_new_privileges = true,
            (libc::PR_GET_KEEPCAPS, _) => return Ok((self.secure_bits & KEEP_CAPS != 0).into()),
            (libc::PR_SET_KEEPCAPS, [0 | 1, ..]) if locks >> 1 & KEEP_CAPS != 0 => return Err(EPERM),
            (libc::PR_SET_KEEPCAPS, [0, ..]) => self.secure_bits &= !KEEP_CAPS,
            (libc::PR_SET_KEEPCAPS, [1, ..]) => self.secure_bits |= KEEP_CAPS,
            (libc::PR_GET_SECUREBITS, _) => return Ok(self.secure_bits),
            (libc::PR_SET_SECUREBITS, [bits, ..]) => {
                if !privileged || bits > 0xff || (bits ^ self.secure_bits) & (locks | locks >> 1) != 0 {
                    return Err(EPERM);
                }
                self.secure_bits = bits;
            }
            (libc::PR_CAPBSET_READ, [number @ ..=LAST_CAPABILITY, ..]) => return Ok(self.bounding >> number & 1),
            (libc::PR_CAPBSET_DROP, _) if !privileged => return Err(EPERM),
            (libc::PR_CAPBSET_DROP, [number @ ..=LAST_CAPABILITY, ..]) => self.bounding &= !(1 << number),
            (libc::PR_CAP_AMBIENT, [operation, number @ ..=LAST_CAPABILITY, 0, 0]) => {
                let raisable =
                    if self.secure_bits & NO_AMBIENT_RAISE == 0 { self.permitted & self.inheritable } else { 0 };
                match operation as i32 {
                    libc::PR_CAP_AMBIENT_IS_SET => return Ok(self.ambient >> number & 1),
                    libc::PR_CAP_AMBIENT_RAISE if raisable >> number & 1 == 0 => return Err(EPERM),
                    libc::PR_CAP_AMBIENT_RAISE => self.ambient |= 1 << number,
                    libc::PR_CAP_AMBIENT_LOWER => self.ambient &= !(1 << number),
                    libc::PR_CAP_AMBIENT_CLEAR_ALL if number == 0 => self.ambient = 0,
                    _ => return Err(EINVAL),
                }
            }
            _ => return Err(EINVAL),
        }
        Ok(0)
    }
}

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
