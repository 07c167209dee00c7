//! An entry of the table, and its constructors.

use crate::linux::kernel::Kernel;
pub(super) use crate::linux::state::call::{Call, Reply};
use crate::model::abi::Errno;
use syscalls::Sysno;

/// The trace shows three raw arguments of a call that has no format of its own.
pub(in crate::linux) const DEFAULT_TRACE: &str = "xxx";

/// How a system call is executed.
#[derive(Clone, Copy)]
pub(in crate::linux) enum Action {
    /// The filter does not trap it.
    Native,
    /// This function decodes its arguments and calls its handler.
    Handled(fn(&mut Kernel, &mut Call) -> Reply),
    /// It returns 0 without an effect.
    Stub,
    /// It fails with this error.
    Refused(Errno),
}

/// A test that the filter applies to an argument. Those with a value use its low 32 bits.
#[derive(Clone, Copy)]
pub(in crate::linux) enum Test {
    IsNoneOf(&'static [i32]),
    Has(i32),
    Lacks(i32),
    /// It is a size that every machine and host can allocate.
    IsSmall,
    /// It is at most that far into the heap of a position-independent program.
    EndsSmallHeap,
}

/// The description of one system call. Its support level follows from `action` and `limitation`.
#[derive(Clone, Copy)]
pub(in crate::linux) struct Entry {
    pub(in crate::linux) number: Sysno,
    pub(in crate::linux) action: Action,
    /// The names of the arguments that are decoded.
    pub(in crate::linux) arguments: &'static [&'static str],
    pub(in crate::linux) native_if: &'static [(&'static str, Test)],
    pub(in crate::linux) trace: &'static str,
    pub(in crate::linux) opens_file: bool,
    pub(in crate::linux) free: bool,
    /// The known differences from Linux, in Markdown.
    #[cfg_attr(not(test), allow(dead_code))] // A test generates the reference page.
    pub(in crate::linux) limitation: Option<&'static str>,
}

impl Entry {
    pub(super) const fn new(number: Sysno, arguments: &'static [&'static str], action: Action) -> Entry {
        Entry {
            number,
            action,
            arguments,
            native_if: &[],
            trace: DEFAULT_TRACE,
            opens_file: false,
            free: false,
            limitation: None,
        }
    }

    /// Marks the call as partially supported.
    pub(super) const fn partial(self, limitation: &'static str) -> Entry {
        Entry { limitation: Some(limitation), ..self }
    }

    /// Sets [`Call::free`] for every use of the call.
    pub(super) const fn free(self) -> Entry {
        Entry { free: true, ..self }
    }

    /// Leaves the call untrapped if any of the named arguments passes its test.
    pub(super) const fn native_if(self, native_if: &'static [(&'static str, Test)]) -> Entry {
        Entry { native_if, ..self }
    }

    /// Sets how the trace shows the arguments, with one letter for each: `n` is a number, `x` flags
    /// or an address, `s` a path, and `b` a buffer whose length follows.
    pub(super) const fn trace(self, trace: &'static str) -> Entry {
        Entry { trace, ..self }
    }

    /// Marks the result as a descriptor that may refer to a file of the host.
    pub(super) const fn opens_file(self) -> Entry {
        Entry { opens_file: true, ..self }
    }
}

/// A call that neither blocks nor depends on anything that varies between runs. It takes no time.
pub(super) const fn native(number: Sysno) -> Entry {
    Entry::new(number, &[], Action::Native)
}

/// A call that returns 0, whatever its arguments.
pub(super) const fn stub(number: Sysno, limitation: &'static str) -> Entry {
    Entry { limitation: Some(limitation), ..Entry::new(number, &[], Action::Stub) }
}

/// A call that always fails: one for which libraries have a fallback, or that needs privileges.
pub(super) const fn refused(number: Sysno, errno: Errno) -> Entry {
    Entry::new(number, &[], Action::Refused(errno))
}

/// A call with a handler: `call!(name(argument: Type, ...) => handler(expression, ...))`.
///
/// The arguments are listed in the kernel's order, up to the last one that the supervisor reads.
/// Each register is converted with `as`, so a 32-bit type drops the upper half as Linux does. The
/// handler is a method of [`Kernel`], and receives the [`Call`] before the expressions.
macro_rules! call {
    ($name:ident($($argument:ident: $type:ty),*) => $handler:ident($($value:expr),*)) => {
        $crate::linux::calls::table::entry::Entry::new(
            syscalls::Sysno::$name,
            &[$(stringify!($argument)),*],
            $crate::linux::calls::table::entry::Action::Handled(|kernel, call| {
                let [$($argument,)* ..] = call.args;
                $(let $argument = $argument as $type;)*
                kernel.$handler(call, $($value),*)
            }),
        )
    };
}

pub(super) use call;
