//! The entries of the properties that a run can violate.

use std::path::Path;

use shaketable_commands::describe::catalog::Meaning;

use super::pages::{escape, link, sentence};
use super::{Writer, distinct, summary};
use crate::common::ROOT;

/// Returns the name under which reports show a property.
pub(super) fn signature(meaning: &Meaning) -> &str {
    meaning.names.iter().find(|name| name.contains('/')).expect("a property has a signature")
}

fn check(signature: &str) -> &str {
    signature.split('/').next().unwrap_or(signature)
}

impl Writer<'_> {
    /// Writes one entry for each signature, with its meaning in each protocol or workload.
    pub(super) fn properties(&mut self) {
        let all = Vec::from_iter(self.all.iter().filter(|meaning| meaning.page == Some("properties")));
        let mut signatures = distinct(all.iter().map(|meaning| signature(meaning)));
        signatures.sort_unstable();
        for group in signatures.chunk_by(|one, other| check(one) == check(other)) {
            let target = self.pages.heading(2, &format!("`{}`", check(group[0])), "");
            self.pages.index_group(check(group[0]), &target);
            for name in group {
                self.property(name, &Vec::from_iter(all.iter().copied().filter(|it| signature(it) == *name)));
            }
        }
    }

    fn property(&mut self, name: &str, meanings: &[&Meaning]) {
        let target = self.pages.heading(3, &format!("`{name}`"), "");
        self.pages.index_entry(&name[check(name).len() + 1..], &target);
        self.pages.link_mentions(format!("`{name}`"), &target);
        let docs = distinct(meanings.iter().map(|meaning| summary(meaning)));
        for doc in &docs {
            let same = meanings.iter().filter(|meaning| summary(meaning) == *doc);
            let owners = Vec::from_iter(same.filter_map(|meaning| meaning.kind.strip_prefix("a property of ")));
            let owners = Vec::from_iter(owners.iter().flat_map(|owners| owners.split(", ")).map(|it| self.owner(it)));
            let owners = if owners.is_empty() { String::new() } else { format!(" Applies to: {}.", owners.join(", ")) };
            self.pages.paragraph(&format!("{}{owners}", sentence(doc)));
            self.details(name, doc).iter().for_each(|text| self.pages.paragraph(text));
        }
        if let Some((_, setting)) = self.examples.enabling_keys().find(|(property, _)| *property == name) {
            self.pages.paragraph("A setting like this one enables the check:");
            self.pages.code("toml", &setting);
        } else if !self.planted_example(name) {
            self.pages.code(
                "toml",
                &format!("[expect]   # to expect this violation\nverdict = {{ violation = \"{name}\" }}"),
            );
        }
    }

    /// Returns what a property applies to, as a link if that is a built-in protocol.
    fn owner(&self, name: &str) -> String {
        self.tables.protocol(name).map_or_else(|| escape(name), |_| link(name, &format!("protocols.md#{name}")))
    }

    /// Writes the command that runs the first planted bug which this check or property catches.
    /// Returns whether there is such a bug.
    pub(super) fn planted_example(&mut self, signature: &str) -> bool {
        let bugs = self.tables.protocols.iter().flat_map(|it| it.bugs.iter().map(move |bug| (it.name, bug)));
        let caught = bugs.filter(|(_, bug)| bug.caught_by == signature || check(bug.caught_by) == signature);
        let mut files = caught.map(|(protocol, bug)| format!("scenarios/negative/{protocol}-{}.toml", bug.name));
        let exists = |file: &String| Path::new(ROOT).join(file).exists();
        let Some(file) = files.find(exists) else { return false };
        self.pages.code("sh", &format!("shaketable run {file}   # a planted bug that this check catches"));
        true
    }
}
