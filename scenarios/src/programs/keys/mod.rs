//! The keys of `[program]`. The schema and `explain` need them in every build.
//!
//! - `consensus` has those of a consensus group.
//! - `maelstrom` has those of `[program.maelstrom]`.
//! - `operations` has those of `[program.operations]`.
//! - `search` has those that searches write into their runs.
//! - `lists` tells the keys that a scenario has chosen from the declared ones.

pub(crate) mod consensus;
#[cfg(feature = "programs")]
mod lists;
mod maelstrom;
pub(crate) mod operations;
mod params;
pub(crate) mod search;
mod workloads;

use shaketable_sim::param::{Param, Shape};
pub(crate) use workloads::{VALID_RESULTS, WorkloadEntry};

use operations::{OPERATIONS, SETTINGS};
use params::{OPEN, required};
use search::{CLOCK_READINGS, COMMAND_WINDOW, CRASH_SITES, RESEED};

#[cfg(feature = "programs")]
pub(super) use lists::is_list;
pub(crate) use maelstrom::{AVAILABILITY, MAELSTROM, MAELSTROM_KEYS, TOPOLOGIES};
pub(crate) use params::optional;

/// The name of the protocol, and of its table.
pub(crate) const PROGRAM: &str = "program";

/// The key of `[program]` that selects the file-system model.
pub(crate) const FILE_SYSTEM: &str = "file-system";

/// The key of `[program]` that lets a workload outlast the duration.
pub(crate) const WAIT_FOR_WORKLOAD: &str = "wait-for-workload";

/// The key of `[program]` with the earliest date on which runs begin.
pub(crate) const START_DATE: &str = "start-date";

/// The key of `[program]` that makes the writes of the start-up durable.
pub(crate) const SYNC_STARTUP: &str = "sync-startup";

/// The key of `[program]` with the groups that may lose a node permanently.
pub(crate) const EXPENDABLE: &str = "expendable";

/// The invariant that every program has.
pub(crate) const NO_UNPLANNED_EXIT: &str = "no-unplanned-exit";
pub(crate) const NO_UNPLANNED_EXIT_DOC: &str = "a program runs until a fault kills it";

/// The name and the description of the invariant of programs that report readiness.
pub(crate) const READY_AFTER_HEAL: (&str, &str) =
    ("ready-after-heal", "after the heal, each node is ready, according to its log, its health check and its ports");

pub(crate) const DOC: &str = "unmodified Linux programs as nodes; see docs/guides/first-program.md";

const COMMAND: Param = optional(
    "command",
    Shape::Text,
    "the command of each node; it may contain {name}, {ip}, {index}, {data}, and the names of ports and lists",
);
const SETUP: Param = optional("setup", Shape::Text, "a command that initializes an empty data directory");
const UPGRADE: Param = optional("upgrade", Shape::Text, "the command of a node that the fault `upgrade` restarts");
const INIT: Param = optional(
    "init",
    Shape::Text,
    "a command that initializes the cluster; it runs once, on the first node, when all nodes are up",
);
const USER: Param = optional("user", Shape::Count(0, 65_534), "the user and group id of the programs; 1000 by default");
const WRITABLE: Param =
    optional("writable", Shape::Names, "further writable directories, as absolute paths; they start empty");
const ENV: Param = optional("env", OPEN, "environment variables, by name; none are inherited");
const FILES: Param = optional("files", OPEN, "templates of the files in a new data directory, by path");
const LOG: Param = optional(
    "log",
    OPEN,
    "regular expressions for log lines, by milestone; `ready`, `leader`, `follower` and `candidate` set the node's state; \
     the tables `never` and `sometimes` define properties",
);

const IMAGE: Param = optional(
    "image",
    Shape::Text,
    "the root file system: an image name, or the path of a directory, an OCI layout or a `docker save` archive",
);
const ENTRYPOINT: Param = optional("entrypoint", Shape::Text, "replaces the image's entry point");
const RUN_AS: Param = optional("run-as", Shape::Text, "replaces the image's user: USER[:GROUP], by name or id");
const WORKDIR: Param = optional("workdir", Shape::Text, "replaces the image's working directory");
const VOLUMES: Param = optional("volumes", Shape::Names, "volumes and bind mounts: [SOURCE:]TARGET[:ro]");
const TMPFS: Param = optional("tmpfs", Shape::Names, "directories in memory, which are empty after a crash");

/// The keys of `[program.log]` that may be tables of patterns.
pub(crate) const LOG_PROPERTIES: [&str; 2] = ["never", "sometimes"];

/// A value in `depends-on`.
pub(crate) const CONDITION: Shape = Shape::Choice(&[
    ("started", "the group's programs have started"),
    ("healthy", "the group's health checks have succeeded"),
    ("completed", "the group's programs have exited with code 0"),
    ("healthy-or-failed", "the group is healthy or unhealthy, or has no health check"),
    ("completed-or-failed", "the group's programs have exited with any code"),
]);

pub(crate) static PARAMS: &[Param] = &[
    COMMAND,
    Param::choice(
        "interface",
        &[
            ("network", "nodes use TCP and UDP, and clients are programs"),
            ("maelstrom", "nodes speak Maelstrom's protocol on stdin and stdout"),
        ],
        "network",
        "how nodes communicate",
    ),
    optional(MAELSTROM, Shape::Table(MAELSTROM_KEYS), "the settings of the interface `maelstrom`"),
    optional("directory", Shape::Text, "the working directory of the programs, relative to the scenario's directory"),
    SETUP,
    UPGRADE,
    INIT,
    optional(
        "start",
        Shape::Choice(&[
            ("boot", "the nodes boot at time 0, so faults can hit their first start; the default without `init`"),
            ("ready", "time 0 is when all nodes are ready and `init` has succeeded"),
        ]),
        "the moment from which clients, faults and the duration count",
    ),
    optional("start-timeout", Shape::Span, "the simulated time that the cluster has to become ready; 2min by default"),
    optional(SYNC_STARTUP, Shape::Flag, "make the start-up's writes durable; the default with services"),
    optional(
        "seeds-per-startup",
        Shape::Count(1, 1_000_000),
        "the number of consecutive seeds that share a start-up; 32 by default",
    ),
    optional(
        "commands",
        OPEN,
        "operator commands for the fault `exec`, by name; a success is a milestone with that name",
    ),
    USER,
    WRITABLE,
    IMAGE,
    ENTRYPOINT,
    RUN_AS,
    WORKDIR,
    VOLUMES,
    TMPFS,
    optional("images", Shape::Text, "the directory that contains the images; `images` by default"),
    optional("compose", Shape::Names, "a Compose file, or a list of them; the services become groups"),
    optional("test", Shape::Table(TEST), "test commands, which replace the clients; `after` can also follow them"),
    optional(
        OPERATIONS,
        Shape::Table(SETTINGS),
        "templates of the clients' operations, which replace a client program",
    ),
    optional("ports", OPEN, "port numbers, by name; the name is the message kind of the port's packets"),
    ENV,
    FILES,
    LOG,
    consensus::CONSENSUS,
    consensus::MEMBERSHIP,
    optional("groups", OPEN, "node groups with separate settings, by name; they are the last nodes, in order"),
    Param::flag("heal", true, "without [heal], end the faults at 60% of the duration and check recovery"),
    Param::choice(
        FILE_SYSTEM,
        &[
            ("ext4", "ext4 with its default mount options"),
            ("posix", "only synced data and the entries of synced directories are durable"),
        ],
        "ext4",
        "the file-system model, which determines the data that survives a power loss",
    ),
    optional("corrupt-by-file", Shape::Flag, "give each file, instead of each sector, an equal share of corruption"),
    Param::span("writeback", "30s", "the age at which unsynced writes become durable"),
    Param::count("lost-disks", 0..=100, 0, "the number of nodes whose disk may be wiped or corrupted"),
    optional(
        EXPENDABLE,
        Shape::Names,
        "the groups of which hunts stop one node permanently; by default, the leader of a cluster that elects another",
    ),
    optional(
        "relies-on-clock",
        Shape::Flag,
        "a violation that needs a clock step, or drift above 1%, is not a failure",
    ),
    optional(START_DATE, Shape::Text, "the date on which runs begin, as YYYY-MM-DD, unless an image is newer"),
    Param::count("cpus", 1..=64, 2, "the number of processors that programs see"),
    Param::span("timer-slack", "500us", "timeouts expire at multiples of this"),
    optional(
        "libvoidstar",
        Shape::Flag,
        "provide /usr/lib/libvoidstar.so to the Antithesis SDKs; the default with images or services",
    ),
    optional(
        WAIT_FOR_WORKLOAD,
        Shape::Flag,
        "continue beyond `duration` for jobs and late checks; the default for a Compose file without a duration",
    ),
    optional(
        "discovery",
        Shape::Table(DISCOVERY),
        "the behaviour of the services, which a run without faults discovers",
    ),
    CRASH_SITES,
    CLOCK_READINGS,
    RESEED,
    COMMAND_WINDOW,
    optional("enosys", Shape::Names, "unsupported system calls that fail with ENOSYS instead of ending the run"),
    optional("limits", Shape::Table(LIMITS), "limits on the resources of each machine"),
    optional("execution-model", Shape::Count(1, 7), "has no effect, because programs have one execution model"),
];

/// The keys of `[program.discovery]`.
static DISCOVERY: &[Param] = &[
    Param::flag("enabled", true, "run the services once, to fill in the keys that this table omits"),
    optional("setup", Shape::Text, "the node that writes `antithesis_setup`; the start-up waits for that record"),
    optional("workload", Shape::Names, "the nodes that hold the workload, and get only network faults"),
    optional(
        "protect-commands",
        Shape::Flag,
        "stop a node only between its commands in most runs, so that `finally_` can run",
    ),
    optional("commands", Shape::Names, "the test commands that entry points install, each as `NODE/TEMPLATE/FILE`"),
    optional("jobs", Shape::Names, "the nodes that are meant to exit with code 0"),
    optional("setup-jobs", Shape::Names, "the jobs that the start-up waits for"),
    optional("ready-after", Shape::Span, "the least duration of the start-up"),
    optional("probes", Shape::Names, "the ports that must respond, each as `NODE:PORT`, or `NODE:PORT/PATH` for HTTP"),
    optional("polls", Shape::Names, "the clients that must resume their requests, each as `CLIENT:SERVER`"),
    optional("requests", Shape::Names, "the requests of `polls` that must succeed again, each as `CLIENT:SERVER:KIND`"),
    optional("contended", Shape::Names, "the requests that may fail while another client's succeed, as `SERVER:KIND`"),
    optional("steady", Shape::Names, "the nodes for which exits with code 0 count towards a restart loop"),
    optional("unhealthy", Shape::Names, "the nodes whose health check is not run, because it always fails"),
    optional("may-exit", Shape::Names, "the nodes that may exit with code 0 because of a fault"),
    optional("jobs-within", Shape::Span, "the longest time for which a run waits for these jobs"),
    optional("observe", Shape::Span, "the time without faults that the services need to reach their last check"),
];

/// The keys of `[program.test]`.
pub(crate) static TEST: &[Param] = &[
    optional("suite", Shape::Text, "a test suite that expects no faults; its tests are judged by comparison"),
    optional("setup", Shape::Text, "a command that prepares the tests without faults, such as a build or a migration"),
    optional("root", Shape::Text, "the highest directory whose files the tests need, such as `../..`"),
    optional("during", Shape::Text, "a command that runs during the faults, and must exit with code 0"),
    optional("after", Shape::Text, "a command that runs after the heal, and must exit with code 0"),
    optional(
        "within",
        Shape::Span,
        "the simulated time that commands have to end after the heal, or that a suite may take",
    ),
    optional("templates", Shape::Text, "a test template, or a directory of templates"),
    optional("template", Shape::Text, "the name of the template to run; by default, the seed selects one"),
    optional("concurrency", Shape::Count(1, 32), "the maximum number of concurrent template commands"),
    optional("service", Shape::Text, "the group whose image and environment the test machine has"),
    optional(REPLACE_SERVICE, Shape::Flag, "do not start that service of the Compose file, unless it is a server"),
    optional("env", OPEN, "further environment variables of the commands, by name"),
    optional("model", Shape::Text, "the model that checks the history in $SHAKETABLE_HISTORY, as in `check --model`"),
    optional("level", Shape::Text, "the consistency level of that history, as in `check --level`"),
    search::REVIEW,
    search::ONLY,
    optional(
        "ignore-races",
        Shape::Names,
        "the tables, columns and routes that the check of concurrent requests omits",
    ),
    optional("race", Shape::Table(search::RACE), "two requests of the suite that are sent at once, as in a saved case"),
];

/// A key of `[program.test]`, which the expansion of a Compose file consumes.
pub(crate) const REPLACE_SERVICE: &str = "replace-service";

/// The key of a group that gives it the names and the life cycle of a service, whatever its role.
pub(crate) const CONTAINER: &str = "container";

/// The key of a group that holds the secrets and configs of a Compose service.
pub(crate) const MOUNTED_FILES: &str = "mounted-files";

/// The keys of each of those files.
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
    optional("retries", Shape::Count(1, 1_000_000), "the consecutive failures that mean unhealthy; 3 by default"),
    optional("start-period", Shape::Span, "the time after a start in which failures do not count"),
    optional("start-interval", Shape::Span, "the time between checks in the start period; 5s by default"),
];

/// The keys of a group's `process`.
static PROCESS: &[Param] = &[
    optional("init", Shape::Flag, "process 1 is an idle init instead of the program; the default without an image"),
    optional("stdin-open", Shape::Flag, "standard input stays open; the default without an image"),
    optional("stop-signal", Shape::Text, "the signal of the fault `terminate`; by default the image's, or SIGTERM"),
    optional("stop-grace-period", Shape::Span, "the time from that signal to SIGKILL; 10s by default with an image"),
    optional("ulimits", OPEN, "resource limits by name, each as `SOFT[:HARD]`; -1 is unlimited"),
];

pub(crate) static LIMITS: &[Param] = &[
    optional("memory-mib", Shape::Count(16, 1 << 20), "the memory of each machine, in MiB; 8192 by default"),
    Param::count("disk-mib", 1..=1 << 20, 1024, "the size of the data directory and of each temporary one, in MiB"),
    Param::count("threads", 1..=10_000, 1000, "threads and processes"),
    Param::count("output-mib", 1..=4096, 64, "stdout and stderr between two crashes, in MiB"),
    optional("open-files", Shape::Count(16, 1 << 20), "open files of each process; by default 4096, hard limit 65536"),
    Param::span("compute", "30s", "real CPU time of a thread between two system calls"),
];

/// The keys of `[program.groups.NAME]`. They replace those of `[program]`, or add to its tables.
pub(crate) static GROUP: &[Param] = &[
    Param::count("nodes", 0..=100, 1, "the number of nodes; 0 if the group only describes the test machine"),
    Param::choice(
        "role",
        &[
            ("replica", "the nodes hold data; a majority of all replicas must be available"),
            ("coordinator", "a majority of this group must also be available"),
            ("auxiliary", "the cluster stays available without these nodes"),
            ("service", "no quorum is assumed, and the nodes have the group's name"),
        ],
        "replica",
        "the group's role, as assumed by fault limits and liveness checks",
    ),
    optional(
        CONTAINER,
        Shape::Flag,
        "the nodes have the group's name, and start and connect like services; the default for a Compose service in any role",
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
    optional(MOUNTED_FILES, OPEN, "files by absolute path, each with `content`, `uid`, `gid` and `mode`"),
    LOG,
    optional("hostnames", Shape::Names, "further host names; the first is the machine's own"),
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
    optional("max-restarts", Shape::Count(1, 1_000_000), "the limit on restarts"),
    optional("restart-delay", Shape::Span, "the time before each restart; by default, it doubles from 100ms"),
    optional("restart-window", Shape::Span, "the uptime after which earlier restarts no longer count"),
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
    optional("container-name", Shape::Text, "the name that reverse lookups return; it may contain {index}"),
    optional("links", Shape::Names, "names by which only this group knows others: GROUP:ALIAS"),
    optional("extra-hosts", Shape::Names, "further entries of /etc/hosts: NAME=ADDRESS or NAME=host-gateway"),
    optional("dns", Shape::Names, "the addresses of name servers; the first that is a node resolves unknown names"),
    optional("dns-search", Shape::Names, "the search domains in /etc/resolv.conf"),
    optional("dns-options", Shape::Names, "the options in /etc/resolv.conf"),
    optional("domainname", Shape::Text, "the domain of the machine's own name"),
    optional("hostname", Shape::Text, "the own name of all machines of the group"),
    optional("ipam", Shape::Table(IPAM), "the subnet of the group's addresses"),
];

/// The keys of a group's `ipam`.
pub(crate) static IPAM: &[Param] = &[
    optional("subnet", Shape::Text, "an IPv4 subnet, such as `172.20.0.0/24`"),
    optional("ip-range", Shape::Text, "the part of the subnet that is assigned automatically; all of it by default"),
    optional("gateway", Shape::Text, "the target of the default route; the first address of the range by default"),
    optional("reserved", Shape::Names, "the addresses that are not assigned automatically"),
    optional("ipv6", Shape::Flag, "give a service an IPv6 address too"),
];

/// The keys of a list: any other table in `[program]` that has the key `each`.
pub(crate) static LIST: &[Param] = &[
    required("each", Shape::Text, "a template that is expanded for each node"),
    optional("join", Shape::Text, "the separator; a comma by default"),
    optional("group", Shape::Text, "list only the nodes of this group"),
];

/// The further keys of `[clients]`.
pub(crate) static PROGRAM_CLIENTS: &[Param] =
    &[optional("command", Shape::Text, "the client program, which reads operations and writes results as JSON lines")];

/// Returns whether the scenario chooses the keys of a parameter.
pub(crate) fn is_open_table(param: &Param) -> bool {
    matches!(param.shape, Shape::Table([]))
}
