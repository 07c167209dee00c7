//! A map from keys, whose numbers are small and dense. Its cost does not depend on their count.

use shaketable_sim::base::id::Key;

#[derive(Clone, Debug)]
pub(super) struct KeyMap<V> {
    slots: Vec<Option<V>>,
    len: usize,
}

impl<V> Default for KeyMap<V> {
    fn default() -> Self {
        KeyMap { slots: Vec::new(), len: 0 }
    }
}

impl<V> KeyMap<V> {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, key: Key) -> Option<&V> {
        self.slots.get(key.index())?.as_ref()
    }

    pub(super) fn get_or_insert_with(&mut self, key: Key, new: impl FnOnce() -> V) -> &mut V {
        if self.slots.len() <= key.index() {
            self.slots.resize_with(key.index() + 1, || None);
        }
        self.len += usize::from(self.slots[key.index()].is_none());
        self.slots[key.index()].get_or_insert_with(new)
    }

    pub(super) fn remove(&mut self, key: Key) -> Option<V> {
        self.slots.get_mut(key.index())?.take().inspect(|_| self.len -= 1)
    }

    pub(super) fn keys_from(&self, first: Key) -> impl Iterator<Item = Key> {
        (first.index()..self.slots.len()).filter(|index| self.slots[*index].is_some()).map(Key::at)
    }
}
