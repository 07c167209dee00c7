//! The results of Shaketable, and their text for a terminal. This crate reads no file, argument or
//! clock, and prints nothing.
//!
//! Its interfaces for users are the [exit codes](Exit) and the [JSON format](mod@json). The crate
//! itself is internal to Shaketable and has no stable API.
//!
//! Results of commands, which are plain values:
//!
//! - `Summary`: a sweep of many seeds. It holds nothing that depends on how fast the runs were or
//!   how many ran at once, so the same seeds give the same report, byte for byte, on every machine.
//! - `Hunted`: a search for unknown violations. Only its speed depends on the machine.
//! - `Ci`: all checks that a change has to pass.
//! - `Regressions`: saved cases, each replayed and compared with what it expects.
//! - `Replayed`: a single run, and how it compares with the recorded one.
//! - `Blamed`: a failing run, with the events that made the failure likely and certain.
//! - `Shrunk`: a failing case that was made smaller.
//! - `Checked`: a recorded history, and what the checkers found in it.
//!
//! Ways to show them:
//!
//! - Each has a function for a terminal, and one that returns JSON. Those of a `Summary` and a `Ci`
//!   are methods of the `Checklist`, which knows the properties of each scenario. [`mod@json`]
//!   describes the JSON of a `Summary`.
//! - For CI systems: `ci_github()`.
//! - A `recording::Recording` is one run, read from its trace. `spacetime()` draws it as a diagram,
//!   and `lanes()` draws operations. `causal_slice()` explains the events that led to a violation.
//! - The crate `shaketable-reports` writes pages, documents, JUnit files and exports.

// The crate is internal, and `make doc` includes its private items.
#![allow(rustdoc::private_intra_doc_links)]
#![allow(missing_docs, reason = "some items are public only because another internal crate uses them")]

pub mod cause;
pub mod collect;
pub mod hosted;
pub mod invocation;
pub mod recording;
pub mod results;
#[cfg(test)]
#[path = "../../../sim/tests/scale.rs"]
mod scale;
pub mod stored;
pub mod text;
pub mod traffic;

pub use shaketable_verdicts::result::Exit;

pub use cause::{explanation_json, suspects_json};
pub use invocation::{command, limit_width, line_width, set_command_prefix};
pub use results::blame::{Blamed, Onset, Point, Turn, blamed_json};
pub use results::check::{
    Act, Anomaly, Checked, Clash, Contradiction, Exclusion, Finding, Findings, Judgeable, Judged, Origin,
    OutcomeCounts, Reached, Violation, Wrong, checked_json,
};
pub use results::checks::{Check, CheckResult, Checklist, Stage, Verdicts, not_checked};
pub use results::ci::{About, Ci, CutShort, Examined, Fresh, Property, Status};
pub use results::columns::Column;
pub use results::diff::{Difference, difference};
pub use results::divergence::Later;
pub use results::evidence::Evidence;
pub use results::hunt::{Canary, First, HuntFinding, Hunted, HuntedScenario, hunted_json};
pub use results::hunt_progress::{
    CrashSiteResults, Executions, ListProgress, MechanismTotals, PatternResult, Unreached,
};
pub use results::json;
pub use results::needed_faults::{FaultComparison, NeededFaults};
pub use results::nondeterminism::{Split, SplitPoint};
pub use results::properties::{PropertyResult, add_properties_json};
pub use results::quantity::Quantity;
pub use results::regressions::{Case, Kept, Regressions, kept_json, regressions_json};
pub use results::replay::{Expects, Judgement, Past, Replayed};
pub use results::replay::{replayed_json, run_verdict};
pub use results::replay_match::{Faithful, Matches, Share};
pub use results::run_summary::RunSummary;
pub use results::service::{Configuration, ServiceFigures};
pub use results::shrink::{Shrunk, Size, shrunk_json};
pub use results::story;
pub use results::summary::{
    Example, Excess, Found, Nondeterminism, Notice, Outcome, Seeds, Side, Sought, Summary, Tested, UndecidedShare,
    Unmet,
};
pub use results::{blame::Told, check::Spot, replay::Left, statistics::Statistics, triage};
pub use text::blame::blamed_text;
pub use text::cause::causal_slice;
pub use text::check::{checked, checked_in_full, checked_verdict};
pub use text::ci::ci_github;
pub use text::diff::{DiffReport, DiffedRun};
pub use text::event_text::{Length, describe_event};
pub use text::failure::BEYOND_ASSUMPTIONS;
pub use text::hunt::{closing::hunt_closing_text, hunt_conclusion, hunted_text, new_finding_text};
pub use text::lanes::{Bar, Lanes, Part, lanes};
pub use text::needed_faults::needed_faults_text;
pub use text::regressions::kept_text;
pub use text::replay::ReplayReport;
pub use text::report_block::Next;
pub use text::shrink::shrunk_text;
pub use text::spacetime::spacetime;
pub use text::states::states;
pub use text::synopsis::Synopsis;
pub use text::verdict::what_held;
pub use text::{Style, Tint};
pub use text::{also_in_lines, cells::FEW, check::wrong, columns, counted, grouped, shrink::headline, visible};
