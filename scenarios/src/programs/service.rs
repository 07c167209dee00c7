//! The names, start order and restart policy of a group.

use std::net::{IpAddr, Ipv4Addr};

use shaketable_guest::container::ProcessOptions;
use shaketable_sim::protocol::groups::GroupRules;
use shaketable_sim::time::Span;

use super::template::CommandLine;

#[derive(Clone, Default)]
pub(super) struct Service {
    pub(super) rules: GroupRules,
    pub(super) hostnames: Vec<String>,
    pub(super) address: Option<Ipv4Addr>,
    pub(super) network: Networking,
    /// The groups that start first, by index.
    pub(super) depends_on: Vec<(usize, Condition)>,
    pub(super) health_check: Option<HealthCheck>,
    /// Whether its health check was dropped, because the image lacks the executable.
    pub(super) lacks_health_command: bool,
    /// Whether another group waits until it is healthy.
    pub(super) gates_others: bool,
    pub(super) published: Vec<u16>,
    pub(super) restart: Restart,
    pub(super) restarts_after_outage: bool,
    /// `None` is unlimited.
    pub(super) max_restarts: Option<u64>,
    /// Replaces the backoff.
    pub(super) restart_delay: Option<Span>,
    /// The uptime after which earlier restarts no longer count.
    pub(super) restart_window: Option<Span>,
    pub(super) post_start: Vec<CommandLine>,
}

/// How a program starts and stops.
#[derive(Clone, Default, Debug)]
pub(super) struct Process {
    pub(super) options: ProcessOptions,
    /// Replaces the image's.
    pub(super) stop_signal: Option<i32>,
    /// Without one, the program has until the end of the fault.
    pub(super) stop_grace_period: Option<Span>,
}

/// The networks of a group, and its settings for name resolution.
#[derive(Clone, Default)]
pub(super) struct Networking {
    pub(super) mode: NetworkMode,
    /// Each network with the group's aliases on it. A group without any reaches all others.
    pub(super) networks: Vec<(String, Vec<String>)>,
    /// `{index}` stands for the node's number in the group.
    pub(super) container_name: Option<String>,
    /// The aliases by which only this group knows other groups.
    pub(super) links: Vec<(String, usize)>,
    /// `None` stands for the address of the host.
    pub(super) extra_hosts: Vec<(String, Option<IpAddr>)>,
    pub(super) name_servers: Vec<IpAddr>,
    /// Further lines of `/etc/resolv.conf`.
    pub(super) resolver: String,
    pub(super) domain: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum NetworkMode {
    #[default]
    Own,
    None,
    /// One namespace for all groups with this mode.
    Host,
    /// The namespace of the first node of this group.
    Of(usize),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Started,
    Healthy,
    Completed,
}

#[derive(Clone)]
pub(super) struct HealthCheck {
    pub(super) command: CommandLine,
    pub(super) interval: Span,
    pub(super) timeout: Span,
    pub(super) retries: u64,
    pub(super) start_period: Span,
    pub(super) start_interval: Span,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Restart {
    #[default]
    No,
    OnFailure,
    Always,
}

impl Service {
    /// Returns whether the group needs a start-up before time 0.
    pub(super) fn needs_startup(&self) -> bool {
        self.rules.is_service
            || self.health_check.is_some()
            || !self.depends_on.is_empty()
            || !self.post_start.is_empty()
    }

    /// Returns whether a node can be unready without a `ready` pattern.
    pub(super) fn has_readiness(&self) -> bool {
        self.health_check.is_some() || self.restart != Restart::No || self.restarts_after_outage
    }
}
