//! `explain NAME`: everything that a name means in a scenario file.

use shaketable_histories::models::{self, Model};
use shaketable_reports::command;
use shaketable_sim::faults::trigger::{ON_MESSAGE, WHEN};
use shaketable_sim::faults::{FaultType, SCHEDULE, target};
use shaketable_sim::param::{DefaultValue, Param, Shape, nearest};
use shaketable_sim::plan::CLIENTS;
use shaketable_sim::plan::guarantee::LEVELS;
use shaketable_sim::protocol::internal::split_property;
use shaketable_sim::run::Coverage;

use super::layout::{Page, column, unbroken};
use crate::programs;
use crate::programs::keys::{self, PROGRAM, WorkloadEntry, operations};
use crate::registry::{Bug, CHECKS, ProtocolType, WorkloadType};
use crate::scenario::tables::{SECTIONS, TOP, Tables};

/// Returns what a name means in a scenario file: a protocol, a planted bug, a kind of fault, a
/// check or property, a workload, a target, a table, a key, a count of `reach` or a milestone. A
/// name with several meanings gets all of them.
///
/// # Errors
/// If the name is unknown: a sentence that suggests the nearest one.
pub(crate) fn explain(name: &str, tables: &Tables) -> Result<String, String> {
    explainer(tables)(name)
}

/// Returns [`explain`] for these tables, which it indexes once.
pub(crate) fn explainer(tables: &Tables) -> impl Fn(&str) -> Result<String, String> {
    let all = meanings(tables);
    move |name| look_up(name, &all)
}

fn look_up(name: &str, all: &[Meaning]) -> Result<String, String> {
    let bare = name.trim_matches(['[', ']']);
    // Most checks name their violations after an operation, an anomaly or a user's own property.
    let check = bare.split_once('/').map(|(check, _)| check).filter(|check| {
        split_property(name).is_some() || (*check != "invariant" && CHECKS.iter().any(|(known, _)| known == check))
    });
    let general = ["-process", "-realtime"].into_iter().find_map(|order| bare.strip_suffix(order));
    let mut candidates = [bare].into_iter().chain(general).chain(check);
    let bare = candidates.find(|candidate| all.iter().any(|meaning| meaning.has_name(candidate))).unwrap_or(bare);
    let mut page = Page::default();
    for meaning in all.iter().filter(|meaning| meaning.has_name(bare)) {
        page.gap();
        page.line(&format!("{bare}: {}", meaning.kind));
        page.line("");
        (meaning.write)(&mut page);
    }
    match page.text() {
        text if !text.is_empty() => Ok(text),
        _ => {
            let names = all.iter().flat_map(|meaning| meaning.names.iter().map(String::as_str));
            Err(match nearest(bare, names) {
                Some(near) => format!("unknown name `{bare}`; did you mean `{near}`?"),
                None => format!("unknown name `{bare}`; `{}` shows the lists of names", command("list --help")),
            })
        }
    }
}

/// One meaning of one or more names.
struct Meaning {
    names: Vec<String>,
    kind: String,
    write: Box<dyn Fn(&mut Page)>,
}

impl Meaning {
    fn new(names: &[&str], kind: impl Into<String>, write: impl Fn(&mut Page) + 'static) -> Meaning {
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        Meaning { names, kind: kind.into(), write: Box::new(write) }
    }

    fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|known| known == name)
    }
}

/// Returns the violations, gaps, remarks and patterns that reports name.
fn reported_names() -> impl Iterator<Item = Meaning> {
    include_str!("reported.txt").split("\n[").skip(1).flat_map(|section| {
        let (kind, entries) = section.split_once(']').expect("a section has a title");
        let entries = entries.lines().filter_map(|line| line.split_once(": "));
        entries.map(move |(name, doc)| Meaning::new(&[name], kind, move |page| page.paragraph(2, doc)))
    })
}

fn meanings(tables: &Tables) -> Vec<Meaning> {
    let mut all = Vec::new();
    for protocol in tables.protocols {
        all.push(Meaning::new(&[protocol.name], "a protocol", |page| write_protocol(page, protocol)));
        for bug in &protocol.bugs {
            let full = format!("{}/{}", protocol.name, bug.name);
            let kind = format!("a planted bug of {}", protocol.name);
            all.push(Meaning::new(&[&full, bug.name], kind, |page| write_bug(page, protocol, bug)));
        }
        for milestone in protocol.milestones {
            let kind = format!("a coverage point (milestone) of {}, for `[expect] reach`", protocol.name);
            all.push(Meaning::new(&[milestone.name], kind, |page| page.paragraph(2, milestone.doc)));
        }
        for (name, doc) in protocol.targets.iter().chain(&protocol.numbered_targets) {
            let kind = format!("a fault target for {}", protocol.name);
            all.push(Meaning::new(&[name], kind, |page| page.paragraph(2, doc)));
        }
        for property in &protocol.properties {
            let names = [property.name, &format!("invariant/{}", property.name)];
            // A property that several protocols share is explained once, with the first of them.
            let has_it = |other: &&ProtocolType| {
                other.properties.iter().any(|same| same.name == property.name && same.doc == property.doc)
            };
            let owners: Vec<&str> = tables.protocols.iter().filter(has_it).map(|owner| owner.name).collect();
            if owners.first() == Some(&protocol.name) {
                let kind = format!("a property of {}", owners.join(", "));
                all.push(Meaning::new(&names, kind, |page| page.paragraph(2, property.doc)));
            }
        }
    }
    all.extend(
        tables.all_faults().map(|kind| Meaning::new(&[kind.name], "a fault type", |page| write_fault(page, kind))),
    );
    if tables.protocol(PROGRAM).is_none() {
        all.push(Meaning::new(&[PROGRAM], "a protocol", write_program));
        for (name, doc) in
            [(keys::NO_UNPLANNED_EXIT, keys::NO_UNPLANNED_EXIT_DOC), keys::READY_AFTER_HEAL, keys::VALID_RESULTS]
        {
            let names = [name, &format!("invariant/{name}")];
            all.push(Meaning::new(&names, "a property of programs", move |page| page.paragraph(2, doc)));
        }
    }
    for WorkloadEntry { name, doc, params, properties } in programs::workloads() {
        all.push(Meaning::new(&[name], "a workload of programs", move |page| {
            page.paragraph(2, doc);
            write_params(page, "Keys of `[clients]`", params);
            write_names(page, "Properties", properties.iter().map(|property| (property.name, property.doc)));
        }));
        for property in properties {
            let names = [property.name, &format!("invariant/{}", property.name)];
            let kind = format!("a property of the workload `{name}`");
            all.push(Meaning::new(&names, kind, |page| page.paragraph(2, property.doc)));
        }
    }
    all.push(Meaning::new(&["fault"], "a fault to inject, under `[[fault]]`", write_schedule));
    all.extend(
        tables
            .workloads
            .iter()
            .map(|workload| Meaning::new(&[workload.name], "a workload", |page| write_workload(page, workload))),
    );
    all.extend(models::all().map(|model| {
        Meaning::new(&[model.name], format!("a model for `{}`", command("check")), move |page| write_model(page, model))
    }));
    let checks = CHECKS.iter().chain(super::PROGRAM_CHECKS);
    all.extend(checks.map(|(name, doc)| Meaning::new(&[name], "a check", |page| page.paragraph(2, doc))));
    all.extend(reported_names());
    all.extend(LEVELS.iter().map(|(name, doc)| {
        Meaning::new(&[name], "a consistency level, for `level` in `[check]`", |page| write_level(page, name, doc))
    }));
    all.extend(target::WORDS.iter().map(|(word, doc)| {
        Meaning::new(&[word, word.split('(').next().unwrap_or(word)], "a fault target", |page| page.paragraph(2, doc))
    }));
    all.extend(SECTIONS.iter().map(|section| {
        let kind = format!("the table `[{}]`", section.name);
        Meaning::new(&[section.name], kind, |page| {
            page.paragraph(2, section.doc);
            write_params(page, "Keys", section.params);
        })
    }));
    all.extend(Coverage::NAMES.iter().map(|(name, doc)| {
        Meaning::new(&[name], "a coverage counter for `[expect] reach`", |page| page.paragraph(2, doc))
    }));
    add_keys(tables, &mut all);
    all
}

/// Adds every key of every table.
fn add_keys(tables: &Tables, all: &mut Vec<Meaning>) {
    let mut add = |place: String, params: &'static [Param]| add_table(&place, params, all);
    add("a top-level key".to_owned(), TOP);
    SECTIONS.iter().for_each(|section| add(format!("a key of `[{}]`", section.name), section.params));
    for protocol in tables.protocols {
        add(format!("a key of `[{}]`", protocol.name), protocol.params);
    }
    for (table, params) in PROGRAM_TABLES {
        add(format!("a key of {table}, for programs"), params);
    }
    for workload in tables.workloads {
        add(format!("a key of `[clients]`, with `workload = \"{}\"`", workload.name), workload.params);
    }
    for workload in programs::workloads() {
        add(format!("a key of `[clients]`, with `workload = \"{}\"` for programs", workload.name), workload.params);
    }
    for kind in tables.all_faults() {
        add(format!("a key of the fault `{}`", kind.name), kind.params);
    }
    add("a key of every fault".to_owned(), SCHEDULE);
    add("a fault trigger condition, in `when`".to_owned(), WHEN);
    add("a fault trigger condition, in `on-message`".to_owned(), ON_MESSAGE);
}

/// Adds the keys of a table, and those of the tables within it that have no name of their own.
fn add_table(place: &str, params: &'static [Param], all: &mut Vec<Meaning>) {
    for param in params {
        all.push(Meaning::new(&[param.name], place, |page| write_params(page, "", std::slice::from_ref(param))));
    }
    for param in params {
        let (Shape::Table(inner) | Shape::ChoiceOrTable(_, inner)) = param.shape else { continue };
        let unknown = inner.iter().filter(|key| !all.iter().any(|known| known.has_name(key.name)));
        for key in Vec::from_iter(unknown) {
            add_table(&format!("a key of `{}`, which is {place}", param.name), std::slice::from_ref(key), all);
        }
    }
}

fn write_protocol(page: &mut Page, protocol: &ProtocolType) {
    page.paragraph(2, protocol.doc);
    page.paragraph(2, &format!("Tolerates: {}", protocol.tolerates));
    for conditional in &protocol.hunt.guarantees {
        page.paragraph(2, &format!("Guarantees {} if {}", conditional.guarantee.name(), conditional.doc));
    }
    page.paragraph(2, &format!("Notation: {}", protocol.notation));
    let modes: Vec<&str> = protocol.hunt.modes.iter().map(|mode| mode.name).collect();
    if !modes.is_empty() {
        page.paragraph(2, &format!("Modes that hunts sample: {}", modes.join(", ")));
    }
    let defaults: Vec<String> = protocol.check_defaults.iter().map(|(key, value)| format!("{key} = {value}")).collect();
    if !defaults.is_empty() {
        page.paragraph(2, &format!("Defaults of `[check]`: {}", defaults.join(", ")));
    }
    write_params(page, &format!("Keys of `[{}]`", protocol.name), protocol.params);
    write_names(page, "Properties", protocol.properties.iter().map(|property| (property.name, property.doc)));
    write_names(
        page,
        "Coverage points (milestones)",
        protocol.milestones.iter().map(|milestone| (milestone.name, milestone.doc)),
    );
    write_names(page, "Protocol-specific targets", protocol.targets.iter().chain(&protocol.numbered_targets).copied());
    write_names(page, "Planted bugs", protocol.bugs.iter().map(|bug| (bug.name, bug.doc)));
}

/// The tables of scenarios of programs, each with its description.
const PROGRAM_TABLES: [(&str, &[Param]); 11] = [
    ("`[program]`", keys::PARAMS),
    ("`[program.maelstrom]`", keys::MAELSTROM_KEYS),
    ("`[program.groups.NAME]`", keys::GROUP),
    ("a group's `healthcheck`", keys::HEALTHCHECK),
    ("a mounted file that is a table", keys::MOUNTED_FILE),
    ("`[program.test]`", keys::TEST),
    ("`[program.operations]`, beside the operations", operations::SETTINGS),
    ("a step of an operation", operations::STEP),
    ("a condition that is a table", operations::CONDITION),
    ("a list, `NAME = { each = … }`", keys::LIST),
    ("`[clients]`", keys::PROGRAM_CLIENTS),
];

/// The keys of `[program]` that most scenarios need.
const COMMON_KEYS: [&str; 12] =
    ["compose", "test", "command", "groups", "env", "files", "setup", "init", "start", "log", "ports", "operations"];

fn write_program(page: &mut Page) {
    page.paragraph(2, keys::DOC);
    let common = COMMON_KEYS.iter().filter_map(|name| keys::PARAMS.iter().find(|param| param.name == *name));
    write_names(page, "The keys that most scenarios need", common.map(|param| (param.name, param.doc)));
    for (table, params) in PROGRAM_TABLES {
        write_params(page, &format!("Keys of {table}"), params);
    }
}

fn write_bug(page: &mut Page, protocol: &ProtocolType, bug: &Bug) {
    page.paragraph(2, bug.doc);
    if !bug.source.is_empty() {
        page.paragraph(2, &format!("Source: {}", bug.source));
    }
    page.paragraph(2, &format!("Caught by: {}", bug.caught_by));
    page.paragraph(2, &format!("To enable it: protocol = \"{}/{}\"", protocol.name, bug.name));
}

fn write_fault(page: &mut Page, kind: &FaultType) {
    page.paragraph(2, kind.doc);
    if kind.instantaneous {
        page.paragraph(2, "This fault is instantaneous, so `for` and `permanent` do not apply.");
    }
    write_params(page, "Keys", kind.params);
    let schedule = SCHEDULE.iter().map(|param| param.name).filter(|name| !(kind.instantaneous && is_duration(name)));
    let schedule: Vec<String> = schedule.map(|name| format!("`{name}`")).collect();
    page.gap();
    page.paragraph(2, &format!("Scheduling keys: {}; see `{}`.", schedule.join(", "), command("explain fault")));
}

fn is_duration(key: &str) -> bool {
    key == "for" || key == "permanent"
}

fn write_schedule(page: &mut Page) {
    page.paragraph(
        2,
        "Each `[[fault]]` contains one fault type, such as `crash = { node = \"leader\", at = \"5s\" }`. Its table \
         specifies the targets, the parameters and the schedule, with exactly one of `at`, `every` and `when`.",
    );
    write_params(page, "Keys of every fault", SCHEDULE);
    write_names(page, "Targets", target::WORDS.iter().copied());
}

fn write_workload(page: &mut Page, workload: &WorkloadType) {
    page.paragraph(2, workload.doc);
    write_params(page, "Keys of `[clients]`", workload.params);
    let common: Vec<String> = CLIENTS.iter().map(|param| format!("`{}`", param.name)).collect();
    page.gap();
    page.paragraph(2, &format!("Keys common to all workloads: {}.", common.join(", ")));
}

fn write_level(page: &mut Page, name: &str, doc: &str) {
    page.paragraph(2, doc);
    let models: Vec<&str> = models::all().filter(|model| model.levels.contains(&name)).map(|it| it.name).collect();
    if !models.is_empty() {
        page.paragraph(2, &format!("Models: {}", models.join(", ")));
    }
}

fn write_model(page: &mut Page, model: &'static Model) {
    page.paragraph(2, model.doc);
    let told = model.verbs.iter().map(|verb| (verb.name, verb.told()));
    let told: Vec<(&str, String)> = told.collect();
    write_names(page, "Operations", told.iter().map(|(name, doc)| (*name, doc.as_str())));
}

fn write_names<'a>(page: &mut Page, title: &str, names: impl Iterator<Item = (&'a str, &'a str)> + Clone) {
    let column = column(names.clone().map(|(name, _)| name));
    for (index, (name, doc)) in names.enumerate() {
        if index == 0 {
            page.gap();
            page.line(&format!("{title}:"));
        }
        page.row(2, column, name, doc);
    }
}

fn write_params(page: &mut Page, title: &str, params: &[Param]) {
    if params.is_empty() {
        return;
    }
    if !title.is_empty() {
        page.gap();
        page.line(&format!("{title}:"));
    }
    rows(page, 2, params);
}

fn rows(page: &mut Page, indent: usize, params: &[Param]) {
    let column = column(params.iter().map(|param| param.name));
    for param in params {
        page.row(indent, column, param.name, param.doc);
        let inner = indent + column;
        if !matches!(param.shape, Shape::Table(_)) {
            page.paragraph(inner + 2, &value_form(param));
        }
        match param.shape {
            Shape::Choice(words) => words.iter().for_each(|(word, doc)| choice(page, inner, words, word, doc)),
            Shape::Table(params) => rows(page, inner + 2, params),
            Shape::ChoiceOrTable(words, params) => {
                words.iter().for_each(|(word, doc)| choice(page, inner, words, word, doc));
                rows(page, inner + 2, params);
            }
            _ => {}
        }
    }
}

fn choice(page: &mut Page, indent: usize, words: &[(&str, &str)], word: &str, doc: &str) {
    let column = column(words.iter().map(|(word, _)| *word)) + 2;
    page.row(indent + 2, column, &format!("\"{word}\""), doc);
}

/// Returns the form of a value and its default. An example is shown unless the default is one.
fn value_form(param: &Param) -> String {
    let default = param.default.value(&param.shape);
    let form = match param.shape {
        Shape::Choice(_) | Shape::ChoiceOrTable(..) | Shape::Text | Shape::Flag => param.shape.noun().to_owned(),
        Shape::Count(low, u64::MAX) => format!("an integer, at least {low}"),
        Shape::Count(low, high) => format!("an integer from {low} to {high}"),
        Shape::Delay | Shape::Target | Shape::Nodes => {
            format!("{}: {}", param.shape.noun(), param.shape.example().replace('`', ""))
        }
        shape if default.is_none() => format!("{}: {}", shape.noun(), shape.example().replace('`', "")),
        shape => shape.noun().to_owned(),
    };
    match (param.default, default) {
        (_, Some(value)) => format!("({form}; default: {})", unbroken(&value.to_string())),
        (DefaultValue::Required, None) => format!("({form}; required)"),
        (_, None) => format!("({form})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::stand_ins::tables;

    #[test]
    fn a_name_is_explained_in_all_its_meanings() {
        let names =
            ["raft", "forgets-vote", "crash", "jump", "kv", "network", "[[fault]]", "leader", "not", "loss", "crashes"];
        let texts = names.map(|name| explain(name, &tables()).expect("a meaning"));
        insta::assert_snapshot!(texts.join("\n----\n\n"));
    }

    #[test]
    fn an_unknown_name_is_met_with_the_nearest() {
        let unknown = |name| explain(name, &tables()).expect_err("unknown");
        assert_eq!(unknown("forget-vote"), "unknown name `forget-vote`; did you mean `forgets-vote`?");
        assert!(explain("env", &tables()).is_ok_and(|text| text.contains("`[program.groups.NAME]`")));
        assert_eq!(unknown("zebra"), "unknown name `zebra`; `shaketable list --help` shows the lists of names");
        assert_eq!(unknown(""), "unknown name ``; `shaketable list --help` shows the lists of names");
    }

    #[test]
    fn every_key_is_explained() {
        let tables = Tables::shipped();
        let sections = SECTIONS.iter().map(|section| section.params);
        let faults = tables.all_faults().map(|kind| kind.params);
        let programs = PROGRAM_TABLES.iter().map(|(_, params)| *params);
        let workloads = programs::workloads().into_iter().map(|workload| workload.params);
        let all = sections.chain(faults).chain(programs).chain(workloads).chain([TOP, SCHEDULE, WHEN, ON_MESSAGE]);
        let (mut pending, explain): (Vec<&Param>, _) = (all.flatten().collect(), explainer(&tables));
        while let Some(param) = pending.pop() {
            let text = explain(param.name).unwrap_or_else(|unknown| panic!("{unknown}"));
            assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
            if let Shape::Table(inner) | Shape::ChoiceOrTable(_, inner) = param.shape {
                pending.extend(inner);
            }
        }
    }

    #[test]
    fn the_common_keys_of_programs_exist_and_come_first() {
        let text = explain(PROGRAM, &Tables::shipped()).expect("a known name");
        let (first, _) = text.split_once("Keys of `[program]`").expect("the full list");
        for key in COMMON_KEYS {
            assert!(first.contains(&format!("\n  {key} ")), "{key}: {first}");
        }
    }

    #[test]
    fn a_shared_property_is_explained_once() {
        let text = explain("election-safety", &Tables::shipped()).expect("a known name");
        assert!(text.starts_with("election-safety: a property of raft, shards, "), "{text}");
        assert_eq!(text.matches("a property of").count(), 1, "{text}");
    }
}
