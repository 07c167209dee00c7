//! The known failures that `test --known` reports without failing.
//!
//! They are not part of the saved state, so a hunt can resume with other waivers.

use shaketable_core::output::shell::quoted;
use shaketable_core::runtime::keys::NO_UNPLANNED_EXIT;
use shaketable_core::stored::causes::covers;
use shaketable_sim::check::CheckKind;
use shaketable_sim::result::properties::split_property;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_text::command;
use shaketable_text::triage::{FailureId, KnownFailure, Source};

use super::finds::has_max_causes;
use super::state::{Find, State};

impl State {
    /// Confirms the failure of each test, and keeps every cause. One failure normally stands for
    /// similar ones, but a waived failure would then hide a new one.
    pub(crate) fn separate_failures(&mut self) {
        self.separates_failures = true;
    }
}

#[derive(Clone)]
struct Waiver {
    signature: String,
    cause: String,
    /// The case or the report that lists the failure.
    path: String,
    is_case: bool,
}

impl Waiver {
    fn lists(&self, find: &Find) -> bool {
        self.signature == find.signature && covers(&self.cause, &find.cause)
    }

    /// A hunt counts all exits without a message as one failure, whatever their service or request.
    fn is_anonymous(&self) -> bool {
        self.cause.is_empty() && self.signature.strip_prefix("invariant/") == Some(NO_UNPLANNED_EXIT)
    }
}

#[derive(Clone, Default)]
pub(crate) struct Waivers(Vec<Waiver>);

impl Waivers {
    /// Waives the failures of open cases, and those of reports unless their case expects a pass.
    pub(crate) fn new(baseline: &[KnownFailure]) -> Waivers {
        let is_same = |one: &FailureId, other: &FailureId| {
            let has_same_cause = covers(&one.cause, &other.cause) || covers(&other.cause, &one.cause);
            (&one.system, &one.signature) == (&other.system, &other.signature) && has_same_cause
        };
        let is_waived = |known: &&KnownFailure| match known.source {
            Source::OpenCase => true,
            Source::FixedCase => false,
            Source::Report => {
                !baseline.iter().any(|other| other.source == Source::FixedCase && is_same(&other.key, &known.key))
            }
        };
        let waiver = |KnownFailure { key, path, source }: &KnownFailure| Waiver {
            signature: key.signature.clone(),
            cause: key.cause.clone(),
            path: path.clone(),
            is_case: *source == Source::OpenCase,
        };
        Waivers(baseline.iter().filter(is_waived).map(waiver).collect())
    }

    /// Returns the file that waives a failure. An empty cause covers no other, because an older
    /// case without one would otherwise waive the failures of all tests.
    pub(crate) fn file_for(&self, find: &Find, state: &State) -> Option<&str> {
        // A system that fails without faults may get no other run, and so must not pass.
        let works = state.lanes.iter().all(|lane| Remark::all(RemarkClass::Setup, &lane.coverage).is_empty());
        let waiver = self.0.iter().find(|waiver| waiver.lists(find) && !waiver.is_anonymous())?;
        // An earlier start without waivers may have merged the failures beyond its limit.
        let needs_cause = !matches!(split_property(&find.signature), Some((CheckKind::Assertion | CheckKind::Log, _)));
        let may_be_merged = needs_cause && find.cause.is_empty() && has_max_causes(state);
        (works && !may_be_merged && !find.expected).then_some(&waiver.path)
    }

    /// Returns a note for each file that may be meant to waive a failure, but does not.
    pub(crate) fn near_misses(&self, state: &State) -> String {
        let new =
            Vec::from_iter(state.finds.iter().filter(|find| !find.expected && self.file_for(find, state).is_none()));
        let note = |waiver: &Waiver| {
            let path = quoted(waiver.path.as_ref());
            match state.finds.iter().any(|find| waiver.lists(find)) {
                true if waiver.is_anonymous() => Some(format!(
                    "note: {path} lists an exit without a message, which cannot be distinguished from a new one\n  \
                     help: let the program log an error before it exits, or omit its faults with `--exempt SERVICE`\n"
                )),
                false if waiver.is_case => Some(format!(
                    "note: the failure of {path} was not found\n  \
                     help: if its test, request or message was renamed: {}\n",
                    command(&format!("regress refresh {path}"))
                )),
                _ => None,
            }
        };
        self.0
            .iter()
            .filter(|waiver| new.iter().any(|find| find.signature == waiver.signature))
            .filter_map(note)
            .collect()
    }

    /// Returns whether a failure is neither expected nor waived.
    pub(crate) fn leave_failure(&self, state: &State) -> bool {
        state.finds.iter().any(|find| !find.expected && self.file_for(find, state).is_none())
    }
}

#[cfg(test)]
mod tests {
    use shaketable_core::sweep::causes::MAX_CAUSES;

    use super::super::finds::counted_cause;
    use super::*;

    #[test]
    fn failures_beyond_the_limit_of_causes_are_not_waived_together() {
        let find = |signature: &str, cause: String| {
            let kept = serde_json::from_str(r#"{"events": 1, "seed": 0, "evidence": {"Seed": "s.toml"}}"#).unwrap();
            Find::known(shaketable_text::hosted::HOSTED_PROTOCOL.to_owned(), signature.to_owned(), false, cause, kept)
        };
        let mut state = State::new(&[]);
        state.finds.extend((0..MAX_CAUSES).map(|cause| find("command/suite", cause.to_string())));
        assert_eq!(counted_cause(&state, Some(&shaketable_core::stored::causes::read("new"))), "");
        state.separate_failures();
        assert_eq!(counted_cause(&state, Some(&shaketable_core::stored::causes::read("new"))), "new");

        for (signature, expected) in [("command/suite", None), ("log/panic", Some("a.md"))] {
            let waiver = Waiver {
                signature: signature.to_owned(),
                cause: String::new(),
                path: "a.md".to_owned(),
                is_case: false,
            };
            assert_eq!(Waivers(vec![waiver]).file_for(&find(signature, String::new()), &state), expected);
        }
    }
}
