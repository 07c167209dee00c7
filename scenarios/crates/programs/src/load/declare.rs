//! Declares the keys that a scenario has chosen in `[program]`, so that they are read like others.

use shaketable_sim::param::{Param, Raw, RawKind, Shape};

use super::operations::declare::declare as declare_operations;
use crate::keys::operations::OPERATIONS;
use crate::keys::{
    CONDITION, GROUP, LIST, LOG_PROPERTIES, MOUNTED_FILE, MOUNTED_FILES, PARAMS, is_list, is_open_table, optional,
};
use crate::spec::program::intern;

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
        (_, Some(table)) if param.name == OPERATIONS => param.with_shape(declare_operations(table)),
        (_, Some(table)) if is_open_table(param) => param.with_shape(open_table(param.name, table)),
        (Shape::Table(keys), Some(table)) if keys.iter().any(is_open_table) => {
            param.with_shape(closed_table(keys, table))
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
