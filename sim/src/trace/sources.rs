//! Finds the line of code that has requested each effect.
//!
//! An effect carries no location, because that would slow down every run. A traced run notes the
//! calls separately, and pairs them with the effects that remain after all wrappers of the node.

use std::panic::Location;

use super::line::{Extent, Line};

/// Effects of one class can stand for each other: a wrapper may turn a reply into a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Class {
    Output,
    Timer,
    Write,
    Sync,
    Remark,
}

/// The class of an effect, and the digest of its contents.
pub(crate) type Fingerprint = (Class, u64);

/// A request for an effect.
pub(crate) type Call = (Fingerprint, &'static Location<'static>);

/// The calls and the effects of the present event.
#[derive(Clone, Default)]
pub(crate) struct Sources {
    pub(crate) calls: Vec<Call>,
    effects: Vec<Requested>,
}

#[derive(Clone, Copy)]
struct Requested {
    fingerprint: Fingerprint,
    /// In the buffer of the event's line. It is empty if traces omit the effect.
    name: Extent,
    location: Option<&'static Location<'static>>,
}

impl Sources {
    pub(super) fn add_effect(&mut self, fingerprint: Fingerprint, name: Extent) {
        self.effects.push(Requested { fingerprint, name, location: None });
    }

    /// Adds the name and the `file:line` of each effect whose call is certain, and forgets all.
    pub(super) fn move_to(&mut self, line: &mut Line) {
        self.pair();
        for Requested { name, location, .. } in self.effects.drain(..) {
            let Some(location) = location.filter(|it| name.0 < name.1 && !is_in_adapter(it.file())) else { continue };
            let start = line.buffer.position();
            let place = (start, line.buffer.raw(location.file()).char(':').number(location.line().into()).position());
            let is_same = |one: Extent, other: Extent| line.at(one) == line.at(other);
            if !line.sources.iter().any(|known| is_same(known.0, name) && is_same(known.1, place)) {
                line.sources.push((name, place));
            }
        }
        self.calls.clear();
    }

    fn pair(&mut self) {
        let Sources { calls, effects } = self;
        for effect in effects.iter_mut() {
            effect.location =
                calls.iter().position(|(call, _)| *call == effect.fingerprint).map(|at| calls.remove(at).1);
        }
        if calls.is_empty() {
            return;
        }
        // A wrapper has changed the others. Their order identifies them, unless it has also added
        // or removed some.
        for class in [Class::Output, Class::Timer, Class::Write] {
            let is_open = |effect: &Requested| effect.location.is_none() && effect.fingerprint.0 == class;
            let calls = calls.iter().filter(|((other, _), _)| *other == class);
            if effects.iter().filter(|effect| is_open(effect)).count() == calls.clone().count() {
                let open = effects.iter_mut().filter(|effect| is_open(effect));
                open.zip(calls).for_each(|(effect, (_, location))| effect.location = Some(*location));
            }
        }
    }
}

/// The lines of this crate's adapters say nothing about the code that they host.
fn is_in_adapter(file: &str) -> bool {
    let root = &file!()[..file!().len() - "trace/sources.rs".len()];
    file.contains("adapters") && file.split_once(root).is_some_and(|(_, rest)| rest.starts_with("adapters"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the position of the call of each write, for calls and effects with these digests.
    fn paired(calls: &[u64], effects: &[u64]) -> Vec<(u64, usize)> {
        let first = Location::caller();
        let second = Location::caller();
        let mut sources = Sources {
            calls: calls.iter().zip([first, second]).map(|(digest, at)| ((Class::Write, *digest), at)).collect(),
            effects: Vec::new(),
        };
        let (mut line, mut pairs) = (Line::default(), Vec::new());
        effects.iter().for_each(|digest| sources.add_effect((Class::Write, *digest), line.add(&digest.to_string())));
        sources.move_to(&mut line);
        let position = |at: &str| usize::from(at.ends_with(&format!(":{}", second.line())));
        line.for_each_source(&mut |name, at| pairs.push((name.parse().unwrap(), position(at))));
        pairs
    }

    #[test]
    fn an_effect_gets_a_line_only_if_its_call_is_certain() {
        assert_eq!(paired(&[1, 2], &[2, 1]), [(2, 1), (1, 0)], "reordered");
        assert_eq!(paired(&[1, 2], &[2]), [(2, 1)], "one is dropped");
        assert_eq!(paired(&[1, 2], &[7, 8]), [(7, 0), (8, 1)], "both are wrapped");
        assert_eq!(paired(&[1, 2], &[8]), [], "one is dropped, and the other wrapped");
        assert_eq!(paired(&[1], &[7, 1]), [(1, 0)], "one is added");
    }
}
