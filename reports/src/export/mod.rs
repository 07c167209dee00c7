//! Writes runs for other tools.
//!
//! Each function takes a [`Recording`](shaketable_text::recording::Recording) and the
//! [selected](shaketable_text::recording::Recording::select) events, and produces the text that
//! one tool reads.
//!
//! | function | for | shows |
//! |---|---|---|
//! | [`perfetto()`] | Perfetto, and other readers of Chrome's JSON traces | a timeline |
//! | [`shiviz()`] | ShiViz | causal order, with vector clocks |
//! | [`mermaid()`] | Mermaid | a sequence diagram |
//! | [`dot()`] | Graphviz | a causality graph with a column for each lane |
//! | [`csv()`] | spreadsheets, data frames, other checkers | operations and their answers |
//!
//! [`metrics`] writes a whole run for Prometheus.
//!
//! How to open them:
//!
//! - Perfetto: <https://ui.perfetto.dev>, *Open trace file* (the file stays in the browser); or
//!   `chrome://tracing`. The timeline has the roles and events of every node, operations, faults,
//!   messages as arrows, and counters.
//! - ShiViz: <https://bestchai.bitbucket.io/shiviz/>, *Try out ShiViz*, *Select a file*.
//! - Mermaid: in a fence ` ```mermaid ` of Markdown, where GitHub and others draw it; or
//!   <https://mermaid.live>.
//! - Graphviz: `dot -Tsvg run.dot > run.svg`.
//! - Comma-separated values: any program; the first row has the names of the columns.
//!
//! [`mermaid()`] and [`dot()`] are for people, so they need few events: a
//! [slice](shaketable_text::recording::Slice). A [`Limit`] says how much their readers and ShiViz can take.
//!
//! Times are simulated, from the beginning of the run. The same recording and events give the same
//! bytes.

pub mod dot;
mod history;
mod limit;
pub mod mermaid;
pub mod metrics;
pub mod perfetto;
pub mod shiviz;
#[cfg(test)]
mod tests;
mod view;

pub use dot::dot;
pub use history::csv;
pub use limit::Limit;
pub use mermaid::mermaid;
pub use perfetto::perfetto;
pub use shiviz::{SHIVIZ_PARSER, shiviz};
