//! Transactions on lists: how old they are, what they lock, and what they read and append.

use std::cmp::Reverse;

use shaketable_sim::base::id::{ClientId, Key, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::{list, lists};

/// The lists of a node or a group.
pub type Lists = Map<Key, Vec<u64>>;

/// How a transaction uses a list.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Access {
    /// It only reads it.
    Read,
    /// It appends to it.
    Append,
}

/// The age of a transaction: the older one is less. It needs no clock, and a client that is turned
/// away again and again gets older than the others, whose operations count up. Of two attempts at
/// one operation the later is older, since the earlier will be given up.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Age(Turn, u32, ClientId, Reverse<u16>);

impl Age {
    /// Returns the age of a transaction, which is named by the attempt that began it.
    pub fn of(id: RequestId) -> Age {
        Age::since(0, id)
    }

    /// Returns the age of a transaction whose client last committed in this turn. A client that
    /// gives up its operations counts up too, but keeps its turn, and so becomes the oldest.
    pub fn since(turn: Turn, RequestId { op, attempt }: RequestId) -> Age {
        Age(turn, op.seq, op.client, Reverse(attempt))
    }
}

/// The logical time of a commit.
pub type Turn = u64;

/// Returns how a step uses its list.
pub fn access(step: &list::Op) -> Access {
    if step.action == list::Action::Read { Access::Read } else { Access::Append }
}

/// Returns how these steps use a list, if they do.
pub fn access_to(list: Key, steps: &[list::Op]) -> Option<Access> {
    steps.iter().filter(|step| step.key == list).map(access).max()
}

/// Returns a list that both use, if one of them appends to it.
pub fn contested(one: &[list::Op], other: &[list::Op]) -> Option<Key> {
    let uses = one.iter().map(|step| (step.key, access(step), access_to(step.key, other)));
    uses.into_iter().find_map(|(key, own, held)| (own.max(held?) == Access::Append).then_some(key))
}

/// Returns the lists that these steps read, each with what the steps before it append.
pub fn read(lists: &Lists, steps: &[list::Op]) -> Vec<Vec<u64>> {
    let mut read = Vec::new();
    for (place, step) in steps.iter().enumerate().filter(|(_, step)| access(step) == Access::Read) {
        let mut list = lists.get(&step.key).cloned().unwrap_or_default();
        list.extend(steps[..place].iter().filter(|earlier| earlier.key == step.key).filter_map(appended));
        read.push(list);
    }
    read
}

/// Appends what these steps append.
pub fn append(lists: &mut Lists, steps: &[list::Op]) {
    for step in steps {
        if let Some(item) = appended(step) {
            lists.get_or_default(step.key).push(item);
        }
    }
}

/// Returns the item that a step appends.
pub fn appended(step: &list::Op) -> Option<u64> {
    match step.action {
        list::Action::Append(item) => Some(item),
        list::Action::Read => None,
    }
}

/// Returns the answer to a transaction, from what its parts have read: `part` returns the part that
/// has a list.
pub fn answer<P: Ord + Copy>(op: &lists::Op, reads: &Map<P, Vec<Vec<u64>>>, part: impl Fn(Key) -> P) -> lists::Ret {
    let mut left: Map<P, std::slice::Iter<'_, Vec<u64>>> =
        reads.iter().map(|(part, reads)| (*part, reads.iter())).collect();
    let read = op.steps.iter().filter(|step| access(step) == Access::Read);
    let list = |step: &list::Op| left.get_mut(&part(step.key)).and_then(Iterator::next).cloned().unwrap_or_default();
    lists::Ret(read.map(list).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(text: &str) -> Vec<list::Op> {
        text.parse::<lists::Op>().expect("a transaction").steps
    }

    #[test]
    fn two_transactions_contest_a_list_that_one_of_them_appends_to() {
        for (one, other, expected) in [
            ("read k1", "read k1", None),
            ("read k1, append k2 1", "read k2", Some("k2")),
            ("read k1, append k2 1", "append k1 1", Some("k1")),
            ("append k1 1", "append k2 1", None),
        ] {
            let contested = contested(&steps(one), &steps(other)).map(|key| key.to_string());
            assert_eq!(contested.as_deref(), expected, "{one} and {other}");
        }
    }

    #[test]
    fn parts_of_a_transaction_read_what_all_of_it_reads() {
        let op: lists::Op = "append k1 1, read k1, read k2, append k2 2, read k2, read k3".parse().expect("one");
        let mut lists = Lists::from_iter([(Key::at(1), vec![9])]);
        let part = |key: Key| key.index() % 2;
        let own = |wanted| op.steps.iter().filter(|step| part(step.key) == wanted).cloned().collect::<Vec<_>>();
        let reads: Map<usize, Vec<Vec<u64>>> =
            [0, 1].map(|part| (part, read(&lists, &own(part)))).into_iter().collect();
        assert_eq!(answer(&op, &reads, part).to_string(), "[1], [9], [9 2], []");
        [0, 1].into_iter().for_each(|part| append(&mut lists, &own(part)));
        assert_eq!(lists, Lists::from_iter([(Key::at(0), vec![1]), (Key::at(1), vec![9, 2])]));
    }
}
