//! Catches panics of a run silently and records their location, because a panic is a finding.

use std::any::Any;
use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Violation;

/// A panic that was caught.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Panic {
    /// The panic message.
    pub(crate) message: String,
    /// The location, without the part that differs between machines: `raft/src/log.rs:120`. `None`
    /// if it is unknown.
    pub(crate) place: Option<String>,
}

thread_local! {
    /// `None`: this thread handles panics as usual. `Some`: it catches them and keeps the last one
    /// here.
    static CAUGHT: RefCell<Option<Option<Panic>>> = const { RefCell::new(None) };

    /// `Some` if this thread keeps the backtrace of its last panic. It is no part of [`Panic`],
    /// which the digest of the run covers.
    static BACKTRACE: RefCell<Option<Option<Backtrace>>> = const { RefCell::new(None) };
}

/// How a thread handles panics, and the last one that it has caught.
pub(super) struct State(Option<Option<Panic>>, Option<Option<Backtrace>>);

pub(super) fn take_state() -> State {
    State(CAUGHT.take(), BACKTRACE.take())
}

pub(super) fn set_state(State(caught, backtrace): State) {
    CAUGHT.set(caught);
    BACKTRACE.set(backtrace);
}

/// Calls `body`, and returns the backtrace of the last panic that was caught within it.
pub(crate) fn backtrace_of(body: impl FnOnce()) -> Option<Backtrace> {
    BACKTRACE.set(Some(None));
    body();
    BACKTRACE.take().flatten()
}

/// Calls `body`. If it panics, prints nothing and returns the panic. Within a simulation, a panic
/// ends only that run, with a violation.
pub(crate) fn catch<T>(body: impl FnOnce() -> T) -> Result<T, Panic> {
    install_hook();
    let outer = CAUGHT.replace(Some(None));
    // Anything that the panic left in an inconsistent state is dropped with the run.
    let result = panic::catch_unwind(AssertUnwindSafe(body));
    let seen = CAUGHT.replace(outer).flatten();
    result.map_err(|payload| seen.unwrap_or_else(|| Panic::without_place(payload.as_ref())))
}

/// Returns the violation of a panic that the simulator has caught, or `None` outside [`catch`].
pub(super) fn describe(payload: &(dyn Any + Send)) -> Option<Violation> {
    let seen = CAUGHT.with_borrow_mut(|caught| caught.as_mut().map(Option::take))?;
    Some(seen.unwrap_or_else(|| Panic::without_place(payload)).violation())
}

impl Panic {
    fn without_place(payload: &dyn Any) -> Panic {
        Panic { message: message(payload).to_owned(), place: None }
    }

    /// Returns it as a violation at the start of a run.
    pub(crate) fn violation(&self) -> Violation {
        let place = self.place.as_deref().unwrap_or("an unknown place");
        let mut story = vec![format!("The code panicked at {place}:")];
        story.extend(self.message.lines().map(|line| format!("  {line}")));
        Violation::new(CheckKind::Panic, self.name(), Instant::ZERO, story)
    }

    /// Returns a short name for this panic and similar ones: the location, or else the beginning of
    /// the message.
    fn name(&self) -> String {
        match &self.place {
            Some(place) => place.clone(),
            None => self.message.lines().next().unwrap_or_default().chars().take(60).collect(),
        }
    }
}

fn install_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        super::install_probe();
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !record_panic(info) {
                usual(info);
            }
        }));
    });
}

/// Records a panic if this thread catches them. Returns whether it does.
fn record_panic(info: &PanicHookInfo<'_>) -> bool {
    CAUGHT.with_borrow_mut(|watch| match watch {
        Some(seen) => {
            let place = info.location().and_then(|place| short_place(place.file(), place.line()));
            *seen = Some(Panic { message: message(info.payload()).to_owned(), place });
            BACKTRACE.with_borrow_mut(|kept| *kept = kept.take().map(|_| Some(Backtrace::force_capture())));
            true
        }
        None => false,
    })
}

fn message(payload: &dyn Any) -> &str {
    match (payload.downcast_ref::<&str>(), payload.downcast_ref::<String>()) {
        (Some(text), _) => text,
        (_, Some(text)) => text,
        (None, None) => "(a panic without a message)",
    }
}

/// Returns the path, from the folder of its crate, and the line. Returns `None` for files of the
/// standard library, whose lines say nothing about a protocol.
fn short_place(file: &str, line: u32) -> Option<String> {
    let file = file.replace('\\', "/");
    if file.starts_with("/rustc/") || file.contains("/lib/rustlib/") {
        return None;
    }
    let sources = file.rfind("/src/").unwrap_or(0);
    let start = file[..sources].rfind('/').map_or(0, |slash| slash + 1);
    Some(format!("{}:{line}", &file[start..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_comes_back_with_what_it_said_and_where() {
        let line = line!() + 1;
        let caught = catch(|| -> u32 { panic!("term {} went back", 7) });
        let place = Some(format!("core/src/debug/panics.rs:{line}"));
        assert_eq!(caught, Err(Panic { message: "term 7 went back".to_owned(), place }));
    }

    #[test]
    fn without_a_panic_the_result_comes_back() {
        assert_eq!(catch(|| 7), Ok(7));
    }

    #[test]
    fn a_panic_that_the_body_itself_survives_is_none() {
        let outer = catch(|| {
            assert_eq!(catch(|| panic!("inner")).map_err(|panic| panic.message), Err::<(), _>("inner".to_owned()));
            panic!("outer")
        });
        assert_eq!(outer.map_err(|panic| panic.message), Err::<(), _>("outer".to_owned()));
        assert_eq!(catch(|| panic::catch_unwind(|| panic!("inner")).is_err()), Ok(true));
    }

    #[test]
    fn places_are_the_same_on_every_machine() {
        for (file, place) in [
            ("protocols/src/raft/log.rs", Some("protocols/src/raft/log.rs:3")),
            ("src/log.rs", Some("src/log.rs:3")),
            (
                "/opt/cargo/registry/src/index/openraft-0.9.1/src/core/tick.rs",
                Some("openraft-0.9.1/src/core/tick.rs:3"),
            ),
            ("C:\\work\\raft\\src\\log.rs", Some("raft/src/log.rs:3")),
            ("/rustc/0123abc/library/core/src/option.rs", None),
        ] {
            assert_eq!(short_place(file, 3).as_deref(), place);
        }
        let nowhere = Panic { message: format!("{}\nmore", "x".repeat(100)), place: None };
        assert_eq!(nowhere.name(), "x".repeat(60));
    }
}
