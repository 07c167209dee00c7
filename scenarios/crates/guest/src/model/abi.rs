//! The constants of Linux on x86-64 that the models use. The models build on every platform.

/// An error number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Errno(pub(crate) i32);

pub(crate) type Result<T> = std::result::Result<T, Errno>;

macro_rules! errnos {
    ($($name:ident = $number:literal),*) => { $(pub(crate) const $name: Errno = Errno($number);)* };
}

errnos! {
    EPERM = 1, ENOENT = 2, ESRCH = 3, EINTR = 4, EIO = 5, ENXIO = 6, E2BIG = 7, EBADF = 9, ECHILD = 10, EAGAIN = 11,
    ENOMEM = 12, EACCES = 13, EFAULT = 14, EBUSY = 16, EEXIST = 17, EXDEV = 18, ENODEV = 19, ENOTDIR = 20, EISDIR = 21,
    EINVAL = 22, EMFILE = 24, ENOTTY = 25, EFBIG = 27, ENOSPC = 28, ESPIPE = 29, EROFS = 30, EPIPE = 32, EDOM = 33,
    ERANGE = 34, EDEADLK = 35, ENAMETOOLONG = 36, ENOLCK = 37, ENOSYS = 38, ENOTEMPTY = 39, ELOOP = 40, ENOMSG = 42,
    EIDRM = 43, ENODATA = 61, EOVERFLOW = 75, ENOTSOCK = 88, EDESTADDRREQ = 89, EMSGSIZE = 90, EPROTOTYPE = 91,
    ENOPROTOOPT = 92, EPROTONOSUPPORT = 93, ESOCKTNOSUPPORT = 94, EOPNOTSUPP = 95, EAFNOSUPPORT = 97,
    EADDRINUSE = 98, EADDRNOTAVAIL = 99, ENETUNREACH = 101, ECONNRESET = 104, ENOBUFS = 105, EISCONN = 106,
    ENOTCONN = 107, ETOOMANYREFS = 109, ETIMEDOUT = 110, ECONNREFUSED = 111, EHOSTUNREACH = 113, EALREADY = 114,
    EINPROGRESS = 115, ECANCELED = 125
}

/// Parses a signal such as `SIGINT`, `int`, `2` or `SIGRTMIN+3`.
pub fn signal_number(name: &str) -> Option<i32> {
    const NAMES: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP \
                         TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";
    let name = name.to_ascii_uppercase();
    let name = name.strip_prefix("SIG").unwrap_or(&name);
    let real_time = |base: i32, offset: &str| {
        let offset = if offset.is_empty() { 0 } else { offset.parse().ok()? };
        base.checked_add(offset).filter(|&number| number >= 34)
    };
    let number = match name.split_at_checked(5) {
        Some(("RTMIN", offset)) => real_time(34, offset),
        Some(("RTMAX", offset)) => real_time(64, offset),
        _ => NAMES.split(' ').position(|known| known == name).map(|index| index as i32 + 1).or(name.parse().ok()),
    };
    number.filter(|number| (1..=64).contains(number))
}

/// A set of poll events.
pub(crate) type Events = u32;

pub(crate) const IN: Events = 0x1 | 0x40; // POLLIN | POLLRDNORM
pub(crate) const OUT: Events = 0x4 | 0x100; // POLLOUT | POLLWRNORM
pub(crate) const ERR: Events = 0x8;
pub(crate) const HUP: Events = 0x10;
pub(crate) const RDHUP: Events = 0x2000;

/// Returns `events` if the condition holds.
pub(crate) fn when(condition: bool, events: Events) -> Events {
    if condition { events } else { 0 }
}

/// The number of times that an object has woken its readers and its writers. Edge-triggered epoll
/// reports an object again only after such a wakeup.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Edges {
    pub(crate) read: u64,
    pub(crate) write: u64,
}

impl Edges {
    pub(crate) fn wake_all(&mut self) {
        self.read += 1;
        self.write += 1;
    }
}

/// Nanoseconds, as a duration or on the monotonic clock.
pub(crate) type Nanos = u64;

pub(crate) const MICROSECOND: Nanos = 1_000;
pub(crate) const MILLISECOND: Nanos = 1_000_000;
pub(crate) const SECOND: Nanos = 1_000_000_000;
