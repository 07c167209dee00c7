//! The bodies of the C functions that [`seed_entropy!`](crate::seed_entropy) defines.
//!
//! The standard library and `getrandom` 0.3 call the function `getrandom`. Version 0.2 of that
//! crate, which `rand` 0.8 uses, calls `syscall` instead.

use std::ffi::{c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};
use std::{mem, ptr};

type Syscall = unsafe extern "C" fn(c_long, ...) -> c_long;

/// Returns the C library's `syscall`. It takes no lock, because locks call that function.
fn real_syscall() -> Syscall {
    static REAL: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    let mut real = REAL.load(Ordering::Relaxed);
    if real.is_null() {
        // SAFETY: The name is a C string.
        real = unsafe { libc::dlsym(libc::RTLD_NEXT, c"syscall".as_ptr()) };
        assert!(!real.is_null(), "the C library has `syscall`");
        REAL.store(real, Ordering::Relaxed);
    }
    // SAFETY: That symbol is a function of this type.
    unsafe { mem::transmute::<*mut c_void, Syscall>(real) }
}

/// Implements `getrandom`.
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
pub unsafe fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> isize {
    // A probe for the system call has no buffer.
    let Some(bytes) = crate::seeded_bytes(length).filter(|_| length > 0) else {
        // SAFETY: The caller has provided the buffer.
        return unsafe { real_syscall()(libc::SYS_getrandom, buffer, length, flags) } as isize;
    };
    // SAFETY: Both have `length` bytes, and `bytes` is a new allocation.
    unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), buffer, length) };
    length as isize
}

/// Implements `syscall`.
///
/// # Safety
/// The arguments must be valid for that system call.
pub unsafe fn syscall(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    if number == libc::SYS_getrandom {
        // SAFETY: These are the buffer, its length and the flags.
        return unsafe { getrandom(ptr::with_exposed_provenance_mut(a as usize), b as usize, c as c_uint) } as c_long;
    }
    // SAFETY: The kernel ignores the arguments that a system call does not have.
    unsafe { real_syscall()(number, a, b, c, d, e, f) }
}
