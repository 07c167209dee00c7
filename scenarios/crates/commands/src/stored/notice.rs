//! Converts a notice whose `why` also states the kind of an abort and the command of its run.

use serde_json::{Value, json};
use shaketable_sim::check::Abort;
use shaketable_text::Notice;

/// The first words of the message of each kind of abort.
const ABORTS: [(&str, Abort); 5] = [
    ("cannot simulate", Abort::CannotSimulate),
    ("out of memory", Abort::OutOfMemory),
    ("message storm", Abort::MessageStorm),
    ("more than", Abort::PendingLimit),
    ("the run reached the limit of", Abort::EventLimit),
];

/// Converts the notices of some counts, whose number of runs has the key `count`.
pub(super) fn upgrade(counts: &mut Value, count: &str) -> Option<()> {
    for key in ["inconclusive", "exceeded"] {
        let Some(old) = counts.get_mut(key).filter(|old| !old.is_null()) else { continue };
        let text = old["why"].as_str()?;
        let (why, command) = text.split_once("\nreproduce: ").map_or((text, None), |(why, it)| (why, Some(it)));
        let abort = ABORTS.into_iter().find(|(words, _)| key == "inconclusive" && why.starts_with(words));
        let notice = Notice::new(old[count].as_u64()?, old["first"].as_u64()?, why);
        *old = json!(Notice { abort: abort.map(|(_, abort)| abort), reproduce: command.map(str::to_owned), ..notice });
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_gives_its_abort_and_its_command() {
        for (why, abort) in [
            ("cannot simulate n1: unsupported system call", json!("cannot-simulate")),
            ("out of memory in event 7", json!("out-of-memory")),
            ("message storm", json!("message-storm")),
            ("more than 1000000 events were pending", json!("pending-limit")),
            ("the run reached the limit of 5000 events", json!("event-limit")),
            ("convergence needs two healthy replicas after the heal", Value::Null),
        ] {
            let mut counts =
                json!({ "inconclusive": { "runs": 2, "first": 7, "why": format!("{why}\nreproduce: it") } });
            upgrade(&mut counts, "runs").unwrap();
            let notice = &counts["inconclusive"];
            assert_eq!([&notice["why"], &notice["abort"]], [&json!(why), &abort]);
            assert_eq!([&notice["seeds"], &notice["reproduce"]], [&json!(2), &json!("it")]);
        }
    }
}
