//! Reads `[[fault]]`: each item has one key, the kind of fault, whose table gives its targets and
//! when it is injected.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::protocols::is_protocol_fault;
use shaketable_sim::faults::trigger::{DEPOSED_LEADER, SURPRISE, Trigger, UNSYNCED, WHEN};
use shaketable_sim::faults::{FAULTS, FaultType, PlannedFault, SCHEDULE, Start};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Entry, ParamError, Raw, RawKind, Value, nearest, suggest};
use shaketable_sim::result::CrashSite;

use super::sections::Sections;
use super::{Parser, hints, span};
use crate::runtime::keys::{BETWEEN_READINGS, clock_readers, has_crash_sites};
use crate::runtime::requests::REQUEST_PREFIX;
use crate::scenario::render::TARGET_KEYS;

/// The keys that say when a fault is injected. Each fault has exactly one of them, except that
/// `when` may be combined with `after` or `on-message`.
const STARTS: [&str; 5] = ["at", "every", "when", "after", "on-message"];

/// Adds the words of a target, or of nested lists of targets, that are no built-in targets.
fn collect_names<'a>(targets: &'a Raw, names: &mut Vec<&'a str>) {
    match &targets.kind {
        RawKind::Text(text) => {
            let words = text.split(['(', ')']).map(str::trim);
            names.extend(words.filter(|word| !word.is_empty() && word.parse::<Target>().is_err()));
        }
        RawKind::List(items) => items.iter().for_each(|item| collect_names(item, names)),
        _ => {}
    }
}

/// Returns the targets in a value, also those in a list or in `not(…)`.
fn target_words(raw: &Raw) -> Vec<&str> {
    match &raw.kind {
        RawKind::Text(text) => {
            let negated = text.trim().strip_prefix("not(").and_then(|rest| rest.strip_suffix(')'));
            negated.unwrap_or(text).split(',').map(str::trim).collect()
        }
        RawKind::List(items) => items.iter().flat_map(target_words).collect(),
        _ => Vec::new(),
    }
}

/// Replaces a range of one point, so that equal schedules are equal values.
fn normalized(delay: Delay) -> Delay {
    if let Delay::Uniform(low, high) = delay { Delay::between(low, high) } else { delay }
}

impl Parser<'_> {
    /// Reads all faults.
    pub(super) fn faults(&mut self, sections: &Sections) -> Vec<PlannedFault> {
        let Some(entry) = self.root.entry("fault") else { return Vec::new() };
        let RawKind::List(items) = &entry.value.kind else {
            let error = ParamError::new(entry.at.clone(), "`fault` must be an array of tables".to_owned());
            self.error(error.help("write `[[fault]]` above each fault"));
            return Vec::new();
        };
        items.iter().filter_map(|item| self.fault(item, sections)).collect()
    }

    fn fault(&mut self, item: &Raw, sections: &Sections) -> Option<PlannedFault> {
        let RawKind::Table(entries) = &item.kind else {
            self.error(
                item.error("a fault must be a table")
                    .help("write `[[fault]]`, followed by a line such as `crash = { … }`"),
            );
            return None;
        };
        let hosted = if self.runs_programs() { self.tables.backend_faults() } else { &[] };
        let kinds = || self.tables.faults.iter().chain(hosted).map(|kind| kind.name);
        if entries.is_empty() {
            self.error(item.error("missing fault type").help(suggest("", kinds())));
            return None;
        }
        let known: Vec<(&Entry, &'static FaultType)> = entries
            .iter()
            .filter_map(|entry| Some((entry, self.tables.all_faults().find(|kind| kind.name == entry.key)?)))
            .collect();
        let mut misplaced = false;
        for entry in entries.iter().filter(|entry| known.iter().all(|(known, _)| known.key != entry.key)) {
            let error = ParamError::new(entry.at.clone(), format!("unknown fault type `{}`", entry.key));
            let help = match known.first() {
                Some((_, kind)) if belongs_inside(kind, &entry.key) => {
                    misplaced = true;
                    format!("`{}` belongs inside `{} = {{ … }}`", entry.key, kind.name)
                }
                _ => hints::of_fault(entry)
                    .or_else(|| self.suggest_place(&entry.key, "fault"))
                    .unwrap_or_else(|| suggest(&entry.key, kinds())),
            };
            self.errors.push(error.help(help));
        }
        for (entry, _) in known.iter().skip(1) {
            let error = ParamError::new(
                entry.at.clone(),
                format!("more than one fault type in a `[[fault]]`: `{}`", entry.key),
            );
            self.error(error.help("write another `[[fault]]` above it"));
        }
        let (entry, kind) = *known.first().filter(|_| !misplaced)?; // Misplaced keys are missing from the table.
        self.plan_fault(entry, kind, sections)
    }

    fn plan_fault(&mut self, entry: &Entry, kind: &'static FaultType, sections: &Sections) -> Option<PlannedFault> {
        let before = self.errors.len();
        if let Some(backend) = self.tables.backend.filter(|_| self.tables.fault(kind.name).is_none()) {
            self.errors.extend(backend.validate_fault(entry, self.runs_programs().then_some(self.root)).err());
        }
        self.validate_pause(entry, kind);
        self.validate_reactive(entry, kind);
        let raw = &entry.value;
        let mut own: Vec<&str> = sections.protocol.iter().flat_map(|protocol| protocol.target_names()).collect();
        if self.runs_programs() && sections.protocol.is_none() {
            // The programs have not been loaded, so any name may be that of a service.
            let targets = raw.entries().iter().filter(|entry| TARGET_KEYS.contains(&&*entry.key));
            targets.for_each(|target| collect_names(&target.value, &mut own));
        }
        if let Some(protocol) = sections.protocol {
            let words = raw.entries().iter().flat_map(|entry| target_words(&entry.value));
            own.extend(words.filter(|word| protocol.has_numbered_target(word)));
        }
        let mut written = with_position_of_key(entry);
        if let RawKind::Table(entries) = &mut written.kind
            && self.runs_programs()
        {
            let groups = entries.iter_mut().filter(|entry| entry.key == "groups");
            groups.for_each(|groups| resolve_partition(&mut groups.value, sections));
            let triggers = entries.iter_mut().filter(|entry| entry.key == "on-message");
            triggers.for_each(|trigger| resolve_trigger(&mut trigger.value, sections));
            if self.root.get("recorded").is_some() {
                let targets =
                    entries.iter_mut().filter(|entry| entry.key != "groups" && TARGET_KEYS.contains(&&*entry.key));
                targets.for_each(|target| resolve_nodes(&mut target.value, sections));
            }
        }
        let args = self.table_naming(kind.name, &[kind.params, SCHEDULE], &written, &own);
        self.validate_endpoints(kind.params, raw, sections);
        self.validate_endpoints(SCHEDULE, raw, sections);
        if !matches!(raw.kind, RawKind::Table(_)) {
            return None;
        }
        let start = self.start(entry, &args, sections);
        if let Some(start) = &start {
            self.validate_trigger_targets(kind, raw, &args, start);
        }
        let of_trigger = raw.get("on-message").and_then(|trigger| trigger.get("kind"));
        let of_link = raw
            .get("message")
            .filter(|_| is_protocol_fault(kind) || FAULTS.iter().any(|known| known.name == kind.name));
        of_link.into_iter().for_each(|name| self.validate_message(name, "", sections));
        let prefix = if self.runs_programs() { "" } else { UNSYNCED };
        of_trigger.into_iter().for_each(|name| self.validate_message(name, prefix, sections));
        self.validate_lasting(kind, raw, &args);
        self.validate_window(raw, &args, sections);
        if self.errors.len() > before {
            return None;
        }
        let start = start?;
        let end = [heal_at(sections), span(&sections.top, "duration")].into_iter().flatten().min();
        let instant = |span| Instant::ZERO + span;
        Some(PlannedFault {
            kind,
            from: span(&args, "since").map_or(Instant::ZERO, instant),
            until: span(&args, "until").or(end).map_or(Instant::MAX, instant),
            times: match (args.get("times"), &start) {
                (Some(Value::Count(times)), _) => *times as u32,
                (_, Start::Every(..)) => u32::MAX,
                (_, Start::At(_) | Start::When(..)) => 1,
            },
            start,
            lasting: args.get("for").map(|_| normalized(args.delay("for"))),
            permanent: matches!(args.get("permanent"), Some(Value::Flag(true))),
            is_generated: false,
            args: args.only(kind.params),
        })
    }

    /// Reads when the fault is injected.
    fn start(&mut self, entry: &Entry, args: &Args, sections: &Sections) -> Option<Start> {
        let written: Vec<&Entry> = STARTS.iter().filter_map(|name| entry.value.entry(name)).collect();
        if written.is_empty() {
            let error = ParamError::new(entry.at.clone(), format!("`{}` has no injection time or trigger", entry.key));
            self.error(
                error.help("write a trigger such as `at = \"5s\"`, `every = [\"1s\", \"3s\"]`, `when = { committed = 10 }`, `after = …` or `on-message = { kind = … }`"),
            );
        }
        let first = written.first()?;
        let combines = |second: &Entry| first.key == "when" && matches!(second.key.as_str(), "after" | "on-message");
        for (place, second) in
            written.iter().enumerate().skip(1).filter(|(place, second)| *place > 1 || !combines(second))
        {
            let error = ParamError::new(
                second.at.clone(),
                format!("`{}` cannot be combined with `{}`", second.key, written[place - 1].key),
            );
            self.error(error.help(
                "use one of `at`, `every`, `when`, `after` and `on-message` (`when` can be combined with the last \
                 two); for a second schedule, add another `[[fault]]`",
            ));
        }
        let delay = entry.value.entry("delay");
        match (first.key.as_str(), args.get(&first.key)?) {
            ("at" | "every", _) if delay.is_some() => {
                let error =
                    ParamError::new(delay?.at.clone(), format!("`delay` cannot be combined with `{}`", first.key));
                self.error(
                    error.help(
                        "`delay` is the time between a trigger (`when`, `after` or `on-message`) and the injection",
                    ),
                );
                None
            }
            ("at", Value::Span(at)) => Some(Start::At(Instant::ZERO + *at)),
            ("every", Value::Delay(interval)) => {
                if interval.longest() == Span::ZERO {
                    self.error(first.value.error("a zero interval would inject the fault endlessly at one instant"));
                }
                Some(Start::Every(normalized(*interval)))
            }
            ("when", Value::Table(when)) if when.iter().next().is_none() => {
                let known: Vec<String> = WHEN.iter().map(|param| format!("`{}`", param.name)).collect();
                self.error(
                    first
                        .value
                        .error("the trigger has no condition")
                        .help(format!("use one or more of {}", known.join(", "))),
                );
                None
            }
            _ => {
                self.validate_milestone(entry, args, sections);
                let delay = match (delay, args.get("delay")) {
                    (None, _) => (Span::ZERO, Span::ZERO),
                    (Some(_), Some(Value::Spans(low, high))) => (*low, *high),
                    (Some(_), _) => return None, // Reported when its shape was read.
                };
                Trigger::from_args(args).map(|trigger| Start::When(trigger, delay))
            }
        }
    }

    /// Reports a milestone after which a fault is to be injected, but which the protocol does not
    /// have.
    fn validate_milestone(&mut self, entry: &Entry, args: &Args, sections: &Sections) {
        let (Some(raw), Some(protocol)) = (entry.value.get("after"), sections.protocol) else { return };
        let Some(Value::Text(name)) = args.get("after") else { return }; // Reported when its shape was read.
        let occasions = [DEPOSED_LEADER, SURPRISE].into_iter().filter(|_| !self.runs_programs());
        let known = Vec::from_iter(protocol.milestones.iter().map(|milestone| milestone.name).chain(occasions));
        if let Some((program, _)) = self.program.as_ref().filter(|_| name.starts_with(CrashSite::PREFIX)) {
            if !has_crash_sites(program) {
                self.error(raw.error("crash sites are not enabled").help("write `crash-sites = true` in [program]"));
            }
        } else if let Some((program, _)) = self.program.as_ref().filter(|_| name == BETWEEN_READINGS) {
            if clock_readers(program).is_empty() {
                let help = "name the groups in [program], as in `clock-readings = [\"server\"]`";
                self.error(raw.error("no group tracks its clock readings").help(help));
            }
        } else if !self.is_property(name) && !known.contains(&name.as_str()) {
            let error = raw.error(format!("{} has no milestone `{name}`", protocol.name));
            self.error(error.help(suggest(name, known)));
        }
    }

    /// Reports a message type that the protocol does not have. A custom protocol may declare only
    /// some of its types, so only a misspelling of those is an error. A saved case must load as it
    /// was written. The name may begin with `prefix`.
    pub(super) fn validate_message(&mut self, raw: &Raw, prefix: &str, sections: &Sections) {
        let (RawKind::Text(name), Some(protocol), None) = (&raw.kind, sections.protocol, self.root.get("recorded"))
        else {
            return;
        };
        let name = name.strip_prefix(prefix).unwrap_or(name);
        let known = || protocol.messages.iter().copied().chain(["Request", "Answer"]);
        // `Vote/5` is of the fifth Raft group. Protocols list only the first groups.
        let listed = match name.rsplit_once('/') {
            Some((base, group)) if matches!(group.parse(), Ok(2..=8_u8)) => format!("{base}/2"),
            _ => name.to_owned(),
        };
        let is_request = self.runs_programs() && protocol.lists_all_messages && name.starts_with(REQUEST_PREFIX);
        if is_request || known().any(|kind| kind == name || kind == listed) {
            return;
        }
        let lowercase: Vec<String> = known().map(str::to_lowercase).collect();
        let near = nearest(name, lowercase.iter().map(String::as_str));
        let help = match known().find(|kind| Some(&*kind.to_lowercase()) == near) {
            _ if protocol.messages.is_empty() => return,
            Some(kind) => format!("did you mean `{kind}`?"),
            None if protocol.lists_all_messages => {
                format!("its message types are `{}`", Vec::from_iter(known()).join("`, `"))
            }
            None => return,
        };
        self.error(raw.error(format!("`{}` has no message type `{name}`", protocol.name)).help(help));
    }

    /// Reports the targets `it` and `sender` in a fault without a trigger.
    fn validate_trigger_targets(&mut self, kind: &FaultType, raw: &Raw, args: &Args, start: &Start) {
        let (Start::At(_) | Start::Every(..)) = start else { return };
        for param in kind.params {
            let speaks = match args.get(param.name) {
                Some(Value::Target(target)) => target.speaks_of_trigger(),
                Some(Value::Groups(groups)) => groups.iter().any(|group| group.speaks_of_trigger()),
                _ => false,
            };
            if let (true, Some(raw)) = (speaks, raw.get(param.name)) {
                let error = raw.error("this target requires a trigger, but the fault is scheduled by time");
                self.error(error.help("`it` and `sender` require `when`, `after` or `on-message`"));
            }
        }
    }

    /// Reports `for` and `permanent` on instantaneous faults, and both of them on one fault.
    fn validate_lasting(&mut self, kind: &FaultType, raw: &Raw, args: &Args) {
        let permanent = raw.entry("permanent").filter(|_| matches!(args.get("permanent"), Some(Value::Flag(true))));
        for entry in [raw.entry("for"), permanent].into_iter().flatten().filter(|_| kind.instantaneous) {
            let error =
                ParamError::new(entry.at.clone(), format!("`{}` does not apply to an instantaneous fault", entry.key));
            self.error(error.help(format!("`{}` cannot be undone: remove `{}`", kind.name, entry.key)));
        }
        if let (Some(lasting), Some(_), false) = (raw.entry("for"), permanent, kind.instantaneous) {
            let error = ParamError::new(lasting.at.clone(), "`for` does not apply to a permanent fault");
            self.error(error.help("a permanent fault never ends: remove `for` or `permanent`"));
        }
    }

    /// Reports a fault that can never be injected: after the end of the run, not before the heal,
    /// or in an empty window.
    fn validate_window(&mut self, raw: &Raw, args: &Args, sections: &Sections) {
        if raw.get("at").is_some() {
            for entry in ["since", "until", "times"].iter().filter_map(|name| raw.entry(name)) {
                let error = ParamError::new(entry.at.clone(), format!("`{}` cannot be combined with `at`", entry.key));
                self.error(error.help("a fault with `at` is injected once, at that time"));
            }
        }
        let (heal, end) = (heal_at(sections), span(&sections.top, "duration"));
        // At the same instant the heal comes first; after it, only permanent faults are still
        // injected.
        let permanent = args.get("permanent") == Some(&Value::Flag(true));
        for name in ["at", "since", "until"] {
            let (Some(at), Some(raw)) = (span(args, name), raw.get(name)) else { continue };
            if let Some(end) = end.filter(|end| at > *end) {
                self.error(raw.error(format!("{at} is after the end of the run at {end}")));
            } else if let Some(heal) = heal.filter(|heal| at > *heal || (at == *heal && name == "at" && !permanent)) {
                let error = raw.error(format!("{at} is not before the heal at {heal}, which ends all faults"));
                let help = "the faults of programs end before the run does; raise `duration`";
                self.error(if self.root.get("heal").is_none() { error.help(help) } else { error });
            }
        }
        if let (Some(from), Some(until), Some(raw)) = (span(args, "since"), span(args, "until"), raw.get("until"))
            && until < from
        {
            self.error(raw.error(format!("`until` is before `since`, which is {from}")));
        }
    }
}

fn belongs_inside(kind: &FaultType, key: &str) -> bool {
    kind.params.iter().chain(SCHEDULE).any(|param| param.name == key)
}

fn heal_at(sections: &Sections) -> Option<Span> {
    span(sections.heal.as_ref()?, "at")
}

/// Returns the table of a fault with the position of its key, where missing keys are reported.
fn with_position_of_key(entry: &Entry) -> Raw {
    match &entry.value.kind {
        RawKind::Table(_) => Raw { at: entry.at.clone(), ..entry.value.clone() },
        _ => entry.value.clone(),
    }
}

/// Replaces the names of nodes by their ids. A case must inject exactly the recorded fault, whereas
/// the name of a group would be a random choice, even of one node.
fn resolve_nodes(target: &mut Raw, sections: &Sections) {
    let names = sections.protocol.map_or(&[][..], |protocol| protocol.node_names.0);
    match &mut target.kind {
        RawKind::List(items) => items.iter_mut().for_each(|item| resolve_nodes(item, sections)),
        RawKind::Text(name) => {
            if let Some(index) = names.iter().position(|known| known == name) {
                *name = NodeId::at(index).to_string();
            }
        }
        _ => {}
    }
}

fn resolve_partition(groups: &mut Raw, sections: &Sections) {
    if let RawKind::List(groups) = &mut groups.kind {
        groups.iter_mut().for_each(|group| resolve_services(group, sections));
    }
}

/// The targets of a nested table have only the built-in words, so they need node ids.
fn resolve_trigger(trigger: &mut Raw, sections: &Sections) {
    let RawKind::Table(entries) = &mut trigger.kind else { return };
    for entry in entries.iter_mut().filter(|entry| TARGET_KEYS.contains(&&*entry.key)) {
        if sections.protocol.is_none() {
            // The programs have not been loaded, so any name may be that of a service.
            entry.value.kind = RawKind::Text("all".to_owned());
        }
        resolve_services(&mut entry.value, sections);
    }
}

/// Replaces the names of services and their nodes in a set of nodes by node ids.
fn resolve_services(group: &mut Raw, sections: &Sections) {
    let Some(protocol) = sections.protocol else { return };
    let names = protocol.node_names.0;
    let kinds = protocol.node_kinds(&Args::default(), names.len());
    let resolve = |item: &Raw| {
        let RawKind::Text(name) = &item.kind else { return None };
        let nodes = match names.iter().position(|known| known == name) {
            Some(index) => vec![NodeId::at(index)],
            None => kinds.iter().find(|(kind, nodes)| kind == name && !nodes.is_empty())?.1.clone(),
        };
        Some(
            nodes
                .iter()
                .map(|node| Raw { at: item.at.clone(), kind: RawKind::Text(node.to_string()) })
                .collect::<Vec<_>>(),
        )
    };
    if let RawKind::List(items) = &mut group.kind {
        *items = items.iter().flat_map(|item| resolve(item).unwrap_or_else(|| vec![item.clone()])).collect();
    } else if let Some(nodes) = resolve(group) {
        group.kind = RawKind::List(nodes);
    }
}
