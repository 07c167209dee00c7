//! Re-entrant locks.

use shaketable_sim::base::id::Key;
use shaketable_sim::spec::reentrant::ReentrantLock;
use shaketable_sim::spec::semaphore::{Op, Ret};

use super::semaphore;
use crate::check::translate::Translate;
use crate::value::{Names, Value};

/// `acquire`, `release`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = ReentrantLock;

    // Holders without names would all be one, who may always acquire the lock.
    const PROCESS_BY_DEFAULT: bool = true;

    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<Op> {
        semaphore::Words::op(verb, key, argument, names)
    }

    fn ret(op: &Op, answer: &Value, names: &mut Names) -> Option<Ret> {
        semaphore::Words::ret(op, answer, names)
    }

    fn shown(ret: &Ret, names: &Names) -> Option<String> {
        semaphore::Words::shown(ret, names)
    }
}
