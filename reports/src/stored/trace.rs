//! The header and the footer of a trace.

use serde_json::Value;

use super::violation::upgrade_violation;
use crate::results::checks::{Check, Stage};

pub(crate) fn upgrade_footer(mut footer: Value) -> Value {
    footer.pointer_mut("/verdict/violation").into_iter().for_each(upgrade_violation);
    footer
}

/// Returns the checks of a trace whose header lists only the `unchecked` ones.
pub fn implied_checks<'a>(
    unchecked: &[String],
    invariants: impl Iterator<Item = &'a str>,
    after_heal: &[&str],
) -> Vec<Check> {
    let lists = |name: &str| unchecked.iter().any(|listed| listed == name);
    let check = |name: String, stage, listed: bool| {
        let skipped = listed || (stage == Stage::Heal && lists("liveness"));
        Check { name, stage, skipped: skipped.then(|| "the scenario does not check it".to_owned()) }
    };
    let invariant = |name: &str| {
        check(
            format!("invariant/{name}"),
            if after_heal.contains(&name) { Stage::Heal } else { Stage::Event },
            lists(name),
        )
    };
    let others = [
        check("linearizability".to_owned(), Stage::History, lists("linearizability") || lists("isolation")),
        check("liveness".to_owned(), Stage::Heal, false),
        check("panic".to_owned(), Stage::Event, false),
    ];
    invariants.map(invariant).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use shaketable_sim::facts::view::Subject;

    use crate::recording::Reader;

    #[test]
    fn an_old_trace_keeps_its_subject() {
        let mut reader = Reader::new();
        include_str!("votes-twice.ndjson").lines().for_each(|line| reader.text(line).unwrap());
        let violation = reader.finish().unwrap().outcome.unwrap().violation.unwrap();
        assert_eq!(violation.subject, Some(Subject::Votes(1)));
        assert_eq!(violation.story[1], "earlier, n3 cast its vote at 100ms");
    }
}
