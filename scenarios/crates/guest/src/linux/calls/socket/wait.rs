//! Blocks a call on a socket, also for conditions that `poll` cannot express.

use std::fmt;
use std::rc::Rc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Outcome, Reply};
use crate::model::abi::{ERR, Edges, Events, IN, when};
use crate::model::device::Device;
use crate::model::epoll::Pollable;
use crate::model::file::{File, Kind};
use crate::model::scheduler::Until;

/// A file without a descriptor, which is readable while a condition holds.
struct Condition(Box<dyn Fn() -> bool>);

impl fmt::Debug for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Condition")
    }
}

impl Device for Condition {
    fn poll(&self) -> Events {
        when(self.0(), IN)
    }

    fn edges(&self) -> Edges {
        Edges::default()
    }
}

pub(super) struct Wait {
    /// `IN` or `OUT`. With a condition, it only selects the socket's timeout.
    events: Events,
    condition: Option<Condition>,
}

impl Wait {
    pub(super) fn until(events: Events, condition: impl Fn() -> bool + 'static) -> Wait {
        Wait { events, condition: Some(Condition(Box::new(condition))) }
    }

    pub(super) fn for_wakeup(file: &Rc<File>, events: Events) -> Wait {
        let (file, before) = (Rc::clone(file), file.edges());
        Wait::until(events, move || file.edges() != before)
    }

    /// An entry in the error queue makes a socket ready, but does not end a transfer's wait.
    pub(super) fn for_events(file: &Rc<File>, events: Events) -> Wait {
        if file.poll() & ERR == 0 { Wait { events, condition: None } } else { Wait::for_wakeup(file, events) }
    }
}

impl Kernel {
    pub(super) fn wait_on_socket(&self, call: &mut Call, file: &Rc<File>, wait: Wait, flags: i32) -> Reply {
        match (self.wait_for(call, file, wait.events, flags)?, wait.condition) {
            (Outcome::Block(_, on_signal), Some(condition)) => {
                let condition = File::new(Kind::Device(Box::new(condition)), false);
                Ok(Outcome::Block(Until::Ready(vec![(condition, IN)]), on_signal))
            }
            (outcome, _) => Ok(outcome),
        }
    }
}
