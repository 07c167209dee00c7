//! What the verdict of a race means for a run, a hunt and a fix.

use super::{Masks, Verdict};
use crate::trials::{Observation, State};
use crate::{Evidence, fix};

/// The result of one trial.
#[derive(Clone, Copy, Debug)]
pub struct TrialResult {
    /// What the list of a hunt records.
    pub observation: Observation,
    /// Whether it may show a bug, although it has no violation.
    is_unclear: bool,
    /// Whether the application has served one request after the other, with a valid result.
    pub is_queued: bool,
}

impl TrialResult {
    /// The result of a trial that could not be compared with the serial orders.
    pub const UNDECIDED: TrialResult =
        TrialResult { observation: Observation::Undecided, is_unclear: true, is_queued: false };

    /// Returns the result of a comparison. `tables` are those that the two requests use.
    pub fn new(verdict: &Verdict, masks: &Masks, tables: &[&str]) -> TrialResult {
        let observation = match verdict {
            Verdict::Serializable(pass) => Observation::Tolerated(*pass),
            Verdict::Missed | Verdict::Queued | Verdict::Unchanged => Observation::Unchecked,
            Verdict::Dependent => Observation::Inapplicable,
            Verdict::Refused | Verdict::RefusedWithWrites(_) | Verdict::Accepted => Observation::Saved,
            Verdict::WrongState(_) | Verdict::NewError => Observation::Failed,
            Verdict::CutShort | Verdict::Undecided => Observation::Undecided,
        };
        TrialResult {
            observation,
            is_unclear: verdict.is_unclear(masks, tables),
            is_queued: *verdict == Verdict::Queued,
        }
    }

    /// Returns whether the requests have overlapped, and were compared without a violation.
    pub fn has_passed(self) -> bool {
        matches!(self.observation, Observation::Tolerated(_) | Observation::Saved)
    }

    /// Returns what a run without a violation shows about a fix. A clean refusal is a valid fix.
    /// So is a mutex: the case has shown that the requests could overlap before.
    pub fn for_fix(self, has_run_passed: bool) -> fix::Observation {
        if self.is_unclear {
            return fix::Observation::Unclear;
        }
        let is_judged = self.has_passed() || self.is_queued;
        let evidence = Evidence { fault_acted: is_judged, check_followed: is_judged, check_passed: has_run_passed };
        evidence.pass().map_or(fix::Observation::Ineffective, fix::Observation::Passed)
    }
}

/// Returns the result of a pair of requests: the most serious one of its finished trials.
pub fn pair_result(trials: &[State]) -> Option<State> {
    use State::{Failed, Inapplicable, ToReview, Tolerated, Unchecked, Undecided};
    [Failed, Undecided, ToReview, Tolerated, Inapplicable, Unchecked].into_iter().find(|state| trials.contains(state))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::PASS;

    #[test]
    fn only_a_serial_state_or_a_clean_refusal_shows_a_fix() {
        use fix::Observation::{Ineffective, Passed, Unclear};
        let masks = Masks { busy: ["jobs".to_owned()].into(), ..Masks::default() };
        for (verdict, has_passed, shown) in [
            (Verdict::Serializable(PASS), true, Passed(PASS)),
            (Verdict::Refused, true, Passed(PASS)),
            (Verdict::RefusedWithWrites(["orders".to_owned()].into()), true, Unclear),
            (Verdict::Accepted, true, Unclear),
            (Verdict::Undecided, false, Unclear),
            (Verdict::CutShort, false, Unclear),
            (Verdict::Queued, false, Passed(PASS)),
            (Verdict::Unchanged, false, Ineffective),
            (Verdict::Missed, false, Ineffective),
            (Verdict::Dependent, false, Ineffective),
            (Verdict::NewError, false, Ineffective),
        ] {
            let result = TrialResult::new(&verdict, &masks, &["orders"]);
            assert_eq!((result.has_passed(), result.for_fix(true)), (has_passed, shown), "{verdict:?}");
            assert_ne!(result.for_fix(false), Passed(PASS));
            assert_eq!(TrialResult::new(&verdict, &masks, &["jobs"]).for_fix(true), Unclear);
        }
    }

    #[test]
    fn a_tolerated_trial_hides_no_doubt_about_its_pair() {
        for state in [State::Failed, State::Undecided, State::ToReview] {
            assert_eq!(pair_result(&[State::Inapplicable, State::Tolerated, state]), Some(state));
        }
        assert_eq!(pair_result(&[]), None);
    }
}
