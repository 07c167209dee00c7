//! The entries of the properties that a run can violate.

use std::path::Path;

use super::pages::{escape, sentence};
use super::{Writer, distinct, summary};
use crate::scenario::describe::catalog::Meaning;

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
        self.pages.paragraph(
            "A violation is named after its [check](checks.md#checks) and its property, operation or level. The suffixes \
             `-process` and `-realtime` mark an anomaly that needs that order. An example enables the \
             property, runs a planted bug that violates it, or expects that violation.",
        );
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
            // Its owners link to a property, and are named here only to tell its meanings apart.
            self.pages.paragraph(&match docs.len() {
                1 => sentence(doc),
                _ => format!("For {}: {}.", escape(&owners.join(", ")), escape(doc)),
            });
            self.details(name, doc).iter().for_each(|text| self.pages.paragraph(text));
        }
        let expectation = || format!("expect.verdict.violation=\"{name}\"");
        let key =
            self.examples.enabling_keys().find(|(property, _)| *property == name).map(|(_, line)| line.to_owned());
        self.pages.example(&key.or_else(|| self.planted_example(name)).unwrap_or_else(expectation));
    }

    /// Returns the command that runs the first planted bug which this check or property catches.
    pub(super) fn planted_example(&self, signature: &str) -> Option<String> {
        let bugs = self.tables.protocols.iter().flat_map(|it| it.bugs.iter().map(move |bug| (it.name, bug)));
        let caught = bugs.filter(|(_, bug)| bug.caught_by == signature || check(bug.caught_by) == signature);
        let mut files = caught.map(|(protocol, bug)| format!("scenarios/negative/{protocol}-{}.toml", bug.name));
        let file = files.find(|file| Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file).exists())?;
        Some(format!("shaketable run {file}"))
    }
}
