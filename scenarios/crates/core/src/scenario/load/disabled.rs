//! Checks the names in `disable` in `[check]`.

use shaketable_histories::simulated::CONSISTENCY;
use shaketable_sim::check::CHECKS;
use shaketable_sim::param::{Value, suggest};
use shaketable_sim::plan::disabled::can_be_disabled;
use shaketable_sim::plan::guarantee::LEVELS;
use shaketable_sim::protocol::ProtocolType;

use super::Parser;
use super::sections::Sections;
use crate::scenario::texts::signatures;

pub(super) fn disabled(sections: &Sections) -> &[String] {
    if let Some(Value::Names(names)) = sections.check.get("disable") { names } else { &[] }
}

impl Parser<'_> {
    /// Reports the names that no report of this scenario can have.
    pub(super) fn validate_disabled(&mut self, sections: &Sections, protocol: &ProtocolType) {
        let Some(raw) = self.root.get("check").and_then(|check| check.get("disable")) else { return };
        let known = self.property_names(sections, protocol);
        for name in disabled(sections) {
            let shown = name.escape_debug();
            // A service names its own operations.
            let is_operation = name.strip_prefix("linearizability/").is_some_and(|kind| !kind.is_empty());
            if !can_be_disabled(name) {
                let error = raw.error(format!("`{shown}` cannot be disabled, because no run can continue past it"));
                self.error(error.help("expect it with `verdict.violation` in [expect], or remove its fault"));
            } else if !(known.contains(name) || self.is_property(name) || is_operation) {
                // Reports omit the check of an invariant.
                let is_short = |full: &&String| full.split_once('/').is_some_and(|(_, short)| short == name);
                let help = match known.iter().find(is_short) {
                    Some(full) => format!("did you mean `{full}`?"),
                    None if name == "invariant" => "write `invariants = \"none\"`".to_owned(),
                    None => suggest(name, known.iter().map(String::as_str)),
                };
                self.error(raw.error(format!("no property is called `{shown}`")).help(help));
            }
        }
    }

    /// Returns the checks, the protocol's invariants, and all signatures that `explain` describes.
    fn property_names(&self, sections: &Sections, protocol: &ProtocolType) -> Vec<String> {
        let checks = Vec::from_iter(CHECKS.iter().map(|(name, _)| *name).filter(|name| *name != "invariant"));
        let applies = |name: &&str| self.runs_programs() || checks.iter().any(|check| name.starts_with(check));
        let described = checks.iter().copied().chain(signatures().into_iter().filter(applies));
        let model = if let Some(Value::Text(model)) = sections.check.get("model") { Some(&**model) } else { None };
        let levels = LEVELS.iter().map(|(level, _)| *level).chain(model).map(|name| format!("{CONSISTENCY}/{name}"));
        let invariants = protocol.properties.iter().map(|property| format!("invariant/{}", property.name));
        invariants.chain(described.map(str::to_owned)).chain(levels).filter(|name| can_be_disabled(name)).collect()
    }
}
