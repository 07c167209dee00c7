//! The values that a scenario takes from the user's environment.
//!
//! Only the runtime receives secrets. The scenario's configuration, from which every kind of case
//! is written, keeps the references to them.

use std::collections::BTreeSet;
use std::path::PathBuf;

use shaketable_sim::param::{Args, Raw, RawKind, Value};

use super::tell_once;
use crate::scenario::Scenario;

#[derive(Default)]
pub(super) struct Variables {
    /// `[program]` with its references, if it has any.
    pub(super) masked: Option<Raw>,
    /// The values of those references, and the contents of mounted secrets.
    pub(super) secrets: Vec<String>,
    /// The files that define them.
    pub(super) files: Vec<PathBuf>,
    /// The names and values of the variables that were inserted as they are.
    pub(super) stored: BTreeSet<(String, String)>,
}

impl Variables {
    /// Puts the references back into a scenario that was read from `revealed`, its `[program]`.
    pub(super) fn apply(self, scenario: &mut Scenario, revealed: Option<&Raw>) {
        if self.secrets.is_empty() && self.stored.is_empty() {
            return;
        }
        if let Some((masked, revealed)) = self.masked.as_ref().zip(revealed) {
            scenario.config = mask(&scenario.config, masked, revealed);
        }
        let config = scenario.config.to_string();
        // Labels and overridden keys are not stored. Quoting may change a value, but not its words.
        let is_stored = |value: &str| {
            !value.is_empty() && value.split(|letter: char| !letter.is_alphanumeric()).all(|word| config.contains(word))
        };
        let stored = self.stored.into_iter().filter(|(_, value)| is_stored(value));
        scenario.stored_variables = stored.map(|(name, _)| name).collect();
        scenario.stored_variables.dedup();
        // Masking the password `postgres` beside a service of that name would only garble its log.
        scenario.runtime.conceal(self.secrets.into_iter().filter(|secret| !config.contains(secret)).collect());
    }
}

fn mask(args: &Args, masked: &Raw, revealed: &Raw) -> Args {
    let text = |raw: &Raw| if let RawKind::Text(text) = &raw.kind { Some(text.clone()) } else { None };
    let replacement = |name: &str, value: &Value| {
        let (masked, revealed) = masked.get(name).zip(revealed.get(name)).filter(|(one, other)| one != other)?;
        Some(match (value, &masked.kind) {
            (Value::Table(table), _) => Value::Table(mask(table, masked, revealed)),
            (_, RawKind::List(items)) => Value::Names(items.iter().filter_map(text).collect()),
            (Value::Names(_), _) => Value::Names(vec![text(masked)?]),
            _ => Value::Text(text(masked)?),
        })
    };
    Args::new(
        args.iter().map(|(name, value)| (name, replacement(name, value).unwrap_or_else(|| value.clone()))).collect(),
    )
}

impl Scenario {
    /// Names the variables whose values a case of this scenario contains.
    pub(crate) fn warn_of_stored_variables(&self) {
        if !self.stored_variables.is_empty() {
            tell_once(format!(
                "warning: the cases of {} store values from your environment or environment files: {}\n  = help: \
                 check them before you share a case or a shard; commands and `environment` only refer to a variable \
                 with `SECRET` in its name\n",
                self.path.display(),
                self.stored_variables.join(", ")
            ));
        }
    }
}
