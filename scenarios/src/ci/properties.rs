//! The properties that CI reports for a scenario, each with its line in the scenario's file.

use shaketable_reports::{About, Check, Property, Stage, Tested};

use crate::scenario::{Expected, Scenario};

/// Returns the properties of a scenario, with those that its programs reported, and those that its
/// runs violated and that only the operations of a user's own workload could tell.
pub(crate) fn with_violated(scenario: &Scenario, tested: &Tested) -> Vec<Property> {
    let mut properties = properties(scenario);
    if let Expected::Pass = scenario.expect.verdict {
        let line = line_of(&scenario.text, &["[program]"]);
        let reported = tested.coverage.properties();
        properties.extend(reported.iter().map(|row| Property { about: About::Never(row.name.to_owned()), line }));
        for found in &tested.violations {
            let covers = |property: &Property| match &property.about {
                About::Never(signature) => found.signature.starts_with(signature.as_str()),
                _ => false,
            };
            if !properties.iter().any(covers) {
                let check = found.signature.split('/').next().unwrap_or_default().to_owned();
                properties.push(Property { about: About::Never(check), line: line_of(&scenario.text, &["[check]"]) });
            }
        }
    }
    properties
}

/// Returns the properties of a scenario, in the order in which people think of them.
fn properties(scenario: &Scenario) -> Vec<Property> {
    let property = |about: About, keys: &[&str]| Property { about, line: line_of(&scenario.text, keys) };
    let mut properties = match scenario.expect.verdict {
        Expected::Violation { .. } => violation(scenario),
        Expected::Pass => checks(scenario),
    };
    let reach = scenario.expect.reach.iter();
    properties.extend(reach.map(|&(name, wanted)| property(About::Reach(name, wanted), &[name, "reach", "[expect]"])));
    properties.push(property(About::Something, &["[clients]"]));
    properties.push(property(About::Decided, &["[check]"]));
    properties.push(property(About::Deterministic, &[]));
    properties
}

fn violation(scenario: &Scenario) -> Vec<Property> {
    let property = |about| Property { about, line: line_of(&scenario.text, &["verdict", "[expect]"]) };
    let right = scenario.bug.map(|_| property(About::RightSurvives));
    [property(About::Caught)].into_iter().chain(right).collect()
}

fn checks(scenario: &Scenario) -> Vec<Property> {
    let property = |check: Check| {
        let keys: &[&str] = match (check.name.as_str(), check.stage) {
            ("liveness", _) => &["[heal]"],
            ("lease", _) => &["leases"],
            ("liveness/leader-stability", _) => &["leader-changes"],
            ("panic", _) => &[],
            (_, Stage::History) => &["level", "linearizable", "[check]"],
            _ => &["invariants", "[check]"],
        };
        Property { line: line_of(&scenario.text, keys), about: About::Never(check.name) }
    };
    scenario.checks().into_iter().map(property).collect()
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
        properties(&scenario).into_iter().map(|property| (property.about.name(), property.line)).collect()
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
