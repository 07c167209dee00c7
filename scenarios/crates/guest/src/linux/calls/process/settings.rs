//! `prctl`, and the other settings that a thread inherits.

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, Outcome, Reply, count, fail};
use crate::linux::state::settings::DEFAULT_TIMER_SLACK;
use crate::linux::tracing::signals::LAST_SIGNAL;
use crate::linux::x86_64::sys::{ARCH_GET_CPUID, ARCH_SET_CPUID};
use crate::model::abi::{EINVAL, ENODEV, EPERM};

impl Kernel {
    pub(in crate::linux) fn prctl(&mut self, call: &Call, option: i32, args: [u64; 4]) -> Reply {
        let (process, value) = (self.process(call.process), args[0]);
        match option {
            libc::PR_SET_NAME | libc::PR_GET_NAME => return Ok(Outcome::Pass),
            libc::PR_SET_CHILD_SUBREAPER => process.is_subreaper = value != 0,
            libc::PR_GET_CHILD_SUBREAPER => call.memory.write(value, &i32::from(process.is_subreaper).to_le_bytes())?,
            libc::PR_SET_PDEATHSIG if value <= LAST_SIGNAL as u64 => process.parent_death_signal = value as i32,
            libc::PR_GET_PDEATHSIG => call.memory.write(value, &process.parent_death_signal.to_le_bytes())?,
            // The real process stays dumpable, or the supervisor could not inspect it.
            libc::PR_SET_DUMPABLE if value <= 1 => process.dumpable = value == 1,
            libc::PR_GET_DUMPABLE => return count(process.dumpable.into()),
            libc::PR_SET_THP_DISABLE if args[1..] == [0; 3] => process.no_huge_pages = value != 0,
            libc::PR_GET_THP_DISABLE if args == [0; 4] => return count(process.no_huge_pages.into()),
            libc::PR_SET_TIMERSLACK => {
                self.thread(call.tid).settings.timer_slack = if value == 0 { DEFAULT_TIMER_SLACK } else { value };
            }
            libc::PR_GET_TIMERSLACK => return count(self.thread(call.tid).settings.timer_slack as usize),
            libc::PR_GET_TID_ADDRESS => call.memory.write(value, &self.thread(call.tid).clear_tid.to_le_bytes())?,
            libc::PR_GET_TSC => call.memory.write(value, &libc::PR_TSC_ENABLE.to_le_bytes())?,
            libc::PR_SET_TSC if value == libc::PR_TSC_ENABLE as u64 => {}
            libc::PR_GET_TIMING => {}
            libc::PR_SET_MM => return fail(EPERM),
            _ => return count(self.thread(call.tid).settings.credentials.control(option, args)? as usize),
        }
        OK
    }

    /// Handles the options that would expose the host's processor or its vDSO.
    pub(in crate::linux) fn arch_prctl(&self, _: &Call, option: u32) -> Reply {
        match option.into() {
            ARCH_GET_CPUID => count(1),
            ARCH_SET_CPUID => fail(ENODEV),
            _ => fail(EINVAL),
        }
    }

    pub(in crate::linux) fn personality(&mut self, call: &Call, new: i32) -> Reply {
        let personality = &mut self.thread(call.tid).settings.personality;
        match new {
            -1 => count(*personality as usize),
            0 | libc::ADDR_NO_RANDOMIZE => count(std::mem::replace(personality, new) as usize),
            _ => fail(EINVAL),
        }
    }
}
