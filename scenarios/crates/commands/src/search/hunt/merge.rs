//! Merges the shards of a hunt into one state.
//!
//! The shards have the same first seed, and take blocks of run indexes in turn. An index therefore
//! means the same run in all of them, and in the merged hunt.

use std::fs;
use std::path::{Path, PathBuf};

use shaketable_core::input;
use shaketable_core::output::atomic_file::write_anew;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::sort::CompactSort;
use shaketable_text::{Exit, Notice};

use super::build::Build;
use super::finds::file_name;
use super::guide::Guides;
use super::ledger;
use super::recall::case_files;
use super::state::{Evidence, Find, Lane, State, TURN};
use super::store::{Earlier, FILE, Identity, Record, Store, parse};
use crate::shards::{Probe, Refusal, none_missing};

const FOLDER_PREFIX: &str = "hunt-shard-";

const OTHER_BUILD: &str = "it was run by a different build of the simulator or the tested system";

/// Returns the name of a shard's folder, below the output directory that all shards may share.
pub(crate) fn shard_folder(shard: Shard) -> String {
    format!("{FOLDER_PREFIX}{}-of-{}", shard.number(), shard.count())
}

struct ShardState {
    shard: Shard,
    folder: PathBuf,
    record: Record,
}

/// The shards of a hunt, as one.
pub(crate) struct Merged {
    pub(crate) identity: Identity,
    pub(crate) base: u64,
    /// Why the runs of the shards cannot be added up, if they have tested different systems.
    pub(crate) mixture: Option<String>,
    /// The shards that were stopped before the end of their budget.
    pub(crate) stopped_shards: Vec<Shard>,
    /// The cases that were saved after the state of their shard.
    unlisted: Vec<PathBuf>,
    state: State,
    /// For each finding of the state, the folder of its case.
    folders: Vec<PathBuf>,
}

fn refuse(exit: Exit, folder: &Path, why: &str) -> Refusal {
    Refusal { exit, text: format!("error: cannot merge {}: {why}\n", folder.display()) }
}

fn cannot_add(folder: &Path, why: &str) -> String {
    format!("cannot merge the runs of {}: {why}", folder.display())
}

impl ShardState {
    fn read(file: &Path, guides: Option<&dyn Guides>) -> Result<ShardState, Refusal> {
        let text = fs::read(file).and_then(|bytes| input::decode(&bytes));
        let text = text.map_err(|error| refuse(Exit::Usage, file, &error.to_string()))?;
        let again = |why| refuse(Exit::Inconclusive, file, &format!("{why}; remove it, and run this shard again"));
        let mut record = parse(&text, guides).map_err(again)?;
        let shard = record.hunt.shard().ok_or_else(|| refuse(Exit::Usage, file, "it is no shard"))?;
        record.hunt = record.hunt.of_shard(None);
        Ok(ShardState { shard, folder: file.parent().unwrap_or(file).to_owned(), record })
    }

    fn unlisted_cases(&self) -> Vec<PathBuf> {
        let finds = &self.record.state.finds;
        let mut cases = case_files(&self.folder);
        cases.retain(|path| finds.iter().all(|find| find.kept.evidence != Evidence::Case(file_name(path))));
        cases
    }

    /// Says why this is no shard of the same hunt as `first`.
    fn mismatch(&self, first: &ShardState) -> Option<String> {
        if self.shard.count() != first.shard.count() {
            return Some(format!("it is one of {} shards, not of {}", self.shard.count(), first.shard.count()));
        }
        if self.record.base != first.record.base {
            return Some(format!("it started at seed {}, not at {}", self.record.base, first.record.base));
        }
        first.record.hunt.difference(&self.record.hunt)
    }
}

impl Merged {
    /// Returns whether a path is named like the state of a shard.
    pub(crate) fn is_shard(path: &Path) -> bool {
        let folder = path.parent().and_then(Path::file_name).unwrap_or_default();
        path.ends_with(FILE) && folder.to_string_lossy().starts_with(FOLDER_PREFIX)
    }

    /// Merges these state files, of which there must be at least one.
    ///
    /// # Errors
    /// If they belong to several hunts, or if a shard is missing.
    pub(crate) fn read(files: &[PathBuf], guides: Option<&dyn Guides>) -> Result<Merged, Refusal> {
        let mut shards = files.iter().map(|file| ShardState::read(file, guides)).collect::<Result<Vec<_>, _>>()?;
        let mut mixture = None;
        for other in &shards {
            if let Some(why) = other.mismatch(&shards[0]) {
                let why = format!("{why} (compared with {})", shards[0].folder.display());
                return Err(refuse(Exit::Usage, &other.folder, &why));
            }
            let (first, own) = (&shards[0].record.hunt, &other.record.hunt);
            if first.executable == own.executable && Probe::differ_by_limit(&first.probes, &own.probes) {
                return Err(Refusal::of_host_limit(&shards[0].folder, &other.folder));
            } else if first != own {
                mixture.get_or_insert_with(|| cannot_add(&other.folder, OTHER_BUILD));
            }
        }
        let unlisted = shards.iter().flat_map(ShardState::unlisted_cases).collect();
        // Of two attempts at one shard, the longer includes the shorter.
        shards.compact_sort_by_key(|one| (one.shard, std::cmp::Reverse(one.record.state.runs())));
        shards.dedup_by_key(|one| one.shard);
        none_missing(shards[0].shard, &|shard| shards.iter().any(|one| one.shard == *shard))?;

        let Record { hunt, base, state } = &shards[0].record;
        let state = State { lanes: vec![Lane::default(); state.lanes.len()], ..State::new(&[]) };
        let stopped_shards = shards.iter().filter(|one| one.record.state.is_unfinished).map(|one| one.shard).collect();
        let identity = hunt.clone();
        let mut merged =
            Merged { identity, base: *base, mixture, stopped_shards, unlisted, state, folders: Vec::new() };
        shards.into_iter().for_each(|shard| merged.add(shard, guides));
        merged.state.merged_runs = merged.state.runs();
        Ok(merged)
    }

    fn add(&mut self, ShardState { shard, folder, record }: ShardState, guides: Option<&dyn Guides>) {
        for (own, other) in self.state.lanes.iter_mut().zip(record.state.lanes) {
            if let Some(files) = own.system.difference(&other.system).filter(|_| own.runs > 0 && other.runs > 0) {
                let why = format!("it has tested a different system ({files})");
                self.mixture.get_or_insert_with(|| cannot_add(&folder, &why));
            }
            own.merge(other, shard, guides);
        }
        self.state.removal_runs += record.state.removal_runs;
        self.state.removal_cost += record.state.removal_cost;
        self.state.search_cost += record.state.search_cost;
        for find in record.state.finds {
            self.add_find(find, &folder);
        }
        for canary in record.state.canaries {
            match self.state.canaries.iter_mut().find(|known| known.protocol == canary.protocol) {
                Some(known) if known.found.is_none() && (canary.found.is_some() || canary.runs > known.runs) => {
                    *known = canary;
                }
                Some(_) => {}
                None => self.state.canaries.push(canary),
            }
        }
    }

    fn add_find(&mut self, find: Find, folder: &Path) {
        match self.state.find(find.key(), find.kept.needs) {
            Ok(index) => {
                let known = &mut self.state.finds[index];
                known.runs += find.runs;
                known.first = known.first.take().into_iter().chain(find.first).min_by_key(|first| first.run);
                if find.kept.improves_on(&known.kept) {
                    known.is_removal_due = find.is_removal_due;
                    (known.kept, self.folders[index]) = (find.kept, folder.to_owned());
                }
            }
            Err(index) => {
                self.state.finds.insert(index, find);
                self.folders.insert(index, folder.to_owned());
            }
        }
    }

    /// Checks that this machine has the scenarios of the shards.
    ///
    /// # Errors
    /// If it does not.
    pub(crate) fn check_scenarios(&self, identity: &Identity) -> Result<(), String> {
        let difference = identity.difference(&self.identity);
        difference.map_or(Ok(()), |why| Err(format!("error: cannot merge this hunt here: {why}\n")))
    }

    /// Says why the runs of the shards say nothing about the build on this machine, if so.
    pub(crate) fn local_changes(&self, build: Build<'_>) -> Option<String> {
        let is_same = self.identity.is_of_build(build, self.base);
        let changes =
            self.state.changes(build.scenarios).map(|files| format!("the tested system has changed ({files})"));
        changes.or_else(|| (!is_same).then(|| OTHER_BUILD.to_owned()))
    }

    /// Copies the cases into the folder of the whole hunt, and returns its state.
    ///
    /// # Errors
    /// If a case cannot be copied, or if the folder has runs that the shards do not have.
    pub(crate) fn install(mut self, store: &Store, earlier: &Earlier) -> Result<State, String> {
        let target = &store.folder;
        if matches!(earlier, Earlier::So(state) if state.runs() > state.merged_runs) {
            let target = target.display();
            return Err(format!("error: the hunt in {target} has runs of its own; choose another `--out`\n"));
        }
        for (find, folder) in self.state.finds.iter_mut().zip(&self.folders) {
            let Evidence::Case(name) = &mut find.kept.evidence else { continue };
            let source = folder.join(Path::new(name).file_name().unwrap_or_default());
            // A shard that was killed may have replaced it. Its other cases follow.
            if source.exists() {
                *name = copy_case(&source, target)?;
            }
        }
        for source in &self.unlisted {
            copy_case(source, target)?;
        }
        Ok(self.state)
    }
}

/// Returns the name of the copy. An edited case stays the user's, because its pass shows no fix.
fn copy_case(source: &Path, target: &Path) -> Result<String, String> {
    let cannot = |error| format!("error: cannot copy {}: {error}\n", source.display());
    let text = fs::read_to_string(source).map_err(cannot)?;
    let is_own = source.parent().is_some_and(|folder| ledger::owns(folder, &file_name(source)));
    let write = if is_own { ledger::write } else { write_anew };
    let (copy, _) = write(target, &input::stem(source), &text).map_err(cannot)?;
    Ok(file_name(&copy))
}

impl Lane {
    fn merge(&mut self, other: Lane, shard: Shard, guides: Option<&dyn Guides>) {
        // A resumed hunt continues after the last index that any shard has used.
        let end = other.runs.checked_sub(1).map_or(0, |last| shard.interleaved(last, TURN) + 1);
        let end = end.max(self.runs + self.skipped);
        self.runs += other.runs;
        self.skipped = end.saturating_sub(self.runs);
        self.is_set_up |= other.is_set_up;
        self.finding += other.finding;
        self.charge += other.charge;
        self.completed += other.completed;
        self.simulated = self.simulated.saturating_add(other.simulated);
        self.coverage.add(&other.coverage);
        merge_notices(&mut self.exceeded, other.exceeded);
        self.excess = self.excess.take().into_iter().chain(other.excess).min_by_key(|run| run.seed);
        merge_notices(&mut self.inconclusive, other.inconclusive);
        merge_notices(&mut self.starved, other.starved);
        match (&mut self.wavering, other.wavering) {
            (Some(own), other) => own.runs += other.map_or(0, |other| other.runs),
            (own, other) => *own = other,
        }
        self.branches.extend(other.branches);
        self.classes.merge(other.classes);
        if let Some(guides) = guides {
            guides.merge(&mut self.plans, &other.plans, self.runs);
        }
        self.add_pairs(other.pairs);
        self.first_runs.append(other.first_runs);
        self.system.add(other.system);
    }
}

fn merge_notices(own: &mut Option<Notice>, other: Option<Notice>) {
    let seeds = own.iter().chain(&other).map(|notice| notice.seeds).sum();
    let first = own.take().into_iter().chain(other).min_by_key(|notice| notice.first);
    *own = first.map(|first| Notice { seeds, ..first });
}
