//! Counts the results of properties in a [`Coverage`].

use serde::{Deserialize, Serialize};

use super::{MAX_PROPERTIES, PropertyEvent, PropertyKind, PropertyState};
use crate::result::coverage::Coverage;
use crate::result::total::{Total, totals};

/// What a hosted node has stated about a property.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Declaration {
    /// The kind.
    pub kind: PropertyKind,
    /// The location in the node's source. It may be empty.
    pub location: String,
}

/// Of different declarations, a sum keeps the same one in whatever order the runs are added.
impl Total for Option<Declaration> {
    fn add(&mut self, other: &Self) {
        let precedes =
            |one: &Declaration, own: &Declaration| (one.kind.name(), &one.location) < (own.kind.name(), &own.location);
        if other.as_ref().is_some_and(|other| self.as_ref().is_none_or(|own| precedes(other, own))) {
            self.clone_from(other);
        }
    }

    fn largest(&self) -> u64 {
        0
    }
}

totals! {
    /// The counts of one property in some runs.
    pub struct PropertyCounts {
        /// `None` if the scenario disables a name that no run has declared.
        pub declared: Option<Declaration>,
        /// The number of times that it was satisfied.
        pub hits: u64,
        /// The number of runs that satisfied it.
        pub satisfied: u64,
        /// The number of runs in which it failed, even if it is disabled.
        pub violated: u64,
        /// The number of runs that declared it and passed.
        pub passed: u64,
        /// Whether the scenario disables it.
        pub disabled: bool,
    }
}

/// A property with its [counts](PropertyCounts), as reports show it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PropertySummary<'a> {
    /// The name, such as `assertion/ID`.
    pub name: &'a str,
    /// `None` if no run has declared it.
    pub kind: Option<PropertyKind>,
    /// The location in the node's source. It may be empty.
    pub location: &'a str,
    counts: &'a PropertyCounts,
}

impl std::ops::Deref for PropertySummary<'_> {
    type Target = PropertyCounts;

    fn deref(&self) -> &PropertyCounts {
        self.counts
    }
}

fn summary<'a>((name, counts): (&'a String, &'a PropertyCounts)) -> PropertySummary<'a> {
    let declared = counts.declared.as_ref();
    PropertySummary { name, kind: declared.map(|it| it.kind), location: declared.map_or("", |it| &it.location), counts }
}

impl Coverage {
    /// Returns all properties, sorted by name.
    pub fn properties(&self) -> Vec<PropertySummary<'_>> {
        self.property_counts.iter().map(summary).collect()
    }

    /// Returns the property with this name.
    pub fn property(&self, name: &str) -> Option<PropertySummary<'_>> {
        self.property_counts.get_key_value(name).map(summary)
    }

    /// Declares a property of a run, and returns its counts.
    pub fn declare_property(
        &mut self,
        PropertyEvent { name, kind, location, .. }: &PropertyEvent,
    ) -> &mut PropertyCounts {
        let counts = self.property_counts.entry(name.clone()).or_default();
        counts.declared.get_or_insert_with(|| Declaration { kind: *kind, location: location.clone() });
        counts
    }

    /// Counts a report about a property of a run. Returns how often that has been satisfied.
    pub fn record_property(&mut self, event: &PropertyEvent) -> u64 {
        let counts = self.declare_property(event);
        match event.state {
            PropertyState::Declared | PropertyState::Guidance(_) => {}
            PropertyState::Satisfied => (counts.hits, counts.satisfied) = (counts.hits + 1, 1),
            PropertyState::Violated(_) => counts.violated = 1,
        }
        counts.hits
    }

    /// Completes the counts of a run with its final verdict. A failure counts only if the run has a
    /// verdict: it was neither excused nor inconclusive.
    pub fn conclude_properties(&mut self, passed: bool, has_verdict: bool, disabled: &[String]) {
        for counts in self.property_counts.values_mut() {
            if passed {
                counts.passed = 1;
            } else if !has_verdict {
                counts.violated = 0;
            }
        }
        for name in disabled.iter().filter(|name| super::split_property(name).is_some()) {
            self.property_counts.entry(name.clone()).or_default().disabled = true;
        }
    }

    /// Makes the results of a property count, although its run has disabled it.
    pub fn enable_property(&mut self, name: &str) {
        match self.property_counts.get_mut(name) {
            Some(counts) if counts.declared.is_some() => counts.disabled = false,
            _ => drop(self.property_counts.remove(name)),
        }
    }

    /// Removes the results of a run's properties, because the run is not deterministic.
    pub fn withdraw_properties(&mut self) {
        for counts in self.property_counts.values_mut() {
            (counts.satisfied, counts.violated, counts.passed) = (0, 0, 0);
        }
    }

    /// Drops the properties with the last names, so that ids that differ in every run cannot fill
    /// the memory. The result does not depend on the order in which runs are added.
    pub(crate) fn add_properties(&mut self, other: &Coverage) {
        for (name, counts) in &other.property_counts {
            self.property_counts.entry(name.clone()).or_default().add(counts);
        }
        self.omits_properties |= other.omits_properties || self.property_counts.len() > MAX_PROPERTIES;
        while self.property_counts.len() > MAX_PROPERTIES {
            self.property_counts.pop_last();
        }
    }
}
