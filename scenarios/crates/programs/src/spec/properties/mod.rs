//! The sources of properties: log patterns, and the `catalog` of assertions.

mod catalog;
mod python;

use regex_lite::Regex;
use shaketable_sim::check::CheckKind;
use shaketable_sim::result::properties::{PropertyEvent, PropertyKind, PropertyState};

pub(crate) use catalog::Catalog;

/// The first part of the names of log properties.
pub(crate) const LOG: &str = "log";

/// The `never` and `sometimes` patterns of a group.
#[derive(Clone, Default)]
pub(crate) struct LogProperties(pub(crate) Vec<LogProperty>);

#[derive(Clone)]
pub(crate) struct LogProperty {
    pub(crate) name: &'static str,
    pub(crate) kind: PropertyKind,
    pub(crate) pattern: Regex,
}

impl LogProperty {
    pub(crate) fn event(&self, state: PropertyState) -> PropertyEvent {
        PropertyEvent::new(CheckKind::Log, self.name, self.kind, "", state)
    }
}
