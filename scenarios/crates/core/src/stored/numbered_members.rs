//! Scenarios and cases from the time when a Compose service with another role lost its name, and
//! was called `n1`, `n2` and so on. They run as with `container = false`.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::param::{Entry, Raw, RawKind};

use crate::input::overrides::Override;
use crate::input::selection::Selection;
use crate::runtime::keys::{CONTAINER, PROGRAM};

/// The keys whose texts reach a program.
const TEMPLATES: [&str; 6] = ["command", "entrypoint", "setup", "init", "env", "files"];

/// Returns the groups of Compose services with another role that do not state `container`.
fn members(groups: &Raw) -> impl Iterator<Item = &Entry> {
    groups.entries().iter().filter(|Entry { value: group, .. }| {
        let has_other_role = group.get("role").is_some_and(|role| role.kind != RawKind::Text("service".into()));
        has_other_role && group.get("container-name").is_some() && group.get(CONTAINER).is_none()
    })
}

fn words(value: &Raw) -> Vec<&str> {
    match &value.kind {
        RawKind::Text(text) => text.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter)).collect(),
        RawKind::List(items) => items.iter().flat_map(words).collect(),
        _ => value.entries().iter().flat_map(|entry| words(&entry.value)).collect(),
    }
}

/// Returns a note if the programs know the members by their numbers, and by none of their names.
pub fn note(program: &Raw, groups: &Raw) -> Option<&'static str> {
    let tables = groups.entries().iter().map(|group| &group.value).chain([program]);
    let used = Vec::from_iter(tables.flat_map(|table| TEMPLATES.map(|key| table.get(key))).flatten().flat_map(words));
    let is_named = |member: &Entry| {
        let hostnames = member.value.get("hostnames").map(words).unwrap_or_default();
        used.iter().any(|word| *word == member.key || hostnames.contains(word))
    };
    let has_numbers = members(groups).next().is_some() && used.iter().any(|word| word.parse::<NodeId>().is_ok());
    (has_numbers && !members(groups).any(is_named)).then_some(
        "note: the services with a `role` are called n1, n2 and so on, as in their commands; \
         `container = true` in their groups restores their names\n",
    )
}

/// Returns the origin of a case, with the members that the case was saved with.
pub(crate) fn origin_of(case: &Raw, mut origin: Selection) -> Selection {
    for member in case.get(PROGRAM).and_then(|program| program.get("groups")).into_iter().flat_map(members) {
        let key = format!("{PROGRAM}.groups.{}.{CONTAINER}", member.key);
        if origin.options.settings.iter().all(|stated| stated.key != key) {
            origin.options.settings.push(Override { key, values: vec!["false".to_owned()] });
        }
    }
    origin
}
