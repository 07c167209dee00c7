//! The typed entry points, which assemble a core from a node type and a workload.

use std::any::Any;
use std::marker::PhantomData;

use super::hooks::{Hooks, NO_HOOKS};
use super::nodes::Nodes;
use super::typed::Typed;
use super::{Core, Watch, operations};
use crate::base::rng::Seed;
use crate::facts::ConsensusChecks;
use crate::node::Node;
use crate::node::groups::NodeGroup;
use crate::plan::swarm::FaultModel;
use crate::plan::workload::Workload;
use crate::plan::{Fork, Plan};
use crate::result::{Checkpoint, Run};
use crate::spec::Spec;
use crate::trace::{LineSink, Outliner, Recorder, Scope, Sink};

/// Runs a cluster of `N` through `plan`, from `seed`. The same arguments always give the same
/// result, on every machine; a trace changes nothing.
///
/// If a fault beyond the protocol's assumptions precedes a violation, the run is repeated without
/// that fault. If the repetition fails too, it is the result, and the trace shows it.
///
/// A panic of the protocol passes through: a caller that runs many seeds has to catch it.
pub fn run<N: Node>(
    plan: &Plan,
    config: &N::Config,
    workload: &dyn Workload<N::Service>,
    seed: Seed,
    trace: Option<Sink<'_>>,
) -> Run<N::Service> {
    Blueprint::new::<N>(plan, config, workload, seed).run(trace)
}

/// A cluster and everything around it, at one moment of a run.
#[derive(Clone)]
pub struct World<'a, N: Node>(Core<'a>, PhantomData<fn() -> N>);

impl<'a, N: Node> World<'a, N> {
    /// Creates a cluster that is about to boot.
    pub fn new(plan: &'a Plan, config: &'a N::Config, workload: &'a dyn Workload<N::Service>, seed: Seed) -> Self {
        World(Blueprint::new::<N>(plan, config, workload, seed).build(), PhantomData)
    }

    /// Handles the earliest event. Returns `false`, and does nothing, if the run is over: it has a
    /// verdict, or no event is left before its end.
    pub fn step(&mut self) -> bool {
        self.0.step()
    }

    /// Returns the number of events so far, the true time and the digest.
    pub fn progress(&self) -> Checkpoint {
        self.0.progress()
    }
}

type NewNodes = for<'a> fn(&'a Plan, &'a dyn Any, &'a Hooks) -> Box<dyn Nodes + 'a>;

/// A node type as a value.
#[derive(Clone, Copy)]
pub(crate) struct NodeType {
    new: NewNodes,
    pub(crate) is_connected: bool,
    pub(crate) consensus: ConsensusChecks,
    pub(crate) commands: Option<&'static [&'static str]>,
}

impl NodeType {
    pub(crate) fn of<N: Node>() -> NodeType {
        let new: NewNodes = |plan, config, hooks| {
            let config = config.downcast_ref().expect("the configuration belongs to the node type");
            Box::new(Typed::<N>::new(plan, config, hooks))
        };
        NodeType { new, is_connected: N::CONNECTED, consensus: N::CONSENSUS_CHECKS, commands: N::ADAPTER_COMMANDS }
    }

    pub(crate) fn has_leases(self, plan: &Plan, config: &dyn Any, hooks: &Hooks) -> bool {
        (self.new)(plan, config, hooks).traits().has_leases()
    }
}

/// The inputs of a run. The nodes serve `S`, and `config` is their configuration.
pub(crate) struct Blueprint<'a, S: Spec> {
    pub(crate) plan: &'a Plan,
    pub(crate) nodes: NodeType,
    pub(crate) config: &'a dyn Any,
    pub(crate) hooks: &'a Hooks,
    pub(crate) kinds: &'a [NodeGroup],
    pub(crate) model: Option<&'a FaultModel>,
    pub(crate) workload: &'a dyn Workload<S>,
    pub(crate) seed: Seed,
    pub(crate) watch: Option<&'a dyn Watch>,
}

impl<'a, S: Spec> Blueprint<'a, S> {
    pub(super) fn new<N: Node<Service = S>>(
        plan: &'a Plan,
        config: &'a N::Config,
        workload: &'a dyn Workload<S>,
        seed: Seed,
    ) -> Self {
        Blueprint {
            plan,
            nodes: NodeType::of::<N>(),
            config,
            hooks: &NO_HOOKS,
            kinds: &[],
            model: None,
            workload,
            seed,
            watch: None,
        }
    }

    pub(crate) fn watched<'w>(self, watch: Option<&'w dyn Watch>) -> Blueprint<'w, S>
    where
        'a: 'w,
    {
        Blueprint { watch, ..self }
    }

    pub(super) fn build(&self) -> Core<'a> {
        self.watch.inspect(|watch| watch.running());
        let nodes = (self.nodes.new)(self.plan, self.config, self.hooks);
        let operations = operations::new(self.plan, self.workload);
        let mut core = Core::new(self.plan, nodes, self.kinds, self.model, operations, self.seed);
        core.watch = self.watch;
        core
    }
}

impl Core<'_> {
    pub(super) fn run(&mut self, mut trace: Option<LineSink<'_>>) {
        let is_traced = trace.is_some();
        let scope = is_traced.then(super::probe::scope).filter(|scope| *scope != Scope::Inspections);
        self.recorder = scope.map(|scope| Box::new(Recorder::new(scope, self.hosting().map(|_| self.plan.nodes))));
        self.outliner = self.plan.outline.filter(|_| !is_traced).map(|outline| Box::new(Outliner::new(outline)));
        self.inspects_messages |= scope.is_some();
        let mut step = |core: &mut Core<'_>| match &mut trace {
            Some(sink) => core.traced_step(sink),
            None => core.step(),
        };
        if let Some(Fork { events, seed }) = self.plan.fork {
            while self.coverage.events < events && step(self) {}
            self.reseed(seed);
        }
        while is_traced && step(self) {}
        self.run_to_end();
        self.diagnosis.outline = self.outliner.take().map(|outliner| outliner.finish().into());
    }
}
