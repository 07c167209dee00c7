//! A scenario's programs, and what follows from them for each machine.

mod images;
mod names;
mod topology;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use regex_lite::Regex;
use shaketable_containers::image::Image;
use shaketable_guest::container::Layer;
use shaketable_guest::{Command, DATA, FileSystem, Limits, OUTPUT, STOP_FAULTS, Tracking};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::id::{ClientId, NodeId};
use shaketable_sim::node::Milestone;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::{ClockPlan, Plan};
use shaketable_sim::protocol::Duty;
use shaketable_sim::rng::Delay;
use shaketable_sim::time::Span;

use super::checking::model::ModelCheck;
use super::container::Container;
use super::discovery::Discovery;
use super::early_exits::ControlRuns;
use super::history::{self, RecordedHistory};
use super::inputs::Tracker;
use super::io::Action;
use super::maelstrom::options::Options;
use super::observer;
use super::paths::Paths;
use super::properties::{LogProperties, LogProperty};
use super::redaction::Redaction;
use super::requests::Templates;
use super::service::{Process, Service};
use super::start_date::StartDate;
use super::template::expand;
use super::test_commands::Tests;
use crate::runtime::program::{FILE_SYSTEM, NO_UNPLANNED_EXIT, READY_AFTER_HEAL, SYNC_STARTUP};
use crate::runtime::search_keys::{Reseed, has_crash_sites, reseeds};

pub(super) use super::template::CommandLine;

pub(super) const READY: Milestone = Milestone { name: "ready", doc: "a node is ready to serve" };
pub(super) const RESPONSES: Milestone = Milestone { name: "client-responses", doc: "a client program has responded" };

/// The message kind of packets between ports without a name.
pub(super) const OTHER_PORT: &str = "other";

/// The placeholders that every template has.
pub(super) const PLACEHOLDERS: [&str; 4] = ["name", "ip", "index", "data"];

/// The placeholder for the user's `PATH`, unless a port or a list has this name.
pub(super) const HOST_PATH: &str = "path";

/// Clients have the addresses 10.0.1.1 and up.
pub(crate) const MAX_CLIENTS: usize = 250;

const DEFAULT_USER: u32 = 1000;

/// The last directory of `PATH` is [`shaketable_guest::HOST_COMMANDS`].
const DEFAULT_ENV: [(&str, &str); 4] = [
    ("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/.path"),
    ("HOME", DATA),
    ("LANG", "C.UTF-8"),
    ("TZ", "UTC"),
];

/// Returns a text that lives as long as the process, as the names in descriptors must.
pub(super) fn intern(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let interned = texts.get(text).copied().unwrap_or_else(|| String::leak(text.to_owned()));
    texts.insert(interned);
    interned
}

/// The validated content of `[program]`.
pub(super) struct Program {
    /// The version of the execution model, which selects defaults and checks.
    pub(super) model: u64,
    /// `None` if the programs use sockets.
    pub(super) maelstrom: Option<Options>,
    /// The first group has all nodes that the others leave.
    pub(super) groups: Vec<Group>,
    pub(super) client: Option<Software>,
    /// The templates that replace a client program. `client` then has no command.
    pub(super) operations: Option<Arc<Templates>>,
    pub(super) tests: Option<Tests>,
    pub(super) catalog: super::properties::Catalog,
    pub(super) discovery: Discovery,
    pub(super) control_runs: ControlRuns,
    /// The check of the history that the tests record.
    pub(super) history: Option<ModelCheck>,
    /// Whether the start-up precedes time 0.
    pub(super) starts_ready: bool,
    pub(super) start_timeout: Span,
    /// The `init` commands in order, each with its group.
    pub(super) inits: Vec<(Option<&'static str>, CommandLine)>,
    /// The operator commands.
    pub(super) commands: Vec<(&'static str, CommandLine)>,
    pub(super) ports: Vec<(&'static str, u16)>,
    pub(super) lists: Vec<List>,
    pub(super) paths: Paths,
    pub(super) inputs: Tracker,
    pub(super) redaction: OnceLock<Redaction>,
    pub(super) mounts: Vec<(PathBuf, PathBuf)>,
    pub(super) relies_on_clock: bool,
    /// Whether the scenario passes the address of a node to a program.
    pub(super) mentions_address: bool,
    /// The large bind mounts, each with its copy in the cache.
    pub(super) layers: Vec<(Layer, Image)>,
    pub(super) start_date: StartDate,
    pub(super) cpus: u32,
    pub(super) timer_slack: Span,
    pub(super) enosys: Vec<String>,
    pub(super) limits: Limits,
}

pub(super) struct Group {
    pub(super) name: &'static str,
    pub(super) nodes: usize,
    pub(super) duty: Duty,
    pub(super) software: Software,
}

/// What runs on a machine. The texts are templates.
#[derive(Clone, Default)]
pub(super) struct Software {
    pub(super) command: CommandLine,
    pub(super) setup: Option<CommandLine>,
    pub(super) upgrade: Option<CommandLine>,
    pub(super) env: Vec<(&'static str, String)>,
    pub(super) files: Vec<(&'static str, String)>,
    pub(super) patterns: Vec<(&'static str, Regex)>,
    pub(super) user: Option<u32>,
    pub(super) writable: Vec<String>,
    pub(super) container: Container,
    pub(super) process: Process,
    pub(super) service: Service,
    pub(super) log_properties: LogProperties,
}

impl Software {
    pub(super) fn has_pattern(&self, name: &str) -> bool {
        self.patterns.iter().any(|(known, _)| *known == name)
    }
}

pub(super) struct List {
    pub(super) name: &'static str,
    pub(super) each: String,
    pub(super) join: String,
    pub(super) group: Option<String>,
}

/// The programs in one run. Machines are numbered as nodes: those of clients follow the cluster's.
#[derive(Clone)]
pub(super) struct Config {
    pub(super) program: Arc<Program>,
    pub(super) nodes: usize,
    pub(super) clients: usize,
    pub(super) workload: &'static str,
    pub(super) client_timeout: Span,
    pub(super) client_give_up: Span,
    pub(super) seeds_per_startup: u64,
    pub(super) test_template: Option<&'static str>,
    /// In a control run, the service whose exit is in question.
    pub(super) suspect: Option<NodeId>,
    pub(super) checks_restart_loops: bool,
    pub(super) syncs_startup: bool,
    pub(super) reseeds: Rc<[Reseed]>,
    pub(super) tracking: Tracking,
    /// Whether nodes run their `upgrade` command.
    pub(super) upgraded: bool,
    pub(super) history: Rc<RefCell<RecordedHistory>>,
    pub(super) budget: Budget,
    pub(super) clock: ClockPlan,
    pub(super) network_delay: Delay,
    /// The delay before a program that has exited restarts, unless an exit is a violation.
    pub(super) restart: Option<(Span, Span)>,
    disabled_properties: Arc<[String]>,
    sync_latency: Delay,
    file_system: FileSystem,
    writeback: Span,
    corrupts_by_file: bool,
}

impl Program {
    /// Returns the number of consecutive seeds that share a start-up; 1 if there is none.
    pub(super) fn seeds_per_startup(&self, args: &Args) -> u64 {
        const DEFAULT: u64 = 32;
        match args.get("seeds-per-startup") {
            Some(&Value::Count(seeds)) => seeds,
            _ if self.starts_ready => DEFAULT,
            _ => 1,
        }
    }

    /// Returns whether restart loops, early exits and crashes of child processes are violations.
    pub(super) fn checks_life_cycle(&self) -> bool {
        self.model >= 3
    }

    /// Returns whether the machines have the parts of Antithesis's interface that version 2 lacks.
    pub(super) fn supports_harness(&self) -> bool {
        self.model >= 3 && self.maelstrom.is_none()
    }

    /// Returns the log properties of all groups.
    pub(super) fn log_properties(&self) -> impl Iterator<Item = &LogProperty> {
        self.groups.iter().flat_map(|group| &group.software.log_properties.0)
    }

    pub(super) fn group_of(&self, node: usize, nodes: usize) -> &Group {
        let mut end = nodes;
        let later = self.groups[1..].iter().rev().find(|group| {
            end = end.saturating_sub(group.nodes);
            node >= end
        });
        later.unwrap_or(&self.groups[0])
    }

    /// Returns the name of a machine in reports.
    pub(super) fn name(&self, machine: usize, nodes: usize) -> String {
        match self.instance(machine, nodes) {
            Some((group, _)) if group.nodes == 1 => group.name.to_owned(),
            Some((group, number)) => format!("{}-{number}", group.name),
            None => name(machine, nodes),
        }
    }

    /// Returns whether the programs call this machine `n0`.
    pub(super) fn is_n0(&self, machine: usize, nodes: usize) -> bool {
        machine + 1 == nodes && self.maelstrom.is_some_and(|options| options.has_n0)
    }

    /// Returns the value of a placeholder on a machine. Lists do not nest.
    pub(super) fn placeholder(&self, word: &str, machine: usize, nodes: usize, in_list: bool) -> Option<String> {
        match word {
            "name" if self.is_n0(machine, nodes) => return Some("n0".to_owned()),
            "name" => return Some(self.name(machine, nodes)),
            "ip" => return Some(self.address(machine, nodes).to_string()),
            "index" => {
                let in_service = self.instance(machine, nodes).map(|(_, number)| number);
                return Some(in_service.unwrap_or(machine.checked_sub(nodes).unwrap_or(machine) + 1).to_string());
            }
            "data" => return Some(DATA.to_owned()),
            _ => {}
        }
        if let Some((_, port)) = self.ports.iter().find(|(name, _)| *name == word) {
            return Some(port.to_string());
        }
        let Some(list) = self.lists.iter().find(|list| list.name == word && !in_list) else {
            return (word == HOST_PATH).then(|| self.paths.search.clone());
        };
        let members =
            (0..nodes).filter(|&node| list.group.as_ref().is_none_or(|name| name == self.group_of(node, nodes).name));
        let items = members
            .map(|node| expand(&list.each, &|word| self.placeholder(word, node, nodes, true)).unwrap_or_default());
        Some(items.collect::<Vec<_>>().join(&list.join))
    }
}

fn name(machine: usize, nodes: usize) -> String {
    machine
        .checked_sub(nodes)
        .map_or_else(|| NodeId::at(machine).to_string(), |client| ClientId::at(client).to_string())
}

impl Config {
    pub(super) fn new(program: &Arc<Program>, args: &Args, plan: &Plan) -> Config {
        Config {
            program: Arc::clone(program),
            nodes: plan.nodes,
            // The slots of test commands share one machine.
            clients: if program.tests.is_some() { 1 } else { plan.clients.count },
            test_template: super::test_commands::stated_template(args),
            suspect: super::early_exits::suspect(args),
            checks_restart_loops: program.checks_life_cycle()
                && plan.heal.is_some()
                && plan.check.enables(READY_AFTER_HEAL.0),
            syncs_startup: match args.get(SYNC_STARTUP) {
                Some(&Value::Flag(stated)) => stated,
                _ => {
                    program.model >= 3
                        && (program.has_services() || program.tests.as_ref().is_some_and(Tests::has_image_templates))
                }
            },
            reseeds: reseeds(args).into(),
            // Breakpoints are expensive, so only the runs with the most detail have them.
            tracking: Tracking { sites: has_crash_sites(args), functions: has_crash_sites(args) && plan.states },
            workload: plan.clients.workload,
            client_timeout: plan.clients.timeout,
            client_give_up: plan.clients.give_up,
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
    pub(super) fn violation<'a>(&self, action: &'a Action) -> Option<&'a str> {
        let Action::Property(event) = action else { return None };
        event.violation().filter(|_| self.disabled_properties.iter().all(|name| name != event.name()))
    }

    pub(super) fn is_client(&self, machine: NodeId) -> bool {
        machine.index() >= self.nodes
    }

    pub(super) fn name(&self, machine: NodeId) -> String {
        self.program.name(machine.index(), self.nodes)
    }

    pub(super) fn machine_at(&self, address: Ipv4Addr) -> NodeId {
        NodeId::at(self.program.machine_at(address, self.nodes))
    }

    pub(super) fn software(&self, machine: NodeId) -> &Software {
        match &self.program.client {
            Some(client) if self.is_client(machine) => client,
            _ => &self.program.group_of(machine.index(), self.nodes).software,
        }
    }

    pub(super) fn expand(&self, template: &str, machine: NodeId) -> String {
        let value = |word: &str| self.program.placeholder(word, machine.index(), self.nodes, false);
        expand(template, &value).expect("the loader has checked the placeholders")
    }

    pub(super) fn command(&self, line: &CommandLine, machine: NodeId) -> Command {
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
            args: shlex::Shlex::new(&self.expand(&line.template, machine)).skip(1).collect(),
            env: env.map(|(name, value)| format!("{name}={}", self.expand(value, machine))).collect(),
        }
    }

    pub(super) fn hardware(&self, machine: NodeId) -> shaketable_guest::Config {
        let (program, nodes, me) = (&self.program, self.nodes, machine.index());
        let hosts = self.dns_records(me);
        let mut observe = observer::wanted();
        observe.files |= program.inputs.is_started();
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
            joins_mappings: program.model >= 3,
            overcommits: program.model >= 3,
            has_io_uring: program.model >= 3,
            observe,
            mounts: program.mounts.clone(),
            working_directory: program.paths.working_directory(),
            user: self.software(machine).user.unwrap_or(DEFAULT_USER),
            writable: self.software(machine).writable.clone(),
            commands: program.paths.commands.clone(),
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
