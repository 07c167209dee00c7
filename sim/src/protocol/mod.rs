//! Protocol descriptors: how scenario files name, configure and run a protocol.
//!
//! [`ProtocolType`] is the descriptor. The builder [`Protocol`] creates it from a node type.

use std::borrow::Cow;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use crate::base::rng::Seed;
use crate::check::CHECKS;
use crate::check::invariant::Property;
use crate::facts::Milestone;
use crate::faults::protocols::is_redelivery;
use crate::param::refuse_common;
use crate::param::{Args, Param, ParamError, Value};
use crate::plan::client_keys;
use crate::plan::script::Scripted;
use crate::plan::swarm::{FaultModel, TunableParam};
use crate::plan::workload::Workload;
use crate::plan::{CLIENTS, Plan};
use crate::result::{Checkpoint, Run};
use crate::spec::Spec;
use crate::trace::{LineSink, Sink, json};
use crate::world::{Continuation, Watch};

mod builder;
mod conditions;
mod declarations;
mod divergence;
mod explaining;
mod groups;
mod guarantees;
mod kinds;
mod modes;
mod recipe;
mod service;
mod simulator;
#[cfg(test)]
mod tests;
mod workload;

pub use builder::Protocol;
pub use conditions::{Conditional, ExtraFault, Guarantee, Restricted};
pub use declarations::{Bug, HuntProfile};
pub use modes::Mode;
pub use service::{AnyService, Op, Ret, Service};
pub use simulator::{HistoryCheck, Setting, Simulator};
pub use workload::{Line, WorkloadType, shipped_workloads};

/// The default of [`FaultModel`], in a sentence.
const DEFAULT_FAULT_MODEL: &str = "any number of nodes temporarily down, paused or isolated, with their disks intact; any message loss, delay, \
     duplication and reordering; clock drift of up to 1%";

type Tolerates = dyn Fn(&Args, &Plan) -> FaultModel + Send + Sync;
type Misfits = dyn Fn(&Args, &Plan) -> Vec<(&'static str, ParamError)> + Send + Sync;

/// A protocol, as scenario files see it. [`Protocol`] makes one from a type of nodes.
pub struct ProtocolType {
    /// The name in scenario files, which is also that of its table of parameters.
    pub name: &'static str,
    /// A description in one sentence.
    pub doc: &'static str,
    /// The fault model, in one sentence.
    pub tolerates: &'static str,
    /// The notation of its traces and reports, in one sentence.
    pub notation: &'static str,
    /// The parameters in its table.
    pub params: &'static [Param],
    /// The parameters that a swarm may vary.
    pub dials: &'static [TunableParam],
    /// The parameters that a hunt must not sample.
    pub fixed: &'static [&'static str],
    /// Whether it promises linearizability with any parameters.
    pub linearizable: bool,
    /// The types of its messages.
    pub messages: &'static [&'static str],
    /// Whether `messages` is known to be complete.
    pub lists_all_messages: bool,
    /// The names of its nodes, besides `n1`, `n2` and so on.
    pub node_names: crate::node::hosted::NodeNames,
    /// The properties that it promises.
    pub properties: Vec<Property>,
    /// Whether it has `election-safety` only by default, so that only a run shows if that applies.
    pub may_lack_leaders: bool,
    /// The rules of consensus among them.
    pub rules: Vec<crate::check::rules::Rule>,
    /// The names of the properties that are checked only after a heal.
    pub after_heal: &'static [&'static str],
    /// Whether `convergence` is checked at the end of a run, which requires quiet time.
    pub converges: bool,
    /// Whether it ships with the simulator.
    #[doc(hidden)]
    pub is_built_in: bool,
    /// The protocol's defaults for keys of `[check]`.
    pub check_defaults: Args,
    /// The steps of its nodes that a scenario can demand in `[expect] reach`.
    pub milestones: &'static [Milestone],
    /// The planted bugs.
    pub bugs: Vec<Bug>,
    /// Its own targets of faults, each with a description.
    pub targets: Vec<(&'static str, &'static str)>,
    /// The same for patterns with a number, such as `rack(N)`.
    pub numbered_targets: Vec<(&'static str, &'static str)>,
    /// The parameter that only seeds a hash function.
    pub seed_param: Option<&'static str>,
    /// The size of its largest cluster.
    pub max_nodes: usize,
    /// Its own workloads. The first is the default.
    pub workloads: Vec<WorkloadType>,
    /// The declarations that only generated runs use.
    pub hunt: HuntProfile,
    /// Whether the builder was given no fault model.
    pub has_default_fault_model: bool,
    /// Whether clients run on machines of their own.
    pub hosted: bool,
    /// Returns the faults that it tolerates, for its parameters and the plan of a run.
    pub fault_model: Arc<Tolerates>,
    /// Returns the contradictions between valid values, each with the name of its parameter.
    pub check: Box<Misfits>,
    /// Executes its runs. `None` until the builder has finished.
    pub simulator: Option<Box<dyn Simulator>>,
    /// The targets that select among a node kind, such as `random(agent)`.
    selectors: Vec<String>,
    kinds: Vec<kinds::Kind>,
}

impl ProtocolType {
    /// Returns a descriptor with the defaults: no parameters, no bugs, and the usual fault model.
    pub fn new(name: &'static str, doc: &'static str) -> ProtocolType {
        ProtocolType {
            name,
            doc,
            tolerates: DEFAULT_FAULT_MODEL,
            notation: "messages and records use their default formatting",
            params: &[],
            dials: &[],
            fixed: &[],
            linearizable: true,
            messages: &[],
            lists_all_messages: false,
            node_names: Default::default(),
            properties: Vec::new(),
            may_lack_leaders: false,
            rules: Vec::new(),
            after_heal: &[],
            converges: false,
            is_built_in: false,
            check_defaults: Args::default(),
            milestones: &[],
            bugs: Vec::new(),
            targets: Vec::new(),
            numbered_targets: Vec::new(),
            seed_param: None,
            max_nodes: 100,
            hunt: HuntProfile::default(),
            has_default_fault_model: false,
            hosted: false,
            selectors: Vec::new(),
            kinds: Vec::new(),
            workloads: Vec::new(),
            fault_model: Arc::new(|_, _| FaultModel::default()),
            check: Box::new(|_, _| Vec::new()),
            simulator: None,
        }
    }

    fn simulator(&self) -> &dyn Simulator {
        self.simulator.as_deref().expect("the builder installs a simulator")
    }

    fn add_bug(&mut self, name: &'static str, doc: &'static str, caught_by: &'static str) {
        assert!(self.bugs.iter().all(|known| known.name != name), "duplicate bug `{name}` in `{}`", self.name);
        let check = caught_by.split('/').next().unwrap_or_default();
        assert!(
            CHECKS.iter().any(|(known, _)| *known == check),
            "the bug `{name}` expects the signature `{caught_by}`, which no check reports"
        );
        self.bugs.push(Bug { name, doc, source: "", caught_by });
    }

    /// Adds a workload for the service of the nodes. `make` creates it from its parameters in
    /// `[clients]`. The first workload is the default of scenarios.
    ///
    /// # Panics
    /// If a parameter has the name of a key that `[clients]` always has, or if there is a workload
    /// with this name.
    #[must_use]
    pub fn workload<S: Service<Op: FromStr<Err: Display>, Ret: FromStr>>(
        mut self,
        name: &'static str,
        doc: &'static str,
        params: &'static [Param],
        make: impl Fn(&Args) -> Box<dyn Workload<S>> + Send + Sync + 'static,
    ) -> Self {
        refuse_common(
            params,
            &client_keys(params),
            &format!("`[clients]` and cannot be redefined by the workload `{name}`"),
        );
        // Hosted nodes may have a `queue` of their own, which hides the shipped one.
        let mut known = shipped_workloads().iter().filter(|shipped| shipped.name != "queue").chain(&self.workloads);
        assert!(known.all(|known| known.name != name), "duplicate workload `{name}`");
        let read = |text: &str| text.parse::<S::Op>().map_err(|wrong| wrong.to_string());
        let read_ret = |text: &str| text.parse().ok();
        self.workloads.push(WorkloadType::own((name, doc), params, make, read, read_ret));
        self
    }

    /// Returns the first workload whose name another protocol uses for another service.
    pub fn conflicting_workload(&self, other: &ProtocolType) -> Option<&'static str> {
        let differs =
            |own: &&WorkloadType| other.workloads.iter().any(|known| known.name == own.name && !known.asks_as(own));
        self.workloads.iter().find(differs).map(|own| own.name)
    }

    /// Returns the names that the protocol gives its nodes, for targets of faults.
    pub fn target_names(&self) -> impl Iterator<Item = &str> {
        self.targets.iter().map(|(name, _)| *name).chain(self.selectors.iter().map(String::as_str))
    }

    /// Returns whether a word is a numbered target, or selects among one: `random(rack(2))`.
    pub fn has_numbered_target(&self, word: &str) -> bool {
        let name = crate::param::target::parse_selector(word).map_or(word, |(_, name)| name);
        self.numbered_targets.iter().filter_map(|(pattern, _)| pattern.split_once('N')).any(|(start, end)| {
            let number = name.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
            number.is_some_and(|number| number.parse::<std::num::NonZeroU32>().is_ok())
        })
    }

    /// Returns the declared node kinds, each with its nodes in a cluster of this size.
    pub fn node_kinds(&self, args: &Args, nodes: usize) -> Vec<(&'static str, Vec<crate::base::id::NodeId>)> {
        kinds::assign(&self.kinds, args, nodes).into_iter().map(|kind| (kind.name, kind.members)).collect()
    }

    /// Returns the faults that the protocol tolerates with these parameters.
    pub fn tolerated_faults(&self, args: &Args, plan: &Plan) -> FaultModel {
        (self.fault_model)(args, plan)
    }

    /// Returns the errors in its parameters, or in a plan for it.
    pub fn misfits(
        &self,
        args: &Args,
        plan: &Plan,
        clients: (&'static WorkloadType, Option<&[Line]>),
    ) -> Vec<(&'static str, ParamError)> {
        let (workload, script) = clients;
        if !self.serves(workload) {
            let message = format!("`{}` does not support the workload `{}`", self.name, workload.name);
            let usual = self.default_workload().unwrap_or("nothing");
            let help = format!("set `workload` in `[clients]`; the protocol's default is {usual}");
            return vec![("workload", ParamError::new(0..0, message).help(help))];
        }
        let mut misfits = (self.check)(args, &with_script(plan, script));
        if plan.faults.iter().any(|fault| is_redelivery(fault.kind))
            && (plan.network.fifo || self.simulator().is_connected())
        {
            let error = ParamError::new(0..0, "`redeliver` would break the order of the messages on a link");
            misfits.push((
                "fault",
                error.help("it needs `order = \"any\"` in [network], and a protocol without connections"),
            ));
        }
        misfits
    }

    /// Returns whether its nodes serve the operations of this workload.
    pub fn serves(&self, workload: &WorkloadType) -> bool {
        self.simulator().serves(workload)
    }

    /// Returns the workload of a scenario that names none: the protocol's first own one, or else
    /// the usual default, or else the first shipped one that its nodes serve.
    pub fn default_workload(&self) -> Option<&'static str> {
        let usual = Args::defaults(CLIENTS).text("workload").to_owned();
        let shipped = || shipped_workloads().iter();
        let usual = shipped().filter(|workload| workload.name == usual);
        let mut served = self.workloads.iter().chain(usual).chain(shipped()).filter(|workload| self.serves(workload));
        served.next().map(|workload| workload.name)
    }

    /// Returns whether the nodes serve reads under a lease that a run can check.
    pub fn has_leases(&self, args: &Args, plan: &Plan) -> bool {
        self.simulator().has_leases(args, plan)
    }

    /// Runs the protocol, and passes on the lines of its trace as JSON.
    pub fn run(&self, setting: &Setting<'_>, trace: Option<Sink<'_>>) -> Run<AnyService> {
        match trace {
            Some(sink) => self.execute(setting, None, Some(&mut |line| sink(json::parse(&line.to_json())))),
            None => self.execute(setting, None, None),
        }
    }

    /// Runs a plan that a test or a benchmark has made in code, correct or with a planted bug.
    ///
    /// # Panics
    /// If the bug or the plan's workload is unknown, or if the plan selects a level.
    pub fn run_plan(&self, plan: &Plan, args: &Args, bug: Option<&str>, seed: Seed) -> Run<AnyService> {
        let bug = bug.map(|name| self.bugs.iter().find(|bug| bug.name == name).expect("a bug of this protocol"));
        let mut workloads = self.workloads.iter().chain(shipped_workloads());
        let workload = workloads.find(|workload| workload.name == plan.clients.workload).expect("a known workload");
        let check_level: HistoryCheck = |_, _| panic!("only a scenario can select a level");
        self.run(&Setting { plan, args, bug, seed, workload, script: None, check_level }, None)
    }

    /// Runs the protocol, and reports its progress.
    pub fn execute(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<LineSink<'_>>,
    ) -> Run<AnyService> {
        let plan = &with_script(setting.plan, setting.script);
        self.simulator().execute(&Setting { plan, ..*setting }, watch, trace)
    }

    /// Runs the protocol until this many events have happened, and passes on a function that
    /// continues the run from there.
    pub fn fork(
        &self,
        setting: &Setting<'_>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        self.fork_watched(setting, None, events, then);
    }

    /// Like `fork`, and reports the progress.
    pub fn fork_watched(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        let plan = &with_script(setting.plan, setting.script);
        self.simulator().fork(&Setting { plan, ..*setting }, watch, events, then);
    }
}

/// Adds a script to the plan: all of it, if its operations are shipped ones, or else only the
/// number of objects that they use.
fn with_script<'a>(plan: &'a Plan, script: Option<&[Line]>) -> Cow<'a, Plan> {
    let Some(script) = script else { return Cow::Borrowed(plan) };
    let mut plan = plan.clone();
    let shipped = |op: Op| if let Op::Shipped(op) = op { Some(op) } else { None };
    let lines: Option<Vec<Scripted>> = script.iter().map(|line| line.clone().map(shipped)).collect();
    if lines.is_none() {
        let keys = script.iter().map(|line| AnyService::key(&line.op).index() as u64 + 1).max();
        plan.clients.mix.set("keys", Value::Count(keys.unwrap_or(0)));
    }
    plan.clients.script = lines;
    Cow::Owned(plan)
}
