//! Directories of files. Names and contents can be any values.

use shaketable_sim::base::id::Key;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::spec::files::{Action, Files, Op, Ret};

use crate::check::model::Initial;
use crate::check::translate::Translate;
use crate::value::{Names, Value};

/// `create`, `upload`, `read`, `update`, `delete`, `list`, `download`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = Files;
    const INITIAL: Initial = Initial::EmptyCollection;

    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<Op> {
        let arguments = match argument {
            Value::List(arguments) => arguments.as_slice(),
            Value::Nil => &[],
            one => std::slice::from_ref(one),
        };
        let mut named = |value: &Value| u64::from(names.number(value));
        let action = match (verb, arguments) {
            ("create", [name]) => Action::Create(named(name)),
            ("upload", [name, contents @ ..]) => Action::Upload(named(name), contents.iter().map(named).collect()),
            ("read", [name, piece]) => Action::Read(named(name), piece.count()?),
            ("update", [name, piece, content]) => Action::Update(named(name), piece.count()?, named(content)),
            ("delete", [name]) => Action::Delete(named(name)),
            ("list", _) => Action::List,
            ("download", [name]) => Action::Download(named(name)),
            _ => return None,
        };
        Some(Op { key, action: Box::new(action) })
    }

    fn ret(op: &Op, answer: &Value, names: &mut Names) -> Option<Ret> {
        let mut all =
            |values: &Vec<Value>| -> Vec<u64> { values.iter().map(|value| names.number(value).into()).collect() };
        Some(match (&*op.action, answer) {
            (Action::Upload(..), _) => Ret::Done,
            (Action::Read(..), content) => Ret::Piece(names.non_nil(content)),
            (Action::List, Value::Nil) => Ret::Names(Box::default()),
            (Action::List, Value::List(files) | Value::Set(files)) => {
                let mut files = all(files);
                files.compact_sort();
                Ret::Names(Box::new(files))
            }
            (Action::Download(_), Value::Nil) => Ret::Contents(None),
            (Action::Download(_), Value::List(contents)) => Ret::Contents(Some(Box::new(all(contents)))),
            (Action::List | Action::Download(_), _) => return None,
            (_, Value::Bool(false)) => Ret::Unchanged,
            _ => Ret::Done,
        })
    }

    fn shown(ret: &Ret, names: &Names) -> Option<String> {
        let all = |values: &[u64]| {
            Value::List(values.iter().map(|&value| names.value(value as u32).clone()).collect()).to_string()
        };
        Some(match ret {
            Ret::Done => return None,
            Ret::Unchanged => "false".to_owned(),
            Ret::Piece(content) => names.shown(*content),
            Ret::Contents(None) => Value::Nil.to_string(),
            Ret::Contents(Some(values)) | Ret::Names(values) => all(values),
        })
    }
}
