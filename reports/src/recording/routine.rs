//! Which events are routine: they recur and change nothing.

use serde_json::{Map, Value};

/// The effects of an event, as far as they matter for routine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct EffectKinds {
    /// Whether there are lasting effects: records, answers to clients, milestones.
    pub(super) real: bool,
    /// Whether there are messages that the protocol does not call routine.
    pub(super) sends: bool,
    /// Whether there are log records at `info` or above.
    pub(super) logs: bool,
}

/// Whether a textual effect is a record of the `log` or `tracing` crate.
pub(crate) fn is_log_record(text: &str) -> bool {
    ["TRACE ", "DEBUG ", "INFO ", "WARN ", "ERROR "].iter().any(|level| text.starts_with(level))
}

/// Classifies the effects of an event.
pub(super) fn effects(line: &Map<String, Value>) -> EffectKinds {
    let mut effects = EffectKinds::default();
    for effect in line.get("effects").and_then(Value::as_array).into_iter().flatten() {
        match effect {
            Value::Object(send) if send.get("routine") == Some(&Value::Bool(true)) => {}
            Value::Object(send) if send.contains_key("send") => effects.sends = true,
            Value::String(text) if is_log_record(text) => {
                effects.logs |= !text.starts_with("TRACE") && !text.starts_with("DEBUG");
            }
            Value::String(text) if text.contains("set timer ") || text.starts_with("cancel timer ") => {}
            Value::String(text) if text.starts_with('…') || text.starts_with("reject ") => {}
            _ => effects.real = true,
        }
    }
    effects
}

/// Whether an event is routine. `cause` describes the event that caused it.
pub(super) fn is_routine(line: &Map<String, Value>, effects: EffectKinds, cause: Option<CauseState>) -> bool {
    let unmoved = !line.contains_key("now");
    match line.get("kind").and_then(Value::as_str) {
        _ if effects.logs || line.contains_key("panic") => false,
        Some("message" | "own") => {
            let answers_routine = cause.is_some_and(|cause| cause.routine && cause.unmoved);
            line.get("routine") == Some(&Value::Bool(true))
                || answers_routine && unmoved && !effects.real && !effects.sends
        }
        Some("timer" | "synced") => unmoved && !effects.real && !effects.sends,
        // A rejected client tries one node after another with the same operation.
        Some("answer") => line.get("ret").and_then(Value::as_str) == Some("rejected"),
        Some("request") => unmoved && effects == EffectKinds::default() && line.contains_key("effects"),
        Some("dropped" | "held") => cause.is_some_and(|cause| cause.routine && cause.unmoved),
        _ => false,
    }
}

/// The cause of an event: whether it was routine, and whether it left the state of its node
/// unchanged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct CauseState {
    pub(super) routine: bool,
    pub(super) unmoved: bool,
}
