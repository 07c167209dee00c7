//! The names, start order and restart policy of a group.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use shaketable_containers::compose::PortMapping;
use shaketable_guest::container::ProcessOptions;
use shaketable_sim::base::time::Span;
use shaketable_sim::node::groups::GroupRules;

use super::subnets::Pool;
use super::template::CommandLine;

#[derive(Clone, Default)]
pub(crate) struct Service {
    pub(crate) rules: GroupRules,
    /// Whether the nodes have the group's name, and start and connect as under Docker. Every
    /// service is a container, but a container may also belong to a quorum.
    pub(crate) is_container: bool,
    pub(crate) hostnames: Vec<String>,
    pub(crate) address: Option<Ipv4Addr>,
    pub(crate) ipv6_address: Option<Ipv6Addr>,
    pub(crate) network: Networking,
    /// The groups that start first, by index.
    pub(crate) depends_on: Vec<(usize, Condition)>,
    pub(crate) health_check: Option<HealthCheck>,
    /// Whether its health check was dropped, because the image lacks the executable.
    pub(crate) lacks_health_command: bool,
    /// Whether another group cannot start until it is healthy.
    pub(crate) gates_others: bool,
    /// Whether another group waits for its health check, whatever the result.
    pub(crate) delays_others: bool,
    /// Whether it is a job whose dependents all tolerate its failure.
    pub(crate) may_fail: bool,
    pub(crate) published: Vec<u16>,
    /// The ports of the tests' `localhost`, each with the published port that it leads to.
    pub(crate) local_ports: Vec<PortMapping>,
    pub(crate) restart: Restart,
    pub(crate) restarts_after_outage: bool,
    /// `None` is unlimited.
    pub(crate) max_restarts: Option<u64>,
    /// Replaces the backoff.
    pub(crate) restart_delay: Option<Span>,
    /// The uptime after which earlier restarts no longer count.
    pub(crate) restart_window: Option<Span>,
    pub(crate) post_start: Vec<CommandLine>,
}

/// How a program starts and stops.
#[derive(Clone, Default, Debug)]
pub(crate) struct Process {
    pub(crate) options: ProcessOptions,
    /// Replaces the image's.
    pub(crate) stop_signal: Option<i32>,
    /// Without one, the program has until the end of the fault.
    pub(crate) stop_grace_period: Option<Span>,
}

/// The networks of a group, and its settings for name resolution.
#[derive(Clone, Default)]
pub(crate) struct Networking {
    pub(crate) mode: NetworkMode,
    /// Each network with the group's aliases on it. A group without any reaches all others.
    pub(crate) networks: Vec<(String, Vec<String>)>,
    /// `{index}` stands for the node's number in the group.
    pub(crate) container_name: Option<String>,
    /// The aliases by which only this group knows other groups.
    pub(crate) links: Vec<(String, usize)>,
    /// `None` stands for the address of the host.
    pub(crate) extra_hosts: Vec<(String, Option<IpAddr>)>,
    pub(crate) name_servers: Vec<IpAddr>,
    /// Further lines of `/etc/resolv.conf`.
    pub(crate) resolver: String,
    pub(crate) domain: Option<String>,
    /// The host name of all its nodes.
    pub(crate) hostname: Option<String>,
    pub(crate) pool: Option<Pool>,
    /// Whether one of its networks has IPv6.
    pub(crate) has_ipv6: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum NetworkMode {
    #[default]
    Own,
    None,
    /// One namespace for all groups with this mode.
    Host,
    /// The namespace of the first node of this group.
    Of(usize),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Started,
    Healthy,
    /// It is healthy or unhealthy, or has completed.
    HealthyOrFailed,
    Completed,
}

#[derive(Clone)]
pub(crate) struct HealthCheck {
    pub(crate) command: CommandLine,
    pub(crate) interval: Span,
    pub(crate) timeout: Span,
    pub(crate) retries: u64,
    pub(crate) start_period: Span,
    pub(crate) start_interval: Span,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Restart {
    #[default]
    No,
    OnFailure,
    Always,
}

impl HealthCheck {
    /// Returns how long Docker waits before a check, at this time after the start of a container
    /// that is not yet healthy (moby, `daemon/health.go`, `monitor`).
    pub(crate) fn wait_at(&self, uptime: Span) -> Span {
        if uptime < self.start_period { self.start_interval } else { self.interval }
    }

    /// Returns the time of Docker's first check whose failure counts.
    pub(crate) fn first_counted(&self) -> Span {
        let step = self.wait_at(Span::ZERO);
        step.times(self.start_period.as_nanos().div_ceil(step.as_nanos()).max(1))
    }
}

impl Service {
    /// Returns whether the group needs a start-up before time 0.
    pub(crate) fn needs_startup(&self) -> bool {
        self.is_container || self.health_check.is_some() || !self.depends_on.is_empty() || !self.post_start.is_empty()
    }

    /// Returns whether a node can be unready without a `ready` pattern.
    pub(crate) fn has_readiness(&self) -> bool {
        self.health_check.is_some() || self.restart != Restart::No || self.restarts_after_outage
    }
}
