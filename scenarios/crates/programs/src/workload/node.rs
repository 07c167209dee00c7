//! The simulator's node type for programs. It translates between typed effects and an [`Agent`].

use std::collections::BTreeSet;
use std::rc::Rc;

use serde_json::Value;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Abort;
use shaketable_sim::check::invariant::{InvariantViolation, Property};
use shaketable_sim::facts::{Milestone, Observation};
use shaketable_sim::faults::hosted::Control;
use shaketable_sim::node::hosted::{FaultHandler, HostedEvent, Storage};
use shaketable_sim::node::{Ctx, Invariants, Node, Recovered};
use shaketable_sim::result::properties::{PropertyEvent, PropertyState};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::History;

use super::agent::{Agent, Request};
use super::readiness::has_readiness;
use crate::keys;
use crate::keys::search::Reseed;
use crate::machine::config::Config;
use crate::machine::guest::{Cluster, Guest};
use crate::machine::io::{Action, Io, Wire};
use crate::machine::{history, observer};
use crate::spec::program::intern;
use crate::spec::text::printable;
use crate::startup::launcher::Launcher;

pub(crate) const NO_UNPLANNED_EXIT: Property =
    Property { name: keys::NO_UNPLANNED_EXIT, doc: keys::NO_UNPLANNED_EXIT_DOC };
pub(crate) const READY_AFTER_HEAL: Property =
    Property { name: keys::READY_AFTER_HEAL.0, doc: keys::READY_AFTER_HEAL.1 };

pub(super) const VALID_RESULTS: Property = Property { name: keys::VALID_RESULTS.0, doc: keys::VALID_RESULTS.1 };

/// The outcome of an operation.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Response<R> {
    Ok(R),
    /// It certainly had no effect.
    Failed,
    /// It may take effect at any time.
    Unknown,
}

type Decoded<S> = Result<Response<<S as Spec>::Ret>, String>;
type Handler<'a> = &'a mut dyn FnMut(&mut Option<Box<dyn Agent>>, &mut Io<'_>);

/// The JSON form of a service's operations and responses.
pub(crate) struct Codec<S: Spec> {
    pub(crate) encode: fn(&S::Op) -> Value,
    /// Reads the response to an operation. An error says what was expected.
    pub(crate) decode: fn(&S::Op, &Value) -> Decoded<S>,
}

impl<S: Spec> Clone for Codec<S> {
    fn clone(&self) -> Self {
        Codec { ..*self }
    }
}

/// Creates the agent of a machine, from its guest if it runs a program.
pub(super) type NewAgent = fn(Option<Guest>, NodeId, &Config, &mut Io<'_>) -> Box<dyn Agent>;

#[derive(Clone)]
pub(super) struct NodeConfig<S: Spec> {
    pub(crate) config: Config,
    pub(crate) launcher: Rc<Launcher>,
    pub(crate) codec: Codec<S>,
    pub(super) new_agent: NewAgent,
}

pub(super) struct ProgramNode<S: Spec> {
    /// `None` if the machine could not boot.
    agent: Option<Box<dyn Agent>>,
    config: Config,
    cluster: Rc<Cluster>,
    codec: Codec<S>,
    target: NodeId,
    /// At most one operation for each client. Test commands share machines.
    pending: Vec<(RequestId, S::Op)>,
    /// How the program has exited.
    exit: Option<String>,
    /// The first corrupt result that the client has received.
    invalid_result: Option<String>,
    aborted: bool,
    /// The reports that the simulator has not taken yet.
    properties: Vec<PropertyEvent>,
    events: Vec<HostedEvent>,
}

impl<S: Spec> Clone for ProgramNode<S> {
    fn clone(&self) -> Self {
        unreachable!("processes are not copied")
    }
}

impl<S: Spec> ProgramNode<S> {
    /// Runs a handler, and turns its actions into effects.
    fn handle(&mut self, ctx: &mut Ctx<'_, Self>, handler: Handler<'_>) {
        let mut io =
            Io { monotonic: ctx.monotonic(), clock_step: ctx.clock_step(), rng: ctx.rng(), actions: Vec::new() };
        handler(&mut self.agent, &mut io);
        for action in io.actions {
            match action {
                Action::Send(to, message) => ctx.send(to, message),
                Action::Respond(id, response) => self.respond(id, &response, ctx),
                Action::Log(line) => ctx.note(format!("log: {line}")),
                Action::Property(event) => self.properties.push(event),
                Action::Symptom(signature, symptom) => self.cluster.note_symptom(signature, symptom),
                Action::Program(event) => self.events.push(event),
                Action::Reached(milestone) => ctx.reached(milestone),
                Action::JobEnded { name, failure: None } => ctx.reached(Milestone { name, doc: "" }),
                Action::JobEnded { .. } | Action::Failed(_) => {}
                Action::InvalidResult(story) => self.invalid_result = self.invalid_result.take().or(Some(story)),
                Action::WakeAfter(span) => ctx.set_timer(Wakeup, span),
                Action::Exited(story) => {
                    self.exit = story;
                    return ctx.halt(if self.exit.is_some() {
                        "the program exited"
                    } else {
                        "the program exited after a disk error"
                    });
                }
                Action::Abort(why) => return self.abort(&why, ctx),
            }
        }
    }

    fn abort(&mut self, why: &str, ctx: &mut Ctx<'_, Self>) {
        let is_n0 = self.config.program.is_n0(ctx.me().index(), self.config.nodes);
        let alias = if is_n0 { " (the programs' n0)" } else { "" };
        self.aborted = true;
        ctx.halt(intern(&format!("{} {}{alias}: {why}", Abort::CannotSimulate, self.config.name(ctx.me()))));
    }

    fn respond(&mut self, id: RequestId, response: &Value, ctx: &mut Ctx<'_, Self>) {
        let Some((_, op)) = self.pending.extract_if(.., |(pending, _)| *pending == id).next() else { return };
        match (self.codec.decode)(&op, response) {
            Ok(Response::Ok(ret)) => ctx.reply(id, ret),
            Ok(Response::Failed) => ctx.reject(id, None),
            Ok(Response::Unknown) => ctx.reject(id, Some(ctx.me())),
            Err(why) => self.abort(&printable(&format!("invalid response to `{op}`: {why}, in {response}")), ctx),
        }
    }

    fn guest(&self) -> Option<&Guest> {
        self.agent.as_ref()?.guest()
    }
}

/// The only timer of a machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Wakeup;

impl<S: Spec> Node for ProgramNode<S> {
    type Config = NodeConfig<S>;
    type Msg = Wire;
    type Timer = Wakeup;
    /// Two records stand for the data directory, so that the simulator knows what a wipe loses, and
    /// what corruption damages. They are durable at once.
    type Record = &'static str;
    type Service = S;
    type Invariants = Health;

    const COPYABLE: bool = false;

    fn boot(setting: &NodeConfig<S>, disk: Recovered<&'static str>, ctx: &mut Ctx<'_, Self>) -> Self {
        let (NodeConfig { config, launcher, codec, new_agent }, me) = (setting, ctx.me());
        if disk.records.is_empty() && !config.is_client(me) {
            ctx.write("data directory");
            ctx.write("its newest sector");
        }
        let (agent, pending, exit, aborted, properties) = Default::default();
        let mut node = ProgramNode {
            agent,
            config: config.clone(),
            cluster: Rc::clone(&launcher.cluster),
            codec: codec.clone(),
            target: me,
            pending,
            exit,
            invalid_result: None,
            aborted,
            properties,
            events: Vec::new(),
        };
        config.history.borrow_mut().on_boot(me);
        node.handle(ctx, &mut |agent, io| {
            let model = config.program.history.filter(|_| me.index() == config.nodes);
            io.actions.extend(model.map(|model| history::report(model, PropertyState::Declared)));
            let runs_program = me.index() < config.nodes + config.clients
                && (!config.is_client(me) || config.program.client.is_some());
            match runs_program.then(|| launcher.boot(config, me, disk.first_boot, io)).transpose() {
                Ok(guest) => *agent = Some(new_agent(guest, me, config, io)),
                Err(error) => io.actions.push(Action::Abort(error.to_string())),
            }
        });
        node
    }

    fn on_message(&mut self, from: NodeId, message: Wire, ctx: &mut Ctx<'_, Self>) {
        let mut message = Some(message);
        self.handle(ctx, &mut |agent, io| {
            agent.iter_mut().zip(message.take()).for_each(|(agent, message)| agent.on_message(from, message, io));
        });
    }

    fn before_hosted_run(setting: &NodeConfig<S>, seed: Seed) {
        setting.launcher.reset(seed);
        setting.config.history.take();
        observer::note_history(&setting.config.history);
    }

    fn hosted_reseeds(setting: &NodeConfig<S>) -> &[Reseed] {
        &setting.config.reseeds
    }

    fn hosted_fault_handler(setting: &NodeConfig<S>) -> Option<&dyn FaultHandler> {
        Some(&*setting.launcher.cluster)
    }

    fn on_hosted_control(&mut self, control: &Control, ctx: &mut Ctx<'_, Self>) {
        self.handle(ctx, &mut |agent, io| agent.iter_mut().for_each(|agent| agent.on_control(control, io)));
        if let (Control::FinishTests, Some(model)) = (control, self.config.program.history) {
            let mut result = Some(self.config.history.borrow().check(model, self.config.budget));
            self.handle(ctx, &mut |_, io| io.actions.extend(result.take()));
        }
    }

    fn on_request_target(&mut self, target: NodeId) {
        self.target = target;
    }

    fn on_request(&mut self, id: RequestId, op: S::Op, ctx: &mut Ctx<'_, Self>) {
        let mut request = Some(Request { id, target: self.target, body: (self.codec.encode)(&op) });
        self.pending.retain(|(pending, _)| pending.op.client != id.op.client);
        self.pending.push((id, op));
        self.handle(ctx, &mut |agent, io| {
            agent.iter_mut().zip(request.take()).for_each(|(agent, request)| agent.on_request(request, io));
        });
    }

    fn on_timer(&mut self, _: Wakeup, ctx: &mut Ctx<'_, Self>) {
        self.handle(ctx, &mut |agent, io| agent.iter_mut().for_each(|agent| agent.on_timer(io)));
    }

    fn observe(&self) -> Observation {
        self.guest().map_or_else(Observation::default, |guest| guest.log.observation)
    }

    fn storage(&self) -> Option<&dyn Storage> {
        Some(&*self.guest()?.host)
    }

    fn take_properties(&mut self) -> Option<Vec<PropertyEvent>> {
        Some(std::mem::take(&mut self.properties))
    }

    fn take_hosted_events(&mut self) -> Option<Vec<HostedEvent>> {
        Some(std::mem::take(&mut self.events))
    }

    fn is_aborted(&self) -> bool {
        self.aborted
    }

    fn upgraded(setting: &NodeConfig<S>) -> NodeConfig<S> {
        let mut upgraded = setting.clone();
        upgraded.config.upgraded = true;
        upgraded
    }

    fn replicas(setting: &NodeConfig<S>, _: usize) -> BTreeSet<NodeId> {
        NodeId::all(setting.config.nodes).collect()
    }
}

/// The invariants of every program.
#[derive(Clone, Default)]
pub(crate) struct Health {
    has_readiness: bool,
    has_operations: bool,
}

impl<S: Spec> Invariants<ProgramNode<S>> for Health {
    const PROPERTIES: &'static [Property] = &[NO_UNPLANNED_EXIT, READY_AFTER_HEAL, VALID_RESULTS];
    const AFTER_HEAL: &'static [&'static str] = &[READY_AFTER_HEAL.name];

    fn new(_: usize) -> Health {
        Health::default()
    }

    fn configured(self, setting: &NodeConfig<S>) -> Health {
        let program = &setting.config.program;
        Health { has_readiness: has_readiness(program), has_operations: program.operations.is_some() }
    }

    fn unchecked(&self, property: &str) -> Option<&'static str> {
        let is_vacuous = (property == READY_AFTER_HEAL.name && !self.has_readiness)
            || (property == VALID_RESULTS.name && !self.has_operations);
        is_vacuous.then_some("the scenario does not define it")
    }

    fn after_event(&mut self, _: NodeId, node: &ProgramNode<S>) -> Result<(), Box<InvariantViolation>> {
        node.invalid_result.as_ref().map_or(Ok(()), |story| Err(InvariantViolation::new(VALID_RESULTS.name, story)))
    }

    fn before_crash(&mut self, _: NodeId, node: &ProgramNode<S>) -> Result<(), Box<InvariantViolation>> {
        node.exit.as_ref().map_or(Ok(()), |story| Err(InvariantViolation::new(NO_UNPLANNED_EXIT.name, story)))
    }

    fn after_heal(&mut self, nodes: &[Option<&ProgramNode<S>>], _: &History<S>) -> Result<(), Box<InvariantViolation>> {
        let guests: Vec<&Guest> = nodes.iter().filter_map(|node| (*node)?.guest()).collect();
        let unready = Guest::describe_unready(&guests);
        unready.map_or(Ok(()), |story| Err(InvariantViolation::new(READY_AFTER_HEAL.name, story)))
    }
}
