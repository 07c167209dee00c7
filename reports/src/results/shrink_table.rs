//! How small the failures become that a search has found.

use serde_json::{Value, json};
use shaketable_sim::base::sort::{CompactSort, percentile};
use shaketable_sim::base::time::Span;

use super::shrink::{Shrunk, shrunk_json};

/// Maximum number of faults in a case that counts as small: a person can keep that many in mind.
pub(crate) const FAULTS: u64 = 5;

/// Maximum number of operations in a case that counts as small.
pub(crate) const OPERATIONS: u64 = 6;

/// Failures that a search found, each made smaller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShrinkTable {
    /// Time limit for shrinking one failure.
    pub budget: Span,
    /// The failures.
    pub rows: Vec<ShrinkRow>,
    /// Scenarios in which no seed failed.
    pub not_found: Vec<String>,
}

/// One failure that was made smaller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShrinkRow {
    /// The protocol: `raft/forgets-vote`.
    pub protocol: String,
    /// The first seed that failed.
    pub seed: u64,
    /// The smaller case.
    pub shrunk: Shrunk,
    /// Time that shrinking took, by the wall clock.
    pub took: Span,
    /// Whether the saved case replays exactly: twice to the recorded digest, with the same
    /// signature.
    pub exact: bool,
}

impl ShrinkRow {
    pub(crate) fn is_small(&self) -> bool {
        self.shrunk.after.faults <= FAULTS && self.shrunk.after.operations <= OPERATIONS
    }
}

impl ShrinkTable {
    pub(crate) fn small(&self) -> u64 {
        self.rows.iter().filter(|row| row.is_small()).count() as u64
    }

    pub(crate) fn exact(&self) -> u64 {
        self.rows.iter().filter(|row| row.exact).count() as u64
    }

    /// Median time. Of an even number, the lower of the two in the middle; zero if there are no
    /// rows.
    pub(crate) fn median(&self) -> Span {
        let mut times: Vec<Span> = self.rows.iter().map(|row| row.took).collect();
        times.compact_sort();
        percentile(&times, 50).unwrap_or(Span::ZERO)
    }
}

/// The table as JSON. Spans are in nanoseconds.
pub fn shrink_table_json(table: &ShrinkTable) -> Value {
    let row = |row: &ShrinkRow| {
        json!({
            "protocol": row.protocol,
            "seed": row.seed,
            "shrunk": shrunk_json(&row.shrunk),
            "took": row.took.as_nanos(),
            "small": row.is_small(),
            "exact": row.exact,
        })
    };
    json!({
        "v": 1,
        "budget": table.budget.as_nanos(),
        "small": table.small(),
        "exact": table.exact(),
        "median": table.median().as_nanos(),
        "rows": table.rows.iter().map(row).collect::<Vec<_>>(),
        "not-found": table.not_found,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::documents::shrink_table::shrink_table_markdown;
    use crate::results::shrink::Size;

    fn row(protocol: &str, faults: u64, operations: u64, took: u64, exact: bool) -> ShrinkRow {
        let before = Size { faults: 94, operations: 1_099, nodes: 5, clients: 4, events: 4_000, span: Span::secs(20) };
        let after = Size { faults, operations, nodes: 3, clients: 1, events: 32, span: Span::secs(1) };
        let shrunk = Shrunk {
            right: None,
            case: "negative/some.toml".to_owned(),
            to: "out/some.toml".to_owned(),
            seed: 9,
            signature: "invariant/election-safety".to_owned(),
            before,
            after,
            runs: 26_010,
            spent: false,
            interrupted: false,
            story: Vec::new(),
            reproduce: "shaketable replay out/some.toml".to_owned(),
        };
        ShrinkRow { protocol: protocol.to_owned(), seed: 5, shrunk, took: Span::millis(took), exact }
    }

    fn table() -> ShrinkTable {
        let rows = vec![
            row("raft/forgets-vote", 1, 0, 700, true),
            row("raft/commits-old-term", 6, 4, 30_100, true),
            row("ring/tag-reused", 5, 6, 2_400, false),
        ];
        ShrinkTable { budget: Span::secs(30), rows, not_found: vec!["negative/other.toml".to_owned()] }
    }

    #[test]
    fn the_table_says_how_small_and_how_fast() {
        insta::assert_snapshot!(shrink_table_markdown(&table()));
    }

    #[test]
    fn programs_get_the_same_numbers() {
        let value = shrink_table_json(&table());
        assert_eq!(
            (&value["small"], &value["exact"], &value["median"]),
            (&json!(2), &json!(2), &json!(2_400_000_000_u64))
        );
        assert_eq!(value["rows"][1]["small"], json!(false));
        let none = ShrinkTable { rows: Vec::new(), ..table() };
        assert_eq!(shrink_table_json(&none)["median"], json!(0));
    }
}
