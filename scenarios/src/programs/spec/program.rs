//! A scenario's programs, and the placeholders of their templates.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use regex_lite::Regex;
use shaketable_containers::image::Image;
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
use crate::output::own_files;

pub(in crate::programs) const READY: Milestone = Milestone { name: "ready", doc: "a node is ready to serve" };
pub(in crate::programs) const RESPONSES: Milestone =
    Milestone { name: "client-responses", doc: "a client program has responded" };

/// The message kind of packets between ports without a name.
pub(in crate::programs) const OTHER_PORT: &str = "other";

/// The placeholders that every template has.
pub(in crate::programs) const PLACEHOLDERS: [&str; 4] = ["name", "ip", "index", "data"];

/// Clients have the addresses 10.0.1.1 and up.
pub(crate) const MAX_CLIENTS: usize = 250;

/// Returns a text that lives as long as the process, as the names in descriptors must.
pub(in crate::programs) fn intern(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let interned = texts.get(text).copied().unwrap_or_else(|| String::leak(text.to_owned()));
    texts.insert(interned);
    interned
}

/// The validated content of `[program]`.
pub(in crate::programs) struct Program {
    /// The scenario, as commands name it.
    pub(in crate::programs) file: PathBuf,
    /// Masks the user's variables in the output of its programs.
    pub(in crate::programs) redaction: Redaction,
    /// `None` if the programs use sockets.
    pub(in crate::programs) maelstrom: Option<Options>,
    /// The first group has all nodes that the others leave.
    pub(in crate::programs) groups: Vec<Group>,
    pub(in crate::programs) client: Option<Software>,
    /// The templates that replace a client program. `client` then has no command.
    pub(in crate::programs) operations: Option<Arc<Templates>>,
    /// The test commands that replace the clients.
    pub(in crate::programs) tests: Option<Tests>,
    /// The command `after` of a scenario with clients.
    pub(in crate::programs) after_clients: Option<Tests>,
    /// Whether the nodes form one consensus group, if the scenario says.
    pub(in crate::programs) is_consensus: Option<bool>,
    pub(in crate::programs) membership: Option<MembershipCommands>,
    pub(in crate::programs) catalog: crate::programs::spec::properties::Catalog,
    pub(in crate::programs) discovery: Discovery,
    /// The check of the history that the tests record.
    pub(in crate::programs) history: Option<ModelCheck>,
    /// Whether the start-up precedes time 0.
    pub(in crate::programs) starts_ready: bool,
    pub(in crate::programs) start_timeout: Span,
    /// The `init` commands in order, each with its group.
    pub(in crate::programs) inits: Vec<(Option<&'static str>, CommandLine)>,
    /// The operator commands.
    pub(in crate::programs) commands: Vec<(&'static str, CommandLine)>,
    pub(in crate::programs) ports: Vec<(&'static str, u16)>,
    pub(in crate::programs) lists: Vec<List>,
    pub(in crate::programs) paths: Paths,
    pub(in crate::programs) mounts: Vec<(PathBuf, PathBuf)>,
    pub(in crate::programs) relies_on_clock: bool,
    /// Whether the scenario passes the address of a node to a program.
    pub(in crate::programs) mentions_address: bool,
    pub(in crate::programs) address_plan: super::subnets::AddressPlan,
    /// The large bind mounts, each with its copy in the cache.
    pub(in crate::programs) layers: Vec<(Layer, Image)>,
    pub(in crate::programs) start_date: StartDate,
    pub(in crate::programs) cpus: u32,
    pub(in crate::programs) timer_slack: Span,
    pub(in crate::programs) enosys: Vec<String>,
    pub(in crate::programs) limits: Limits,
}

/// The validated content of `[program.membership]`.
pub(in crate::programs) struct MembershipCommands {
    pub(in crate::programs) add: CommandLine,
    pub(in crate::programs) remove: CommandLine,
    pub(in crate::programs) join: Option<CommandLine>,
}

pub(in crate::programs) struct Group {
    pub(in crate::programs) name: &'static str,
    pub(in crate::programs) nodes: usize,
    pub(in crate::programs) duty: Duty,
    pub(in crate::programs) software: Software,
}

/// What runs on a machine. The texts are templates.
#[derive(Clone, Default)]
pub(in crate::programs) struct Software {
    pub(in crate::programs) command: CommandLine,
    pub(in crate::programs) setup: Option<CommandLine>,
    pub(in crate::programs) upgrade: Option<CommandLine>,
    pub(in crate::programs) env: Vec<(&'static str, String)>,
    pub(in crate::programs) files: Vec<(&'static str, String)>,
    pub(in crate::programs) patterns: Vec<(&'static str, Regex)>,
    pub(in crate::programs) user: Option<u32>,
    pub(in crate::programs) writable: Vec<String>,
    pub(in crate::programs) container: Container,
    pub(in crate::programs) process: Process,
    pub(in crate::programs) service: Service,
    pub(in crate::programs) log_properties: LogProperties,
}

impl Software {
    pub(in crate::programs) fn has_pattern(&self, name: &str) -> bool {
        self.patterns.iter().any(|(known, _)| *known == name)
    }
}

pub(in crate::programs) struct List {
    pub(in crate::programs) name: &'static str,
    pub(in crate::programs) each: String,
    pub(in crate::programs) join: String,
    pub(in crate::programs) group: Option<String>,
}

impl Program {
    /// Returns the number of consecutive seeds that share a start-up; 1 if there is none.
    pub(in crate::programs) fn seeds_per_startup(&self, args: &Args) -> u64 {
        const DEFAULT: u64 = 32;
        match args.get("seeds-per-startup") {
            Some(&Value::Count(seeds)) => seeds,
            _ if self.starts_ready => DEFAULT,
            _ => 1,
        }
    }

    /// Returns whether the machines have all of Antithesis's interface.
    pub(in crate::programs) fn supports_harness(&self) -> bool {
        self.maelstrom.is_none()
    }

    pub(in crate::programs) fn suite(&self) -> Option<&TestCommand> {
        self.tests.as_ref()?.suite()
    }

    /// Selects Shaketable's own output, which programs must not find among their files.
    pub(in crate::programs) fn own_files(&self) -> PathFilter {
        PathFilter(Some(own_files::is_own))
    }

    /// Returns whether the copies of a container's bind mounts omit a file.
    pub(in crate::programs) fn hides(&self, container: &Container, file: &Path) -> bool {
        container.hidden.iter().any(|path| file.ends_with(path)) || self.own_files().matches(file)
    }

    /// Returns the log properties of all groups.
    pub(in crate::programs) fn log_properties(&self) -> impl Iterator<Item = &LogProperty> {
        self.groups.iter().flat_map(|group| &group.software.log_properties.0)
    }

    pub(in crate::programs) fn group_of(&self, node: usize, nodes: usize) -> &Group {
        let mut end = nodes;
        let later = self.groups[1..].iter().rev().find(|group| {
            end = end.saturating_sub(group.nodes);
            node >= end
        });
        later.unwrap_or(&self.groups[0])
    }

    pub(in crate::programs) fn software(&self, machine: usize, nodes: usize) -> &Software {
        match &self.client {
            Some(client) if machine >= nodes => client,
            _ => &self.group_of(machine, nodes).software,
        }
    }

    /// Returns the name of a machine in reports.
    pub(in crate::programs) fn name(&self, machine: usize, nodes: usize) -> String {
        match self.instance(machine, nodes) {
            Some((group, _)) if group.nodes == 1 => group.name.to_owned(),
            Some((group, number)) => format!("{}-{number}", group.name),
            None => name(machine, nodes),
        }
    }

    /// Returns whether the programs call this machine `n0`.
    pub(in crate::programs) fn is_n0(&self, machine: usize, nodes: usize) -> bool {
        machine + 1 == nodes && self.maelstrom.is_some_and(|options| options.has_n0)
    }

    /// Returns the value of a placeholder on a machine. Lists do not nest.
    pub(in crate::programs) fn placeholder(
        &self,
        word: &str,
        machine: usize,
        nodes: usize,
        in_list: bool,
    ) -> Option<String> {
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
    pub(in crate::programs) fn list(
        &self,
        name: &str,
        nodes: usize,
        includes: &dyn Fn(usize) -> bool,
    ) -> Option<String> {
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
