//! Protocol descriptors: how scenario files name, configure and run a protocol.
//!
//! [`ProtocolType`] is the descriptor. Built-in and custom protocols create it with the builder
//! [`Protocol`], from a node type. A protocol that sets up its own runs implements [`Runner`].

use std::borrow::Cow;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use crate::check::invariant::Property;
use crate::faults::protocols::is_redelivery;
use crate::node::Milestone;
use crate::outcome::Outcome;
use crate::param::{Args, Param, ParamError, Value};
use crate::plan::guarantee::client_keys;
use crate::plan::{CLIENTS, Plan};
use crate::run::{Checkpoint, Run};
use crate::script::Scripted;
use crate::spec::Spec;
use crate::swarm::{FaultModel, TunableParam};
use crate::trace::{Sink, TextSink};
use crate::workload::Workload;
use crate::world::{Continuation, Watch};
use internal::{AnyService, Bug, CHECKS, Line, Op, WorkloadType, refuse_common, shipped_workloads};
use runner::AnyRunner;

mod builder;
#[allow(missing_docs)] // The undocumented items are exported only through `internal`.
mod conditions;
pub(crate) mod consensus;
pub(crate) mod crash_site;
mod divergence;
#[doc(hidden)]
#[allow(missing_docs)]
pub mod groups;
mod guarantees;
pub(crate) mod hooks;
#[allow(missing_docs)] // Exported only through `internal`.
pub(crate) mod hosting;
#[doc(hidden)]
pub mod internal;
pub(crate) mod kinds;
mod modes;
pub(crate) mod node_names;
pub(crate) mod programs;
#[allow(missing_docs)] // Exported only through `internal`.
mod recipe;
mod runner;
#[allow(missing_docs)] // As above, except for `Service`.
mod service;
mod storage;
#[cfg(test)]
mod tests;
#[allow(missing_docs)] // Exported only through `internal`.
mod workload;

pub use builder::Protocol;
pub use conditions::{ExtraFault, Guarantee};
pub use kinds::Duty;
pub use modes::Mode;
pub use runner::{Runner, Setting};
pub use service::Service;

/// The default of [`FaultModel`], in a sentence.
const DEFAULT_FAULT_MODEL: &str = "any number of nodes temporarily down, paused or isolated, with their disks intact; any message loss, delay, \
     duplication and reordering; clock drift of up to 1%";

type CheckObstacle = fn(&Args, &Plan) -> Option<String>;
type Tolerates = dyn Fn(&Args, &Plan) -> FaultModel + Send + Sync;
type Misfits = dyn Fn(&Args, &Plan) -> Vec<(&'static str, ParamError)> + Send + Sync;

/// A protocol, as scenario files see it. [`Protocol`] makes one from a type of nodes. Use this type
/// for a protocol that runs its worlds with a [`Runner`] of its own.
///
/// Everything but the name, the description and the runner has a default: no parameters, no bugs,
/// and the [fault model](FaultModel) that most protocols promise.
pub struct ProtocolType {
    #[doc(hidden)]
    pub name: &'static str,
    #[doc(hidden)]
    pub doc: &'static str,
    #[doc(hidden)]
    pub tolerates: &'static str,
    #[doc(hidden)]
    pub notation: &'static str,
    #[doc(hidden)]
    pub params: &'static [Param],
    #[doc(hidden)]
    pub dials: &'static [TunableParam],
    #[doc(hidden)]
    pub fixed: &'static [&'static str],
    #[doc(hidden)]
    pub linearizable: bool,
    #[doc(hidden)]
    pub messages: &'static [&'static str],
    /// Whether `messages` is known to be complete.
    pub lists_all_messages: bool,
    #[doc(hidden)]
    pub node_names: node_names::NodeNames,
    #[doc(hidden)]
    pub properties: Vec<Property>,
    /// The names of the properties that are checked only after a heal.
    #[doc(hidden)]
    pub after_heal: &'static [&'static str],
    /// Whether `convergence` is checked at the end of a run, which requires quiet time.
    #[doc(hidden)]
    pub converges: bool,
    /// The protocol's defaults for keys of `[check]`.
    #[doc(hidden)]
    pub check_defaults: Args,
    #[doc(hidden)]
    pub milestones: &'static [Milestone],
    #[doc(hidden)]
    pub bugs: Vec<Bug>,
    #[doc(hidden)]
    pub targets: Vec<(&'static str, &'static str)>,
    #[doc(hidden)]
    pub numbered_targets: Vec<(&'static str, &'static str)>,
    #[doc(hidden)]
    pub seed_param: Option<&'static str>,
    #[doc(hidden)]
    pub check_obstacles: Vec<(&'static str, CheckObstacle)>,
    #[doc(hidden)]
    pub workloads: Vec<WorkloadType>,
    #[doc(hidden)]
    pub hunt: internal::HuntProfile,
    /// Whether the builder was given no fault model.
    pub has_default_fault_model: bool,
    /// Whether clients run on machines of their own.
    pub hosted: bool,
    /// The targets that select among a node kind, such as `random(agent)`.
    selectors: Vec<String>,
    kinds: Vec<kinds::Kind>,
    fault_model: Arc<Tolerates>,
    check: Box<Misfits>,
    /// `None` only inside the builder.
    runner: Option<Box<dyn AnyRunner>>,
}

impl ProtocolType {
    /// Creates a protocol. Scenario files call it `name`; `doc` describes it in a sentence.
    pub fn new(name: &'static str, doc: &'static str, runner: impl Runner) -> ProtocolType {
        ProtocolType { runner: Some(Box::new(runner)), ..ProtocolType::without_runner(name, doc) }
    }

    fn runner(&self) -> &dyn AnyRunner {
        self.runner.as_deref().expect("the builder installs its runner")
    }

    fn without_runner(name: &'static str, doc: &'static str) -> ProtocolType {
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
            after_heal: &[],
            converges: false,
            check_defaults: Args::default(),
            milestones: &[],
            bugs: Vec::new(),
            targets: Vec::new(),
            numbered_targets: Vec::new(),
            seed_param: None,
            check_obstacles: Vec::new(),
            hunt: internal::HuntProfile::default(),
            has_default_fault_model: false,
            hosted: false,
            selectors: Vec::new(),
            kinds: Vec::new(),
            workloads: Vec::new(),
            fault_model: Arc::new(|_, _| FaultModel::default()),
            check: Box::new(|_, _| Vec::new()),
            runner: None,
        }
    }

    /// Sets the parameters that scenario files can have in the protocol's table.
    #[must_use]
    pub fn params(mut self, params: &'static [Param]) -> Self {
        self.params = params;
        self
    }

    /// Sets the faults that the protocol tolerates, for its parameters and the plan of a run. `doc`
    /// describes them in a sentence.
    #[must_use]
    pub fn fault_model(
        mut self,
        doc: &'static str,
        model: impl Fn(&Args, &Plan) -> FaultModel + Send + Sync + 'static,
    ) -> Self {
        self.tolerates = doc;
        self.fault_model = Arc::new(model);
        self
    }

    /// Sets a check for combinations of valid values. It returns each error with the name of its
    /// parameter.
    #[must_use]
    pub fn check(
        mut self,
        check: impl Fn(&Args, &Plan) -> Vec<(&'static str, ParamError)> + Send + Sync + 'static,
    ) -> Self {
        self.check = Box::new(check);
        self
    }

    /// Describes the notation of traces and reports, in a sentence.
    #[must_use]
    pub fn notation(mut self, notation: &'static str) -> Self {
        self.notation = notation;
        self
    }

    /// Sets the parameters that a swarm may vary with each seed.
    #[must_use]
    pub fn tunable(mut self, dials: &'static [TunableParam]) -> Self {
        self.dials = dials;
        self
    }

    /// Names parameters that a hunt must not sample, because other values waive a guarantee or
    /// claim one that the protocol does not have. Flags are never sampled.
    #[must_use]
    pub fn fixed(mut self, params: &'static [&'static str]) -> Self {
        self.fixed = params;
        self
    }

    /// Sets the kinds of messages, for faults that affect single ones. A scenario that misspells
    /// one of them is refused.
    #[must_use]
    pub fn messages(mut self, kinds: &'static [&'static str]) -> Self {
        self.messages = kinds;
        self
    }

    /// Adds properties that the protocol promises.
    #[must_use]
    pub fn properties(mut self, properties: &[Property]) -> Self {
        self.properties.extend(properties);
        self
    }

    /// Sets the milestones: events in nodes that a scenario can demand in `[expect] reach`.
    #[must_use]
    pub fn milestones(mut self, milestones: &'static [Milestone]) -> Self {
        self.milestones = milestones;
        self
    }

    /// Adds a bug that can be planted: its name, what it does wrong, where that is known from, and
    /// the signature of the violation that shows it, such as `invariant/election-safety`.
    ///
    /// # Panics
    /// If there is a bug with this name, or if no check finds such violations.
    #[must_use]
    pub fn bug(mut self, name: &'static str, doc: &'static str, source: &'static str, caught_by: &'static str) -> Self {
        assert!(self.bugs.iter().all(|known| known.name != name), "duplicate bug `{name}` in `{}`", self.name);
        let check = caught_by.split('/').next().unwrap_or_default();
        assert!(
            CHECKS.iter().any(|(known, _)| *known == check),
            "the bug `{name}` expects the signature `{caught_by}`, which no check reports"
        );
        self.bugs.push(Bug { name, doc, source, caught_by });
        self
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
            client_keys(params),
            &format!("`[clients]` and cannot be redefined by the workload `{name}`"),
        );
        // Programs may have a `queue` of their own, which hides the shipped one.
        let mut known = shipped_workloads().iter().filter(|shipped| shipped.name != "queue").chain(&self.workloads);
        assert!(known.all(|known| known.name != name), "duplicate workload `{name}`");
        let read = |text: &str| text.parse::<S::Op>().map_err(|wrong| wrong.to_string());
        let read_ret = |text: &str| text.parse().ok();
        self.workloads.push(WorkloadType::own((name, doc), params, make, read, read_ret));
        self
    }

    /// Returns the first workload whose name another protocol uses for another service.
    #[doc(hidden)]
    pub fn conflicting_workload(&self, other: &ProtocolType) -> Option<&'static str> {
        let differs =
            |own: &&WorkloadType| other.workloads.iter().any(|known| known.name == own.name && !known.asks_as(own));
        self.workloads.iter().find(differs).map(|own| own.name)
    }

    /// Returns the names that the protocol gives its nodes, for targets of faults.
    #[doc(hidden)]
    pub fn target_names(&self) -> impl Iterator<Item = &str> {
        self.targets.iter().map(|(name, _)| *name).chain(self.selectors.iter().map(String::as_str))
    }

    /// Returns whether a word is a numbered target, or selects among one: `random(rack(2))`.
    #[doc(hidden)]
    pub fn has_numbered_target(&self, word: &str) -> bool {
        let name = kinds::parse_selector(word).map_or(word, |(_, name)| name);
        self.numbered_targets.iter().filter_map(|(pattern, _)| pattern.split_once('N')).any(|(start, end)| {
            let number = name.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
            number.is_some_and(|number| number.parse::<std::num::NonZeroU32>().is_ok())
        })
    }

    /// Returns the declared node kinds, each with its nodes in a cluster of this size.
    #[doc(hidden)]
    pub fn node_kinds(&self, args: &Args, nodes: usize) -> Vec<(&'static str, Vec<crate::id::NodeId>)> {
        kinds::assign(&self.kinds, args, nodes).into_iter().map(|kind| (kind.name, kind.members)).collect()
    }

    /// Returns the faults that the protocol tolerates with these parameters.
    #[doc(hidden)]
    pub fn tolerated_faults(&self, args: &Args, plan: &Plan) -> FaultModel {
        (self.fault_model)(args, plan)
    }

    /// Returns the errors in its parameters, or in a plan for it.
    #[doc(hidden)]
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
            && (plan.network.fifo || self.runner().is_connected())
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
    #[doc(hidden)]
    pub fn serves(&self, workload: &WorkloadType) -> bool {
        self.runner().serves(workload)
    }

    /// Returns the workload of a scenario that names none: the protocol's first own one, or else
    /// the usual default, or else the first shipped one that its nodes serve.
    #[doc(hidden)]
    pub fn default_workload(&self) -> Option<&'static str> {
        let usual = Args::defaults(CLIENTS).text("workload").to_owned();
        let shipped = || shipped_workloads().iter();
        let usual = shipped().filter(|workload| workload.name == usual);
        let mut served = self.workloads.iter().chain(usual).chain(shipped()).filter(|workload| self.serves(workload));
        served.next().map(|workload| workload.name)
    }

    /// Returns whether the nodes serve reads under a lease that a run can check.
    #[doc(hidden)]
    pub fn has_leases(&self, args: &Args, plan: &Plan) -> bool {
        self.runner().has_leases(args, plan)
    }

    /// Runs the protocol.
    #[doc(hidden)]
    pub fn run(&self, setting: &Setting<'_>, trace: Option<Sink<'_>>) -> Run<AnyService> {
        self.runner().run(&Setting { plan: &with_script(setting.plan, setting.script), ..*setting }, trace)
    }

    /// Runs the protocol, and reports its progress.
    #[doc(hidden)]
    pub fn execute(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<TextSink<'_>>,
    ) -> Outcome<AnyService> {
        let plan = &with_script(setting.plan, setting.script);
        self.runner().execute(&Setting { plan, ..*setting }, watch, trace)
    }

    /// Runs the protocol until this many events have happened, and passes on a function that
    /// continues the run from there.
    #[doc(hidden)]
    pub fn fork(
        &self,
        setting: &Setting<'_>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        self.fork_watched(setting, None, events, then);
    }

    /// Like `fork`, and reports the progress.
    #[doc(hidden)]
    pub fn fork_watched(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        let plan = &with_script(setting.plan, setting.script);
        self.runner().fork(&Setting { plan, ..*setting }, watch, events, then);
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
