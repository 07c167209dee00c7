//! The Markdown text of the reference, with its headings, links and index.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::{Captures, Regex};

use super::guide;

/// The pages of the reference while they are written.
#[derive(Default)]
pub(crate) struct Pages {
    texts: BTreeMap<&'static str, String>,
    current: &'static str,
    /// Each heading, as `page.md#anchor`.
    targets: BTreeSet<String>,
    /// The link to each entry by the way that prose names it, such as "`within` in `[heal]`".
    mentions: BTreeMap<String, String>,
    /// For each page, groups of links. The first link of a group is its title.
    index: BTreeMap<&'static str, Vec<Vec<String>>>,
}

impl Pages {
    /// Directs all further text to this page.
    pub(crate) fn open(&mut self, page: &'static str) {
        self.current = page;
    }

    pub(super) fn current(&self) -> &'static str {
        self.current
    }

    pub(crate) fn paragraph(&mut self, markdown: &str) {
        *self.texts.entry(self.current).or_default() += &format!("\n{markdown}\n");
    }

    pub(super) fn code(&mut self, language: &str, text: &str) {
        self.paragraph(&format!("```{language}\n{text}\n```"));
    }

    /// Adds a heading, and returns the target for links to it. If the page already has its anchor,
    /// the heading also names its `owner`, because renderers would number it instead.
    pub(crate) fn heading(&mut self, level: usize, text: &str, owner: &str) -> String {
        let target = |text: &str| format!("{}.md#{}", self.current, anchor(text));
        let text = if self.targets.contains(&target(text)) { format!("{text} ({owner})") } else { text.to_owned() };
        let target = target(&text);
        assert!(self.targets.insert(target.clone()), "two headings have the anchor {target}");
        self.paragraph(&format!("{} {text}", "#".repeat(level.min(6))));
        target
    }

    /// Makes each occurrence of `mention` in the prose of any page a link.
    pub(super) fn link_mentions(&mut self, mention: String, target: &str) {
        self.mentions.entry(mention).or_insert_with(|| target.to_owned());
    }

    /// Adds an entry to the index. The following ones of `index_entry` are listed with it.
    pub(crate) fn index_group(&mut self, name: &str, target: &str) {
        self.index.entry(self.current).or_default().push(vec![link(name, target)]);
    }

    pub(super) fn index_entry(&mut self, name: &str, target: &str) {
        let groups = self.index.get_mut(self.current).and_then(|groups| groups.last_mut());
        groups.expect("an entry follows its group").push(link(name, target));
    }

    /// Returns the index of a page: a list of its groups, and then all entries without a group.
    pub(crate) fn index(&self, page: &str) -> String {
        let groups = self.index.get(page).into_iter().flatten();
        let (alone, groups): (Vec<_>, Vec<_>) = groups.partition(|group| group.len() == 1);
        let list =
            String::from_iter(groups.iter().map(|group| format!("- **{}**: {}\n", group[0], group[1..].join(", "))));
        let alone = Vec::from_iter(alone.iter().map(|group| group[0].as_str())).join(", ");
        match (list.is_empty(), alone.is_empty()) {
            (false, false) => format!("{list}- {alone}\n"),
            (true, false) => format!("{alone}\n"),
            (_, true) => list,
        }
    }

    /// Returns the name and the body of each page.
    pub(crate) fn finish(&self) -> Vec<(&'static str, String)> {
        // Headings, code blocks and links come first, so that nothing inside them matches.
        let pattern = r"(?m)^#.*|(?s:```.*?```)|\[`[^`]*`\]\(|`[^`]*`(?: in `\[[a-z.]*\]`)?";
        let mention = Regex::new(pattern).expect("a valid pattern");
        let linked = |found: &Captures<'_>| match self.mentions.get(&found[0]) {
            Some(target) => format!("[{}]({target})", &found[0]),
            None => found[0].to_owned(),
        };
        let finish =
            |page: &str, text: &str| mention.replace_all(text, linked).replace(&format!("]({page}.md#"), "](#");
        self.texts.iter().map(|(page, text)| (*page, finish(page, &guide::framed(page, text)))).collect()
    }
}

/// Returns the anchor that GitHub and mdBook derive from a heading.
pub(super) fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|character| character.is_alphanumeric() || " -_".contains(*character));
    String::from_iter(kept).to_lowercase().replace(' ', "-")
}

pub(super) fn link(name: &str, target: &str) -> String {
    format!("[`{name}`]({target})")
}

/// Returns plain text with code spans as Markdown.
pub(crate) fn escape(text: &str) -> String {
    let (mut escaped, mut is_code) = (String::new(), false);
    for character in text.replace('\u{a0}', " ").chars() {
        is_code ^= character == '`';
        if !is_code && "\\*_<[~".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

pub(super) fn capitalized(text: &str) -> String {
    let mut text = escape(text.trim_start());
    text.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    text
}

/// Returns a description as Markdown, with a capital and a full stop.
pub(crate) fn sentence(text: &str) -> String {
    let text = capitalized(text);
    if text.ends_with(['.', ':']) { text } else { text + "." }
}
