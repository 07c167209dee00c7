//! Registers, with or without compare-and-set, and entries of maps: cells with numbered values.

use shaketable_sim::base::id::Key;
use shaketable_sim::spec::cell::{Action, Cell, Op, Ret};

use crate::check::model::Initial;
use crate::check::translate::Translate;
use crate::value::{Names, Value};

/// `read`, `write`, `cas`; `get`, `put`, `delete`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = Cell;
    const INITIAL: Initial = Initial::Chosen;

    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<Op> {
        let action = match verb {
            "read" | "get" => Action::Read,
            "write" | "put" => Action::Write(names.non_nil(argument)),
            "delete" if names.has_absent => Action::Write(names.non_nil(&Value::Nil)),
            "delete" => Action::Write(None),
            "cas" => {
                let (expect, new) = argument.pair()?;
                Action::Cas { expect: names.non_nil(expect), new: names.non_nil(new) }
            }
            _ => return None,
        };
        Some(Op { key, action })
    }

    fn ret(op: &Op, answer: &Value, names: &mut Names) -> Option<Ret> {
        Some(match op.action {
            Action::Read => Ret::Value(names.non_nil(answer)),
            Action::Write(_) => Ret::Done,
            Action::Cas { expect, new } => match answer {
                Value::Bool(swapped) => Ret::Swapped(*swapped),
                other => {
                    let (old, put) = other.pair()?;
                    if (names.non_nil(old), names.non_nil(put)) != (expect, new) {
                        return None;
                    }
                    Ret::Swapped(true)
                }
            },
        })
    }

    fn shown(ret: &Ret, names: &Names) -> Option<String> {
        match ret {
            Ret::Value(value) => Some(names.shown(*value)),
            Ret::Done => None,
            Ret::Swapped(swapped) => Some(if *swapped { "swapped" } else { "differs" }.to_owned()),
        }
    }
}
