//! Queues.

use shaketable_sim::base::id::Key;
use shaketable_sim::spec::queue::{Action, Op, Queue, Ret};

use crate::check::model::Initial;
use crate::check::translate::Translate;
use crate::value::{Names, Value};

/// `enqueue`, `dequeue`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = Queue;
    const INITIAL: Initial = Initial::EmptyCollection;

    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<Op> {
        let action = match verb {
            "enqueue" => Action::Enqueue(names.non_nil(argument)?),
            "dequeue" => Action::Dequeue,
            _ => return None,
        };
        Some(Op { key, action })
    }

    fn ret(op: &Op, answer: &Value, names: &mut Names) -> Option<Ret> {
        Some(match op.action {
            Action::Enqueue(_) => Ret::Done,
            Action::Dequeue => Ret::Value(names.non_nil(answer)),
        })
    }

    fn shown(ret: &Ret, names: &Names) -> Option<String> {
        match ret {
            Ret::Done => None,
            Ret::Value(value) => Some(names.shown(*value)),
        }
    }
}
