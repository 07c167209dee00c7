//! Reads the tables of a scenario file, each by its declaration.

use shaketable_sim::faults::SCHEDULE;
use shaketable_sim::param::{Args, Entry, Param, ParamError, Raw, RawKind, Value, nearest, suggest};
use shaketable_sim::plan::{
    CLIENTS, CheckPlan, ClientPlan, ClockPlan, DiskPlan, Heal, Limits, NetworkPlan, Plan, client_keys,
};
use shaketable_sim::protocol::{Bug, Line, ProtocolType, WorkloadType};

use super::Parser;
use crate::runtime::keys::PROGRAM;
use crate::scenario::tables::{SECTIONS, TOP, milestones, section};

/// The values of all tables. Values that could not be read are missing.
pub(super) struct Sections {
    pub(super) protocol: Option<&'static ProtocolType>,
    pub(super) workload: Option<&'static WorkloadType>,
    pub(super) top: Args,
    pub(super) config: Args,
    pub(super) network: Args,
    pub(super) disk: Args,
    pub(super) clock: Args,
    pub(super) clients: Args,
    pub(super) heal: Option<Args>,
    pub(super) check: Args,
    pub(super) limits: Args,
    pub(super) is_saved_case: bool,
}

/// The key of the list of faults.
const FAULT: &str = "fault";

impl Sections {
    /// Builds the plan, without its faults.
    ///
    /// # Panics
    /// If a value is missing.
    pub(super) fn plan(&self, workload: &WorkloadType) -> Plan {
        Plan {
            network: NetworkPlan::from_args(&self.network),
            disk: DiskPlan::from_args(&self.disk),
            clock: ClockPlan::from_args(&self.clock),
            clients: ClientPlan::drawing(&self.clients, workload.name, workload.params),
            heal: self.heal.as_ref().map(Heal::from_args),
            check: CheckPlan::from_args(&self.check),
            limits: Limits::from_args(&self.limits),
            ..Plan::without_faults(self.top.count("nodes") as usize, self.top.span("duration"))
        }
    }

    /// Returns the script, if there is one. Invalid lines are left out; [`Parser::validate`]
    /// reports them.
    pub(super) fn script(&self, workload: &WorkloadType) -> Option<Vec<Line>> {
        self.clients.get("script")?;
        Some(self.clients.names("script").iter().filter_map(|line| workload.line(line).ok()).collect())
    }

    /// Returns the number of nodes, if it could be read.
    pub(super) fn nodes(&self) -> Option<u64> {
        count(&self.top, "nodes")
    }

    /// Returns the number of clients, if it could be read.
    pub(super) fn client_count(&self) -> Option<u64> {
        count(&self.clients, "count")
    }
}

fn count(args: &Args, name: &str) -> Option<u64> {
    match args.get(name) {
        Some(Value::Count(count)) => Some(*count),
        _ => None,
    }
}

impl Parser<'_> {
    /// Reads every table except the faults and `[expect]`.
    pub(super) fn sections(
        &mut self,
        protocol: Option<&'static ProtocolType>,
        workload: Option<&'static WorkloadType>,
    ) -> Sections {
        let top = self.top();
        let config = protocol.map_or_else(Args::default, |protocol| self.protocol_table(protocol));
        Sections {
            protocol,
            workload,
            top,
            config,
            network: self.section("network"),
            disk: self.section("disk"),
            clock: self.section("clock"),
            clients: self.clients(workload),
            heal: (self.root.get("heal").is_some() || self.implies_heal()).then(|| self.section("heal")),
            check: self.section("check"),
            limits: self.section("limits"),
            is_saved_case: self.root.get("recorded").is_some(),
        }
    }

    /// Reads a table of [`SECTIONS`]. A table that is not in the file counts as empty.
    pub(super) fn section(&mut self, name: &str) -> Args {
        let params = section(name).expect("all sections are in the table").params;
        let written = self.table_or_empty(name);
        self.table(name, &[params], &written)
    }

    /// Reads the protocol and its planted bug, if any.
    pub(super) fn protocol(&mut self) -> Option<(&'static ProtocolType, Option<&'static Bug>)> {
        let raw = self.root.get("protocol")?;
        let RawKind::Text(given) = &raw.kind else { return None };
        let (name, bug) = match given.split_once('/') {
            Some((name, bug)) => (name, Some(bug)),
            None => (given.as_str(), None),
        };
        let Some(protocol) = self.tables.protocol(name) else {
            let known = || {
                self.tables.protocols.iter().map(|protocol| protocol.name).chain(self.tables.backend.map(|_| PROGRAM))
            };
            let mut help = suggest(name, known());
            if let Some(command) = self.tables.full_build {
                help += &format!("; the other built-in protocols need the full build, which starts with `{command}`");
            } else if self.tables.shipped > 0 && nearest(name, known()).is_none() {
                help += "; to run a custom protocol, use its crate's binary: `cargo run -- …`";
            }
            self.error(raw.error(format!("unknown protocol `{name}`")).help(help));
            return None;
        };
        let Some(given) = bug else { return Some((protocol, None)) };
        let bug = protocol.bugs.iter().find(|bug| bug.name == given);
        if bug.is_none() {
            let help = suggest(given, protocol.bugs.iter().map(|bug| bug.name));
            self.error(raw.error(format!("`{name}` has no planted bug `{given}`")).help(help));
        }
        Some((protocol, bug))
    }

    /// Reads the workload.
    pub(super) fn workload(&mut self, protocol: Option<&'static ProtocolType>) -> Option<&'static WorkloadType> {
        if self.runs_programs() {
            return self.tables.workload(&self.program.as_ref()?.1, protocol);
        }
        let usual = Args::defaults(CLIENTS);
        let (name, at) = match self.root.get("clients").and_then(|clients| clients.get("workload")) {
            None => match protocol.map(|protocol| (protocol.name, self.default_workload(protocol))) {
                None => (usual.text("workload"), self.root),
                Some((_, Some(name))) => (name, self.root),
                Some((protocol, None)) => {
                    let at = self.root.get("protocol").unwrap_or(self.root);
                    let error = at.error(format!("`{protocol}` has no workload, so no client can call its service"));
                    self.error(error.help("register one with `Protocol::workload`"));
                    return None;
                }
            },
            Some(raw @ Raw { kind: RawKind::Text(name), .. }) => (name.as_str(), raw),
            Some(_) => return None,
        };
        let found = self.tables.workload(name, protocol);
        if found.is_none() {
            let help = suggest(name, self.tables.workloads.iter().map(|workload| workload.name));
            self.error(at.error(format!("unknown workload `{name}`")).help(help));
        }
        found
    }

    /// Suggests where a key belongs that is unknown in the table `here`.
    pub(super) fn suggest_place(&self, key: &str, here: &str) -> Option<String> {
        match (key, here) {
            ("faults", "") => return Some("write `[[fault]]` above each fault".to_owned()),
            ("workload", "") => {
                return Some("`[clients]` has the `workload`, its keys, and the `count` of clients".to_owned());
            }
            ("duration", _) if here == "fault" || self.tables.faults.iter().any(|kind| kind.name == here) => {
                return Some("set a fault's duration with `for = \"1s\"` inside its table".to_owned());
            }
            _ => {}
        }
        let has = |params: &[Param]| params.iter().any(|param| param.name == key);
        let mut places = Vec::new();
        if !here.is_empty() && has(TOP) {
            places.push("at the top of the file, before the first table".to_owned());
        }
        // Records are not written by hand: a misplaced `seed` is a misspelt `seeds`.
        let written = SECTIONS.iter().filter(|section| section.name != "recorded");
        let sections = written.map(|section| (section.name, section.params));
        let protocols = self.tables.protocols.iter().map(|protocol| (protocol.name, protocol.params));
        for (name, params) in sections.chain(protocols) {
            if name != here && has(params) {
                places.push(format!("in `[{name}]`"));
            }
        }
        for workload in self.tables.workloads.iter().filter(|workload| has(workload.params)) {
            places.push(format!("in `[clients]`, with `workload = \"{}\"`", workload.name));
        }
        for protocol in self.tables.protocols.iter().filter(|protocol| has(&milestones(protocol))) {
            places.push(format!("in `reach`, with the protocol `{}`", protocol.name));
        }
        if has(SCHEDULE) {
            places.push("in a fault's table".to_owned());
        }
        if self.tables.fault(key).is_some() {
            places.push("in a `[[fault]]`".to_owned());
        }
        (!places.is_empty()).then(|| format!("`{key}` belongs {}", places.join(" or ")))
    }

    /// Returns a table as it is in the file, or an empty one.
    pub(super) fn table_or_empty(&mut self, name: &str) -> Raw {
        let empty = Raw { at: 0..0, kind: RawKind::Table(Vec::new()) };
        match self.root.get(name) {
            Some(Raw { at, kind: RawKind::List(_) }) => {
                let error = ParamError::new(at.clone(), format!("`{name}` must be a table, not an array of tables"));
                self.error(error.help(format!("write `[{name}]`")));
                empty
            }
            Some(written) => written.clone(),
            None => empty,
        }
    }

    /// Reads the keys before the first table, and reports unknown tables.
    fn top(&mut self) -> Args {
        let is_table = |entry: &&Entry| {
            let name = entry.key.as_str();
            name == FAULT
                || section(name).is_some()
                || self.tables.protocol(name).is_some()
                || (name == PROGRAM && self.runs_programs())
        };
        let keys = self.root.entries().iter().filter(|entry| !is_table(entry));
        let (tables, keys): (Vec<&Entry>, Vec<&Entry>) = keys.partition(|entry| {
            let declared = TOP.iter().any(|param| param.name == entry.key);
            !declared && matches!(&entry.value.kind, RawKind::Table(_))
        });
        for entry in tables {
            let known = SECTIONS.iter().map(|section| section.name).chain([FAULT]);
            let known: Vec<&str> = known.chain(self.tables.protocols.iter().map(|protocol| protocol.name)).collect();
            let help = self.suggest_place(&entry.key, "").unwrap_or_else(|| suggest(&entry.key, known.iter().copied()));
            self.error(ParamError::new(entry.at.clone(), format!("unknown table `{}`", entry.key)).help(help));
        }
        let keys = keys.into_iter().cloned().collect();
        self.table("", &[TOP], &Raw { at: self.root.at.clone(), kind: RawKind::Table(keys) })
    }

    /// Reads the protocol's own table, and reports those of other protocols.
    fn protocol_table(&mut self, protocol: &'static ProtocolType) -> Args {
        let others = self.tables.protocols.iter().filter(|other| other.name != protocol.name);
        for entry in others.filter_map(|other| self.root.entry(other.name)) {
            let error =
                ParamError::new(entry.at.clone(), format!("the table `{}` configures another protocol", entry.key));
            self.errors.push(error.help(format!("this scenario runs `{}`", protocol.name)));
        }
        if let Some((args, _)) = &self.program {
            return args.clone();
        }
        let written = self.table_or_empty(protocol.name);
        self.table(protocol.name, &[protocol.params], &written)
    }

    /// Reads `[clients]`. If the workload is unknown, the keys of all workloads are allowed.
    fn clients(&mut self, workload: Option<&'static WorkloadType>) -> Args {
        let raw = self.table_or_empty("clients");
        match workload {
            Some(workload) => {
                let common = client_keys(workload.params);
                let mut args = self.table("clients", &[&common, workload.params, self.client_params()], &raw);
                self.complete_load(&mut args, workload, &raw);
                args
            }
            None if self.runs_programs() => Args::default(), // Its workloads are not known.
            None => {
                let all = self.tables.workloads.iter().map(|workload| workload.params);
                self.table("clients", &std::iter::once(CLIENTS).chain(all).collect::<Vec<_>>(), &raw)
            }
        }
    }
}
