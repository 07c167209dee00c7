//! Merges the shards of a sweep. Fails unless all of them are there.

use std::path::{Path, PathBuf};

use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::sweep::counts::{Counts, Part};
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_text::Exit;

use super::{Probe, Sheet};

/// Why shards cannot be merged.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Refusal {
    /// The exit code.
    pub(crate) exit: Exit,
    /// The message for people.
    pub(crate) text: String,
}

impl Refusal {
    /// Refuses two shards that differ because of a limit of the host.
    pub(crate) fn of_host_limit(one: &Path, other: &Path) -> Refusal {
        let (one, other) = (one.display(), other.display());
        let help = "raise `compute` or `memory-mib`, and run the shards again";
        let text = format!("error: {one} and {other} differ in a run that a host could not complete\n  help: {help}\n");
        Refusal { exit: Exit::Inconclusive, text }
    }
}

/// A shard and its file.
type Read = (PathBuf, Sheet);

/// Merges the results of a whole sweep. They depend neither on the order of the shards nor on
/// duplicates.
///
/// # Errors
/// If the shards belong to several sweeps, if one is missing, or if two files for the same shard
/// differ.
pub(crate) fn merge(read: &[Read]) -> Result<Vec<Part>, Refusal> {
    let Some(first) = read.first() else {
        return Err(Refusal { exit: Exit::NothingTested, text: "error: no shard files found\n".to_owned() });
    };
    let mut shards: Map<Shard, &Read> = Map::new();
    for next in read {
        same_sweep(first, next)?;
        same_build(first, next)?;
        let known = shards.get_or_insert_with(next.1.shard, || next);
        if known.1.parts != next.1.parts {
            let is_limited = |part: &Part| part.counts.coverage.evidence.host_limit;
            if known
                .1
                .parts
                .iter()
                .zip(&next.1.parts)
                .all(|(one, other)| one == other || is_limited(one) || is_limited(other))
            {
                return Err(Refusal::of_host_limit(&known.0, &next.0));
            }
            let text = format!(
                "error: {} and {} are both shard {}, but their results differ\n",
                known.0.display(),
                next.0.display(),
                next.1.shard
            );
            return Err(Refusal { exit: Exit::Nondeterministic, text });
        }
    }
    none_missing(first.1.shard, &|shard| shards.contains_key(shard))?;
    let places = 0..first.1.parts.len();
    Ok(places.map(|place| merge_scenario(place, shards.values().map(|(_, sheet)| sheet))).collect())
}

/// Returns the system that the shards have tested in each scenario.
///
/// # Errors
/// If they belong to several sweeps, or if two have read different contents from one input.
pub(crate) fn merge_systems(read: &[Read]) -> Result<Vec<SystemIdentity>, Refusal> {
    let Some(first) = read.first() else { return Ok(Vec::new()) };
    let system = |sheet: &Sheet, place: usize| sheet.systems.get(place).cloned().unwrap_or_default();
    let mut merged: Vec<_> = (0..first.1.parts.len()).map(|place| system(&first.1, place)).collect();
    for next in read {
        same_sweep(first, next)?;
        for (place, known) in merged.iter_mut().enumerate() {
            let own = system(&next.1, place);
            let conflict = |(path, sheet): &Read| Some((path.clone(), own.difference(&system(sheet, place))?));
            // Only some shards may have read the input, so a comparison with the first is not
            // enough.
            if let Some((path, inputs)) = own.difference(known).and_then(|_| read.iter().find_map(conflict)) {
                let text = format!(
                    "error: {} and {} tested different systems: {inputs}\n  = help: run all shards with the same \
                     files and images\n",
                    path.display(),
                    next.0.display()
                );
                return Err(Refusal { exit: Exit::Nondeterministic, text });
            }
            known.add(own);
        }
    }
    Ok(merged)
}

/// Merges the results that all shards have for the scenario at this index, in the order of its
/// seeds.
fn merge_scenario<'a>(place: usize, sheets: impl Iterator<Item = &'a Sheet>) -> Part {
    let mut sheets: Vec<&Sheet> = sheets.collect();
    sheets.compact_sort_by_key(|sheet| sheet.shard.block(place));
    let mut counts = Counts::default();
    for sheet in &sheets {
        counts.append(sheet.parts[place].counts.clone());
    }
    Part { terms: sheets[0].parts[place].terms.clone(), counts }
}

fn same_sweep((at, one): &Read, (there, other): &Read) -> Result<(), Refusal> {
    let difference = if one.shard.count() != other.shard.count() {
        format!("their shard counts are {} and {}", one.shard.count(), other.shard.count())
    } else if one.sweep() != other.sweep() {
        difference(&one.parts, &other.parts)
    } else {
        return Ok(());
    };
    let (at, there, sweep, count) = (at.display(), there.display(), one.sweep(), one.shard.count());
    let text = format!(
        "error: {at} and {there} belong to different sweeps: {difference}\n  = help: merge each sweep on its own, or \
         remove the files of an outdated one; those of the first are `shard-{sweep:016x}-*-of-{count:04}.ndjson`\n"
    );
    Err(Refusal { exit: Exit::Usage, text })
}

/// Describes the first difference between two sweeps.
fn difference(one: &[Part], other: &[Part]) -> String {
    let both = one.iter().zip(other).map(|(one, other)| (&one.terms, &other.terms));
    match both.clone().find(|(one, other)| one != other) {
        None => format!("one has {} scenarios, the other {}", one.len(), other.len()),
        Some((one, other)) if one.name != other.name => {
            format!("one has {} where the other has {}", one.name, other.name)
        }
        Some((one, other)) if (one.first, one.asked) != (other.first, other.asked) => {
            let seeds = |first: u64, asked: u64| format!("{first}..{}", first.saturating_add(asked));
            let (one_has, other_has) = (seeds(one.first, one.asked), seeds(other.first, other.asked));
            format!("{} has the seeds {one_has} in one and {other_has} in the other", one.name)
        }
        Some((one, _)) => format!("{} has changed", one.name),
    }
}

fn same_build((at, one): &Read, (there, other): &Read) -> Result<(), Refusal> {
    if one.executable != other.executable {
        let (at, there) = (at.display(), there.display());
        let text = format!(
            "error: {at} and {there} come from different builds\n  = help: run all shards with one executable\n"
        );
        return Err(Refusal { exit: Exit::Nondeterministic, text });
    } else if one.probes == other.probes {
        return Ok(());
    } else if Probe::differ_by_limit(&one.probes, &other.probes) {
        return Err(Refusal::of_host_limit(at, there));
    }
    let differs = one.probes.iter().find(|probe| !other.probes.contains(probe));
    let (at, there) = (at.display(), there.display());
    let text = match differs {
        Some(Probe { scenario, seed, .. }) => format!(
            "error: {at} and {there} disagree on seed {seed} of {scenario}: they come from different builds, or the \
             run is nondeterministic\n"
        ),
        None => format!("error: {at} and {there} come from different builds\n"),
    };
    Err(Refusal { exit: Exit::Nondeterministic, text })
}

/// Checks that all shards of the same count as `any` are present.
pub(crate) fn none_missing(any: Shard, is_present: &dyn Fn(&Shard) -> bool) -> Result<(), Refusal> {
    let count = any.count();
    let missing: Vec<_> = Shard::all(count).filter(|shard| !is_present(shard)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let named: Vec<_> = missing.iter().take(SHOWN).map(Shard::to_string).collect();
    let more = if missing.len() > SHOWN { ", …" } else { "" };
    let text = format!("error: {} of {count} shards are missing: {}{more}\n", missing.len(), named.join(", "));
    Err(Refusal { exit: Exit::Inconclusive, text })
}

/// Maximum number of missing shards to name.
const SHOWN: usize = 100;
