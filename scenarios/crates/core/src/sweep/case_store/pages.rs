//! Writes the pages of failing runs beside their cases.

use std::path::Path;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};
use shaketable_text::{Exit, Regressions, Replayed, Side, Synopsis, Tested};

use super::{Cases, stem};
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::input;
use crate::output::atomic_file::write_atomic;
use crate::output::own_files;
use crate::scenario::files::read;
use crate::scenario::{Scenario, Strategy};
use crate::trace::traced_run::{TracedRun, record_for_page};

/// Maximum number of violations of a sweep that get a page.
pub const MOST_DRAWN: usize = 20;

/// A run to be shown on a page.
pub struct Exhibit<'a> {
    /// Whether the scenario's own protocol or the correct one ran.
    pub side: Side,
    /// The signature of the violation.
    pub signature: &'a str,
    /// Its seed.
    pub seed: u64,
    /// The command that reproduces it, unless it is to be derived.
    pub reproduce: Option<&'a str>,
}

impl Cases {
    /// Writes a page beside the cases for each reported violation of these scenarios, if its run
    /// can be repeated.
    pub fn draw<'t>(&mut self, scenarios: impl ExactSizeIterator<Item = &'t mut Tested>) {
        self.draw_some(scenarios.map(|tested| (tested, true)));
    }

    /// Does the same for those of these scenarios that are selected.
    pub fn draw_some<'t>(&mut self, scenarios: impl ExactSizeIterator<Item = (&'t mut Tested, bool)>) {
        let alone = scenarios.len() == 1;
        let scenarios = scenarios.filter_map(|(tested, is_selected)| is_selected.then_some(tested));
        // The failure of a changed case may be that of a variation, which its seed does not show.
        let has_changed = |tested: &Tested| {
            Remark::all(RemarkClass::Advice, &tested.coverage)
                .iter()
                .any(|remark| remark.kind == RemarkKind::ChangedCase)
        };
        let told = scenarios.filter(|tested| tested.is_told(alone) && !has_changed(tested)).flat_map(|tested| {
            let name = tested.name.clone();
            tested.violations.iter_mut().map(move |found| (name.clone(), found))
        });
        for (name, found) in told.take(MOST_DRAWN) {
            let key = (name.clone(), found.side, found.signature.clone());
            let strategy = self.strategies.get(&key).copied().unwrap_or_default();
            let example = &found.example;
            let kept = Exhibit {
                side: found.side,
                signature: &found.signature,
                seed: example.seed,
                reproduce: Some(&example.reproduce),
            };
            (found.example.page, found.example.synopsis) =
                self.draw_violation(Path::new(&name), strategy, &kept, &example.story);
        }
    }

    /// Does the same for the regression cases that have an unexpected violation.
    pub fn draw_regressions(&mut self, regressions: &mut Regressions) {
        for case in regressions.cases.iter_mut().filter(|case| case.exit() != Exit::Pass).take(MOST_DRAWN) {
            let Replayed { scenario, seed, verdict: Verdict::Violation(violation), .. } = &case.replayed else {
                continue;
            };
            let kept = Exhibit { side: Side::Own, signature: &violation.signature(), seed: *seed, reproduce: None };
            (case.page, case.synopsis) =
                self.draw_violation(Path::new(scenario), Strategy::File, &kept, &violation.story);
        }
    }

    /// Returns the page of a violation, and its short description.
    fn draw_violation(
        &mut self,
        path: &Path,
        strategy: Strategy,
        kept: &Exhibit<'_>,
        story: &[String],
    ) -> (Option<String>, Option<Synopsis>) {
        let Some((scenario, run)) = self.trace(Runner::UNLIMITED, path, strategy, kept) else { return (None, None) };
        let is_same = run.recording.violation().is_some_and(|violation| violation.signature == kept.signature);
        // A case may have failed only in a variation, which its file does not describe.
        if !is_same && scenario.recorded.is_some() {
            return (None, None);
        }
        let synopsis = is_same.then(|| Synopsis::of_run(&run.recording, Some(story)));
        (self.write_page((path, &scenario), &run, kept), synopsis.flatten())
    }

    /// Writes a page about one run of a scenario or case. Returns its path, or `None` if that
    /// fails.
    pub fn draw_one(
        &mut self,
        runner: Runner<'_>,
        path: &Path,
        strategy: Strategy,
        kept: &Exhibit<'_>,
    ) -> Option<String> {
        let (scenario, run) = self.trace(runner, path, strategy, kept)?;
        self.write_page((path, &scenario), &run, kept)
    }

    fn trace(
        &self,
        runner: Runner<'_>,
        path: &Path,
        strategy: Strategy,
        kept: &Exhibit<'_>,
    ) -> Option<(Scenario, TracedRun)> {
        let scenario = self.loaded.get(&path.to_owned()).cloned().or_else(|| read(path, &self.tables, false).ok())?;
        let scenario = scenario.by(strategy).ok()?;
        let subject = Subject { scenario: &scenario, side: kept.side };
        let mut run = record_for_page(runner, subject, Seed(kept.seed), &self.tables).ok()?;
        if let Some(reproduce) = kept.reproduce {
            reproduce.clone_into(&mut run.reproduce);
        }
        Some((scenario, run))
    }

    fn write_page(
        &mut self,
        (path, scenario): (&Path, &Scenario),
        run: &TracedRun,
        kept: &Exhibit<'_>,
    ) -> Option<String> {
        let page = self.tables.page?;
        // The name of a case already describes the violation.
        let stem = match (&scenario.recorded, kept.side) {
            (Some(_), Side::Own) => input::stem(path),
            _ => stem(&scenario.path, kept.side, kept.signature, kept.seed),
        };
        // The page belongs to its case, whose name has a number if another case had it first.
        let stem = self.names.get(&(path.to_owned(), stem.clone())).cloned().unwrap_or(stem);
        let namesakes = self.drawn.get_or_default(stem.clone());
        let next = namesakes.len() + 1;
        let file = self.folder.join(match *namesakes.get_or_insert_with(path.to_owned(), || next) {
            1 => format!("{stem}.html"),
            number => format!("{stem}-{number}.html"),
        });
        // The user may have named both the case and a file of their own after a ticket.
        if scenario.recorded.is_some() && file.is_file() && !own_files::has_signature(&file) {
            self.troubles.push(format!("did not replace {}, because it is not the page of a run", file.display()));
            return None;
        }
        match write_atomic(&file, &page(&run.alone())) {
            Ok(()) => Some(file.display().to_string()),
            Err(error) => {
                self.troubles.push(format!("could not write {}: {error}", file.display()));
                None
            }
        }
    }
}
