//! The namespaces of a machine, and their first process.
//!
//! That process, `init`, runs no code of its own. The supervisor injects system calls into it to
//! set up the machine. Programs are forked from a copy of it, which has new PID and IPC namespaces
//! for each boot, so that their ids start again.

pub(super) mod apparmor;
pub(super) mod boot;
pub(super) mod limits;
mod refusal;
pub(super) mod root;
pub(super) mod stdio;
pub(super) mod tracer;

use std::fs;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::RwLock;

use nix::errno::Errno;
use nix::libc;
use nix::sched::CloneFlags;
use nix::sys::ptrace::{self, Options};
use nix::sys::resource::Resource;
use nix::unistd::{Pid, getegid, geteuid};
use syscalls::Sysno;

use self::boot::{Boot, ProcessGuard};
use self::limits::{ENFORCED, UNLIMITED, of_program, on_host};
use self::refusal::refusal;
use self::stdio::{BUFFER_SIZE, HostTerminal, Stdio};
use self::tracer::Tracer;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::status::{Mapping, Status, mappings};
use crate::linux::tracing::stop::{Stop, wait_any};
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::Remote;
use crate::linux::x86_64::tracee::Tracee;
use crate::{Command, Config, Error};

/// `SECBIT_NOROOT` and its lock: `execve` drops all capabilities, even for user 0.
const NO_ROOT: u64 = 0b11;

/// `CAP_CHECKPOINT_RESTORE`, with which a process can choose the ids of its children.
const CHOOSE_IDS: u64 = 40;

/// `_LINUX_CAPABILITY_VERSION_3`.
const CAPABILITY_VERSION: u64 = 0x2008_0522;

/// Read-locked while a new `init` has copies of the supervisor's descriptors.
static INHERITORS: RwLock<()> = RwLock::new(());

/// Waits until no `init` of another thread has a copy of a descriptor that has been closed here.
/// Such a copy would keep a guest's file locked.
pub(super) fn await_inheritors() {
    drop(INHERITORS.write());
}

/// Room for the arguments of injected calls.
const SCRATCH_SIZE: u64 = 2 << 20;

/// An argument of an injected call.
#[derive(Clone, Copy)]
pub(super) enum Arg<'a> {
    Number(u64),
    /// A pointer to these bytes, followed by a null byte.
    Data(&'a [u8]),
}

pub(super) fn path(path: &(impl AsRef<Path> + ?Sized)) -> Arg<'_> {
    Arg::Data(path.as_ref().as_os_str().as_bytes())
}

/// Frees a new `init`'s copy of the supervisor's heap. Each cached machine would keep another
/// version of it, and each start of a program would copy its page tables.
fn unmap_heap(init: &mut Tracee) -> Result<(), Error> {
    // The kernel writes to the thread's `rseq` area, which lies next to this address.
    let thread = init.thread_pointer();
    for Mapping { range, permissions, name, .. } in mappings(init.tid)? {
        let is_heap = permissions == "rw-p" && (name.is_empty() || name == "[heap]");
        if is_heap && !range.contains(&thread) {
            init.inject(Sysno::munmap, &[range.start, range.end - range.start])?;
        }
    }
    Ok(())
}

pub(super) struct Sandbox {
    init: Tracee,
    /// `None` until the first program starts after a reboot.
    boot: Option<Rc<Boot>>,
    scratch: u64,
    /// The end of `init` ends the whole PID namespace.
    guard: Rc<ProcessGuard>,
    /// `None` while the machine waits in a cache.
    tracer: Option<Rc<Tracer>>,
}

impl Sandbox {
    /// `init` keeps `inherited` as descriptor 0, which must be closed before a program starts.
    pub(super) fn new(config: &Config, inherited: Option<OwnedFd>) -> Result<Sandbox, Error> {
        let tracer = Tracer::current()?;
        let namespaces = CloneFlags::CLONE_NEWUSER
            | CloneFlags::CLONE_NEWPID
            | CloneFlags::CLONE_NEWNS
            | CloneFlags::CLONE_NEWNET
            | CloneFlags::CLONE_NEWIPC;
        let inheriting = INHERITORS.read();
        let explain = |error: Errno| {
            Error::of_exhausted_host(error).unwrap_or_else(|| refusal("creating namespaces", error.desc()))
        };
        let pid = sys::fork_idle(namespaces).map_err(explain)?;
        let guard = Rc::new(ProcessGuard(vec![pid]));
        let options = Options::PTRACE_O_EXITKILL
            | Options::PTRACE_O_TRACESECCOMP
            | Options::PTRACE_O_TRACESYSGOOD
            | Options::PTRACE_O_TRACECLONE
            | Options::PTRACE_O_TRACEFORK
            | Options::PTRACE_O_TRACEVFORK
            | Options::PTRACE_O_TRACEEXEC;
        ptrace::seize(pid, options).map_err(refusal::of_ptrace)?;
        ptrace::interrupt(pid)?;
        wait_any(pid)?;
        for (file, content) in [
            ("setgroups", "deny".to_owned()),
            ("uid_map", format!("{} {} 1", config.user, geteuid())),
            ("gid_map", format!("{} {} 1", config.user, getegid())),
        ] {
            fs::write(format!("/proc/{pid}/{file}"), content).map_err(|error| refusal::of_id_map(file, error))?;
        }
        let mut init = Tracee::new(pid)?;
        sys::swap_signal_mask(pid, |_| u64::MAX)?;
        init.plant_syscall()?;
        let kept = inherited.map(|fd| init.inject(Sysno::dup2, &[fd.as_raw_fd() as u64, 0])).transpose()?;
        init.inject(Sysno::close_range, &[kept.is_some().into(), u32::MAX.into()])
            .map_err(|error| refusal("closing files", error))?;
        drop(inheriting);
        unmap_heap(&mut init)?;
        let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        let scratch = init.inject(Sysno::mmap, &[0, SCRATCH_SIZE, access as u64, flags as u64, u64::MAX])?;
        let mut sandbox = Sandbox { init, boot: None, scratch, guard, tracer: Some(tracer) };
        sandbox.reset_inherited_state(config)?;
        Ok(sandbox)
    }

    fn reset_inherited_state(&mut self, config: &Config) -> Result<(), Error> {
        use Arg::{Data, Number};
        let limits = &config.limits;
        self.call(Sysno::setsid, &[])?;
        self.call(Sysno::prctl, &[Number(libc::PR_SET_SECUREBITS as u64), Number(NO_ROOT)])?;
        self.keep_capability()?;
        self.call(Sysno::umask, &[Number(0o22)])?;
        let fixed_addresses = self.call(Sysno::personality, &[Number(libc::ADDR_NO_RANDOMIZE as u64)]);
        fixed_addresses.map_err(|error| refusal("disabling address randomization", error))?;
        let ignored = Status::of(self.init.tid)?.signals("SigIgn");
        for signal in (1..=64).filter(|signal| ignored >> (signal - 1) & 1 == 1) {
            self.call(Sysno::rt_sigaction, &[Number(signal), Data(&[0; 32]), Number(0), Number(8)])?;
        }
        let mut limit =
            |resource, value| self.call(Sysno::setrlimit, &[Number(resource), Data(&to_bytes(&[value; 2]))]);
        // With 1, the kernel does not pass a core dump to a handler either.
        let _ = limit(libc::RLIMIT_CORE as u64, 1);
        // A host with lower values keeps them.
        let _ = limit(libc::RLIMIT_NPROC as u64, 2 * limits.threads as u64);
        let _ = limit(libc::RLIMIT_MEMLOCK as u64, 64 << 10);
        for resource in ENFORCED.into_iter().chain([Resource::RLIMIT_CPU]) {
            // Real CPU time must not decide anything.
            let soft =
                if resource == Resource::RLIMIT_CPU { UNLIMITED } else { of_program(config)[resource as usize][0] };
            let value = on_host(resource, soft)?;
            self.call(Sysno::setrlimit, &[Number(resource as u64), Data(&value)])?;
        }
        Ok(())
    }

    /// Lets guests keep one capability across `execve`. It applies only in their namespaces, and
    /// the supervisor refuses the calls with which they could use it themselves.
    fn keep_capability(&mut self) -> Result<(), Error> {
        use Arg::{Data, Number};
        // The effective, permitted and inheritable set, first for the low and then the high bits.
        let sets = [u32::MAX, u32::MAX, 0, u32::MAX, u32::MAX, 1 << (CHOOSE_IDS - 32)];
        let known = Status::of(self.init.tid)?.signals("CapPrm");
        let sets = sets.iter().enumerate().flat_map(|(at, set)| (set & (known >> (at / 3 * 32)) as u32).to_le_bytes());
        self.call(Sysno::capset, &[Data(&to_bytes(&[CAPABILITY_VERSION])), Data(&sets.collect::<Vec<_>>())])?;
        let raise = [libc::PR_CAP_AMBIENT as u64, libc::PR_CAP_AMBIENT_RAISE as u64, CHOOSE_IDS];
        self.call(Sysno::prctl, &raise.map(Number)).map(drop)
    }

    /// Resets process ids, and removes all System V objects. No program may be running.
    pub(super) fn reboot(&mut self) {
        self.boot = None;
    }

    /// Returns the present boot, which begins at the first call.
    pub(super) fn boot(&mut self) -> Result<Rc<Boot>, Error> {
        if let Some(boot) = &self.boot {
            return Ok(Rc::clone(boot));
        }
        self.reap_orphans();
        let flags = libc::CLONE_NEWPID | libc::CLONE_NEWIPC | libc::SIGCHLD;
        let first = Remote::planted(&self.init, self.scratch).spawn(flags, None)?.tracee();
        Ok(Rc::clone(self.boot.insert(Rc::new(Boot::new(first, self.scratch, Rc::clone(&self.guard))))))
    }

    /// Lifts the restrictions on the thread, until [`Sandbox::enter`]. No program may be running.
    pub(super) fn leave(&mut self) {
        (self.boot, self.tracer) = (None, None);
    }

    /// Returns to an earlier boot. No program may be running.
    pub(super) fn enter(&mut self, boot: &Rc<Boot>) -> Result<(), Error> {
        (self.tracer, self.boot) = (Some(Tracer::current()?), Some(Rc::clone(boot)));
        Ok([self.init.tid, boot.first.tid].into_iter().try_for_each(tracer::pin)?)
    }

    pub(super) fn id(&self) -> Pid {
        self.init.tid
    }

    /// Makes a system call in `init`.
    pub(super) fn call(&mut self, number: Sysno, args: &[Arg<'_>]) -> Result<u64, Error> {
        let mut data = Scratch::new(self.scratch);
        let args: Vec<u64> = args.iter().map(|&arg| data.add(arg)).collect();
        data.store(&self.init)?;
        self.init.inject(number, &args)
    }

    /// Moves a descriptor of `init` to the supervisor.
    pub(super) fn take_descriptor(&mut self, fd: u64) -> Result<OwnedFd, Error> {
        let copy = sys::copy_descriptor(self.init.tid, fd as i32).map_err(|error| refusal("pidfd_getfd", error))?;
        self.init.inject(Sysno::close, &[fd]).map(|_| copy)
    }

    /// Returns the path through which the supervisor reaches a file of the machine.
    pub(super) fn host_path(&self, path: impl AsRef<Path>) -> PathBuf {
        let path = path.as_ref();
        Path::new(&format!("/proc/{}/root", self.init.tid)).join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Waits for the children of `init` that have exited.
    pub(super) fn reap_orphans(&mut self) {
        let any_child = [u64::MAX, 0, (libc::WNOHANG | libc::__WALL) as u64];
        let mut first = self.boot.as_ref().map_or(&self.init, |boot| &boot.first).clone();
        while first.inject(Sysno::wait4, &any_child).is_ok_and(|reaped| reaped > 0) {}
    }

    /// Starts a program under a seccomp filter. Returns it stopped in `execve`, and its terminal.
    pub(super) fn spawn(
        &mut self,
        command: &Command,
        directory: &str,
        filter: &[u8],
        stdio: Stdio,
    ) -> Result<(Tracee, Option<HostTerminal>), Error> {
        let mut data = Scratch::new(self.scratch);
        let argv = data.add_list(std::iter::once(&command.program).chain(&command.args));
        let env = data.add_list(&command.env);
        let program = self.find_program(command, directory).unwrap_or_else(|| command.program.clone().into());
        let [program, directory] = [path(&program), path(directory)].map(|text| data.add(text));
        let filter = [filter.len() as u64 / 8, data.add(Arg::Data(filter))];
        let [filter, buffer] = [to_bytes(&filter), vec![0; BUFFER_SIZE]].map(|bytes| data.add(Arg::Data(&bytes)));
        data.check_size()?;

        let boot = self.boot()?;
        let mut child = boot.remote.spawn(libc::SIGCHLD, boot.next_id())?.tracee();
        let pid = child.tid;
        let started = (|| {
            boot.note_id(Status::of(pid)?.guest_id("NSpid"));
            data.store(&child)?;
            child.inject(Sysno::setsid, &[])?;
            child.inject(Sysno::chdir, &[directory])?;
            let terminal = stdio.open(&mut child, buffer)?;
            child.inject(Sysno::prctl, &[libc::PR_SET_NO_NEW_PRIVS as u64, 1])?;
            let filtered = child.inject(Sysno::seccomp, &[libc::SECCOMP_SET_MODE_FILTER.into(), 0, filter]);
            filtered.map_err(|error| refusal("installing the filter", error))?;
            match child.inject_until_event(Sysno::execve, &[program, argv, env])? {
                Stop::Exec => Ok(sys::swap_signal_mask(pid, |_| 0).map(|_| terminal)?),
                _ => Err(Error(Errno::from_raw(-child.result()? as i32).desc().to_owned())),
            }
        })();
        match started {
            Ok(terminal) => Ok((child, terminal)),
            Err(error) => {
                sys::send_signal(pid, None, libc::SIGKILL)?;
                child.wait_until_gone()?;
                Err(Error(format!("cannot start {}: {error}", command.program)))
            }
        }
    }
}

/// Lays out data in the scratch memory of `init`.
struct Scratch {
    address: u64,
    bytes: Vec<u8>,
}

impl Scratch {
    fn new(address: u64) -> Scratch {
        Scratch { address, bytes: Vec::new() }
    }

    /// Returns the value of an argument.
    fn add(&mut self, arg: Arg<'_>) -> u64 {
        let (start, data) = match arg {
            Arg::Number(number) => return number,
            Arg::Data(data) => (self.bytes.len(), data),
        };
        self.bytes.extend(data);
        self.bytes.resize((self.bytes.len() + 1).next_multiple_of(8), 0);
        self.address + start as u64
    }

    fn add_list<'a>(&mut self, texts: impl IntoIterator<Item = &'a String>) -> u64 {
        let pointers: Vec<u64> = texts.into_iter().map(|text| self.add(path(text))).chain([0]).collect();
        self.add(Arg::Data(&to_bytes(&pointers)))
    }

    fn check_size(&self) -> Result<(), Error> {
        let fits = self.bytes.len() as u64 <= SCRATCH_SIZE;
        if fits { Ok(()) } else { Err(Error("the command and its environment exceed 2 MiB".to_owned())) }
    }

    fn store(&self, init: &Tracee) -> Result<(), Error> {
        self.check_size()?;
        Ok(init.memory().write(self.address, &self.bytes).or(Err(Errno::EFAULT))?)
    }
}
