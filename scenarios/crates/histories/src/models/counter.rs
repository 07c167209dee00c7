//! Counters. The sum after an addition may be unknown.

use shaketable_sim::base::id::Key;
use shaketable_sim::spec::counter::{self, Action, Counter};
use shaketable_sim::spec::unrecorded::{Op, Ret, UnrecordedResults};

use crate::calls::{Call, Fate, History};
use crate::check::model::{Initial, Model};
use crate::check::translate::{self, Translate};
use crate::value::{Names, Value};

/// `read`, `add`, `add-and-get`.
pub(super) struct Words;

/// Amounts that can be added. They are so small that no history reaches the largest number, where
/// sums stop growing.
pub(super) const AMOUNT: &str = "an integer from 0 to 4294967295";

/// Returns whether a history looks like that of a counter. Sets and registers return nil too, so a
/// history with such a read needs both an addition and a sum.
pub(super) fn fits<T: Translate>(model: &'static Model, history: &History) -> bool {
    let reads = || history.calls.iter().filter(|call| history.f(call) == "read");
    let is_nil = |call: &Call| matches!(call.fate, Fate::Answered(Value::Nil, _));
    let is_sum = |call: &Call| history.f(call) != "add" && matches!(call.fate, Fate::Answered(Value::Int(_), _));
    let is_evident = || reads().count() < history.calls.len() && history.calls.iter().any(is_sum);
    (!reads().any(is_nil) || is_evident()) && translate::fits::<T>(model, history)
}

impl Translate for Words {
    type Spec = UnrecordedResults<Counter>;
    const INITIAL: Initial = Initial::Zero;
    const VERBATIM: bool = false;

    fn op(verb: &str, key: Key, argument: &Value, _: &mut Names) -> Option<Op<counter::Op>> {
        let amount = || argument.count().filter(|&amount| amount <= u64::from(u32::MAX));
        let (action, heard) = match verb {
            "read" => (Action::Read, true),
            "add" => (Action::Add(amount()?), false),
            "add-and-get" => (Action::Add(amount()?), true),
            _ => return None,
        };
        Some(Op { op: counter::Op { key, action }, heard })
    }

    fn ret(op: &Op<counter::Op>, answer: &Value, _: &mut Names) -> Option<Ret<counter::Ret>> {
        match answer {
            _ if !op.heard => Some(Ret(None)),
            Value::Nil if matches!(op.op.action, Action::Read) => Some(Ret(Some(counter::Ret(0)))),
            sum => sum.count().map(|sum| Ret(Some(counter::Ret(sum)))),
        }
    }

    fn shown(ret: &Ret<counter::Ret>, _: &Names) -> Option<String> {
        ret.0.as_ref().map(ToString::to_string)
    }
}
