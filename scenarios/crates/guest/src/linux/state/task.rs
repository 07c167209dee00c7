//! The state of threads and processes.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;

use nix::libc;
use nix::unistd::Pid;
use shaketable_sim::base::rng::{Seed, Stream};

use super::call::Call;
use super::family::{ChildAction, Membership, StateChange, Zombie};
use super::processor::{Execution, LoopSite};
use super::settings::Settings;
use super::tunables::Tunables;
use crate::Job;
use crate::linux::breakpoints::Code;
use crate::linux::sandbox::limits::ResourceLimits;
use crate::linux::x86_64::forced_signals::ForcedActions;
use crate::linux::x86_64::tracee::Tracee;
use crate::model::abi::Nanos;
use crate::model::duplicate::duplicate;
use crate::model::file::File;
use crate::model::scheduler::Tid;

pub(in crate::linux) struct Thread {
    pub(in crate::linux) tracee: Tracee,
    pub(in crate::linux) process: Tid,
    /// The system call at which it is stopped, unless that has a result.
    pub(in crate::linux) call: Option<Call>,
    /// The futex to clear and wake when it exits.
    pub(in crate::linux) clear_tid: u64,
    /// Whether a signal may be pending.
    pub(in crate::linux) signalled: bool,
    /// Whether nothing may wake it: it is in `vfork`, or is a first thread that has exited.
    pub(in crate::linux) frozen: bool,
    /// When it was first parked in its present spin loop, and how often since.
    pub(in crate::linux) spinning: Option<(Nanos, u64)>,
    /// The instruction at which it has last faulted since its last system call, and how often.
    pub(in crate::linux) faults: (u64, u32),
    pub(in crate::linux) execution: Execution,
    pub(in crate::linux) settings: Settings,
    /// The uptime at its creation.
    pub(in crate::linux) started: Nanos,
    pub(in crate::linux) cpu_time: Nanos,
}

duplicate! {
    Thread: deep [call] clone [tracee, process, clear_tid, signalled, frozen, spinning, faults, execution, settings,
        started, cpu_time]
}

pub(in crate::linux) struct Process {
    pub(in crate::linux) host: Pid,
    pub(in crate::linux) parent: Tid,
    pub(in crate::linux) membership: Membership,
    /// The signal that its parent gets when it exits, or 0.
    pub(in crate::linux) exit_signal: i32,
    pub(in crate::linux) has_executed: bool,
    /// Whether it shares its memory or its working directory with its parent.
    pub(in crate::linux) is_entangled: bool,
    /// The job that started it or one of its ancestors.
    pub(in crate::linux) job: Option<Job>,
    /// The source of its random bytes, unless that is the machine's.
    pub(in crate::linux) entropy: Option<Stream>,
    /// The simulated files. The kernel's table holds a placeholder of the same type for each.
    pub(in crate::linux) files: BTreeMap<i32, Rc<File>>,
    /// The thread that waits in `vfork` for it.
    pub(in crate::linux) vfork_parent: Option<Tid>,
    /// The signal that it gets when its parent exits, or 0.
    pub(in crate::linux) parent_death_signal: i32,
    pub(in crate::linux) auxv: Vec<u8>,
    /// Whether its first thread has exited before the others.
    pub(in crate::linux) leader_exited: bool,
    /// Shared with its pidfds.
    pub(in crate::linux) exited: Rc<Cell<bool>>,
    pub(in crate::linux) limits: ResourceLimits,
    pub(in crate::linux) cpu_time: Nanos,
    /// The CPU time of the descendants that have been waited for.
    pub(in crate::linux) children_cpu_time: Nanos,
    /// Its children that have exited and have not been waited for.
    pub(in crate::linux) zombies: BTreeMap<Tid, Zombie>,
    /// The id of its next POSIX timer.
    pub(in crate::linux) next_timer: i32,
    pub(in crate::linux) is_stopped: bool,
    /// Its last stop or continuation, until its parent waits for that.
    pub(in crate::linux) unreported: Option<StateChange>,
    /// The change that its pending `SIGCHLD` reports.
    pub(in crate::linux) child_change: Option<StateChange>,
    pub(in crate::linux) child_action: ChildAction,
    pub(in crate::linux) forced_actions: ForcedActions,
    pub(in crate::linux) is_subreaper: bool,
    pub(in crate::linux) dumpable: bool,
    pub(in crate::linux) tunables: Rc<Cell<Tunables>>,
    pub(in crate::linux) no_huge_pages: bool,
    pub(in crate::linux) code: Code,
    /// The newest first.
    pub(in crate::linux) loop_sites: Vec<LoopSite>,
    pub(in crate::linux) was_refused_memory: bool,
}

duplicate! {
    Process: deep [files, exited, tunables] clone [host, parent, membership, exit_signal, has_executed, is_entangled,
        job, entropy, vfork_parent, parent_death_signal, auxv, leader_exited, limits, cpu_time, children_cpu_time,
        zombies, next_timer, is_stopped, unreported, child_change, child_action, forced_actions, is_subreaper,
        dumpable, no_huge_pages, code, loop_sites, was_refused_memory]
}

impl Thread {
    pub(in crate::linux) fn new(tracee: Tracee, process: Tid, settings: Settings, started: Nanos) -> Thread {
        Thread {
            tracee,
            process,
            call: None,
            clear_tid: 0,
            signalled: false,
            frozen: false,
            spinning: None,
            faults: (0, 0),
            execution: Execution::default(),
            settings,
            started,
            cpu_time: 0,
        }
    }
}

impl Process {
    pub(in crate::linux) fn new(
        host: Pid,
        parent: Tid,
        membership: Membership,
        files: BTreeMap<i32, Rc<File>>,
        limits: ResourceLimits,
    ) -> Process {
        Process {
            host,
            parent,
            membership,
            exit_signal: libc::SIGCHLD,
            has_executed: false,
            is_entangled: false,
            files,
            job: None,
            entropy: None,
            vfork_parent: None,
            parent_death_signal: 0,
            auxv: Vec::new(),
            leader_exited: false,
            exited: Rc::default(),
            limits,
            cpu_time: 0,
            children_cpu_time: 0,
            zombies: BTreeMap::new(),
            next_timer: 0,
            is_stopped: false,
            unreported: None,
            child_change: None,
            child_action: ChildAction::default(),
            forced_actions: ForcedActions::default(),
            is_subreaper: false,
            dumpable: true,
            tunables: Rc::default(),
            no_huge_pages: false,
            code: Code::default(),
            loop_sites: Vec::new(),
            was_refused_memory: false,
        }
    }

    /// Returns a stream for a child. With a shared one, the schedule would decide who gets what.
    pub(in crate::linux) fn fork_entropy(&mut self) -> Option<Stream> {
        self.entropy.as_mut().map(|own| Seed(own.next()).stream("child"))
    }
}
