//! Makes the entropy of a run follow its seed.
//!
//! `rand`'s thread generator and the keys of `HashMap` are thread-local, and are seeded from
//! `getrandom` at their first use. Each run therefore gets a new thread, on which that call returns
//! bytes derived from the seed. Other threads get the kernel's entropy.
//!
//! This crate is internal to Shaketable and has no stable API.

// This crate starts threads, and probes the standard library's hash keys.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::RandomState;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, panic, thread};

use shaketable_sim::base::rng::{Seed, Stream};

#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
#[doc(hidden)]
pub mod interposed;

/// Makes `rand`'s thread generator, `getrandom` and the order of each `HashMap` follow the seed of
/// a run. Write it once, at the top level of the crate that builds your `Program`:
///
/// ```text
/// shaketable::seed_entropy!();
/// ```
///
/// It defines the C functions `getrandom` and `syscall` in your executable, and works on Linux with
/// a dynamically linked glibc. Elsewhere it has no effect, and runs that differ are reported as
/// usual. Each run then has a thread of its own, and the first is rehearsed, so that it initializes
/// no static table. It does not control `fastrand`, or hashers with a seed for the whole process,
/// such as those of `ahash` and `foldhash`.
#[macro_export]
macro_rules! seed_entropy {
    () => {
        #[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
        const _: () = {
            use ::std::ffi::{c_long, c_uint};

            #[unsafe(no_mangle)]
            unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> isize {
                // SAFETY: The caller upholds the contract of the C function.
                unsafe { $crate::interposed::getrandom(buffer, length, flags) }
            }

            // Linux passes the integers of a variadic call like those of any other.
            #[unsafe(no_mangle)]
            unsafe extern "C" fn syscall(
                number: c_long,
                a: c_long,
                b: c_long,
                c: c_long,
                d: c_long,
                e: c_long,
                f: c_long,
            ) -> c_long {
                // SAFETY: The caller upholds the contract of the C function.
                unsafe { $crate::interposed::syscall(number, [a, b, c, d, e, f]) }
            }
        };
    };
}

/// Set by the first interposed request for entropy.
static IS_INTERPOSED: AtomicBool = AtomicBool::new(false);

/// The entropy of a run, with a stream for each size of request. A library that seeds a global once
/// for each process then changes nothing for the others.
struct Entropy {
    seed: Seed,
    streams: BTreeMap<usize, Stream>,
}

thread_local! {
    static ENTROPY: RefCell<Option<Entropy>> = const { RefCell::new(None) };
}

/// Returns the next bytes of the calling thread's run, if it has one.
#[allow(dead_code)] // Not every platform has a caller.
fn seeded_bytes(length: usize) -> Option<Vec<u8>> {
    IS_INTERPOSED.store(true, Ordering::Relaxed);
    let draw = |entropy: &RefCell<Option<Entropy>>| {
        let mut entropy = entropy.try_borrow_mut().ok()?;
        let Entropy { seed, streams } = entropy.as_mut()?;
        let stream = streams.entry(length).or_insert_with(|| seed.stream(format_args!("entropy of {length} bytes")));
        Some(std::iter::repeat_with(|| stream.next().to_le_bytes()).flatten().take(length).collect())
    };
    ENTROPY.try_with(draw).ok().flatten()
}

/// Returns whether the executable has [`seed_entropy!`], and the standard library uses it.
pub fn is_interposed() -> bool {
    // This thread has requested its hash keys by now.
    let _ = RandomState::new();
    IS_INTERPOSED.load(Ordering::Relaxed)
}

/// A value that one thread lends to another.
struct Lent<T>(T);

// SAFETY: `run_seeded` lends only the inputs and results of a simulated run. Its caller does not
// touch them until the run's thread has ended, so they are never used concurrently. They hold no
// lock and no reference to thread-local storage, because a run is a function of plain data.
unsafe impl<T> Send for Lent<T> {}

impl<T> Lent<T> {
    /// A method call makes a closure capture the whole value instead of its field.
    fn into_inner(self) -> T {
        self.0
    }
}

/// Calls `run` on a new thread with the entropy of `seed`, and `meanwhile` on the calling one.
/// A panic of either passes through.
///
/// `run` need not be `Send`, because a run has types such as `Rc`. It must share none of them with
/// `meanwhile`, and must capture nothing that belongs to the calling thread, such as a lock guard.
///
/// # Errors
/// If the thread cannot be started.
pub fn run_seeded<T>(seed: Seed, stack: usize, run: impl FnOnce() -> T, meanwhile: impl FnOnce()) -> io::Result<T> {
    let run = Lent(run);
    let seeded = move || {
        ENTROPY.set(Some(Entropy { seed, streams: BTreeMap::new() }));
        Lent(run.into_inner()())
    };
    thread::scope(|scope| {
        let thread = thread::Builder::new().stack_size(stack).spawn_scoped(scope, seeded)?;
        meanwhile();
        Ok(thread.join().unwrap_or_else(|payload| panic::resume_unwind(payload)).into_inner())
    })
}
