//! The keys of `[program]`.
//!
//! - `consensus` has those of a consensus group.
//! - `groups` has those of `[program.groups.NAME]`.
//! - `maelstrom` has those of `[program.maelstrom]`.
//! - `operations` has those of `[program.operations]`.
//! - `search` has those that searches write into their runs.
//! - `lists` tells the keys that a scenario has chosen from the declared ones.

pub(crate) mod consensus;
mod groups;
mod lists;
mod maelstrom;
pub(crate) mod operations;
mod params;
pub(crate) mod search;

use shaketable_core::runtime::keys::{CLOCK_READINGS, CRASH_SITES};
use shaketable_sim::param::{Param, Shape};

use operations::{OPERATIONS, SETTINGS};
use params::{OPEN, required};
use search::{COMMAND_WINDOW, RESEED};

pub(crate) use groups::{GROUP, HEALTHCHECK, IPAM, MOUNTED_FILE};
pub(crate) use lists::is_list;
pub(crate) use maelstrom::{MAELSTROM_KEYS, TOPOLOGIES};
pub(crate) use params::optional;
pub(crate) use shaketable_core::runtime::keys::{
    AVAILABILITY, CONTAINER, MAELSTROM, NO_UNPLANNED_EXIT, NOTHING_CHECKED, PROGRAM, PROGRAM_CLIENTS, READY_AFTER_HEAL,
    START_DATE, SYNC_STARTUP, WAIT_FOR_WORKLOAD,
};

/// The key of `[program]` that selects the file-system model.
pub(crate) const FILE_SYSTEM: &str = "file-system";

/// The key of `[program]` with the groups that may lose a node permanently.
pub(crate) const EXPENDABLE: &str = "expendable";

/// The description of the invariant of that name.
pub(crate) const NO_UNPLANNED_EXIT_DOC: &str = "a program runs until a fault kills it";

/// The name and the description of an invariant of all operation templates.
pub(crate) const VALID_RESULTS: (&str, &str) =
    ("valid-results", "an acknowledged response has a value that its operation can return");

pub(crate) const DOC: &str = "unmodified Linux programs as nodes; see docs/guides/first-program.md";

const COMMAND: Param = optional(
    "command",
    Shape::Text,
    "the command of each node; it may contain {name}, {ip}, {index}, {data}, and the names of ports and lists",
);
const SETUP: Param = optional("setup", Shape::Text, "a command that initializes an empty data directory");
const UPGRADE: Param = optional("upgrade", Shape::Text, "the command with which the fault `upgrade` restarts a node");
const INIT: Param = optional(
    "init",
    Shape::Text,
    "a command that initializes the cluster; it runs once, on the first node, when all nodes are up",
);
const USER: Param = optional("user", Shape::Count(0, 65_534), "the user and group id of the programs; 1000 by default");
const WRITABLE: Param =
    optional("writable", Shape::Names, "further writable directories, as absolute paths; they start empty");
const ENV: Param = optional("env", OPEN, "environment variables, by name; none are inherited");
const FILES: Param = optional(
    "files",
    OPEN,
    "the files to write into a new data directory, each as a path and a text that may contain placeholders",
);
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
        "when time 0 is, at which the clients, the faults and the duration begin",
    ),
    optional("start-timeout", Shape::Span, "the simulated time that the cluster has to become ready; 2min by default"),
    optional(
        SYNC_STARTUP,
        Shape::Flag,
        "make all writes before time 0 durable; this is the default if the scenario has services",
    ),
    optional(
        "seeds-per-startup",
        Shape::Count(1, 1_000_000),
        "the number of consecutive seeds that share one start-up of the programs; 32 by default",
    ),
    optional(
        "commands",
        OPEN,
        "the commands that the fault `exec` can run, by name; each success is a milestone with the command's name",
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
    optional(
        "test",
        Shape::Table(TEST),
        "your own test commands, which replace the clients; only `after` can be combined with clients",
    ),
    optional(
        OPERATIONS,
        Shape::Table(SETTINGS),
        "templates of the clients' operations, which replace a client program",
    ),
    optional(
        "ports",
        OPEN,
        "port numbers, by name; each name is a placeholder, and the message kind of that port's packets",
    ),
    ENV,
    FILES,
    LOG,
    consensus::CONSENSUS,
    consensus::MEMBERSHIP,
    optional(
        "groups",
        OPEN,
        "groups of nodes with separate settings, by name; the groups take the highest-numbered nodes, in order",
    ),
    Param::flag(
        "heal",
        true,
        "if the scenario has no [heal] table, give it an empty one, which ends the faults and checks the recovery",
    ),
    Param::choice(
        FILE_SYSTEM,
        &[
            ("ext4", "ext4 with its default mount options"),
            ("posix", "only synced data and the entries of synced directories are durable"),
        ],
        "ext4",
        "the file-system model, which determines the data that survives a power loss",
    ),
    optional("corrupt-by-file", Shape::Flag, "make each file, instead of each sector, equally likely to be corrupted"),
    Param::span("writeback", "30s", "the age at which unsynced writes become durable"),
    Param::count("lost-disks", 0..=100, 0, "the number of wiped or corrupted disks that the system must survive"),
    optional(
        EXPENDABLE,
        Shape::Names,
        "the groups in which hunts stop one node permanently; by default, they stop a leader that can be replaced",
    ),
    optional(
        "relies-on-clock",
        Shape::Flag,
        "the system needs correct clocks, so a violation that needs a clock step or drift above 1% is excused",
    ),
    optional(START_DATE, Shape::Text, "the date on which runs begin, as YYYY-MM-DD, unless an image is newer"),
    Param::count("cpus", 1..=64, 2, "the number of processors that programs see"),
    Param::span(
        "timer-slack",
        "500us",
        "the resolution of timers: the end of each timeout is rounded up to a multiple of this duration",
    ),
    optional(
        "libvoidstar",
        Shape::Flag,
        "provide /usr/lib/libvoidstar.so to the Antithesis SDKs; this is the default with images or services",
    ),
    optional(
        WAIT_FOR_WORKLOAD,
        Shape::Flag,
        "wait beyond `duration` for services to finish their work; the default for a Compose file without a \
         duration",
    ),
    optional(
        "discovery",
        Shape::Table(DISCOVERY),
        "how the services behave without faults, which Shaketable normally discovers by itself",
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
    optional("workload", Shape::Names, "the nodes that run the workload, and therefore get only network faults"),
    optional(
        "protect-commands",
        Shape::Flag,
        "in most runs, do not stop a node while it runs a test command, so that a `finally_` command can run",
    ),
    optional(
        "commands",
        Shape::Names,
        "the test commands that services install when they start, each as `NODE/TEMPLATE/FILE`",
    ),
    optional("jobs", Shape::Names, "the nodes that are meant to exit with code 0"),
    optional("setup-jobs", Shape::Names, "the jobs that must have exited before time 0"),
    optional("ready-after", Shape::Span, "the minimum duration of the start-up, which is the phase before time 0"),
    optional("probes", Shape::Names, "the ports that must respond, each as `NODE:PORT`, or `NODE:PORT/PATH` for HTTP"),
    optional(
        "polls",
        Shape::Names,
        "the services whose periodic requests must resume after the faults, each as `CLIENT:SERVER`",
    ),
    optional(
        "requests",
        Shape::Names,
        "the kinds of periodic request that must succeed after the faults, each as `CLIENT:SERVER:KIND`",
    ),
    optional(
        "contended",
        Shape::Names,
        "the kinds of request that may fail for one client while they succeed for another, each as `SERVER:KIND`",
    ),
    optional(
        "steady",
        Shape::Names,
        "the nodes that normally keep running, so that repeated exits with code 0 count as a restart loop",
    ),
    optional("unhealthy", Shape::Names, "the nodes whose health check is not run, because it always fails"),
    optional("may-exit", Shape::Names, "the nodes that may exit with code 0 because of a fault"),
    optional("jobs-within", Shape::Span, "the longest time for which a run waits for the nodes in `jobs` to exit"),
    optional(
        "observe",
        Shape::Span,
        "the time without faults that the services need in order to reach all their assertions",
    ),
];

/// The keys of `[program.test]`.
pub(crate) static TEST: &[Param] = &[
    optional(
        "suite",
        Shape::Text,
        "the command of a test suite that expects no faults; its results with and without a fault are compared",
    ),
    optional("setup", Shape::Text, "a command that prepares the tests without faults, such as a build or a migration"),
    optional("root", Shape::Text, "the highest directory whose files the tests need, such as `../..`"),
    optional("during", Shape::Text, "a command that runs during the faults, and must exit with code 0"),
    optional("after", Shape::Text, "a command that runs after the heal, and must exit with code 0"),
    optional(
        "within",
        Shape::Span,
        "the simulated time after the heal within which commands must end; for a suite, the time for each start",
    ),
    optional(
        "templates",
        Shape::Text,
        "the path of a test template, which is a directory of test commands, or of a directory of templates",
    ),
    optional("template", Shape::Text, "the name of the template to run; by default, the seed selects one"),
    optional("concurrency", Shape::Count(1, 32), "the maximum number of concurrent template commands"),
    optional("service", Shape::Text, "the group in whose image and environment the test commands run"),
    optional(
        REPLACE_SERVICE,
        Shape::Flag,
        "do not start the Compose service that `service` names, unless it is a server",
    ),
    optional("env", OPEN, "further environment variables of the commands, by name"),
    optional("model", Shape::Text, "the model that checks the history in $SHAKETABLE_HISTORY, as in `check --model`"),
    optional("level", Shape::Text, "the consistency level at which `model` checks the history, as in `check --level`"),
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

/// The key of a group that holds the secrets and configs of a Compose service.
pub(crate) const MOUNTED_FILES: &str = "mounted-files";

pub(crate) static LIMITS: &[Param] = &[
    optional("memory-mib", Shape::Count(16, 1 << 20), "the memory of each machine, in MiB; 8192 by default"),
    Param::count("disk-mib", 1..=1 << 20, 1024, "the size of the data directory and of each temporary one, in MiB"),
    Param::count("threads", 1..=10_000, 1000, "the maximum number of threads and processes on each machine"),
    Param::count(
        "output-mib",
        1..=4096,
        64,
        "the maximum output of a machine on stdout and stderr between two of its crashes, in MiB",
    ),
    optional(
        "open-files",
        Shape::Count(16, 1 << 20),
        "the maximum number of open files of each process; by default 4096, with a hard limit of 65536",
    ),
    Param::span("compute", "30s", "the maximum real CPU time that a thread may use between two system calls"),
];

/// The keys of a list: any other table in `[program]` that has the key `each`.
pub(crate) static LIST: &[Param] = &[
    required(
        "each",
        Shape::Text,
        "the text of the list's item for each node, which may contain placeholders such as {name}",
    ),
    optional("join", Shape::Text, "the separator; a comma by default"),
    optional("group", Shape::Text, "list only the nodes of this group"),
];

/// Returns whether the scenario chooses the keys of a parameter.
pub(crate) fn is_open_table(param: &Param) -> bool {
    matches!(param.shape, Shape::Table([]))
}
