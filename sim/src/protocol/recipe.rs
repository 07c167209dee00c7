//! The [`Simulator`] of a protocol that was described with the builder.

use std::any::Any;
use std::borrow::Cow;
use std::sync::Arc;

use super::kinds::Kind;
use super::service::{AnyService, untyped};
use super::workload::WorkloadType;
use super::{Protocol, ProtocolType, Service, Setting, Simulator, Tolerates, kinds};
use crate::base::rng::Seed;
use crate::check::leaders::ELECTION_SAFETY;
use crate::facts::Enforcement;
use crate::node::Node;
use crate::param::target::SELECTORS;
use crate::param::{Args, Value};
use crate::plan::Plan;
use crate::plan::swarm::FaultModel;
use crate::plan::workload::Workload;
use crate::result::{Checkpoint, Run};
use crate::spec::Spec;
use crate::trace::LineSink;
use crate::world::hooks::{EditConfig, Hooks};
use crate::world::{Blueprint, Continuation, NodeType, Watch, isolation};

pub(super) type Configure = dyn Fn(&Args, &Plan) -> Box<dyn Any> + Send + Sync;
pub(super) type WrapWorkload<S> = dyn Fn(Box<dyn Workload<S>>, &Setting<'_>) -> Box<dyn Workload<S>> + Send + Sync;
type WorkloadDefault = (&'static str, fn(&Args) -> Value);

/// Builds the clusters of a protocol whose nodes serve `S`.
pub(super) struct Recipe<S: Spec> {
    nodes: NodeType,
    configure: Box<Configure>,
    pub(super) bugs: Vec<(&'static str, Box<EditConfig>)>,
    pub(super) kinds: Vec<Kind>,
    pub(super) hooks: Hooks,
    /// `None` unless the protocol declares a fault model.
    pub(super) fault_model: Option<Arc<Tolerates>>,
    pub(super) wrap_workload: Option<Box<WrapWorkload<S>>>,
    workload_defaults: Vec<WorkloadDefault>,
    seed_param: Option<&'static str>,
}

impl<N: Node<Service: Service>> Protocol<N> {
    /// Derives the default of a workload's parameter from the protocol's parameters. The parameter
    /// must have no default in its declaration.
    #[doc(hidden)]
    #[must_use]
    pub fn workload_default(mut self, name: &'static str, default: fn(&Args) -> Value) -> Self {
        self.recipe.workload_defaults.push((name, default));
        self
    }
}

impl<S: Service> Recipe<S> {
    pub(super) fn new(nodes: NodeType, configure: Box<Configure>) -> Self {
        Recipe {
            nodes,
            configure,
            bugs: Vec::new(),
            kinds: Vec::new(),
            hooks: Hooks::new(),
            fault_model: None,
            wrap_workload: None,
            workload_defaults: Vec::new(),
            seed_param: None,
        }
    }

    /// Completes a descriptor with this simulator.
    #[inline(never)]
    pub(super) fn install(mut self, mut protocol: ProtocolType) -> ProtocolType {
        protocol.properties.extend(self.hooks.properties());
        if self.hooks.consensus.unwrap_or(self.nodes.consensus).one_leader == Enforcement::Enforced
            && protocol.properties.iter().all(|own| own.name != ELECTION_SAFETY.name)
        {
            protocol.properties.push(ELECTION_SAFETY);
            protocol.may_lack_leaders = self.hooks.consensus.is_none() && self.nodes.commands.is_none();
        }
        for rule in protocol.rules.iter().map(|rule| rule.property()) {
            if protocol.properties.iter().all(|own| own.name != rule.name) {
                protocol.properties.push(rule);
            }
        }
        if let Some(commands) = self.nodes.commands.filter(|commands| !commands.is_empty()) {
            let declared = Arc::clone(&protocol.fault_model);
            protocol.fault_model = Arc::new(move |args, plan| match declared(args, plan) {
                model if model.commands.is_empty() => model.commands(commands),
                model => model,
            });
        }
        for kind in &self.kinds {
            protocol.selectors.extend(SELECTORS.iter().map(|selector| format!("{selector}({})", kind.name)));
        }
        protocol.check = kinds::with_size_check(self.kinds.clone(), protocol.check);
        protocol.has_default_fault_model = self.fault_model.is_none();
        protocol.kinds.clone_from(&self.kinds);
        self.seed_param = protocol.seed_param;
        protocol.simulator = Some(Box::new(self));
        protocol
    }

    fn workload(&self, setting: &Setting<'_>) -> Box<dyn Workload<S>> {
        let completed = with_defaults(setting.plan, setting.args, &self.workload_defaults);
        let workload = Setting { plan: &completed, ..*setting }.workload();
        match &self.wrap_workload {
            Some(wrap) => wrap(workload, setting),
            None => workload,
        }
    }

    fn with_blueprint<R>(&self, setting: &Setting<'_>, run: impl FnOnce(Blueprint<'_, S>) -> R) -> R {
        let &Setting { plan, args, seed, .. } = setting;
        let args = &*with_value_of_seed(args, self.seed_param, seed);
        let (bug, workload) = (setting.bug.map(|bug| bug.name), self.workload(setting));
        // A configuration may have hash tables too.
        let config = isolation::isolate(&self.hooks, seed, None, |_| {
            let mut config = (self.configure)(args, plan);
            if let Some((_, plant)) = self.bugs.iter().find(|(name, _)| Some(*name) == bug) {
                plant(&mut *config);
            }
            config
        });
        let kinds = &kinds::assign(&self.kinds, args, plan.nodes);
        let model = self.fault_model.as_ref().map_or_else(FaultModel::default, |model| model(args, plan));
        run(Blueprint {
            model: Some(&model),
            plan,
            nodes: self.nodes,
            config: &*config,
            hooks: &self.hooks,
            kinds,
            workload: &*workload,
            seed,
            watch: None,
        })
    }
}

/// Narrows the range of a parameter to the one value whose turn it is.
fn with_value_of_seed<'a>(args: &'a Args, param: Option<&'static str>, seed: Seed) -> Cow<'a, Args> {
    let mut narrowed = Cow::Borrowed(args);
    if let Some((name, Some(&Value::Counts(low, high)))) = param.map(|name| (name, args.get(name))) {
        let value = low + seed.0 % (high - low).saturating_add(1);
        narrowed.to_mut().set(name, Value::Counts(value, value));
    }
    narrowed
}

fn with_defaults<'a>(plan: &'a Plan, args: &Args, defaults: &[WorkloadDefault]) -> Cow<'a, Plan> {
    let mut completed = Cow::Borrowed(plan);
    for (name, default) in defaults.iter().filter(|(name, _)| plan.clients.mix.get(name).is_none()) {
        completed.to_mut().clients.mix.set(name, default(args));
    }
    completed
}

impl<S: Service> Simulator for Recipe<S> {
    fn execute(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<LineSink<'_>>,
    ) -> Run<AnyService> {
        untyped(self.with_blueprint(setting, |blueprint| blueprint.watched(watch).run_with_lines(trace)))
    }

    fn fork(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        self.with_blueprint(setting, |blueprint| {
            blueprint.watched(watch).fork(events, &mut |moment, rest| then(moment, &|seed| untyped(rest(seed))));
        });
    }

    fn serves(&self, workload: &WorkloadType) -> bool {
        workload.is_for::<S>()
    }

    fn has_leases(&self, args: &Args, plan: &Plan) -> bool {
        self.nodes.has_leases(plan, &*(self.configure)(args, plan), &self.hooks)
    }

    fn is_connected(&self) -> bool {
        self.nodes.is_connected
    }
}
