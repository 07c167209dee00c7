//! Adds the keys that a scenario of programs implies, before it is read.

use shaketable_core::input::selection::Selection;
use shaketable_core::scenario::load::{Included, is_compose, set_default};
use shaketable_core::stored::program_cases;
use shaketable_sim::param::{Entry, Raw, RawKind};

use crate::compose;
use crate::keys::{CONTAINER, PROGRAM};

/// Expands the Compose files of a scenario, and adds its defaults. `included` has the files that
/// were read before.
pub(crate) fn expand(root: &mut Raw, selection: &Selection, text: &str, included: Included) -> Included {
    if is_compose(&selection.file, text) {
        compose::apply_roles(root);
    }
    program_cases::state_former_defaults(root);
    let mut included = compose::expand(root, selection, text).map_or(included, |expansion| expansion.included);
    let revealed = compose::secrets::reveal(root, &selection.file);
    included.variables.revealed = revealed.root.get(PROGRAM).filter(|_| revealed.root != *root).cloned();
    included.variables.files = revealed.files;
    included.errors.extend(revealed.errors);
    add_idle_node(root);
    if let Some(nodes) = root.get(PROGRAM).and_then(grouped_nodes) {
        set_default(root, "nodes", nodes);
    }
    included
}

/// Completes a scenario that has only tests, because a cluster needs a node. No fault affects that
/// node, so the result says that nothing was tested.
fn add_idle_node(root: &mut Raw) {
    let has_nodes = root.get("nodes").is_some();
    let RawKind::Table(entries) = &mut root.kind else { return };
    let Some(Entry { value: program, .. }) = entries.iter_mut().find(|entry| entry.key == PROGRAM) else { return };
    let has_software = ["command", "entrypoint", "image", "groups"].iter().any(|key| program.get(key).is_some());
    let Some(at) = program.get("test").filter(|_| !has_nodes && !has_software).map(|test| test.at.clone()) else {
        return;
    };
    let value = |kind| Raw { at: at.clone(), kind };
    let (mut group, mut groups) = (value(RawKind::Table(Vec::new())), value(RawKind::Table(Vec::new())));
    set_default(&mut group, "command", value(RawKind::Text("sleep infinity".to_owned())));
    set_default(&mut group, "faults", value(RawKind::List(Vec::new())));
    set_default(&mut groups, "idle", group);
    set_default(program, "groups", groups);
    set_default(root, "duration", value(RawKind::Text("10s".to_owned())));
}

/// Returns the number of nodes, if the groups define them all.
fn grouped_nodes(program: &Raw) -> Option<Raw> {
    let table = program.get("groups").filter(|table| !table.entries().is_empty())?;
    let groups = || table.entries().iter().map(|group| &group.value);
    let is_container = |group: &Raw| {
        group.get("role").is_some_and(|role| role.kind == RawKind::Text("service".into()))
            || group.get(CONTAINER).is_some_and(|flag| flag.kind == RawKind::Flag(true))
    };
    // Otherwise the common command is probably meant for nodes outside the groups.
    let is_inherited = groups().all(is_container) && groups().any(|group| group.get("command").is_none());
    let size = |group: &Raw| match group.get("nodes") {
        Some(&Raw { kind: RawKind::Int(nodes @ 0..=100), .. }) => nodes,
        _ => 1,
    };
    (program.get("command").is_none() || is_inherited)
        .then(|| Raw { at: table.at.clone(), kind: RawKind::Int(groups().map(size).sum()) })
}
