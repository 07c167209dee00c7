//! The changes of a database, and the columns that a comparison must ignore.

use std::collections::{BTreeMap, BTreeSet};

/// The value of a masked cell.
pub const MASK: &str = "*";

const UNSET: [&str; 2] = ["null", "0"];

/// A shorter value may occur in a request by chance.
const MIN_INPUT: usize = 4;

/// One row of a table.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Row {
    /// The name of the table.
    pub table: String,
    /// Each column, or JSON path within one, with its value as JSON.
    pub cells: Vec<(String, String)>,
}

/// How often each row was added, or removed if the number is negative. An update does both.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Changes(BTreeMap<Row, i64>);

impl FromIterator<(Row, i64)> for Changes {
    fn from_iter<I: IntoIterator<Item = (Row, i64)>>(rows: I) -> Changes {
        let mut counts = BTreeMap::new();
        rows.into_iter().for_each(|(row, count)| *counts.entry(row).or_default() += count);
        counts.retain(|_, count| *count != 0);
        Changes(counts)
    }
}

impl Changes {
    /// Returns the rows with their counts, sorted by table.
    pub fn rows(&self) -> impl Iterator<Item = (&Row, i64)> + Clone {
        self.0.iter().map(|(row, count)| (row, *count))
    }

    /// Returns the changes that lead from the `other` state to this one.
    pub(super) fn since(&self, other: &Changes) -> Changes {
        self.rows()
            .chain(other.rows().map(|(row, count)| (row, -count)))
            .map(|(row, count)| (row.clone(), count))
            .collect()
    }

    /// Returns whether a request that ends early may leave these changes. It may add any row.
    /// Where a `whole` serial order writes too, other changes must leave their rows or their
    /// columns as it does. Its state differs from this one by `rest`.
    pub(super) fn is_beginning(&self, whole: &Changes, rest: &Changes) -> bool {
        let unfinished = &rest.columns() & &whole.columns();
        let open = BTreeSet::from_iter(self.0.keys().filter(|row| rest.0.contains_key(row)).map(|row| &row.table));
        let rows = self.rows().filter(|(row, _)| open.contains(&row.table)).map(|(row, count)| (row.clone(), count));
        Changes::from_iter(rows)
            .cells()
            .into_iter()
            .all(|((column, _), count)| count > 0 || !unfinished.contains(&column))
    }

    /// Returns the change in the number of rows of each table that has one.
    pub fn sizes(&self) -> BTreeMap<String, i64> {
        let mut counts = BTreeMap::new();
        self.rows().for_each(|(row, count)| *counts.entry(row.table.clone()).or_default() += count);
        counts.retain(|_, count| *count != 0);
        counts
    }

    pub(super) fn tables(&self) -> BTreeSet<String> {
        self.0.keys().map(|row| row.table.clone()).collect()
    }

    pub(super) fn columns(&self) -> BTreeSet<String> {
        self.cells().into_keys().map(|(column, _)| column).collect()
    }

    /// Returns the net change of each value in each `TABLE.COLUMN`. The unchanged cells of an
    /// updated row cancel out.
    pub fn cells(&self) -> BTreeMap<(String, &str), i64> {
        let mut counts = BTreeMap::new();
        for (Row { table, cells }, count) in self.rows() {
            for (column, value) in cells {
                *counts.entry((format!("{table}.{column}"), value.as_str())).or_default() += count;
            }
        }
        counts.retain(|_, count| *count != 0);
        counts
    }
}

/// Columns of a schema, each as `TABLE.COLUMN`.
#[derive(Clone, Debug, Default)]
pub struct Keys {
    /// Those that number their rows.
    pub numbers: BTreeSet<String>,
    /// Foreign keys, each with the table that it refers to.
    pub references: BTreeMap<String, String>,
    /// Partitions, each with the table that it belongs to.
    pub parents: BTreeMap<String, String>,
}

impl Keys {
    /// Moves the rows of partitions to their tables, because a generated key may select the
    /// partition. Data that is `ignored` under the name of its partition is left out.
    pub fn merge_partitions(&self, changes: &Changes, ignored: &[String]) -> Changes {
        let is_ignored = |name: &str| ignored.iter().any(|entry| is_within(name, entry));
        let merge = |(row, count): (&Row, i64)| {
            let Row { mut table, mut cells } = row.clone();
            // The bound matters only for distinct tables whose printed names are equal.
            for _ in 0..self.parents.len() {
                let Some(parent) = self.parents.get(&table) else { break };
                if is_ignored(&table) {
                    return None;
                }
                cells.retain(|(column, _)| !is_ignored(&format!("{table}.{column}")));
                table.clone_from(parent);
            }
            Some((Row { table, cells }, count))
        };
        changes.rows().filter_map(merge).collect()
    }

    /// Returns whether a column refers to the rows that `number` numbers. Without a declaration,
    /// `order_id` refers to `order` or `orders`.
    pub(super) fn refers_to(&self, column: &str, number: &str) -> bool {
        let table = number.rsplit_once('.').map_or(number, |(table, _)| table);
        let [name, unqualified] = [column, table].map(|name| name.rsplit('.').next().unwrap_or(name));
        let plural = unqualified.strip_prefix(name.strip_suffix("_id").unwrap_or(name));
        self.references.get(column).map_or(matches!(plural, Some("" | "s" | "es")), |target| target == table)
    }
}

/// What a comparison leaves out.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Masks {
    /// The columns whose new values differ between two executions of one order, such as ids, times
    /// and tokens. It still counts whether such a value is null or zero.
    pub varying: BTreeSet<String>,
    /// Those in which even that differs, such as a duration that may round to zero.
    pub erratic: BTreeSet<String>,
    /// Those that are JSON objects with generated keys.
    pub opaque: BTreeSet<String>,
    /// The tables that change without a request.
    pub busy: BTreeSet<String>,
    /// The tables and columns that the user has named.
    pub ignored: BTreeSet<String>,
}

/// Returns whether `name` is `parent`, or a column or a JSON path within it.
pub fn is_within(name: &str, parent: &str) -> bool {
    name.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl Masks {
    /// Masks the numbers of new rows, and the references to them. No control run varies a number
    /// from a block that the application has reserved, or from a sequence that it cannot advance.
    pub(super) fn add_new_keys(&mut self, changes: &Changes, keys: &Keys) {
        let added = Vec::from_iter(changes.cells().into_iter().filter(|(_, count)| *count > 0).map(|(cell, _)| cell));
        for (number, new) in added.iter().filter(|(column, _)| keys.numbers.contains(column)) {
            let references = added.iter().filter(|(column, value)| value == new && keys.refers_to(column, number));
            self.varying.extend(references.map(|(column, _)| column).chain([number]).cloned());
        }
    }

    /// Finds the objects in which each execution has a key that the other lacks.
    fn learn_keys(&mut self, executions: [&Changes; 2]) {
        let [one, other] = executions.map(|changes| {
            let cells = changes.rows().flat_map(|(row, _)| row.cells.iter().map(|(path, _)| (&row.table, path)));
            let steps = cells.flat_map(|(table, path)| {
                path.match_indices('.')
                    .map(move |(dot, _)| (format!("{table}.{}", &path[..dot]), path[dot + 1..].split('.').next()))
            });
            BTreeSet::from_iter(steps)
        });
        let varies = |object: &&String| other.difference(&one).any(|(own, _)| own == *object);
        self.opaque.extend(one.difference(&other).map(|(object, _)| object).filter(varies).cloned());
        self.varying.retain(|name| !self.opaque.iter().any(|object| is_within(name, object)));
        self.varying.extend(self.opaque.iter().cloned());
    }

    /// Learns from two executions of one order, each with the text of its requests. A value from
    /// that text is an input, even if the suite has chosen it at random.
    pub(super) fn learn(&mut self, executions: [(&Changes, &str); 2]) {
        let has_same_inputs = executions[0].1 == executions[1].1;
        let [one, other] = executions.map(|(changes, inputs)| {
            let is_input = |value: &str| !has_same_inputs && value.len() >= MIN_INPUT && inputs.contains(value);
            let cells = changes.cells().into_iter();
            BTreeSet::from_iter(cells.filter(|((_, value), count)| *count > 0 && !is_input(value.trim_matches('"'))))
        });
        for ((column, value), _) in one.symmetric_difference(&other) {
            self.varying.insert(column.clone());
            self.erratic.extend(UNSET.contains(value).then(|| column.clone()));
        }
        self.learn_keys(executions.map(|(changes, _)| changes));
    }

    pub(super) fn apply(&self, changes: &Changes) -> Changes {
        let is_ignored = |name: &str| self.ignored.iter().chain(&self.opaque).any(|parent| is_within(name, parent));
        let mask = |Row { table, cells }: &Row| {
            let cells = cells.iter().filter_map(|(column, value)| {
                let name = format!("{table}.{column}");
                let is_masked =
                    if UNSET.contains(&value.as_str()) { &self.erratic } else { &self.varying }.contains(&name);
                (!is_ignored(&name)).then(|| (column.clone(), if is_masked { MASK.to_owned() } else { value.clone() }))
            });
            // The elements of an array may be in any order.
            let mut cells = Vec::from_iter(cells);
            cells.sort();
            Row { table: table.clone(), cells }
        };
        let compared = changes.rows().filter(|(row, _)| !self.busy.contains(&row.table) && !is_ignored(&row.table));
        compared.map(|(row, count)| (mask(row), count)).collect()
    }
}
