//! Descriptions that are declared in text files.
//!
//! ```text
//! # A comment.
//! [a limit]
//! name | alias: The first paragraph.
//!   A further paragraph.
//! ```
//!
//! A section's title is the kind of its entries. An entry with the kind and name of an earlier
//! declaration adds paragraphs to that declaration.

/// A file with its page in the generated reference. A file without a page only adds paragraphs.
pub type TextFile = (Option<&'static str>, &'static str);

const FILES: &[TextFile] = &[
    (Some("results"), include_str!("results.txt")),
    (Some("results"), include_str!("marks.txt")),
    (Some("results"), include_str!("reported.txt")),
    (Some("results"), include_str!("violations.txt")),
    (Some("trace"), include_str!("trace.txt")),
    (Some("reports"), include_str!("reports.txt")),
    (Some("limits"), include_str!("limits.txt")),
    (Some("search"), include_str!("search.txt")),
    (None, include_str!("details.txt")),
];

/// The kind whose entries are on the page of properties, whichever file has them.
const VIOLATION: &str = "a violation";

pub struct Entry {
    pub page: Option<&'static str>,
    pub kind: &'static str,
    /// The name, and then its aliases.
    pub names: Vec<&'static str>,
    pub paragraphs: Vec<&'static str>,
}

/// Returns the entries of the core and of a back end.
pub fn entries(of_backend: &[TextFile]) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut files = [FILES, of_backend].concat();
    // Paragraphs are added after all declarations.
    files.sort_by_key(|(page, _)| page.is_none());
    for (page, file) in files {
        let mut kind = None;
        for line in file.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if let Some(title) = line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
                kind = Some(title);
            } else if let Some(paragraph) = line.strip_prefix("  ") {
                entries.last_mut().expect("a paragraph follows an entry").paragraphs.push(paragraph);
            } else {
                let (names, text) = line.split_once(": ").expect("an entry starts with its name");
                let kind = kind.expect("an entry is in a section");
                let page = if kind == VIOLATION { Some("properties") } else { page };
                entries.push(Entry { page, kind, names: names.split(" | ").collect(), paragraphs: vec![text] });
            }
        }
    }
    entries
}

/// Returns the signatures that have an entry.
pub(crate) fn signatures() -> Vec<&'static str> {
    entries(&[]).into_iter().filter(|entry| entry.kind == VIOLATION).flat_map(|entry| entry.names).collect()
}
