//! Reads and validates `[program]`. This executes nothing.

mod binds;
mod command;
mod consensus;
pub(super) mod container;
mod declare;
mod discovery;
mod history;
mod life_cycle;
mod operations;
mod process;
mod properties;
mod services;
mod test_commands;
mod volumes;
mod workload;

use std::path::{Component, Path, PathBuf};

use regex_lite::Regex;
use shaketable_core::runtime::keys::CLOCK_READINGS;
use shaketable_guest::Limits;
use shaketable_sim::facts::CrashPoint;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, ParamError, Raw, RawKind, Value, parse_table, suggest};
use shaketable_sim::result::Coverage;

use crate::keys::{EXPENDABLE, LIMITS, MAELSTROM, is_list};
use crate::spec::addresses::mentions_address;
use crate::spec::maelstrom::Options;
use crate::spec::paths::Paths;
use crate::spec::program::{Group, List, OTHER_PORT, PLACEHOLDERS, Program, RESPONSES, Software};
use crate::spec::redaction::Redaction;
use crate::spec::template::{expand, is_name};

pub(super) use test_commands::configures_clients;

/// The name of the nodes that are in no group.
const SERVER: &str = "server";

/// The default memory of a machine.
const MEMORY_MIB: u64 = 8192;

/// The default limit on open files.
const OPEN_FILES: u64 = 4096;

/// The default hard limit on open files.
const MAX_OPEN_FILES: u64 = 65_536;

/// A `[program]` table that has been read. A discovery may still add to it.
pub(super) struct Draft<'a> {
    root: &'a Raw,
    /// The table, with numbered steps.
    raw: Raw,
    args: Args,
    /// Any errors are those of the test commands, which may refer to undiscovered templates.
    reader: Reader,
}

pub(super) fn text(raw: Option<&Raw>) -> Option<&str> {
    if let RawKind::Text(text) = &raw?.kind { Some(text) } else { None }
}

/// Returns the value of a key, unless a list has its name.
fn setting<'a>(raw: &'a Raw, key: &str) -> Option<&'a Raw> {
    raw.get(key).filter(|_| !is_list(raw, key))
}

/// Returns the entries of a table in `args`, each with its place in the file.
fn entries<'a>(args: &'a Args, raw: &'a Raw, table: &str) -> Vec<(&'static str, &'a Value, &'a Raw)> {
    let (Some(Value::Table(values)), Some(raw)) = (args.get(table), raw.get(table)) else { return Vec::new() };
    values.iter().map(|(name, value)| (name, value, raw.get(name).unwrap_or(raw))).collect()
}

/// Returns the directory from which the relative paths of the scenario `root` start.
pub(crate) fn base_directory(root: &Raw, file: &Path) -> PathBuf {
    let value = |table, key| text(root.get(table)?.get(key));
    Paths::base(file, value("recorded", "scenario"), value("recorded", "location"), value("program", "directory"))
}

/// Reads the program of the scenario `root`, which is in `file` and has the text `source`.
///
/// # Errors
/// All mistakes in `[program]` and in the client's command.
pub(super) fn load<'a>(
    root: &'a Raw,
    file: &Path,
    source: &str,
    needs_client: bool,
    redaction: Redaction,
) -> Result<Draft<'a>, Vec<ParamError>> {
    let name = root.get("protocol").unwrap_or(root);
    let missing = || vec![name.error("the table `[program]` is missing").help("write `[program]`, and its `command`")];
    let numbered = operations::declare::number_steps(root.get("program").ok_or_else(missing)?);
    let raw = &numbered;
    let (mut args, errors) = parse_table(&[declare::declare(raw)], raw);
    if !errors.is_empty() {
        return Err(errors);
    }
    Options::complete(&mut args);
    let paths = Paths::new(base_directory(root, file));
    if let Some(directory) = raw.get("directory").filter(|_| !paths.base.is_dir()) {
        return Err(vec![directory.error(format!("{} is not a directory", paths.base.display()))]);
    }
    let mut reader = Reader { program: settings(&args, file, paths, redaction), errors, local_placeholder: None };
    reader.names(&args, raw);
    reader.groups(&args, raw, root);
    reader.check_group_names(&args, raw);
    reader.containers(raw);
    reader.binds(raw);
    reader.processes(&args, raw);
    reader.start_date(&mut args, raw);
    reader.services(&args, raw, root);
    let mentions = |table| mentions_address(table, &reader.program);
    reader.program.mentions_address = mentions(raw) || root.get("clients").is_some_and(mentions);
    reader.read_discovery(&args, raw);
    let earlier_errors = reader.errors.len();
    reader.test_commands(&args, raw, root);
    let test_errors = reader.errors.len() - earlier_errors;
    reader.program.history = history::read(raw).map_err(|error| reader.errors.push(error)).unwrap_or_default();
    reader.life_cycle(&args, raw);
    reader.log_references(root);
    reader.check_reseeds(raw);
    reader.client(root, raw, needs_client);
    reader.operations(&args, raw, root, source);
    reader.after_clients(&args, raw, root);
    reader.consensus(&args, raw);
    if reader.errors.len() > test_errors {
        return Err(reader.errors);
    }
    Ok(Draft { root, raw: numbered, args, reader })
}

impl Draft<'_> {
    /// Returns the program, and the values of its table for saved cases.
    ///
    /// # Errors
    /// The mistakes in the test commands.
    pub(super) fn finish(self) -> Result<(Program, Args), Vec<ParamError>> {
        let Draft { mut reader, args, .. } = self;
        if !reader.errors.is_empty() {
            return Err(reader.errors);
        }
        reader.exempt_workload();
        reader.scan_catalog();
        Ok((reader.into_program(), args))
    }
}

/// Returns a program without software.
fn settings(args: &Args, file: &Path, paths: Paths, redaction: Redaction) -> Program {
    let defaults = Args::defaults(LIMITS);
    let limits = if args.get("limits").is_some() { args.table("limits") } else { &defaults };
    Program {
        file: file.to_owned(),
        maelstrom: Options::of(args).filter(|_| args.choice("interface") == MAELSTROM),
        groups: vec![Group { name: SERVER, nodes: 0, duty: Duty::CatchUp, software: Software::default() }],
        client: None,
        operations: None,
        tests: None,
        after_clients: None,
        is_consensus: None,
        membership: None,
        catalog: Default::default(),
        discovery: Default::default(),
        history: None,
        starts_ready: false,
        start_timeout: life_cycle::START_TIMEOUT,
        inits: Vec::new(),
        commands: Vec::new(),
        ports: Vec::new(),
        lists: Vec::new(),
        paths,
        redaction,
        mounts: Vec::new(),
        mentions_address: false,
        address_plan: Default::default(),
        relies_on_clock: args.get("relies-on-clock") == Some(&Value::Flag(true)),
        layers: Vec::new(),
        start_date: Default::default(),
        cpus: args.count("cpus") as u32,
        timer_slack: args.span("timer-slack"),
        enosys: args.get("enosys").map_or_else(Vec::new, |_| args.names("enosys").to_vec()),
        limits: Limits {
            memory: limits.get("memory-mib").map_or(MEMORY_MIB, |_| limits.count("memory-mib")) << 20,
            disk: limits.count("disk-mib") << 20,
            threads: limits.count("threads") as usize,
            files: limits.get("open-files").map_or(OPEN_FILES, |_| limits.count("open-files")),
            max_files: limits.get("open-files").map_or(MAX_OPEN_FILES, |_| limits.count("open-files")),
            output: limits.count("output-mib") << 20,
            compute: limits.span("compute"),
        },
    }
}

fn is_built_in_milestone(name: &str) -> bool {
    Coverage::NAMES.iter().any(|(known, _)| *known == name)
        || CrashPoint::MILESTONES.iter().chain([&RESPONSES]).any(|known| known.name == name)
}

struct Reader {
    program: Program,
    errors: Vec<ParamError>,
    /// A placeholder that only the template being read has.
    local_placeholder: Option<&'static str>,
}

impl Reader {
    fn into_program(self) -> Program {
        for path in self.program.paths.unreachable() {
            binds::warn(&format!(
                "{} is on PATH, but machines cannot see it, and may run another program of the same name; \
                 install it in an ordinary directory",
                path.display()
            ));
        }
        Program { mounts: self.program.paths.mounts(self.program.own_files()), ..self.program }
    }

    fn check_name(&mut self, name: &str, raw: &Raw, is_taken: bool) {
        if !is_name(name) {
            self.errors.push(
                raw.error(format!("`{name}` is not a valid name"))
                    .help("write letters, digits and hyphens, a letter first"),
            );
        } else if is_taken {
            self.errors.push(raw.error(format!("the name `{name}` has another meaning")));
        }
    }

    /// Reads the ports and the lists, which templates can name.
    fn names(&mut self, args: &Args, raw: &Raw) {
        for (name, value, place) in entries(args, raw, "ports") {
            self.check_name(name, place, PLACEHOLDERS.contains(&name) || name == OTHER_PORT);
            if let Value::Count(port) = *value {
                self.program.ports.push((name, port as u16));
            }
        }
        let groups: Vec<&str> = entries(args, raw, "groups").iter().map(|(name, ..)| *name).chain([SERVER]).collect();
        for (name, _) in args.iter().filter(|(name, _)| is_list(raw, name)) {
            let Some(list) = raw.get(name) else { continue };
            self.check_name(
                name,
                list,
                self.program.paths.placeholder(name).is_none() && self.program.placeholder(name, 0, 1, true).is_some(),
            );
            let each = list.get("each").map(|each| self.template(each, true)).unwrap_or_default();
            let (join, group) = (text(list.get("join")).unwrap_or(",").to_owned(), text(list.get("group")));
            if let Some(group) = group.filter(|group| !groups.contains(group)) {
                self.errors
                    .push(list.error(format!("unknown group `{group}`")).help(suggest(group, groups.iter().copied())));
            }
            self.program.lists.push(List { name, each, join, group: group.map(str::to_owned) });
        }
    }

    /// Checks the placeholders of a text. Returns it with Unix line endings.
    fn template(&mut self, raw: &Raw, in_list: bool) -> String {
        let (program, template) = (&self.program, &text(Some(raw)).unwrap_or_default().replace("\r\n", "\n"));
        let local = |word: &str| (self.local_placeholder == Some(word)).then(String::new);
        if let Err(word) = expand(template, &|word| local(word).or_else(|| program.placeholder(word, 0, 1, in_list))) {
            let lists = program.lists.iter().map(|list| list.name).filter(|_| !in_list);
            let known = PLACEHOLDERS.into_iter().chain(program.ports.iter().map(|(name, _)| *name)).chain(lists);
            let known = known.chain(self.local_placeholder);
            let help = format!("{} (`{{{{{word}}}}}` stands for the text itself)", suggest(&word, known));
            self.errors.push(raw.error(format!("unknown placeholder `{{{word}}}`")).help(help));
        } else if template.contains('\0') {
            self.errors.push(raw.error("the text contains a null character"));
        }
        self.program.paths.mention(template);
        template.clone()
    }

    /// Returns `software` with the settings of a table.
    fn software(&mut self, mut software: Software, args: &Args, raw: &Raw) -> Software {
        fn set<T>(table: &mut Vec<(&'static str, T)>, name: &'static str, value: T) {
            table.retain(|(known, _)| *known != name);
            table.push((name, value));
        }
        self.log_properties(&mut software, args, raw);
        self.privileges(&mut software, args, raw);
        for (name, _, place) in entries(args, raw, "env") {
            if name.is_empty() || name.contains(['=', '\0']) {
                self.errors.push(place.error(format!("`{name}` cannot name an environment variable")));
            }
            set(&mut software.env, name, self.template(place, false));
        }
        for (name, _, place) in entries(args, raw, "files") {
            if name.is_empty() || Path::new(name).components().any(|part| !matches!(part, Component::Normal(_))) {
                self.errors.push(
                    place
                        .error(format!("`{name}` is not inside the data directory"))
                        .help("write a relative path without `..`"),
                );
            }
            set(&mut software.files, name, self.template(place, false));
        }
        for (name, value, place) in entries(args, raw, "log") {
            let Value::Text(pattern) = value else { continue };
            self.check_name(name, place, is_built_in_milestone(name));
            match Regex::new(pattern) {
                Ok(pattern) => set(&mut software.patterns, name, pattern),
                Err(error) => self.errors.push(place.error(format!("invalid regular expression: {error}"))),
            }
        }
        software
    }

    fn groups(&mut self, args: &Args, raw: &Raw, root: &Raw) {
        let common = self.software(Software::default(), args, raw);
        self.program.groups[0].software = common.clone();
        for (name, group, place) in entries(args, raw, "groups") {
            let Value::Table(group) = group else { continue };
            self.check_name(name, place, name.parse::<Target>().is_ok());
            let duty = match group.choice("role") {
                "replica" => Duty::CatchUp,
                "coordinator" => Duty::Up,
                _ => Duty::Nothing,
            };
            let test_service = text(setting(raw, "test").and_then(|test| test.get("service")));
            if let Some(nodes) = place.get("nodes").filter(|_| group.count("nodes") == 0 && test_service != Some(name))
            {
                self.errors.push(nodes.error("only the `service` of [program.test] can have no nodes"));
            }
            let software = self.software(common.clone(), group, place);
            self.program.groups.push(Group { name, nodes: group.count("nodes") as usize, duty, software });
        }
        let Some(place @ &Raw { kind: RawKind::Int(nodes), .. }) = root.get("nodes") else { return };
        let grouped = self.program.node_count();
        match usize::try_from(nodes).unwrap_or(0).checked_sub(grouped) {
            None => self.errors.push(place.error(format!("the groups have {grouped} nodes, more than the cluster"))),
            Some(rest) => self.program.groups[0].nodes = rest,
        }
    }

    fn check_group_names(&mut self, args: &Args, raw: &Raw) {
        let groups = || self.program.groups.iter().map(|group| group.name);
        for key in [EXPENDABLE, CLOCK_READINGS.name] {
            let (Some(Value::Names(names)), Some(place)) = (args.get(key), raw.get(key)) else { continue };
            for name in names.iter().filter(|name| groups().all(|group| group != *name)) {
                self.errors.push(place.error(format!("unknown group `{name}`")).help(suggest(name, groups())));
            }
        }
    }

    fn client(&mut self, root: &Raw, program: &Raw, needs_client: bool) {
        match (root.get("clients").and_then(|clients| clients.get("command")), self.program.maelstrom.is_some()) {
            (Some(command), false) => {
                let env = self.program.groups[0].software.env.clone();
                self.program.client = Some(Software { command: self.command(command), env, ..Software::default() });
            }
            (Some(command), true) => self.errors.push(command.error("Maelstrom nodes need no client program")),
            (None, false) if operations::has_templates(root) => {}
            (None, false) if needs_client && test_commands::configures_clients(root, &self.program) => {
                let error = root.get("clients").unwrap_or(program).error("the clients have no `command`");
                self.errors.push(error.help(
                    "write the requests in `[program.operations]`, or a client program as `command` in `[clients]`",
                ));
            }
            (None, _) => {}
        }
    }
}
