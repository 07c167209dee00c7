//! Annotations for GitHub: workflow commands that show a failure next to the line of the file that
//! requires what failed.
//!
//! GitHub shows ten annotations of a kind for each step and silently drops the rest. The last one
//! therefore counts the others.

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::text::and_more;

use crate::Exit;
use crate::results::checks::Checklist;
use crate::results::ci::{Ci, Examined, Property, Status};
use crate::results::regressions::Case;
use crate::text::Style;

/// Maximum number of errors, and of warnings, including the one that counts the others.
const SHOWN: usize = 10;

/// An annotation.
struct Note {
    level: &'static str,
    file: String,
    line: u64,
    title: String,
    message: String,
}

/// The workflow commands, one a line. Empty if everything is as expected.
pub fn ci_github(ci: &Ci) -> String {
    let fresh = ci.fresh.iter().flat_map(|fresh| &fresh.scenarios);
    let cases = ci.regressions.cases.iter().filter_map(case);
    let notes: Vec<Note> = cases.chain(ci.own.iter().chain(fresh).flat_map(scenario)).collect();
    let mut text = String::new();
    for level in ["error", "warning"] {
        let notes: Vec<&Note> = notes.iter().filter(|note| note.level == level).collect();
        let room = SHOWN - usize::from(level == "warning" && ci.left_out().is_some());
        let shown = if notes.len() > room { room - 1 } else { notes.len() };
        notes[..shown].iter().for_each(|note| text += &note.command());
        text.extend(and_more("… ", notes.len(), shown).map(|more| format!("::{level} title=shaketable::{more}\n")));
    }
    if let Some(left) = ci.left_out() {
        text += &format!("::warning title=shaketable::{}\n", data(&left));
    }
    text
}

impl Checklist {
    /// The log of a step: the result for people, then the [workflow commands](ci_github).
    ///
    /// If a protocol's text looks like a command, the runner is told to obey none while it reads
    /// that.
    pub fn ci_github_log(&self, ci: &Ci, details: bool, style: Style) -> String {
        let (text, commands) = (self.ci_human(ci, details, style), ci_github(ci));
        if !text.contains("##[") && !text.split(['\n', '\r']).any(|line| line.trim_start().starts_with("::")) {
            return text + &commands;
        }
        let token = format!("shaketable-{:016x}", digest_of(&text));
        format!("::stop-commands::{token}\n{}\n::{token}::\n{commands}", text.trim_end())
    }
}

fn scenario(examined: &Examined) -> Vec<Note> {
    let tested = &examined.tested;
    let note = |property: &Property| {
        let (level, message) = match examined.status(property) {
            Status::Broken(failure) | Status::Unsteady(failure) => {
                ("error", format!("{}\n{}", failure.message, failure.text()))
            }
            Status::Unknown(why) if tested.outcome != crate::results::summary::Outcome::Unfinished => ("warning", why),
            Status::Held | Status::Unknown(_) => return None,
        };
        let (file, line, title) = (tested.name.clone(), property.line, property.about.name());
        Some(Note { level, file, line, title, message })
    };
    examined.properties.iter().filter_map(note).collect()
}

fn case(case: &Case) -> Option<Note> {
    let level = match case.exit() {
        Exit::Pass => return None,
        Exit::Inconclusive | Exit::NothingTested => "warning",
        _ => "error",
    };
    let title = format!("{}: regression case", case.replayed.judgement().label());
    Some(Note { level, file: case.replayed.scenario.clone(), line: 1, title, message: case.lines().join("\n") })
}

impl Note {
    fn command(&self) -> String {
        let Note { level, file, line, title, message } = self;
        format!(
            "::{level} file={},line={line},title={}::{}\n",
            property(file),
            property(title),
            data(message.trim_end())
        )
    }
}

/// Escapes a message for the runner.
fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Escapes the value of a property for the runner.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}
