//! Applies `--omit` and `--exempt` to groups, so that they also override a scenario.

use shaketable_containers::compose::Spanned;
use shaketable_core::scenario::load::set_default;
use shaketable_sim::param::{ParamError, Raw, RawKind, suggest};

use super::groups::{CLASSES, group_name, take, text};
use super::secrets::{child, children};

/// Removes the scenario's overrides of omitted services, and its dependencies on them.
pub(super) fn omit(program: &mut Raw, services: &[String]) {
    let Some(groups) = child(program, "groups") else { return };
    for name in services.iter().map(|service| group_name(service)) {
        take(groups, &name);
        for dependencies in children(groups).into_iter().filter_map(|(_, group)| child(group, "depends-on")) {
            take(dependencies, &name);
        }
    }
}

/// Applies `SERVICE[:CLASS]`.
pub(super) fn exempt(program: &mut Raw, option: &Spanned<&String>) -> Result<(), ParamError> {
    let Some(groups) = child(program, "groups") else { return Ok(()) };
    let (service, class) = option.value.split_once(':').unwrap_or((option.value, "all"));
    let unknown =
        |kind, name| ParamError::new(option.at.clone(), format!("`--exempt` names the unknown {kind} `{name}`"));
    let classes = CLASSES.map(|(class, _)| class);
    if class != "all" && !classes.contains(&class) {
        return Err(unknown("fault class", class).help(suggest(class, classes)));
    }
    let help = suggest(service, groups.entries().iter().map(|group| group.key.as_str()));
    let group = child(groups, &group_name(service)).ok_or_else(|| unknown("service", service).help(help))?;
    let at = group.get("faults").unwrap_or(group).at.clone();
    let mut allowed = match take(group, "faults") {
        Some(Raw { kind: RawKind::List(items), .. }) => items,
        Some(single) => vec![single],
        None => classes.map(|class| text(option, class)).to_vec(),
    };
    allowed.retain(|item| class != "all" && item.kind != RawKind::Text(class.to_owned()));
    set_default(group, "faults", Raw { at, kind: RawKind::List(allowed) });
    Ok(())
}
