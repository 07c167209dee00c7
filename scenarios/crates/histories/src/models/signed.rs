//! Counters that go up and down. The sum after an addition may be unknown.

use shaketable_sim::base::id::Key;
use shaketable_sim::spec::signed::{self, Action, SignedCounter};
use shaketable_sim::spec::unrecorded::{Op, Ret, UnrecordedResults};

use crate::check::model::Initial;
use crate::check::translate::Translate;
use crate::value::{Names, Value};

/// `read`, `add`, `add-and-get`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = UnrecordedResults<SignedCounter>;
    const INITIAL: Initial = Initial::Zero;
    const VERBATIM: bool = false;

    fn op(verb: &str, key: Key, argument: &Value, _: &mut Names) -> Option<Op<signed::Op>> {
        let amount = || if let Value::Int(amount) = argument { i32::try_from(*amount).ok() } else { None };
        let (action, heard) = match verb {
            "read" => (Action::Read, true),
            "add" => (Action::Add(amount()?), false),
            "add-and-get" => (Action::Add(amount()?), true),
            _ => return None,
        };
        Some(Op { op: signed::Op { key, action }, heard })
    }

    fn ret(op: &Op<signed::Op>, answer: &Value, _: &mut Names) -> Option<Ret<signed::Ret>> {
        match answer {
            _ if !op.heard => Some(Ret(None)),
            Value::Nil if matches!(op.op.action, Action::Read) => Some(Ret(Some(signed::Ret(0)))),
            Value::Int(sum) => Some(Ret(Some(signed::Ret(*sum)))),
            _ => None,
        }
    }

    fn shown(ret: &Ret<signed::Ret>, _: &Names) -> Option<String> {
        ret.0.as_ref().map(ToString::to_string)
    }
}
