//! Every name that `explain` and the generated reference describe, collected from its declaration.

use shaketable_core::scenario::backend::{KeyTable, Reference, WorkloadEntry, WorkloadSet};
use shaketable_core::scenario::tables::{SECTIONS, TOP, Tables};
use shaketable_core::scenario::texts::{self, TextFile};
use shaketable_histories::models::{self, Model};
use shaketable_sim::check::CHECKS;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::leaders::ELECTION_SAFETY;
use shaketable_sim::faults::trigger::{ON_MESSAGE, WHEN};
use shaketable_sim::faults::{FaultType, SCHEDULE};
use shaketable_sim::param::{Param, Shape, target};
use shaketable_sim::plan::CLIENTS;
use shaketable_sim::plan::guarantee::LEVELS;
use shaketable_sim::protocol::ProtocolType;
use shaketable_sim::result::Coverage;
use shaketable_text::command;

/// One meaning of one or more names.
pub struct Meaning {
    pub names: Vec<String>,
    /// What the name stands for, such as "a fault type".
    pub kind: String,
    /// The page of the generated reference. `None` if another meaning lists this one.
    pub page: Option<&'static str>,
    /// The description in the declaration.
    pub summary: Summary,
    /// Further paragraphs, from [`texts`].
    pub details: Vec<&'static str>,
    pub blocks: Vec<Block>,
}

#[derive(Clone, Copy)]
pub enum Summary {
    Text(&'static str),
    Key(&'static Param),
}

pub enum Block {
    Paragraph(String),
    /// A paragraph that names the keys which all meanings of this kind have.
    CommonKeys(String),
    /// Names with their descriptions.
    Names {
        title: String,
        rows: Vec<(&'static str, String)>,
        listing: Listing,
    },
    /// The keys of the table with the dotted name `path`, in which capitals stand for any name.
    Keys {
        title: String,
        path: String,
        keys: &'static [Param],
    },
}

/// How the generated reference shows a list of names. `explain` always describes them.
#[derive(Clone, Copy)]
pub enum Listing {
    Full,
    /// As links to the entries on `page` whose headings are `prefix` and the name.
    Links {
        page: &'static str,
        prefix: &'static str,
    },
}

const PROPERTIES: Listing = Listing::Links { page: "properties", prefix: "invariant/" };

impl Meaning {
    pub fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|known| known == name)
    }

    fn paragraph(&mut self, text: String) -> &mut Meaning {
        self.blocks.push(Block::Paragraph(text));
        self
    }

    fn enumeration(&mut self, label: &str, items: Vec<String>) -> &mut Meaning {
        if items.is_empty() { self } else { self.paragraph(format!("{label}: {}", items.join(", "))) }
    }

    fn list(
        &mut self,
        title: &str,
        listing: Listing,
        rows: &mut dyn Iterator<Item = (&'static str, &str)>,
    ) -> &mut Meaning {
        let rows = Vec::from_iter(rows.map(|(name, doc)| (name, doc.to_owned())));
        if !rows.is_empty() {
            self.blocks.push(Block::Names { title: title.to_owned(), rows, listing });
        }
        self
    }

    fn keys(&mut self, title: &str, path: &str, keys: &'static [Param]) -> &mut Meaning {
        if !keys.is_empty() {
            self.blocks.push(Block::Keys { title: title.to_owned(), path: path.to_owned(), keys });
        }
        self
    }
}

/// Returns all meanings, in the order in which they are shown.
pub fn meanings(tables: &Tables) -> Vec<Meaning> {
    let mut catalog = Catalog(Vec::new());
    tables.protocols.iter().for_each(|protocol| catalog.add_protocol(protocol, tables));
    catalog.add_schedule();
    tables.all_faults().for_each(|fault| catalog.add_fault(fault));
    let backend = tables.backend_reference();
    if tables.backend.is_some() && tables.protocol(backend.protocol).is_none() {
        catalog.add_backend(&backend);
    }
    catalog.add_workloads(tables);
    catalog.add_workload_sets(&backend.workloads);
    catalog.add_checks(backend.checks);
    catalog.add_tables();
    catalog.add_keys(tables, &backend);
    catalog.add_texts(backend.texts);
    catalog.0
}

struct Catalog(Vec<Meaning>);

/// Returns the properties of a protocol. One that may have no leaders promises nothing about them.
pub(super) fn promises(protocol: &ProtocolType) -> impl Iterator<Item = &Property> {
    protocol.properties.iter().filter(|property| !(protocol.may_lack_leaders && **property == ELECTION_SAFETY))
}

impl Catalog {
    fn add(&mut self, page: Option<&'static str>, names: &[&str], kind: &str, doc: &'static str) -> &mut Meaning {
        self.0.push_mut(Meaning {
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            kind: kind.to_owned(),
            page,
            summary: Summary::Text(doc),
            details: Vec::new(),
            blocks: Vec::new(),
        })
    }

    fn add_property(&mut self, name: &str, owner: &str, doc: &'static str) {
        self.add(Some("properties"), &[name, &format!("invariant/{name}")], &format!("a property of {owner}"), doc);
    }

    fn add_protocol(&mut self, protocol: &ProtocolType, tables: &Tables) {
        let name = protocol.name;
        let targets = protocol.targets.iter().chain(&protocol.numbered_targets).copied();
        let meaning = self.add(Some("protocols"), &[name], "a protocol", protocol.doc);
        meaning.paragraph(format!("Tolerates: {}", protocol.tolerates));
        for conditional in &protocol.hunt.guarantees {
            meaning.paragraph(format!("Guarantees {} if {}", conditional.guarantee.name(), conditional.doc));
        }
        let defaults = protocol.check_defaults.iter().map(|(key, value)| format!("{key} = {value}"));
        meaning
            .paragraph(format!("Notation: {}", protocol.notation))
            .enumeration("Message types", protocol.messages.iter().map(|kind| (*kind).to_owned()).collect())
            .enumeration("Modes that hunts sample", protocol.hunt.modes.iter().map(|it| it.name.to_owned()).collect())
            .enumeration("Defaults of `[check]`", defaults.collect())
            .keys(&format!("Keys of `[{name}]`"), name, protocol.params)
            .list("Properties", PROPERTIES, &mut protocol.properties.iter().map(|it| (it.name, it.doc)))
            .list(
                "Coverage points (milestones)",
                Listing::Full,
                &mut protocol.milestones.iter().map(|it| (it.name, it.doc)),
            )
            .list("Protocol-specific targets", Listing::Full, &mut targets.clone())
            .list("Planted bugs", Listing::Full, &mut protocol.bugs.iter().map(|bug| (bug.name, bug.doc)));

        for bug in &protocol.bugs {
            let full = format!("{name}/{}", bug.name);
            let meaning = self.add(None, &[&full, bug.name], &format!("a planted bug of {name}"), bug.doc);
            if !bug.source.is_empty() {
                meaning.paragraph(format!("Source: {}", bug.source));
            }
            meaning.paragraph(format!("Caught by: {}", bug.caught_by));
            meaning.paragraph(format!("To enable it: protocol = \"{full}\""));
        }
        for milestone in protocol.milestones {
            let kind = format!("a coverage point (milestone) of {name}, for `[expect] reach`");
            self.add(None, &[milestone.name], &kind, milestone.doc);
        }
        for (target, doc) in targets {
            self.add(None, &[target], &format!("a fault target for {name}"), doc);
        }
        for property in &protocol.properties {
            // A property that several protocols share is explained once, with the first of them.
            let has_it = |other: &&ProtocolType| promises(other).any(|same| same == property);
            let owners: Vec<&str> = tables.protocols.iter().filter(has_it).map(|owner| owner.name).collect();
            if owners.first() == Some(&name) {
                self.add_property(property.name, &owners.join(", "), property.doc);
            }
        }
    }

    fn add_schedule(&mut self) {
        let doc = "Each `[[fault]]` contains one fault type, such as `crash = { node = \"leader\", at = \"5s\" }`. Its \
                   table specifies the targets, the parameters and the schedule, with `at`, `every`, `when`, `after` or \
                   `on-message`.";
        self.add(Some("faults"), &["fault"], "a fault to inject, under `[[fault]]`", doc)
            .keys("Keys of every fault", "fault.TYPE", SCHEDULE)
            .list("Targets", Listing::Full, &mut target::WORDS.iter().copied());
        for (word, doc) in target::WORDS {
            self.add(None, &[word, word.split('(').next().unwrap_or(word)], "a fault target", doc);
        }
    }

    fn add_fault(&mut self, fault: &FaultType) {
        let meaning = self.add(Some("faults"), &[fault.name], "a fault type", fault.doc);
        if fault.instantaneous {
            meaning.paragraph("This fault is instantaneous, so `for` and `permanent` do not apply.".to_owned());
        }
        let applies = |key: &&Param| !(fault.instantaneous && ["for", "permanent"].contains(&key.name));
        let schedule = Vec::from_iter(SCHEDULE.iter().filter(applies).map(|key| format!("`{}`", key.name))).join(", ");
        meaning.keys("Keys", &format!("fault.{}", fault.name), fault.params);
        let common = format!("Scheduling keys: {schedule}; see `{}`.", command("explain fault"));
        meaning.blocks.push(Block::CommonKeys(common));
    }

    fn add_backend(&mut self, backend: &Reference) {
        let Reference { protocol, doc, page, nodes, common_keys, tables, invariants, .. } = backend;
        let meaning = self.add(Some(page), &[protocol], "a protocol", doc);
        let listing = Listing::Links { page, prefix: backend.key_prefix };
        meaning.list("The keys that most scenarios need", listing, &mut common_keys.iter().map(|it| (it.name, it.doc)));
        for KeyTable { title, path, params } in tables {
            meaning.keys(&format!("Keys of {title}"), path, params);
        }
        for Property { name, doc } in invariants {
            self.add_property(name, nodes, doc);
        }
        // Its scenarios may declare a consensus group.
        if !self.0.iter().any(|known| known.has_name(ELECTION_SAFETY.name)) {
            self.add_property(ELECTION_SAFETY.name, nodes, ELECTION_SAFETY.doc);
        }
    }

    fn add_workloads(&mut self, tables: &Tables) {
        let common = Vec::from_iter(CLIENTS.iter().map(|key| format!("`{}`", key.name))).join(", ");
        for workload in tables.workloads {
            self.add(Some("workloads"), &[workload.name], "a workload", workload.doc)
                .keys("Keys of `[clients]`", "clients", workload.params)
                .blocks
                .push(Block::CommonKeys(format!("Keys common to all workloads: {common}.")));
        }
    }

    fn add_workload_sets(&mut self, sets: &[WorkloadSet]) {
        for WorkloadSet { nodes, workloads, shared_properties } in sets {
            for &WorkloadEntry { name, doc, params, properties } in workloads {
                self.add(Some("workloads"), &[name], &format!("a workload of {nodes}"), doc)
                    .keys("Keys of `[clients]`", "clients", params)
                    .list("Properties", PROPERTIES, &mut properties.iter().map(|it| (it.name, it.doc)));
                for property in properties.iter().filter(|_| shared_properties.is_empty()) {
                    self.add_property(property.name, &format!("the workload `{name}`"), property.doc);
                }
            }
            for property in shared_properties {
                self.add_property(property.name, nodes, property.doc);
            }
        }
    }

    fn add_checks(&mut self, of_backend: &'static [(&'static str, &'static str)]) {
        for (name, doc) in CHECKS.iter().chain(of_backend) {
            self.add(Some("checks"), &[name], "a check", doc);
        }
        for (name, doc) in LEVELS {
            let has_level = |model: &&Model| model.levels.iter().any(|level| level == name);
            self.add(Some("checks"), &[name], "a consistency level, for `level` in `[check]`", doc)
                .enumeration("Models", models::all().filter(has_level).map(|it| it.name.to_owned()).collect());
        }
        for model in models::all() {
            let verbs = Vec::from_iter(model.verbs.iter().map(|verb| (verb.name, verb.told())));
            self.add(Some("checks"), &[model.name], &format!("a model for `{}`", command("check")), model.doc).list(
                "Operations",
                Listing::Full,
                &mut verbs.iter().map(|(name, doc)| (*name, doc.as_str())),
            );
        }
    }

    fn add_tables(&mut self) {
        let doc = "A scenario is a TOML file. These keys precede its first table.";
        self.add(Some("keys"), &["scenario"], "the top level of a file", doc).keys("Keys", "", TOP);
        for section in SECTIONS {
            let kind = format!("the table `[{}]`", section.name);
            self.add(Some("keys"), &[section.name], &kind, section.doc).keys("Keys", section.name, section.params);
        }
        for (name, doc) in Coverage::NAMES.iter() {
            self.add(None, &[name], "a coverage counter for `[expect] reach`", doc);
        }
    }

    /// Adds every key of every table.
    fn add_keys(&mut self, tables: &Tables, backend: &Reference) {
        self.add_table("a top-level key", TOP);
        for section in SECTIONS {
            self.add_table(&format!("a key of `[{}]`", section.name), section.params);
        }
        for protocol in tables.protocols {
            self.add_table(&format!("a key of `[{}]`", protocol.name), protocol.params);
        }
        let nodes = backend.nodes;
        for KeyTable { title, params, .. } in &backend.tables {
            self.add_table(&format!("a key of {title}, for {nodes}"), params);
        }
        for workload in tables.workloads {
            self.add_table(&format!("a key of `[clients]`, with `workload = \"{}\"`", workload.name), workload.params);
        }
        for WorkloadEntry { name, params, .. } in backend.own_workloads() {
            self.add_table(&format!("a key of `[clients]`, with `workload = \"{name}\"` for {nodes}"), params);
        }
        for fault in tables.all_faults() {
            self.add_table(&format!("a key of the fault `{}`", fault.name), fault.params);
        }
        self.add_table("a key of every fault", SCHEDULE);
        self.add_table("a fault trigger condition, in `when`", WHEN);
        self.add_table("a fault trigger condition, in `on-message`", ON_MESSAGE);
    }

    /// Adds the keys of a table, and those of the tables within it that have no name of their own.
    fn add_table(&mut self, place: &str, params: &'static [Param]) {
        for param in params {
            self.add(None, &[param.name], place, param.doc).summary = Summary::Key(param);
        }
        for param in params {
            let (Shape::Table(inner) | Shape::ChoiceOrTable(_, inner)) = param.shape else { continue };
            let unknown = inner.iter().filter(|key| !self.0.iter().any(|known| known.has_name(key.name)));
            for key in Vec::from_iter(unknown) {
                self.add_table(&format!("a key of `{}`, which is {place}", param.name), std::slice::from_ref(key));
            }
        }
    }

    fn add_texts(&mut self, of_backend: &[TextFile]) {
        for texts::Entry { page, kind, names, paragraphs } in texts::entries(of_backend) {
            match self.0.iter_mut().find(|known| known.kind == kind && known.has_name(names[0])) {
                Some(known) => known.details.extend(paragraphs),
                // A custom program lacks the built-in protocols, and so it omits their details.
                None if page.is_none() => {}
                None => self.add(page, &names, kind, paragraphs[0]).details.extend(&paragraphs[1..]),
            }
        }
    }
}
