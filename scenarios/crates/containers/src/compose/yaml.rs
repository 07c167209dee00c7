//! Builds a tree from YAML, with aliases and merge keys resolved.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use granit_parser::{ErrorKind, Event, Marker, Parser, ScalarStyle, Tag};

use super::{Error, Position, Spanned};

const MAX_DEPTH: usize = 64;
const MAX_RESCANNED_BYTES: usize = 4 << 20;

/// The limit on the values of a file. An alias counts as a copy.
const MAX_VALUES: usize = 100_000;

/// The limit on the entries of one collection.
pub(super) const MAX_ENTRIES: usize = 1000;

pub(super) type Node = Spanned<Value>;
pub(super) type Entry = (Spanned<Rc<str>>, Node);

/// A YAML value. Aliases share its memory.
#[derive(Clone)]
pub(super) enum Value {
    Null,
    Text {
        text: Rc<str>,
        is_plain: bool,
    },
    List(Rc<[Node]>),
    Map(Rc<[Entry]>),
    /// A value with a custom tag, which is an error only where the value is needed.
    Tagged(Rc<str>),
    /// `!reset`, which removes the value of earlier files.
    Reset,
    /// `!override`, which replaces it instead of merging.
    Override(Rc<Value>),
}

impl Node {
    /// Returns the number of values in it.
    pub(super) fn size(&self) -> usize {
        1 + match &self.value {
            Value::List(items) => items.iter().map(Node::size).sum(),
            Value::Map(entries) => entries.iter().map(|(_, value)| value.size()).sum(),
            _ => 0,
        }
    }
}

/// A collection whose end has not been read.
struct Open {
    at: Position,
    anchor: usize,
    tagged: Option<Value>,
    children: Vec<Node>,
    values_before: usize,
}

/// Fixes what Compose accepts although YAML does not: a bare dash as in `[wget, -O, -]`.
/// Returns the text and the offsets of the inserted bytes in it.
fn repair(text: &str) -> (String, Vec<usize>) {
    let (mut text, mut inserted, mut scanned) = (text.to_owned(), Vec::new(), 0);
    while scanned < MAX_RESCANNED_BYTES {
        let Some(error) = Parser::new_from_str(&text).find_map(Result::err) else { break };
        let Some(at) = error.marker().byte_offset().filter(|at| text.is_char_boundary(*at)) else { break };
        match error.kind() {
            ErrorKind::PlainScalarStartsWithDashFlowIndicator if text[at..].starts_with('-') => {
                text.replace_range(at..=at, "'-'");
                inserted.extend([at, at + 2]);
            }
            _ => break,
        }
        scanned += text.len();
    }
    (text, inserted)
}

/// Returns the documents of a text that begins at the position `start`.
pub(super) fn parse(text: &str, start: usize) -> Result<Vec<Node>, Error> {
    let (text, inserted) = &repair(text);
    let offset = |marker: &Marker| {
        let offset = marker.byte_offset().unwrap_or(marker.index()).min(text.len());
        start + offset - inserted.partition_point(|at| *at < offset)
    };
    let (mut documents, mut open, mut values) = (Vec::new(), Vec::<Open>::new(), 0);
    let mut anchors: BTreeMap<usize, (Node, usize)> = BTreeMap::new();
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| {
            let at = offset(error.marker());
            Error::new(&(at..at), format!("invalid YAML: {}", error.info()))
        })?;
        let at = offset(&span.start)..offset(&span.end);
        let (node, anchor, size) = match event {
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                let is_plain = matches!(style, ScalarStyle::Plain { .. }) && tag.is_none();
                let value = match &*text {
                    "~" | "null" | "Null" | "NULL" if is_plain => Value::Null,
                    text => Value::Text { text: text.into(), is_plain },
                };
                (Node { at: at.clone(), value: with_tag(tagged(tag.as_deref()), value) }, anchor, 1)
            }
            Event::Alias { anchor_id: anchor, .. } => {
                let (node, size) = anchors.get(&anchor).ok_or_else(|| Error::new(&at, "the alias contains itself"))?;
                (node.clone(), 0, *size)
            }
            Event::MappingStart { anchor_id: anchor, tag, .. }
            | Event::SequenceStart { anchor_id: anchor, tag, .. } => {
                if open.len() == MAX_DEPTH {
                    return Err(Error::new(&at, format!("values are nested more than {MAX_DEPTH} levels deep")));
                }
                let tagged = tagged(tag.as_deref());
                open.push(Open { at, anchor, tagged, children: Vec::new(), values_before: values });
                continue;
            }
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                let Some(closed) = open.pop() else { continue };
                let (anchor, size) = (closed.anchor, values - closed.values_before + 1);
                values = closed.values_before;
                (closed.finish(matches!(event, Event::MappingEnd { .. }))?, anchor, size)
            }
            _ => continue,
        };
        values += size;
        if values > MAX_VALUES {
            return Err(Error::new(&at, format!("the file has more than {MAX_VALUES} values with aliases expanded")));
        }
        if anchor != 0 {
            anchors.insert(anchor, (node.clone(), size));
        }
        open.last_mut().map_or(&mut documents, |parent| &mut parent.children).push(node);
    }
    Ok(documents)
}

fn tagged(tag: Option<&Tag>) -> Option<Value> {
    let tag = tag?;
    match tag.core_suffix() {
        Some("null") => Some(Value::Null),
        Some(_) => None,
        None if tag.suffix() == "merge" => None,
        None => Some(Value::Tagged(tag.to_string().into())),
    }
}

fn with_tag(tagged: Option<Value>, value: Value) -> Value {
    match tagged {
        Some(Value::Tagged(tag)) if &*tag == "!reset" => Value::Reset,
        Some(Value::Tagged(tag)) if &*tag == "!override" => Value::Override(Rc::new(value)),
        other => other.unwrap_or(value),
    }
}

impl Open {
    fn finish(self, is_mapping: bool) -> Result<Node, Error> {
        let (length, value) = if is_mapping {
            let entries = mapping(&self.children)?;
            (entries.len(), Value::Map(entries.into()))
        } else {
            (self.children.len(), Value::List(self.children.into()))
        };
        if length > MAX_ENTRIES {
            return Err(Error::new(&self.at, format!("a list or mapping is limited to {MAX_ENTRIES} entries")));
        }
        Ok(Node { at: self.at, value: with_tag(self.tagged, value) })
    }
}

/// Pairs keys and values. Own keys take precedence over merged ones, and earlier merges over later.
fn mapping(children: &[Node]) -> Result<Vec<Entry>, Error> {
    let (mut entries, mut merged, mut keys) = (Vec::new(), Vec::new(), BTreeSet::new());
    for [key, value] in children.as_chunks().0 {
        let Value::Text { text, .. } = &key.value else { return Err(Error::new(&key.at, "a key must be a string")) };
        if !keys.insert(text) {
            return Err(Error::new(&key.at, format!("duplicate key `{text}`")));
        }
        match (&**text, &value.value) {
            ("<<", Value::List(sources)) => merged.extend(sources.iter()),
            ("<<", _) => merged.push(value),
            (_, Value::Null) => entries.push((key.with(text.clone()), key.with(Value::Null))),
            _ => entries.push((key.with(text.clone()), value.clone())),
        }
    }
    for source in merged {
        let Value::Map(more) = &source.value else { return Err(Error::new(&source.at, "`<<` merges only mappings")) };
        for entry in more.iter() {
            if keys.insert(&entry.0.value) {
                entries.push(entry.clone());
            }
        }
    }
    Ok(entries)
}
