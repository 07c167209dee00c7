//! Lists the properties that are open for a reason which the user can remove.

use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::text::first_items;
use shaketable_sim::check::PropertyId;
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::table::RunResult;

use super::{Evidence, Gap, prevents_pass_if};

/// The most properties that one gap names.
const MAX_NAMES: usize = 3;

impl Evidence<'_> {
    /// Returns one gap for each reason. The nodes that did not have to recover have their own.
    pub(super) fn open_properties(self) -> Vec<Gap> {
        let results = &self.0.evidence.results;
        let has_held = |property: &PropertyId| results.runs(property, RunResult::Held) > 0;
        let mut by_reason = Map::<&Reason, Vec<&PropertyId>>::new();
        for (property, reason, _) in results.reasons() {
            if !reason.kind.is_exemption() && !(reason.kind.blames_declarations() && has_held(property)) {
                by_reason.get_or_default(reason).push(property);
            }
        }
        let gap = |(reason, properties): (&&Reason, &Vec<&PropertyId>)| {
            let kind = reason.kind.name()?.into();
            let names = first_items(&Vec::from_iter(properties.iter().map(ToString::to_string)), MAX_NAMES, ", ");
            let runs = if properties.iter().any(|property| has_held(property)) { " in some runs" } else { "" };
            let text = if reason.kind.is_about_bound() {
                reason.cause.to_string()
            } else {
                format!("{names}{runs}, because {}", reason.cause)
            };
            let effect = prevents_pass_if(reason.kind == ReasonKind::TooFewSeeds);
            Some(Gap { kind, reason: text, remedy: reason.remedy.to_string(), effect })
        };
        by_reason.iter().filter_map(gap).collect()
    }
}
