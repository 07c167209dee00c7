//! A validator for the part of JSON Schema (draft 2020-12) that the generated schemas use.
//!
//! The validators on crates.io add dozens of packages to every test build. This one panics on a
//! keyword that it does not know, so it never skips a constraint. `.ci/schemas` checks the same
//! files with a complete validator.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::BTreeMap;

use regex_lite::Regex;
use serde_json::Value as Json;

/// Keywords that constrain nothing, or that another keyword evaluates.
const PASSIVE: [&str; 4] = ["$schema", "title", "description", "then"];

pub(crate) struct Validator {
    schema: Json,
    /// Compiled patterns, by their source.
    patterns: RefCell<BTreeMap<String, Regex>>,
}

impl Validator {
    pub(crate) fn new(schema: Json) -> Validator {
        Validator { schema, patterns: RefCell::default() }
    }

    pub(crate) fn is_valid(&self, value: &Json) -> bool {
        self.validate(value).is_ok()
    }

    /// Returns the path of the first invalid value, and the keyword that rejects it.
    pub(crate) fn validate(&self, value: &Json) -> Result<(), String> {
        self.check(&self.schema, value)
    }

    fn check(&self, schema: &Json, value: &Json) -> Result<(), String> {
        if let Some(is_allowed) = schema.as_bool() {
            return if is_allowed { Ok(()) } else { Err(": is not allowed".to_owned()) };
        }
        for (keyword, argument) in schema.as_object().expect("a schema is a boolean or an object") {
            match keyword.as_str() {
                "properties" | "additionalProperties" | "items" => self.check_children(schema, keyword, value)?,
                _ if self.satisfies(schema, keyword, value) => {}
                _ => return Err(format!(": {value} violates `{keyword}` = {argument}")),
            }
        }
        Ok(())
    }

    /// Evaluates a keyword that applies a schema to the members of an object or an array.
    fn check_children(&self, schema: &Json, keyword: &str, value: &Json) -> Result<(), String> {
        if keyword == "items" {
            for (index, item) in value.as_array().into_iter().flatten().enumerate() {
                self.check(&schema[keyword], item).map_err(|error| format!("/{index}{error}"))?;
            }
            return Ok(());
        }
        for (name, member) in value.as_object().into_iter().flatten() {
            let subschema = match (keyword, schema["properties"].get(name)) {
                ("properties", Some(declared)) => declared,
                ("additionalProperties", None) => &schema[keyword],
                _ => continue,
            };
            self.check(subschema, member).map_err(|error| format!("/{name}{error}"))?;
        }
        Ok(())
    }

    /// Evaluates a keyword about the value itself. One for another type of value is satisfied.
    fn satisfies(&self, schema: &Json, keyword: &str, value: &Json) -> bool {
        let argument = &schema[keyword];
        let list = || argument.as_array().expect("a list").iter();
        let bound = || integer(argument).expect("an integer bound");
        let accepts = |subschema: &Json| self.check(subschema, value).is_ok();
        let items = value.as_array().map(|items| items.len() as i128);
        let members = value.as_object().map(|members| members.len() as i128);
        match keyword {
            "type" if argument.is_array() => list().any(|name| has_type(value, name)),
            "type" => has_type(value, argument),
            "const" => value == argument,
            "enum" => list().any(|allowed| value == allowed),
            "pattern" => value.as_str().is_none_or(|text| self.matches(argument, text)),
            "minimum" => compare(value, argument).is_none_or(Ordering::is_ge),
            "maximum" => compare(value, argument).is_none_or(Ordering::is_le),
            "minItems" => items.is_none_or(|count| count >= bound()),
            "maxItems" => items.is_none_or(|count| count <= bound()),
            "minProperties" => members.is_none_or(|count| count >= bound()),
            "maxProperties" => members.is_none_or(|count| count <= bound()),
            "required" => members.is_none() || list().all(|name| value.get(name.as_str().expect("a name")).is_some()),
            "allOf" => list().all(accepts),
            "anyOf" => list().any(accepts),
            "oneOf" => list().filter(|subschema| accepts(subschema)).count() == 1,
            "not" => !accepts(argument),
            "if" => !accepts(argument) || accepts(&schema["then"]),
            "dependentSchemas" => {
                let mut dependents = argument.as_object().expect("schemas by name").iter();
                dependents.all(|(name, subschema)| value.get(name).is_none() || accepts(subschema))
            }
            _ if PASSIVE.contains(&keyword) => true,
            _ => panic!("the validator does not know the keyword `{keyword}`"),
        }
    }

    fn matches(&self, pattern: &Json, text: &str) -> bool {
        let pattern = pattern.as_str().expect("a pattern");
        let mut patterns = self.patterns.borrow_mut();
        // `\s` covers Unicode's white space in JSON Schema, but only ASCII's in `regex_lite`.
        let compile = || Regex::new(pattern).expect("a valid pattern");
        let text = text.replace(char::is_whitespace, " ");
        patterns.entry(pattern.to_owned()).or_insert_with(compile).is_match(&text)
    }
}

fn integer(value: &Json) -> Option<i128> {
    value.as_number()?.as_i128()
}

/// Compares two numbers, exactly if both are integers.
fn compare(value: &Json, bound: &Json) -> Option<Ordering> {
    match (integer(value), integer(bound)) {
        (Some(value), Some(bound)) => Some(value.cmp(&bound)),
        _ => value.as_f64()?.partial_cmp(&bound.as_f64().expect("a numeric bound")),
    }
}

fn has_type(value: &Json, name: &Json) -> bool {
    match name.as_str() {
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        Some("string") => value.is_string(),
        Some("boolean") => value.is_boolean(),
        Some("number") => value.is_number(),
        Some("integer") => integer(value).is_some(),
        _ => panic!("the validator does not know the type {name}"),
    }
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use serde_json::json;

    use super::*;

    #[test]
    fn each_keyword_accepts_one_value_and_rejects_another() {
        let (text, number) = (json!({ "type": "string" }), json!({ "type": "integer" }));
        let has_a = json!({ "required": ["a"] });
        let has_b = json!({ "required": ["b"] });
        for (schema, valid, invalid) in [
            (json!({ "type": "boolean" }), json!(true), json!(1)),
            (json!({ "type": ["array", "object"] }), json!({}), json!("")),
            (number.clone(), json!(-1), json!(0.5)),
            (json!({ "const": 1 }), json!(1), json!("1")),
            (json!({ "enum": ["a", "b"] }), json!("b"), json!("c")),
            (json!({ "pattern": r"^1\s*s$" }), json!("1\u{a0}s"), json!("1ms")),
            (json!({ "minimum": 1 }), json!(1), json!(0)),
            (json!({ "maximum": 1 }), json!(1), json!(2)),
            (json!({ "minItems": 1 }), json!([0]), json!([])),
            (json!({ "maxItems": 1 }), json!([0]), json!([0, 0])),
            (json!({ "minProperties": 1 }), json!({ "a": 0 }), json!({})),
            (json!({ "maxProperties": 0 }), json!({}), json!({ "a": 0 })),
            (has_a.clone(), json!({ "a": 0 }), json!({ "b": 0 })),
            (json!({ "items": text }), json!(["a"]), json!(["a", 1])),
            (json!({ "properties": { "a": false } }), json!({ "b": 0 }), json!({ "a": 0 })),
            (
                json!({ "properties": { "a": true }, "additionalProperties": text }),
                json!({ "a": 0 }),
                json!({ "b": 0 }),
            ),
            (json!({ "allOf": [has_a, has_b] }), json!({ "a": 0, "b": 0 }), json!({ "a": 0 })),
            (json!({ "anyOf": [text, number] }), json!(1), json!([])),
            (json!({ "oneOf": [has_a, has_b] }), json!({ "b": 0 }), json!({ "a": 0, "b": 0 })),
            (json!({ "not": text }), json!(1), json!("a")),
            (json!({ "if": has_a, "then": has_b }), json!({}), json!({ "a": 0 })),
            (json!({ "dependentSchemas": { "a": has_b } }), json!({}), json!({ "a": 0 })),
        ] {
            let validator = Validator::new(schema.clone());
            assert!(validator.is_valid(&valid), "{schema} rejects {valid}");
            assert!(!validator.is_valid(&invalid), "{schema} accepts {invalid}");
        }
    }

    #[test]
    fn an_error_has_the_path_of_the_value() {
        let validator = Validator::new(json!({ "properties": { "a": { "items": { "minimum": 1 } } } }));
        assert_eq!(validator.validate(&json!({ "a": [1, 0] })), Err("/a/1: 0 violates `minimum` = 1".to_owned()));
    }

    #[test]
    fn an_unknown_keyword_is_not_skipped() {
        assert!(catch_unwind(|| Validator::new(json!({ "minLength": 1 })).is_valid(&json!(""))).is_err());
    }
}
