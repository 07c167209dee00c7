//! Finds an account that can read all tables.
//!
//! The application's own comes first. It usually suffices, and a failed login of another would put
//! an error into the server's log.

use std::collections::VecDeque;
use std::mem::take;

use super::dump::Dump;

#[derive(Default)]
pub(super) struct Accounts {
    /// The account of the next command, unless that is the application's.
    pub(super) owner: Option<String>,
    untried: VecDeque<String>,
    /// The account that has read the most tables so far, with its result.
    best: Option<(Option<String>, Result<Dump, String>)>,
}

fn hidden_tables(result: &Result<Dump, String>) -> usize {
    result.as_ref().map_or(usize::MAX, |dump| dump.unreadable.len())
}

impl Accounts {
    /// Takes the first dump of the present account. Returns the dump to use, or `None` if the next
    /// account must try. Without a dump that names the owners, the `guesses` take their place.
    pub(super) fn choose(
        &mut self,
        mut result: Result<Dump, String>,
        guesses: Vec<String>,
    ) -> Option<Result<Dump, String>> {
        if self.best.is_none() {
            self.untried = result.as_mut().map_or(guesses, |dump| take(&mut dump.owners)).into();
        }
        let hidden = hidden_tables(&result);
        let earlier = self.best.take().filter(|(_, best)| hidden_tables(best) <= hidden);
        let (account, best) = earlier.unwrap_or((self.owner.take(), result));
        if let Some(next) = self.untried.pop_front().filter(|_| hidden > 0) {
            (self.owner, self.best) = (Some(next), Some((account, best)));
            return None;
        }
        self.owner = account;
        Some(best)
    }
}

#[test]
fn the_account_that_reads_the_most_tables_is_chosen() {
    // Each attempt has its number of hidden tables, or fails.
    let chosen = |attempts: &[Option<u8>]| {
        let mut accounts = Accounts::default();
        for (index, hidden) in attempts.iter().enumerate() {
            let mut dump = Dump::default();
            dump.owners.extend(["root", "owner"].map(str::to_owned));
            dump.unreadable.extend((0..hidden.unwrap_or(0)).map(|table| table.to_string()));
            let result = accounts.choose(hidden.map(|_| dump).ok_or_else(String::new), vec!["postgres".to_owned()]);
            assert_eq!(result.is_some(), index + 1 == attempts.len());
        }
        accounts.owner.unwrap_or_else(|| "app".to_owned())
    };
    assert_eq!([chosen(&[Some(0)]), chosen(&[Some(1), None, Some(2)]), chosen(&[None, None])], ["app"; 3]);
    assert_eq!([chosen(&[Some(1), Some(0)]), chosen(&[Some(2), None, Some(1)])], ["root", "owner"]);
    assert_eq!(chosen(&[None, Some(0)]), "postgres");
}
