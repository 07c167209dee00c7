//! The programs in one run, and the hardware and commands of each machine.

mod images;
mod names;

use std::cell::RefCell;
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::sync::Arc;

use shaketable_core::runtime::keys::{clock_readers, has_crash_sites, test_key};
use shaketable_core::runtime::races::RACE;
use shaketable_core::runtime::requests::REQUEST_PREFIX;
use shaketable_guest::{Command, DATA, FileSystem, OUTPUT, STOP_FAULTS, Tracking};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::faults::trigger::{Occasion, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::{ClockPlan, Plan};

use super::directions::{Directions, Probe};
use super::history::{self, RecordedHistory};
use super::io::Action;
use super::races::Script;
use super::{inputs, observer};
use crate::keys::operations::value_size;
use crate::keys::search::{COMMAND_WINDOW, Reseed, reseeds};
use crate::keys::{FILE_SYSTEM, NO_UNPLANNED_EXIT, READY_AFTER_HEAL, SYNC_STARTUP};
use crate::spec::consensus::MEMBER;
use crate::spec::program::{Program, Software, intern};
use crate::spec::service::Condition;
use crate::spec::template::{CommandLine, expand};
use crate::spec::test_commands::{Tests, selection, stated_template};

const DEFAULT_USER: u32 = 1000;

/// The last directory of `PATH` is [`shaketable_guest::HOST_COMMANDS`].
const DEFAULT_ENV: [(&str, &str); 4] = [
    ("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/.path"),
    ("HOME", DATA),
    ("LANG", "C.UTF-8"),
    ("TZ", "UTC"),
];

/// The programs in one run. Machines are numbered as nodes: those of clients follow the cluster's.
#[derive(Clone)]
pub(crate) struct Config {
    pub(crate) program: Arc<Program>,
    pub(crate) nodes: usize,
    pub(crate) clients: usize,
    pub(crate) workload: &'static str,
    pub(crate) client_timeout: Span,
    pub(crate) client_give_up: Span,
    pub(crate) value_size: Option<usize>,
    pub(crate) seeds_per_startup: u64,
    pub(crate) test_template: Option<&'static str>,
    /// The arguments that select one test of the suite.
    pub(crate) test_filter: Vec<String>,
    /// The period of faults that `during` was written for, if a search has postponed the heal.
    pub(crate) tolerated_window: Option<Span>,
    /// In a control run, the service whose exit is in question.
    pub(crate) suspect: Option<NodeId>,
    /// The error with which the first operation ends the run, if a template does not work.
    pub(crate) template_error: Option<String>,
    pub(super) race: Option<Arc<Script>>,
    /// Whether it is the run of a suite whose requests a race may need.
    pub(super) records_requests: bool,
    pub(super) checks_restart_loops: bool,
    pub(crate) syncs_startup: bool,
    pub(crate) reseeds: Rc<[Reseed]>,
    /// The kinds of messages that stand for requests, and for which a fault waits.
    pub(crate) request_triggers: Rc<[&'static str]>,
    pub(crate) tracking: Tracking,
    /// The groups that also track their readings of the clock.
    pub(crate) clock_readers: Vec<String>,
    /// Whether nodes run their `upgrade` command.
    pub(crate) upgraded: bool,
    pub(crate) history: Rc<RefCell<RecordedHistory>>,
    pub(crate) budget: Budget,
    pub(crate) clock: ClockPlan,
    pub(crate) network_delay: Delay,
    /// The delay before a program that has exited restarts, unless an exit is a violation.
    pub(crate) restart: Option<(Span, Span)>,
    disabled_properties: Arc<[String]>,
    sync_latency: Delay,
    file_system: FileSystem,
    writeback: Span,
    corrupts_by_file: bool,
}

fn request_trigger(fault: &PlannedFault) -> Option<&'static str> {
    let Start::When(Trigger { occasion: Some(Occasion::Message { kind, .. }), .. }, _) = &fault.start else {
        return None;
    };
    kind.starts_with(REQUEST_PREFIX).then(|| intern(kind))
}

impl Config {
    pub(crate) fn new(program: &Arc<Program>, args: &Args, plan: &Plan) -> Config {
        let Directions { probe, template_error, race } = Directions::of(plan);
        Config {
            program: Arc::clone(program),
            nodes: plan.nodes,
            // The slots of test commands share one machine.
            clients: if program.tests.is_some() { 1 } else { plan.clients.count },
            test_template: stated_template(args),
            test_filter: selection::stated_arguments(args).unwrap_or_default(),
            tolerated_window: match (args.get(COMMAND_WINDOW.name), plan.heal) {
                (Some(&Value::Span(window)), Some(heal)) if Instant::ZERO + window < heal.at => Some(window),
                _ => None,
            },
            suspect: if let Some(Probe::Suspect(node)) = probe { Some(node) } else { None },
            template_error,
            race,
            records_requests: test_key(args, RACE).is_none()
                && plan.faults.iter().all(|fault| fault.kind.name == "exec"),
            checks_restart_loops: plan.heal.is_some() && plan.check.enables(READY_AFTER_HEAL.0),
            syncs_startup: match args.get(SYNC_STARTUP) {
                Some(&Value::Flag(stated)) => stated,
                _ => program.has_services() || program.tests.as_ref().is_some_and(Tests::has_image_templates),
            },
            reseeds: reseeds(args).into(),
            request_triggers: plan.faults.iter().filter_map(request_trigger).collect(),
            clock_readers: clock_readers(args).to_vec(),
            // Breakpoints are expensive, so only the runs with the most detail have them.
            tracking: Tracking {
                sites: has_crash_sites(args),
                functions: has_crash_sites(args) && plan.states,
                readings: false,
            },
            workload: plan.clients.workload,
            client_timeout: plan.clients.timeout,
            client_give_up: plan.clients.give_up,
            value_size: value_size(args).map(|size| size as usize),
            seeds_per_startup: program.seeds_per_startup(args),
            sync_latency: plan.disk.sync,
            upgraded: false,
            disabled_properties: plan.disabled_properties().into(),
            history: Rc::default(),
            budget: Budget { states: plan.check.states, bytes: plan.check.bytes },
            clock: plan.clock,
            network_delay: plan.network.delay,
            restart: (!plan.check.enables(NO_UNPLANNED_EXIT)).then_some(plan.disk.restart),
            file_system: if args.choice(FILE_SYSTEM) == "posix" { FileSystem::Posix } else { FileSystem::Ext4 },
            writeback: args.span("writeback"),
            corrupts_by_file: args.get("corrupt-by-file") == Some(&Value::Flag(true)),
        }
    }

    /// Returns the explanation if an action violates a property that the scenario checks.
    pub(crate) fn violation<'a>(&self, action: &'a Action) -> Option<&'a str> {
        let Action::Property(event) = action else { return None };
        event.violation().filter(|_| self.disabled_properties.iter().all(|name| name != event.name()))
    }

    /// Returns the nodes that a node depends on, each with its condition.
    pub(crate) fn dependencies(&self, node: NodeId) -> impl Iterator<Item = (NodeId, Condition)> {
        let of_group = |&(group, condition): &(usize, Condition)| {
            self.program.members(group).map(move |node| (NodeId::at(node), condition))
        };
        let is_node = !self.is_client(node);
        self.software(node).service.depends_on.iter().filter(move |_| is_node).flat_map(of_group)
    }

    pub(crate) fn is_client(&self, machine: NodeId) -> bool {
        machine.index() >= self.nodes
    }

    /// Returns whether a machine runs the tests as a developer's machine would.
    fn has_local_tests(&self, machine: NodeId) -> bool {
        self.is_client(machine) && self.program.tests.is_some()
    }

    pub(crate) fn name(&self, machine: NodeId) -> String {
        self.program.name(machine.index(), self.nodes)
    }

    pub(crate) fn machine_at(&self, address: Ipv4Addr) -> NodeId {
        NodeId::at(self.program.machine_at(address, self.nodes))
    }

    pub(crate) fn software(&self, machine: NodeId) -> &Software {
        self.program.software(machine.index(), self.nodes)
    }

    pub(crate) fn expand(&self, template: &str, machine: NodeId) -> String {
        let value = |word: &str| self.program.placeholder(word, machine.index(), self.nodes, false);
        expand(template, &value).expect("the loader has checked the placeholders")
    }

    pub(crate) fn command(&self, line: &CommandLine, machine: NodeId) -> Command {
        self.command_without(line, machine, &[], None)
    }

    /// Like [`command`](Config::command), but omits these nodes from lists, and fills `{member}`.
    pub(super) fn command_without(
        &self,
        line: &CommandLine,
        machine: NodeId,
        removed: &[NodeId],
        member: Option<NodeId>,
    ) -> Command {
        let value = |word: &str| {
            let member = member.filter(|_| word == MEMBER).map(|node| self.name(node));
            let list = || {
                removed
                    .first()
                    .and_then(|_| self.program.list(word, self.nodes, &|node| !removed.contains(&NodeId::at(node))))
            };
            member.or_else(list).or_else(|| self.program.placeholder(word, machine.index(), self.nodes, false))
        };
        let fill = |template: &str| expand(template, &value).expect("the loader has checked the placeholders");
        let own = &self.software(machine).env;
        let defaults =
            self.image_env(machine).unwrap_or_else(|| DEFAULT_ENV.map(|(name, value)| (name, value.into())).into());
        let defaults = defaults.iter().map(|(name, value)| (*name, value.as_str()));
        let defaults = defaults.filter(|(name, _)| own.iter().all(|(own, _)| own != name));
        // Each SDK reads only one of these variables. Users cannot replace them, or assertions
        // would be lost.
        let records = intern(&format!("{OUTPUT}/sdk.jsonl"));
        let mut sdk = vec![("ANTITHESIS_OUTPUT_DIR", OUTPUT), ("ANTITHESIS_SDK_LOCAL_OUTPUT", records)];
        sdk.extend(self.program.supports_harness().then_some(("ANTITHESIS_STOP_FAULTS", STOP_FAULTS)));
        let own = own.iter().map(|(name, value)| (*name, value.as_str()));
        let env = defaults
            .chain(own.filter(|(name, _)| sdk.iter().all(|(fixed, _)| fixed != name)))
            .chain(sdk.iter().copied());
        let history = self.program.history.map(|_| (history::VARIABLE, intern(&format!("{OUTPUT}/{}", history::FILE))));
        let env = env.chain(history);
        Command {
            program: line.executable.clone(),
            args: shlex::Shlex::new(&fill(&line.template)).skip(1).collect(),
            env: env.map(|(name, value)| format!("{name}={}", fill(value))).collect(),
        }
    }

    pub(crate) fn hardware(&self, machine: NodeId) -> shaketable_guest::Config {
        let (program, nodes, me) = (&self.program, self.nodes, machine.index());
        let hosts = self.dns_records(me);
        let mut observe = observer::wanted();
        observe.files |= inputs::are_tracked();
        let hardware = shaketable_guest::Config {
            name: self.hostname(me),
            address: program.address(me, nodes),
            network: self.network_options(me, &hosts),
            hosts,
            clients: (nodes..nodes + self.clients)
                .filter(|_| me < nodes)
                .map(|client| program.address(client, nodes))
                .collect(),
            file_system: self.file_system,
            writeback: self.writeback,
            corrupts_by_file: self.corrupts_by_file,
            observe,
            mounts: program.mounts.clone(),
            working_directory: program.paths.working_directory(),
            user: self.software(machine).user.unwrap_or(DEFAULT_USER),
            writable: self.software(machine).writable.clone(),
            commands: program.paths.commands().to_vec(),
            container: Default::default(),
            cpus: program.cpus,
            timer_slack: program.timer_slack,
            sync_latency: self.sync_latency,
            enosys: program.enosys.clone(),
            limits: program.limits,
        };
        self.with_container(machine, hardware)
    }
}
