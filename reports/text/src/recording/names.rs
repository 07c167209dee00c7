//! String interning: each distinct text is stored once.

use shaketable_sim::base::interner::Interner;

/// Number of a text in its [`Table`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Name(pub u32);

/// Texts with their numbers, in the order in which they were added.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Table {
    words: Interner,
    /// A text, and the one that readers see instead.
    synonym: Option<(&'static str, String)>,
}

impl Table {
    /// Returns the number of a text. Adds the text if it is new.
    pub fn name(&mut self, word: &str) -> Name {
        Name(self.words.intern(word))
    }

    /// Returns the number of a text, if it is in the table.
    pub fn find(&self, word: &str) -> Option<Name> {
        self.words.find(word).map(Name)
    }

    /// Returns the text with this number.
    pub fn word(&self, name: Name) -> &str {
        &self.words()[name.0 as usize]
    }

    pub(crate) fn set_synonym(&mut self, word: &'static str, displayed: String) {
        self.synonym = Some((word, displayed));
    }

    /// Returns a text as it is displayed. Raft calls the field `epoch` a term.
    pub fn displayed<'a>(&'a self, word: &'a str) -> &'a str {
        self.synonym.as_ref().filter(|(known, _)| *known == word).map_or(word, |(_, displayed)| displayed)
    }

    /// All texts, by number.
    pub fn words(&self) -> &[String] {
        self.words.words()
    }
}
