//! String interning: each distinct text is stored once.

use std::collections::BTreeMap;

/// Number of a text in its [`Table`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Name(pub u32);

/// Texts with their numbers, in the order in which they were added.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Table {
    words: Vec<String>,
    numbers: BTreeMap<String, Name>,
    /// A text, and the one that readers see instead.
    synonym: Option<(&'static str, String)>,
}

impl Table {
    /// Returns the number of a text. Adds the text if it is new.
    pub fn name(&mut self, word: &str) -> Name {
        if let Some(name) = self.numbers.get(word) {
            return *name;
        }
        let name = Name(self.words.len() as u32);
        self.words.push(word.to_owned());
        self.numbers.insert(word.to_owned(), name);
        name
    }

    /// Returns the number of a text, if it is in the table.
    pub fn find(&self, word: &str) -> Option<Name> {
        self.numbers.get(word).copied()
    }

    /// Returns the text with this number.
    pub fn word(&self, name: Name) -> &str {
        &self.words[name.0 as usize]
    }

    pub(crate) fn set_synonym(&mut self, word: &'static str, displayed: String) {
        self.synonym = Some((word, displayed));
    }

    /// Returns a text as it is displayed. Raft calls the field `epoch` a term.
    pub(crate) fn displayed<'a>(&'a self, word: &'a str) -> &'a str {
        self.synonym.as_ref().filter(|(known, _)| *known == word).map_or(word, |(_, displayed)| displayed)
    }

    /// All texts, by number.
    pub fn words(&self) -> &[String] {
        &self.words
    }
}
