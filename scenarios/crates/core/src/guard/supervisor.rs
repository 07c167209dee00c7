//! Starts the worker, forwards interrupts to it, and restarts it if it ends abnormally.

use std::process::{ExitCode, ExitStatus};
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{env, fs, io, thread};

use shaketable_text::Exit;
use signal_hook::consts::{SIGABRT, SIGFPE, SIGILL, SIGINT, SIGSEGV};
use signal_hook::low_level::{emulate_default_handler, exit};

use super::state::{self, Cause, Role, STARTED, Worker};
use super::watchdog::{self, Policy};
use super::{journal, os};
use crate::output::terminal::tell;

/// The exit codes with which a worker's watchdog ends it.
const STALLED: i32 = 86;
const OUT_OF_MEMORY: i32 = 87;

/// The signals that are forwarded.
const INTERRUPTS: &[i32] = &[
    SIGINT,
    signal_hook::consts::SIGTERM,
    #[cfg(unix)]
    signal_hook::consts::SIGHUP,
];

/// The id of the running worker, or 0.
static WORKER: AtomicU32 = AtomicU32::new(0);

/// The last interrupt that this process received, or 0.
static INTERRUPT: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// How often a command may be restarted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Restarts {
    Never,
    /// Once, with isolated runs.
    Once,
    /// As long as the journal grows: the command skips the inputs that have ended a worker.
    PerInput,
}

/// Executes the command in a worker, and returns its exit code. Returns `None` if this process
/// must execute the command: it is the worker, or it runs without a guard.
pub fn supervise(restarts: Restarts, quiet: bool) -> Option<ExitCode> {
    LazyLock::force(&STARTED);
    if let Some(worker) = state::worker() {
        become_worker(worker);
        return None;
    }
    if env::var_os("SHAKETABLE_GUARD").is_some_and(|value| value == "off") || os::is_traced() {
        return None;
    }
    let directory = env::temp_dir().join(format!("shaketable-{:032x}", rand::random::<u128>()));
    let mut worker = Worker { journal: directory.clone(), after: None, spent: Duration::ZERO, interrupted: false };
    let (status, cause) = loop {
        let known = journal::size(&directory);
        let Some((status, is_out_of_time)) = run(&worker) else { break (None, Some(worker.after?)) };
        if is_out_of_time {
            // A restart would evade the limit, which applies to each process.
            break (Some(status), Some(Cause::CpuTime));
        }
        let Some(cause) = cause_of(status) else { break (Some(status), None) };
        let may_restart = match restarts {
            Restarts::Never => false,
            Restarts::Once => worker.after.is_none(),
            Restarts::PerInput => journal::size(&directory) > known,
        };
        if !may_restart || !journal::allows_restart(&directory) {
            break (Some(status), Some(cause));
        }
        let interrupted = INTERRUPT.load(Ordering::Relaxed) != 0;
        if restarts == Restarts::Once && !quiet && !interrupted {
            tell(&format!("\nnote: {}; continuing with isolated runs to find the cause\n", describe(cause)));
        }
        worker = Worker { after: Some(cause), spent: STARTED.elapsed(), interrupted, ..worker };
    };
    // It does not exist unless the worker kept something.
    let _ = fs::remove_dir_all(&directory);
    Some(match cause {
        Some(cause) => give_up(cause),
        None => pass_on(status?),
    })
}

fn become_worker(worker: &Worker) {
    fn alarm(cause: Cause) -> ! {
        journal::flush();
        if state::is_isolating() {
            watchdog::runs_in_progress().iter().for_each(|run| tell(&format!("in progress: {run}\n")));
        }
        exit(if cause == Cause::Stall { STALLED } else { OUT_OF_MEMORY })
    }
    os::die_with_parent();
    // A false alarm of the first worker costs only time. After a restart, probes enforce the
    // limits, and this is the last resort for code that only traces execute.
    let policy = match worker.after {
        None => Policy { percent: 50, limits_memory: true },
        Some(_) => Policy { percent: 400, limits_memory: false },
    };
    watchdog::start(policy, alarm);
}

/// Runs a worker to its end. See [`os::wait`]. Returns `None` if it cannot be started.
fn run(worker: &Worker) -> Option<(ExitStatus, bool)> {
    let mut child = state::command_for(&Role::Worker(worker.clone()))?.spawn().ok()?;
    WORKER.store(child.id(), Ordering::Relaxed);
    // Handlers come after the start, so that the worker inherits ignored signals, as from `nohup`.
    if worker.after.is_none()
        && let Err(error) = forward_interrupts()
    {
        tell(&format!("warning: an interrupt may discard completed results: {error}\n"));
    }
    let status = os::wait(&mut child).ok();
    WORKER.store(0, Ordering::Relaxed);
    status
}

/// A signal to the process group reaches the worker twice, which it counts as one interrupt.
fn forward_interrupts() -> io::Result<()> {
    #[cfg(unix)]
    let (mut reader, writer) = std::os::unix::net::UnixStream::pair()?;
    #[cfg(not(unix))]
    let mut reader = io::empty();
    thread::Builder::new().stack_size(64 << 10).spawn(move || {
        while io::Read::read_exact(&mut reader, &mut [0]).is_ok() {
            match WORKER.load(Ordering::Relaxed) {
                0 => {}
                worker => os::send_signal(worker, INTERRUPT.load(Ordering::Relaxed) as i32),
            }
        }
    })?;
    for &signal in INTERRUPTS {
        signal_hook::flag::register_usize(signal, Arc::clone(&INTERRUPT), signal as usize)?;
        #[cfg(unix)]
        signal_hook::low_level::pipe::register(signal, writer.try_clone()?)?;
    }
    Ok(())
}

fn cause_of(status: ExitStatus) -> Option<Cause> {
    match (os::fatal_signal(status), status.code()) {
        (Some(SIGABRT), _) => Some(Cause::Abort),
        (Some(SIGSEGV | SIGILL | SIGFPE), _) => Some(Cause::Crash),
        (Some(os::SIGKILL), _) | (None, Some(OUT_OF_MEMORY)) => Some(Cause::Memory),
        (None, Some(STALLED)) => Some(Cause::Stall),
        _ => None,
    }
}

fn describe(cause: Cause) -> &'static str {
    match cause {
        Cause::Stall => "a run stopped making progress",
        Cause::Memory => "the command ran out of memory",
        Cause::Abort => "the command ran out of memory or stack",
        Cause::CpuTime => "the command reached the limit on CPU time",
        Cause::Crash => "the command crashed",
    }
}

fn give_up(cause: Cause) -> ExitCode {
    let (title, help, exit) = match cause {
        Cause::Crash => ("error", "run it under a debugger", Exit::Internal),
        Cause::Stall => ("inconclusive", "look for a loop in code that only traces call", Exit::Inconclusive),
        Cause::CpuTime => {
            ("inconclusive", "raise `ulimit -t`, or use fewer seeds or a shorter run", Exit::Inconclusive)
        }
        Cause::Memory | Cause::Abort => {
            ("inconclusive", "allow more memory, or use a smaller input or a shorter run", Exit::Inconclusive)
        }
    };
    tell(&format!("{title}: {}\n   = help: {help}\n", describe(cause)));
    ExitCode::from(exit.code())
}

/// Ends a command that has no resources left for a thread.
pub fn cannot_start_thread(error: &io::Error) -> ! {
    tell(&format!("inconclusive: cannot start a thread: {error}\n   = help: allow more memory or processes\n"));
    exit(Exit::Inconclusive.code().into())
}

/// Ends this process as the worker ended.
fn pass_on(status: ExitStatus) -> ExitCode {
    let interrupted = Exit::Interrupted.code();
    let by_keyboard = status.code() == Some(interrupted.into()) && INTERRUPT.load(Ordering::Relaxed) == SIGINT as usize;
    if let Some(signal) = os::fatal_signal(status).or(by_keyboard.then_some(SIGINT)).filter(|_| cfg!(unix)) {
        // If this fails, the exit code remains.
        let _ = emulate_default_handler(signal);
    }
    ExitCode::from(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(interrupted))
}
