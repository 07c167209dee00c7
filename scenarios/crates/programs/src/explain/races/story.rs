//! Tells a race: the difference, the rows, and the statements of both requests.
//!
//! A trace keeps only these lines, so `reports/viewer/race.js` builds its tables from their layout.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_core::runtime::races::RaceTrial;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::{and_more, truncate};
use shaketable_text::counted;
use shaketable_verdicts::races::{
    Changes, Control, MASK, Masks, Overlap, Race, Results, Row, State, Status, Variant, is_within,
};

use super::conflicts;
use crate::decoders::live::names_credential;
use crate::machine::payloads;
use crate::machine::races::{Logged, Phase, Trial};
use crate::spec::text::printable;

/// The longest list of columns, and the longest result, of a query without a label.
const MAX_INCIDENTAL: usize = 200;
/// The longest value, and the longest one that differs in a row.
const MAX_VALUE: usize = 40;
const MAX_WRONG_VALUE: usize = 200;
const MAX_TABLES: usize = 2;
const MAX_ROWS: usize = 12;
const MAX_CELLS: usize = 6;
const MAX_STATEMENTS: usize = 30;

pub(super) struct Story<'a> {
    pub(super) trial: &'a RaceTrial,
    pub(super) own: &'a Trial,
    /// The changes from the closest serial state, unless the state is valid.
    pub(super) difference: Option<&'a Changes>,
    pub(super) race: &'a Race,
    pub(super) results: &'a Results,
    pub(super) statuses: String,
    pub(super) masks: &'a Masks,
    /// Masks secrets. A text that is shortened or wrapped first would keep parts of them.
    pub(super) mask: &'a dyn Fn(&mut String),
}

/// Compares the statuses of a trial with those of its serial orders.
pub(super) fn statuses(state: &State, is_symmetric: bool, results: &Results) -> String {
    let one = |status: Status| status.to_string();
    let both = |&State { statuses: [first, second], .. }: &State| {
        if is_symmetric && second < first { [second, first] } else { [first, second] }.map(one).join(" and ")
    };
    let orders = results.iter().filter(|(control, _)| matches!(control, Control::Serial(_, Variant::Same)));
    let mut serial = Vec::from_iter(orders.filter_map(|(_, execution)| execution.as_ref()?.states.last().map(both)));
    serial.dedup();
    format!("the statuses are {}; one after the other, they are {}", both(state), serial.join(", or "))
}

/// Names the serial state that a trial is compared with.
fn reference(state: &State, results: &Results) -> &'static str {
    let has_one_success = |state: &State| state.statuses[0].is_success() != state.statuses[1].is_success();
    let orders = results.iter().filter(|(control, _)| matches!(control, Control::Serial(..)));
    let is_usual = orders.filter_map(|(_, execution)| execution.as_ref()?.states.last()).any(has_one_success);
    if has_one_success(state) && !is_usual { "after the successful request alone" } else { "one after the other" }
}

impl Story<'_> {
    pub(super) fn lines(&self) -> Vec<String> {
        let summary = self.difference.map_or_else(|| self.statuses.clone(), |changes| self.summary(changes));
        let mut lines = vec![format!("{}: {summary}", self.trial.pair), self.schedule()];
        lines.extend(self.difference.map(|_| self.statuses.clone()));
        let failed = self.own.statements.iter().find(|statement| statement.is_error() && !payloads::are_omitted());
        lines.extend(failed.and_then(|it| Some(format!("`{}` failed: {}", it.statement.kind, it.result()?))));
        lines.push(String::new());
        lines.extend(self.difference.into_iter().flat_map(|changes| self.rows(changes)));
        // Statements are printable already, and must not be cut.
        let mut lines = Vec::from_iter(lines.iter().map(|line| printable(line)).chain(self.statements()));
        for (label, names) in [
            ("masked, because they vary", &self.masks.varying),
            ("ignored, because they change while idle", &self.masks.busy),
            ("ignored", &self.masks.ignored),
        ] {
            let names = Vec::from_iter(names.iter().cloned()).join(", ");
            lines.extend((!names.is_empty()).then(|| printable(&format!("{label}: {names}"))));
        }
        lines
    }

    fn shortened(&self, text: &str, length: usize) -> String {
        let mut text = text.to_owned();
        (self.mask)(&mut text);
        truncate(&text, length)
    }

    fn value(&self, column: &str, value: &str, length: usize) -> String {
        match value {
            MASK => "set".to_owned(),
            _ if payloads::are_omitted() => "(omitted)".to_owned(),
            _ if value.starts_with('"') && names_credential(column) => "a secret".to_owned(),
            _ => self.shortened(value, length),
        }
    }

    fn tables(&self, changes: &Changes) -> Vec<String> {
        let written = self.own.statements.iter().flat_map(|one| &one.statement.writes);
        self.race.main_tables(changes, &Vec::from_iter(written.map(String::as_str)))
    }

    /// Introduces the difference in a table with the request that has lost its data, if one has.
    fn loss(&self, table: &str) -> String {
        let Some(index) = self.race.lost_request(table, self.masks, self.results) else { return String::new() };
        let (requests, statuses) = (&self.trial.pair.requests, self.race.state.statuses);
        let subject = match self.race.is_symmetric {
            true if statuses[1 - index].is_success() => return "both succeed, but one change is lost: ".to_owned(),
            true => "one".to_owned(),
            false if requests[0].kind == requests[1].kind => ["the first", "the second"][index].to_owned(),
            false => format!("`{}`", requests[index].kind),
        };
        format!("{subject} succeeds with {}, but its change is lost: ", statuses[index])
    }

    fn summary(&self, changes: &Changes) -> String {
        let (tables, sizes, cells) = (self.tables(changes), changes.sizes(), changes.cells());
        let reference = reference(&self.race.state, self.results);
        // A changed value says more than a missing line of a log.
        for table in tables.iter().filter(|table| !sizes.contains_key(*table)) {
            let Some((column, _)) = cells.keys().find(|(column, _)| is_within(column, table)) else { continue };
            let [own, serial] = [1, -1].map(|sign| {
                let found = cells.iter().find(|((name, _), count)| name == column && count.signum() == sign);
                found.map_or("absent".to_owned(), |((_, value), _)| self.value(column, value, MAX_VALUE))
            });
            return format!("{}{column} is {own}; {reference}, it is {serial}", self.loss(table));
        }
        let resized = Vec::from_iter(tables.iter().filter_map(|table| sizes.get_key_value(table)).take(MAX_TABLES));
        let Some((main, _)) = resized.first() else {
            return format!("the values of {} are in other rows than {reference}", tables.join(", "));
        };
        let describe = |(table, count): &(&String, &i64)| {
            format!(
                "{table} has {} {}",
                counted(count.unsigned_abs(), "row"),
                if **count > 0 { "more" } else { "fewer" }
            )
        };
        format!("{}{} than {reference}", self.loss(main), Vec::from_iter(resized.iter().map(describe)).join(" and "))
    }

    /// Names the request that is sent first, and the other one.
    fn roles(&self) -> [&'static str; 2] {
        if self.trial.hold.as_ref().is_some_and(|hold| hold.is_of_second) {
            ["second", "first"]
        } else {
            ["first", "second"]
        }
    }

    fn schedule(&self) -> String {
        let [held, other] = self.roles();
        match &self.trial.hold {
            None => "both were sent at the same time".to_owned(),
            Some(_) if !self.own.has_held => format!("the {other} was sent right after the {held} one's response"),
            Some(hold) if self.own.overlap == Overlap::Queued => {
                format!("the {other} waited in the application during the {held} one's `{}`", hold.statement.kind)
            }
            Some(hold) => {
                let verb = if self.own.has_overtaken { "ran" } else { "began" };
                format!("the {other} {verb} before the {held} one's `{}`", hold.statement.kind)
            }
        }
    }

    /// Lists the differing rows. Their differing cells come first, and a bar ends them.
    fn rows(&self, changes: &Changes) -> Vec<String> {
        let differing = BTreeSet::from_iter(changes.cells().into_keys().map(|(column, _)| column));
        let describe = |&(Row { table, cells }, count): &(&Row, i64)| {
            let (mut first, rest): (Vec<_>, Vec<_>) =
                cells.iter().partition(|(name, _)| differing.contains(&format!("{table}.{name}")));
            first.compact_sort_by_key(|(_, value)| value == MASK);
            let mut text = format!("  {count:+} {table}:");
            for (index, (name, value)) in first.iter().chain(&rest).take(MAX_CELLS).enumerate() {
                let length = if index < first.len() { MAX_WRONG_VALUE } else { MAX_VALUE };
                let value = if value == MASK { MASK.to_owned() } else { self.value(name, value, length) };
                let separator = match index {
                    0 => "",
                    _ if index == first.len() => " │",
                    _ => ",",
                };
                text += &format!("{separator} {name} = {value}");
            }
            text + if cells.len() > MAX_CELLS { ", …" } else { "" }
        };
        let (tables, mut rows) = (self.tables(changes), Vec::from_iter(changes.rows()));
        rows.compact_sort_by_key(|(row, _)| tables.iter().position(|table| *table == row.table));
        let heading = "rows, compared with the closest serial order:".to_owned();
        let rest = and_more("  … ", rows.len(), MAX_ROWS);
        [heading].into_iter().chain(rows.iter().take(MAX_ROWS).map(describe)).chain(rest).collect()
    }

    /// Returns whether the hold shows the request of each statement. Queued requests may take turns
    /// on one connection.
    fn knows_senders(&self) -> bool {
        self.own.has_held && self.own.overlap != Overlap::Queued
    }

    /// Returns whether each statement is in the right column. Nothing on the wire links it to its
    /// request, so this relies on the hold, and otherwise on its connection.
    fn sides(&self) -> Vec<bool> {
        let mut of_connection: BTreeMap<u64, bool> = BTreeMap::new();
        let side = |statement: &Logged| {
            let is_right = match self.knows_senders().then_some(statement.phase) {
                Some(Phase::Before | Phase::Held) => false,
                Some(Phase::After) if self.own.has_overtaken => false,
                Some(Phase::During) => true,
                _ => of_connection.get(&statement.connection).copied().unwrap_or(of_connection.len() % 2 == 1),
            };
            of_connection.insert(statement.connection, is_right);
            is_right
        };
        self.own.statements.iter().map(side).collect()
    }

    fn statements(&self) -> Vec<String> {
        let all = &self.own.statements;
        let differing =
            self.difference.into_iter().flat_map(Changes::rows).filter_map(|(row, _)| row.table.rsplit('.').next());
        let failed = all.iter().filter(|one| one.is_error()).flat_map(|one| one.statement.tables());
        let wrong = BTreeSet::from_iter(differing.chain(failed.map(String::as_str)).map(str::to_lowercase));
        let log = Vec::from_iter(all.iter().map(|one| &one.statement).zip(self.sides()));
        let labels = Vec::from_iter(all.iter().zip(conflicts::labels(&log, &wrong)).map(|(one, conflict)| {
            let labels = [(one.phase == Phase::Held).then_some("held"), conflict, one.is_error().then_some("failed")];
            Vec::from_iter(labels.into_iter().flatten()).join(", ")
        }));
        let matters = |index: &usize| {
            let (one, _) = log[*index];
            all.len() <= MAX_STATEMENTS
                || !labels[*index].is_empty()
                || ["BEGIN", "COMMIT", "ROLLBACK"].contains(&one.kind.as_str())
                || one.tables().any(|table| wrong.contains(table) || (wrong.is_empty() && one.kind != "SELECT"))
        };
        let mut shown = Vec::from_iter((0..all.len()).filter(matters));
        shown.compact_sort_by_key(|index| (all[*index].phase != Phase::Held, labels[*index].is_empty()));
        shown.truncate(2 * MAX_STATEMENTS);
        shown.compact_sort();

        let (senders, unit) =
            if self.knows_senders() { (self.roles(), "request") } else { (["one", "other"], "connection") };
        let mut lines = vec![format!(
            "statements of each {unit}, in the order in which they were sent ({} of {}):",
            shown.len(),
            all.len()
        )];
        for index in shown {
            lines.extend(self.statement(&all[index], senders[usize::from(log[index].1)], &labels[index]));
        }
        lines
    }

    /// Returns the line of a statement, and that of its result.
    fn statement(&self, logged: &Logged, sender: &str, labels: &str) -> Vec<String> {
        let prefix =
            if labels.is_empty() { format!("  {sender:6} │") } else { format!("  {sender:6} │ [{labels}]") };
        if payloads::are_omitted() {
            return vec![format!("{prefix} {}", printable(&logged.statement.kind))];
        }
        let (text, limit) = (logged.text(self.mask), if labels.is_empty() { MAX_INCIDENTAL } else { usize::MAX });
        // An ORM lists every column, which would bury the statements that matter.
        let statement = match text.split_once(" FROM ") {
            Some((columns, rest))
                if columns.len() > limit && columns.starts_with("SELECT ") && !columns.contains('(') =>
            {
                format!("{prefix} SELECT … FROM {rest}")
            }
            _ => format!("{prefix} {text}"),
        };
        let result = logged.result().filter(|_| logged.is_error() || logged.statement.tables().next().is_some());
        [statement]
            .into_iter()
            .chain(result.map(|text| format!("  {:6} │   → {}", "", self.shortened(&text, limit))))
            .collect()
    }
}
