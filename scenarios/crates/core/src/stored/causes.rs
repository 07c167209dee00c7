//! The causes of failures, as saved cases, reports and hunt states store them.

use shaketable_verdicts::suite::Test;

use crate::runtime::cause::{
    AFTER_HEAL, Cause, Detail, INDIRECT, MESSAGE, NeededFault, Occasion, REPETITION, SuiteCause, VARIANT,
};

/// The first execution model in which each failure with any output has a cause, and in which a
/// control run names an unsynced start-up.
const COMPLETE_CAUSES: u64 = 4;
/// The first one that chooses today's line of an output, and counts the failures after the heal.
const PRESENT_MESSAGES: u64 = 6;

/// Reads the text of a cause.
pub fn read(text: &str) -> Cause {
    let split = |fault: NeededFault| match text.strip_prefix(fault.text())? {
        "" => Some((Some(fault), "")),
        rest => Some((Some(fault), rest.strip_prefix(": ")?)),
    };
    let faults = [NeededFault::Clock, NeededFault::ChangedAddress, NeededFault::UnsyncedStartup];
    let (needed_fault, text) = faults.into_iter().find_map(split).unwrap_or((None, text));
    let message = || (!text.is_empty()).then(|| Detail::Message(text.to_owned()));
    Cause { needed_fault, detail: read_suite(text).map(Detail::Suite).or_else(message), lines: Vec::new() }
}

/// Applies [`Cause::covers`] to two stored causes.
pub fn covers(known: &str, found: &str) -> bool {
    read(known).covers(&read(found))
}

/// Returns whether an earlier execution `model` may have recorded a cause that was `found` as the
/// `recorded` one.
pub(crate) fn is_former_form(model: u64, recorded: &Cause, found: &Cause) -> bool {
    let is_incomplete = model < COMPLETE_CAUSES;
    let needs_same_fault =
        recorded.needed_fault == found.needed_fault || (is_incomplete && recorded.needed_fault.is_none());
    let is_after_heal = |cause: &SuiteCause| matches!(cause.occasion, Occasion::AfterHeal { .. });
    let has_same_detail = match &recorded.detail {
        None => is_incomplete,
        Some(Detail::Message(text)) => {
            recorded.detail == found.detail || found.lines.iter().any(|line| line.ends_with(text))
        }
        Some(Detail::Suite(old)) => {
            found.in_suite().is_some_and(|new| old.test == new.test && is_after_heal(old) && is_after_heal(new))
        }
    };
    model < PRESENT_MESSAGES && needs_same_fault && has_same_detail
}

/// Splits off the last part of a text, if it is between two markers.
fn split_last<'a>(text: &'a str, start: &str, end: char, is_valid: fn(&str) -> bool) -> (&'a str, Option<String>) {
    let parts = text.strip_suffix(end).and_then(|rest| rest.rsplit_once(start)).filter(|(_, last)| is_valid(last));
    parts.map_or((text, None), |(rest, last)| (rest, Some(last.to_owned())))
}

/// Reads from the end, because the name of a test can be any text.
fn read_suite(text: &str) -> Option<SuiteCause> {
    let (text, message) = split_last(text, MESSAGE, '`', |_| true);
    let (text, variant) = split_last(text, VARIANT, ')', |digest| u32::from_str_radix(digest, 16).is_ok());
    let direct = text.strip_suffix(INDIRECT);
    let text = direct.unwrap_or(text);
    let at_request = |middle: &str, end: &str, occasion: fn(String) -> Occasion| {
        let (subject, kind) = text.strip_suffix(end)?.rsplit_once(middle)?;
        Some((subject, occasion(kind.to_owned())))
    };
    let after_heal = || {
        let (subject, rest) = text.rsplit_once(AFTER_HEAL)?;
        let others = match rest {
            "" => 0,
            _ => rest.strip_prefix(" (with ")?.split_once(' ')?.0.replace(',', "").parse().ok()?,
        };
        Some((subject, Occasion::AfterHeal { others }))
    };
    let (subject, occasion) = at_request(" fails when the response to `", "` is lost", Occasion::LostResponse)
        .or_else(|| at_request(" fails when `", "` is refused", Occasion::Refusal))
        .or_else(|| at_request(REPETITION, "` is lost", Occasion::Repetition))
        .or_else(after_heal)?;
    let test = match subject.strip_suffix('`') {
        Some(named) => Test::Named(named.split_once("the test `")?.1.to_owned()),
        None => Test::Whole,
    };
    Some(SuiteCause { test, occasion, is_indirect: direct.is_some(), variant, message })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::requests::variant;

    #[test]
    fn a_cause_is_read_as_it_is_written() {
        let names = ["adds", "the test `a` fails when `b` is refused in another test"];
        for test in names.map(|name| Test::Named(name.to_owned())).into_iter().chain([Test::Whole]) {
            let [lost, refused, repeated] = [Occasion::LostResponse, Occasion::Refusal, Occasion::Repetition]
                .map(|at| at("POST /add/*".to_owned()));
            let after_heal = [0, 1, 1_200].map(|others| (Occasion::AfterHeal { others }, false));
            for (occasion, is_indirect) in
                [(lost, true), (refused, false), (repeated, false)].into_iter().chain(after_heal)
            {
                let short = SuiteCause::new(test.clone(), occasion, is_indirect);
                let (variant, message) = (variant("EVAL", "return 1"), Some("a (request 1) is lost".to_owned()));
                for cause in [SuiteCause { variant, message, ..short.clone() }, short] {
                    let back = read(&format!("a clock fault: {cause}"));
                    assert_eq!((back.needed_fault, back.in_suite()), (Some(NeededFault::Clock), Some(&cause)));
                }
            }
        }
        for text in ["", "a changed address", "a clock faults", "an unsynced start-up: error: the count is missing"] {
            assert_eq!(read(text).to_string(), text);
            assert_eq!(read(text).in_suite(), None);
        }
    }

    #[test]
    fn only_a_cause_without_a_message_covers_others() {
        let cause = |test, kinds, end| format!("the test `{test}` fails when the response to `{kinds}` is lost{end}");
        let found = cause("a", "RPUSH + SADD", ", with `twice`");
        for (known, expected) in [
            (found.clone(), true),
            (cause("a", "SADD", ""), true),
            (cause("b", "SADD", ""), false),
            (cause("a", "INCR", ""), false),
            (cause("a", "SADD", INDIRECT), false),
            (format!("a clock fault: {}", cause("a", "SADD", "")), false),
            (cause("a", "RPUSH + SADD", ", with `lost`"), false),
        ] {
            assert_eq!(covers(&known, &found), expected, "{known}");
        }
    }

    #[test]
    fn a_cause_matches_as_widely_as_under_its_own_model() {
        let lines = ["Error: no settings", "Node.js *"].map(str::to_owned).to_vec();
        let crash = Cause { lines, ..read("Error: no settings") };
        let unsynced = read("an unsynced start-up: error: stale lock");
        let counted = read("the test `adds` still fails after the heal (with 2 other tests)");
        for (recorded, found, last_model) in [
            ("", &crash, 3),
            ("Node.js *", &crash, 5),
            ("error: stale lock", &crash, 0),
            ("error: stale lock", &unsynced, 3),
            ("a clock fault: error: stale lock", &unsynced, 0),
            ("the test `adds` still fails after the heal", &counted, 5),
            ("the test `sets` still fails after the heal", &counted, 0),
        ] {
            for model in 1..=7 {
                assert_eq!(is_former_form(model, &read(recorded), found), model <= last_model, "{recorded} in {model}");
            }
        }
    }
}
