//! Stores the counts of properties in a [`Coverage`].
//!
//! That type cannot get new fields, so each count is a milestone whose name has tab-separated
//! fields: `property`, the property's name, and the counter. The kind and the location follow the
//! counter `declared`. Sweeps, shards and hunt states add and store them like any other count.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Bound;

use super::{MAX_PROPERTIES, PropertyEvent, PropertyKind, PropertyState};
use crate::coverage::{Coverage, PROPERTY};

/// The key that marks a sum with more than [`MAX_PROPERTIES`] properties.
const TRUNCATED: &str = "property\ttruncated";

/// The key of the number of properties in a run.
const TOTAL: &str = "property\ttotal";

const DECLARED: &str = "declared";

/// A field of [`PropertySummary`].
#[derive(Clone, Copy)]
pub(crate) enum Counter {
    Hits,
    Satisfied,
    Violated,
    Passed,
    Disabled,
}

impl Counter {
    fn key(self, property: &str) -> String {
        let counter = ["hits", "satisfied", "violated", "passed", "disabled"][self as usize];
        format!("{PROPERTY}{property}\t{counter}")
    }
}

/// The counts of one property in some runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PropertySummary<'a> {
    /// The name, such as `assertion/ID`.
    pub name: &'a str,
    /// `None` if the scenario disables a name that no run has declared.
    pub kind: Option<PropertyKind>,
    /// The location in the program's source. It may be empty.
    pub location: &'a str,
    /// The number of times that it was satisfied.
    pub hits: u64,
    /// The number of runs that satisfied it.
    pub satisfied: u64,
    /// The number of runs in which it failed, even if it is disabled.
    pub violated: u64,
    /// The number of runs that declared it and passed.
    pub passed: u64,
    /// Whether the scenario disables it.
    pub is_disabled: bool,
}

fn name_in(key: &str) -> Option<&str> {
    Some(key.strip_prefix(PROPERTY)?.split_once('\t')?.0)
}

#[doc(hidden)]
impl Coverage {
    /// Returns all properties, sorted by name.
    pub fn properties(&self) -> Vec<PropertySummary<'_>> {
        self.property_names().into_iter().filter_map(|name| self.property(name)).collect()
    }

    /// Returns the property with this name.
    pub fn property(&self, name: &str) -> Option<PropertySummary<'_>> {
        let name = name_in(self.first_key(&format!("{PROPERTY}{name}\t"))?)?;
        let count = |counter: Counter| self.milestones.get(counter.key(name).as_str()).copied().unwrap_or(0);
        let (kind, location) = self.declaration(name).unwrap_or_default();
        Some(PropertySummary {
            name,
            kind: PropertyKind::named(kind),
            location,
            hits: count(Counter::Hits),
            satisfied: count(Counter::Satisfied),
            violated: count(Counter::Violated),
            passed: count(Counter::Passed),
            is_disabled: count(Counter::Disabled) > 0,
        })
    }

    /// Returns whether these runs had more properties than a sum keeps.
    pub fn omits_properties(&self) -> bool {
        self.milestones.contains_key(TRUNCATED)
    }

    /// Declares a property of a run. Returns the number of its properties.
    pub fn declare_property(&mut self, PropertyEvent { name, kind, location, .. }: &PropertyEvent) -> u64 {
        let is_new = self.declaration(name).is_none();
        if is_new {
            self.milestones.insert(format!("{PROPERTY}{name}\t{DECLARED}\t{}\t{location}", kind.name()).into(), 1);
        }
        let total = self.milestones.entry(Cow::Borrowed(TOTAL)).or_default();
        *total += u64::from(is_new);
        *total
    }

    /// Counts a result that was decided after the run, such as by a control run.
    pub fn record_property(&mut self, event: &PropertyEvent) {
        self.declare_property(event);
        match event.state {
            PropertyState::Declared | PropertyState::Guidance(_) => {}
            PropertyState::Satisfied => {
                *self.property_counter(event.name(), Counter::Hits) += 1;
                *self.property_counter(event.name(), Counter::Satisfied) = 1;
            }
            PropertyState::Violated(_) => *self.property_counter(event.name(), Counter::Violated) = 1,
        }
    }

    /// Completes the counts of a run with its final verdict. A failure counts only if the run has a
    /// verdict: it was neither excused nor inconclusive.
    pub fn conclude_properties(&mut self, passed: bool, has_verdict: bool, disabled: &[String]) {
        let names: Vec<String> = self.property_names().into_iter().map(str::to_owned).collect();
        for name in &names {
            if passed {
                *self.property_counter(name, Counter::Passed) = 1;
            } else if !has_verdict {
                self.milestones.remove(Counter::Violated.key(name).as_str());
            }
        }
        disabled.iter().for_each(|name| *self.property_counter(name, Counter::Disabled) = 1);
    }

    /// Makes the results of a property count, although its run has disabled it.
    pub fn enable_property(&mut self, name: &str) {
        self.milestones.remove(Counter::Disabled.key(name).as_str());
    }

    /// Removes the results of a run's properties, because the run is not deterministic.
    pub fn withdraw_properties(&mut self) {
        let results = |name| [Counter::Satisfied, Counter::Violated, Counter::Passed].map(|counter| counter.key(name));
        let keys: Vec<String> = self.property_names().into_iter().flat_map(results).collect();
        for key in keys {
            self.milestones.remove(key.as_str());
        }
    }

    pub(crate) fn property_counter(&mut self, name: &str, counter: Counter) -> &mut u64 {
        self.milestones.entry(counter.key(name).into()).or_default()
    }

    /// Drops the properties with the last names, so that ids that differ in every run cannot fill
    /// the memory. The result does not depend on the order in which runs are added.
    pub(crate) fn limit_properties(&mut self) {
        if self.milestones.len() <= MAX_PROPERTIES {
            return;
        }
        let first_dropped = self.property_names().into_iter().nth(MAX_PROPERTIES).map(str::to_owned);
        if let Some(first) = first_dropped {
            self.milestones.retain(|key, _| name_in(key).is_none_or(|name| name < first.as_str()));
            self.milestones.insert(Cow::Borrowed(TRUNCATED), 1);
        }
    }

    fn property_names(&self) -> BTreeSet<&str> {
        self.milestones.keys().filter_map(|key| name_in(key)).collect()
    }

    /// Returns the kind and the location of a property.
    fn declaration(&self, name: &str) -> Option<(&str, &str)> {
        let start = format!("{PROPERTY}{name}\t{DECLARED}\t");
        self.first_key(&start)?[start.len()..].split_once('\t')
    }

    fn first_key(&self, start: &str) -> Option<&str> {
        let (key, _) = self.milestones.range::<str, _>((Bound::Included(start), Bound::Unbounded)).next()?;
        key.starts_with(start).then_some(key)
    }
}
