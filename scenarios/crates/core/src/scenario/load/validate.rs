//! Validates values against each other: mistakes in values that are each valid by themselves.

use shaketable_sim::base::id::Endpoint;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Param, ParamError, Raw, RawKind, Shape, Value, suggest};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{Line, ProtocolType, WorkloadType};

use super::sections::Sections;
use super::{Parser, span};

impl Parser<'_> {
    /// Compares the sections with each other, as far as their values could be read.
    pub(super) fn validate(
        &mut self,
        sections: &Sections,
        protocol: Option<&'static ProtocolType>,
        workload: Option<&'static WorkloadType>,
    ) {
        let root = self.root;
        if let (Some(heal), Some(raw), Some(end)) = (&sections.heal, root.get("heal"), span(&sections.top, "duration"))
        {
            self.validate_heal(heal, raw, end);
        }
        if let (Some(workload), Some(raw)) = (workload, root.get("clients")) {
            self.validate_clients(sections, workload, raw);
        }
        if let (Some(workload), Some(raw)) = (workload, root.get("check").and_then(|check| check.get("isolation")))
            && workload.history_check() == Some("linearizability")
        {
            let error =
                raw.error(format!("`isolation` applies only to transactions, and `{}` has none", workload.name));
            self.error(error.help("write `workload = \"lists\"` in `[clients]`"));
        }
        let Some(protocol) = protocol else { return };
        if let (Some(nodes), Some(raw)) = (sections.nodes(), root.get("nodes"))
            && nodes > protocol.max_nodes as u64
        {
            let error = raw.error(format!("{nodes} is out of range"));
            self.error(error.help(format!("allowed for `{}`: from 1 to {}", protocol.name, protocol.max_nodes)));
        }
        if let Some(raw) = root.get(protocol.name) {
            self.validate_endpoints(protocol.params, raw, sections);
        }
        if let Some(raw) = root.get("check").and_then(|check| check.get("invariants")) {
            self.validate_invariants(protocol, raw);
        }
    }

    /// Reports parameters that the protocol rejects, together or with this plan.
    pub(super) fn validate_with_protocol(
        &mut self,
        protocol: &ProtocolType,
        config: &Args,
        plan: &Plan,
        clients: (&'static WorkloadType, Option<&[Line]>),
    ) {
        let table = self.root.entry(protocol.name);
        for (name, error) in protocol.misfits(config, plan, clients) {
            let elsewhere = || self.root.get(name).or_else(|| self.root.get("clients")?.get(name));
            let written = table.and_then(|table| table.value.get(name)).or_else(elsewhere).map(|value| &value.at);
            let at = written.or(table.map(|table| &table.at)).or(self.root.get("protocol").map(|name| &name.at));
            self.errors.push(ParamError { at: at.cloned().unwrap_or(0..0), ..error });
        }
    }

    /// Reports nodes and clients that a table names and that do not exist.
    pub(super) fn validate_endpoints(&mut self, params: &[Param], raw: &Raw, sections: &Sections) {
        for param in params {
            let Some(value) = raw.get(param.name) else { continue };
            match param.shape {
                Shape::Target | Shape::Nodes | Shape::Groups => self.validate_endpoints_in(value, sections),
                Shape::Table(params) | Shape::ChoiceOrTable(_, params) => {
                    self.validate_endpoints(params, value, sections)
                }
                _ => {}
            }
        }
    }

    fn validate_endpoints_in(&mut self, raw: &Raw, sections: &Sections) {
        match &raw.kind {
            RawKind::List(items) => items.iter().for_each(|item| self.validate_endpoints_in(item, sections)),
            RawKind::Text(text) => {
                let Ok(target) = text.parse::<Target>() else { return }; // Reported when its shape was read.
                target.mentions().into_iter().for_each(|endpoint| self.validate_endpoint(raw, endpoint, sections));
            }
            _ => {}
        }
    }

    fn validate_endpoint(&mut self, raw: &Raw, endpoint: Endpoint, sections: &Sections) {
        let (what, letter, index, count) = match endpoint {
            Endpoint::Node(node) => ("node", 'n', node.index(), sections.nodes()),
            Endpoint::Client(client) => ("client", 'c', client.index(), sections.client_count()),
        };
        if let Some(count) = count.filter(|count| index as u64 >= *count) {
            let there_are = match count {
                1 => format!("the only {what} is `{letter}1`"),
                _ => format!("the {what}s are `{letter}1` to `{letter}{count}`"),
            };
            self.error(raw.error(format!("there is no {what} `{endpoint}`")).help(there_are));
        }
    }

    fn validate_heal(&mut self, heal: &Args, raw: &Raw, end: Span) {
        if let Some(at) = span(heal, "at").filter(|&at| at > end || (at == end && self.runs_programs())) {
            let error = raw
                .get("at")
                .unwrap_or(raw)
                .error(format!("the heal at {at} is not before the end of the run at {end}"));
            self.error(error.help("increase `duration`, or heal earlier"));
        }
    }

    fn validate_clients(&mut self, sections: &Sections, workload: &WorkloadType, raw: &Raw) {
        let weight = |param: &Param| match sections.clients.get(param.name) {
            Some(Value::Count(count)) => *count,
            _ => 0,
        };
        let total: u64 = workload.weights().map(weight).sum();
        if total > 100 {
            let last = workload.weights().filter_map(|param| raw.entry(param.name)).max_by_key(|entry| entry.at.start);
            let parts: Vec<String> =
                workload.weights().map(|param| format!("`{}` is {}", param.name, weight(param))).collect();
            let place = last.map_or(raw, |entry| &entry.value);
            let error = place.error(format!("the weights of `{}` add up to {total}, more than 100", workload.name));
            self.error(error.help(parts.join(", ")));
        }
        if let Some(count) = raw.get("count").filter(|_| self.runs_programs() && sections.client_count() == Some(0)) {
            self.error(count.error("programs cannot have 0 clients").help("remove [clients] to run them without any"));
        }
        let is_common = workload.params.iter().all(|param| param.name != "preload");
        if let Some(preload) = raw.get("preload").filter(|it| is_common && it.kind == RawKind::Flag(true)) {
            let is_supported = workload.can_preload() && !self.runs_programs();
            if !is_supported || raw.get("script").is_some() || sections.client_count() == Some(0) {
                let help = "it needs a Rust protocol whose clients draw the workload `register`, `kv`, `counter`, `list` or `queue`";
                self.error(preload.error("these clients cannot preload the cluster").help(help));
            }
        }
        if let Some(script) = raw.get("script") {
            self.validate_script(script, sections, workload, raw);
        }
        let (Some(start), Some(end)) = (span(&sections.clients, "start"), span(&sections.top, "duration")) else {
            return;
        };
        if let (Some(until), Some(place)) = (self.clients_until(sections, workload), raw.get("until"))
            && until <= start
        {
            self.error(place.error(format!("the clients stop at {until}, which is not after their start at {start}")));
        }
        if start >= end {
            let place = raw.get("start").unwrap_or(raw);
            self.error(
                place.error(format!("the clients start at {start}, which is not before the end of the run at {end}")),
            );
        }
    }

    /// Returns `until` in `[clients]`, unless this is a saved case, which must load as written.
    fn clients_until(&self, sections: &Sections, workload: &WorkloadType) -> Option<Span> {
        let is_hidden = workload.params.iter().any(|param| param.name == "until");
        span(&sections.clients, "until").filter(|_| !is_hidden && self.root.get("recorded").is_none())
    }

    fn validate_script(&mut self, script: &Raw, sections: &Sections, workload: &WorkloadType, clients: &Raw) {
        let open = matches!(sections.clients.get("loop"), Some(Value::Choice("open")));
        let drawn = workload.params.iter().map(|param| param.name).chain(["pause"]).chain(open.then_some("loop"));
        // Saved cases are written by the program and may hold these keys.
        for name in drawn.filter(|_| self.root.get("recorded").is_none()) {
            if let Some(raw) = clients.get(name) {
                let error =
                    raw.error(format!("`{name}` controls generated operations and has no effect with a script"));
                self.error(error.help(format!("remove `{name}`")));
            }
        }
        let lines = match &script.kind {
            RawKind::List(lines) => lines,
            _ => std::slice::from_ref(script),
        };
        for raw in lines {
            let RawKind::Text(line) = &raw.kind else { continue };
            match workload.line(line) {
                Err(wrong) => self.error(raw.error(wrong.message).help(wrong.allowed)),
                Ok(line) => {
                    self.validate_endpoint(raw, Endpoint::Client(line.client), sections);
                    line.to.into_iter().for_each(|to| self.validate_endpoint(raw, Endpoint::Node(to), sections));
                    if let Some(end) = span(&sections.top, "duration").filter(|end| line.at > Instant::ZERO + *end) {
                        self.error(raw.error(format!("{} is after the end of the run at {end}", line.at)));
                    } else if let Some(until) = self.clients_until(sections, workload)
                        && line.at >= Instant::ZERO + until
                    {
                        self.error(raw.error(format!("{} is not before the clients stop at {until}", line.at)));
                    }
                }
            }
        }
    }

    fn validate_invariants(&mut self, protocol: &ProtocolType, raw: &Raw) {
        let known: Vec<&str> = protocol.properties.iter().map(|property| property.name).collect();
        self.validate_names(raw, &known, |given| format!("`{}` has no invariant `{given}`", protocol.name));
    }

    /// Reports unknown names in a list or a single name; `all` and `none` are allowed instead of a
    /// list. `says` returns the message for an unknown name.
    pub(super) fn validate_names(&mut self, raw: &Raw, known: &[&'static str], says: impl Fn(&str) -> String) {
        let words = ["all", "none"];
        let (names, alone): (&[Raw], bool) = match &raw.kind {
            RawKind::List(names) => (names, false),
            _ => (std::slice::from_ref(raw), true),
        };
        for name in names {
            let RawKind::Text(given) = &name.kind else { continue };
            if words.contains(&given.as_str()) && !alone {
                self.error(
                    name.error(format!("`{given}` cannot be used in a list"))
                        .help(format!("write `\"{given}\"` without a list")),
                );
            } else if !words.contains(&given.as_str()) && known.iter().all(|known| known != given) {
                let help = suggest(given, known.iter().copied().chain(words));
                self.error(name.error(says(given)).help(help));
            }
        }
    }
}
