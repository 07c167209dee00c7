//! Splits values of the form `[key value]`, as `jepsen.independent` writes them.

use std::mem::take;

use super::calls::{Call, Fate};
use super::event::Mistake;
use super::value::{Names, Value, cut};

/// The key of a call whose events name none, until the whole history is read.
pub(super) const NO_KEY: u32 = u32::MAX;

/// Returns whether the argument of a call can be a key and a value. For a compare-and-set, the
/// value is a pair itself, or two values follow the key; for a transaction, it is a list of lists.
#[inline]
pub(super) fn is_keyed(f: &str, argument: &Value) -> bool {
    if let ("cas", Value::List(items)) = (f, argument)
        && items.len() == 3
    {
        return true;
    }
    argument.pair().is_some_and(|(_, value)| match (f, value) {
        ("cas", value) => value.pair().is_some(),
        ("txn", Value::List(steps)) => steps.iter().all(|step| matches!(step, Value::List(_))),
        ("txn", _) => false,
        _ => true,
    })
}

/// Removes the key from the argument and the result of a call, and returns it.
pub(super) fn split(call: &mut Call) -> Result<Value, Mistake> {
    let part = |value: &mut Value, line: u64| match take(value) {
        Value::List(mut items) if items.len() == 2 => Ok((take(&mut items[0]), take(&mut items[1]))),
        // A compare-and-set of `[key expected new]`.
        Value::List(mut items) if items.len() == 3 => Ok((items.remove(0), Value::List(items))),
        value => {
            let given = format!("value without a key: {}", cut(&value.to_string(), 60));
            Err(Mistake::new(line, given, "values must be `[key value]` pairs"))
        }
    };
    let (key, argument) = part(&mut call.argument, call.asked.line)?;
    // The result of a compare-and-set need not repeat the key.
    if let Fate::Answered(value, spot) = &mut call.fate
        && !matches!(value, Value::Bool(_))
    {
        let (of, answer) = part(value, spot.line)?;
        if of != key {
            let given = format!("response for key {}", cut(&of.to_string(), 60));
            return Err(Mistake::new(spot.line, given, format!("the invocation was for key {key}")));
        }
        *value = answer;
    }
    call.argument = argument;
    Ok(key)
}

/// Moves the key of each call into its argument and its result.
pub(super) fn join(calls: &mut [Call], keys: &Names) {
    for call in calls {
        let key = keys.value(std::mem::replace(&mut call.key, NO_KEY));
        let pair = |value: &mut Value| *value = Value::List(vec![key.clone(), take(value)]);
        pair(&mut call.argument);
        if let Fate::Answered(result, _) = &mut call.fate {
            pair(result);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::calls::Keyed;
    use crate::stores::Loader;

    #[test]
    fn pairs_are_keys_and_values_only_if_all_arguments_are_pairs() {
        for (last, keys, first) in [(":read [3 nil]", 2, "2"), (":cas [3 4 5]", 2, "2"), (":read nil", 1, "[1 2]")] {
            let text = format!("0 :invoke :write [1 2]\n0 :ok :write [1 2]\n0 :invoke {last}\n");
            let loader = Loader { format: None, keyed: Keyed::Auto, renames: &[], strict_cas: false };
            let (_, history) = loader.stream(Box::new(text.as_bytes())).unwrap();
            let Call { argument, fate: Fate::Answered(result, _), .. } = &history.calls[0] else { panic!("{last}") };
            assert_eq!((history.keys.len(), argument.to_string().as_str(), result), (keys, first, argument));
        }
    }
}
