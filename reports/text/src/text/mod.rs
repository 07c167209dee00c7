//! Results as text: for a terminal, and for CI systems.
//!
//! Most files write the value of the same name in [`results`](crate::results). The others are:
//!
//! - [`screen`]: the layout of every command. It has data, a block for each finding, and the
//!   [`verdict`]. A [`mark`] begins both of these, and a [`synopsis`] describes a violation.
//! - [`step_table`]: the steps of a violation.
//! - [`brief`]: one line for each folder of scenarios. Up to 12 scenarios look as [`summary`]
//!   writes them.
//! - [`failure`]: the part of a summary about what went wrong.
//! - [`style`]: colours, numbers and tables.
//! - [`columns`]: width, padding, cutting and wrapping.
//! - [`report_block`]: a heading with labelled lines below it.
//! - [`event_text`]: an event in words.
//! - [`cause`], [`figure`], [`lanes`], [`spacetime`], [`states`], [`blame_plot`], [`chart_plot`]:
//!   drawings.

pub(crate) mod blame;
mod blame_plot;
pub(crate) mod brief;
pub(crate) mod cause;
pub mod cells;
pub mod chart;
mod chart_plot;
pub mod check;
pub(crate) mod ci;
mod code;
pub mod columns;
pub(crate) mod diff;
pub mod event_text;
pub(crate) mod evidence;
pub mod failure;
mod figure;
mod first_screen;
pub mod hunt;
pub(crate) mod lanes;
pub mod limits;
pub mod mark;
pub(crate) mod needed_faults;
pub(crate) mod notation;
mod pivot;
mod program_facts;
pub mod properties;
pub(crate) mod regressions;
pub(crate) mod replay;
pub mod report_block;
pub mod scale;
mod screen;
pub mod service;
pub(crate) mod shrink;
pub(crate) mod spacetime;
pub(crate) mod states;
mod step_table;
pub(crate) mod steps;
mod style;
pub mod summary;
pub(crate) mod synopsis;
pub mod verdict;

pub(crate) use columns::{width, wrapped};
pub use style::{Cell, long_span, percent, table};
pub use style::{Style, Tint, also_in_lines, counted, grouped};

/// Returns a text in which control characters, and those that XML forbids, are written as Rust
/// writes them: `\n`, `\u{1b}`. It is one line, and no terminal takes it for a command.
pub fn visible(text: &str) -> String {
    // Every character that is escaped begins with one of these bytes.
    if !text.as_bytes().iter().any(|byte| matches!(byte, ..b' ' | 0x7f | 0xc2 | 0xef)) {
        return text.to_owned();
    }
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter.is_control() || matches!(letter, '\u{fffe}' | '\u{ffff}') {
            true => shown.extend(letter.escape_default()),
            false => shown.push(letter),
        }
    }
    shown
}
