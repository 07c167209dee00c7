//! The keys of `[program.groups.NAME]`, and of the tables in a group.

use shaketable_sim::param::{Param, Shape};

use super::params::{OPEN, optional, required};
use super::{
    COMMAND, CONTAINER, ENTRYPOINT, ENV, FILES, IMAGE, INIT, LOG, MOUNTED_FILES, RUN_AS, SETUP, TMPFS, UPGRADE, USER,
    VOLUMES, WORKDIR, WRITABLE,
};

/// The keys of `[program.groups.NAME]`. They replace those of `[program]`, or add to its tables.
pub(crate) static GROUP: &[Param] = &[
    Param::count("nodes", 0..=100, 1, "the number of nodes; 0 if the group only describes the test machine"),
    Param::choice(
        "role",
        &[
            ("replica", "the nodes hold data; a majority of all replicas must be available"),
            ("coordinator", "a majority of this group must also be available"),
            ("auxiliary", "the cluster stays available without these nodes"),
            ("service", "the nodes are one part of an application, need no quorum, and are named after the group"),
        ],
        "replica",
        "the group's role, which determines how many of its nodes the cluster needs in order to be available",
    ),
    optional(
        CONTAINER,
        Shape::Flag,
        "name the nodes after the group, and start and connect them like services, whatever their role; this is \
         the default for a Compose service",
    ),
    COMMAND,
    SETUP,
    UPGRADE,
    INIT,
    USER,
    WRITABLE,
    IMAGE,
    ENTRYPOINT,
    RUN_AS,
    WORKDIR,
    VOLUMES,
    TMPFS,
    ENV,
    FILES,
    optional(
        MOUNTED_FILES,
        OPEN,
        "files to mount into the machine, by absolute path; each has `content`, `uid`, `gid` and `mode`",
    ),
    LOG,
    optional(
        "hostnames",
        Shape::Names,
        "further host names of the group; the first becomes the machine's own host name",
    ),
    optional("address", Shape::Text, "a fixed IPv4 address"),
    optional("ipv6-address", Shape::Text, "a fixed IPv6 address, to which the group's names resolve too"),
    optional("depends-on", OPEN, "the groups that start first, each with a condition such as `healthy`"),
    optional("healthcheck", Shape::Table(HEALTHCHECK), "the check that shows when the service is ready"),
    optional(
        "restart",
        Shape::Choice(&[
            ("no", "the program is not restarted; the default"),
            ("on-failure", "the program is restarted unless it exits with code 0"),
            ("always", "the program is restarted after every exit"),
        ]),
        "the restart policy for a program that exits by itself",
    ),
    optional("max-restarts", Shape::Count(1, 1_000_000), "the maximum number of restarts by the restart policy"),
    optional("restart-delay", Shape::Span, "the time before each restart; by default, it doubles from 100ms"),
    optional(
        "restart-window",
        Shape::Span,
        "the uptime after which earlier restarts no longer count towards `max-restarts`",
    ),
    optional("process", Shape::Table(PROCESS), "how the program starts and stops"),
    optional(
        "restart-after-outage",
        Shape::Flag,
        "restart a program that fails while its dependency is down; the default for a Compose service without `restart`",
    ),
    optional(
        "publish",
        Shape::Names,
        "the TCP ports of a service that are probed, and that tests reach on `localhost`, as `[LOCAL:]PORT`",
    ),
    optional("post-start", Shape::Names, "commands that run after the program has started"),
    optional(
        "faults",
        Shape::Names,
        "the allowed fault classes: network, crash, kill, terminate, pause, clock and disk; all by default",
    ),
    optional("networks", OPEN, "the group's networks, each with a list of aliases; by default it reaches all groups"),
    optional("network-mode", Shape::Text, "`service:GROUP` or `host` to share a network namespace, or `none`"),
    optional(
        "container-name",
        Shape::Text,
        "the name that a reverse DNS lookup of the node's address returns; it may contain {index}",
    ),
    optional(
        "links",
        Shape::Names,
        "further names for other groups, which only this group can resolve, each as GROUP:ALIAS",
    ),
    optional("extra-hosts", Shape::Names, "further entries of /etc/hosts: NAME=ADDRESS or NAME=host-gateway"),
    optional(
        "dns",
        Shape::Names,
        "the addresses of name servers; unknown names are forwarded to the first one that is a node",
    ),
    optional("dns-search", Shape::Names, "the search domains in /etc/resolv.conf"),
    optional("dns-options", Shape::Names, "the options in /etc/resolv.conf"),
    optional("domainname", Shape::Text, "the domain of the machine's own name"),
    optional("hostname", Shape::Text, "the name that each machine of the group reports as its own host name"),
    optional("ipam", Shape::Table(IPAM), "the subnet of the group's addresses"),
];

/// The keys of each file in a group's `mounted-files`.
pub(crate) static MOUNTED_FILE: &[Param] = &[
    required("content", Shape::Text, "the text of the file"),
    optional("uid", Shape::Count(0, u32::MAX as u64), "the id of the owner; 0 by default"),
    optional("gid", Shape::Count(0, u32::MAX as u64), "the id of the group; 0 by default"),
    optional("mode", Shape::Count(0, 0o7777), "the permissions; 0o444 by default"),
];

/// The keys of a group's `healthcheck`.
pub(crate) static HEALTHCHECK: &[Param] = &[
    optional("command", Shape::Text, "a command that exits with code 0 if the service is healthy"),
    optional("interval", Shape::Span, "the time between checks; 30s by default"),
    optional("timeout", Shape::Span, "the time after which a check fails; 30s by default"),
    optional(
        "retries",
        Shape::Count(1, 1_000_000),
        "the number of consecutive failures that make a service unhealthy; 3 by default",
    ),
    optional("start-period", Shape::Span, "the time after a start in which failures do not count"),
    optional("start-interval", Shape::Span, "the time between checks in the start period; 5s by default"),
];

/// The keys of a group's `process`.
static PROCESS: &[Param] = &[
    optional(
        "init",
        Shape::Flag,
        "run an init as process 1, instead of the program; this is the default without an image",
    ),
    optional("stdin-open", Shape::Flag, "keep the program's standard input open; this is the default without an image"),
    optional("stop-signal", Shape::Text, "the signal of the fault `terminate`; by default the image's, or SIGTERM"),
    optional(
        "stop-grace-period",
        Shape::Span,
        "the time from the stop signal to SIGKILL; 10s by default with an image",
    ),
    optional("ulimits", OPEN, "resource limits by name, each as `SOFT[:HARD]`; -1 is unlimited"),
];

/// The keys of a group's `ipam`.
pub(crate) static IPAM: &[Param] = &[
    optional("subnet", Shape::Text, "an IPv4 subnet, such as `172.20.0.0/24`"),
    optional("ip-range", Shape::Text, "the part of the subnet that is assigned automatically; all of it by default"),
    optional("gateway", Shape::Text, "the target of the default route; the first address of the range by default"),
    optional("reserved", Shape::Names, "the addresses that are not assigned automatically"),
    optional("ipv6", Shape::Flag, "give a service an IPv6 address too"),
];
