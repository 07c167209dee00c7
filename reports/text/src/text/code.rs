//! The changed fields and the source lines of a step, for a terminal.

use super::columns::wrap_words;
use super::{Style, Tint, visible, width};
use crate::cause::{Row, code, contents};
use crate::recording::Recording;

/// Returns the changed fields of a step and the lines of its effects, each in at most `most` lines.
pub(super) fn code_lines(recording: &Recording, row: &Row, (room, most): (usize, usize), style: Style) -> Vec<String> {
    let fields = packed("Δ", &fields(recording, row), room, most, &|_, field| field.to_owned());
    let sources = packed("@", &sources(recording, row), room, most, &relative);
    fields.iter().chain(&sources).map(|line| style.paint(Tint::Faint, line)).collect()
}

/// Returns the changed fields that the text of a step does not mention.
fn fields(recording: &Recording, row: &Row) -> Vec<String> {
    let why = row.step.as_ref().map_or("", |(_, why)| why);
    let is_told = |field: &String| {
        let plain = field.to_lowercase().replace("some(", "").replace(['(', '…', ')'], "");
        let role = plain.strip_prefix("role ").and_then(|change| change.rsplit(' ').next());
        why.contains(field)
            || why.contains(plain.trim_start_matches("role."))
            || role.is_some_and(|role| why.contains(&format!("becomes {role}")))
    };
    code::fields(recording, row, true).into_iter().filter(|field| !is_told(field)).collect()
}

/// Returns the line and the name of each effect.
fn sources(recording: &Recording, row: &Row) -> Vec<String> {
    code::sources(recording, row.event).iter().map(|(at, what)| format!("{at} {what}")).collect()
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
