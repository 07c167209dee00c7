//! The content of an entry, which every transaction on the entry carries in full.
//!
//! All lists of the `lists` workload are one entry that grows for ever. In a long run, its versions
//! therefore share the lists that they have in common, and their hash is updated incrementally.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{Any, Op, Ret, State};
use shaketable_sim::spec::lists::{self, Lists};

/// The number of consecutive keys in a page. A write copies one page and the page table.
const PAGE: usize = 32;

/// The state of an entry. Equality does not depend on the representation.
#[derive(Clone)]
pub(super) enum Content {
    Plain(State),
    Shared(Rc<SharedLists>),
}

/// A copy-on-write map of lists, none of which is empty.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct SharedLists {
    /// The sum of the hashes of all keys with their lists.
    hash: u64,
    pages: Vec<Rc<Map<Key, Rc<[u64]>>>>,
}

impl Content {
    pub(super) const FRESH: Content = Content::Plain(State::Fresh);

    pub(super) fn exists(&self) -> bool {
        !matches!(self, Content::Plain(State::Fresh))
    }

    /// Switches to the shared representation if the entry holds lists.
    pub(super) fn share(&mut self) {
        if let Content::Plain(State::Lists(lists)) = self {
            let mut shared = SharedLists::default();
            lists.iter().for_each(|(key, items)| shared.set(*key, items));
            *self = Content::Shared(Rc::new(shared));
        }
    }

    /// Applies an operation as the specification does, and returns its result.
    pub(super) fn apply(&mut self, op: &Op) -> Ret {
        match (&mut *self, op) {
            (Content::Plain(state), _) => Any::apply(state, op),
            (Content::Shared(shared), Op::Lists(op)) => Ret::Lists(SharedLists::apply(shared, op)),
            (Content::Shared(shared), _) => {
                *self = Content::Plain(shared.to_state());
                self.apply(op)
            }
        }
    }
}

impl SharedLists {
    fn get(&self, key: Key) -> Option<&[u64]> {
        self.pages.get(key.index() / PAGE)?.get(&key).map(|items| &**items)
    }

    fn set(&mut self, key: Key, items: &[u64]) {
        let page = key.index() / PAGE;
        if page >= self.pages.len() {
            self.pages.resize_with(page + 1, Rc::default);
        }
        if let Some(old) = Rc::make_mut(&mut self.pages[page]).insert(key, items.into()) {
            self.hash = self.hash.wrapping_sub(digest_of(&(key, &*old)));
        }
        self.hash = self.hash.wrapping_add(digest_of(&(key, items)));
    }

    /// Applies a transaction to copies of the lists that it uses, and stores those that changed.
    #[inline(never)]
    fn apply(shared: &mut Rc<SharedLists>, op: &lists::Op) -> lists::Ret {
        let mut used = Box::new(BTreeMap::new());
        for step in &op.steps {
            if let Some(items) = shared.get(step.key) {
                used.entry(step.key).or_insert_with(|| items.to_vec());
            }
        }
        let ret = Lists::apply(&mut used, op);
        for (key, items) in used.iter() {
            if shared.get(*key) != Some(items) {
                Rc::make_mut(shared).set(*key, items);
            }
        }
        ret
    }

    #[cold]
    fn to_state(&self) -> State {
        let mut lists = Box::new(BTreeMap::new());
        for (key, items) in self.pages.iter().flat_map(|page| page.iter()) {
            lists.insert(*key, items.to_vec());
        }
        State::Lists(lists)
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Content) -> bool {
        match (self, other) {
            (Content::Plain(one), Content::Plain(other)) => one == other,
            (Content::Shared(one), Content::Shared(other)) => one == other,
            (Content::Plain(plain), Content::Shared(shared)) | (Content::Shared(shared), Content::Plain(plain)) => {
                *plain == shared.to_state()
            }
        }
    }
}

impl Eq for Content {}

/// For the digest of a run only: equal contents in different representations have different hashes.
impl Hash for Content {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        match self {
            Content::Plain(state) => state.hash(hasher),
            Content::Shared(shared) => shared.hash.hash(hasher),
        }
    }
}

impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Content::Plain(state) => state.fmt(f),
            Content::Shared(shared) => shared.to_state().fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Seed;
    use shaketable_sim::spec::list;

    use super::*;

    #[test]
    fn shared_lists_behave_like_plain_lists() {
        let (mut plain, mut shared, mut rng) = (Content::FRESH, Content::FRESH, Seed(1).stream("lists"));
        for item in 0..300 {
            let step = |_| {
                let action = if rng.below(2) == 0 { list::Action::Read } else { list::Action::Append(item) };
                list::Op { key: Key::at(rng.below(100) as usize), action }
            };
            let op = Op::Lists(lists::Op { steps: (0..3).map(step).collect() });
            let (plain_before, shared_before) = (plain.clone(), shared.clone());
            assert_eq!(shared.apply(&op), plain.apply(&op));
            assert_eq!((&shared, &shared_before), (&plain, &plain_before));
            assert_eq!(shared == plain_before, Any::is_read(&op));
            assert_eq!(digest_of(&shared) == digest_of(&shared_before), Any::is_read(&op));
            shared.share();
        }
        assert!(matches!(shared, Content::Shared(_)));
        plain.share();
        assert_eq!((digest_of(&shared), &shared), (digest_of(&plain), &plain));
    }
}
