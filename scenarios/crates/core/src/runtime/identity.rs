//! The identity of a tested system: the content of everything that its programs have read.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shaketable_sim::base::text::first_items;

/// The maximum number of differing inputs to name.
const SHOWN_INPUTS: usize = 4;

/// The hash of each input, by a name that does not depend on the location of the project. It is
/// empty for Rust nodes, and in the files of releases that did not record it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SystemIdentity(pub BTreeMap<String, String>);

impl SystemIdentity {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the inputs of further runs. An input keeps its first hash, so that a later change
    /// remains visible.
    pub fn add(&mut self, other: SystemIdentity) {
        for (name, hash) in other.0 {
            self.0.entry(name).or_insert(hash);
        }
    }

    /// Names the inputs that differ, if any do. An input that only one side has read cannot have
    /// affected the other's runs, so it is no difference.
    pub fn difference(&self, other: &SystemIdentity) -> Option<String> {
        if self.is_empty() != other.is_empty() {
            return Some("an older release did not record the files".to_owned());
        }
        let differing = self.0.iter().filter(|(name, hash)| other.0.get(*name).is_some_and(|other| other != *hash));
        let names: Vec<&str> = differing.map(|(name, _)| name.as_str()).collect();
        // The status of a file usually changes with its content.
        let is_implied = |name: &str| name.strip_prefix(STATUS).is_some_and(|file| names.binary_search(&file).is_ok());
        let names: Vec<&str> = names.iter().copied().filter(|name| !is_implied(name)).collect();
        let text = first_items(&names, SHOWN_INPUTS, ", ").replace(char::is_control, " ");
        (!names.is_empty()).then_some(text)
    }
}

/// Begins the name of an input that is the existence, type and size of a file.
pub const STATUS: &str = "status of ";
