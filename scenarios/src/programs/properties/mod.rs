//! The sources of properties: the `records` and the `catalog` of assertions, and log patterns.

mod catalog;
mod guidance;
mod python;
mod records;

use regex_lite::Regex;
use shaketable_sim::protocol::internal::{PropertyEvent, PropertyKind, PropertyState};

use super::io::Action;
use super::log::{printable, without_colours};

pub(super) use catalog::Catalog;
pub(super) use records::{is_sdk_banner, read_record};

/// The first part of the names of log properties.
pub(super) const LOG: &str = "log";

/// The `never` and `sometimes` patterns of a group.
#[derive(Clone, Default)]
pub(super) struct LogProperties(pub(super) Vec<LogProperty>);

#[derive(Clone)]
pub(super) struct LogProperty {
    pub(super) name: &'static str,
    pub(super) kind: PropertyKind,
    pub(super) pattern: Regex,
}

impl LogProperty {
    pub(super) fn event(&self, state: PropertyState) -> PropertyEvent {
        PropertyEvent::new(LOG, self.name, self.kind, "", state)
    }
}

impl LogProperties {
    /// Reports the properties whose patterns match a log line of a machine.
    pub(super) fn check(&self, machine: &str, line: &str, actions: &mut Vec<Action>) {
        if self.0.is_empty() {
            return;
        }
        let line = without_colours(line);
        for property in self.0.iter().filter(|property| property.pattern.is_match(&line)) {
            actions.push(Action::Property(property.event(match property.kind {
                PropertyKind::Never => PropertyState::Violated(format!(
                    "{machine} logged: {}\nno line may match: {}",
                    printable(&line),
                    printable(property.pattern.as_str())
                )),
                _ => PropertyState::Satisfied,
            })));
        }
    }
}
