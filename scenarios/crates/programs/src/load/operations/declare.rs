//! Declares the keys that a scenario has chosen in `[program.operations]`.

use shaketable_sim::param::{Entry, Param, Raw, RawKind, Shape};

use crate::keys::operations::{CONDITION, CONDITIONS, OPERATIONS, SETTINGS, STATUS, STEP};
use crate::keys::{is_open_table, optional};
use crate::spec::operations::workloads::WORKLOADS;
use crate::spec::program::intern;

/// Replaces each list of steps in `[program]` by a table with the keys 1, 2, …. Saved cases have
/// that form, because the values of parameters cannot be lists of tables.
pub(crate) fn number_steps(program: &Raw) -> Raw {
    fn entries(raw: &mut Raw) -> &mut [Entry] {
        if let RawKind::Table(entries) = &mut raw.kind { entries } else { &mut [] }
    }
    let mut program = program.clone();
    let table = entries(&mut program).iter_mut().find(|entry| entry.key == OPERATIONS);
    for operation in
        table.into_iter().flat_map(|table| entries(&mut table.value)).filter(|entry| is_operation(&entry.key))
    {
        if let RawKind::List(steps) = &operation.value.kind {
            let numbered = |(step, number): (&Raw, u32)| Entry {
                key: number.to_string(),
                at: step.at.clone(),
                value: step.clone(),
            };
            operation.value.kind = RawKind::Table(steps.iter().zip(1..).map(numbered).collect());
        }
    }
    program
}

pub(super) fn is_operation(name: &str) -> bool {
    WORKLOADS.iter().any(|workload| workload.operation(name).is_some())
}

/// Returns whether an operation has numbered steps, instead of being a single one.
pub(super) fn is_numbered(operation: &Raw) -> bool {
    operation.get("1").is_some()
}

/// Chooses the shapes that depend on what is written: conditions, and tables with free keys.
fn as_written(params: &[Param], table: &Raw) -> Vec<Param> {
    let shape = |param: &Param| match table.get(param.name).map(|value| &value.kind) {
        Some(RawKind::Int(_)) if CONDITIONS.contains(&param.name) => STATUS,
        Some(RawKind::Table(_)) if CONDITIONS.contains(&param.name) => Shape::Table(CONDITION),
        Some(RawKind::Table(entries)) if is_open_table(param) => {
            Shape::Table(Vec::leak(entries.iter().map(|entry| optional(intern(&entry.key), Shape::Text, "")).collect()))
        }
        _ => param.shape,
    };
    params.iter().map(|param| param.with_shape(shape(param))).collect()
}

fn operation(raw: &Raw) -> Shape {
    let step = |raw: &Raw| Shape::Table(Vec::leak(as_written(STEP, raw)));
    if !is_numbered(raw) {
        return step(raw);
    }
    let numbers = (1..=raw.entries().len()).map(|number| intern(&number.to_string()));
    Shape::Table(Vec::leak(numbers.map(|number| optional(number, step(raw.get(number).unwrap_or(raw)), "")).collect()))
}

/// Returns the shape of this table.
pub(crate) fn declare(table: &Raw) -> Shape {
    let mut params = as_written(SETTINGS, table);
    for kind in WORKLOADS.iter().flat_map(|workload| workload.operations) {
        if params.iter().all(|known| known.name != kind.name) {
            params.push(optional(kind.name, table.get(kind.name).map_or(Shape::Table(STEP), operation), ""));
        }
    }
    Shape::Table(Vec::leak(params))
}
