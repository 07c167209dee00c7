//! Which events are routine: they recur and change nothing.

use shaketable_sim::trace::{Effect, Field, Line, json};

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
    /// Whether there are log records at any level, or output of a program.
    pub(super) has_log_lines: bool,
}

/// Whether a textual effect is a record of the `log` or `tracing` crate.
pub fn is_log_record(text: &str) -> bool {
    text.as_bytes().first().is_some_and(u8::is_ascii_uppercase)
        && ["TRACE ", "DEBUG ", "INFO ", "WARN ", "ERROR "].iter().any(|level| text.starts_with(level))
}

/// Beginnings of the textual effects that leave nothing behind: timers and rejections.
const TRANSIENT: [&str; 3] = ["set timer ", "cancel timer ", "reject "];

/// Classifies the effects of an event.
pub(super) fn effects(line: &Line) -> EffectKinds {
    let mut effects = EffectKinds::default();
    line.for_each_effect(&mut |effect| match effect {
        Effect::RoutineSend(_) => {}
        Effect::Send(_) => effects.sends = true,
        Effect::Note(text) if is_log_record(text) => {
            effects.logs |= !text.starts_with("TRACE") && !text.starts_with("DEBUG");
            effects.has_log_lines = true;
        }
        Effect::Note(text) if text.starts_with("log: ") => {
            effects.real |= !json::contains(text, "set timer ");
            effects.has_log_lines = true;
        }
        Effect::Note(text) if text.starts_with("…") => effects.lost |= text == "…lost",
        Effect::Note(text) if effects.real || TRANSIENT.iter().any(|it| text.starts_with(it)) => {}
        Effect::Note(text) if json::contains(text, "set timer ") => {}
        Effect::Note(_) | Effect::Other(_) => effects.real = true,
    });
    effects
}

/// Whether an event is routine. `cause` describes the event that caused it.
pub(super) fn is_routine(line: &Line, effects: EffectKinds, cause: Option<CauseState>) -> bool {
    let unmoved = !line.has(Field::Now);
    match line.text(Field::Kind) {
        _ if effects.logs || line.has(Field::Panic) => false,
        Some("message" | "own") => {
            let answers_routine = cause.is_some_and(|cause| cause.routine && cause.unmoved);
            line.json(Field::Routine) == Some("true") || answers_routine && unmoved && !effects.real && !effects.sends
        }
        Some("timer" | "synced") => unmoved && !effects.real && !effects.sends,
        // A rejected client tries one node after another with the same operation.
        Some("answer") => line.text(Field::Ret) == Some("rejected"),
        Some("request") => unmoved && !effects.real && !effects.sends && line.has(Field::Effects),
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
