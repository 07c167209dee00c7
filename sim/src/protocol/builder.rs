//! `Protocol`: describes a type of nodes, and converts it into a protocol for the registry.

use std::any::Any;
use std::fmt::Display;
use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds};
use std::str::FromStr;
use std::sync::Arc;

use crate::base::id::{NodeId, OpId};
use crate::base::rng::Stream;
use crate::check::invariant::Property;
use crate::node::{Excess, Invariants, Node};
use crate::param::{Args, Param, ParamError, target};
use crate::plan::Plan;
use crate::plan::swarm::TunableParam;
use crate::plan::workload::Workload;
use crate::spec::Spec;
use crate::world::NodeType;

use super::kinds::{Kind, Size};
use super::recipe::{Recipe, WrapWorkload};
use super::service::Service;
use super::{FaultModel, ProtocolType, Tolerates};
use crate::node::groups::Duty;
use crate::node::hosted::Hosting;
use crate::world::hooks::EditConfig;

/// A protocol whose servers are nodes of type `N`, as scenario files see it.
///
/// It needs only a name, a description and the configuration of its nodes. Everything else has a
/// default.
///
/// ```
/// # use shaketable_sim::base::id::*;
/// # use shaketable_sim::node::*;
/// # use shaketable_sim::protocol::Protocol;
/// # use shaketable_sim::spec::Objects;
/// # use shaketable_sim::spec::register::Register;
/// # #[derive(Clone)]
/// # struct Server { registers: Objects<Register>, writes: u64 }
/// # impl Node for Server {
/// #     type Config = ();
/// #     type Msg = NoMessage;
/// #     type Timer = ();
/// #     type Record = ();
/// #     type Service = Register;
/// #     type Invariants = NoInvariants;
/// #     fn boot(_: &(), _: Recovered<()>, _: &mut Ctx<'_, Self>) -> Self { Server { registers: Objects::default(), writes: 0 } }
/// #     fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) { let ret = self.registers.apply(&op); ctx.reply(id, ret) }
/// # }
/// let alone = Protocol::<Server>::new("alone", "registers on one server", |_args| ())
///     .invariant("few-writes", "there are at most a thousand writes", |id, server| {
///         if server.writes > 1_000 { Err(format!("{id} has {} writes", server.writes)) } else { Ok(()) }
///     });
/// ```
pub struct Protocol<N: Node> {
    pub(super) about: ProtocolType,
    pub(super) recipe: Box<Recipe<N::Service>>,
}

impl<N: Node<Service: Service>> From<Protocol<N>> for ProtocolType {
    fn from(protocol: Protocol<N>) -> ProtocolType {
        protocol.recipe.install(protocol.about).with_valid_modes()
    }
}

pub(super) fn downcast<N: Node>(node: &dyn Any) -> &N {
    node.downcast_ref().expect("hooks are called with nodes of their protocol")
}

fn erase_edit<C: 'static>(edit: impl Fn(&mut C) + Send + Sync + 'static) -> Box<EditConfig> {
    Box::new(move |config| edit(config.downcast_mut().expect("hooks are called with their protocol's configuration")))
}

impl<N: Node<Service: Service>> Protocol<N> {
    /// Creates a protocol. Scenario files call it `name`; `doc` describes it in a sentence.
    /// `configure` makes the configuration of the nodes from the table `[name]`.
    pub fn new(
        name: &'static str,
        doc: &'static str,
        configure: impl Fn(&Args) -> N::Config + Send + Sync + 'static,
    ) -> Protocol<N> {
        Protocol::with_plan(name, doc, move |args, _| configure(args))
    }

    /// Like [`new`](Protocol::new), for a configuration that also depends on the plan of the run,
    /// such as on the cluster size.
    pub fn with_plan(
        name: &'static str,
        doc: &'static str,
        configure: impl Fn(&Args, &Plan) -> N::Config + Send + Sync + 'static,
    ) -> Protocol<N> {
        let mut about = ProtocolType::new(name, doc);
        about.properties.extend(<N::Invariants as Invariants<N>>::PROPERTIES);
        about.rules = super::guarantees::rules::<N>();
        about.milestones = N::MILESTONES;
        about.hunt.client_restarts = N::ENCODING.is_some();
        about.after_heal = <N::Invariants as Invariants<N>>::AFTER_HEAL;
        let recipe = Recipe::new(NodeType::of::<N>(), Box::new(move |args, plan| Box::new(configure(args, plan))));
        Protocol { about, recipe: Box::new(recipe) }
    }

    /// Returns the descriptor of a protocol with hosted clients. `wrap` makes the workload of each
    /// run from the one that the scenario names.
    #[doc(hidden)]
    pub fn hosted(mut self, hosting: Hosting, wrap: Box<WrapWorkload<N::Service>>) -> ProtocolType {
        (self.recipe.hooks.hosting, self.recipe.wrap_workload) = (Some(hosting), Some(wrap));
        (self.about.milestones, self.about.hosted) = (hosting.milestones, true);
        self.into()
    }

    /// Sets the parameters that scenario files can have in the protocol's table. Mistakes there are
    /// reported like those in other tables.
    #[must_use]
    pub fn params(mut self, params: &'static [Param]) -> Self {
        self.about.params = params;
        self
    }

    /// Sets a check for combinations of valid values. It returns each error with the name of its
    /// parameter.
    #[must_use]
    pub fn check(
        mut self,
        check: impl Fn(&Args, &Plan) -> Vec<(&'static str, ParamError)> + Send + Sync + 'static,
    ) -> Self {
        self.about.check = Box::new(check);
        self
    }

    /// Sets the faults that the protocol tolerates. Swarms and hunts inject no others, and lost
    /// disks or clock errors beyond the model can excuse a violation. `doc` describes them in a
    /// sentence.
    #[must_use]
    pub fn fault_model(self, doc: &'static str, model: FaultModel) -> Self {
        let model = FaultModel { messages: self.about.messages, milestones: self.about.milestones, ..model };
        self.with_fault_model(doc, Arc::new(move |_, _| model.clone()))
    }

    /// Sets a fault model that depends on the parameters and the plan. The model is used as it is
    /// returned, so it must list the messages and milestones that swarms may aim at.
    #[must_use]
    pub fn fault_model_by(self, doc: &'static str, model: fn(&Args, &Plan) -> FaultModel) -> Self {
        self.with_fault_model(doc, Arc::new(model))
    }

    /// Sets the faults beyond the fault model under which the protocol must stay safe all the same,
    /// such as silent data loss that it is built to detect. They excuse no safety violation.
    #[must_use]
    pub fn tolerates(mut self, tolerates: fn(Excess) -> bool) -> Self {
        self.recipe.hooks.tolerates = tolerates;
        self
    }

    fn with_fault_model(mut self, doc: &'static str, model: Arc<Tolerates>) -> Self {
        self.recipe.fault_model = Some(Arc::clone(&model));
        (self.about.tolerates, self.about.fault_model) = (doc, model);
        self
    }

    /// Sets the kinds of messages, for faults that affect single ones. A scenario that misspells
    /// one of them is refused. Call this before [`fault_model`](Protocol::fault_model).
    #[must_use]
    pub fn messages(mut self, kinds: &'static [&'static str]) -> Self {
        self.about.messages = kinds;
        self
    }

    /// Sets the parameters that a swarm may vary with each seed.
    #[must_use]
    pub fn tunable(mut self, params: &'static [TunableParam]) -> Self {
        self.about.dials = params;
        self
    }

    /// Declares that a process syncs its journal before it reads it, like a blocking `fsync` at
    /// startup. Otherwise, records that survived a process crash may not be durable yet.
    #[must_use]
    pub fn syncs_at_boot(mut self) -> Self {
        self.recipe.hooks.syncs_at_boot = true;
        self
    }

    /// Declares that a client's connection ends with the server process. The network may still
    /// duplicate a request, but both copies cannot reach different incarnations of a node. A
    /// protocol needs this if it names a transaction after its request, and does not log the name.
    #[must_use]
    pub fn connected_clients(mut self) -> Self {
        self.recipe.hooks.connected_clients = true;
        self
    }

    /// Declares that a healthy cluster may keep a read waiting, for example until a job has ended.
    /// Unanswered reads then count as downtime only during a fault.
    #[must_use]
    pub fn blocking_reads(mut self) -> Self {
        self.recipe.hooks.blocking_reads = true;
        self
    }

    /// Declares that the protocol need not recover from a membership change where its fault model
    /// omits the command `reconfigure`.
    #[doc(hidden)]
    #[must_use]
    pub fn limits_membership_changes(mut self) -> Self {
        self.recipe.hooks.limits_membership_changes = true;
        self
    }

    /// Names parameters that a hunt must not sample, because other values waive a guarantee or
    /// claim one that the protocol does not have. Flags are never sampled.
    #[must_use]
    pub fn fixed(mut self, params: &'static [&'static str]) -> Self {
        self.about.fixed = params;
        self
    }

    /// Describes the notation of traces, in a sentence.
    #[must_use]
    pub fn notation(mut self, notation: &'static str) -> Self {
        self.about.notation = notation;
        self
    }

    /// Adds a bug that can be planted: `protocol = "NAME/BUG"` runs nodes whose configuration
    /// `plant` has changed. `caught_by` is the signature of the violation that must show it, such
    /// as `linearizability` or `invariant/one-leader`.
    ///
    /// # Panics
    /// If there is a bug with this name, or if no check finds such violations.
    #[must_use]
    pub fn bug(
        mut self,
        name: &'static str,
        doc: &'static str,
        caught_by: &'static str,
        plant: impl Fn(&mut N::Config) + Send + Sync + 'static,
    ) -> Self {
        self.recipe.bugs.push((name, erase_edit(plant)));
        self.about.add_bug(name, doc, caught_by);
        self
    }

    /// Cites the source of the bug that was added last: a paper's section or a bug report.
    ///
    /// # Panics
    /// If no bug was added.
    #[must_use]
    pub fn bug_source(mut self, source: &'static str) -> Self {
        self.about.bugs.last_mut().expect("`bug_source` follows `bug`").source = source;
        self
    }

    /// Sets what the next version of a node changes in its configuration. The fault `upgrade`
    /// starts nodes as that version, one by one, while the others run the present one.
    #[must_use]
    pub fn upgrade(mut self, change: impl Fn(&mut N::Config) + Send + Sync + 'static) -> Self {
        self.recipe.hooks.upgrades.push(erase_edit(change));
        self.about.hunt.upgrades = true;
        self
    }

    /// Adds an invariant that every node must fulfil after each of its events. `doc` states it in a
    /// sentence. `holds` returns a description of the violation, if there is one.
    #[must_use]
    pub fn invariant(
        self,
        name: &'static str,
        doc: &'static str,
        holds: impl Fn(NodeId, &N) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        self.invariant_with_memory(name, doc, move |_: &mut (), id, node| holds(id, node))
    }

    /// Adds an invariant that depends on earlier states of the run. `M` is what `holds` remembers
    /// between its calls, for all nodes together.
    #[must_use]
    pub fn invariant_with_memory<M: Clone + Default + 'static>(
        self,
        name: &'static str,
        doc: &'static str,
        holds: impl Fn(&mut M, NodeId, &N) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        self.add_node_invariant(Property { name, doc }, move |memory: &mut M, id, node| {
            holds(memory, id, node).map_err(|story| (None, story))
        })
    }

    /// Adds an invariant over all nodes, checked after each event. A node that is down is `None`.
    #[must_use]
    pub fn cluster_invariant(
        self,
        name: &'static str,
        doc: &'static str,
        holds: impl Fn(&[Option<&N>]) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        self.add_cluster_invariant(Property { name, doc }, move |nodes| holds(nodes).map_err(|story| (None, story)))
    }

    /// Adds a name for nodes as targets of faults: `crash = { node = "backup" }`. It means all
    /// nodes for which `is` returns true.
    ///
    /// # Panics
    /// If every protocol has a target with this name.
    #[must_use]
    pub fn target(
        mut self,
        name: &'static str,
        doc: &'static str,
        is: impl Fn(NodeId, &N) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.recipe.hooks.targets.push((name, Box::new(move |id, node| is(id, downcast(node)))));
        self.add_target(name, doc)
    }

    /// Adds a kind of nodes: the first nodes of the cluster, or those after the kinds that were
    /// added before. `count` is the number of nodes that it may have; one kind gets all that are
    /// left. Faults can target all of them by the name, or some as in `random(NAME)`.
    ///
    /// ```no_run
    /// # use shaketable_sim::node::Node;
    /// # use shaketable_sim::node::groups::Duty;
    /// # use shaketable_sim::protocol::{Protocol, Service};
    /// # fn vault<N: Node<Service: Service>>(vault: Protocol<N>) -> Protocol<N> {
    /// vault.kind("registry", "knows who is the primary", 1..=1, Duty::Up).kind("store", "has the accounts", 2..=9, Duty::CatchUp)
    /// # }
    /// ```
    ///
    /// # Panics
    /// If every protocol has a target with this name, or if the range is empty.
    #[must_use]
    pub fn kind(mut self, name: &'static str, doc: &'static str, count: impl RangeBounds<usize>, duty: Duty) -> Self {
        let least = match count.start_bound() {
            Bound::Included(&least) => least,
            Bound::Excluded(&less) => less + 1,
            Bound::Unbounded => 0,
        };
        let most = match count.end_bound() {
            Bound::Included(&most) => most,
            Bound::Excluded(&more) => more - 1,
            Bound::Unbounded => usize::MAX,
        };
        assert!(least <= most, "the size range of the node kind `{name}` is empty");
        self.recipe.kinds.push(Kind { name, size: Size::Between(least, most), duty, rules: Default::default() });
        self.add_target(name, doc)
    }

    /// Like [`kind`](Protocol::kind), with a node count that follows from the parameters.
    ///
    /// # Panics
    /// If every protocol has a target with this name.
    #[must_use]
    pub fn kind_by(mut self, name: &'static str, doc: &'static str, count: fn(&Args) -> usize, duty: Duty) -> Self {
        self.recipe.kinds.push(Kind { name, size: Size::FromParams(count), duty, rules: Default::default() });
        self.add_target(name, doc)
    }

    /// Declares fault targets that [`Node::named`] resolves. `N` in the pattern is a number.
    #[doc(hidden)]
    #[must_use]
    pub fn numbered_target(mut self, pattern: &'static str, doc: &'static str) -> Self {
        self.about.numbered_targets.push((pattern, doc));
        self
    }

    fn add_target(mut self, name: &'static str, doc: &'static str) -> Self {
        assert!(name.parse::<target::Target>().is_err(), "`{name}` is a built-in target");
        self.about.targets.push((name, doc));
        self
    }

    /// Adds a workload. `next` returns a client's next operation, from the parameters, the
    /// operation's id, the client's last operation with its result, and a random stream.
    ///
    /// - The first workload is the default of scenarios.
    /// - Nodes that serve a specification of the simulator need none.
    /// - Operations are written into scenario files, and results into histories. Both are parsed as
    ///   they are printed.
    ///
    /// # Panics
    /// If a parameter has the name of a key that `[clients]` always has, or if there is a workload
    /// with this name.
    #[must_use]
    pub fn workload<E: Display>(
        self,
        name: &'static str,
        doc: &'static str,
        params: &'static [Param],
        next: impl Fn(&Args, OpId, Option<&LastOf<N>>, &mut Stream) -> OpOf<N> + Send + Sync + 'static,
    ) -> Self
    where
        OpOf<N>: FromStr<Err = E>,
        RetOf<N>: FromStr,
    {
        let next = Arc::new(next);
        self.workload_by(name, doc, params, move |args| Drawn {
            args: args.clone(),
            next: Arc::clone(&next),
            of: PhantomData,
        })
    }

    /// Adds a [`Workload`] that also decides when its clients invoke operations, and at which node.
    ///
    /// # Panics
    /// Like [`workload`](Protocol::workload).
    #[must_use]
    pub fn workload_by<E: Display, W: Workload<N::Service> + 'static>(
        mut self,
        name: &'static str,
        doc: &'static str,
        params: &'static [Param],
        make: impl Fn(&Args) -> W + Send + Sync + 'static,
    ) -> Self
    where
        OpOf<N>: FromStr<Err = E>,
        RetOf<N>: FromStr,
    {
        let make = move |args: &Args| Box::new(make(args)) as Box<dyn Workload<N::Service>>;
        self.about = self.about.workload(name, doc, params, make);
        self
    }
}

type OpOf<N> = <<N as Node>::Service as Spec>::Op;
type RetOf<N> = <<N as Node>::Service as Spec>::Ret;
/// An operation with its result.
type LastOf<N> = (OpOf<N>, RetOf<N>);

/// A workload that depends on its parameters, too.
struct Drawn<S, F> {
    args: Args,
    next: Arc<F>,
    of: PhantomData<S>,
}

impl<S: Spec, F> Workload<S> for Drawn<S, F>
where
    F: Fn(&Args, OpId, Option<&(S::Op, S::Ret)>, &mut Stream) -> S::Op,
{
    fn next(&self, id: OpId, last: Option<&(S::Op, S::Ret)>, rng: &mut Stream) -> S::Op {
        (self.next)(&self.args, id, last, rng)
    }
}
