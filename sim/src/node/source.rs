//! Identifies and names effects, so that a trace can give the line of code of each.

use std::panic::Location;

use super::{Effect, EffectOf, Message, Node};
use crate::base::digest::digest_of;
use crate::trace::sources::{Call, Class, Fingerprint};

pub(crate) fn fingerprint<N: Node>(effect: &EffectOf<N>) -> Fingerprint {
    match effect {
        Effect::Send { to, msg } => (Class::Output, digest_of(msg) ^ digest_of(to)),
        Effect::Reply { to, .. } => (Class::Output, digest_of(to)),
        Effect::Reject { to, .. } => (Class::Output, !digest_of(to)),
        Effect::SetTimer { timer, .. } => (Class::Timer, digest_of(timer)),
        Effect::CancelTimer { timer } => (Class::Timer, !digest_of(timer)),
        Effect::Write(record) => (Class::Write, digest_of(record)),
        Effect::Compact(records) => (Class::Write, !digest_of(records)),
        Effect::Sync { .. } => (Class::Sync, 0),
        Effect::Note(_) | Effect::Declare(_) => (Class::Remark, 0),
        Effect::Reached(milestone) => (Class::Remark, digest_of(&milestone.name)),
        Effect::Halt(why) => (Class::Remark, !digest_of(why)),
    }
}

/// Returns the name of an effect in the `sources` of a trace, unless they omit it.
pub(crate) fn name<N: Node>(effect: &EffectOf<N>) -> Option<String> {
    Some(match effect {
        Effect::Send { msg, .. } => format!("send {}", msg.kind()),
        Effect::Reply { .. } => "reply".to_owned(),
        Effect::Reject { .. } => "reject".to_owned(),
        Effect::SetTimer { timer, .. } | Effect::CancelTimer { timer } if N::is_internal(timer) => return None,
        Effect::SetTimer { timer, .. } => format!("set timer {timer:?}"),
        Effect::CancelTimer { timer } => format!("cancel timer {timer:?}"),
        Effect::Write(_) => "write".to_owned(),
        Effect::Compact(_) => "compact".to_owned(),
        Effect::Sync { .. } => "sync".to_owned(),
        Effect::Note(_) | Effect::Declare(_) => return None,
        Effect::Reached(milestone) => format!("reached {}", milestone.name),
        Effect::Halt(_) => "halt".to_owned(),
    })
}

/// Notes that the last of these effects was requested at a location.
#[cold]
#[inline(never)]
pub(crate) fn note_call<N: Node>(calls: &mut Vec<Call>, effects: &[EffectOf<N>], location: &'static Location<'static>) {
    calls.extend(effects.last().map(|effect| (fingerprint::<N>(effect), location)));
}
