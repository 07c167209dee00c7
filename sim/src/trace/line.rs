//! One line of a trace, in parts. A run fills it directly, and a stored trace is parsed into it.
//! JSON is written only for those who ask for it.

use serde::{Deserialize, Serialize};

use super::json::{self, Writer};
use crate::base::digest::digest_of;
use crate::facts::Observation;
use crate::facts::view::Update;

macro_rules! fields {
    ($($field:ident $name:literal)*) => {
        /// A field that views look up. A line may have others.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Field {
            $(#[doc = concat!("`", $name, "`")] $field,)*
        }

        const KEYS: &[&str] = &[$(concat!("\"", $name, "\":"),)*];

        impl Field {
            pub(super) fn named(name: &str) -> Option<Field> {
                match name {
                    $($name => Some(Field::$field),)*
                    _ => None,
                }
            }
        }
    };
}

fields! {
    Time "t" Id "id" Cause "cause" Kind "kind" Node "node" From "from" To "to" Client "client"
    Msg "msg" Routine "routine" Body "body" Timer "timer" Command "command" Panic "panic"
    Operation "operation" Op "op" Request "request" Ret "ret" GaveUp "gave-up" Fate "fate"
    Fault "fault" What "what" Number "number" On "on" Ended "ended"
    Down "down" Paused "paused" Resumed "resumed"
    Now "now" Details "details" Data "data" Senders "senders" Sources "sources" Fields "fields"
    Disks "disks" Effects "effects" Verdict "verdict"
}

/// A set of fields.
#[derive(Clone, Copy, Default)]
pub struct FieldSet(u64);

impl FieldSet {
    /// Creates the set of these fields.
    pub const fn of(fields: &[Field]) -> FieldSet {
        match fields {
            [] => FieldSet(0),
            [first, rest @ ..] => FieldSet(1 << *first as u64 | FieldSet::of(rest).0),
        }
    }

    #[inline]
    fn contains(self, field: Field) -> bool {
        self.0 >> field as u64 & 1 == 1
    }
}

/// An effect of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect<'a> {
    /// A note for people.
    Note(&'a str),
    /// A message that repeats although nothing happens, as JSON.
    RoutineSend(&'a str),
    /// Any other message, as JSON.
    Send(&'a str),
    /// A write, a request or a loss, as JSON.
    Other(&'a str),
}

/// The state of a node that starts from the durable records of its disk.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Restarted {
    /// The name of the node.
    pub node: String,
    /// The data that it shows.
    pub data: Vec<Update>,
    /// Whether the data has all cells.
    #[serde(default, rename = "whole", skip_serializing_if = "std::ops::Not::not")]
    pub is_whole: bool,
}

/// The start and the end of a text in the buffer of a line.
pub(super) type Extent = (usize, usize);

#[derive(Clone, Copy)]
pub(super) enum Key {
    Known(Field),
    /// The JSON of any other key.
    Other(Extent),
}

#[derive(Clone, Copy)]
pub(super) enum Content {
    Text(Extent),
    Number(u64),
    Json(Extent),
    /// Only a typed part of the line has the value.
    Typed,
}

#[derive(Clone, Copy)]
pub(super) enum EffectKind {
    Note,
    RoutineSend,
    Send,
    Other,
}

/// A line of a trace: the header, an event or the footer.
#[derive(Clone)]
pub struct Line {
    pub(super) buffer: Writer,
    pub(super) members: Vec<(Key, Content)>,
    pub(super) present: FieldSet,
    /// For each field that is present, its index in `members`.
    positions: [u32; KEYS.len()],
    pub(super) effects: Vec<(EffectKind, Extent)>,
    pub(super) observation: Observation,
    /// The names and texts of `now`, and of `details`.
    pub(super) state: [Vec<(Extent, Extent)>; 2],
    pub(super) sources: Vec<(Extent, Extent)>,
    pub(super) updates: Vec<Update>,
    pub(super) disks: Vec<Restarted>,
}

impl Default for Line {
    fn default() -> Line {
        Line {
            buffer: Writer::default(),
            members: Vec::new(),
            present: FieldSet(0),
            positions: [0; KEYS.len()],
            effects: Vec::new(),
            observation: Observation::default(),
            state: Default::default(),
            sources: Vec::new(),
            updates: Vec::new(),
            disks: Vec::new(),
        }
    }
}

impl Line {
    /// Parses valid, [compact](json::is_compact) JSON. Returns `None` if it is not an object.
    pub fn parse(text: &str) -> Option<Line> {
        let mut line = Line::default();
        line.read(text).then_some(line)
    }

    /// Does the same in the memory of this line. Returns whether the text is an object.
    pub fn read(&mut self, text: &str) -> bool {
        self.clear();
        for (key, value) in json::members(text) {
            let content = match (json::string(value), value.parse()) {
                (Some(text), _) => Content::Text(self.add(&text)),
                (_, Ok(number)) => Content::Number(number),
                _ => Content::Json(self.add(value)),
            };
            let field = key.get(1..key.len() - 1).and_then(Field::named);
            let key = field.map_or_else(|| Key::Other(self.add(key)), Key::Known);
            self.push(key, content);
            field.into_iter().for_each(|field| self.read_typed(field, value));
        }
        text.starts_with('{') && text.ends_with('}')
    }

    /// Items of an unknown form are skipped, so that a trace of a later release opens.
    fn read_typed(&mut self, field: Field, value: &str) {
        match field {
            Field::Now | Field::Details => {
                for (name, value) in json::members(value) {
                    let text = json::string(value);
                    let text = text.as_deref().unwrap_or(if value == "null" { "none" } else { value });
                    let pair = (self.add(&json::string(name).unwrap_or_default()), self.add(text));
                    self.state[usize::from(field == Field::Details)].push(pair);
                }
            }
            Field::Sources => {
                for source in json::items(value) {
                    let mut words = json::items(source).filter_map(json::string);
                    if let (Some(effect), Some(place)) = (words.next(), words.next()) {
                        let pair = (self.add(&effect), self.add(&place));
                        self.sources.push(pair);
                    }
                }
            }
            Field::Effects => {
                for effect in json::items(value) {
                    let effect = match json::string(effect) {
                        Some(note) => (EffectKind::Note, self.add(&note)),
                        None => (effect_kind(effect), self.add(effect)),
                    };
                    self.effects.push(effect);
                }
            }
            Field::Data => self.updates.extend(json::items(value).filter_map(|item| serde_json::from_str(item).ok())),
            Field::Disks => self.disks = serde_json::from_str(value).unwrap_or_default(),
            _ => {}
        }
    }

    pub(super) fn clear(&mut self) {
        self.clear_members();
        self.buffer.clear();
        self.effects.clear();
    }

    pub(super) fn clear_members(&mut self) {
        self.present = FieldSet(0);
        self.members.clear();
        self.state.iter_mut().for_each(Vec::clear);
        self.sources.clear();
        self.updates.clear();
        self.disks.clear();
    }

    #[inline]
    pub(super) fn add(&mut self, text: &str) -> Extent {
        (self.buffer.position(), self.buffer.raw(text).position())
    }

    #[inline]
    pub(super) fn at(&self, (start, end): Extent) -> &str {
        &self.buffer.as_str()[start..end]
    }

    #[inline]
    pub(super) fn push(&mut self, key: Key, content: Content) {
        if let Key::Known(field) = key {
            self.present.0 |= 1 << field as u64;
            self.positions[field as usize] = self.members.len() as u32;
        }
        self.members.push((key, content));
    }

    #[inline]
    pub(super) fn position(&self, field: Field) -> Option<usize> {
        self.has(field).then(|| self.positions[field as usize] as usize)
    }

    /// Returns whether the line has a field.
    #[inline]
    pub fn has(&self, field: Field) -> bool {
        self.present.contains(field)
    }

    /// Returns a field if it is a string.
    #[inline(never)]
    pub fn text(&self, field: Field) -> Option<&str> {
        if let Content::Text(text) = self.members[self.position(field)?].1 { Some(self.at(text)) } else { None }
    }

    /// Returns a field if it is an unsigned integer.
    #[inline(never)]
    pub fn number(&self, field: Field) -> Option<u64> {
        if let Content::Number(number) = self.members[self.position(field)?].1 { Some(number) } else { None }
    }

    /// Returns the JSON of a list or a flag that has no method of its own.
    #[inline(never)]
    pub fn json(&self, field: Field) -> Option<&str> {
        if let Content::Json(json) = self.members[self.position(field)?].1 { Some(self.at(json)) } else { None }
    }

    /// Returns a digest of what the event delivers: a message or a request.
    pub fn delivery_digest(&self) -> u64 {
        let body = self.json(Field::Body).or_else(|| self.text(Field::Body));
        digest_of(&(body, self.number(Field::Body), self.text(Field::Request)))
    }

    /// Passes on the effects, in order.
    pub fn for_each_effect<'a>(&'a self, visit: &mut dyn FnMut(Effect<'a>)) {
        for &(kind, text) in &self.effects {
            let text = self.at(text);
            visit(match kind {
                EffectKind::Note => Effect::Note(text),
                EffectKind::RoutineSend => Effect::RoutineSend(text),
                EffectKind::Send => Effect::Send(text),
                EffectKind::Other => Effect::Other(text),
            });
        }
    }

    /// Passes on the name and the text of each field of `now` and `details`.
    pub fn for_each_state_field(&self, visit: &mut dyn FnMut(&str, &str)) {
        self.state.iter().flatten().for_each(|&(name, text)| visit(self.at(name), self.at(text)));
    }

    /// Passes on the name and the `file:line` of each effect that the event has requested.
    pub fn for_each_source(&self, visit: &mut dyn FnMut(&str, &str)) {
        self.sources.iter().for_each(|&(effect, place)| visit(self.at(effect), self.at(place)));
    }

    /// Returns the changes of the node's data.
    pub fn updates(&self) -> &[Update] {
        &self.updates
    }

    /// Returns the inspected disks.
    pub fn disks(&self) -> &[Restarted] {
        &self.disks
    }

    /// Returns the line as compact JSON.
    pub fn to_json(&self) -> String {
        let mut out = Writer::default();
        self.write_json(&mut out);
        out.into_string()
    }

    /// Appends the line as compact JSON.
    pub fn write_json<'w>(&self, out: &'w mut Writer) -> &'w mut Writer {
        let start = out.position();
        if self.write_without(FieldSet(0), out).position() == start { out.raw("{}") } else { out }
    }

    /// Appends the line without some fields. Appends nothing if none remain.
    pub fn write_without<'w>(&self, omitted: FieldSet, out: &'w mut Writer) -> &'w mut Writer {
        let mut separator = '{';
        for &(key, content) in &self.members {
            let (name, field) = match key {
                Key::Known(field) if omitted.contains(field) => continue,
                Key::Known(field) => (KEYS[field as usize], Some(field)),
                Key::Other(name) => (self.at(name), None),
            };
            out.char(std::mem::replace(&mut separator, ',')).raw(name);
            if field.is_none() {
                out.char(':');
            }
            match content {
                Content::Text(text) => out.string(self.at(text)),
                Content::Number(number) => out.number(number),
                Content::Json(json) => out.raw(self.at(json)),
                Content::Typed => self.write_typed(field, out),
            };
        }
        if separator == ',' { out.char('}') } else { out }
    }

    /// Invariant: a typed list is not empty.
    fn write_typed<'w>(&self, field: Option<Field>, out: &'w mut Writer) -> &'w mut Writer {
        let separator = |index: usize, first: char| if index == 0 { first } else { ',' };
        match field {
            Some(Field::Now) => out.value(&self.observation),
            Some(Field::Data) => out.value(&self.updates),
            Some(Field::Disks) => out.value(&self.disks),
            Some(Field::Details) => {
                for (index, &(name, text)) in self.state[1].iter().enumerate() {
                    out.char(separator(index, '{')).string(self.at(name)).char(':').string(self.at(text));
                }
                out.char('}')
            }
            Some(Field::Sources) => {
                for (index, &(effect, place)) in self.sources.iter().enumerate() {
                    out.char(separator(index, '[')).char('[').string(self.at(effect));
                    out.char(',').string(self.at(place)).char(']');
                }
                out.char(']')
            }
            Some(Field::Effects) => {
                for (index, &(kind, text)) in self.effects.iter().enumerate() {
                    out.char(separator(index, '['));
                    match kind {
                        EffectKind::Note => out.string(self.at(text)),
                        _ => out.raw(self.at(text)),
                    };
                }
                out.char(']')
            }
            _ => unreachable!("no other field is typed"),
        }
    }

    /// Adds the results of an inspection of the same event, where a run would have put them.
    pub fn add_inspection(&mut self, inspection: &Line) {
        let is_later = |(key, _): &(Key, Content)| matches!(key, Key::Known(Field::Sources | Field::Effects));
        let later = self.members.split_off(self.members.iter().position(is_later).unwrap_or(self.members.len()));
        if let Some(fields) = inspection.json(Field::Fields) {
            let fields = self.add(fields);
            self.push(Key::Known(Field::Fields), Content::Json(fields));
        }
        if !inspection.disks.is_empty() {
            self.disks.clone_from(&inspection.disks);
            self.push(Key::Known(Field::Disks), Content::Typed);
        }
        later.into_iter().for_each(|(key, content)| self.push(key, content));
    }
}

fn effect_kind(effect: &str) -> EffectKind {
    let mut kind = EffectKind::Other;
    for member in json::members(effect) {
        match member {
            ("\"routine\"", "true") => return EffectKind::RoutineSend,
            ("\"send\"", _) => kind = EffectKind::Send,
            _ => {}
        }
    }
    kind
}
