//! Shows one step of an explanation, with the command that stops a debugger in it.

use std::env;

use shaketable_text::recording::Recording;
use shaketable_text::{Style, counted};

use super::breakpoint::command_line;
use crate::output::shell::quoted_word;
use crate::output::terminal::columns;

/// Returns the report of `replay --step`, or an error for people.
pub fn report(recording: &Recording, number: u64, can_stop: bool, style: Style) -> Result<String, String> {
    let step = recording.full_step(usize::try_from(number).unwrap_or(usize::MAX), columns(None), style);
    let step = step.map_err(|steps| match steps {
        0 => format!("error: there is no step {number}: the run has no violation to explain\n"),
        _ => format!("error: there is no step {number}: the explanation has {}\n", counted(steps as u64, "step")),
    })?;
    if !can_stop {
        return Ok(step.text);
    }
    let mut words = Vec::from_iter(env::args_os().map(|word| word.to_string_lossy().into_owned()));
    if let Some(option) = words.iter().position(|word| word == "--step" || word.starts_with("--step=")) {
        let last = option + usize::from(words[option] == "--step");
        words.splice(option..=last, ["--break-at".to_owned(), step.event.to_string()]);
    }
    let to_line = step.source.map(|line| format!(" -ex {} -ex continue", quoted_word(&format!("tbreak {line}"))));
    Ok(format!(
        "{}\nto stop there, in a build with debug information:\nrust-gdb -ex run{} --args {}\n",
        step.text,
        to_line.unwrap_or_default(),
        command_line(words)
    ))
}
