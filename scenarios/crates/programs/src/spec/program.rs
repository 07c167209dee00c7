//! A scenario's programs, and the placeholders of their templates.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use regex_lite::Regex;
use shaketable_containers::image::Image;
use shaketable_core::output::own_files;
use shaketable_guest::container::{Layer, PathFilter};
use shaketable_guest::{DATA, Limits};
use shaketable_sim::base::id::{ClientId, NodeId};
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Value};

use super::container::Container;
use super::discovery::Discovery;
use super::maelstrom::Options;
use super::model_check::ModelCheck;
use super::operations::Templates;
use super::paths::Paths;
use super::properties::{LogProperties, LogProperty};
use super::redaction::Redaction;
use super::service::{Process, Service};
use super::start_date::StartDate;
use super::template::{CommandLine, expand};
use super::test_commands::{TestCommand, Tests};

pub(crate) const READY: Milestone = Milestone { name: "ready", doc: "a node is ready to serve" };
pub(crate) const RESPONSES: Milestone = Milestone { name: "client-responses", doc: "a client program has responded" };

/// The message kind of packets between ports without a name.
pub(crate) const OTHER_PORT: &str = "other";

/// The placeholders that every template has.
pub(crate) const PLACEHOLDERS: [&str; 4] = ["name", "ip", "index", "data"];

/// Clients have the addresses 10.0.1.1 and up.
pub(crate) const MAX_CLIENTS: usize = 250;

/// Returns a text that lives as long as the process, as the names in descriptors must.
pub(crate) fn intern(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let interned = texts.get(text).copied().unwrap_or_else(|| String::leak(text.to_owned()));
    texts.insert(interned);
    interned
}

/// The validated content of `[program]`.
pub(crate) struct Program {
    /// The scenario, as commands name it.
    pub(crate) file: PathBuf,
    /// Masks the user's variables in the output of its programs.
    pub(crate) redaction: Redaction,
    /// `None` if the programs use sockets.
    pub(crate) maelstrom: Option<Options>,
    /// The first group has all nodes that the others leave.
    pub(crate) groups: Vec<Group>,
    pub(crate) client: Option<Software>,
    /// The templates that replace a client program. `client` then has no command.
    pub(crate) operations: Option<Arc<Templates>>,
    /// The test commands that replace the clients.
    pub(crate) tests: Option<Tests>,
    /// The command `after` of a scenario with clients.
    pub(crate) after_clients: Option<Tests>,
    /// Whether the nodes form one consensus group, if the scenario says.
    pub(crate) is_consensus: Option<bool>,
    pub(crate) membership: Option<MembershipCommands>,
    pub(crate) catalog: crate::spec::properties::Catalog,
    pub(crate) discovery: Discovery,
    /// The check of the history that the tests record.
    pub(crate) history: Option<ModelCheck>,
    /// Whether the start-up precedes time 0.
    pub(crate) starts_ready: bool,
    pub(crate) start_timeout: Span,
    /// The `init` commands in order, each with its group.
    pub(crate) inits: Vec<(Option<&'static str>, CommandLine)>,
    /// The operator commands.
    pub(crate) commands: Vec<(&'static str, CommandLine)>,
    pub(crate) ports: Vec<(&'static str, u16)>,
    pub(crate) lists: Vec<List>,
    pub(crate) paths: Paths,
    pub(crate) mounts: Vec<(PathBuf, PathBuf)>,
    pub(crate) relies_on_clock: bool,
    /// Whether the scenario passes the address of a node to a program.
    pub(crate) mentions_address: bool,
    pub(crate) address_plan: super::subnets::AddressPlan,
    /// The large bind mounts, each with its copy in the cache.
    pub(crate) layers: Vec<(Layer, Image)>,
    pub(crate) start_date: StartDate,
    pub(crate) cpus: u32,
    pub(crate) timer_slack: Span,
    pub(crate) enosys: Vec<String>,
    pub(crate) limits: Limits,
}

/// The validated content of `[program.membership]`.
pub(crate) struct MembershipCommands {
    pub(crate) add: CommandLine,
    pub(crate) remove: CommandLine,
    pub(crate) join: Option<CommandLine>,
}

pub(crate) struct Group {
    pub(crate) name: &'static str,
    pub(crate) nodes: usize,
    pub(crate) duty: Duty,
    pub(crate) software: Software,
}

/// What runs on a machine. The texts are templates.
#[derive(Clone, Default)]
pub(crate) struct Software {
    pub(crate) command: CommandLine,
    pub(crate) setup: Option<CommandLine>,
    pub(crate) upgrade: Option<CommandLine>,
    pub(crate) env: Vec<(&'static str, String)>,
    pub(crate) files: Vec<(&'static str, String)>,
    pub(crate) patterns: Vec<(&'static str, Regex)>,
    pub(crate) user: Option<u32>,
    pub(crate) writable: Vec<String>,
    pub(crate) container: Container,
    pub(crate) process: Process,
    pub(crate) service: Service,
    pub(crate) log_properties: LogProperties,
}

impl Software {
    pub(crate) fn has_pattern(&self, name: &str) -> bool {
        self.patterns.iter().any(|(known, _)| *known == name)
    }
}

pub(crate) struct List {
    pub(crate) name: &'static str,
    pub(crate) each: String,
    pub(crate) join: String,
    pub(crate) group: Option<String>,
}

impl Program {
    /// Returns the number of consecutive seeds that share a start-up; 1 if there is none.
    pub(crate) fn seeds_per_startup(&self, args: &Args) -> u64 {
        const DEFAULT: u64 = 32;
        match args.get("seeds-per-startup") {
            Some(&Value::Count(seeds)) => seeds,
            _ if self.starts_ready => DEFAULT,
            _ => 1,
        }
    }

    /// Returns whether the machines have all of Antithesis's interface.
    pub(crate) fn supports_harness(&self) -> bool {
        self.maelstrom.is_none()
    }

    pub(crate) fn suite(&self) -> Option<&TestCommand> {
        self.tests.as_ref()?.suite()
    }

    /// Selects Shaketable's own output, which programs must not find among their files.
    pub(crate) fn own_files(&self) -> PathFilter {
        PathFilter(Some(own_files::is_own))
    }

    /// Returns whether the copies of a container's bind mounts omit a file.
    pub(crate) fn hides(&self, container: &Container, file: &Path) -> bool {
        container.hidden.iter().any(|path| file.ends_with(path)) || self.own_files().matches(file)
    }

    /// Returns the log properties of all groups.
    pub(crate) fn log_properties(&self) -> impl Iterator<Item = &LogProperty> {
        self.groups.iter().flat_map(|group| &group.software.log_properties.0)
    }

    pub(crate) fn group_of(&self, node: usize, nodes: usize) -> &Group {
        let mut end = nodes;
        let later = self.groups[1..].iter().rev().find(|group| {
            end = end.saturating_sub(group.nodes);
            node >= end
        });
        later.unwrap_or(&self.groups[0])
    }

    pub(crate) fn software(&self, machine: usize, nodes: usize) -> &Software {
        match &self.client {
            Some(client) if machine >= nodes => client,
            _ => &self.group_of(machine, nodes).software,
        }
    }

    /// Returns the name of a machine in reports.
    pub(crate) fn name(&self, machine: usize, nodes: usize) -> String {
        match self.instance(machine, nodes) {
            Some((group, _)) if group.nodes == 1 => group.name.to_owned(),
            Some((group, number)) => format!("{}-{number}", group.name),
            None => name(machine, nodes),
        }
    }

    /// Returns whether the programs call this machine `n0`.
    pub(crate) fn is_n0(&self, machine: usize, nodes: usize) -> bool {
        machine + 1 == nodes && self.maelstrom.is_some_and(|options| options.has_n0)
    }

    /// Returns the value of a placeholder on a machine. Lists do not nest.
    pub(crate) fn placeholder(&self, word: &str, machine: usize, nodes: usize, in_list: bool) -> Option<String> {
        match word {
            "name" if self.is_n0(machine, nodes) => return Some("n0".to_owned()),
            "name" => return Some(self.name(machine, nodes)),
            "ip" => return Some(self.address(machine, nodes).to_string()),
            "index" => {
                // The members of a cluster need different numbers, even if each has its own group.
                let instance = self.instance(machine, nodes);
                let in_service =
                    instance.filter(|(group, _)| group.software.service.rules.is_service).map(|(_, number)| number);
                return Some(in_service.unwrap_or(machine.checked_sub(nodes).unwrap_or(machine) + 1).to_string());
            }
            "data" => return Some(DATA.to_owned()),
            _ => {}
        }
        if let Some((_, port)) = self.ports.iter().find(|(name, _)| *name == word) {
            return Some(port.to_string());
        }
        let Some(list) = self.lists.iter().find(|list| list.name == word && !in_list) else {
            return self.paths.placeholder(word);
        };
        self.list(list.name, nodes, &|_| true)
    }

    /// Returns the value of the list with this name, for the nodes that it `includes`.
    pub(crate) fn list(&self, name: &str, nodes: usize, includes: &dyn Fn(usize) -> bool) -> Option<String> {
        let list = self.lists.iter().find(|list| list.name == name)?;
        let is_in_group = |node| list.group.as_ref().is_none_or(|name| name == self.group_of(node, nodes).name);
        let members = (0..nodes).filter(|&node| includes(node) && is_in_group(node));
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
