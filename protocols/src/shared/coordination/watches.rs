//! A server's table of watches. Each fires once, and its owner sets it again.

use shaketable_sim::base::sorted::Map;

/// Watches `W`, each of which names its owner and what it is about, with the number `N` (revision,
/// zxid) up to which the owner knows that.
#[derive(Clone, Debug)]
pub struct Watches<W, N> {
    set: Map<W, N>,
}

impl<W: Ord + Copy, N: Copy> Watches<W, N> {
    /// Returns an empty table.
    pub fn new() -> Self {
        Watches { set: Map::new() }
    }

    /// Sets a watch. One that is set already stays as it is.
    pub fn set(&mut self, watch: W, known: N) {
        self.set.get_or_insert_with(watch, || known);
    }

    /// Removes the watches for which `event` has something to tell, and returns them with it.
    pub fn fire<E>(&mut self, mut event: impl FnMut(W, N) -> Option<E>) -> Vec<(W, E)> {
        let mut fired = Vec::new();
        self.set.retain(|watch, known| event(*watch, *known).map(|event| fired.push((*watch, event))).is_none());
        fired
    }

    /// Replaces the number of every watch.
    pub fn resume(&mut self, from: impl Fn(N) -> N) {
        self.set.values_mut().for_each(|known| *known = from(*known));
    }
}
