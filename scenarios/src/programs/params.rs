//! Declares the keys that a scenario has chosen in `[program]`, so that they are read like others.

use shaketable_sim::param::{Param, Raw, RawKind, Shape};

use super::config::intern;
use super::load::declare_operations;
use crate::runtime::operations::OPERATIONS;
use crate::runtime::program::{
    CONDITION, GROUP, LIST, LOG_PROPERTIES, MOUNTED_FILE, MOUNTED_FILES, is_open_table, optional,
};

pub(super) use crate::runtime::program::{DOC, LIMITS, PARAMS};

/// Released scenarios may have lists with the names of these keys.
const SHADOWED_BY_LISTS: &[&str] = &[
    "relies-on-clock",
    "init",
    "start",
    "sync-startup",
    "start-date",
    "start-timeout",
    "seeds-per-startup",
    "commands",
    "user",
    "writable",
    "compose",
    "images",
    "image",
    "entrypoint",
    "run-as",
    "workdir",
    "volumes",
    "tmpfs",
    "libvoidstar",
    "wait-for-workload",
    "discovery",
    "test",
    "execution-model",
    "crash-sites",
    "reseed",
    "command-window",
    OPERATIONS,
];

/// Returns whether a key of this `[program]` table defines a list.
pub(super) fn is_list(raw: &Raw, key: &str) -> bool {
    let is_free = SHADOWED_BY_LISTS.contains(&key) || PARAMS.iter().all(|param| param.name != key);
    is_free && raw.get(key).is_some_and(|value| value.get("each").is_some())
}

/// Returns the declaration of this `[program]` table, with the keys that the scenario has chosen.
pub(super) fn declare(raw: &Raw) -> &'static [Param] {
    let lists = raw
        .entries()
        .iter()
        .filter(|entry| is_list(raw, &entry.key))
        .map(|entry| optional(intern(&entry.key), Shape::Table(LIST), ""));
    Vec::leak(with_open_keys(PARAMS, raw).filter(|param| !is_list(raw, param.name)).chain(lists).collect())
}

fn with_open_keys(params: &'static [Param], raw: &Raw) -> impl Iterator<Item = Param> {
    params.iter().map(|param| match (param.shape, raw.get(param.name)) {
        (_, Some(table)) if param.name == OPERATIONS => Param { shape: declare_operations(table), ..*param },
        (_, Some(table)) if is_open_table(param) => Param { shape: open_table(param.name, table), ..*param },
        (Shape::Table(keys), Some(table)) if keys.iter().any(is_open_table) => {
            Param { shape: closed_table(keys, table), ..*param }
        }
        _ => *param,
    })
}

fn closed_table(keys: &'static [Param], table: &Raw) -> Shape {
    Shape::Table(Vec::leak(with_open_keys(keys, table).collect()))
}

fn open_table(name: &str, table: &Raw) -> Shape {
    let shape = |key: &str, value: &Raw| match name {
        "ports" => Shape::Count(1, u16::MAX.into()),
        "groups" => closed_table(GROUP, value),
        MOUNTED_FILES => Shape::Table(MOUNTED_FILE),
        "depends-on" => CONDITION,
        "networks" => Shape::Names,
        "log" if LOG_PROPERTIES.contains(&key) && matches!(value.kind, RawKind::Table(_)) => open_table(key, value),
        _ => Shape::Text,
    };
    let keys = table.entries().iter().map(|entry| optional(intern(&entry.key), shape(&entry.key, &entry.value), ""));
    Shape::Table(Vec::leak(keys.collect()))
}
