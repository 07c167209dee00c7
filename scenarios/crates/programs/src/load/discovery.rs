//! Reads `[program.discovery]`, and completes it with the results of a discovery.

use std::sync::Arc;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Raw, RawKind, Value, parse_table, suggest};
use shaketable_sim::plan::{CLOCK, ClockPlan, DISK, NETWORK, Plan};

use super::test_commands::configures_clients;
use super::test_commands::templates::kind_of;
use super::workload::PROTECT_COMMANDS;
use super::{Draft, Reader, setting, text};
use crate::keys::WAIT_FOR_WORKLOAD;
use crate::spec::discovery::{Discovery, POLLING_INTERVAL, RETRANSMISSIONS, Scope};
use crate::spec::paths::is_executable;
use crate::spec::probe_target::Target;
use crate::spec::program::{MAX_CLIENTS, Program};
use crate::spec::test_commands::{IMAGE_TEMPLATES, Tests};

const KEY: &str = "discovery";

/// The scenario's loader refuses a larger cluster, but only afterwards.
const MAX_NODES: usize = 100;

/// Returns whether every polling client gets its turn within the recovery bound.
fn has_time_to_poll(root: &Raw) -> bool {
    let stated = root.get("heal").and_then(|heal| heal.get("extend-to").or(heal.get("within")));
    let bound = text(stated).and_then(|bound| bound.parse::<Span>().ok());
    stated.is_none() || bound.is_some_and(|bound| bound > RETRANSMISSIONS + POLLING_INTERVAL)
}

fn node_names(program: &Program) -> Vec<String> {
    let nodes = program.node_count();
    (0..nodes.min(MAX_NODES)).map(|node| program.name(node, nodes)).collect()
}

/// Returns the table, or `None` if a list has its name.
fn table(args: &Args) -> Option<Args> {
    let table = args.get(KEY).map_or_else(Args::default, |_| args.table(KEY).clone());
    table.get("each").is_none().then_some(table)
}

/// Returns the table `stated` with the discovered values of the keys that it omits.
fn complete(stated: &Args, found: &Discovery, names: &[String]) -> Args {
    let name = |node: &NodeId| names[node.index()].clone();
    let list = |items: Vec<String>| (!items.is_empty()).then_some(Value::Names(items));
    let request = |((from, to), kind): &((NodeId, NodeId), String)| format!("{}:{}:{kind}", name(from), name(to));
    let mut table = stated.clone();
    table.set("enabled", Value::Flag(false));
    for (key, value) in [
        ("setup", found.setup.as_ref().map(name).map(Value::Text)),
        ("workload", list(found.workload.iter().map(name).collect())),
        ("commands", list(found.commands.iter().map(|(node, id)| format!("{}/{id}", name(node))).collect())),
        ("jobs", list(found.jobs.iter().map(name).collect())),
        ("setup-jobs", list(found.setup_jobs.iter().map(name).collect())),
        ("ready-after", found.ready_after.map(Value::Span)),
        ("probes", list(found.probes.iter().map(|(node, target)| format!("{}:{target}", name(node))).collect())),
        ("polls", list(found.polls.iter().map(|(from, to)| format!("{}:{}", name(from), name(to))).collect())),
        ("requests", list(found.requests.iter().map(request).collect())),
        ("contended", list(found.contended.iter().map(|(to, kind)| format!("{}:{kind}", name(to))).collect())),
        ("steady", list(found.steady.iter().map(name).collect())),
        ("unhealthy", list(found.unhealthy.iter().map(name).collect())),
        ("jobs-within", found.jobs_within.map(Value::Span)),
        ("observe", found.observe.map(Value::Span)),
    ] {
        if let Some(value) = value.filter(|_| stated.get(key).is_none()) {
            table.set(key, value);
        }
    }
    table
}

/// Runs a program without faults, and returns what its services do.
type Observer<'a> = &'a dyn Fn(&Arc<Program>, &Args, &Plan, Scope) -> Discovery;

impl Draft<'_> {
    /// Adds the results of a discovery, if the scenario needs one.
    pub(crate) fn discover(mut self, observe: Observer<'_>) -> Self {
        self.reader = self.reader.discover(&mut self.args, &self.raw, self.root, observe);
        self
    }
}

impl Reader {
    pub(super) fn read_discovery(&mut self, args: &Args, raw: &Raw) {
        let Some(table) = table(args) else { return };
        let names = node_names(&self.program);
        let place = setting(raw, KEY).unwrap_or(raw);
        let mut node = |key: &str, name: &str| {
            let index = names.iter().position(|known| known == name);
            if index.is_none() {
                let error = place.get(key).unwrap_or(place).error(format!("unknown node `{name}`"));
                self.errors.push(error.help(suggest(name, names.iter().map(String::as_str))));
            }
            index.map(NodeId::at)
        };
        let list = |key| table.get(key).map_or(&[][..], |_| table.names(key)).iter();
        let span = |key| table.get(key).map(|_| table.span(key));
        let commands = list("commands").map(|command| command.split_once('/').unwrap_or((command, "")));
        let pairs = |key| list(key).map(|pair| pair.split_once(':').unwrap_or((pair, "")));
        self.program.discovery = Discovery {
            setup_jobs: list("setup-jobs").filter_map(|name| node("setup-jobs", name)).collect(),
            ready_after: span("ready-after"),
            probes: pairs("probes")
                .filter_map(|(name, target)| node("probes", name).zip(Target::parse(target)))
                .collect(),
            polls: pairs("polls").filter_map(|(from, to)| node("polls", from).zip(node("polls", to))).collect(),
            requests: pairs("requests")
                .filter_map(|(from, rest)| {
                    let (to, kind) = rest.split_once(':')?;
                    Some((node("requests", from).zip(node("requests", to))?, kind.to_owned()))
                })
                .collect(),
            contended: pairs("contended")
                .filter_map(|(to, kind)| Some((node("contended", to)?, kind.to_owned())))
                .collect(),
            steady: list("steady").filter_map(|name| node("steady", name)).collect(),
            unhealthy: list("unhealthy").filter_map(|name| node("unhealthy", name)).collect(),
            setup: table.get("setup").and_then(|_| node("setup", table.text("setup"))),
            commands: commands.filter_map(|(name, id)| Some((node("commands", name)?, id.to_owned()))).collect(),
            jobs: list("jobs").filter_map(|name| node("jobs", name)).collect(),
            workload: list("workload").filter_map(|name| node("workload", name)).collect(),
            protects_commands: table.get(PROTECT_COMMANDS) == Some(&Value::Flag(true)),
            may_exit: list("may-exit").filter_map(|name| node("may-exit", name)).collect(),
            jobs_within: span("jobs-within"),
            observe: span("observe"),
        };
        if pairs("probes").any(|(_, target)| Target::parse(target).is_none()) {
            let error = place.get("probes").unwrap_or(place).error("expected `NODE:PORT` or `NODE:PORT/PATH`");
            self.errors.push(error.help("for example, `probes = [\"db:5432\", \"web:80/orders\"]`"));
        }
        if pairs("requests").any(|(_, rest)| rest.split_once(':').is_none_or(|(_, kind)| kind.is_empty())) {
            let error = place.get("requests").unwrap_or(place).error("expected `CLIENT:SERVER:KIND`");
            self.errors.push(error.help("for example, `requests = [\"worker:cache:BRPOP\"]`"));
        }
        if pairs("contended").any(|(_, kind)| kind.is_empty()) {
            let error = place.get("contended").unwrap_or(place).error("expected `SERVER:KIND`");
            self.errors.push(error.help("for example, `contended = [\"locks:PUT /leader\"]`"));
        }
        for key in ["requests", "contended", "probes", "polls"].into_iter().filter(|_| !self.program.has_services()) {
            self.errors.extend(place.get(key).map(|place| place.error("this needs services")));
        }
    }

    fn needs_discovery(&self, root: &Raw) -> bool {
        let program = &self.program;
        program.supports_harness()
            && program.has_services()
            && program.node_count() <= MAX_NODES
            && root.get("recorded").is_none()
    }

    /// The test commands are read again, so their errors so far are discarded.
    fn discover(mut self, args: &mut Args, raw: &Raw, root: &Raw, observe: Observer<'_>) -> Reader {
        let is_enabled = |table: &Args| table.get("enabled") != Some(&Value::Flag(false));
        let Some(stated) = table(args).filter(|table| is_enabled(table) && self.needs_discovery(root)) else {
            return self;
        };
        // The scenario's loader reports an invalid duration or clock.
        let Some(Ok(duration)) = text(root.get("duration")).map(str::parse::<Span>) else { return self };
        let names = node_names(&self.program);
        let mut plan = Plan::without_faults(names.len(), duration);
        let is_driven = self.program.client.is_some() || configures_clients(root, &self.program);
        // Runs can restore the snapshot of the discovery only if they have the same machines.
        plan.clients.count = match root.get("clients").and_then(|clients| clients.get("count")) {
            _ if !is_driven || self.program.tests.is_some() => 1,
            Some(&Raw { kind: RawKind::Int(count), .. }) => usize::try_from(count).unwrap_or(1).clamp(1, MAX_CLIENTS),
            _ => plan.clients.count,
        };
        if let Some((disk, errors)) = root.get("disk").map(|disk| parse_table(&[DISK], disk))
            && errors.is_empty()
        {
            plan.disk.sync = disk.delay("sync");
        }
        // With another latency than that of the runs, a start-up could take much less time.
        if let Some(lan) = self.program.lan_delay() {
            let network = root.get("network").filter(|network| network.get("delay").is_some());
            let stated =
                network.map(|network| parse_table(&[NETWORK], network)).filter(|(_, errors)| errors.is_empty());
            plan.network.delay = stated.map_or(lan, |(network, _)| network.delay("delay"));
        }
        if let Some((clock, errors)) = root.get("clock").map(|clock| parse_table(&[CLOCK], clock))
            && errors.is_empty()
        {
            plan.clock = ClockPlan::from_args(&clock);
        }
        let limit = (args.get(WAIT_FOR_WORKLOAD) != Some(&Value::Flag(true))).then_some(duration);
        let scope = Scope {
            limit,
            is_driven,
            awaits_jobs: root.get("fault").is_none() && stated.get("setup-jobs").is_none(),
            checks_polls: has_time_to_poll(root) && stated.get("probes").is_none(),
        };
        // Only a further run shows what follows an unhealthy service, or an installed `first_`.
        for _ in 0..3 {
            let known = (self.program.discovery.unhealthy.len(), self.program.discovery.commands.len());
            let program = Arc::new(self.into_program());
            let mut found = observe(&program, args, &plan, scope);
            found.commands.retain(|(node, id)| {
                let in_image =
                    program.software(node.index(), plan.nodes).container.host_path(format!("{IMAGE_TEMPLATES}/{id}"));
                kind_of(id).is_some() && !in_image.is_some_and(|path| is_executable(&path))
            });
            self = Reader {
                program: Arc::into_inner(program).expect("the run has ended"),
                errors: Vec::new(),
                local_placeholder: None,
            };
            self.keep_stated_faults(&mut found, raw, root);
            args.set(KEY, Value::Table(complete(&stated, &found, &names)));
            self.read_discovery(args, raw);
            self.test_commands(args, raw, root);
            let discovery = &self.program.discovery;
            let has_first =
                discovery.commands.len() > known.1 && !self.program.tests.as_ref().is_none_or(Tests::has_workload);
            if discovery.unhealthy.len() == known.0 && !has_first {
                break;
            }
        }
        let mut completed = args.table(KEY).clone();
        self.protect_commands(&mut completed, root);
        args.set(KEY, Value::Table(completed));
        self
    }
}
