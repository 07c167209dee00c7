//! Evaluates properties in a run: the `records` of assertions, their `guidance`, and log patterns.

mod guidance;
mod panics;
mod records;

use shaketable_sim::result::properties::{PropertyKind, PropertyState};

use super::io::Action;
use crate::spec::properties::LogProperties;
use crate::spec::text::{printable, without_colours};

pub(super) use panics::{RUST_PANIC, panic_advice};
pub(super) use records::{is_sdk_banner, read_record};

impl LogProperties {
    /// Reports the properties whose patterns match a log line of a machine. Returns whether the
    /// line violates one.
    pub(crate) fn check(&self, machine: &str, line: &str, actions: &mut Vec<Action>) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let (line, mut is_violation) = (without_colours(line), false);
        for property in self.0.iter().filter(|property| property.pattern.is_match(&line)) {
            is_violation |= property.kind == PropertyKind::Never;
            actions.push(Action::Property(property.event(match property.kind {
                PropertyKind::Never => PropertyState::Violated(format!(
                    "{machine} logged: {}\nno line may match: {}",
                    printable(&line),
                    printable(property.pattern.as_str())
                )),
                _ => PropertyState::Satisfied,
            })));
        }
        is_violation
    }
}
