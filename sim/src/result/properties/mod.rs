//! Properties that hosted nodes report during a run: assertions, log patterns and test commands.
//!
//! A node reports [`PropertyEvent`]s. The core turns them into verdicts and milestones, and counts
//! them in the run's coverage, from which reports read a [`PropertySummary`] for each name.

mod counts;

pub use counts::{Declaration, PropertyCounts, PropertySummary};

use serde::{Deserialize, Serialize};

use crate::base::digest::digest_of;
use crate::check::CheckKind;

/// The first parts of property names.
pub const PROPERTY_CHECKS: [CheckKind; 4] =
    [CheckKind::Assertion, CheckKind::Log, CheckKind::Command, CheckKind::History];

/// The maximum length of an id or a location, in bytes.
const MAX_LENGTH: usize = 500;

/// The maximum number of properties in a run, and in the sum of several runs.
pub(crate) const MAX_PROPERTIES: usize = 20_000;

/// Splits the name of a property into its check and its id. Returns `None` for any other name.
pub fn split_property(name: &str) -> Option<(CheckKind, &str)> {
    let (check, id) = name.split_once('/').filter(|(_, id)| !id.is_empty())?;
    Some((PROPERTY_CHECKS.into_iter().find(|known| known.name() == check)?, id))
}

/// The kind of a property.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PropertyKind {
    /// A condition that is never false, and is evaluated in some run.
    Always,
    /// A condition that is never false.
    AlwaysOrUnreachable,
    /// A condition that is true in some run.
    Sometimes,
    /// Code that some run executes.
    Reachable,
    /// Code that no run executes.
    Unreachable,
    /// A pattern that no log line matches.
    Never,
    /// A command that never fails, and succeeds in some run.
    Command,
    /// A command that never fails. It is not checked unless it ends in some run.
    OptionalCommand,
    /// A condition that may be true in some run. It is not checked otherwise.
    OptionalSometimes,
}

impl PropertyKind {
    const NAMES: [(PropertyKind, &str); 9] = [
        (PropertyKind::Always, "always"),
        (PropertyKind::AlwaysOrUnreachable, "always-or-unreachable"),
        (PropertyKind::Sometimes, "sometimes"),
        (PropertyKind::Reachable, "reachable"),
        (PropertyKind::Unreachable, "unreachable"),
        (PropertyKind::Never, "never"),
        (PropertyKind::Command, "command"),
        (PropertyKind::OptionalCommand, "optional-command"),
        (PropertyKind::OptionalSometimes, "optional-sometimes"),
    ];

    /// Returns the name in reports.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize].1
    }
}

/// What a hosted node reports about a property. Each state but guidance also declares the property.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum PropertyState {
    /// The property exists.
    Declared,
    /// Its condition was true. This is a milestone.
    Satisfied,
    /// It failed, as these printable lines explain. The first is a summary that names the machine.
    /// This ends the run, unless the scenario has disabled the property.
    Violated(String),
    /// The class of the values that its condition has compared. Only a guided search uses it.
    Guidance(u64),
}

/// A report about a property.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PropertyEvent {
    name: String,
    kind: PropertyKind,
    location: String,
    pub(crate) state: PropertyState,
}

impl PropertyEvent {
    /// The milestone of any `sometimes` or `reachable` property. Only its 1st, 2nd, 4th, … hit
    /// counts, so that frequent properties do not hide rare ones.
    pub const ANY_GOAL: &str = "assertion/*";

    /// Creates a report about the property `CHECK/ID`. `check` is one of [`PROPERTY_CHECKS`];
    /// `id` and `location` may be any text.
    pub fn new(check: CheckKind, id: &str, kind: PropertyKind, location: &str, state: PropertyState) -> Self {
        let id = if id.trim().is_empty() { "(unnamed)" } else { id };
        PropertyEvent { name: format!("{check}/{}", one_line(id)), kind, location: one_line(location), state }
    }

    /// Returns the name of the property, which is also the signature of its violations.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn is_goal(&self) -> bool {
        matches!(self.kind, PropertyKind::Sometimes | PropertyKind::OptionalSometimes | PropertyKind::Reachable)
    }

    /// Returns whether this is a violation, or the success of an assertion that could have failed.
    pub fn is_check(&self) -> bool {
        let can_fail = matches!(self.kind, PropertyKind::Always | PropertyKind::AlwaysOrUnreachable);
        self.violation().is_some() || (can_fail && self.state == PropertyState::Satisfied)
    }

    /// Returns the explanation, if this is a violation.
    pub fn violation(&self) -> Option<&str> {
        if let PropertyState::Violated(story) = &self.state { Some(story) } else { None }
    }
}

/// Escapes control characters. Truncates a long text, and appends a hash to keep it distinct.
fn one_line(text: &str) -> String {
    let mut line = String::new();
    for letter in text.chars() {
        let is_special = matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}' | '\u{ffff}');
        if line.len() >= MAX_LENGTH {
            return format!("{line}…{:016x}", digest_of(&text));
        } else if letter.is_control() || is_special {
            line.extend(letter.escape_default());
        } else {
            line.push(letter);
        }
    }
    line
}
