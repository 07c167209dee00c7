//! The operations inside a transaction, on lists or on registers.
//!
//! Lists have reads and appends, and registers have reads and writes.

use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::{Checkable, Key, ListOp, RegisterOp, Value as Number};
use shaketable_text::Judged;

use crate::calls::History;
use crate::check::judge::linearizability;
use crate::check::model::{Initial, Model};
use crate::models::map;
use crate::value::{Names, Value};

/// An operation inside a transaction: a read or a change of an object.
pub(crate) trait Micro: Checkable {
    /// Name of the operation that changes an object.
    const CHANGES: &'static str;
    /// The state of objects before the first transaction.
    const INITIAL: Initial;

    fn change(key: Key, value: Number) -> Self;

    /// Creates a read with this result. Returns `None` if nothing like that can be read. `found` is
    /// `None` if the result is unknown.
    fn read(key: Key, found: Option<&Value>, values: &mut Names) -> Option<Self>;

    /// Returns whether a read can have this result.
    fn is_readable(found: &Value) -> bool;

    /// Checks strict serializability by a search, if there is one for such objects.
    fn search(model: &'static Model, history: &History, budget: Budget) -> Option<Judged>;
}

impl Micro for ListOp {
    const CHANGES: &'static str = "append";
    const INITIAL: Initial = Initial::EmptyCollection;

    fn change(key: Key, value: Number) -> ListOp {
        ListOp::Append { key, value }
    }

    fn read(key: Key, found: Option<&Value>, values: &mut Names) -> Option<ListOp> {
        let list = match found {
            None => None,
            Some(Value::Nil) => Some(Vec::new()),
            Some(Value::List(items)) => Some(items.iter().map(|item| Number(values.number(item).into())).collect()),
            Some(_) => return None,
        };
        Some(ListOp::Read { key, list })
    }

    fn is_readable(found: &Value) -> bool {
        matches!(found, Value::Nil | Value::List(_))
    }

    fn search(_: &'static Model, _: &History, _: Budget) -> Option<Judged> {
        None
    }
}

impl Micro for RegisterOp {
    const CHANGES: &'static str = "w";
    const INITIAL: Initial = Initial::Chosen;

    fn change(key: Key, value: Number) -> RegisterOp {
        RegisterOp::Write { key, value }
    }

    fn read(key: Key, found: Option<&Value>, values: &mut Names) -> Option<RegisterOp> {
        let value = found.map(|found| values.non_nil(found).map(Number));
        Some(RegisterOp::Read { key, value })
    }

    fn is_readable(found: &Value) -> bool {
        !matches!(found, Value::List(_))
    }

    /// Treats all registers as one map. The transactions are strictly serializable if the map is
    /// linearizable.
    fn search(model: &'static Model, history: &History, budget: Budget) -> Option<Judged> {
        linearizability::<map::Words>(model, history, budget, &|_| {}).ok()
    }
}
