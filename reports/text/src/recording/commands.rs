//! The results of test commands, which a trace reports like those of any operation.

use super::{Fate, Recording};

const FAILED: &str = "failed";

/// Marks the test commands that failed. The violation ends the run before its command returns.
pub(super) fn mark_failed(recording: &mut Recording) {
    if !recording.about.is_hosted() {
        return;
    }
    let violation = recording.violation().and_then(|it| Some((it.signature.strip_prefix("command/")?, it.event?)));
    let fatal = violation.and_then(|(name, event)| {
        let (command, detail) = (format!("run {name} "), &recording.event(event).detail);
        let running = recording.operations.iter().enumerate().filter(|(_, it)| it.to.is_none() && it.from <= event);
        let rank =
            |it: &super::Operation| (detail.contains(&format!("\"reply {}: ", it.id)), it.asked.starts_with(&command));
        let (index, _) = running.filter(|(_, it)| rank(it) != (false, false)).max_by_key(|(_, it)| rank(it))?;
        Some((index, event))
    });
    if let Some((index, event)) = fatal {
        let operation = &mut recording.operations[index];
        (operation.to, operation.answer) = (Some(event), Some(FAILED.to_owned()));
    }
    for operation in &mut recording.operations {
        if operation.asked.starts_with("run ") && operation.answer.as_deref() == Some(FAILED) {
            operation.fate = Fate::Failed;
        }
    }
}
