//! The operating system's part of the guard. What a platform lacks is `None`, or does nothing.

use std::path::Path;
use std::process::{Child, Command, ExitStatus};
use std::time::Duration;
use std::{env, fs, io};

#[cfg(unix)]
use nix::sys::resource::{RLIM_INFINITY, Resource, UsageWho, getrlimit, getrusage, rlim_t, setrlimit};
#[cfg(unix)]
use nix::sys::signal::{Signal, kill};
#[cfg(unix)]
use nix::unistd::Pid;
#[cfg(unix)]
use std::os::unix::process::{CommandExt, ExitStatusExt, parent_id};

/// Returns the command that starts this program with the same arguments. Unless it is to start
/// `at_once`, it avoids the program's path, which a rebuild may have replaced by then.
pub(crate) fn this_program(at_once: bool) -> Option<Command> {
    let by_path = at_once || !cfg!(target_os = "linux");
    let mut command = Command::new(if by_path { env::current_exe().ok()? } else { "/proc/self/exe".into() });
    #[cfg(unix)]
    command.arg0(env::args_os().next()?);
    command.args(env::args_os().skip(1));
    Some(command)
}

/// Reads a number from a file of `/proc` with lines such as `Name: 12 kB`.
fn proc_field(file: &str, name: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok())
}

/// Returns whether a debugger or another tracer is attached.
pub(crate) fn is_traced() -> bool {
    proc_field("/proc/self/status", "TracerPid:").is_some_and(|tracer| tracer != 0)
}

/// Returns the machine's memory in bytes, or the limit of this process's cgroup if that is less.
pub fn physical_memory() -> Option<u64> {
    let total = proc_field("/proc/meminfo", "MemTotal:")? << 10;
    Some(cgroup_memory(&|path| fs::read_to_string(path).ok()).map_or(total, |limit| limit.min(total)))
}

/// Returns the lowest memory limit of this process's cgroup (version 2) and its ancestors.
fn cgroup_memory(read: &dyn Fn(&Path) -> Option<String>) -> Option<u64> {
    let groups = read(Path::new("/proc/self/cgroup"))?;
    let own = Path::new(groups.lines().find_map(|line| line.strip_prefix("0::/"))?);
    let limit = |group| read(&Path::new("/sys/fs/cgroup").join(group).join("memory.max"))?.trim().parse().ok();
    own.ancestors().filter_map(limit).min()
}

/// Reads a field of `/proc/self/statm`, in bytes. It is cheap enough for every run.
#[cfg(target_os = "linux")]
fn statm(field: usize) -> Option<u64> {
    use std::os::unix::fs::FileExt;
    use std::sync::LazyLock;

    use nix::unistd::{SysconfVar, sysconf};

    static FILE: LazyLock<Option<fs::File>> = LazyLock::new(|| fs::File::open("/proc/self/statm").ok());
    let mut text = [0; 128];
    let length = FILE.as_ref()?.read_at(&mut text, 0).ok()?;
    let pages: u64 = str::from_utf8(&text[..length]).ok()?.split(' ').nth(field)?.parse().ok()?;
    Some(pages * u64::try_from(sysconf(SysconfVar::PAGE_SIZE).ok()??).ok()?)
}

#[cfg(not(target_os = "linux"))]
fn statm(_: usize) -> Option<u64> {
    None
}

/// Returns the bytes of this process that are in physical memory.
pub(crate) fn resident_memory() -> Option<u64> {
    statm(1)
}

/// Returns the bytes that this process has allocated. On macOS, it is the peak resident size.
pub(crate) fn memory() -> Option<u64> {
    #[cfg(target_os = "macos")]
    return u64::try_from(getrusage(UsageWho::RUSAGE_SELF).ok()?.max_rss()).ok();
    #[cfg(not(target_os = "macos"))]
    return statm(5);
}

/// Waits for a child. Returns its status, and whether `ulimit -t` has ended it.
pub(crate) fn wait(child: &mut Child) -> io::Result<(ExitStatus, bool)> {
    let has_reached_limit = reaches_hard_cpu_limit(child) == Some(true);
    let status = child.wait()?;
    let signal = fatal_signal(status);
    Ok((status, signal == Some(SIGXCPU) || (signal == Some(SIGKILL) && has_reached_limit)))
}

/// Waits until a child has ended, and compares its CPU time with the hard limit. Linux sends
/// `SIGKILL` at that limit, as it does when memory runs out.
#[cfg(target_os = "linux")]
fn reaches_hard_cpu_limit(child: &Child) -> Option<bool> {
    use nix::errno::Errno;
    use nix::sys::wait::{Id, WaitPidFlag, waitid};
    use nix::time::ClockId;

    let limit = Some(getrlimit(Resource::RLIMIT_CPU).ok()?.1).filter(|hard| *hard != RLIM_INFINITY)?;
    let pid = child.id().cast_signed();
    while waitid(Id::Pid(Pid::from_raw(pid)), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT) == Err(Errno::EINTR) {}
    // This is the id of the clock that the kernel compares with the limit, `CPUCLOCK_PROF`.
    let used = ClockId::from_raw(!pid << 3).now().ok()?;
    Some(rlim_t::try_from(used.tv_sec()).ok()? >= limit)
}

#[cfg(not(target_os = "linux"))]
fn reaches_hard_cpu_limit(_: &Child) -> Option<bool> {
    None
}

#[cfg(unix)]
#[allow(clippy::useless_conversion)] // `rlim_t` differs between platforms.
mod platform {
    use super::*;

    pub(crate) fn parent() -> Option<u32> {
        Some(parent_id())
    }

    pub(crate) fn is_alive(process: u32) -> bool {
        // A zombie has exited, but accepts signals until its parent reaps it.
        let is_zombie =
            fs::read_to_string(format!("/proc/{process}/status")).is_ok_and(|it| it.contains("\nState:\tZ"));
        !is_zombie && kill(Pid::from_raw(process.cast_signed()), None).is_ok()
    }

    pub(crate) fn send_signal(process: u32, signal: i32) {
        // The process may have ended.
        let _ = Signal::try_from(signal).and_then(|signal| kill(Pid::from_raw(process.cast_signed()), signal));
    }

    /// Asks the kernel to kill this process when its parent ends. Watchdogs notice that later.
    pub(crate) fn die_with_parent() {
        #[cfg(target_os = "linux")]
        let _ = nix::sys::prctl::set_pdeathsig(Signal::SIGKILL);
    }

    /// Keeps the terminal's signals from a process.
    pub(crate) fn detach(command: &mut Command) {
        command.process_group(0);
    }

    pub(crate) fn fatal_signal(status: ExitStatus) -> Option<i32> {
        status.signal()
    }

    /// Returns the CPU time of all threads of this process.
    pub fn cpu_time() -> Option<Duration> {
        use nix::sys::time::TimeValLike;
        let usage = getrusage(UsageWho::RUSAGE_SELF).ok()?;
        Some(Duration::from_micros((usage.user_time() + usage.system_time()).num_microseconds().try_into().ok()?))
    }

    /// Returns the lower of `ulimit -v` and `ulimit -d`, in bytes.
    pub(crate) fn memory_ulimit() -> Option<u64> {
        let resources = [
            Resource::RLIMIT_DATA,
            #[cfg(target_os = "linux")]
            Resource::RLIMIT_AS,
        ];
        let limits = resources.into_iter().filter_map(|resource| Some(getrlimit(resource).ok()?.0));
        limits.filter(|soft| *soft != RLIM_INFINITY).min()?.try_into().ok()
    }

    /// Makes allocations fail beyond this many bytes, and disables core dumps. The watchdog
    /// enforces the limit where the kernel does not.
    pub(crate) fn limit_memory(bytes: u64) {
        for (resource, limit) in [(Resource::RLIMIT_DATA, bytes), (Resource::RLIMIT_CORE, 0)] {
            let limit = rlim_t::try_from(limit).unwrap_or(RLIM_INFINITY);
            let _ = getrlimit(resource).and_then(|(_, hard)| setrlimit(resource, limit.min(hard), hard));
        }
    }
}

#[cfg(not(unix))]
mod platform {
    use super::*;

    pub(crate) fn parent() -> Option<u32> {
        None
    }

    pub(crate) fn is_alive(_: u32) -> bool {
        true
    }

    /// The console delivers Ctrl-C to all of its processes.
    pub(crate) fn send_signal(_: u32, _: i32) {}

    pub(crate) fn die_with_parent() {}

    pub(crate) fn detach(_: &mut Command) {}

    /// An exit code with the highest bit set is an exception, such as a stack overflow.
    pub(crate) fn fatal_signal(status: ExitStatus) -> Option<i32> {
        const CONTROL_C: i32 = 0xC000_013A_u32.cast_signed();
        let code = status.code().filter(|code| *code < 0)?;
        Some(if code == CONTROL_C { signal_hook::consts::SIGINT } else { signal_hook::consts::SIGABRT })
    }

    pub fn cpu_time() -> Option<Duration> {
        None
    }

    pub(crate) fn memory_ulimit() -> Option<u64> {
        None
    }

    pub(crate) fn limit_memory(_: u64) {}
}

pub use platform::*;

/// The signal with which the kernel ends a process when the machine is out of memory.
pub(crate) const SIGKILL: i32 = 9;

/// The signal at the soft limit of `ulimit -t`.
const SIGXCPU: i32 = 24;

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::process::Stdio;

    use nix::sys::wait::{Id, WaitPidFlag, waitid};

    use super::*;

    /// Otherwise the worker of a killed supervisor would take itself for a new command, and run it.
    #[test]
    fn a_killed_process_is_not_alive_before_it_is_reaped() {
        let mut child = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        assert!(is_alive(child.id()));
        child.kill().unwrap();
        let pid = Pid::from_raw(child.id().cast_signed());
        waitid(Id::Pid(pid), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT).unwrap();
        assert!(!is_alive(child.id()));
        child.wait().unwrap();
        assert!(!is_alive(child.id()));
    }

    #[test]
    fn the_lowest_limit_of_the_enclosing_cgroups_applies() {
        let limit = |groups: &str| {
            cgroup_memory(&|path| match path.to_str()? {
                "/proc/self/cgroup" => Some(groups.to_owned()),
                "/sys/fs/cgroup/memory.max" => Some("9000\n".to_owned()),
                "/sys/fs/cgroup/ci/memory.max" => Some("4096\n".to_owned()),
                _ => Some("max\n".to_owned()),
            })
        };
        assert_eq!(["0::/ci/job\n", "0::/\n", "3:cpu:/ci\n"].map(limit), [Some(4096), Some(9000), None]);
    }
}
