//! Saves failing runs as case files, and writes their pages.
//!
//! A case is saved immediately, so that nothing is lost if the sweep is stopped, or else with the
//! results of a shard.

mod pages;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use shaketable_sim::base::sorted::Map;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::{Side, command};

use super::confirmation::{self, Observed, Start};
use crate::execution::repetition::Attempt;
use crate::execution::reproduce::{Reproduction, from_seed};
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::input;
use crate::input::selection::Selection;
use crate::output::atomic_file::write_anew;
use crate::output::shell::quoted;
use crate::runtime::{Cancelled, RunCost};
use crate::scenario::load::load;
use crate::scenario::tables::Tables;
use crate::scenario::{Expect, Expected, Scenario, Strategy};

pub use pages::{Exhibit, MOST_DRAWN};

/// Writes a failing run as a scenario file.
pub type Render = fn(&Scenario, &Run<AnyService>, Observed) -> String;

/// A store of failing runs.
pub struct Cases {
    pub folder: PathBuf,
    pub render: Render,
    pub tables: Tables,
    /// Files written before the last [`settle`](Cases::settle), which later runs do not replace.
    earlier: Vec<PathBuf>,
    /// The strategy with which each violation was found, by scenario, side and signature.
    strategies: Map<(String, Side, String), Strategy>,
    storage: Storage,
    /// The scenarios of programs that are in memory. Reading one again would repeat its discovery.
    loaded: Map<PathBuf, Scenario>,
    /// For each name of a page: the scenarios that have such a page, each with its number.
    drawn: Map<String, Map<PathBuf, usize>>,
    /// The name of each written case, by its scenario and its preferred name.
    names: Map<(PathBuf, String), String>,
    /// Messages about what could not be saved.
    pub troubles: Vec<String>,
    /// The digest of each run by scenario and seed, if they are wanted.
    pub digests: Option<BTreeMap<(PathBuf, u64), u64>>,
}

enum Storage {
    /// Cases are written immediately. Holds the file for each scenario, side and signature: the run
    /// with the fewest events so far.
    InFiles(Map<(PathBuf, Side, String), PathBuf>),
    /// Cases stay with the results of a shard. `merge` writes the files that are needed.
    InResults,
}

impl Cases {
    /// Creates a store that writes cases into `folder`, which is created with the first case.
    pub fn new(folder: &Path, render: Render, tables: Tables) -> Cases {
        let storage = Storage::InFiles(Map::new());
        Cases {
            folder: folder.to_owned(),
            render,
            tables,
            storage,
            loaded: Map::new(),
            drawn: Map::new(),
            names: Map::new(),
            earlier: Vec::new(),
            strategies: Map::new(),
            troubles: Vec::new(),
            digests: None,
        }
    }

    /// Creates a store that leaves cases with the results, until they are [put](Cases::put) into
    /// `folder`.
    pub fn for_later(folder: &Path, render: Render, tables: Tables) -> Cases {
        Cases { storage: Storage::InResults, ..Cases::new(folder, render, tables) }
    }

    /// See [`confirmation::confirm`].
    pub fn confirm(&self, runner: Runner<'_>, scenario: &Scenario, attempt: &mut Attempt) -> Result<(), Cancelled> {
        confirmation::confirm(runner, scenario, attempt, &self.tables)
    }

    /// Keeps a scenario for the pages of its runs.
    pub(super) fn add_scenario(&mut self, scenario: &Scenario) {
        if scenario.runtime.cost() == RunCost::Seconds {
            self.loaded.insert(scenario.path.clone(), scenario.clone());
        }
    }

    /// Saves a run in place of the one saved before for the same signature. Returns how to
    /// reproduce it: from its seed, if the case cannot be saved.
    pub(crate) fn keep(&mut self, subject: Subject<'_>, run: &Run<AnyService>, signature: &str) -> Reproduction {
        let Subject { scenario, side } = subject;
        if scenario.recorded.as_ref().is_some_and(|recorded| recorded.seed == run.seed.0) {
            return Reproduction::Command(command(&format!("replay {}", quoted(&scenario.path))));
        }
        let failing = match side {
            Side::Own => scenario.clone(),
            Side::Reference => without_bug(scenario),
        };
        let text = match self.verified_text(self.render, &failing, run, Start::Boot) {
            Ok(text) => text,
            Err(trouble) => {
                self.troubles.push(trouble);
                return Reproduction::Command(from_seed(&scenario.path, scenario.strategy, side, run.seed.0));
            }
        };
        let Storage::InFiles(_) = self.storage else { return Reproduction::Case(text) };
        let written = self.write(&scenario.path, side, signature, run.seed.0, &text);
        let key = (scenario.path.clone(), side, signature.to_owned());
        if let (Storage::InFiles(files), Some((path, fresh))) = (&mut self.storage, &written)
            // A sweep that starts again finds the same case.
            && files.get(&key) != Some(path)
        {
            if let Some(old) = files.remove(&key) {
                // The file may already be gone.
                let _ = fs::remove_file(old);
            }
            if *fresh {
                files.insert(key, path.clone());
            }
        }
        let file = written.map(|(path, _)| path);
        Reproduction::Command(reproduce_command(file.as_deref(), &scenario.path, scenario.strategy, side, run.seed.0))
    }

    /// Stops later runs from replacing the files written so far, and removes those that no command
    /// in `told` replays.
    pub(crate) fn settle(&mut self, told: &[&str]) {
        let Storage::InFiles(files) = &mut self.storage else { return };
        self.earlier.extend(std::mem::take(files).into_values());
        self.earlier.retain(|path| {
            let replay = command(&format!("replay {}", quoted(path)));
            let is_told = told.contains(&replay.as_str());
            if !is_told {
                // The file may already be gone.
                let _ = fs::remove_file(path);
            }
            is_told
        });
    }

    /// Writes a case that was kept with the results into the folder. Returns the command that
    /// reproduces it. `scenario` and `strategy` are those of the failing run.
    pub(crate) fn put(
        &mut self,
        (scenario, strategy): (&Path, Strategy),
        side: Side,
        signature: &str,
        seed: u64,
        text: &str,
    ) -> String {
        let written = self.write(scenario, side, signature, seed, text).map(|(path, _)| path);
        reproduce_command(written.as_deref(), scenario, strategy, side, seed)
    }

    /// Writes a case. Returns its path and whether the file is new, or `None` if it cannot be
    /// written.
    fn write(
        &mut self,
        scenario: &Path,
        side: Side,
        signature: &str,
        seed: u64,
        text: &str,
    ) -> Option<(PathBuf, bool)> {
        let name = stem(scenario, side, signature, seed);
        match write_anew(&self.folder, &name, text) {
            Ok(written) => {
                self.names.insert((scenario.to_owned(), name), input::stem(&written.0));
                Some(written)
            }
            Err(error) => {
                self.troubles.push(format!("could not save {name} in {}: {error}", self.folder.display()));
                None
            }
        }
    }

    /// Remembers the strategy with which a scenario found a violation, for its [page](Cases::draw).
    pub(crate) fn remember(&mut self, (scenario, strategy): (&str, Strategy), side: Side, signature: &str) {
        self.strategies.insert((scenario.to_owned(), side, signature.to_owned()), strategy);
    }

    /// Saves a run of a scenario's own protocol without replacing earlier cases. Returns its path.
    ///
    /// # Errors
    /// If it cannot be written, or if the file would not reproduce the run.
    pub fn save(&self, scenario: &Scenario, run: &Run<AnyService>, signature: &str) -> Result<PathBuf, String> {
        self.save_with(self.render, scenario, run, signature, Start::Boot, write_anew)
    }

    /// Like [`save`](Cases::save), but with this format and this writer.
    pub fn save_with(
        &self,
        render: Render,
        scenario: &Scenario,
        run: &Run<AnyService>,
        signature: &str,
        start: Start,
        write: Writer,
    ) -> Result<PathBuf, String> {
        let name = stem(&scenario.path, Side::Own, signature, run.seed.0);
        let text = self.verified_text(render, scenario, run, start)?;
        let written = write(&self.folder, &name, &text);
        let cannot = |error| format!("could not save {name} in {}: {error}", self.folder.display());
        written.map(|(path, _)| path).map_err(cannot)
    }

    /// Returns the text of a case after checking that it reproduces the run.
    ///
    /// # Errors
    /// If it does not.
    pub fn verified_text(
        &self,
        render: Render,
        scenario: &Scenario,
        run: &Run<AnyService>,
        start: Start,
    ) -> Result<String, String> {
        let seed = run.seed;
        let differs = || {
            let path = scenario.path.display();
            format!("could not save seed {seed} of {path} as a case: the generated file does not reproduce the run")
        };
        let observed = confirmation::observe_from(start, scenario, run, &self.tables);
        let is_confirmed = observed.is_some();
        let text = render(scenario, run, observed.unwrap_or_default());
        let back = load(&scenario.path, &text, &self.tables).map_err(|wrong| {
            format!("could not save seed {seed} as a case: the generated file does not load: {}", wrong.render(false))
        })?;
        if is_confirmed && confirmation::reproduces(&back, run) { Ok(text) } else { Err(differs()) }
    }
}

/// Writes a new file, as [`write_anew`] does.
type Writer = fn(&Path, &str, &str) -> std::io::Result<(PathBuf, bool)>;

/// Returns the command that replays the file, or runs the seed again if there is none.
fn reproduce_command(written: Option<&Path>, scenario: &Path, strategy: Strategy, side: Side, seed: u64) -> String {
    match written {
        Some(path) => command(&format!("replay {}", quoted(path))),
        None => from_seed(scenario, strategy, side, seed),
    }
}

/// Returns the scenario without its planted bug.
fn without_bug(scenario: &Scenario) -> Scenario {
    let expect =
        Expect { verdict: Expected::Pass, reach: Vec::new(), every_fault_strikes: false, requires_evidence: false };
    Scenario { bug: None, expect, ..scenario.clone() }
}

/// Returns the name of a case without its extension: `crashes-invariant-election-safety-17`.
fn stem(scenario: &Path, side: Side, signature: &str, seed: u64) -> String {
    // The rows of a comparison often fail with the same seed.
    let values = Vec::from_iter(Selection::of(scenario).options.settings.into_iter().flat_map(|it| it.values));
    let values = slug(&values.join(" "));
    let name = format!("{}{}{values:.60}", input::stem(scenario), if values.is_empty() { "" } else { "-" });
    let side = match side {
        Side::Own => "",
        Side::Reference => "right-",
    };
    let suffix = format!("-{side}{}-{seed}", slug(signature));
    // The scenario may be a case of the same failure, whose name has the suffix already.
    format!("{}{suffix}", name.strip_suffix(&suffix).unwrap_or(&name))
}

/// Converts a text to lower-case letters, digits and single hyphens.
pub fn slug(text: &str) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let words: Vec<String> = words.map(str::to_ascii_lowercase).collect();
    words.join("-").chars().take(100).collect()
}
