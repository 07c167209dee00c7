//! The users, groups and capabilities of a thread.

use nix::libc;

use crate::Config;
use crate::model::abi::{EINVAL, EPERM, Result};

/// The argument that leaves an id unchanged.
pub(in crate::linux) const KEEP: u32 = u32::MAX;
const LAST_CAPABILITY: u64 = 40;
pub(in crate::linux) const ALL_CAPABILITIES: u64 = (2 << LAST_CAPABILITY) - 1;

/// The capabilities that follow the file-system user id.
const FILE_CAPABILITIES: u64 = 0x1_0800_021f;
pub(in crate::linux) const NO_ROOT: u64 = 1;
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
    pub(in crate::linux) fn new(real: u32, effective: u32, saved: u32) -> Ids {
        Ids { real, effective, saved, file_system: effective }
    }

    pub(in crate::linux) fn contains(self, id: u32) -> bool {
        [self.real, self.effective, self.saved].contains(&id)
    }

    pub(in crate::linux) fn changed(self, change: Change, privileged: bool) -> Result<Ids> {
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

    pub(in crate::linux) fn of_program(config: &Config) -> Credentials {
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

    pub(in crate::linux) fn ids(&self, kind: IdKind) -> Ids {
        if kind == IdKind::User { self.user } else { self.group }
    }

    pub(in crate::linux) fn change_user(&mut self, change: Change) -> Result<()> {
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
    pub(in crate::linux) fn control(&mut self, option: i32, args: [u64; 4]) -> Result<u64> {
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
