//! Prints each finding of a hunt once, as early as its description is likely to last.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell};
use shaketable_core::scenario::Strategy;
use shaketable_core::scenario::files::read;
use shaketable_core::trace::traced_run::record_for_page;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::result::remark::TO_REVIEW;
use shaketable_text::{Hunted, Synopsis, counted, hunt_closing_text, new_finding_text, visible};

use super::Output;
use super::results::prey;
use crate::options::Format;
use crate::search::hunt::{Evidence, Find, State};

/// The finding of a Rust protocol waits for this many runs. They take a few seconds, and usually
/// replace its case by a much shorter one.
const SETTLING_RUNS: u64 = 1_000;

/// It waits for at most this many events, because failing runs can be very long.
const SETTLING_EVENTS: u64 = 3_000_000;

/// Tracing a run with more events would delay its announcement by seconds.
const MAX_TRACED_EVENTS: u64 = 20_000;

/// The lines of a violation's story that such a run shows instead.
const MAX_STORY: usize = 4;

/// If a finding has waited for this long, stderr gets its signature. The text on stdout does not
/// depend on the time.
const PATIENCE: Duration = Duration::from_secs(3);

/// The finding of a Rust protocol that waits for a shorter case.
struct Waiting {
    first: Find,
    /// The number of runs that it still waits for.
    runs: u64,
    /// The number of the hunt's events when it was found.
    events: u64,
    /// When it was found, until stderr has been told.
    untold_since: Option<Instant>,
}

pub(super) struct Announcer<'a> {
    output: &'a Output<'a>,
    folder: &'a Path,
    strategy: Strategy,
    waiting: Vec<Waiting>,
    events: u64,
    /// The findings on stdout, as they were then.
    printed: Vec<Find>,
}

fn is_of_programs(find: &Find) -> bool {
    find.kept.faults.is_some()
}

impl<'a> Announcer<'a> {
    pub(super) fn new(output: &'a Output<'a>, folder: &'a Path, strategy: Strategy) -> Announcer<'a> {
        Announcer { output, folder, strategy, waiting: Vec::new(), events: 0, printed: Vec::new() }
    }

    pub(super) fn on_finding(&mut self, find: &Find) {
        let Announcer { output, folder, strategy, .. } = *self;
        if output.details || output.format == Format::Json {
            let finding = prey(find, folder, strategy, None);
            tell(&format!("{}\n", new_finding_text(&finding, stderr_style(output.look.color))));
        } else if is_of_programs(find) {
            self.print(find);
        } else {
            let untold_since = Some(Instant::now());
            self.waiting.push(Waiting { first: find.clone(), runs: SETTLING_RUNS, events: self.events, untold_since });
        }
    }

    /// Corrects a finding that has just been printed.
    pub(super) fn on_reduction(&mut self, old: &Find, new: &Find) {
        let Some(headline) = change(old, new) else { return };
        let Announcer { output, folder, strategy, .. } = *self;
        if output.details || output.format == Format::Json {
            tell(&format!("{headline}\n"));
            return self.on_finding(new);
        }
        let text = self.synopsis(new).update_text(
            &headline,
            &prey(new, folder, strategy, None),
            stdout_style(output.look.color),
        );
        if print(&text).is_ok() {
            self.printed.retain(|known| !is_same_case(known, old) && !is_same_case(known, new));
            self.printed.push(new.clone());
        }
    }

    pub(super) fn on_run(&mut self, state: &State) {
        let events = state.lanes.iter().map(|lane| lane.coverage.events).sum();
        self.events = events;
        for waiting in &mut self.waiting {
            waiting.runs -= 1;
            if waiting.untold_since.take_if(|since| since.elapsed() > PATIENCE).is_some() {
                tell(&format!("found: {}; looking for a shorter run\n", visible(&waiting.first.signature)));
            }
        }
        let is_due = |waiting: &mut Waiting| waiting.runs == 0 || events > waiting.events + SETTLING_EVENTS;
        for Waiting { first, .. } in Vec::from_iter(self.waiting.extract_if(.., is_due)) {
            state.finds.iter().filter(|find| find.key() == first.key()).for_each(|find| self.print(find));
        }
    }

    /// Prints the waiting findings whose pages take long to write.
    pub(super) fn before_pages(&mut self, state: &State) {
        for Waiting { first, .. } in std::mem::take(&mut self.waiting) {
            let is_long = |find: &&Find| find.key() == first.key() && find.kept.events > MAX_TRACED_EVENTS;
            state.finds.iter().filter(is_long).for_each(|find| self.print(find));
        }
    }

    fn print(&mut self, find: &Find) {
        let finding = prey(find, self.folder, self.strategy, None);
        // After an error, the final report tries again, and returns it.
        if print(&self.synopsis(find).text(&finding, stdout_style(self.output.look.color))).is_ok() {
            // A withdrawn finding can return.
            self.printed.retain(|old| !is_same_case(old, find));
            self.printed.push(find.clone());
        }
    }

    /// A hunt stores no description of a protocol's failure, because its run is cheap to repeat.
    fn synopsis(&self, find: &Find) -> Synopsis {
        if is_of_programs(find) {
            return Synopsis::of_programs(&prey(find, self.folder, self.strategy, None));
        }
        let (path, strategy) = match &find.kept.evidence {
            Evidence::Case(name) => (self.folder.join(name), Strategy::File),
            Evidence::Seed(scenario) => (PathBuf::from(scenario), self.strategy),
        };
        let tables = &self.output.tables;
        let Ok(scenario) = read(&path, tables, false).and_then(|scenario| scenario.by(strategy)) else {
            return Synopsis::default();
        };
        let (subject, seed) = (Subject::own(&scenario), Seed(find.kept.seed));
        if find.kept.events > MAX_TRACED_EVENTS {
            let run = subject.run(seed, None);
            let Verdict::Violation(violation) = &run.verdict else { return Synopsis::default() };
            let faults = counted(crate::search::necessary::suspects(&run).count() as u64, "fault");
            let story = &violation.story[..violation.story.len().min(MAX_STORY)];
            return Synopsis::of_story(&violation.signature(), story, &[format!("{faults} in the case")]);
        }
        let traced = record_for_page(Runner::UNLIMITED, subject, seed, tables).ok();
        traced.and_then(|run| Synopsis::of_run(&run.recording, None)).unwrap_or_default()
    }

    /// Returns the rest of the short report: the other findings, the changes to the printed ones,
    /// and the closing lines.
    pub(super) fn finish(mut self, state: &State, done: &Hunted) -> String {
        let (style, mut text, mut pages) = (stdout_style(self.output.look.color), String::new(), Vec::new());
        let findings = state.finds.iter().zip(&done.prey);
        for (find, finding) in findings.filter(|(_, finding)| !finding.expected || finding.signature == TO_REVIEW) {
            let Some(old) = self.take_printed(find, state) else {
                text += &self.synopsis(find).text(finding, style);
                continue;
            };
            match change(&old, find) {
                Some(headline) => text += &self.synopsis(find).update_text(&headline, finding, style),
                None => pages.extend(finding.page.as_deref()),
            }
        }
        for old in &self.printed {
            let name = case_name(old);
            text += &format!("UPDATE  {name} no longer counts as a separate failure; ignore its `next` line\n\n");
        }
        text + &hunt_closing_text(done, &pages, style)
    }

    /// Removes the earlier form of a finding. Several findings of programs can have the same key.
    fn take_printed(&mut self, find: &Find, state: &State) -> Option<Find> {
        let is_replaced = |old: &Find| old.key() == find.key() && !state.finds.iter().any(|it| is_same_case(old, it));
        let same = self.printed.iter().position(|old| is_same_case(old, find));
        let index = same.or_else(|| self.printed.iter().position(is_replaced))?;
        Some(self.printed.remove(index))
    }
}

/// Says how a finding has changed since it was printed, if it has.
fn change(old: &Find, new: &Find) -> Option<String> {
    let faults = |find: &Find| find.kept.faults.as_ref().map(|faults| faults.remaining.clone());
    let change = match (is_same_case(old, new), faults(old) == faults(new)) {
        (true, true) => return None,
        (true, false) => "now has fewer faults or targets",
        (false, _) => "was replaced by a simpler case",
    };
    Some(format!("{} {change}", case_name(old)))
}

fn is_same_case(one: &Find, other: &Find) -> bool {
    (one.key(), &one.kept.evidence, one.kept.seed) == (other.key(), &other.kept.evidence, other.kept.seed)
}

fn case_name(find: &Find) -> String {
    match &find.kept.evidence {
        Evidence::Case(name) => visible(name),
        Evidence::Seed(_) => format!("seed {}", find.kept.seed),
    }
}
