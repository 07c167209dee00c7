//! Resource limits. Guests see the supervisor's values. The host's kernel enforces some of them as
//! soft limits, below its own hard limits, which guests never see.

use nix::libc;
use nix::sys::resource::{Resource, getrlimit};
use syscalls::Sysno;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::limits::{ENFORCED, MAX_OPEN, is_lower_on_host, on_host};
use crate::linux::state::call::{Call, Failure, OK, Pointer, Reply, fail};
use crate::linux::state::credentials::Capability;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EBADF, EFBIG, EINVAL, EMFILE, EPERM, ESRCH, Errno};
use crate::model::scheduler::Tid;

impl Kernel {
    /// Returns the soft and the hard limit of a process.
    pub(in crate::linux) fn limit(&self, pid: Tid, resource: impl Into<i64>) -> [u64; 2] {
        self.processes[&pid].limits[resource.into() as usize]
    }

    pub(in crate::linux) fn prlimit(
        &mut self,
        call: &Call,
        tid: Tid,
        resource: u32,
        new: Option<Pointer>,
        old: Option<Pointer>,
    ) -> Reply {
        let new = new.map(|new| call.memory.read_words(new)).transpose()?;
        let pid = self.threads[&self.target_thread(call, tid).or(Err(ESRCH))?].process;
        let (own, other) = (self.credentials(call.tid), self.credentials(pid).user);
        let privileged = own.has(Capability::SysResource);
        if pid != call.process && !privileged && [other.real, other.effective, other.saved] != [own.user.real; 3] {
            return fail(EPERM);
        }
        let previous = *self.processes[&pid].limits.get(resource as usize).ok_or(EINVAL)?;
        if let Some([soft, hard]) = new {
            let enforced = ENFORCED.into_iter().find(|&one| one as u32 == resource);
            let too_many_files = enforced == Some(Resource::RLIMIT_NOFILE) && hard > MAX_OPEN;
            if soft > hard {
                return fail(EINVAL);
            } else if hard > previous[1] && (!privileged || too_many_files) {
                return fail(EPERM);
            }
            if let Some(enforced) = enforced.filter(|_| soft != previous[0]) {
                call.memory.write(SCRATCH_ADDRESS, &on_host(enforced, soft)?)?;
                self.execute(call, Sysno::prlimit64, &[self.real_id(pid) as u64, resource.into(), SCRATCH_ADDRESS])?;
            }
            self.process(pid).limits[resource as usize] = [soft, hard];
        }
        old.map(|old| call.memory.write(old, &to_bytes(&previous))).transpose()?;
        OK
    }

    /// Returns whether the caller's limit on open files is above the host's.
    pub(in crate::linux) fn exceeds_host_files(&self, call: &Call) -> Result<bool, Error> {
        Ok(self.limit(call.process, libc::RLIMIT_NOFILE)[0] > getrlimit(Resource::RLIMIT_NOFILE)?.1)
    }

    /// Ends the run if a call has failed only because the host allows fewer or smaller files.
    pub(in crate::linux) fn check_file_limit(&self, call: &Call, errno: Errno) -> Result<(), Failure> {
        let size = || self.limit(call.process, libc::RLIMIT_FSIZE)[0];
        if errno == EFBIG && is_lower_on_host(Resource::RLIMIT_FSIZE, size()) {
            return Err(Error("a file is larger than the host allows; raise `ulimit -Hf`".to_owned()).into());
        }
        let fd = match (call.number, errno) {
            (_, EMFILE) => None,
            (Sysno::dup2 | Sysno::dup3, EBADF) => Some(call.args[1] as u32),
            (Sysno::fcntl, EINVAL) if [libc::F_DUPFD, libc::F_DUPFD_CLOEXEC].contains(&(call.args[1] as i32)) => {
                Some(call.args[2] as u32)
            }
            _ => return Ok(()),
        };
        let (host, [soft, _]) = (getrlimit(Resource::RLIMIT_NOFILE)?.1, self.limit(call.process, libc::RLIMIT_NOFILE));
        if (host..soft).contains(&fd.map_or(host, u64::from)) {
            let advice = format!("raise `ulimit -Hn` to {soft}, or lower `open-files` in [program.limits]");
            return Err(Error(format!("a process needs more than the host's {host} open files; {advice}")).into());
        }
        Ok(())
    }
}
