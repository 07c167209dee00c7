//! The promise, the accepted value and the decision of each decree, for figures.

use shaketable_sim::base::id::Key;
use shaketable_sim::facts::view::{Cell, View};
use shaketable_sim::spec::Spec;

use super::{Decree, Synod, Touched};

impl<S: Spec> Synod<S> {
    pub(super) fn show_decrees(&self, view: &mut View<'_>) {
        let touched = match self.touched {
            Touched::One(key) if !view.is_fresh() => self.decrees.range(key..=key),
            _ => self.decrees.range(..),
        };
        touched.for_each(|(key, decree)| show(*key, decree, view));
    }
}

fn show<O: Clone + Eq + std::fmt::Display>(key: Key, decree: &Decree<O>, view: &mut View<'_>) {
    view.key("promise", key, decree.acceptor.promised().map(|ballot| Cell::new(ballot.round, "").version(ballot)));
    let accepted = decree.acceptor.vote().map(|vote| Cell::new(vote.ballot.round, &vote.value).version(vote.ballot));
    view.key("vote", key, accepted);
    view.key("decision", key, decree.learner.decided().map(|value| Cell::new(0, value).version("").decided(true)));
}
