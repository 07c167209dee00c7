//! `shaketable check`: checks recorded histories of any system.

use std::io;
use std::panic;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;

use shaketable_reports::{Checked, Exit, Wrong, checked, checked_all, checked_json, wrong};
use shaketable_sim::check::linearizable::Budget;

use crate::cli::{self, Format, Look};
use crate::guard::{self, journal};
use crate::histories::{CheckOptions, HistoryOptions, check_file};
use crate::output::interrupt::{self, POLL_INTERVAL};
use crate::output::terminal::{columns, print, stderr_style, stdout_style, tell};
use crate::scenario::files;

/// What the thread that checks has found of one history.
enum Found {
    SoFar(Checked),
    All(Checked),
}

/// Checks the histories in `args`, and prints each result as soon as it is known.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn check(args: &cli::Check, look: &Look) -> io::Result<Exit> {
    if !args.report.can_be_written() {
        return Ok(Exit::Usage);
    }
    let (paths, wrong_paths, notes) = files::histories(&args.paths);
    tell(&wrong_paths);
    tell(&notes);
    let of = paths.len();
    let how = HistoryOptions {
        format: args.input,
        model: args.model,
        keyed: args.keyed,
        renames: args.rename.clone(),
        strict_cas: args.strict_cas,
        initial: args.initial.clone(),
        options: CheckOptions {
            budget: Budget { states: args.budget_states, bytes: args.budget_bytes },
            level: args.level,
            assume: args.assumptions(),
            so_far: &|_| {},
        },
    };
    let stop = interrupt::handle_with_message("stopping");
    let (sender, results) = channel();
    // A check cannot be stopped. After an interrupt, its thread goes on until the process ends.
    let worker = thread::Builder::new().spawn(move || {
        for (index, path) in paths.iter().enumerate().take_while(|_| !stop.load(Ordering::Relaxed)) {
            let so_far = |known| drop(sender.send(Found::SoFar(known)));
            if sender.send(Found::All(check_guarded(index, path, &|| check_file(path, &how, &so_far)))).is_err() {
                return;
            }
        }
    });
    let worker = worker.unwrap_or_else(|error| guard::cannot_start_thread(&error));
    let (mut all, mut partly) = (Vec::new(), false);
    while !partly && let Some(found) = next(&results, stop) {
        partly = matches!(found, Found::SoFar(_));
        let (Found::SoFar(one) | Found::All(one)) = found;
        let key = format!("printed history {}", all.len());
        if journal::recall(&key).is_none() {
            tell(&wrong(&one, stderr_style(look.color)));
            if args.format == Format::Human {
                print(&checked(&one, columns(args.width), stdout_style(look.color)))?;
            }
            journal::keep_now(&key, "");
        }
        all.push(one);
    }
    let whole = all.len() - usize::from(partly);
    let interrupted = stop.load(Ordering::Relaxed) && whole < of;
    if !interrupted && let Err(broken) = worker.join() {
        panic::resume_unwind(broken);
    }
    let written = args.report.write(|| Checked::document(&all));
    print(&match args.format {
        Format::Human => checked_all(&all),
        Format::Json => format!("{:#}\n", checked_json(&all, interrupted)),
    })?;
    if interrupted {
        let rest = if partly { ", and one was partly checked" } else { "" };
        tell(&format!("interrupted: {whole} of {of} histories were checked{rest}\n"));
        return Ok(Exit::Interrupted);
    }
    let exit =
        all.iter().enumerate().map(|(index, one)| if ended_worker(index) { Exit::Inconclusive } else { one.exit() });
    let exit = exit.fold(Exit::Pass, Exit::or);
    Ok(if written && wrong_paths.is_empty() { exit } else { exit.or(Exit::Usage) })
}

/// Returns whether an earlier process ended while it checked the history at this index.
fn ended_worker(index: usize) -> bool {
    journal::recall(&format!("history {index}")) == Some("started")
}

/// Checks a history, unless an earlier process ran out of memory with it.
fn check_guarded(index: usize, path: &Path, check: &dyn Fn() -> Checked) -> Checked {
    if ended_worker(index) {
        let given = "inconclusive: the check ran out of memory".to_owned();
        let allowed = "allow more memory, lower `--budget-bytes`, or split the history".to_owned();
        return Checked { name: path.display().to_string(), judged: Err(vec![Wrong { line: 0, given, allowed }]) };
    }
    let key = format!("history {index}");
    journal::keep_now(&key, "started");
    let checked = check();
    journal::keep_now(&key, "finished");
    checked
}

/// Returns the next result, or after an interrupt what is known of it. `None` if there is nothing.
fn next(results: &Receiver<Found>, stop: &AtomicBool) -> Option<Found> {
    let mut known = None;
    loop {
        match results.recv_timeout(POLL_INTERVAL) {
            Ok(all @ Found::All(_)) => return Some(all),
            Ok(so_far) => known = Some(so_far),
            Err(RecvTimeoutError::Timeout) if !stop.load(Ordering::Relaxed) => {}
            Err(_) => return known,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_an_interrupt_the_last_that_is_known_counts() {
        let named = |name: &str| Checked { name: name.to_owned(), judged: Err(Vec::new()) };
        let (sender, results) = channel();
        for found in
            [Found::SoFar(named("a")), Found::All(named("b")), Found::SoFar(named("c")), Found::SoFar(named("d"))]
        {
            sender.send(found).unwrap();
        }
        let stop = AtomicBool::new(true);
        assert!(matches!(next(&results, &stop), Some(Found::All(one)) if one.name == "b"));
        assert!(matches!(next(&results, &stop), Some(Found::SoFar(one)) if one.name == "d"));
    }
}
