//! The command that follows a replay.

use shaketable_core::input::selection::Selection;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::bounds::is_bound;
use shaketable_core::scenario::files::is_regression_case;
use shaketable_sim::check::{CheckKind, Verdict};
use shaketable_text::recording::Recording;
use shaketable_text::{Case, Judgement, Next, Replayed, command};

use super::shrink::OUT;

/// Returns the step after a replay. A failure is shrunk, kept as a test, and at last fixed.
pub(super) fn next_step(scenario: &Scenario, result: &Replayed, recording: &Recording, has_page: bool) -> Option<Next> {
    let file = Selection::of(&scenario.path).arguments();
    let is_regression_case = is_regression_case(&scenario.text);
    let Verdict::Violation(violation) = &result.verdict else {
        return Case::new(result.clone(), file).acceptance().filter(|_| is_regression_case);
    };
    let is_unmeasured =
        scenario.recorded.as_ref().is_some_and(|case| case.provenance.is_some() && case.failure_rates.is_empty());
    let seed = match result.recorded {
        Some(_) => String::new(),
        None => format!(" --seed {}{}", result.seed, scenario.strategy.option()),
    };
    let (purpose, command) = match &recording.shrink {
        // Only the scenario has this expectation, and no case of it.
        _ if violation.check == CheckKind::Sequence => return None,
        // A fix is confirmed by the rate at which the case has failed before.
        _ if is_regression_case && is_unmeasured && result.judgement() == Judgement::StillFails => {
            ("before a fix, measure it", command(&format!("regress refresh {file}")))
        }
        _ if is_regression_case => ("after a fix, check it", command(&format!("regress run {file}"))),
        _ if is_bound(&violation.signature()) && has_page => return None,
        _ if is_bound(&violation.signature()) => {
            ("see the slow operations", command(&format!("replay {file}{seed} --page {OUT}/slow.html")))
        }
        Some(shrink) => ("shorten it", shrink.clone()),
        None => ("keep it as a test", command(&format!("regress add {file}{seed}"))),
    };
    Some(Next { purpose, command })
}
