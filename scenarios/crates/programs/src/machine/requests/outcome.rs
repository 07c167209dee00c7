//! Decides what a complete response means. Whatever no rule explains has an unknown outcome.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::request::Values;
use crate::spec::operations::select::Condition;
use crate::spec::operations::text::plain;
use crate::spec::operations::workloads::{FROM, REVISION, Returns};
use crate::spec::operations::{Extract, Reply, Step, Transport};

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Meaning {
    /// The step has succeeded. It has a value if it gives the result.
    Success(Option<Value>),
    /// The step must be repeated.
    Pending,
    Rejected,
    Absent,
    Declined,
    /// The status or `ok` reports an error.
    Error,
    /// The selector of this key has found nothing.
    Mismatch(&'static str),
}

/// Interprets a response, and adds the values that the step saves.
pub(super) fn interpret(step: &Step, reply: &Reply, values: &mut Values) -> Meaning {
    let holds = |condition: &Option<Condition>| condition.as_ref().is_some_and(|condition| condition.holds(reply));
    let has_status = reply.is_success || step.ok.as_ref().is_some_and(|ok| ok.status.is_some());
    // A pattern for errors may also match a success, and must not turn it into a certain failure.
    let is_acknowledged = has_status && holds(&step.ok);
    if holds(&step.rejected) && !is_acknowledged {
        return Meaning::Rejected;
    } else if holds(&step.absent) {
        return Meaning::Absent;
    } else if holds(&step.declined) && !is_acknowledged {
        return Meaning::Declined;
    } else if step.until.is_some() && !holds(&step.until) {
        return Meaning::Pending;
    } else if !(is_acknowledged || (has_status && step.ok.is_none())) {
        return Meaning::Error;
    }
    for (name, selector) in &step.save {
        let Some(found) = selector.find(reply).into_iter().find(|found| !found.is_null()) else {
            return Meaning::Mismatch("save");
        };
        values.insert(name.clone(), found);
    }
    if let Some((revision, lag)) =
        values.get(REVISION).and_then(|text| number(text).as_u64()).zip(values["value"].as_u64())
    {
        values.insert(FROM.to_owned(), revision.saturating_sub(lag).max(1).into());
    }
    let Some(extract) = &step.extract else { return Meaning::Success(None) };
    let found = select(extract, reply).and_then(|found| if step.is_base64 { decode(found) } else { Ok(found) });
    found.map_or_else(Meaning::Mismatch, |value| Meaning::Success(Some(value)))
}

/// Returns whether a response only says that the request will be processed (RFC 9110 §15.3.3), and
/// the step does not say what that is worth.
pub(super) fn is_only_accepted(step: &Step, reply: &Reply) -> bool {
    const ACCEPTED: u16 = 202;
    let is_http = matches!(step.transport, Transport::Http { .. });
    is_http && reply.status == Some(ACCEPTED) && step.ok.is_none() && step.until.is_none()
}

/// Returns whether a value that is no [`result`] is corrupt data, and not an error message that the
/// template does not describe.
pub(super) fn is_corrupt(step: &Step, returns: Returns, found: &Value) -> bool {
    let is_scalar = |value: &Value| value.is_string() || value.is_number();
    // A command or a line of text reports errors in the same way as data.
    let is_acknowledged = step.ok.is_some() || matches!(step.transport, Transport::Http { .. });
    match returns {
        Returns::Number | Returns::Optional => is_acknowledged && is_scalar(found),
        Returns::List if !found.is_object() => {
            let elements = list(found);
            let elements = elements.as_array().map_or(&[][..], Vec::as_slice);
            let is_mostly_valid = 2 * elements.iter().filter(|element| element.is_u64()).count() > elements.len();
            elements.iter().all(is_scalar) && (is_acknowledged || is_mostly_valid)
        }
        _ => false,
    }
}

/// Returns the length of a padded value in `found` that has lost or gained bytes. A server may
/// return the number without its padding, and a selector may take a part of an intact value.
pub(super) fn damaged_length(found: &Value, reply: &Reply, size: usize) -> Option<usize> {
    /// The widest column of a numeric type that is filled with zeros: `DECIMAL(65)` in MySQL.
    const NUMBER_WIDTH: usize = 65;
    fn numerals(text: &str) -> impl Iterator<Item = &str> {
        text.split(|letter: char| !letter.is_ascii_digit()).filter(|digits| digits.len() > NUMBER_WIDTH)
    }
    let is_intact = |digits: &str| {
        digits.len() == size || numerals(&reply.text).any(|whole| whole.len() == size && whole.ends_with(digits))
    };
    match found {
        Value::String(text) => numerals(text).find(|digits| !is_intact(digits)).map(str::len),
        Value::Array(items) => items.iter().find_map(|item| damaged_length(item, reply, size)),
        Value::Object(fields) => fields.values().find_map(|field| damaged_length(field, reply, size)),
        _ => None,
    }
}

/// A response without any text is empty. Any other that lacks the value may be an error page.
fn select(extract: &Extract, reply: &Reply) -> Result<Value, &'static str> {
    let text = reply.text.trim();
    match extract {
        Extract::Whole if text.is_empty() => Ok(Value::Null),
        Extract::Whole => Ok(serde_json::from_str(text).unwrap_or_else(|_| text.into())),
        Extract::Value(selector) => {
            selector.find(reply).into_iter().next().or(text.is_empty().then_some(Value::Null)).ok_or("value")
        }
        Extract::Each(selector) => {
            let found = selector.find(reply);
            let is_meant = !found.is_empty() || text.is_empty() || selector.meets_empty_list(reply);
            is_meant.then(|| found.into()).ok_or("each")
        }
    }
}

fn decode(value: Value) -> Result<Value, &'static str> {
    match value {
        Value::Null => Ok(value),
        Value::Array(items) => items.into_iter().map(decode).collect(),
        Value::Object(row) => row.into_iter().map(|(name, field)| Ok((name, decode(field)?))).collect(),
        // The revision in a row is not encoded.
        _ if number(&value).is_number() => Ok(value),
        _ => Ok(String::from_utf8_lossy(&STANDARD.decode(plain(&value)).or(Err("decode"))?).into()),
    }
}

/// Converts the text of an integer, as stores often return it, and leaves other values unchanged.
fn number(value: &Value) -> Value {
    let text = value.as_str().unwrap_or_default().trim();
    let parsed = text.parse::<u64>().map(Value::from).or_else(|_| text.parse::<i64>().map(Value::from));
    parsed.unwrap_or_else(|_| value.clone())
}

/// Returns the columns of a row. Those of an object are in the order of `names`, if it has them.
fn columns(row: &Value, names: &[&str]) -> Vec<Value> {
    match row {
        Value::Array(items) => items.iter().map(number).collect(),
        Value::Object(fields) if names.iter().any(|name| fields.contains_key(*name)) => {
            names.iter().map(|name| number(&row[name])).collect()
        }
        Value::Object(fields) => fields.values().map(number).collect(),
        other => vec![number(other)],
    }
}

/// Returns a list, or the integers in a text such as `{1,2}`.
fn list(value: &Value) -> Value {
    match value {
        Value::Null => json!([]),
        Value::String(text) => {
            let words = text.split(|letter: char| letter.is_whitespace() || ",[]{}\"".contains(letter));
            words.filter(|word| !word.is_empty()).map(|word| number(&word.into())).collect()
        }
        other => columns(other, &[]).into(),
    }
}

fn transaction(found: &Value, steps: &Value) -> Option<Value> {
    let mut lists = found.as_array().into_iter().flatten();
    let mut steps = steps.clone();
    for step in steps.as_array_mut()?.iter_mut().filter(|step| step[0] == "r") {
        step[2] = list(lists.next()?);
    }
    lists.next().is_none().then_some(steps)
}

fn balances(found: &Value) -> Option<Value> {
    if let Value::Object(fields) = found {
        return Some(fields.iter().map(|(account, balance)| (account.clone(), number(balance))).collect());
    }
    let pair =
        |row| <[Value; 2]>::try_from(columns(row, &[])).ok().map(|[account, balance]| (plain(&account), balance));
    found.as_array().into_iter().flatten().map(pair).collect()
}

/// Converts what the steps have found to the result that a client program would write.
///
/// # Errors
/// If it cannot be the result of such an operation: what would be.
pub(super) fn result(returns: Returns, found: &Value, values: &Values) -> Result<Value, &'static str> {
    let from = || values.get(FROM).cloned().ok_or("a number for `revision`");
    match returns {
        Returns::Nothing | Returns::Deletion => Ok(Value::Null),
        Returns::Boolean => Ok(true.into()),
        Returns::Id => Some(found.clone()).filter(|id| !id.is_null()).ok_or("an ID"),
        Returns::Optional if found.is_null() => Ok(Value::Null),
        Returns::Number | Returns::Optional => Some(number(found)).filter(Value::is_u64).ok_or("an integer"),
        Returns::List => {
            let is_valid = |list: &Value| list.as_array().into_iter().flatten().all(Value::is_u64);
            Some(list(found)).filter(is_valid).ok_or("a list of integers")
        }
        Returns::Balances => balances(found).ok_or("pairs of an account and its balance"),
        Returns::Transaction => transaction(found, &values["value"]).ok_or("one list for each read"),
        Returns::Events => {
            let events: Vec<_> =
                found.as_array().into_iter().flatten().map(|row| columns(row, &[REVISION, "key", "value"])).collect();
            Ok(json!({ "from": from()?, "events": events }))
        }
        Returns::From => from(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_take_the_form_of_client_programs() {
        let convert = |returns, found: Value, value: Value| {
            let values = json!({ "value": value, "from": 4 });
            result(returns, &found, values.as_object().unwrap()).ok()
        };
        let steps = json!([["r", "k1", null], ["append", "k1", 3], ["r", "k2", null]]);
        let done = json!([["r", "k1", [1, 2]], ["append", "k1", 3], ["r", "k2", []]]);
        assert_eq!(convert(Returns::Transaction, json!(["{1,2}", ""]), steps.clone()), Some(done));
        assert_eq!(convert(Returns::Transaction, json!(["{1,2}"]), steps), None);
        let events = json!({ "from": 4, "events": [[5, "k1", null]] });
        for (returns, found, expected) in [
            (Returns::Optional, json!("7"), Some(json!(7))),
            (Returns::Optional, json!("ERR"), None),
            (Returns::Number, json!(null), None),
            (Returns::List, json!("1\n2"), Some(json!([1, 2]))),
            (Returns::List, json!("error 503"), None),
            (Returns::Balances, json!([["k1", "-5"], { "id": "k2", "sum": 5 }]), Some(json!({ "k1": -5, "k2": 5 }))),
            (Returns::Balances, json!(["k1"]), None),
            (Returns::Events, json!([["5", "k1", null]]), Some(events)),
        ] {
            assert_eq!(convert(returns, found.clone(), Value::Null), expected, "{found}");
        }
    }
}
