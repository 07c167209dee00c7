//! Fills the line of an event.

use std::fmt::{Debug, Display};

use super::json::Writer;
use super::line::{Content, EffectKind, Extent, Field, Key, Line, Restarted};
use crate::base::id::NodeId;
use crate::base::time::Instant;
use crate::facts::Observation;
use crate::facts::view::Update;
use crate::machine::network::Route;

/// A line that is being written. A key that is set again keeps its position. Keys need no escaping.
#[derive(Clone, Default)]
pub(crate) struct Draft(pub(super) Line);

impl Draft {
    /// Begins an event. Effects that precede it in its step stay.
    pub(super) fn begin(&mut self, id: u64, at: Instant) {
        self.0.clear_members();
        self.set(Field::Time, Content::Number(at.as_nanos())).set(Field::Id, Content::Number(id));
    }

    #[inline(never)]
    pub(super) fn set(&mut self, field: Field, content: Content) -> &mut Draft {
        match self.0.position(field) {
            Some(position) => self.0.members[position].1 = content,
            None => self.0.push(Key::Known(field), content),
        }
        self
    }

    #[inline(never)]
    fn set_named(&mut self, key: &'static str, content: Content) -> &mut Draft {
        if let Some(field) = Field::named(key) {
            return self.set(field, content);
        }
        match self.position(key) {
            Some(position) => self.0.members[position].1 = content,
            None => {
                let key = self.write(|out| out.string(key));
                self.0.push(Key::Other(key), content);
            }
        }
        self
    }

    fn position(&self, key: &str) -> Option<usize> {
        let is_it = |(other, _): &(Key, Content)| match other {
            Key::Other(name) => self.0.at(*name).trim_matches('"') == key,
            Key::Known(_) => false,
        };
        Field::named(key).map_or_else(|| self.0.members.iter().position(is_it), |field| self.0.position(field))
    }

    #[inline]
    pub(super) fn write(&mut self, write: impl FnOnce(&mut Writer) -> &mut Writer) -> Extent {
        (self.0.buffer.position(), write(&mut self.0.buffer).position())
    }

    pub(super) fn word(&mut self, field: Field, word: &str) -> &mut Draft {
        let word = self.0.add(word);
        self.set(field, Content::Text(word))
    }

    pub(crate) fn kind(&mut self, kind: &'static str) -> &mut Draft {
        self.word(Field::Kind, kind)
    }

    pub(crate) fn node(&mut self, node: NodeId) -> &mut Draft {
        let name = self.write(|out| out.node(node));
        self.set(Field::Node, Content::Text(name))
    }

    pub(crate) fn text(&mut self, key: &'static str, value: impl Display) -> &mut Draft {
        self.put_text(key, &value)
    }

    #[inline(never)]
    fn put_text(&mut self, key: &'static str, value: &dyn Display) -> &mut Draft {
        let text = self.write(|out| out.format(format_args!("{value}")));
        self.set_named(key, Content::Text(text))
    }

    pub(crate) fn debug(&mut self, key: &'static str, value: &impl Debug) -> &mut Draft {
        self.put_text(key, &format_args!("{value:?}"))
    }

    pub(crate) fn list(&mut self, key: &'static str, items: impl serde::Serialize) -> &mut Draft {
        let list = self.write(|out| out.value(&items));
        self.set_named(key, Content::Json(list))
    }

    /// Adds an item to a list.
    #[inline(never)]
    pub(crate) fn add_to(&mut self, key: &'static str, item: &dyn erased_serde::Serialize) {
        let list = match self.position(key).map(|position| self.0.members[position].1) {
            Some(Content::Json((start, end))) => self.write(|out| out.repeat(start..end - 1).char(',')),
            _ => self.write(|out| out.char('[')),
        };
        let end = self.0.buffer.value(item).char(']').position();
        self.set_named(key, Content::Json((list.0, end)));
    }

    pub(crate) fn number(&mut self, key: &'static str, value: u64) -> &mut Draft {
        self.set_named(key, Content::Number(value))
    }

    pub(crate) fn passing(&mut self, route: Route, kind: &'static str) -> &mut Draft {
        self.text("from", route.from).text("to", route.to).word(Field::Msg, kind)
    }

    pub(crate) fn message(
        &mut self,
        from: NodeId,
        to: NodeId,
        kind: &str,
        routine: bool,
        body: &dyn erased_serde::Serialize,
    ) -> &mut Draft {
        let from = self.write(|out| out.node(from));
        self.node(to).set(Field::From, Content::Text(from)).word(Field::Msg, kind);
        if routine {
            let flag = self.0.add("true");
            self.set(Field::Routine, Content::Json(flag));
        }
        let body = self.write(|out| out.value(body));
        self.set(Field::Body, Content::Json(body))
    }

    /// Sets the state of the node.
    pub(super) fn state(&mut self, now: Observation, details: &[(&'static str, String)]) {
        let Observation { role, epoch, leader, commit, applied, reconfigurations } = now;
        let fields = [
            ("role", self.0.add(role.name())),
            ("epoch", self.write(|out| out.number(epoch))),
            ("leader", self.write(|out| if let Some(leader) = leader { out.node(leader) } else { out.raw("none") })),
            ("commit", self.write(|out| out.number(commit))),
            ("applied", self.write(|out| out.number(applied))),
            ("reconfigurations", self.write(|out| out.number(reconfigurations))),
        ];
        let fields = fields.map(|(name, text)| (self.0.add(name), text));
        self.0.observation = now;
        self.0.state[0].clear();
        self.0.state[0].extend(fields);
        self.set(Field::Now, Content::Typed);
        if !details.is_empty() {
            self.0.state[1].clear();
            for (name, text) in details {
                let pair = (self.0.add(name), self.0.add(text));
                self.0.state[1].push(pair);
            }
            self.set(Field::Details, Content::Typed);
        }
    }

    pub(super) fn add_updates(&mut self, updates: impl IntoIterator<Item = Update>) {
        self.0.updates.extend(updates);
        if !self.0.updates.is_empty() {
            self.set(Field::Data, Content::Typed);
        }
    }

    pub(crate) fn set_disks(&mut self, disks: Vec<Restarted>) {
        if !disks.is_empty() {
            self.0.disks = disks;
            self.set(Field::Disks, Content::Typed);
        }
    }

    #[inline]
    pub(super) fn add_effect(&mut self, kind: EffectKind, write: impl FnOnce(&mut Writer) -> &mut Writer) {
        let text = self.write(write);
        self.0.effects.push((kind, text));
    }

    /// Returns the complete line.
    pub(super) fn finish(&mut self) -> &Line {
        if !self.0.sources.is_empty() {
            self.set(Field::Sources, Content::Typed);
        }
        if !self.0.effects.is_empty() {
            self.set(Field::Effects, Content::Typed);
        }
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Role;
    use crate::trace::Effect;

    fn draft() -> Draft {
        let mut draft = Draft::default();
        draft.begin(7, Instant::nanos(5));
        draft.message(NodeId::at(1), NodeId::at(0), "Vote", true, &[1, 2]).text("why", "old").text("why", "a \"b\"\n");
        [3, 4].iter().for_each(|number| draft.add_to("ended", number));
        draft.add_updates([Update::Ring(1)]);
        let now = Observation { role: Role::Leader, epoch: 2, ..Observation::default() };
        draft.state(now, &[("last", "3@2".to_owned())]);
        draft.add_effect(EffectKind::Note, |out| out.raw("said \"x\""));
        draft.add_effect(EffectKind::RoutineSend, |out| out.raw(r#"{"send":"n2","routine":true}"#));
        let source = (draft.0.add("write"), draft.0.add("a.rs:1"));
        draft.0.sources.push(source);
        draft
    }

    fn parts(line: &Line) -> (Vec<String>, Vec<Effect<'_>>, &[Update], Option<&str>) {
        let (mut pairs, mut effects) = (Vec::new(), Vec::new());
        line.for_each_state_field(&mut |name, text| pairs.push(format!("{name}={text}")));
        line.for_each_source(&mut |name, text| pairs.push(format!("{name}={text}")));
        line.for_each_effect(&mut |effect| effects.push(effect));
        (pairs, effects, line.updates(), line.json(Field::Ended))
    }

    #[test]
    fn a_line_has_the_same_parts_after_it_is_stored() {
        let mut draft = draft();
        let (line, expected) = (
            draft.finish(),
            concat!(
                r#"{"t":5,"id":7,"node":"n1","from":"n2","msg":"Vote","routine":true,"body":[1,2],"#,
                r#""why":"a \"b\"\n","ended":[3,4],"data":[{"ring":1}],"now":{"role":"leader","epoch":2,"#,
                r#""leader":null,"commit":0,"applied":0,"reconfigurations":0},"details":{"last":"3@2"},"#,
                r#""sources":[["write","a.rs:1"]],"effects":["said \"x\"",{"send":"n2","routine":true}]}"#
            ),
        );
        assert_eq!(line.to_json(), expected);
        let stored = Line::parse(expected).unwrap();
        assert_eq!((parts(&stored), stored.to_json().as_str()), (parts(line), expected));
        for (end, _) in expected.char_indices().skip(1) {
            assert!(Line::parse(&format!("{}}}", &expected[..end])).is_some());
        }
    }

    #[test]
    fn a_later_inspection_gives_the_line_of_an_inspected_run() {
        let inspect = |draft: &mut Draft| {
            draft.list("fields", [("term", "1", "2")]);
            draft.set_disks(vec![Restarted { node: "n1".to_owned(), data: Vec::new(), is_whole: false }]);
        };
        let (mut inspected, mut inspection) = (draft(), Draft::default());
        inspect(&mut inspected);
        inspect(&mut inspection);
        let mut line = Line::parse(&draft().finish().to_json()).unwrap();
        line.add_inspection(inspection.finish());
        assert_eq!(line.to_json(), inspected.finish().to_json());
    }
}
