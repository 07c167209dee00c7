//! Finds the [`Provenance`] of a run by repeating it under observation.

use std::collections::BTreeMap;

use shaketable_core::input::project::is_inert;
use shaketable_core::runtime::Rerun;
use shaketable_core::runtime::provenance::{FileHash, Provenance, SEARCH_SEEDS};
use shaketable_guest::{AccessKind, Observe};

use super::aims::AimFinder;
use crate::machine::inputs::{Input, MISSING, copied_code, hashes, images};
use crate::machine::observer::{Event, Stops, observe};
use crate::spec::program::Program;
use crate::spec::text::printable;

/// The name of the one hash for the files that are not listed, such as an interpreter's modules.
const OTHERS: &str = "(other files of the host)";

/// The name of the one hash for the paths that were looked up, and the host's listings.
const LOOKUPS: &str = "(the result of looking for files)";

/// Observes a run, and returns its provenance.
pub(crate) fn find(program: &Program, rerun: Rerun<'_>) -> Provenance {
    let mut files: BTreeMap<Input, (Option<String>, bool)> = BTreeMap::new();
    let mut aims = AimFinder::default();
    let mut watch = |event: Event| {
        for (machine, input) in &event.inputs {
            // Test runners examine every file of a project.
            let is_examined = input.kind == AccessKind::Status && input.is_in_project();
            if is_examined && input.on_host(program).is_some_and(|file| is_inert(&file)) {
                continue;
            }
            let shown = Input { group: input.group.as_ref().map(|_| machine.clone()), ..input.clone() };
            files.entry(shown).or_insert_with(|| (input.hash(program), input.is_notable(program)));
        }
        aims.observe(&event);
    };
    observe(Observe { files: true, ..Observe::default() }, Stops::Never, &mut watch, rerun);

    let mut listed = [images(program), copied_code(program)].concat();
    let mut others = String::new();
    let mut lookups = String::new();
    for (input, (hash, is_notable)) in files {
        let path = printable(&input.to_string());
        match (hash, input.kind) {
            (Some(sha256), _) if is_notable => listed.push(FileHash { sha256, path }),
            (Some(sha256), AccessKind::Content) => others += &FileHash { sha256, path }.to_string(),
            (None, AccessKind::Content) => {}
            (hash, _) => lookups += &format!("{} {path}\n", hash.as_deref().unwrap_or(MISSING)),
        }
    }
    listed.push(FileHash { sha256: hashes::text(&others), path: OTHERS.to_owned() });
    if !lookups.is_empty() {
        listed.push(FileHash { sha256: hashes::text(&lookups), path: LOOKUPS.to_owned() });
    }
    Provenance {
        model: shaketable_guest::EXECUTION_MODEL,
        cpu: shaketable_guest::processor(),
        files: listed,
        aims: aims.finish(),
        search_seeds: SEARCH_SEEDS,
    }
}
