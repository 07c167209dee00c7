//! Follows a program's log: its last lines, and the state that patterns reveal.

use std::borrow::Cow;
use std::collections::VecDeque;

use regex_lite::Regex;
use shaketable_sim::base::time::Instant;
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::result::Symptom;

use super::properties::RUST_PANIC;
use crate::spec::consensus::{ENTRY, HASH, has_capture};
use crate::spec::text::{printable, without_colours};

/// Number of lines that a report shows of a program that has exited.
const TAIL: usize = 12;

/// Number of lines that are searched for the reason of an exit.
const SEARCHED_TAIL: usize = 400;

/// How the crash reports of Go, Java and .NET begin.
const HEADLINES: [&str; 5] = ["panic: ", "fatal error: ", "SIGSEGV: ", "Exception in thread ", "Unhandled exception"];

fn is_headline(line: &str) -> bool {
    HEADLINES.iter().any(|start| line.starts_with(start))
}

/// Returns whether a line belongs to the report of a panic or of an uncaught exception.
pub(super) fn is_crash_report(line: &str) -> bool {
    let is_of_script = ["Traceback (most recent call last)", "Node.js v"].iter().any(|start| line.starts_with(start));
    is_headline(line) || is_of_script || line.contains(RUST_PANIC)
}

/// Returns the last lines of a log, after the headline of a crash that precedes them.
pub(crate) fn excerpt(log: &[String]) -> Vec<&str> {
    let (earlier, tail) = log.split_at(log.len().saturating_sub(TAIL));
    let headline = earlier.iter().rfind(|line| is_headline(line)).into_iter().flat_map(|line| [line.as_str(), "…"]);
    headline.chain(tail.iter().map(String::as_str)).collect()
}

/// Returns the line in the form in which the pattern matches it. Lines have lost their trailing
/// spaces, and so the one before an empty entry or hash.
fn matching<'a>(pattern: &Regex, line: &'a str) -> Option<Cow<'a, str>> {
    if pattern.is_match(line) {
        return Some(line.into());
    }
    let may_be_empty = has_capture(pattern, ENTRY.1) || has_capture(pattern, HASH.1);
    may_be_empty.then(|| format!("{line} ")).filter(|padded| pattern.is_match(padded)).map(Cow::Owned)
}

/// Returns the whole text that the pattern with this name captures in a line.
pub(super) fn captured(
    line: &str,
    patterns: &[(&'static str, Regex)],
    (name, capture): (&str, &str),
) -> Option<String> {
    let (_, pattern) = patterns.iter().find(|(known, _)| *known == name)?;
    let line = without_colours(line);
    let line = matching(pattern, &line)?;
    let found = pattern.captures(&line)?.name(capture)?;
    Some(found.as_str().to_owned())
}

pub(crate) struct Log {
    tail: VecDeque<String>,
    pub(crate) observation: Observation,
    /// Whether there is a pattern for readiness that has not matched yet.
    pub(crate) is_starting: bool,
    /// Whether the pattern that `init` waits for has matched, if the node has it.
    is_up: Option<bool>,
    /// The last applied index since the program started, or became ready.
    last_applied: Option<u64>,
    /// The last headline of a crash, which a long stack dump pushes out of the tail.
    headline: Option<String>,
    /// When the program last logged a crash report.
    pub(super) crash_report_at: Option<Instant>,
}

impl Log {
    pub(crate) fn new(patterns: &[(&'static str, Regex)]) -> Log {
        let has = |wanted| patterns.iter().any(|(name, _)| *name == wanted);
        let observation =
            Observation { role: if has("leader") { Role::Follower } else { Role::Peer }, ..Observation::default() };
        Log {
            tail: VecDeque::new(),
            observation,
            is_starting: has("ready"),
            is_up: has("up").then_some(false),
            last_applied: None,
            headline: None,
            crash_report_at: None,
        }
    }

    /// Returns whether the node accepts the `init` command.
    pub(crate) fn is_up(&self) -> bool {
        self.is_up.unwrap_or(!self.is_starting)
    }

    /// Adds a line, and returns the names of the patterns that it matches. `next_epoch` numbers the
    /// leaders of a cluster whose log lines have no `epoch`.
    pub(crate) fn add(
        &mut self,
        line: &str,
        patterns: &[(&'static str, Regex)],
        next_epoch: &dyn Fn() -> u64,
    ) -> Vec<&'static str> {
        if self.tail.len() == SEARCHED_TAIL {
            self.headline = self.tail.pop_front().filter(|line| is_headline(line)).or(self.headline.take());
        }
        self.tail.push_back(printable(line));
        let line = &without_colours(line);
        let mut matched = Vec::new();
        for (name, pattern) in patterns.iter().filter(|(_, pattern)| matching(pattern, line).is_some()) {
            let epoch = pattern.captures(line).and_then(|found| found.name("epoch")?.as_str().parse().ok());
            let state = &mut self.observation;
            state.epoch = state.epoch.max(epoch.or_else(|| (*name == "leader").then(next_epoch)).unwrap_or(0));
            match *name {
                // A wrapper may have restarted the server.
                "ready" => (self.is_starting, self.last_applied) = (false, None),
                "up" => self.is_up = Some(true),
                "leader" => state.role = Role::Leader,
                "follower" => state.role = Role::Follower,
                "candidate" => state.role = Role::Candidate,
                _ => {}
            }
            matched.push(*name);
        }
        matched
    }

    /// Takes the applied index from a line that the pattern `applied` has matched. Returns the
    /// previous one.
    pub(crate) fn note_applied(&mut self, index: u64) -> Option<u64> {
        (self.observation.commit, self.observation.applied) = (index, index);
        self.last_applied.replace(index)
    }

    /// Returns all lines that it has kept.
    pub(in crate::machine) fn lines(&self) -> Vec<String> {
        self.headline.iter().chain(&self.tail).cloned().collect()
    }

    /// Returns a description followed by the last lines.
    pub(crate) fn after(&self, description: &str) -> String {
        let heading = if self.tail.is_empty() { "its log is empty" } else { "the end of its log:" };
        excerpt(&self.lines())
            .iter()
            .fold(format!("{description}\n{heading}"), |text, line| format!("{text}\n  {line}"))
    }

    /// Returns the symptom of an exit at this point.
    pub(super) fn symptom(&self) -> Symptom {
        Symptom::Exit { log: self.lines() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_set_the_role_and_the_epoch() {
        let patterns = [("leader", "leads"), ("follower", r"follows in (?<epoch>\d+)"), ("ready", r"^up\t")];
        let patterns = patterns.map(|(name, pattern)| (name, Regex::new(pattern).unwrap()));
        let mut log = Log::new(&patterns);
        let mut add =
            |line| (log.add(line, &patterns, &|| 3), log.observation.role, log.observation.epoch, log.is_starting);
        assert_eq!(add("not up"), (vec![], Role::Follower, 0, true));
        assert_eq!(add("\x1b[32mup\x1b[0m\tand leads"), (vec!["leader", "ready"], Role::Leader, 3, false));
        assert_eq!(add("follows in 7"), (vec!["follower"], Role::Follower, 7, false));
    }
}
