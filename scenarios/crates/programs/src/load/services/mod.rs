//! Reads the keys of services.

mod ipam;
mod network;

use std::net::Ipv4Addr;

use shaketable_containers::compose::PortMapping;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::node::groups::FAULT_CLASSES;
use shaketable_sim::param::{Args, ParamError, Raw, Value, suggest};

use super::properties::items;
use super::{Reader, entries, text};
use crate::keys::{CONTAINER, READY_AFTER_HEAL};
use crate::spec::program::{READY, Software};
use crate::spec::service::{Condition, HealthCheck, NetworkMode, Restart, Service};
use crate::spec::template::CommandLine;
use crate::spec::text::printable;

/// A cluster has at most this many nodes.
const MAX_GROUPS: usize = 100;
const MAX_HOSTNAMES: usize = 32;

/// Linux limits a machine's name to 64 bytes, and DNS a label to 63.
const MAX_LABEL: usize = 63;
const MAX_HOSTNAME: usize = 253;

const KEYS: [&str; 8] =
    [CONTAINER, "hostnames", "address", "ipv6-address", "depends-on", "healthcheck", "restart", "post-start"];

fn expected(what: &str, found: &str, place: &Raw) -> ParamError {
    place.error(format!("expected {what}, found `{}`", printable(found)))
}

fn texts(list: Option<&Raw>) -> impl Iterator<Item = (&str, &Raw)> {
    items(list).iter().filter_map(|item| Some((text(Some(item))?, item)))
}

fn is_hostname(name: &str, longest: usize) -> bool {
    let is_label = |label: &str| {
        (1..=MAX_LABEL).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    name.len() <= longest && name.split('.').all(is_label)
}

impl Reader {
    /// Reads the services of `[program]`. The groups must have been read.
    pub(super) fn services(&mut self, args: &Args, raw: &Raw, root: &Raw) {
        let groups = entries(args, raw, "groups");
        if let Some((.., place)) = groups.get(MAX_GROUPS) {
            return self.errors.push(place.error(format!("a scenario has at most {MAX_GROUPS} groups")));
        }
        for (index, &(_, value, place)) in (1..).zip(&groups) {
            if let Value::Table(table) = value {
                let name = self.program.groups[index].name;
                let condition =
                    |(.., other): &(_, _, &'_ Raw)| text(other.get("depends-on")?.get(name)).map(str::to_owned);
                let conditions: Vec<String> = groups.iter().filter_map(condition).collect();
                let is_awaited = |wanted: &str| conditions.iter().any(|condition| condition == wanted);
                self.program.groups[index].software.service = Service {
                    delays_others: is_awaited("healthy") || is_awaited("healthy-or-failed"),
                    may_fail: is_awaited("completed-or-failed") && !is_awaited("completed"),
                    ..self.service(index, table, place, is_awaited("healthy"))
                };
            }
        }
        for (index, &(.., place)) in (1..).zip(&groups) {
            self.check_names(index, place);
            self.networking(index, place);
            for dependency in place.get("depends-on").map_or(&[][..], Raw::entries) {
                self.depend(index, &dependency.key, &dependency.value);
            }
        }
        for (index, &(.., place)) in (1..).zip(&groups) {
            self.check_namespace(index, place);
        }
        self.plan_addresses(raw);
        // A saved case may come from a search, whose faults skip exempt nodes when they are due.
        for fault in items(root.get("fault")).iter().flat_map(Raw::entries).filter(|_| root.get("recorded").is_none()) {
            for (target, place) in ["node", "from", "to", "side"].iter().flat_map(|key| texts(fault.value.get(key))) {
                self.check_target(&fault.key, target, place);
            }
        }
    }

    fn service(&mut self, index: usize, args: &Args, raw: &Raw, gates_others: bool) -> Service {
        let (software, mut service) = (self.program.groups[index].software.clone(), Service::default());
        service.rules.is_service = args.choice("role") == "service";
        if self.program.maelstrom.is_some() {
            let keys = KEYS.into_iter().chain(service.rules.is_service.then_some("role"));
            self.errors.extend(
                keys.filter_map(|key| raw.get(key)).map(|place| place.error("this does not apply to Maelstrom nodes")),
            );
        }
        service.hostnames = self.hostnames(raw.get("hostnames"));
        service.address = raw.get("address").and_then(|address| self.address(index, address));
        service.ipv6_address = raw.get("ipv6-address").and_then(|address| self.ipv6_address(index, address));
        service.gates_others = gates_others;
        let is_container = service.rules.is_service || args.get(CONTAINER) == Some(&Value::Flag(true));
        service.is_container = is_container;
        if is_container && args.get(CONTAINER) == Some(&Value::Flag(false)) {
            self.errors.extend(raw.get(CONTAINER).map(|place| place.error("a service is always a container")));
        }
        // Docker marks such a container as unhealthy, and runs it.
        service.lacks_health_command = is_container && !gates_others && self.lacks_health_command(&software, raw);
        if !service.lacks_health_command && (is_container || raw.get("healthcheck").is_some()) {
            service.health_check = self.health_check(&software, args, raw.get("healthcheck"));
        }
        service.rules.checked_after_heal =
            (is_container || service.health_check.is_some()).then_some(READY_AFTER_HEAL.0);
        service.restarts_after_outage = is_container && args.get("restart-after-outage") == Some(&Value::Flag(true));
        self.publish(&mut service, raw.get("publish"));
        let keys = [("publish", is_container), ("restart-after-outage", service.rules.is_service)];
        for (key, _) in keys.into_iter().filter(|(_, applies)| !applies) {
            self.errors.extend(raw.get(key).map(|place| place.error(format!("`{key}` needs `role = \"service\"`"))));
        }
        self.restart_policy(&mut service, args, raw);
        service.post_start =
            items(raw.get("post-start")).iter().map(|command| self.command_in(&software, command)).collect();
        service.rules.exempt.fill(raw.get("faults").is_some());
        let classes = FAULT_CLASSES.map(|(class, _)| class);
        for (name, place) in texts(raw.get("faults")) {
            match classes.iter().position(|class| *class == name) {
                Some(class) => service.rules.exempt[class] = false,
                None => self.errors.push(
                    place.error(format!("unknown fault class `{}`", printable(name))).help(suggest(name, classes)),
                ),
            }
        }
        service
    }

    fn hostnames(&mut self, list: Option<&Raw>) -> Vec<String> {
        if let Some(place) = items(list).get(MAX_HOSTNAMES) {
            self.errors.push(place.error(format!("a group has at most {MAX_HOSTNAMES} host names")));
        }
        let mut names = Vec::new();
        for (name, place) in texts(list).take(MAX_HOSTNAMES) {
            self.check_hostname(name, if names.is_empty() { MAX_LABEL } else { MAX_HOSTNAME }, place);
            names.push(name.to_owned());
        }
        names
    }

    fn check_hostname(&mut self, name: &str, longest: usize, place: &Raw) {
        if !is_hostname(name, longest) {
            let help = format!("write at most {longest} letters, digits, `-`, `_` and `.`");
            self.errors.push(place.error(format!("`{}` is not a valid host name", printable(name))).help(help));
        }
    }

    fn address(&mut self, group: usize, raw: &Raw) -> Option<Ipv4Addr> {
        let is_usable =
            |address: &Ipv4Addr| !matches!(address.octets(), [0 | 127 | 224.., ..] | [_, _, 0, 0] | [_, _, 255, 255]);
        let message = match text(Some(raw))?.parse().ok().filter(is_usable) {
            None => "expected the IPv4 address of a host, such as `10.20.20.5`",
            Some(_) if self.program.groups[group].nodes > 1 => "a group with a fixed address must have one node",
            Some(address) if self.program.node_fixed_at(address).is_some() => "another group has this address",
            address => return address,
        };
        self.errors.push(raw.error(message));
        None
    }

    /// Reads the published ports. Those of a range are not probed.
    fn publish(&mut self, service: &mut Service, list: Option<&Raw>) {
        for (mapping, place) in texts(list) {
            let Some(mapping) = PortMapping::parse(mapping) else {
                let error = place.error("expected a port from 1 to 65535");
                self.errors.push(error.help("write `PORT`, or `LOCAL:PORT` for another port of `localhost`"));
                continue;
            };
            if mapping.further == 0 && !service.published.contains(&mapping.target) {
                service.published.push(mapping.target);
            }
            if mapping.local > 0 {
                service.local_ports.push(mapping);
            }
        }
    }

    /// Returns whether the executable of a group's health check is missing from its image.
    fn lacks_health_command(&mut self, software: &Software, group: &Raw) -> bool {
        let Some(image) = &software.container.image else { return false };
        let words = match text(group.get("healthcheck").and_then(|check| check.get("command"))) {
            Some(line) => shlex::split(line),
            None => image.config.healthcheck.as_ref().and_then(|check| check.command()),
        };
        words.iter().flatten().next().is_some_and(|name| self.executable(software, name).is_err())
    }

    /// Reads a health check. Each key defaults to the image's value, and then to Docker's.
    fn health_check(&mut self, software: &Software, group: &Args, raw: Option<&Raw>) -> Option<HealthCheck> {
        let image = software.container.image.as_ref().and_then(|image| image.config.healthcheck.as_ref());
        let command = match (raw.and_then(|table| table.get("command")), image.and_then(|check| check.command())) {
            (Some(command), _) if text(Some(command)) == Some("") => return None,
            (Some(command), _) => self.command_in(software, command),
            (None, Some(words)) => CommandLine::literal(&words),
            (None, None) => {
                self.errors.extend(raw.map(|table| table.error("the health check has no `command`")));
                return None;
            }
        };
        let number = |key: &str, of_image: Option<u64>, default: u64| {
            let written = match raw.and_then(|_| group.table("healthcheck").get(key)) {
                Some(Value::Span(span)) => Some(span.as_nanos()),
                Some(&Value::Count(count)) => Some(count),
                _ => None,
            };
            written.into_iter().chain(of_image).find(|&number| number > 0).unwrap_or(default)
        };
        let span = |key, of_image, seconds| Span::nanos(number(key, of_image, Span::secs(seconds).as_nanos()));
        let check = HealthCheck {
            command,
            interval: span("interval", image.map(|check| check.interval), 30),
            timeout: span("timeout", image.map(|check| check.timeout), 30),
            retries: number("retries", image.map(|check| check.retries), 3),
            start_period: span("start-period", image.map(|check| check.start_period), 0),
            start_interval: span("start-interval", image.map(|check| check.start_interval), 5),
        };
        if check.interval.min(check.start_interval).min(check.timeout) < Span::millis(1) {
            self.errors.extend(raw.map(|table| table.error("the intervals and the timeout must be at least 1ms")));
        }
        Some(check)
    }

    fn restart_policy(&mut self, service: &mut Service, args: &Args, raw: &Raw) {
        service.restart = match text(raw.get("restart")) {
            Some("on-failure") => Restart::OnFailure,
            Some("always") => Restart::Always,
            _ => Restart::No,
        };
        service.max_restarts = raw.get("max-restarts").map(|_| args.count("max-restarts"));
        service.restart_delay = raw.get("restart-delay").map(|_| args.span("restart-delay"));
        service.restart_window = raw.get("restart-window").map(|_| args.span("restart-window"));
        if let Some(place) = raw.get("max-restarts").filter(|_| service.restart == Restart::No) {
            self.errors.push(place.error("`max-restarts` requires `restart = \"on-failure\"` or `\"always\"`"));
        }
    }

    /// Returns the index of the group that has this name, or a node with it.
    pub(super) fn group_named(&self, name: &str) -> Option<usize> {
        let groups = &self.program.groups;
        let numbered = name.rsplit_once('-').and_then(|(group, number)| Some((group, number.parse::<usize>().ok()?)));
        (0..groups.len())
            .filter(|&index| groups[index].nodes > 0)
            .find(|&index| {
                let group = &groups[index];
                let has_numbers = group.software.service.is_container && group.nodes > 1;
                numbered.is_some_and(|(base, number)| {
                    has_numbers && base == group.name && (1..=group.nodes).contains(&number)
                }) || name.parse().is_ok_and(|node: NodeId| self.program.members(index).contains(&node.index()))
            })
            .or_else(|| groups.iter().position(|group| group.nodes > 0 && group.name == name))
    }

    /// Reports the names of a group that also mean other nodes.
    fn check_names(&mut self, index: usize, raw: &Raw) {
        let is_container = |group: usize| self.program.groups[group].software.service.is_container;
        let name = self.program.groups[index].name;
        let aliases = texts(raw.get("hostnames")).filter(|(alias, _)| alias.parse::<NodeId>().is_ok());
        let aliases = aliases.filter(|(alias, _)| self.group_named(alias).is_some_and(|other| !is_container(other)));
        let taken =
            aliases.chain([(name, raw)]).find(|(name, _)| self.group_named(name).is_some_and(|other| other != index));
        if let Some((name, place)) = taken.filter(|_| self.errors.is_empty()) {
            self.errors.push(place.error(format!("the name `{name}` already refers to other nodes")));
        } else if is_container(index) && self.program.groups[index].nodes > 0 && self.errors.is_empty() {
            let nodes = self.program.members(index).end;
            self.check_hostname(&self.program.name(nodes - 1, nodes), MAX_LABEL, raw);
        }
    }

    /// Adds a dependency, unless it can never be satisfied.
    fn depend(&mut self, index: usize, name: &str, raw: &Raw) {
        let groups = &self.program.groups;
        let Some(other) = groups.iter().position(|group| group.nodes > 0 && group.name == name) else {
            let known = groups.iter().filter(|group| group.nodes > 0).map(|group| group.name);
            return self
                .errors
                .push(raw.error(format!("unknown group `{}`", printable(name))).help(suggest(name, known)));
        };
        let condition = match text(Some(raw)) {
            Some("healthy") => Condition::Healthy,
            Some("healthy-or-failed") => Condition::HealthyOrFailed,
            Some("completed" | "completed-or-failed") => Condition::Completed,
            _ => Condition::Started,
        };
        let software @ Software { service, .. } = &groups[other].software;
        let error = if let Some(path) = self.dependency_path(other, index, &mut Vec::new()) {
            raw.error(format!("the dependencies form a cycle: {} → {path}", groups[index].name))
        } else if condition == Condition::Healthy && service.health_check.is_none() && !software.has_pattern(READY.name)
        {
            raw.error(format!("`{name}` has no health check")).help("give it a `healthcheck` or a log pattern `ready`")
        } else if condition == Condition::Completed && (!service.rules.is_service || service.restart == Restart::Always)
        {
            raw.error(format!("`{name}` never completes"))
                .help("a job needs the role `service`, and no `restart = \"always\"`")
        } else {
            self.program.groups[other].software.service.rules.is_setup_job |= condition == Condition::Completed;
            return self.program.groups[index].software.service.depends_on.push((other, condition));
        };
        self.errors.push(error);
    }

    fn dependency_path(&self, from: usize, to: usize, visited: &mut Vec<usize>) -> Option<String> {
        let group = &self.program.groups[from];
        if from == to || visited.contains(&from) {
            return (from == to).then(|| group.name.to_owned());
        }
        visited.push(from);
        let rest =
            group.software.service.depends_on.iter().find_map(|&(next, _)| self.dependency_path(next, to, visited))?;
        Some(format!("{} → {rest}", group.name))
    }

    /// Reports a target that names nodes which this fault cannot affect.
    fn check_target(&mut self, fault: &str, target: &str, place: &Raw) {
        let name = match target.trim().split_once('(') {
            Some(("not", _)) => return,
            Some((_, selected)) => selected.trim_end_matches(')'),
            None => target.trim(),
        };
        let Some(group) = self.group_named(name).map(|index| &self.program.groups[index]) else { return };
        let (name, rules) = (group.name, group.software.service.rules);
        if rules.exemption(fault) == Some("network") && group.software.service.network.mode != NetworkMode::Own {
            let error = place.error(format!("`{name}` has no network interface of its own for the fault `{fault}`"));
            self.errors.push(error.help("name the service whose network it shares"));
        } else if let Some(class) = rules.exemption(fault) {
            let help = format!("add \"{class}\" to `faults` in [program.groups.{name}]");
            self.errors.push(place.error(format!("`{name}` is exempt from the fault `{fault}`")).help(help));
        } else if rules.is_setup_job {
            self.errors.push(place.error(format!("`{name}` completes in the start-up, before any fault")));
        }
    }
}
