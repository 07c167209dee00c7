//! Selects the facts for the headline of a wrong state.

use super::{Changes, Control, Masks, Race, Results, State, Status, Variant};

impl Race {
    /// Returns the tables of a difference, the main one first. A record precedes the rows that
    /// refer to it. Otherwise they have the order of `written`, whose names lack their schema.
    pub fn main_tables(&self, difference: &Changes, written: &[&str]) -> Vec<String> {
        let all = difference.tables();
        let rank = |table: &String| {
            let mut cells = difference.rows().filter(|(row, _)| row.table == *table).flat_map(|(row, _)| &row.cells);
            let is_child = cells.any(|(column, _)| {
                let mut others = all.iter().filter(|other| *other != table);
                others.any(|other| self.keys.refers_to(&format!("{table}.{column}"), &format!("{other}.id")))
            });
            let name = table.rsplit('.').next().unwrap_or(table);
            (is_child, written.iter().position(|own| own.eq_ignore_ascii_case(name)).unwrap_or(usize::MAX))
        };
        let mut tables = Vec::from_iter(all.iter().cloned());
        tables.sort_by_key(rank);
        tables
    }

    /// Returns the index of a request that has succeeded, although a table that it changes looks as
    /// if it had never been sent.
    pub fn lost_request(&self, table: &str, masks: &Masks, results: &Results) -> Option<usize> {
        let rows = |state: &State| -> Changes {
            let all = masks.apply(&state.changes);
            all.rows().filter(|(row, _)| row.table == table).map(|(row, count)| (row.clone(), count)).collect()
        };
        let orders = results.iter().filter(|(control, _)| matches!(control, Control::Serial(_, Variant::Same)));
        let serial = Vec::from_iter(orders.flat_map(|(_, result)| result).flat_map(|execution| &execution.states));
        let alone = |index: usize| {
            let other = if self.is_symmetric { 1 } else { 1 - index };
            serial.iter().copied().find(|state| state.statuses[other] == Status::Unsent).map(rows)
        };
        let (own, successes) = (rows(&self.state), self.state.statuses.map(Status::is_success));
        let is_lost = |index: &usize| {
            let without = if successes[1 - index] { alone(1 - index) } else { Some(Changes::default()) };
            let has_effect = alone(*index).is_some_and(|changes| changes != Changes::default());
            successes[*index] && has_effect && without.as_ref() == Some(&own)
        };
        // A later request may overwrite an earlier one.
        let is_overwritten = |index: &usize| {
            let is_accepted = |state: &State| self.is_symmetric || state.statuses[*index].is_success();
            serial.iter().any(|state| state.is_complete() && is_accepted(state) && rows(state) == own)
        };
        (0..2).find(|index| is_lost(index) && !is_overwritten(index))
    }
}
