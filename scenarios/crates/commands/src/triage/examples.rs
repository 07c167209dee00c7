//! Repeats the runs that a report links to as examples.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use shaketable_core::cases::case_format;
use shaketable_core::execution::reproduce::from_seed;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Runner};
use shaketable_core::guard::interrupt;
use shaketable_core::input;
use shaketable_core::output::atomic_file::write_atomic;
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::tell;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::confirmation;
use shaketable_core::trace::traced_run::record_for_page;
use shaketable_reports::page::page;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_text::triage::{Binary, ExampleRun};
use shaketable_text::{Side, command};

use crate::search::hunt::Branches;

/// The most examples that are repeated for one report. Further ones have only a command.
const MAX_EXAMPLES: usize = 20;

/// The runs of one scenario, by their index.
pub(super) struct Runs<'a> {
    pub(super) name: &'a str,
    /// `None` if the file is missing or has changed.
    pub(super) scenario: Option<&'a Scenario>,
    pub(super) system: &'a SystemIdentity,
    pub(super) strategy: Strategy,
    pub(super) first_seed: u64,
    pub(super) branches: &'a Branches,
}

impl Runs<'_> {
    /// Returns the binaries that the runs have recorded.
    pub(super) fn binaries(&self) -> Vec<Binary> {
        let scenario = self.scenario.filter(|_| !is_interrupted());
        scenario.map_or_else(Vec::new, |scenario| scenario.runtime.binaries(self.system))
    }
}

fn is_interrupted() -> bool {
    interrupt::handle().load(Ordering::Relaxed)
}

pub(super) struct Examples {
    folder: PathBuf,
    has_pages: bool,
    tables: Tables,
    /// The examples that were repeated, by the stem of their files.
    written: BTreeMap<String, ExampleRun>,
}

impl Examples {
    pub(super) fn new(out: &Path, has_pages: bool, tables: Tables) -> Examples {
        Examples { folder: out.join("examples"), has_pages, tables, written: BTreeMap::new() }
    }

    /// Returns the example for a run. A branch needs a saved case, so it may have none.
    pub(super) fn of_run(&mut self, runs: &Runs<'_>, index: u64, may_repeat: bool) -> Option<ExampleRun> {
        let seed = runs.first_seed.saturating_add(index);
        let Some((scenario, branch_seed)) = runs.branches.get(&index) else {
            return Some(self.of_seed(&Runs { scenario: runs.scenario.filter(|_| may_repeat), ..*runs }, seed));
        };
        let stem = stem(runs, &format!("run-{}", index.saturating_add(1)));
        if may_repeat && self.is_due(&stem) {
            let run = Subject { scenario, side: Side::Own }.run(*branch_seed, None);
            let observed = confirmation::observe(scenario, &run, &self.tables)?;
            let case = self.write(&format!("{stem}.toml"), &case_format::render(scenario, &run, observed))?;
            self.add(&stem, scenario, branch_seed.0, command(&format!("replay {}", quoted(&case))));
        }
        self.written.get(&stem).cloned()
    }

    pub(super) fn of_seed(&mut self, runs: &Runs<'_>, seed: u64) -> ExampleRun {
        let reproduce = from_seed(Path::new(runs.name), runs.strategy, Side::Own, seed);
        let stem = stem(runs, &seed.to_string());
        if let Some(scenario) = runs.scenario.filter(|_| self.has_pages && self.is_due(&stem)) {
            self.add(&stem, scenario, seed, reproduce.clone());
        }
        self.written.get(&stem).cloned().unwrap_or(ExampleRun { seed, reproduce, page: None })
    }

    fn is_due(&self, stem: &str) -> bool {
        !self.written.contains_key(stem) && self.written.len() < MAX_EXAMPLES && !is_interrupted()
    }

    fn add(&mut self, stem: &str, scenario: &Scenario, seed: u64, reproduce: String) {
        let page = self.has_pages.then(|| {
            let runner = Runner::new(Budget { stop: interrupt::handle(), ..Budget::UNLIMITED });
            let mut run = record_for_page(runner, Subject::own(scenario), Seed(seed), &self.tables).ok()?;
            run.reproduce.clone_from(&reproduce);
            Some(self.write(&format!("{stem}.html"), &page(&run.alone(), None))?.display().to_string())
        });
        self.written.insert(stem.to_owned(), ExampleRun { seed, reproduce, page: page.flatten() });
    }

    fn write(&self, name: &str, text: &str) -> Option<PathBuf> {
        let path = self.folder.join(name);
        let written = write_atomic(&path, text);
        written.inspect_err(|error| tell(&format!("warning: could not write {}: {error}\n", path.display()))).ok()?;
        Some(path)
    }
}

/// The digest distinguishes strategies, and scenarios of one name in different directories.
fn stem(runs: &Runs<'_>, run: &str) -> String {
    let digest = digest_of(&format!("{}{}", runs.name, runs.strategy.option())) as u32;
    format!("{}-{digest:08x}-{run}", input::stem(Path::new(runs.name)))
}
