//! Compares two `Debug` texts of a node, to find the fields that an event has changed.

use std::collections::BTreeMap;

use crate::base::text::first_chars;

/// The most changes of one event, and the most characters of a value.
const MAX_CHANGES: usize = 60;
const MAX_VALUE: usize = 240;

/// A collection or tuple of at most this many bytes is shown whole.
const SHORT: usize = 32;

/// The path of a field, and its old and new value. A value is empty if the field is absent.
pub(crate) type FieldChange = (String, String, String);

pub(crate) fn changes(old: &str, new: &str) -> Vec<FieldChange> {
    let mut changes = Vec::new();
    compare("", old, new, &mut changes);
    changes.truncate(MAX_CHANGES);
    changes
}

/// A value with brackets: `Name { a: 1 }`, `Some(1)`, `[1, 2]`, `{n1: 2}`.
struct Compound<'a> {
    name: &'a str,
    brackets: (char, char),
    items: Vec<&'a str>,
}

/// Splits a text at the first `separator` outside of brackets and strings, which a space follows.
/// Without one, the second part is empty. Returns `None` if the first one is not balanced.
fn split_once(text: &str, separator: u8) -> Option<(&str, &str)> {
    let (bytes, mut at, mut depth) = (text.as_bytes(), 0, 0_usize);
    while let Some(&byte) = bytes.get(at) {
        match byte {
            b'"' => loop {
                at += 1;
                match bytes.get(at)? {
                    b'\\' => at += 1,
                    b'"' => break,
                    _ => {}
                }
            },
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth = depth.checked_sub(1)?,
            b' ' if depth == 0 && at > 0 && bytes[at - 1] == separator => {
                return Some((&text[..at - 1], &text[at + 1..]));
            }
            _ => {}
        }
        at += 1;
    }
    (depth == 0).then_some((text, ""))
}

impl<'a> Compound<'a> {
    fn parse(text: &'a str) -> Option<Compound<'a>> {
        let (name, rest) = text.split_at(text.find(['(', '[', '{', '"'])?);
        let brackets = [('(', ')'), ('[', ']'), ('{', '}')].into_iter().find(|(open, _)| rest.starts_with(*open))?;
        let (mut items, mut rest) = (Vec::new(), rest[1..].strip_suffix(brackets.1)?.trim());
        while !rest.is_empty() {
            let (item, later) = split_once(rest, b',')?;
            items.extend(Some(item).filter(|item| *item != ".."));
            rest = later;
        }
        Some(Compound { name: name.trim_end(), brackets, items })
    }

    /// Returns the fields of a struct, or the entries of a map.
    fn entries(&self) -> Option<Vec<(&'a str, &'a str)>> {
        let entry = |item: &&'a str| split_once(item, b':').filter(|(_, value)| !value.is_empty());
        (self.brackets.0 == '{').then(|| self.items.iter().map(entry).collect())?
    }

    /// Writes the items without the first `before` and the last `after` ones.
    fn middle(&self, before: usize, after: usize) -> String {
        let omitted = |count: usize| (count > 0).then_some("…");
        let items = self.items[before..self.items.len() - after].iter().copied();
        let items = Vec::from_iter(omitted(before).into_iter().chain(items).chain(omitted(after)));
        format!("{}{}{}{}", self.name, self.brackets.0, items.join(", "), self.brackets.1)
    }
}

fn compare(path: &str, old: &str, new: &str, changes: &mut Vec<FieldChange>) {
    if old == new || changes.len() >= MAX_CHANGES {
        return;
    }
    let whole = |old: &str, new: &str| (path.to_owned(), first_chars(old, MAX_VALUE), first_chars(new, MAX_VALUE));
    let alike = Compound::parse(old).zip(Compound::parse(new));
    let Some((before, after)) = alike.filter(|(one, other)| (one.name, one.brackets) == (other.name, other.brackets))
    else {
        return changes.push(whole(old, new));
    };
    let pairs = || before.items.iter().zip(&after.items);
    let (is_short, is_tuple) = (old.len().max(new.len()) <= SHORT, before.brackets.0 == '(');
    let has_same_length = before.items.len() == after.items.len();
    if let Some((old_entries, new_entries)) = before.entries().zip(after.entries()) {
        let inner = |key: &str| match (path, before.name) {
            (_, "") => format!("{path}[{key}]"),
            ("", _) => key.to_owned(),
            _ => format!("{path}.{key}"),
        };
        let mut remaining = BTreeMap::new();
        remaining.extend(old_entries);
        for (key, value) in new_entries {
            compare(&inner(key), remaining.remove(key).unwrap_or_default(), value, changes);
        }
        remaining.into_iter().for_each(|(key, value)| compare(&inner(key), value, "", changes));
    } else if is_tuple && has_same_length && (before.items.len() == 1 || !is_short) {
        pairs().for_each(|(old, new)| compare(path, old, new, changes));
    } else if is_short {
        changes.push(whole(old, new));
    } else if has_same_length && before.brackets.0 == '[' {
        pairs().enumerate().for_each(|(index, (old, new))| compare(&format!("{path}[{index}]"), old, new, changes));
    } else {
        let prefix = pairs().take_while(|(old, new)| old == new).count();
        let ends = before.items[prefix..].iter().rev().zip(after.items[prefix..].iter().rev());
        let suffix = ends.take_while(|(old, new)| old == new).count();
        changes.push(whole(&before.middle(prefix, suffix), &after.middle(prefix, suffix)));
    }
}

#[cfg(test)]
mod tests {
    fn changes(old: &str, new: &str) -> Vec<String> {
        super::changes(old, new).iter().map(|(path, old, new)| format!("{path}: {old} → {new}")).collect()
    }

    #[test]
    fn only_the_innermost_changed_fields_are_listed() {
        let node =
            |term: u32, role: &str, map: &str| format!("Node {{ term: Term({term}), role: {role}, map: {map} }}");
        let old = node(1, "Leader(Leader { heard: {n2}, note: \"a, b: }\" })", "{k1: 1, k2: 2}");
        let new = node(2, "Leader(Leader { heard: {}, note: \"a, b: }\" })", "{k2: 3, k3: (4, 5)}");
        let expected =
            ["term: 1 → 2", "role.heard: {n2} → {}", "map[k2]: 2 → 3", "map[k3]:  → (4, 5)", "map[k1]: 1 → "];
        assert_eq!(changes(&old, &new), expected);
        assert_eq!(changes(&node(1, "Up(1)", "{}"), &node(1, "Down", "{}")), ["role: Up(1) → Down"]);
    }

    #[test]
    fn a_long_list_shows_only_its_changed_part() {
        let list = |items: &[u32]| format!("Node {{ log: {:?} }}", [&[1_000; 9], items].concat());
        assert_eq!(changes(&list(&[]), &list(&[7, 8])), ["log: […] → […, 7, 8]"]);
        assert_eq!(changes(&list(&[1, 2]), &list(&[1, 3])), ["log[10]: 2 → 3"]);
    }

    #[test]
    fn any_other_text_is_compared_whole() {
        for (old, new) in [("(1, 2]", "(1, 3]"), ("é(a) ö(b)", "é(a) ö(c)"), ("{", "}"), ("\"(\"", "\"(a\"")] {
            assert_eq!(changes(old, new), [format!(": {old} → {new}")]);
        }
    }
}
