//! Storage for the payloads of events, so that the events themselves are small and untyped.

/// The index of a value in a [`Slab`]. It is reused after the value has been removed.
pub(crate) type Handle = u32;

#[derive(Clone)]
pub(crate) struct Slab<T> {
    values: Vec<Option<T>>,
    free: Vec<Handle>,
}

impl<T: Clone> Slab<T> {
    pub(crate) fn new() -> Slab<T> {
        Slab { values: Vec::new(), free: Vec::new() }
    }

    /// Calls `value` once there is room, so that a large value is moved only once.
    #[inline(always)]
    pub(crate) fn insert_with(&mut self, value: impl FnOnce() -> T) -> Handle {
        let handle = self.free.pop().unwrap_or_else(|| self.grow());
        std::mem::forget(self.values[handle as usize].replace(value())); // `None` needs no destructor call.
        handle
    }

    #[cold]
    fn grow(&mut self) -> Handle {
        self.values.push(None);
        (self.values.len() - 1) as Handle
    }

    #[inline(always)]
    pub(crate) fn get(&self, handle: Handle) -> &T {
        self.values[handle as usize].as_ref().expect("a value is taken once")
    }

    #[inline(always)]
    pub(crate) fn take(&mut self, handle: Handle) -> T {
        self.free.push(handle);
        self.values[handle as usize].take().expect("a value is taken once")
    }

    #[inline(never)]
    pub(crate) fn discard(&mut self, handle: Handle) {
        self.take(handle);
    }

    #[cold]
    pub(crate) fn duplicate(&mut self, handle: Handle) -> Handle {
        let copy = self.get(handle).clone();
        self.insert_with(|| copy)
    }
}
