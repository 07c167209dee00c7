//! The values that a scenario takes from the user's environment.
//!
//! Only the runtime receives them. The scenario's configuration, from which every kind of case is
//! written, keeps the references to them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use shaketable_sim::param::{Args, Raw, RawKind, Value};

use crate::scenario::Scenario;

#[derive(Default)]
pub struct Variables {
    /// `[program]` with the values instead of its references, if it has any.
    pub revealed: Option<Raw>,
    /// The files that define them.
    pub files: Vec<PathBuf>,
    /// The variables that the Compose files use, although they have no value.
    pub unset: Vec<String>,
}

impl Variables {
    /// Puts the references of `masked`, its `[program]`, back into a scenario.
    pub(super) fn apply(self, scenario: &mut Scenario, masked: Option<&Raw>) {
        scenario.unset_variables = self.unset;
        if let Some((masked, revealed)) = masked.zip(self.revealed.as_ref()) {
            scenario.config = mask(&scenario.config, masked, revealed);
        }
    }
}

fn mask(args: &Args, masked: &Raw, revealed: &Raw) -> Args {
    let text = |raw: &Raw| if let RawKind::Text(text) = &raw.kind { Some(text.clone()) } else { None };
    let replacement = |value: &Value, masked: &Raw, revealed: &Raw| {
        Some(match (value, &masked.kind) {
            _ if masked == revealed => return None,
            (Value::Table(table), _) => Value::Table(mask(table, masked, revealed)),
            (_, RawKind::List(items)) => Value::Names(items.iter().filter_map(text).collect()),
            (Value::Names(_), _) => Value::Names(vec![text(masked)?]),
            _ => Value::Text(text(masked)?),
        })
    };
    let entry = |(name, value): (&'static str, &Value)| {
        // A key can have a reference too, so the entries are paired by their order.
        let mut pairs = masked.entries().iter().zip(revealed.entries());
        let Some((masked, revealed)) = pairs.find(|(_, revealed)| revealed.key == name) else {
            return (name, value.clone());
        };
        let name = if masked.key == name { name } else { masked.key.clone().leak() };
        (name, replacement(value, &masked.value, &revealed.value).unwrap_or_else(|| value.clone()))
    };
    Args::new(args.iter().map(entry).collect())
}

impl Scenario {
    fn variables(&self) -> BTreeSet<String> {
        self.runtime.variables_in(&self.config.to_string())
    }

    pub(in crate::scenario) fn has_variables(&self) -> bool {
        !self.variables().is_empty()
    }

    /// Checks that it still has the variables of a case that takes its settings.
    ///
    /// # Errors
    /// If one has no value. Compose would use an empty string, with which the case tests something
    /// else.
    pub(in crate::scenario) fn check_variables_of(&self, case: &Path, text: &str) -> Result<(), String> {
        let lost = &self.runtime.variables_in(text) - &self.variables();
        let error = |name: &String| {
            format!(
                "error: the variable `{}` has no value, and {} needs it\n  help: cases do not store variables; set it \
                 in the environment or in its file, or give it a default in the Compose file\n",
                name.escape_debug(),
                case.display()
            )
        };
        let errors = String::from_iter(self.unset_variables.iter().filter(|name| lost.contains(*name)).map(error));
        if errors.is_empty() { Ok(()) } else { Err(errors) }
    }
}
