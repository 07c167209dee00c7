//! Reads `[program]`, and checks that its programs can run on this host.

mod binds;
mod command;
pub(super) mod container;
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
use std::sync::{Arc, OnceLock};

use regex_lite::Regex;
use shaketable_guest::Limits;
use shaketable_sim::faults::target::Target;
use shaketable_sim::id::NodeId;
use shaketable_sim::param::{Args, ParamError, Raw, RawKind, Value, parse_table, suggest};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::internal::CrashPoint;
use shaketable_sim::protocol::{Duty, ProtocolType};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::Coverage;
use shaketable_sim::time::Span;

use super::config::{Config, Group, HOST_PATH, List, OTHER_PORT, PLACEHOLDERS, Program, RESPONSES, Software};
use super::faults::addresses::mentions_address;
use super::maelstrom::{self, Options};
use super::paths::Paths;
use super::template::{expand, is_name};
use super::{Supervised, descriptor, execution_model, model_workloads, params, revisions};
use crate::runtime::program::MAELSTROM;

pub(super) use operations::declare::declare as declare_operations;

/// The name of the nodes that are in no group.
const SERVER: &str = "server";

/// The default limit on open files.
const OPEN_FILES: u64 = 4096;

/// The default hard limit on open files.
const MAX_OPEN_FILES: u64 = 65_536;

/// A scenario's own protocol.
pub(crate) struct Loaded {
    pub(crate) protocol: &'static ProtocolType,
    /// The values of `[program]`, for saved cases.
    pub(crate) args: Args,
    /// The workload's name in the descriptor.
    pub(crate) workload: String,
    pub(crate) runtime: &'static Supervised,
}

fn text(raw: Option<&Raw>) -> Option<&str> {
    if let RawKind::Text(text) = &raw?.kind { Some(text) } else { None }
}

/// Returns the value of a key, unless a list has its name.
fn setting<'a>(raw: &'a Raw, key: &str) -> Option<&'a Raw> {
    raw.get(key).filter(|_| !params::is_list(raw, key))
}

/// Returns the entries of a table in `args`, each with its place in the file.
fn entries<'a>(args: &'a Args, raw: &'a Raw, table: &str) -> Vec<(&'static str, &'a Value, &'a Raw)> {
    let (Some(Value::Table(values)), Some(raw)) = (args.get(table), raw.get(table)) else { return Vec::new() };
    values.iter().map(|(name, value)| (name, value, raw.get(name).unwrap_or(raw))).collect()
}

/// Returns the directory from which the relative paths of the scenario `root` start.
pub(crate) fn base_directory(root: &Raw, file: &Path) -> PathBuf {
    let value = |table, key| text(root.get(table)?.get(key));
    Paths::base(file, value("recorded", "scenario"), value("program", "directory"))
}

/// Reads the program of the scenario `root`, which is in `file` and has the text `source`.
///
/// # Errors
/// All mistakes in `[program]` and in the client's command, or why the host cannot run programs.
pub(crate) fn load(root: &Raw, file: &Path, source: &str, needs_client: bool) -> Result<Loaded, Vec<ParamError>> {
    let name = root.get("protocol").unwrap_or(root);
    let missing = || vec![name.error("the table `[program]` is missing").help("write `[program]`, and its `command`")];
    let raw = &operations::declare::number_steps(root.get("program").ok_or_else(missing)?);
    let (mut args, errors) = parse_table(&[params::declare(raw)], raw);
    if !errors.is_empty() {
        return Err(errors);
    }
    Options::complete(&mut args, root);
    execution_model::pin(&mut args, root);
    let paths = Paths::new(base_directory(root, file));
    if let Some(directory) = raw.get("directory").filter(|_| !paths.base.is_dir()) {
        return Err(vec![directory.error(format!("{} is not a directory", paths.base.display()))]);
    }
    let mut reader = Reader { program: settings(&args, paths), errors };
    reader.program.mentions_address = mentions_address(raw) || root.get("clients").is_some_and(mentions_address);
    reader.names(&args, raw);
    reader.groups(&args, raw, root);
    reader.containers(raw);
    reader.binds(raw);
    reader.processes(&args, raw);
    reader.start_date(&mut args, raw);
    reader.services(&args, raw, root);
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
    // `[program.test]` may refer to templates that have yet to be discovered.
    if reader.errors.len() == test_errors {
        reader = reader.discover(&mut args, raw, root);
    }
    if !reader.errors.is_empty() {
        return Err(reader.errors);
    }
    reader.exempt_workload();
    reader.scan_catalog();
    let program =
        Arc::new(Program { mounts: reader.program.paths.mounts(reader.program.own_files()), ..reader.program });
    check_host(&program, &args).map_err(|why| vec![name.error(why)])?;
    let written = root.get("clients").and_then(|clients| clients.get("workload"));
    let has_clients = program.maelstrom.is_some() || test_commands::configures_clients(root, &program);
    let usual = program.operations.as_ref().map_or("kv", |templates| templates.workload.name);
    let workload = if has_clients { text(written).unwrap_or(usual) } else { super::test_commands::workload(&program) };
    let workload = if program.maelstrom.is_some() { maelstrom::canonical_workload(workload) } else { workload };
    let unused = raw.get(MAELSTROM).map_or_else(Vec::new, |table| Options::unused(&args, table, workload));
    if !unused.is_empty() {
        return Err(unused);
    }
    let protocol = if let Some(options) = program.maelstrom {
        maelstrom::protocol(&program, options, workload)
    } else if !has_clients {
        Ok(super::test_commands::protocol(&program))
    } else if workload == revisions::NAME {
        Ok(revisions::protocol(&program))
    } else if let Some(protocol) = model_workloads::protocol(&program, workload) {
        Ok(protocol)
    } else {
        descriptor::network(&program, workload)
    };
    let unsupported =
        |help| vec![written.unwrap_or(name).error(format!("this interface has no workload `{workload}`")).help(help)];
    Ok(Loaded {
        runtime: Box::leak(Box::new(Supervised(program))),
        protocol: Box::leak(Box::new(protocol.map_err(unsupported)?)),
        args,
        workload: workload.to_owned(),
    })
}

/// Returns why this host cannot create machines. It tries once in each process.
fn check_host(program: &Arc<Program>, args: &Args) -> Result<(), String> {
    static RESULT: OnceLock<Result<(), String>> = OnceLock::new();
    let create = || {
        let hardware = Config::new(program, args, &Plan::without_faults(1, Span::ZERO)).hardware(NodeId::at(0));
        let (mounts, writable, container) = Default::default();
        let hardware = shaketable_guest::Config { mounts, writable, container, ..hardware };
        shaketable_guest::create(hardware, Seed(0).stream("probe")).map(drop).map_err(|error| error.to_string())
    };
    RESULT.get_or_init(create).clone()
}

/// Returns a program without software.
fn settings(args: &Args, paths: Paths) -> Program {
    let defaults = Args::defaults(params::LIMITS);
    let limits = if args.get("limits").is_some() { args.table("limits") } else { &defaults };
    let model = execution_model::of(args);
    let default_memory = if model >= 3 { 8192 } else { 4096 };
    Program {
        model,
        maelstrom: Options::of(args).filter(|_| args.choice("interface") == MAELSTROM),
        groups: vec![Group { name: SERVER, nodes: 0, duty: Duty::CatchUp, software: Software::default() }],
        client: None,
        operations: None,
        tests: None,
        catalog: Default::default(),
        discovery: Default::default(),
        control_runs: Default::default(),
        history: None,
        starts_ready: false,
        start_timeout: life_cycle::START_TIMEOUT,
        inits: Vec::new(),
        commands: Vec::new(),
        ports: Vec::new(),
        lists: Vec::new(),
        paths,
        inputs: Default::default(),
        redaction: OnceLock::new(),
        mounts: Vec::new(),
        mentions_address: false,
        relies_on_clock: args.get("relies-on-clock") == Some(&Value::Flag(true)),
        layers: Vec::new(),
        start_date: Default::default(),
        cpus: args.count("cpus") as u32,
        timer_slack: args.span("timer-slack"),
        enosys: args.get("enosys").map_or_else(Vec::new, |_| args.names("enosys").to_vec()),
        limits: Limits {
            memory: limits.get("memory-mib").map_or(default_memory, |_| limits.count("memory-mib")) << 20,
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
}

impl Reader {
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
        for (name, _) in args.iter().filter(|(name, _)| params::is_list(raw, name)) {
            let Some(list) = raw.get(name) else { continue };
            self.check_name(name, list, name != HOST_PATH && self.program.placeholder(name, 0, 1, true).is_some());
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
        if let Err(word) = expand(template, &|word| program.placeholder(word, 0, 1, in_list)) {
            let lists = program.lists.iter().map(|list| list.name).filter(|_| !in_list);
            let known = PLACEHOLDERS.into_iter().chain(program.ports.iter().map(|(name, _)| *name)).chain(lists);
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
