//! The settings that a thread inherits: its credentials, scheduling and personality.

use nix::libc::{SCHED_FIFO, SCHED_OTHER, SCHED_RR};

use super::credentials::Credentials;
use crate::Config;
use crate::model::abi::{MICROSECOND, Nanos};

pub(in crate::linux) const DEFAULT_TIMER_SLACK: Nanos = 50 * MICROSECOND;

/// What a thread inherits from its creator, and keeps in `execve`.
#[derive(Clone)]
pub(in crate::linux) struct Settings {
    pub(in crate::linux) credentials: Credentials,
    pub(in crate::linux) scheduling: Scheduling,
    pub(in crate::linux) personality: i32,
    pub(in crate::linux) timer_slack: Nanos,
}

impl Settings {
    pub(in crate::linux) fn new(user: u32) -> Settings {
        let (credentials, scheduling) = (Credentials::new(user), Scheduling::default());
        Settings { credentials, scheduling, personality: 0, timer_slack: DEFAULT_TIMER_SLACK }
    }

    /// Returns those with which the machine starts a program.
    pub(in crate::linux) fn of_program(config: &Config) -> Settings {
        Settings { credentials: Credentials::of_program(config), ..Settings::new(config.user) }
    }

    pub(in crate::linux) fn of_child(&self) -> Settings {
        Settings { scheduling: self.scheduling.of_child(), ..self.clone() }
    }
}

#[derive(Clone, Copy, Default)]
pub(in crate::linux) struct Scheduling {
    pub(in crate::linux) nice: i32,
    pub(in crate::linux) policy: i32,
    /// The real-time priority.
    pub(in crate::linux) priority: i32,
    pub(in crate::linux) reset_on_fork: bool,
    pub(in crate::linux) excluded_cpus: u64,
    pub(in crate::linux) io_priority: i32,
}

impl Scheduling {
    pub(in crate::linux) fn of_child(self) -> Scheduling {
        match self.policy {
            _ if !self.reset_on_fork => self,
            SCHED_FIFO | SCHED_RR => {
                Scheduling { policy: SCHED_OTHER, priority: 0, nice: 0, reset_on_fork: false, ..self }
            }
            _ => Scheduling { nice: self.nice.max(0), reset_on_fork: false, ..self },
        }
    }
}
