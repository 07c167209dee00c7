//! Which events are routine: they recur and change nothing.

use shaketable_sim::trace::json::{self, Object};

/// The effects of an event, as far as they matter for routine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct EffectKinds {
    /// Whether there are lasting effects: records, answers to clients, milestones.
    pub(super) real: bool,
    /// Whether there are messages that the protocol does not call routine.
    pub(super) sends: bool,
    /// Whether the network lost a message.
    pub(super) lost: bool,
    /// Whether there are log records at `info` or above.
    pub(super) logs: bool,
}

/// Whether a textual effect is a record of the `log` or `tracing` crate.
pub(crate) fn is_log_record(text: &str) -> bool {
    ["TRACE ", "DEBUG ", "INFO ", "WARN ", "ERROR "].iter().any(|level| text.starts_with(level))
}

/// Beginnings of the textual effects that leave nothing behind: timers and rejections.
const TRANSIENT: [&str; 3] = ["set timer ", "cancel timer ", "reject "];

/// Classifies the effects of an event.
pub(super) fn effects(line: &Object<'_>) -> EffectKinds {
    let mut effects = EffectKinds::default();
    for effect in json::items(line.get("effects").unwrap_or_default()) {
        match (Object::split(effect), json::string(effect)) {
            (Some(send), _) if send.get("routine") == Some("true") => {}
            (Some(send), _) if send.get("send").is_some() => effects.sends = true,
            (_, Some(text)) if is_log_record(&text) => {
                effects.logs |= !text.starts_with("TRACE") && !text.starts_with("DEBUG");
            }
            (_, Some(text)) if text.starts_with('…') => effects.lost |= text == "…lost",
            (_, Some(text)) if TRANSIENT.iter().any(|it| text.starts_with(it)) => {}
            (_, Some(text)) if text.contains("set timer ") => {}
            _ => effects.real = true,
        }
    }
    effects
}

/// Whether an event is routine. `cause` describes the event that caused it.
pub(super) fn is_routine(line: &Object<'_>, effects: EffectKinds, cause: Option<CauseState>) -> bool {
    let unmoved = line.get("now").is_none();
    match line.text("kind") {
        _ if effects.logs || line.get("panic").is_some() => false,
        Some("message" | "own") => {
            let answers_routine = cause.is_some_and(|cause| cause.routine && cause.unmoved);
            line.get("routine") == Some("true") || answers_routine && unmoved && !effects.real && !effects.sends
        }
        Some("timer" | "synced") => unmoved && !effects.real && !effects.sends,
        // A rejected client tries one node after another with the same operation.
        Some("answer") => line.text("ret") == Some("rejected"),
        Some("request") => unmoved && !effects.real && !effects.sends && line.get("effects").is_some(),
        Some("dropped" | "held") => cause.is_some_and(|cause| cause.routine && cause.unmoved),
        _ => false,
    }
}

/// The cause of an event: whether it was routine, whether it left the state of its node
/// unchanged, and whether it belongs to the world.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct CauseState {
    pub(super) routine: bool,
    pub(super) unmoved: bool,
    pub(super) of_world: bool,
}
