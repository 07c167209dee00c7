//! Tells a race: the difference, the rows, and the statements of both requests side by side.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_reports::counted;
use shaketable_reports::traffic::live::names_credential;
use shaketable_verdicts::races::{Changes, Control, MASK, Masks, Results, Row, State, Status, Variant};

use crate::programs::machine::payloads;
use crate::programs::machine::races::{Logged, Phase, Trial};
use crate::programs::spec::text::printable;
use crate::runtime::races::RaceTrial;

const COLUMN: usize = 46;
const MAX_VALUE: usize = 40;
const MAX_TABLES: usize = 2;
const MAX_ROWS: usize = 12;
const MAX_CELLS: usize = 6;
const MAX_STATEMENTS: usize = 30;

pub(super) struct Story<'a> {
    pub(super) trial: &'a RaceTrial,
    pub(super) own: &'a Trial,
    /// The changes from the closest serial state, unless the state is valid.
    pub(super) difference: Option<&'a Changes>,
    pub(super) reference: &'static str,
    pub(super) statuses: String,
    pub(super) masks: &'a Masks,
    /// Masks secrets. A text that is shortened or wrapped first would keep parts of them.
    pub(super) mask: &'a dyn Fn(&mut String),
}

/// Compares the statuses of a trial with those of its serial orders.
pub(super) fn statuses(state: &State, is_symmetric: bool, results: &Results) -> String {
    let one = |status| if let Status::Code(code) = status { code.to_string() } else { "none".to_owned() };
    let both = |&State { statuses: [first, second], .. }: &State| {
        if is_symmetric && second < first { [second, first] } else { [first, second] }.map(one).join(" and ")
    };
    let orders = results.iter().filter(|(control, _)| matches!(control, Control::Serial(_, Variant::Same)));
    let mut serial = Vec::from_iter(orders.filter_map(|(_, execution)| execution.as_ref()?.states.last().map(both)));
    serial.dedup();
    format!("the statuses are {}; one after the other, they are {}", both(state), serial.join(", or "))
}

/// Names the serial state that a trial is compared with.
pub(super) fn reference(state: &State, results: &Results) -> &'static str {
    let has_one_success = |state: &State| state.statuses[0].is_success() != state.statuses[1].is_success();
    let orders = results.iter().filter(|(control, _)| matches!(control, Control::Serial(..)));
    let is_usual = orders.filter_map(|(_, execution)| execution.as_ref()?.states.last()).any(has_one_success);
    if has_one_success(state) && !is_usual { "without the failed request" } else { "one after the other" }
}

impl Story<'_> {
    pub(super) fn lines(&self) -> Vec<String> {
        let summary = self.difference.map_or_else(|| self.statuses.clone(), |changes| self.summary(changes));
        let mut lines = vec![format!("{}: {summary}", self.trial.pair), self.schedule()];
        lines.extend(self.difference.map(|_| self.statuses.clone()));
        let failed = self.own.statements.iter().find(|statement| statement.is_error && !payloads::are_omitted());
        lines.extend(failed.map(|failed| format!("`{}` failed: {}", failed.kind, failed.response)));
        lines.push(String::new());
        lines.extend(self.difference.into_iter().flat_map(|changes| self.rows(changes)));
        lines.extend(self.statements());
        for (label, names) in [
            ("masked, because they vary", &self.masks.varying),
            ("ignored, because they change while idle", &self.masks.busy),
            ("ignored", &self.masks.ignored),
        ] {
            lines.extend(
                (!names.is_empty()).then(|| format!("{label}: {}", Vec::from_iter(names.iter().cloned()).join(", "))),
            );
        }
        lines.iter().map(|line| printable(line)).collect()
    }

    fn shortened(&self, text: &str, length: usize) -> String {
        let mut text = text.to_owned();
        (self.mask)(&mut text);
        if text.chars().count() <= length { text } else { text.chars().take(length - 1).chain(['…']).collect() }
    }

    fn value(&self, column: &str, value: &str) -> String {
        match value {
            MASK => "set".to_owned(),
            _ if payloads::are_omitted() => "(omitted)".to_owned(),
            _ if value.starts_with('"') && names_credential(column) => "a secret".to_owned(),
            _ => self.shortened(value, MAX_VALUE),
        }
    }

    fn summary(&self, changes: &Changes) -> String {
        let mut counts: BTreeMap<&str, i64> = BTreeMap::new();
        changes.rows().for_each(|(row, count)| *counts.entry(&row.table).or_default() += count);
        let (cells, reference) = (changes.cells(), self.reference);
        // A changed value says more than a missing line of a log.
        let is_updated =
            |column: &str| counts.iter().any(|(table, count)| *count == 0 && column.starts_with(&format!("{table}.")));
        if let Some((column, _)) = cells.keys().find(|(column, _)| is_updated(column)) {
            let [own, serial] = [1, -1].map(|sign| {
                let found = cells.iter().find(|((name, _), count)| name == column && count.signum() == sign);
                found.map_or("absent".to_owned(), |((_, value), _)| self.value(column, value))
            });
            return format!("{column} is {own}; {reference}, it is {serial}");
        }
        let describe = |(table, count): (&&str, &i64)| {
            format!(
                "{table} has {} {}",
                counted(count.unsigned_abs(), "row"),
                if *count > 0 { "more" } else { "fewer" }
            )
        };
        match Vec::from_iter(counts.iter().filter(|(_, count)| **count != 0).take(MAX_TABLES).map(describe)) {
            sizes if sizes.is_empty() => {
                format!(
                    "the values of {} are in other rows than {reference}",
                    Vec::from_iter(counts.into_keys()).join(", ")
                )
            }
            sizes => format!("{} than {reference}", sizes.join(" and ")),
        }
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
            Some(hold) => {
                let verb = if self.own.has_overtaken { "ran" } else { "began" };
                format!("the {other} {verb} before the {held} one's `{}`", hold.statement.kind)
            }
        }
    }

    /// Lists the differing rows, each with its differing cells first.
    fn rows(&self, changes: &Changes) -> Vec<String> {
        let differing = BTreeSet::from_iter(changes.cells().into_keys().map(|(column, _)| column));
        let describe = |(Row { table, cells }, count): (&Row, i64)| {
            let (first, rest): (Vec<_>, Vec<_>) =
                cells.iter().partition(|(name, _)| differing.contains(&format!("{table}.{name}")));
            let show = |(name, value): &(String, String)| {
                format!("{name} = {}", if value == MASK { MASK.to_owned() } else { self.value(name, value) })
            };
            let shown = first
                .into_iter()
                .chain(rest)
                .take(MAX_CELLS)
                .map(show)
                .chain((cells.len() > MAX_CELLS).then(|| "…".to_owned()));
            format!("  {count:+} {table}: {}", Vec::from_iter(shown).join(", "))
        };
        let omitted = changes.rows().count().saturating_sub(MAX_ROWS);
        let heading = "rows, compared with the closest serial order:".to_owned();
        let rest = (omitted > 0).then(|| format!("  … and {omitted} more"));
        [heading].into_iter().chain(changes.rows().take(MAX_ROWS).map(describe)).chain(rest).collect()
    }

    /// Returns whether each statement is in the right column. Nothing on the wire links it to its
    /// request, so this relies on the hold, and otherwise on its connection.
    fn sides(&self) -> Vec<bool> {
        let mut of_connection: BTreeMap<u64, bool> = BTreeMap::new();
        let side = |statement: &Logged| {
            let is_right = match statement.phase {
                Phase::Before | Phase::Held if self.own.has_held => false,
                Phase::After if self.own.has_overtaken => false,
                Phase::During => true,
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
        let is_decisive = |one: &Logged| one.is_error || one.phase == Phase::Held;
        let decisive = all.iter().filter(|one| is_decisive(one)).flat_map(|one| one.tables.iter().map(String::as_str));
        let tables = BTreeSet::from_iter(differing.chain(decisive).map(str::to_lowercase));
        let matters = |one: &Logged| {
            all.len() <= MAX_STATEMENTS
                || is_decisive(one)
                || ["BEGIN", "COMMIT", "ROLLBACK"].contains(&one.kind.as_str())
                || one.tables.iter().any(|table| tables.contains(table) || (tables.is_empty() && one.kind != "SELECT"))
        };
        let shown =
            Vec::from_iter(all.iter().zip(self.sides()).filter(|(one, _)| matters(one)).take(2 * MAX_STATEMENTS));
        let row = |left: &str, right: &str| format!("  {left:COLUMN$} | {right}").trim_end().to_owned();
        let [left, right] = match self.own.has_held {
            true => self.roles().map(|role| format!("the {role} request")),
            false => ["one connection", "another connection"].map(str::to_owned),
        };
        let heading = format!("statements, in the order in which they were sent ({} of {}):", shown.len(), all.len());
        let mut lines = vec![heading, row(&left, &right)];
        for (statement, is_right) in shown {
            for text in self.statement(statement) {
                lines.push(if is_right { row("", &text) } else { row(&text, "") });
            }
        }
        lines
    }

    fn statement(&self, Logged { kind, tables, text, response, phase, is_error, .. }: &Logged) -> Vec<String> {
        let has_secret = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(names_credential);
        let shows_response = !payloads::are_omitted() && (*is_error || !has_secret);
        let text = if payloads::are_omitted() { kind } else { text };
        let text = Vec::from_iter(text.replace('"', "").split_whitespace()).join(" ");
        // The list of columns would take all the room.
        let is_long_query = kind == "SELECT" && text.len() > 2 * COLUMN && !tables.is_empty();
        let text = if is_long_query { format!("SELECT … FROM {}", tables.join(", ")) } else { text };
        let text =
            self.shortened(&format!("{}{text}", if *phase == Phase::Held { "(held) " } else { "" }), 2 * COLUMN - 2);
        let (first, rest) = text.split_at(text.char_indices().nth(COLUMN).map_or(text.len(), |(index, _)| index));
        let rest = (!rest.is_empty()).then(|| format!("  {rest}"));
        let response = (*is_error || !tables.is_empty()).then(|| self.shortened(&format!("  → {response}"), COLUMN));
        [first.to_owned()].into_iter().chain(rest).chain(response.filter(|_| shows_response)).collect()
    }
}
