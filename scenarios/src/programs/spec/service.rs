//! The names, start order and restart policy of a group.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use shaketable_containers::compose::PortMapping;
use shaketable_guest::container::ProcessOptions;
use shaketable_sim::base::time::Span;
use shaketable_sim::node::groups::GroupRules;

use super::subnets::Pool;
use super::template::CommandLine;

#[derive(Clone, Default)]
pub(in crate::programs) struct Service {
    pub(in crate::programs) rules: GroupRules,
    /// Whether the nodes have the group's name, and start and connect as under Docker. Every
    /// service is a container, but a container may also belong to a quorum.
    pub(in crate::programs) is_container: bool,
    pub(in crate::programs) hostnames: Vec<String>,
    pub(in crate::programs) address: Option<Ipv4Addr>,
    pub(in crate::programs) ipv6_address: Option<Ipv6Addr>,
    pub(in crate::programs) network: Networking,
    /// The groups that start first, by index.
    pub(in crate::programs) depends_on: Vec<(usize, Condition)>,
    pub(in crate::programs) health_check: Option<HealthCheck>,
    /// Whether its health check was dropped, because the image lacks the executable.
    pub(in crate::programs) lacks_health_command: bool,
    /// Whether another group cannot start until it is healthy.
    pub(in crate::programs) gates_others: bool,
    /// Whether another group waits for its health check, whatever the result.
    pub(in crate::programs) delays_others: bool,
    /// Whether it is a job whose dependents all tolerate its failure.
    pub(in crate::programs) may_fail: bool,
    pub(in crate::programs) published: Vec<u16>,
    /// The ports of the tests' `localhost`, each with the published port that it leads to.
    pub(in crate::programs) local_ports: Vec<PortMapping>,
    pub(in crate::programs) restart: Restart,
    pub(in crate::programs) restarts_after_outage: bool,
    /// `None` is unlimited.
    pub(in crate::programs) max_restarts: Option<u64>,
    /// Replaces the backoff.
    pub(in crate::programs) restart_delay: Option<Span>,
    /// The uptime after which earlier restarts no longer count.
    pub(in crate::programs) restart_window: Option<Span>,
    pub(in crate::programs) post_start: Vec<CommandLine>,
}

/// How a program starts and stops.
#[derive(Clone, Default, Debug)]
pub(in crate::programs) struct Process {
    pub(in crate::programs) options: ProcessOptions,
    /// Replaces the image's.
    pub(in crate::programs) stop_signal: Option<i32>,
    /// Without one, the program has until the end of the fault.
    pub(in crate::programs) stop_grace_period: Option<Span>,
}

/// The networks of a group, and its settings for name resolution.
#[derive(Clone, Default)]
pub(in crate::programs) struct Networking {
    pub(in crate::programs) mode: NetworkMode,
    /// Each network with the group's aliases on it. A group without any reaches all others.
    pub(in crate::programs) networks: Vec<(String, Vec<String>)>,
    /// `{index}` stands for the node's number in the group.
    pub(in crate::programs) container_name: Option<String>,
    /// The aliases by which only this group knows other groups.
    pub(in crate::programs) links: Vec<(String, usize)>,
    /// `None` stands for the address of the host.
    pub(in crate::programs) extra_hosts: Vec<(String, Option<IpAddr>)>,
    pub(in crate::programs) name_servers: Vec<IpAddr>,
    /// Further lines of `/etc/resolv.conf`.
    pub(in crate::programs) resolver: String,
    pub(in crate::programs) domain: Option<String>,
    /// The host name of all its nodes.
    pub(in crate::programs) hostname: Option<String>,
    pub(in crate::programs) pool: Option<Pool>,
    /// Whether one of its networks has IPv6.
    pub(in crate::programs) has_ipv6: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::programs) enum NetworkMode {
    #[default]
    Own,
    None,
    /// One namespace for all groups with this mode.
    Host,
    /// The namespace of the first node of this group.
    Of(usize),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::programs) enum Condition {
    Started,
    Healthy,
    /// It is healthy or unhealthy, or has completed.
    HealthyOrFailed,
    Completed,
}

#[derive(Clone)]
pub(in crate::programs) struct HealthCheck {
    pub(in crate::programs) command: CommandLine,
    pub(in crate::programs) interval: Span,
    pub(in crate::programs) timeout: Span,
    pub(in crate::programs) retries: u64,
    pub(in crate::programs) start_period: Span,
    pub(in crate::programs) start_interval: Span,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::programs) enum Restart {
    #[default]
    No,
    OnFailure,
    Always,
}

impl HealthCheck {
    /// Returns how long Docker waits before a check, at this time after the start of a container
    /// that is not yet healthy (moby, `daemon/health.go`, `monitor`).
    pub(in crate::programs) fn wait_at(&self, uptime: Span) -> Span {
        if uptime < self.start_period { self.start_interval } else { self.interval }
    }

    /// Returns the time of Docker's first check whose failure counts.
    pub(in crate::programs) fn first_counted(&self) -> Span {
        let step = self.wait_at(Span::ZERO);
        step.times(self.start_period.as_nanos().div_ceil(step.as_nanos()).max(1))
    }
}

impl Service {
    /// Returns whether the group needs a start-up before time 0.
    pub(in crate::programs) fn needs_startup(&self) -> bool {
        self.is_container || self.health_check.is_some() || !self.depends_on.is_empty() || !self.post_start.is_empty()
    }

    /// Returns whether a node can be unready without a `ready` pattern.
    pub(in crate::programs) fn has_readiness(&self) -> bool {
        self.health_check.is_some() || self.restart != Restart::No || self.restarts_after_outage
    }
}
