//! The changed fields and the source lines of a step, for a terminal.

use super::columns::wrap_words;
use super::{Style, Tint, visible, width};
use crate::cause::{Row, code, contents};
use crate::recording::Recording;

/// Returns the changed fields of a step and the lines of its effects, each in at most `most` lines.
pub(super) fn code_lines(recording: &Recording, row: &Row, (room, most): (usize, usize), style: Style) -> Vec<String> {
    let fields = packed("Δ", &fields(recording, row, true), room, most, &|_, field| field.to_owned());
    let sources = packed("@", &sources(recording, row, most > 1), room, most, &relative);
    fields.iter().chain(&sources).map(|line| style.paint(Tint::Faint, line)).collect()
}

/// Adds the first source and the fields of a step to its lines. Each begins a line only if its
/// first item does not fit into the previous one. Unless it `needs_fields`, these begin none.
pub(super) fn append_code(
    recording: &Recording,
    row: &Row,
    (lines, room): (&mut Vec<String>, usize),
    needs_fields: bool,
    style: Style,
) {
    let (mut sources, fields) = (sources(recording, row, false), fields(recording, row, false));
    sources.truncate(if fields.is_empty() { usize::MAX } else { 1 });
    // Nothing else says what a step without effects has done.
    let needs_fields = needs_fields || sources.is_empty();
    let mut used = lines.last().map_or(room, |line| width(line));
    for (mark, items, is_needed) in [("@", sources, true), ("Δ", fields, needs_fields)] {
        let Some(first) = items.first() else { continue };
        if used + extent(first) + " @  …".chars().count() > room {
            if !is_needed {
                return;
            }
            lines.push(String::new());
            used = 0;
        }
        let gap = if used == 0 { "" } else { " " };
        let follow: &dyn Fn(&str, &str) -> String = if mark == "@" { &relative } else { &|_, field| field.to_owned() };
        let text = packed(mark, &items, room - used - gap.len(), 1, follow).concat();
        used += gap.len() + extent(&text);
        lines.last_mut().into_iter().for_each(|line| *line += &format!("{gap}{}", style.paint(Tint::Faint, &text)));
    }
}

/// Returns the changed fields that the text of a step does not mention.
fn fields(recording: &Recording, row: &Row, has_times: bool) -> Vec<String> {
    let why = row.step.as_ref().map_or("", |(_, why)| why);
    let is_told = |field: &String| {
        let plain = field.to_lowercase().replace("some(", "").replace(['(', '…', ')'], "");
        let role = plain.strip_prefix("role ").and_then(|change| change.rsplit(' ').next());
        why.contains(field)
            || why.contains(plain.trim_start_matches("role."))
            || role.is_some_and(|role| why.contains(&format!("becomes {role}")))
    };
    code::fields(recording, row, has_times).into_iter().filter(|field| !is_told(field)).collect()
}

/// Returns the line and the name of each effect. Syncs and timers count only if `has_all`, or if
/// there is nothing else.
fn sources(recording: &Recording, row: &Row, has_all: bool) -> Vec<String> {
    let mut sources = code::sources(recording, row.event);
    let is_minor = |effect: &str| effect == "sync" || effect.contains(" timer ");
    if !has_all && !sources.iter().all(|(_, effect)| is_minor(effect)) {
        sources.retain(|(_, effect)| !is_minor(effect));
    }
    sources.iter().map(|(at, what)| format!("{at} {what}")).collect()
}

/// A line of the same file needs only its number, and a file of the same directory its name.
fn relative(previous: &str, source: &str) -> String {
    let [one, other] = [previous, source].map(|it| it.split(':').next().unwrap_or_default());
    let directory = other.rfind('/').map_or(0, |slash| slash + 1);
    let is_beside = one.strip_prefix(&other[..directory]).is_some_and(|name| !name.contains('/'));
    source[if one == other { other.len() } else { usize::from(is_beside) * directory }..].to_owned()
}

/// Fills at most `most` lines with whole items. `follow` writes an item that follows another one.
fn packed(
    mark: &str,
    items: &[String],
    room: usize,
    most: usize,
    follow: &dyn Fn(&str, &str) -> String,
) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let is_last_line = lines.len() == most;
        let next = visible(&follow(index.checked_sub(1).map_or("", |previous| &items[previous]), item));
        let reserved = if is_last_line && index + 1 < items.len() { 2 } else { 0 };
        match lines.last_mut() {
            Some(line) if extent(line) + 2 + extent(&next) + reserved <= room => *line += &format!(", {next}"),
            Some(line) if is_last_line => {
                line.extend((extent(line) + 2 <= room).then_some(" …"));
                break;
            }
            // A location that is cut cannot be followed.
            _ if mark == "@" && extent(item) + 2 > room => lines.push(format!("@ {}", location(&visible(item)))),
            _ => lines.extend(clipped(&format!("{mark} {item}"), room, 1)),
        }
    }
    lines
}

/// Returns the width of a text whose line numbers have at least three digits, so that the layout
/// stays when code moves.
fn extent(text: &str) -> usize {
    let digits = text.split(':').skip(1).map(|rest| rest.chars().take_while(char::is_ascii_digit).count());
    width(text) + digits.filter(|count| *count > 0).map(|count| 3_usize.saturating_sub(count)).sum::<usize>()
}

/// Returns the `file:line` at the beginning of a source.
fn location(source: &str) -> &str {
    let line = source.find(':').unwrap_or(0);
    source[line..].find(' ').map_or(source, |end| &source[..line + end])
}

/// Wraps a text, and cuts it after at most this many lines.
pub(super) fn clipped(text: &str, room: usize, most: usize) -> Vec<String> {
    let mut lines = wrap_words(text, room);
    if lines.len() > most {
        let rest = lines.split_off(most - 1).join(" ");
        lines.push(contents::cut(&rest, room));
    }
    lines
}
