//! The properties that CI reports for a scenario, each with its line in the scenario's file.

use shaketable_sim::plan::bound::{BOUND, SHARE};
use shaketable_sim::plan::sequence::SEQUENCE;
use shaketable_text::{About, Check, Ci, Examined, Outcome, Property, Regressions, Stage, Summary, Tested};

use crate::sweep::counts::{Part, Terms};

/// Returns a sweep with the properties that `ci` reports for it. `text` returns a scenario's file,
/// or nothing if that is gone.
pub fn as_ci(parts: &[Part], summary: &Summary, text: &dyn Fn(&Terms) -> String) -> Ci {
    let examine = |(Part { terms, .. }, tested): (&Part, &Tested)| {
        let mut properties = with_violated(terms, &text(terms), tested);
        let is_whole = tested.seeds.ran >= terms.asked || !tested.unmet.is_empty();
        let is_checked = |wanted| is_whole && terms.goal(wanted) > 0;
        properties.retain(|property| !matches!(property.about, About::Reach(_, wanted) if !is_checked(wanted)));
        Examined { properties, tested: tested.clone() }
    };
    let own = parts.iter().zip(&summary.scenarios).map(examine).collect();
    let regressions = Regressions { version: summary.version.clone(), cases: Vec::new(), asked: 0 };
    Ci { version: summary.version.clone(), own, regressions, fresh: None, cut_short: None }
}

/// Returns the properties of a scenario, with those that its programs reported, and those that its
/// runs violated and that only the operations of a user's own workload could tell.
pub(crate) fn with_violated(terms: &Terms, text: &str, tested: &Tested) -> Vec<Property> {
    let mut properties = properties(terms, text);
    if !terms.expects_violation() {
        let line = line_of(text, &["[program]"]);
        let reported = tested.coverage.properties();
        properties.extend(reported.iter().map(|row| Property { about: About::Never(row.name.to_owned()), line }));
        for found in &tested.violations {
            let covers = |property: &Property| match &property.about {
                About::Never(signature) => found.signature.starts_with(signature.as_str()),
                _ => false,
            };
            if !properties.iter().any(covers) {
                let check = found.signature.split('/').next().unwrap_or_default().to_owned();
                properties.push(Property { about: About::Never(check), line: line_of(text, &["[check]"]) });
            }
        }
    } else if tested.outcome == Outcome::Violated {
        let others = tested.violations.iter().filter(|found| !terms.seeks(found.side, &found.signature));
        let line = line_of(text, &["verdict", "[expect]"]);
        properties.extend(others.map(|found| Property { about: About::Never(found.signature.clone()), line }));
    }
    properties
}

/// Returns the properties of a scenario, in the order in which people think of them.
fn properties(terms: &Terms, text: &str) -> Vec<Property> {
    let property = |about: About, keys: &[&str]| Property { about, line: line_of(text, keys) };
    let mut properties = if terms.expects_violation() {
        let expected = [About::Caught].into_iter().chain(terms.planted.then_some(About::RightSurvives));
        Vec::from_iter(expected.map(|about| property(about, &["verdict", "[expect]"])))
    } else {
        terms.checks.iter().map(|check| property(About::Never(check.name.clone()), keys_of(check))).collect()
    };
    for (name, wanted) in &terms.reach {
        // The report needs a static name, and a command lists few of them.
        properties.push(property(About::Reach(name.clone().leak(), *wanted), &[name, "reach", "[expect]"]));
    }
    properties.push(property(About::Something, &["[clients]"]));
    properties.push(property(About::Decided, &["[check]"]));
    properties.push(property(About::Deterministic, &[]));
    properties
}

/// Returns the keys that may enable a check.
fn keys_of(check: &Check) -> &'static [&'static str] {
    match (check.name.as_str(), check.stage) {
        ("liveness", _) => &["[heal]"],
        ("lease", _) => &["leases"],
        ("liveness/leader-stability", _) => &["leader-changes"],
        ("liveness/outage", _) => &["max-outage", "[expect]"],
        ("liveness/latency", _) => &["max-latency", "[expect]"],
        (BOUND | SHARE, _) => &["bounds", "[expect]"],
        (SEQUENCE, _) => &[SEQUENCE, "[expect]"],
        ("panic", _) => &[],
        (_, Stage::History) => &["level", "linearizable", "[check]"],
        _ => &["invariants", "[check]"],
    }
}

/// Returns the number of the first line that begins with one of the words, from 1. The first word
/// that is found counts. If there is none, returns the line that names the protocol.
fn line_of(text: &str, keys: &[&str]) -> u64 {
    let begins = |line: &str, key: &str| {
        line.trim_start()
            .strip_prefix(key)
            .is_some_and(|rest| key.starts_with('[') || rest.trim_start().starts_with('='))
    };
    let find = |key: &str| text.lines().position(|line| begins(line, key));
    let place = keys.iter().chain(&["protocol"]).find_map(|key| find(key)).unwrap_or(0);
    place as u64 + 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::fakes::scenario;

    fn named(rest: &str) -> Vec<(String, u64)> {
        let scenario = scenario(if rest.contains("violation") { "fake/broken" } else { "fake" }, rest);
        properties(&Terms::new(&scenario, 0, 1), &scenario.text)
            .into_iter()
            .map(|property| (property.about.name(), property.line))
            .collect()
    }

    #[test]
    fn a_scenario_that_should_pass_is_held_to_each_check_by_itself() {
        let rest = "[heal]\nat = \"500ms\"\nwithin = \"300ms\"\n[check]\ninvariants = [\"order\"]\n\
                    [expect]\nreach = { completed-ops = 9 }\n";
        let expected = [
            ("invariant/safety", 8),
            ("invariant/order", 8),
            ("linearizability", 7),
            ("liveness", 4),
            ("no panic", 1),
            ("reaches completed-ops 9", 10),
            ("operations complete", 1),
            ("every run is decided", 7),
            ("the same seed gives the same run", 1),
        ];
        assert_eq!(named(rest), expected.map(|(name, line)| (name.to_owned(), line)));
        assert!(named("").iter().any(|(name, line)| name == "invariant/safety" && *line == 1));
    }

    #[test]
    fn a_scenario_that_expects_a_violation_is_held_to_finding_it_and_to_the_right_protocol() {
        let names = named("seeds = \"0..9\"\n[expect]\nverdict = { violation = \"invariant/safety\" }\n");
        let first: Vec<(&str, u64)> = names.iter().take(2).map(|(name, line)| (name.as_str(), *line)).collect();
        assert_eq!(first, [("the expected violation is found", 6), ("the right protocol survives", 6)]);
        assert!(!names.iter().any(|(name, _)| name.starts_with("invariant")), "{names:?}");
    }
}
