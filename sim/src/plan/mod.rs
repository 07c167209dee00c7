//! The plan of a run: everything about it except its protocol and its seed.
//!
//! The tables declare what a scenario file can say in each of its sections; [`Plan`] holds what it
//! said.

use crate::check::transactions::{Isolation, Level};
use crate::faults::PlannedFault;
use crate::param::{Args, Param, Value};
use crate::rng::{Delay, Seed};
use crate::script::Scripted;
use crate::spec::Spec;
use crate::spec::any::Any;
use crate::time::{Instant, Ppm, Span};
use crate::workload::WorkloadType;

#[doc(hidden)]
pub mod guarantee;
#[doc(hidden)]
pub mod long_runs;
mod params;
#[doc(hidden)]
pub mod safeguards;
#[doc(hidden)]
pub mod sequence;

pub use params::{CHECK, CLIENTS, CLOCK, DISK, HEAL, LIMITS, NETWORK};

/// Everything about a run except its protocol and its seed.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Number of nodes.
    pub nodes: usize,
    /// Length of the run.
    pub duration: Span,
    /// The network.
    pub network: NetworkPlan,
    /// The disks.
    pub disk: DiskPlan,
    /// The clocks.
    pub clock: ClockPlan,
    /// The clients.
    pub clients: ClientPlan,
    /// The faults.
    pub faults: Vec<PlannedFault>,
    /// The end of the faults, if they end.
    pub heal: Option<Heal>,
    /// Whether the heal ends permanent faults that leave no quorum. Generated faults rely on that.
    pub restores_quorum: bool,
    /// The checks.
    pub check: CheckPlan,
    /// Limits on the cost of the run.
    pub limits: Limits,
    /// Whether to record the [abstract states](crate::run::Run::states) that the run reaches. This
    /// does not affect the run.
    pub states: bool,
    /// The point from which randomness is drawn from another seed, if there is one.
    pub fork: Option<Fork>,
}

/// The point where a run leaves the course that its seed would take, as a
/// [continuation](crate::world::Continuation) does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fork {
    /// Number of events before the fork.
    pub events: u64,
    /// The seed for all later randomness.
    pub seed: Seed,
}

/// The behaviour of the network without faults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NetworkPlan {
    /// How long a message between nodes takes.
    pub delay: Delay,
    /// How long a message between a client and a node takes.
    pub client_delay: Delay,
    /// Share of messages that are lost.
    pub loss: Ppm,
    /// Share of messages that are duplicated.
    pub duplicate: Ppm,
    /// Share of messages that are delayed by one further delay or several, so that others overtake
    /// them.
    pub reorder: Ppm,
    /// Whether the messages of one link keep their order, as on a TCP connection.
    pub fifo: bool,
}

/// The behaviour of disks without faults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DiskPlan {
    /// How long a sync takes. If always zero, what is written is durable at once.
    pub sync: Delay,
    /// How long a node that has stopped by itself stays down.
    pub restart: (Span, Span),
}

/// The errors of clocks without faults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClockPlan {
    /// The range from which each clock's offset is drawn, in nanoseconds.
    pub offset: (i64, i64),
    /// The maximum by which a clock runs fast or slow.
    pub drift: Ppm,
}

/// The clients and their workload.
#[derive(Clone, Debug)]
pub struct ClientPlan {
    /// Number of clients.
    pub count: usize,
    /// When the first operations are invoked.
    pub start: Instant,
    /// In a closed loop: how long a client waits between a response and its next operation. In an
    /// open loop: the time between one operation and the next, of all clients together.
    pub pause: Delay,
    /// Whether operations arrive at their own pace (open loop) and not when the last has returned
    /// (closed loop). Each takes an idle client; if there is none, the operation is not invoked at
    /// all.
    pub open: bool,
    /// How long a client waits for a response before it tries another node, under the same id.
    pub timeout: Span,
    /// How long a client tries before it gives up an operation, whose outcome is then unknown.
    pub give_up: Span,
    /// The name of the workload.
    pub workload: &'static str,
    /// The workload's own parameters. Under the name [`ISOLATION`] it also has the level that
    /// transactions must have, if the plan says one.
    pub mix: Args,
    /// Operations with fixed times, in place of those that the workload draws.
    pub script: Option<Vec<Scripted>>,
}

/// The end of the faults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Heal {
    /// When all faults end, except permanent ones.
    pub at: Instant,
    /// How long the cluster then has to serve every client and to catch up.
    pub within: Span,
}

/// The checks, and their budgets.
#[derive(Clone, Debug, PartialEq)]
pub struct CheckPlan {
    /// Whether the history must be linearizable.
    pub linearizable: bool,
    /// Whether it is checked while it grows, so that a run ends with the first result that cannot
    /// be linearized.
    pub at_once: bool,
    /// The protocol's invariants to check; all if `None`.
    pub invariants: Option<Vec<String>>,
    /// Maximum number of states that the linearizability check may visit.
    pub states: u64,
    /// Maximum amount of memory that it may use, in bytes.
    pub bytes: u64,
}

impl CheckPlan {
    /// Returns whether this invariant is checked.
    #[doc(hidden)]
    pub fn enables(&self, invariant: &str) -> bool {
        self.invariants.as_ref().is_none_or(|names| names.iter().any(|name| name == invariant))
    }
}

/// Limits on the cost of a run. They are counted, not timed, so that the verdict is the same
/// everywhere.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Limits {
    /// Maximum number of events.
    pub events: u64,
    /// Maximum number of events that may be pending at once.
    pub pending: u64,
    /// Maximum number of events at one instant. A run that exceeds it makes no progress in time.
    pub instant: u64,
}

impl Plan {
    /// Creates a plan without faults, with the defaults of every section of a scenario file. The
    /// clients invoke what the run's workload draws.
    ///
    /// ```
    /// use shaketable_sim::plan::{Heal, Plan};
    /// use shaketable_sim::time::{Instant, Span};
    /// let mut plan = Plan::without_faults(5, Span::secs(30));
    /// plan.clients.count = 4;
    /// plan.heal = Some(Heal { at: Instant::ZERO + Span::secs(20), within: Span::secs(8) });
    /// ```
    pub fn without_faults(nodes: usize, duration: Span) -> Plan {
        let clients = Args::defaults(CLIENTS);
        Plan {
            nodes,
            duration,
            network: NetworkPlan::from_args(&Args::defaults(NETWORK)),
            disk: DiskPlan::from_args(&Args::defaults(DISK)),
            clock: ClockPlan::from_args(&Args::defaults(CLOCK)),
            clients: ClientPlan {
                count: clients.count("count") as usize,
                start: Instant::ZERO + clients.span("start"),
                pause: clients.delay("pause"),
                open: false,
                timeout: clients.span("timeout"),
                give_up: clients.span("give-up"),
                workload: "own",
                mix: Args::default(),
                script: None,
            },
            faults: Vec::new(),
            heal: None,
            restores_quorum: true,
            check: CheckPlan::from_args(&Args::defaults(CHECK)),
            limits: Limits::from_args(&Args::defaults(LIMITS)),
            states: false,
            fork: None,
        }
    }
}

impl NetworkPlan {
    /// Reads the values of [`NETWORK`].
    pub fn from_args(args: &Args) -> NetworkPlan {
        let delay = args.delay("delay");
        NetworkPlan {
            delay,
            client_delay: args.get("client-delay").map_or(delay, |_| args.delay("client-delay")),
            loss: args.odds("loss"),
            duplicate: args.odds("duplicate"),
            reorder: args.odds("reorder"),
            fifo: args.choice("order") == "fifo",
        }
    }
}

impl DiskPlan {
    /// Reads the values of [`DISK`].
    pub fn from_args(args: &Args) -> DiskPlan {
        DiskPlan { sync: args.delay("sync"), restart: args.spans("restart") }
    }
}

impl ClockPlan {
    /// Reads the values of [`CLOCK`].
    pub fn from_args(args: &Args) -> ClockPlan {
        ClockPlan { offset: args.shifts("offset"), drift: args.odds("drift") }
    }
}

/// The name in [`ClientPlan::mix`] of the isolation level. No parameter of a workload can have it.
pub const ISOLATION: &str = "isolation in [check]";

impl ClientPlan {
    /// Returns the isolation level that transactions must have. If that is not a [`Level`], returns
    /// the strongest one that it implies.
    pub fn isolation(&self) -> Level {
        Isolation::of(self).implied()
    }

    /// Returns the number of objects that clients may use: those of the keys from 0 on.
    pub fn keys(&self) -> usize {
        match &self.script {
            Some(script) => script.iter().map(|line| Any::key(&line.op).index() + 1).max().unwrap_or(0),
            // A workload of another crate may use this name for something else.
            None => match self.mix.get("keys") {
                Some(Value::Count(keys)) => *keys as usize,
                _ => 0,
            },
        }
    }

    /// Reads the values of [`CLIENTS`] and of the workload's own parameters.
    pub fn from_args(args: &Args, workload: &WorkloadType) -> ClientPlan {
        let script = args.get("script").map(|_| script(args.names("script"), workload));
        ClientPlan { script, ..ClientPlan::drawing(args, workload.name, workload.params) }
    }

    /// Does the same for clients without a script. `workload` is the name of their workload and
    /// `params` are its parameters.
    pub fn drawing(args: &Args, workload: &'static str, params: &[Param]) -> ClientPlan {
        let mut mix = args.only(params);
        for (key, name) in guarantee::CLIENT_KEYS {
            if let Some(value) = args.get(key).filter(|_| mix.get(key).is_none()) {
                mix.set(name, value.clone());
            }
        }
        ClientPlan {
            count: args.count("count") as usize,
            start: Instant::ZERO + args.span("start"),
            pause: args.delay("pause"),
            open: args.choice("loop") == "open",
            timeout: args.span("timeout"),
            give_up: args.span("give-up"),
            workload,
            mix,
            script: None,
        }
    }
}

/// Reads the lines of a script. Lines that cannot be read are skipped: reporting them is up to the
/// loader.
fn script(lines: &[String], workload: &WorkloadType) -> Vec<Scripted> {
    lines.iter().filter_map(|line| Scripted::read(line, workload).ok()).collect()
}

impl CheckPlan {
    /// Reads the values of [`CHECK`].
    pub fn from_args(args: &Args) -> CheckPlan {
        let invariants = match args.names("invariants") {
            [all] if all == "all" => None,
            [none] if none == "none" => Some(Vec::new()),
            names => Some(names.to_vec()),
        };
        CheckPlan {
            linearizable: args.flag("linearizable"),
            at_once: args.flag("at-once"),
            invariants,
            states: args.count("states"),
            bytes: args.count("bytes"),
        }
    }
}

impl Heal {
    /// Reads the values of [`HEAL`].
    pub fn from_args(args: &Args) -> Heal {
        Heal { at: Instant::ZERO + args.span("at"), within: args.span("within") }
    }
}

impl Limits {
    /// Reads the values of [`LIMITS`].
    pub fn from_args(args: &Args) -> Limits {
        Limits { events: args.count("events"), pending: args.count("pending"), instant: args.count("instant") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::param::Shape;
    use crate::workload::WORKLOADS;

    #[test]
    fn every_level_of_the_table_is_one_of_the_check() {
        let isolation = CHECK.iter().find(|param| param.name == "isolation").expect("a parameter");
        let Shape::Choice(names) = isolation.shape else { panic!("`isolation` is a choice") };
        let level = |&(name, _): &(&'static str, _)| {
            let mut plan = Plan::without_faults(3, Span::secs(1)).clients;
            plan.mix.set(ISOLATION, Value::Choice(name));
            plan.isolation()
        };
        let strongest_first: Vec<Level> = Level::ALL.into_iter().rev().collect();
        assert_eq!(names.iter().map(level).collect::<Vec<_>>()[..Level::ALL.len()], strongest_first);
    }

    #[test]
    fn a_section_in_which_nothing_is_written_follows_from_its_defaults() {
        let network = NetworkPlan::from_args(&Args::defaults(NETWORK));
        assert_eq!(network.client_delay, network.delay);
        assert_eq!(DiskPlan::from_args(&Args::defaults(DISK)).restart, (Span::millis(100), Span::millis(500)));
        assert_eq!(ClockPlan::from_args(&Args::defaults(CLOCK)).offset, (-50_000_000, 50_000_000));
        assert_eq!(CheckPlan::from_args(&Args::defaults(CHECK)).invariants, None);
        assert_eq!(Limits::from_args(&Args::defaults(LIMITS)).events, 50_000_000);
        for workload in WORKLOADS {
            let mut args = Args::defaults(CLIENTS);
            Args::defaults(workload.params).iter().for_each(|(name, value)| args.set(name, value.clone()));
            let clients = ClientPlan::from_args(&args, workload);
            assert_eq!(clients.mix, Args::defaults(workload.params), "{}", workload.name);
        }
    }
}
