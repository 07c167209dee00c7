//! Applies `--set` to the tree of a scenario, before any key is validated.

use std::ops::Range;
use std::path::PathBuf;

use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};

use super::raw;
use crate::input::overrides::{Override, fields, items, key_parts, protocols};
use crate::output::terminal::tell_once;
use crate::scenario::tables::{SECTIONS, Tables};

/// The position of the first override. It is beyond all files, whose sizes are not known yet.
const START: usize = 1 << 30;

const OPTION: &str = "--set ";

/// Returns the text that diagnostics show, with one line for each override.
fn listing(overrides: &[Override]) -> String {
    overrides.iter().map(|it| format!("{OPTION}{it}\n")).collect()
}

/// Sets the keys, and returns the errors of those that have no place in the tree.
pub fn apply(root: &mut Raw, overrides: &[Override], tables: &Tables) -> Vec<ParamError> {
    // A new case is verified under the name of its scenario, but has the values already.
    if root.get("recorded").is_some() {
        return Vec::new();
    }
    if let ([own], RawKind::Table(entries)) = (&protocols(overrides)[..], &mut root.kind) {
        let is_foreign = |entry: &mut Entry| entry.key != *own && tables.protocol(&entry.key).is_some();
        for entry in entries.extract_if(.., is_foreign) {
            tell_once(format!("note: `[{}]` does not apply with `protocol={own}`\n", entry.key));
        }
    }
    let text = listing(overrides);
    let assignments = text.lines().filter_map(|line| line[OPTION.len()..].split_once('='));
    assignments.filter_map(|(key, value)| Listing(&text).set(root, key, value).err()).collect()
}

/// Returns the help for an override that lacks the table of its key.
pub(super) fn full_key(key: &str, at: usize, root: &Raw, tables: &Tables) -> Option<String> {
    let RawKind::Text(name) = &root.get("protocol").filter(|_| at >= START)?.kind else { return None };
    let protocol = tables.protocol(name.split('/').next()?).map(|protocol| (protocol.name, protocol.params));
    let sections = SECTIONS.iter().filter(|it| it.name != "recorded").map(|it| (it.name, it.params));
    let owners = protocol.into_iter().chain(sections).filter(|(_, params)| params.iter().any(|it| it.name == key));
    let keys = Vec::from_iter(owners.map(|(table, _)| format!("`{table}.{key}`")));
    (!keys.is_empty()).then(|| format!("did you mean {}?", keys.join(" or ")))
}

/// Appends the overrides to the files that follow a scenario's text, and moves their errors there.
pub(super) fn locate(
    overrides: &[Override],
    text: &str,
    files: &mut Vec<(PathBuf, String)>,
    errors: &mut [ParamError],
) {
    let start = files.iter().fold(text.len() + 1, |start, (_, text)| start + text.len() + 1);
    for error in errors.iter_mut().filter(|error| error.at.start >= START) {
        error.at = error.at.start - START + start..error.at.end - START + start;
    }
    files.extend((!overrides.is_empty()).then(|| ("command line".into(), listing(overrides))));
}

/// The text of the overrides. All arguments of its methods are slices of it.
struct Listing<'a>(&'a str);

impl Listing<'_> {
    fn position(&self, part: &str) -> Range<usize> {
        let offset = part.as_ptr().addr() - self.0.as_ptr().addr();
        assert!(offset + part.len() <= self.0.len(), "a slice of the listing");
        START + offset..START + offset + part.len()
    }

    fn set(&self, mut place: &mut Raw, key: &str, value: &str) -> Result<(), ParamError> {
        let parts = key_parts(key).map_err(|why| ParamError::new(self.position(key), why))?;
        for part in &parts {
            place = self.child(place, part)?;
        }
        let mut new = self.value(value)?;
        // Quotes are optional even for a string that looks like a number.
        let is_string = matches!(place.kind, RawKind::Text(_)) || matches!(parts[..], [.., "env", _]);
        if is_string && matches!(new.kind, RawKind::Int(_) | RawKind::Float(_) | RawKind::Flag(_) | RawKind::Other(_)) {
            new.kind = RawKind::Text(value.to_owned());
        }
        // An empty table only adds a section, such as `heal`.
        if parts.len() > 1 || new.kind != RawKind::Table(Vec::new()) || place.entries().is_empty() {
            *place = new;
        }
        Ok(())
    }

    /// Returns a value of a table, or an item of a list by its number. Creates a missing one.
    fn child<'r>(&self, parent: &'r mut Raw, part: &str) -> Result<&'r mut Raw, ParamError> {
        let at = self.position(part);
        let kind = if part == "fault" { RawKind::List(Vec::new()) } else { RawKind::Table(Vec::new()) };
        let empty = Raw { at: at.clone(), kind };
        match &mut parent.kind {
            RawKind::Table(entries) => {
                let index = entries.iter().position(|entry| entry.key == part).unwrap_or(entries.len());
                entries.extend((index == entries.len()).then(|| Entry { key: part.to_owned(), at, value: empty }));
                Ok(&mut entries[index].value)
            }
            RawKind::List(items) => {
                let next = items.len() + 1;
                let Some(number) =
                    part.parse().ok().filter(|number| (1..=next).contains(number) && !part.starts_with(['0', '+']))
                else {
                    let help = format!("items count from 1, as in `fault.1.crash.at`; {next} adds one to this list");
                    return Err(ParamError::new(at, format!("the list has no item `{part}`")).help(help));
                };
                items.extend((number == next).then_some(empty));
                Ok(&mut items[number - 1])
            }
            _ => {
                Err(ParamError::new(at, format!("the value before `{part}` is not a table")).help("set it as a whole"))
            }
        }
    }

    /// Reads a value of TOML in which strings need no quotes.
    fn value(&self, text: &str) -> Result<Raw, ParamError> {
        let mut value = Raw { at: self.position(text), kind: RawKind::Table(Vec::new()) };
        if let Some(items) = items(text, '[', ']') {
            value.kind = RawKind::List(items.iter().map(|item| self.value(item)).collect::<Result<_, _>>()?);
        } else if let Some(fields) = fields(text) {
            for (index, (key, text)) in fields.iter().enumerate() {
                if fields[..index].iter().any(|(earlier, _)| earlier == key) {
                    return Err(ParamError::new(self.position(key), "duplicate key"));
                }
                self.set(&mut value, key, text)?;
            }
        } else {
            value.kind = match raw::value(text) {
                Ok(kind) => kind,
                Err(_) if text.is_empty() => return Err(value.error("a value is missing")),
                Err(why) if text.starts_with(['"', '\'']) => return Err(value.error(why)),
                Err(_) => RawKind::Text(text.to_owned()),
            };
        }
        Ok(value)
    }
}
