//! The tables of the scenario format: its sections and keys, and the protocols, faults and
//! workloads that it can name.
//!
//! The loader, the JSON Schema and the texts of `list` and `explain` are all derived from these
//! tables.

use shaketable_sim::facts::Milestone;
use shaketable_sim::faults::FaultType;
use shaketable_sim::param::{DefaultValue, Literal, Param, Shape};
use shaketable_sim::plan::bound::{FIGURE_BOUNDS, MAX_LATENCY, MAX_OUTAGE};
use shaketable_sim::plan::sequence::{ITEM, SEQUENCE};
use shaketable_sim::plan::swarm::SWARM;
use shaketable_sim::plan::{CHECK, CLIENTS, CLOCK, DISK, HEAL, LIMITS, NETWORK};
use shaketable_sim::protocol::{ProtocolType, WorkloadType, shipped_workloads};
use shaketable_sim::result::Coverage;
use shaketable_text::recording::shown::Shown;

use super::backend::{Backend, Reference};
use super::origin::CaseSettings;
use super::recorded_keys::RECORDED;

/// The paths and texts of scenarios.
pub type ScenarioTexts = &'static [(&'static str, &'static str)];

/// The scenarios that a program uses if there is no such file or directory.
#[derive(Clone, Copy, Default)]
pub enum Embedded {
    #[default]
    None,
    Listed(ScenarioTexts),
    /// Most commands need none, so a debug build reads them only on demand.
    Deferred(fn() -> ScenarioTexts),
}

impl Embedded {
    pub(crate) fn get(self) -> ScenarioTexts {
        match self {
            Embedded::None => &[],
            Embedded::Listed(scenarios) => scenarios,
            Embedded::Deferred(load) => load(),
        }
    }
}

/// Everything that a scenario can name.
#[derive(Clone, Copy)]
pub struct Tables {
    /// The protocols.
    pub protocols: &'static [ProtocolType],
    /// The kinds of faults.
    pub faults: &'static [FaultType],
    /// The number of protocols, from the first, that come with this crate.
    pub shipped: usize,
    /// The workloads.
    pub workloads: &'static [&'static WorkloadType],
    /// Embedded scenarios.
    pub carried: Embedded,
    /// Whether a scenario of programs must name a client.
    pub needs_client: bool,
    /// Whether the services of a scenario are executed after it is loaded, to discover their roles.
    pub needs_discovery: bool,
    pub case_settings: CaseSettings,
    /// Executes a scenario, for a generator that must measure a run first.
    pub trial: Option<super::Trial>,
    pub backend: Option<&'static dyn Backend>,
    /// Renders the page of a run. Tests that do without pages need not compile them.
    pub page: Option<fn(&Shown<'_>) -> String>,
    /// The command that starts a build with all shipped protocols and the back end, if this one is
    /// meant to lack them.
    pub full_build: Option<&'static str>,
}

impl Tables {
    /// Builds the tables from these protocols and kinds of faults, with the workloads of the
    /// simulator and of the protocols. Their memory is never freed.
    pub fn new(protocols: Vec<ProtocolType>, faults: Vec<FaultType>) -> Tables {
        let protocols: &'static [ProtocolType] = Vec::leak(protocols);
        let own = protocols.iter().flat_map(|protocol| &protocol.workloads);
        let shipped = shipped_workloads().iter().filter(|shipped| own.clone().all(|own| own.name != shipped.name));
        let mut workloads: Vec<&WorkloadType> = shipped.chain(own.clone()).collect();
        // Related protocols register the same workload.
        workloads.dedup_by_key(|workload| (workload.name, workload.doc));
        Tables {
            trial: None,
            backend: None,
            page: None,
            full_build: None,
            protocols,
            faults: Vec::leak(faults),
            workloads: Vec::leak(workloads),
            carried: Embedded::None,
            shipped: 0,
            needs_client: true,
            needs_discovery: true,
            case_settings: CaseSettings::ByKind,
        }
    }

    /// Says how to get the back end that this build lacks.
    pub fn backend_help(&self) -> String {
        match self.full_build {
            Some(command) => format!("use the full build, which starts with `{command}`"),
            None => "enable the feature `programs` of the crate `shaketable`".to_owned(),
        }
    }

    /// Returns what `list` and `explain` show of the back end.
    pub fn backend_reference(&self) -> Reference {
        self.backend.map_or_default(Backend::reference)
    }

    /// Returns the protocol with this name.
    pub fn protocol(&self, name: &str) -> Option<&'static ProtocolType> {
        self.protocols.iter().find(|protocol| protocol.name == name)
    }

    /// Returns the kind of fault with this name.
    pub(crate) fn fault(&self, name: &str) -> Option<&'static FaultType> {
        self.faults.iter().find(|fault| fault.name == name)
    }

    /// Returns the kinds of faults that only the nodes of the back end support.
    pub(crate) fn backend_faults(&self) -> &'static [FaultType] {
        self.backend.map_or_default(Backend::faults)
    }

    /// Returns all kinds of faults, with those of the back end, which a custom fault hides.
    pub fn all_faults(&self) -> impl Iterator<Item = &'static FaultType> {
        self.faults.iter().chain(self.backend_faults().iter().filter(|kind| self.fault(kind.name).is_none()))
    }

    /// Returns the workload with this name. The protocol's own workloads come first.
    pub(crate) fn workload(
        &self,
        name: &str,
        protocol: Option<&'static ProtocolType>,
    ) -> Option<&'static WorkloadType> {
        let own = protocol.into_iter().flat_map(|protocol| &protocol.workloads);
        own.chain(self.workloads.iter().copied()).find(|workload| workload.name == name)
    }

    /// Returns all values of `protocol`: each protocol without a bug, and with each of its bugs.
    pub(crate) fn protocol_names(&self) -> Vec<String> {
        let with_bugs = |protocol: &ProtocolType| {
            let bugs = protocol.bugs.iter().map(|bug| format!("{}/{}", protocol.name, bug.name));
            std::iter::once(protocol.name.to_owned()).chain(bugs).collect::<Vec<_>>()
        };
        self.protocols.iter().flat_map(with_bugs).collect()
    }
}

/// A table of a scenario file.
pub struct Section {
    /// The name.
    pub name: &'static str,
    /// A sentence on its purpose.
    pub doc: &'static str,
    /// Its keys.
    pub params: &'static [Param],
}

/// All tables except those of the protocols and the list of faults.
pub static SECTIONS: &[Section] = &[
    Section { name: "network", doc: "network behaviour in the absence of faults", params: NETWORK },
    Section { name: "disk", doc: "disk behaviour in the absence of faults", params: DISK },
    Section { name: "clock", doc: "clock error at the start of the run", params: CLOCK },
    Section {
        name: "clients",
        doc: "the clients and their workload; workload-specific keys also go here",
        params: CLIENTS,
    },
    Section {
        name: "heal",
        doc: "when all faults end, and how long the cluster then has to recover. Without this table, the faults of a \
            Rust protocol end after `duration`",
        params: HEAL,
    },
    Section {
        name: "swarm",
        doc: "swarm testing: the faults and parameters that each seed samples, within the protocol's fault model; \
             disabled without this table",
        params: &[SWARM[0], SWARM[1], SWARM[2], super::auto::WITHOUT],
    },
    Section { name: "check", doc: "the checks to run", params: CHECK },
    Section {
        name: "limits",
        doc: "resource limits of a run. All limits except `compute` and `memory-mib` count simulated events, so they \
            give the same verdict on every machine",
        params: LIMITS,
    },
    Section { name: "expect", doc: "the expected result of the scenario", params: EXPECT },
    Section {
        name: "recorded",
        doc: "metadata of the run that a saved case was created from; written by the tool",
        params: RECORDED,
    },
];

/// Returns whether a table or a key of scenario files has this name, which protocols must not use.
pub fn is_a_table(name: &str) -> bool {
    name == "fault" || section(name).is_some() || TOP.iter().any(|param| param.name == name)
}

/// Returns the section with this name.
pub(crate) fn section(name: &str) -> Option<&'static Section> {
    SECTIONS.iter().find(|section| section.name == name)
}

/// The keys before the first table.
pub static TOP: &[Param] = &[
    Param::required(
        "protocol",
        Shape::Text,
        "the protocol to run, optionally with a planted bug: \"raft/forgets-vote\"",
    ),
    Param::optional(
        "nodes",
        Shape::Count(1, 1_000),
        "the number of nodes. The limit is 100, except in `ring` and `dynamo`. By default, a run has the smallest \
         cluster of at least three nodes that the protocol accepts, and `hunt` samples other sizes",
    ),
    Param::optional(
        "duration",
        Shape::Span,
        "the length of a run, in simulated time. The default is 10s, or `at` plus `within` in `[heal]` if that is \
         longer. Programs have no default. Without this key, `hunt` samples other lengths",
    ),
    Param::optional(
        "seeds",
        Shape::Text,
        "the range of seeds, such as \"0..200\", which excludes its end. By default, a sweep has 100 seeds, or as \
         many as `within-seeds` allows for an expected violation",
    ),
    Param::flag(
        "twice",
        false,
        "whether every seed runs twice, to detect nondeterminism. By default, only the failing seeds and one in 64 \
         of the others run twice",
    ),
    Param::optional(
        "columns",
        Shape::Names,
        "the figures that the table of a sweep shows, such as [\"max failover\", \"p50:clients\"]",
    ),
];

/// The keys of `[expect]`.
pub(crate) static EXPECT: &[Param] = &[
    Param::new(
        "verdict",
        Shape::ChoiceOrTable(&[("pass", "every seed passes")], VIOLATION),
        DefaultValue::Value(Literal::Text("pass")),
        "\"pass\", or the violation that at least one seed must produce",
    ),
    Param::optional(
        "reach",
        Shape::Table(REACH),
        "goals for coverage: the number of times that each named counter or milestone must be reached, summed over \
         all seeds. A scenario that misses a goal has the result `nothing tested`",
    ),
    Param::flag(
        "every-fault-strikes",
        true,
        "whether each `[[fault]]` must be injected in at least about half of the seeds. With `false`, the faults are \
         optional",
    ),
    Param::optional(
        MAX_OUTAGE,
        Shape::Span,
        "the longest time that clients may wait while no read, or no write, succeeds",
    ),
    Param::optional(
        MAX_LATENCY,
        Shape::Table(LATENCIES),
        "bounds on the time from a request to a success, in each run",
    ),
    Param::optional(
        FIGURE_BOUNDS,
        Shape::Names,
        "limits on the figures of each run, such as [\"lag <= 10\", \"failover <= 500ms in 99%\"]",
    ),
    Param::optional(
        SEQUENCE,
        Shape::Table(&ITEM),
        "a list of events that must occur in this order in every run. \
        Each event is a table with the keys below",
    ),
];

/// The keys of `max-latency = { … }`.
static LATENCIES: &[Param] = &[
    Param::optional("p50", Shape::Span, "the median"),
    Param::optional("p90", Shape::Span, "the 90th percentile"),
    Param::optional("p99", Shape::Span, "the 99th percentile"),
    Param::optional("max", Shape::Span, "the longest wait"),
];

/// The keys of `verdict = { … }`.
static VIOLATION: &[Param] = &[
    Param::required(
        "violation",
        Shape::Text,
        "the property that must be violated: \"linearizability\", \"liveness\", \"panic\", \"invariant\", or a \
             specific invariant such as \"invariant/election-safety\"",
    ),
    Param::optional(
        "within-seeds",
        Shape::Count(1, u64::MAX),
        "the violation must occur within this many seeds, counted from the first; by default, within all seeds",
    ),
];

/// Returns the milestones of a protocol, which `reach = { … }` accepts in addition to [`REACH`].
pub(crate) fn milestones(protocol: &ProtocolType) -> Vec<Param> {
    let count = |milestone: &Milestone| COUNT.with_name(milestone.name).with_doc(milestone.doc);
    protocol.milestones.iter().map(count).collect()
}

/// A count in `reach`.
const COUNT: Param = Param::optional("", Shape::Count(1, u64::MAX), "");

/// The keys of `reach = { … }` for every protocol: the names of [`Coverage`].
pub(crate) static REACH: &[Param] = &{
    let mut params = [COUNT; Coverage::NAMES.len()];
    let mut index = 0;
    while index < params.len() {
        (params[index].name, params[index].doc) = Coverage::NAMES[index];
        index += 1;
    }
    params
};

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use shaketable_sim::check::CHECKS;
    use shaketable_sim::faults::SCHEDULE;
    use shaketable_sim::param::Args;

    use super::*;

    /// Asserts that tables that share a place declare no name twice, and that defaults have the
    /// shape of their parameters.
    fn is_sound(place: &str, params: &[&'static [Param]]) {
        let mut names = BTreeSet::new();
        for table in params {
            let given = table.iter().filter(|param| matches!(param.default, DefaultValue::Value(_))).count();
            assert_eq!(Args::defaults(table).iter().count(), given, "{place}");
            for param in *table {
                assert!(names.insert(param.name), "`{}` is declared twice in {place}", param.name);
                if let Shape::Table(inner) | Shape::ChoiceOrTable(_, inner) = param.shape {
                    is_sound(param.name, &[inner]);
                }
            }
        }
    }

    #[test]
    fn no_table_declares_a_name_twice() {
        let tables = crate::testing::shipped();
        is_sound("the top", &[TOP]);
        SECTIONS.iter().for_each(|section| is_sound(section.name, &[section.params]));
        tables.faults.iter().for_each(|kind| is_sound(kind.name, &[kind.params, SCHEDULE]));
        tables.workloads.iter().for_each(|workload| is_sound(workload.name, &[workload.params, CLIENTS]));
        tables.protocols.iter().for_each(|protocol| is_sound(protocol.name, &[protocol.params]));
    }

    #[test]
    fn no_two_tables_of_a_file_have_the_same_name() {
        let tables = crate::testing::shipped();
        let mut names = BTreeSet::from(["fault"]);
        let top = TOP.iter().map(|param| param.name);
        let others = SECTIONS.iter().map(|section| section.name);
        for name in top.chain(others).chain(tables.protocols.iter().map(|protocol| protocol.name)) {
            assert!(names.insert(name), "`{name}` has two meanings at the top of a file");
        }
    }

    #[test]
    fn every_bug_is_caught_by_a_check_that_there_is() {
        for protocol in crate::testing::shipped().protocols {
            for bug in &protocol.bugs {
                let (check, property) = bug.caught_by.split_once('/').unwrap_or((bug.caught_by, ""));
                assert!(CHECKS.iter().any(|(name, _)| *name == check), "{}: {}", bug.name, bug.caught_by);
                let known = protocol.properties.iter().any(|known| known.name == property);
                assert!(check != "invariant" || property.is_empty() || known, "{}: {}", bug.name, bug.caught_by);
            }
        }
    }
}
