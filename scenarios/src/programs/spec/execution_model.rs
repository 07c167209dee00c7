//! The version of the execution model that a scenario runs under, and the features of each.

use shaketable_guest::EXECUTION_MODEL;
use shaketable_sim::param::{Args, Raw, RawKind, Value};

/// The key in `[program]`, and in `[recorded]`.
const KEY: &str = "execution-model";

/// The oldest version that can still run. Cases of version 1 run under it too.
const OLDEST: u64 = 2;

/// A default, a check or a behaviour of machines that not every version has.
#[derive(Clone, Copy)]
pub(in crate::programs) enum Feature {
    /// The writes of a start-up can be durable at time 0.
    SyncedStartup,
    /// The default of `start-timeout` follows the health checks.
    AdaptiveStartTimeout,
    /// The default start date is not earlier than the creation of any image.
    StartDateOfImages,
    /// Servers get minutes to recover.
    LongRecovery,
    /// Clients read all data back after a fault, and a run waits for a write after the heal.
    VerifiedRecovery,
    /// Restart loops, early exits and crashes of child processes are violations.
    LifeCycleChecks,
    /// The state of a service's dependencies affects its restarts and checks.
    PeerTracking,
    /// Services are checked for readiness, and one without its health command is only unhealthy.
    ServiceReadiness,
    /// Health checks become less frequent over time.
    HealthCheckBackoff,
    /// A hunt begins with a run without faults.
    SetupCheck,
    /// The rest of Antithesis's interface, and the discovery of services.
    Harness,
    /// A `sometimes` assertion that need not be hit is optional.
    OptionalSometimes,
    /// Separate networks, ICMP, rotating DNS answers and shared sockets.
    DockerNetworks,
    /// The process in an image has a container's defaults.
    ContainerProcess,
    /// Bind mounts omit unreadable files, and large ones become layers.
    ExaminedBindMounts,
    /// Disk faults reach all writable storage, not only the data directory.
    AllStorage,
    /// Programs do not find Shaketable's own output among their files.
    HiddenOutput,
    /// The provenance of a run covers listings and lookups, besides contents.
    LookupsInProvenance,
    /// The memory limit applies to resident memory, and its default is 8 GiB.
    Overcommit,
    /// `/proc/PID/maps` joins adjacent anonymous mappings.
    JoinedMappings,
    IoUring,
    /// A start-up probes only with TCP until its ports are open, and some seeds have that of the
    /// discovery.
    SharedDiscovery,
    /// A service that keeps failing in the same way ends the start-up before its timeout.
    CrashLoops,
    /// HTTP probes follow redirects, read bodies, compare with the discovery, and follow a
    /// workload.
    BaselineProbes,
    /// Status 202 is no acknowledgement, and an acknowledged result must be valid.
    StrictResponses,
    /// Replicas that get only final reads have time to converge.
    AwaitedConvergence,
    /// A service may stall until a clock that was set back has caught up.
    ClockStalls,
    /// Each start of a container is fresh, and a stopped one is off the network.
    FreshContainers,
    /// Dependents wait for Docker's schedule of health checks.
    DockerHealthChecks,
    /// Services have the latency of a LAN, and hunts slow their links.
    LanLatency,
    /// Tests wait without periodic events, and clients back off during a long outage.
    FreeIdleTime,
    /// The test machine has the published ports, a writable project and its service's volumes.
    LocalTests,
    /// Causes come from the whole output, in the forms of more runners, or else from its last line.
    RunnerMessages,
    /// The cause of an exit can precede a long stack trace or crash report.
    LongCrashReports,
    /// A failure that needs the loss of a start-up's writes has a cause of its own.
    StartupControl,
    /// Preemptions know the functions of Rust by their demangled names.
    RustNames,
    /// Faults count the exchanges of undecoded protocols, and select SQL without its comments.
    AllRequests,
    /// A race reads hidden tables as their owner, and partitions as their table.
    OwnerDumps,
    /// A race holds a statement for longer if the other request is slow.
    AdaptiveHolds,
    /// After a held read, a request that waits in the application gets the next released lock.
    LockHandoffs,
    /// A suite finds its project at its own path too, with the order of its files' times.
    ProjectAsOnHost,
    /// Tests wait for late ports, and reach the services on the host's network.
    HostPorts,
    /// A full disk writes the bytes that fit.
    ShortWrites,
    /// Progress marks and the verbose lines of Minitest are results, and Ruby does not buffer them.
    ProgressMarks,
    /// A suite starts at its project's own path.
    ProjectInPlace,
    /// The cause of a failure after the heal counts the other failed tests.
    CountedFailures,
    /// Every wait after the heal makes all clients back off.
    SharedBackoff,
    /// Generated runs end at their first wrong response.
    EarlyVerdicts,
    /// Suites run serially, and their runners report each test when it ends. Causes have messages,
    /// and assertions count despite a connection error.
    StreamedResults,
    /// Subnets, routes, neighbours and published ports follow the measurements of Docker.
    MeasuredNetworks,
    /// Commands, volumes, hooks, restart policies and init follow the measurements of Docker.
    MeasuredContainers,
    /// After the heal, a connection that had successful responses needs them again.
    SuccessfulResponses,
}

impl Feature {
    /// Returns the first version that has the feature.
    fn since(self) -> u64 {
        use Feature::*;
        match self {
            LongCrashReports | SharedDiscovery | CrashLoops | OwnerDumps | AdaptiveHolds | LockHandoffs => 6,
            SyncedStartup | AdaptiveStartTimeout | StartDateOfImages => 3,
            LongRecovery | VerifiedRecovery | LifeCycleChecks | PeerTracking | ServiceReadiness => 3,
            HealthCheckBackoff | SetupCheck | Harness | OptionalSometimes => 3,
            DockerNetworks | ContainerProcess | ExaminedBindMounts | AllStorage => 3,
            HiddenOutput | LookupsInProvenance | Overcommit | JoinedMappings | IoUring => 3,
            BaselineProbes | StrictResponses | AwaitedConvergence | ClockStalls | StartupControl | RustNames => 4,
            FreshContainers | DockerHealthChecks | LanLatency | FreeIdleTime | LocalTests | RunnerMessages => 4,
            AllRequests | ProjectAsOnHost | HostPorts | ShortWrites => 5,
            ProgressMarks | ProjectInPlace | CountedFailures => 6,
            SharedBackoff | EarlyVerdicts | StreamedResults => 7,
            MeasuredNetworks | MeasuredContainers | SuccessfulResponses => 7,
        }
    }
}

/// A version of the execution model. Decisions use its features, never its number.
#[derive(Clone, Copy)]
pub(in crate::programs) struct ExecutionModel(u64);

impl ExecutionModel {
    /// Returns the version that `[program]` selects.
    pub(in crate::programs) fn of(program: &Args) -> ExecutionModel {
        match program.get(KEY) {
            Some(&Value::Count(version)) => ExecutionModel(version),
            _ => ExecutionModel(EXECUTION_MODEL),
        }
    }

    pub(in crate::programs) fn has(self, feature: Feature) -> bool {
        self.0 >= feature.since()
    }

    /// Returns the number for saved cases and identities.
    pub(in crate::programs) fn number(self) -> u64 {
        self.0
    }
}

/// Returns whether an unparsed `[program]` has the feature `MeasuredContainers`, on which the
/// settings that a Compose file implies depend.
pub(crate) fn has_measured_containers(program: &Raw) -> bool {
    let version = match program.get(KEY) {
        Some(&Raw { kind: RawKind::Int(version), .. }) => u64::try_from(version).unwrap_or(OLDEST),
        _ => EXECUTION_MODEL,
    };
    ExecutionModel(version).has(Feature::MeasuredContainers)
}

/// Writes the version of an older saved case into `[program]`. It then survives shrinking and
/// refreshing, which replace `[recorded]`.
pub(in crate::programs) fn pin(program: &mut Args, root: &Raw) {
    if let Some(version) = older_version(root).filter(|_| program.get(KEY).is_none()) {
        program.set(KEY, Value::Count(version));
    }
}

/// Returns the version that a saved case runs under, unless that is the latest.
pub(crate) fn older_version(root: &Raw) -> Option<u64> {
    // A new case is reloaded before it has a provenance, and so before it has a version.
    let recorded = root.get("recorded").filter(|recorded| recorded.get("cpu").is_some())?;
    let version = match recorded.get(KEY) {
        Some(&Raw { kind: RawKind::Int(version), .. }) => u64::try_from(version).unwrap_or(OLDEST),
        _ => OLDEST,
    };
    (version < EXECUTION_MODEL).then_some(version.max(OLDEST))
}
