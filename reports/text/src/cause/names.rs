//! Gives each long value of the disputed data one letter, in sentences, messages and cells.

use serde_json::Value;

use super::dispute::Dispute;

/// A longer value gets a letter.
const MAX_SPELLED: usize = 13;

/// A longer version shares one letter with its value, which only the figure uses.
pub(super) const MAX_VERSION: usize = 6;

/// The values that have letters, from `A`.
#[derive(Default)]
pub(super) struct Names<'a>(pub(super) Vec<&'a str>);

/// Returns the name of the value with this index.
pub(super) fn letter(index: usize) -> String {
    let letter = u8::try_from(index).ok().filter(|index| *index < 26);
    letter.map_or_else(|| format!("V{}", index + 1), |index| char::from(b'A' + index).to_string())
}

impl<'a> Names<'a> {
    pub(super) fn of(dispute: &Dispute<'a>) -> Names<'a> {
        let mut values = Vec::new();
        for content in dispute.changes.iter().map(|change| change.content) {
            let has_short_version = content.version.is_none_or(|version| version.chars().count() <= MAX_VERSION);
            if content.value.chars().count() > MAX_SPELLED && has_short_version && !values.contains(&content.value) {
                values.push(content.value);
            }
        }
        Names(values)
    }

    pub(super) fn name(&self, value: &str) -> Option<String> {
        self.0.iter().position(|known| *known == value).map(letter)
    }

    /// Replaces each named operation in a message or record. It is a pair that begins with its id.
    pub(super) fn shorten(&self, json: &mut Value) {
        let parts: Vec<&mut Value> = match json {
            Value::Array(items) => items.iter_mut().collect(),
            Value::Object(fields) => fields.values_mut().collect(),
            _ => return,
        };
        let name = match &parts[..] {
            [Value::String(id), Value::Array(_) | Value::Object(_)] if id.contains('#') => {
                let mut named = self.0.iter().enumerate().filter(|(_, it)| it.split(' ').next() == Some(id.as_str()));
                named.next().filter(|_| named.next().is_none()).map(|(index, _)| letter(index))
            }
            _ => None,
        };
        match name {
            Some(name) => *json = name.into(),
            None => parts.into_iter().for_each(|part| self.shorten(part)),
        }
    }
}
