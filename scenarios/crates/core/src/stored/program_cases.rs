//! The settings of cases of programs that were saved under earlier execution models.
//!
//! A case states its network, disks and clocks, so few defaults have to be supplied.

use shaketable_sim::param::{Args, Entry, Param, Raw, RawKind, Shape, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::guarantee::CONVERGENCE;

use crate::runtime::keys::{MAELSTROM, PROGRAM, READY_AFTER_HEAL, SYNC_STARTUP};

const KEY: &str = "execution-model";

/// A key of `[recorded]` that is accepted and ignored.
pub(crate) const SCENARIO_DIGEST: Param =
    Param::optional("scenario-digest", Shape::Text, "unused; earlier releases wrote it");

/// The first version in which the start-up of services is durable.
const SYNCED_STARTUP: u64 = 3;
/// The first version in which services have the latency of a LAN.
const LAN_LATENCY: u64 = 4;
/// The first version in which a Compose file implies one clock, and no times of restarts.
const MEASURED_COMPOSE: u64 = 7;

fn stated_version(table: &Raw) -> Option<u64> {
    if let RawKind::Int(version) = table.get(KEY)?.kind { u64::try_from(version).ok() } else { None }
}

fn is_before(case: &Raw, version: u64) -> bool {
    // A new case is reloaded before it has a provenance, and so before it has a version.
    let recorded = case.get("recorded").filter(|recorded| recorded.get("cpu").is_some());
    recorded.is_some_and(|recorded| stated_version(recorded).unwrap_or(1) < version)
}

/// Returns the note for a scenario that selects an earlier version, or else an empty text.
pub(crate) fn note(root: &Raw) -> &'static str {
    match root.get(PROGRAM).and_then(stated_version) {
        Some(..MEASURED_COMPOSE) if root.get("recorded").is_none() => {
            "note: `execution-model` is ignored, because programs have one execution model; remove the key\n"
        }
        _ => "",
    }
}

/// Adds the keys of `[program]` whose defaults have changed since a case was saved. Without them,
/// its failure could disappear.
pub fn state_former_defaults(root: &mut Raw) {
    let Some(program) = root.get(PROGRAM).filter(|_| root.get("recorded").is_some()) else { return };
    let is = |value: Option<&Raw>, text: &str| value.is_some_and(|value| value.kind == RawKind::Text(text.into()));
    let at = program.at.clone();
    let entry = |key: &str, kind| Entry { key: key.to_owned(), at: at.clone(), value: Raw { at: at.clone(), kind } };
    let mut former = Vec::new();
    let mut groups = program.get("groups").into_iter().flat_map(Raw::entries);
    if is_before(root, SYNCED_STARTUP)
        && groups.any(|group| is(group.value.get("role"), "service"))
        && (program.get("start").is_none() || is(program.get("start"), "ready"))
    {
        former.push(entry(SYNC_STARTUP, RawKind::Flag(false)));
    }
    if is(program.get("interface"), MAELSTROM) {
        former.push(entry(MAELSTROM, RawKind::Table(vec![entry("revision", RawKind::Int(1))])));
    }
    former.retain(|entry| program.get(&entry.key).is_none());
    if let RawKind::Table(tables) = &mut root.kind
        && let Some(program) = tables.iter_mut().find(|table| table.key == PROGRAM)
        && let RawKind::Table(entries) = &mut program.value.kind
    {
        entries.extend(former);
    }
}

/// Returns whether the default recovery bound stands in for one that a shrunk case has not
/// recorded. It does not if the failure is one of recovery, or if the run had no heal.
pub(crate) fn had_default_recovery_bound(signature: &str, plan: &Plan, program: &Args) -> bool {
    let Some((check, property)) = signature.split_once('/') else { return false };
    let is_about_recovery = check == "liveness" || [READY_AFTER_HEAL.0, CONVERGENCE].contains(&property);
    !is_about_recovery && (plan.heal.is_some() || program.get("heal") != Some(&Value::Flag(false)))
}

/// Returns the version to record if only the record of a case is replaced. Its other tables may
/// still need [`state_former_defaults`].
pub fn version_of_new_record(recorded: u64, present: u64) -> u64 {
    if recorded < SYNCED_STARTUP { recorded } else { present }
}

/// Returns whether a case keeps a setting, because an unchanged origin now implies another value.
pub(crate) fn keeps(case: &Raw, key: &[&str], is_in_origin: bool) -> bool {
    match key {
        ["network", "delay" | "client-delay"] => is_before(case, LAN_LATENCY),
        ["clock", "offset" | "drift"] => is_before(case, MEASURED_COMPOSE),
        [PROGRAM, "groups", _, "restart-delay" | "restart-window"] => {
            !is_in_origin && is_before(case, MEASURED_COMPOSE)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::load::raw;

    const CASE: &str = include_str!("fixtures/compose-model-2.case");

    #[test]
    fn only_a_maelstrom_case_without_its_table_gets_the_first_revision() {
        let revision = |rest: &str| {
            let mut root = raw::read(&format!("[program]\ninterface = 'maelstrom'\n{rest}")).unwrap();
            state_former_defaults(&mut root);
            Some(root.get(PROGRAM)?.get(MAELSTROM)?.get("revision")?.kind.clone())
        };
        assert_eq!(revision("[recorded]"), Some(RawKind::Int(1)));
        assert_eq!([revision(""), revision("maelstrom.liveness = true\n[recorded]")], [None, None]);
    }

    #[test]
    fn only_services_of_the_second_model_get_an_unsynced_start_up() {
        let stated = |text: &str| {
            let mut root = raw::read(text).unwrap();
            state_former_defaults(&mut root);
            assert_eq!(note(&root), "");
            root.get(PROGRAM).unwrap().get(SYNC_STARTUP).map(|value| value.kind == RawKind::Flag(true))
        };
        assert_eq!(stated(CASE), Some(false));
        assert_eq!(stated(&CASE.replace("[program]", "[program]\nsync-startup = true")), Some(true));
        assert_eq!(stated(&CASE.replace("execution-model = 2", "execution-model = 3")), None);
        assert_eq!(stated(&CASE.replace("role = \"service\", ", "")), None);
    }
}
