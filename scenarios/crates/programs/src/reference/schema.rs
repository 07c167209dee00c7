//! The JSON Schema of scenarios that run programs.

use serde_json::{Value as Json, json};
use shaketable_core::scenario::schema::{described, fault, schema, shape, table};
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::faults::protocols::is_protocol_fault;
use shaketable_sim::param::{Param, Shape};
use shaketable_sim::plan::CLIENTS;

use crate::faults::PROGRAM_FAULTS;
use crate::keys::operations::{self, OPERATIONS};
use crate::keys::{self, PROGRAM, PROGRAM_CLIENTS, is_open_table};

/// Returns the schema of scenarios that run programs. Each names its own groups, ports and
/// milestones, so any name is allowed for those.
pub(crate) fn program_schema(tables: &Tables) -> Json {
    let mut schema = schema(&Tables { protocols: &[], ..*tables });
    let properties = &mut schema["properties"];
    properties["protocol"]["enum"] = json!([PROGRAM]);
    properties["clients"] = table(&[CLIENTS, PROGRAM_CLIENTS]);
    properties["clients"]["additionalProperties"] = json!(true);
    properties["expect"]["properties"]["reach"]["additionalProperties"] = shape(&Shape::Count(1, u64::MAX));
    for kind in PROGRAM_FAULTS.iter().chain(tables.faults).filter(|kind| !is_protocol_fault(kind)) {
        properties["fault"]["items"]["properties"][kind.name] = fault(kind, &[ANY_GROUP]);
    }
    let mut program = program_table(keys::PARAMS);
    program["properties"][OPERATIONS] = described(operations_table(), "templates of the clients' operations");
    program["additionalProperties"] = table(&[keys::LIST]);
    properties[PROGRAM] = described(program, keys::DOC);
    schema
}

/// Returns the schema of `[program.operations]`. An operation is a step, or a list or numbered
/// table of steps.
fn operations_table() -> Json {
    let with_conditions = |params| {
        let mut schema = program_table(params);
        for param in params.iter().filter(|param| operations::CONDITIONS.contains(&param.name)) {
            let forms = [shape(&Shape::Text), shape(&operations::STATUS), table(&[operations::CONDITION])];
            schema["properties"][param.name] = described(json!({ "anyOf": forms }), param.doc);
        }
        schema
    };
    let step = with_conditions(operations::STEP);
    let numbered = json!({ "type": "object", "required": ["1"] });
    let mut schema = with_conditions(operations::SETTINGS);
    schema["additionalProperties"] = json!({ "anyOf": [step, { "type": "array", "items": step }, numbered] });
    schema
}

/// Returns the schema of a table in `[program]`, with the values of its open tables.
fn program_table(params: &[Param]) -> Json {
    let mut schema = table(&[params]);
    let text = shape(&Shape::Text);
    for param in params {
        let property = &mut schema["properties"][param.name];
        if is_open_table(param) {
            property["additionalProperties"] = match param.name {
                "ports" => shape(&Shape::Count(1, u16::MAX.into())),
                "groups" => program_table(keys::GROUP),
                keys::MOUNTED_FILES => table(&[keys::MOUNTED_FILE]),
                "depends-on" => shape(&keys::CONDITION),
                _ => text.clone(),
            };
        } else if let Shape::Table(keys) = param.shape {
            property["properties"] = program_table(keys)["properties"].take();
        }
        for key in keys::LOG_PROPERTIES.into_iter().filter(|_| param.name == "log") {
            property["properties"][key] = json!({ "type": ["string", "object"], "additionalProperties": text });
        }
    }
    schema
}

/// The pattern of a group, or of some nodes of one.
const ANY_GROUP: &str = r"[A-Za-z][A-Za-z0-9_-]*|[a-z]+([A-Za-z0-9_-]+)";
