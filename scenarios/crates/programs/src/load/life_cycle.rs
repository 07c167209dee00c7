//! Reads the keys for starting and operating a cluster.

use std::path::{Component, Path};

use shaketable_guest::PRIVATE;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Raw, RawKind, Value};

use super::{Reader, entries, is_built_in_milestone, setting, text};
use crate::keys::{SYNC_STARTUP, is_list};
use crate::spec::program::{READY, Software};
use crate::spec::service::Service;
use crate::spec::template::CommandLine;

pub(super) const START_TIMEOUT: Span = Span::secs(120);

/// The default grows with the time that health checks allow, by this margin and up to this limit.
const START_MARGIN: Span = Span::secs(30);
const MAX_START_TIMEOUT: Span = Span::secs(3600);

/// Returns why a directory cannot be made writable.
fn unwritable(directory: &str) -> Option<&'static str> {
    let parts: Vec<Component<'_>> = Path::new(directory).components().collect();
    match parts[..] {
        _ if parts.contains(&Component::ParentDir) || directory.contains('\0') => {
            Some("write a plain path without `..`")
        }
        [Component::RootDir, Component::Normal(top), ..] if PRIVATE.iter().any(|own| top == *own) => {
            Some("/data, /tmp, /run and /dev/shm are writable already; /dev, /proc, /sys and /scenario cannot be")
        }
        [Component::RootDir, Component::Normal(_), ..] => None,
        _ => Some("write an absolute path below `/`, such as `/var/lib/app`"),
    }
}

impl Reader {
    /// Reads `user` and `writable` of `[program]` or of a group.
    pub(super) fn privileges(&mut self, software: &mut Software, args: &Args, raw: &Raw) {
        if let Some(&Value::Count(user)) = args.get("user") {
            software.user = Some(user as u32);
        }
        let Some(list) = setting(raw, "writable") else { return };
        let items = if let RawKind::List(items) = &list.kind { &items[..] } else { std::slice::from_ref(list) };
        for (place, directory) in items.iter().filter_map(|item| Some((item, text(Some(item))?))) {
            let overlaps =
                |other: &&String| Path::new(other).starts_with(directory) || Path::new(directory).starts_with(other);
            if let Some(help) = unwritable(directory) {
                self.errors.push(place.error(format!("`{directory}` cannot be a writable directory")).help(help));
            } else if let Some(other) = software.writable.iter().find(overlaps) {
                self.errors.push(place.error(format!("`{directory}` overlaps `{other}`")).help("keep the outer one"));
            } else {
                software.writable.push(directory.trim_end_matches('/').to_owned());
            }
        }
    }

    /// Reads the start-up and the operator commands. The groups must have been read.
    pub(super) fn life_cycle(&mut self, args: &Args, raw: &Raw) {
        let groups = entries(args, raw, "groups").into_iter().map(|(name, _, table)| (Some(name), table));
        let inits: Vec<_> = [(None, raw)]
            .into_iter()
            .chain(groups)
            .filter_map(|(group, table)| Some((group, setting(table, "init")?)))
            .collect();
        self.program.inits =
            inits.iter().map(|&(group, init)| (group, self.command_in(&self.software_of(group), init))).collect();
        let (start, init) = (setting(raw, "start"), inits.first().map(|&(_, init)| init));
        self.program.starts_ready =
            start.map_or(init.is_some() || self.needs_startup(), |_| args.choice("start") == "ready");
        if setting(raw, "start-timeout").is_some() {
            self.program.start_timeout = args.span("start-timeout");
        } else {
            self.program.start_timeout = (self.slowest_start() + START_MARGIN).clamp(START_TIMEOUT, MAX_START_TIMEOUT);
        }
        if let Some(place) = setting(raw, SYNC_STARTUP).filter(|_| !self.program.starts_ready) {
            self.errors.push(
                place.error("there is no start-up to sync").help("write `start = \"ready\"`, or remove this key"),
            );
        }
        if let Some(place) = setting(raw, "seeds-per-startup").filter(|_| !self.program.starts_ready) {
            self.errors.push(
                place.error("there is no start-up to share").help("write `start = \"ready\"`, or remove this key"),
            );
        }
        if let Some(place) = start.or(init) {
            self.check_start(place);
        }
        for (name, _, place) in entries(args, raw, "commands").into_iter().filter(|_| !is_list(raw, "commands")) {
            self.check_name(name, place, is_built_in_milestone(name) || name == READY.name || self.has_pattern(name));
            let command = self.operator_command(place);
            self.program.commands.push((name, command));
        }
    }

    /// Returns the longest time that a chain of dependencies may take before one is unhealthy.
    fn slowest_start(&self) -> Span {
        let groups = &self.program.groups;
        let mut ends = vec![Span::ZERO; groups.len()];
        // Each round settles one more link of each chain.
        for (index, group) in groups.iter().flat_map(|_| groups.iter().enumerate()) {
            let Service { depends_on, health_check, .. } = &group.software.service;
            let start = depends_on.iter().map(|(other, _)| ends[*other]).max().unwrap_or(Span::ZERO);
            let own = health_check.as_ref().map(|check| {
                let until_unhealthy = check.first_counted() + check.interval.times(check.retries - 1);
                until_unhealthy.max(check.start_period + check.interval.times(check.retries))
            });
            ends[index] = start + own.unwrap_or(Span::ZERO).min(MAX_START_TIMEOUT);
        }
        ends.into_iter().max().unwrap_or(Span::ZERO)
    }

    /// Reads an operator command. It must exist on the machines of at least one group.
    fn operator_command(&mut self, raw: &Raw) -> CommandLine {
        let (before, mut command) = (self.errors.len(), CommandLine::default());
        let groups = self.program.groups.iter().filter(|group| group.nodes > 0);
        for software in groups.map(|group| group.software.clone()).collect::<Vec<_>>() {
            self.errors.truncate(before);
            command = self.command_in(&software, raw);
            if self.errors.len() == before {
                break;
            }
        }
        command
    }

    /// Returns the software of a group, or else of the first node.
    fn software_of(&self, name: Option<&str>) -> Software {
        let mut groups = self.program.groups.iter().filter(|group| group.nodes > 0);
        groups
            .find(|group| name.is_none_or(|name| name == group.name))
            .map(|group| group.software.clone())
            .unwrap_or_default()
    }

    fn needs_startup(&self) -> bool {
        self.program.tests.is_some() || self.program.services().any(Service::needs_startup)
    }

    fn has_pattern(&self, name: &str) -> bool {
        self.program.groups.iter().any(|group| group.software.has_pattern(name))
    }

    fn check_start(&mut self, place: &Raw) {
        let (starts_ready, has_init) = (self.program.starts_ready, !self.program.inits.is_empty());
        let (message, help) = if !starts_ready && has_init {
            ("`init` runs before time 0", "write `start = \"ready\"`, or remove `start`")
        } else if !starts_ready && self.needs_startup() {
            ("services and tests need a start-up before time 0", "write `start = \"ready\"`, or remove `start`")
        } else if starts_ready && self.program.maelstrom.is_some() {
            ("Maelstrom nodes have no start-up phase", "remove this key; their clients wait for `init_ok`")
        } else if starts_ready && !has_init && !self.needs_startup() && !self.has_pattern(READY.name) {
            ("there is nothing to wait for", "write a pattern `ready` in `[program.log]`, or an `init` command")
        } else {
            return;
        };
        self.errors.push(place.error(message).help(help));
    }
}
