//! The checks of `echo` and `unique-ids`.

use std::collections::BTreeMap;

use serde_json::Value;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::unique::{self, Duplicate};

use super::{Checked, Entry, Rules, inconclusive, require, result, violated};
use crate::workload::maelstrom::operations::{Op, Ret, echo_payload};

pub(in crate::workload::maelstrom) const ECHO: Property =
    Property { name: "echo", doc: "each reply has the payload of its request" };

pub(in crate::workload::maelstrom) const UNIQUE_IDS: Property =
    Property { name: "unique-ids", doc: "no identifier is returned twice" };

/// Returns the successful operations, each with the JSON that it returned.
fn values(history: &[Entry]) -> Vec<(&Entry, &str)> {
    let value = |operation| match result(operation)? {
        Ret::Value(json) => Some((operation, json.as_str())),
        _ => None,
    };
    history.iter().filter_map(value).collect()
}

pub(in crate::workload::maelstrom) fn echo(history: &[Entry], rules: &Rules) -> Checked {
    rules.check(ECHO, || {
        let echoes = values(history);
        for &(operation, echo) in &echoes {
            let Op::Echo(number) = operation.op else { continue };
            let payload = echo_payload(number).to_string();
            if echo != payload {
                return violated(ECHO, format!("{} did not send back {payload}", operation.node), &[operation]);
            }
        }
        require(!echoes.is_empty(), "no echo succeeded")
    })
}

pub(in crate::workload::maelstrom) fn unique_ids(history: &[Entry], rules: &Rules) -> Checked {
    rules.check(UNIQUE_IDS, || {
        let ids = values(history);
        let mut numbers = BTreeMap::new();
        let numbered: Vec<u64> = (0..).zip(&ids).map(|(next, &(_, id))| *numbers.entry(id).or_insert(next)).collect();
        let Err(Duplicate { first, second, .. }) = unique::check(&numbered) else {
            return require(ids.len() > 1, "fewer than two identifiers were generated");
        };
        let ((first, id), (second, _)) = (ids[first], ids[second]);
        if id.parse().is_ok_and(|id| is_rounded(&id)) {
            return Err(inconclusive(format!(
                "two identifiers round to {id}; write numbers beyond 64 bits as strings"
            )));
        }
        violated(UNIQUE_IDS, format!("{} and {} got the same identifier", first.id, second.id), &[first, second])
    })
}

/// Returns whether a value has a number so large that parsing may have changed it.
fn is_rounded(value: &Value) -> bool {
    match value {
        Value::Number(number) => {
            number.is_f64() && number.to_string().contains('e') && !number.to_string().contains("e-")
        }
        Value::Array(items) => items.iter().any(is_rounded),
        Value::Object(fields) => fields.values().any(is_rounded),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::check::invariant::Selection;

    use super::super::testing::{history, judge, rules, summary};
    use super::*;

    #[test]
    fn an_echo_must_equal_its_payload() {
        let lines = [r#"1 echo 1 → value "payload 1""#, "2 echo 2 → unknown", r#"3 echo 3 → value "payload 1""#];
        assert_eq!(judge(echo, &lines[..2]), "pass");
        assert_eq!(judge(echo, &lines), "invariant/echo [3]");
        assert_eq!(judge(echo, &lines[1..2]), "inconclusive: nothing was checked: no echo succeeded");
        assert_eq!(summary(echo(&history(&lines), &Rules { invariants: Selection::only(&[]), ..rules() })), "pass");
    }

    #[test]
    fn identifiers_must_differ() {
        let lines =
            ["1 generate → value 1", r#"2 generate → value "1""#, "3 generate → failed", "4 generate → value 1"];
        assert_eq!(judge(unique_ids, &lines[..3]), "pass");
        assert_eq!(judge(unique_ids, &lines), "invariant/unique-ids [1, 4]");
        assert!(judge(unique_ids, &lines[..1]).starts_with("inconclusive: nothing was checked"));
        assert!(judge(unique_ids, &["1 generate → value [1e30]"; 2]).contains("beyond 64 bits"));
    }
}
