//! The JSON Schema (draft 2020-12) of scenario files, for completion and errors in editors. It is
//! derived from the same tables as the loader.
//!
//! It covers the form of values, not their meaning: a valid file may still name a node that does
//! not exist.

use serde_json::{Map, Value as Json, json};
use shaketable_sim::faults::{FaultType, SCHEDULE};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{DefaultValue, Param, Shape, target};
use shaketable_sim::plan::CLIENTS;
use shaketable_sim::plan::sequence::SEQUENCE;
use shaketable_sim::protocol::ProtocolType;

use crate::scenario::tables::{EXPECT, SECTIONS, TOP, Tables, milestones};

/// Returns the schema of scenario files that use the names in `tables`.
pub fn schema(tables: &Tables) -> Json {
    let mut properties = Map::new();
    for param in TOP {
        let mut schema = property(param);
        match param.name {
            "protocol" => schema["enum"] = json!(tables.protocol_names()),
            "seeds" => schema["pattern"] = json!(SEEDS),
            _ => {}
        }
        properties.insert(param.name.to_owned(), schema);
    }
    for section in SECTIONS {
        let table = match section.name {
            "clients" => clients(tables),
            "expect" => expect(tables),
            _ => table(&[section.params]),
        };
        properties.insert(section.name.to_owned(), described(table, section.doc));
    }
    for protocol in tables.protocols {
        let doc = format!("parameters of {}: {}", protocol.name, protocol.doc);
        properties.insert(protocol.name.to_owned(), described(table(&[protocol.params]), &doc));
    }
    properties.insert("fault".to_owned(), faults(tables));
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "Shaketable scenario",
        "description": "A cluster, the faults to inject, and the expected result",
        "type": "object",
        "properties": properties,
        "required": required(&[TOP]),
        "additionalProperties": false,
    })
}

const SEEDS: &str = r"^\s*[0-9_]+\s*\.\.\s*[0-9_]+\s*$";
const SPAN: &str = r"[0-9][0-9_]*(\.[0-9_]+)?\s*(ns|us|µs|ms|s|min|h|d)";
const SIZE: &str = r"^[0-9][0-9_]*(\.[0-9_]+)?\s*(k|[KMGT]i?)?(B|bit)";
const ODDS: &str = r"^[0-9][0-9_]*(\.[0-9_]+)?\s*(%|ppm)$";

/// Returns the schema of the list of faults. Each fault is an object with exactly one of many keys,
/// so that an editor marks the table that is wrong.
fn faults(tables: &Tables) -> Json {
    let numbered = tables.protocols.iter().flat_map(|protocol| &protocol.numbered_targets);
    let numbered =
        numbered.map(|(pattern, _)| pattern.replace('N', "[0-9]+")).flat_map(|it| [format!("[a-z]+({it})"), it]);
    let numbered: Vec<String> = numbered.collect();
    let own = Vec::from_iter(
        tables.protocols.iter().flat_map(ProtocolType::target_names).chain(numbered.iter().map(String::as_str)),
    );
    let kinds: Map<String, Json> = tables.faults.iter().map(|kind| (kind.name.to_owned(), fault(kind, &own))).collect();
    json!({
        "type": "array",
        "description": "the faults to inject: one fault type per [[fault]]",
        "items": {
            "type": "object",
            "properties": kinds,
            "minProperties": 1,
            "maxProperties": 1,
            "additionalProperties": false,
        },
    })
}

/// Returns the schema of a kind of fault. Protocols may add names for targets.
pub fn fault(kind: &FaultType, own: &[&str]) -> Json {
    let mut schema = described(table(&[kind.params, SCHEDULE]), kind.doc);
    for param in kind.params.iter().filter(|param| matches!(param.shape, Shape::Target | Shape::Nodes)) {
        if !own.is_empty() {
            // A list may mix these names with the common ones.
            let (letters, means): (_, fn(&str) -> bool) =
                if matches!(param.shape, Shape::Nodes) { ("n", of_nodes) } else { ("nc", |_| true) };
            let names = [own, &words(means)].concat();
            let more = list_or_one(&json!({ "type": "string", "pattern": target_pattern(letters, &names) }));
            let words = schema["properties"][param.name]["anyOf"].take();
            schema["properties"][param.name]["anyOf"] = json!([{ "anyOf": words }, more]);
        }
    }
    // A fault has one of these keys; only `when` may be combined, with `after` or `on-message`.
    let mut starts = ["at", "every", "after", "on-message"].map(|name| json!({ "required": [name] })).to_vec();
    let alone = ["after", "on-message"].map(|name| json!({ "required": [name] }));
    starts.push(json!({ "required": ["when"], "not": { "anyOf": alone } }));
    schema["oneOf"] = json!(starts);
    if kind.instantaneous {
        schema["properties"]["for"] = json!(false);
        schema["properties"]["permanent"] = json!({ "const": false });
    }
    schema["dependentSchemas"] = json!({
        "at": { "properties": { "since": false, "until": false, "times": false, "delay": false, "when": false } },
        "every": { "properties": { "delay": false, "when": false } },
        "permanent": {
            "if": { "properties": { "permanent": { "const": true } } },
            "then": { "properties": { "for": false } },
        },
    });
    schema
}

/// Returns the schema of `[clients]`: the common keys and those of all workloads. Each workload
/// forbids the keys of the others.
fn clients(tables: &Tables) -> Json {
    let all: Vec<&'static [Param]> =
        std::iter::once(CLIENTS).chain(tables.workloads.iter().map(|workload| workload.params)).collect();
    let mut schema = table(&all);
    let names: Vec<&str> = tables.workloads.iter().map(|workload| workload.name).collect();
    schema["properties"]["workload"]["enum"] = json!(names);
    let cases = tables.workloads.iter().map(|workload| {
        let own = |param: &Param| workload.params.iter().chain(CLIENTS).any(|known| known.name == param.name);
        let foreign = all.iter().flat_map(|params| params.iter()).filter(|param| !own(param));
        let forbidden: Map<String, Json> = foreign.map(|param| (param.name.to_owned(), json!(false))).collect();
        // Without `required`, a missing workload would satisfy every case.
        let named = json!({ "properties": { "workload": { "const": workload.name } }, "required": ["workload"] });
        json!({ "if": named, "then": { "properties": forbidden } })
    });
    schema["allOf"] = cases.collect();
    schema
}

/// Returns the schema of `[expect]`, whose `reach` allows the milestones of all protocols.
fn expect(tables: &Tables) -> Json {
    let mut schema = table(&[EXPECT]);
    let item = schema["properties"][SEQUENCE].take();
    schema["properties"][SEQUENCE] = json!({ "type": "array", "description": item["description"], "items": item });
    for milestone in tables.protocols.iter().flat_map(milestones) {
        schema["properties"]["reach"]["properties"][milestone.name] = property(&milestone);
    }
    schema
}

pub fn table(params: &[&[Param]]) -> Json {
    let all = params.iter().flat_map(|table| table.iter());
    let properties: Map<String, Json> = all.map(|param| (param.name.to_owned(), property(param))).collect();
    json!({
        "type": "object",
        "properties": properties,
        "required": required(params),
        "additionalProperties": false,
    })
}

fn required(params: &[&[Param]]) -> Vec<&'static str> {
    let all = params.iter().flat_map(|table| table.iter());
    all.filter(|param| matches!(param.default, DefaultValue::Required)).map(|param| param.name).collect()
}

fn property(param: &Param) -> Json {
    let description = match param.default.value(&param.shape) {
        Some(value) => format!("{} (default: {value})", param.doc.trim()),
        None => param.doc.trim().to_owned(),
    };
    described(shape(&param.shape), &description)
}

pub fn described(mut schema: Json, description: &str) -> Json {
    schema["description"] = json!(description);
    schema
}

pub fn shape(shape: &Shape) -> Json {
    let one_or_range = |one: Json| {
        let range = json!({ "type": "array", "items": one, "minItems": 2, "maxItems": 2 });
        json!({ "anyOf": [one, range] })
    };
    let count = |low: u64, high: u64| match high {
        u64::MAX => json!({ "type": "integer", "minimum": low }),
        high => json!({ "type": "integer", "minimum": low, "maximum": high }),
    };
    match *shape {
        Shape::Flag => json!({ "type": "boolean" }),
        Shape::Count(low, high) => count(low, high),
        Shape::Size(low, high) => {
            json!({ "anyOf": [count(low, high), { "type": "string", "pattern": format!("{SIZE}$") }] })
        }
        Shape::Bandwidth(low, high) => {
            json!({ "anyOf": [count(low, high), { "type": "string", "pattern": format!("{SIZE}/s$") }] })
        }
        Shape::Counts(low, high) => one_or_range(count(low, high)),
        Shape::Decimal(low, high) => {
            json!({ "type": "number", "minimum": low as f64 / 1e3, "maximum": high as f64 / 1e3 })
        }
        Shape::Integers(low, high) => json!({
            "anyOf": [count(low, high), { "type": "array", "items": count(low, high), "minItems": 1 }],
        }),
        Shape::Span => span(),
        Shape::Spans => one_or_range(span()),
        Shape::Shift => shift(),
        Shape::Shifts => one_or_range(shift()),
        Shape::Odds => json!({ "type": "string", "pattern": ODDS }),
        Shape::Choice(words) => choice(words),
        Shape::Names => json!({
            "anyOf": [{ "type": "string" }, { "type": "array", "items": { "type": "string" } }],
        }),
        Shape::Delay => delay(),
        Shape::Target => targets("nc", |_| true),
        Shape::Nodes => targets("n", of_nodes),
        Shape::Groups => json!({ "type": "array", "items": targets("n", of_nodes), "minItems": 1 }),
        Shape::Table(params) => table(&[params]),
        Shape::ChoiceOrTable(words, params) => json!({ "anyOf": [choice(words), table(&[params])] }),
        Shape::Text => json!({ "type": "string" }),
    }
}

fn span() -> Json {
    json!({ "type": "string", "pattern": format!("^{SPAN}$") })
}

fn shift() -> Json {
    json!({ "type": "string", "pattern": format!("^[+-]?{SPAN}$") })
}

fn choice(words: &[(&str, &str)]) -> Json {
    let each = words.iter().flat_map(|(word, doc)| {
        let values = [Some(json!(word)), word.parse::<u64>().ok().map(Json::from)];
        values.into_iter().flatten().map(move |value| json!({ "const": value, "description": doc }))
    });
    json!({ "oneOf": each.collect::<Vec<_>>() })
}

fn delay() -> Json {
    let range = json!({ "type": "array", "items": span(), "minItems": 2, "maxItems": 2 });
    let two = |names: [&str; 2], required: &[&str]| {
        let properties: Map<String, Json> = names.iter().map(|name| ((*name).to_owned(), span())).collect();
        json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false })
    };
    let distributions = json!({
        "type": "object",
        "properties": {
            "uniform": range,
            "exponential": two(["min", "mean"], &["mean"]),
            "lognormal": two(["median", "p99"], &["median", "p99"]),
        },
        "minProperties": 1,
        "maxProperties": 1,
        "additionalProperties": false,
    });
    json!({ "anyOf": [span(), range, distributions] })
}

/// Returns whether a word for a target means nodes.
fn of_nodes(word: &str) -> bool {
    !word.parse::<Target>().is_ok_and(|target| target.speaks_of_clients())
}

/// Returns the schema of a target or a list of targets. A target is one of these letters with a
/// number, or a word that `means` accepts. Words are listed for completion; a pattern covers
/// numbers and `not(…)`.
fn targets(letters: &str, means: fn(&str) -> bool) -> Json {
    let words = words(means);
    let pattern = target_pattern(letters, &words);
    list_or_one(&json!({ "anyOf": [{ "enum": words }, { "type": "string", "pattern": pattern }] }))
}

fn words(means: fn(&str) -> bool) -> Vec<&'static str> {
    target::WORDS.iter().map(|(word, _)| *word).filter(|word| !word.contains('(') && means(word)).collect()
}

fn target_pattern(letters: &str, words: &[&str]) -> String {
    let plain = format!("({}|[{letters}][0-9]+)", words.join("|").replace('(', r"\(").replace(')', r"\)"));
    format!(r"^\s*({plain}|not\(\s*{plain}\s*(,\s*{plain}\s*)*\))\s*$")
}

fn list_or_one(one: &Json) -> Json {
    json!({ "anyOf": [one, { "type": "array", "items": one, "minItems": 1 }] })
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::scenario::load::{load, mistakes};
    use crate::testing::json_schema::Validator;
    use crate::testing::stand_ins;
    use crate::testing::stand_ins::GOOD;

    fn validator(tables: &Tables) -> Validator {
        Validator::new(schema(tables))
    }

    fn as_json(toml: &str) -> Option<Json> {
        toml::from_str(toml).ok()
    }

    /// Returns every scenario file in the folders beside `src` and below them.
    fn scenario_files() -> Vec<PathBuf> {
        let mut found = Vec::new();
        let mut folders = vec![PathBuf::from(crate::testing::SCENARIOS)];
        let root = folders[0].clone();
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(&folder).expect("a folder") {
                let path = entry.expect("an entry").path();
                if path.is_dir() && path != root.join("src") && !path.join("Cargo.toml").exists() {
                    folders.push(path);
                } else if folder != root && path.extension().is_some_and(|extension| extension == "toml") {
                    found.push(path);
                }
            }
        }
        found
    }

    #[test]
    fn every_scenario_file_is_read_and_obeys_the_schema() {
        let tables = crate::testing::shipped();
        let (validator, files) = (validator(&tables), scenario_files());
        assert!(!files.is_empty(), "no scenario files are found");
        for path in files {
            let text = std::fs::read_to_string(&path).expect("a readable file");
            if text.starts_with("# exit 2") {
                continue; // It tests an error message.
            }
            load(&path, &text, &tables).map(drop).unwrap_or_else(|wrong| panic!("{wrong}"));
            assert_eq!(validator.validate(&as_json(&text).expect("TOML")), Ok(()), "{}", path.display());
        }
    }

    #[test]
    fn what_the_loader_reads_obeys_the_schema() {
        let validator = validator(&stand_ins::tables());
        assert!(validator.is_valid(&as_json(GOOD).expect("TOML")));
        let minimal = "protocol = \"raft/forgets-vote\"\nnodes = 1\nduration = \"1 s\"\n";
        assert!(load(Path::new("minimal"), minimal, &stand_ins::tables()).is_ok());
        assert!(validator.is_valid(&as_json(minimal).expect("TOML")));
    }

    #[test]
    fn the_schema_misses_only_mistakes_of_meaning() {
        let validator = validator(&stand_ins::tables());
        let missed: Vec<&str> = mistakes()
            .filter(|(_, text)| as_json(text).is_some_and(|json| validator.is_valid(&json)))
            .map(|(name, _)| name)
            .collect();
        insta::assert_debug_snapshot!(missed);
    }
}
