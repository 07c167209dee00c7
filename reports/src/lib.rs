//! Reports of Shaketable: values in, text out. This crate reads no file, argument or clock, and
//! prints nothing.
//!
//! Its interfaces for users are the [exit codes](Exit) and the [JSON format](mod@json). The other
//! items serve the `shaketable` crate, and are hidden from this documentation.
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
//! - `Shrunk`: a failing case that was made smaller. A `ShrinkTable` says how small many of
//!   them become.
//! - `Checked`: a recorded history, and what the checkers found in it.
//! - `Matrix`: how many seeds it takes to catch each planted bug.
//! - `Survey`: how evenly placements spread keys.
//!
//! Ways to show them:
//!
//! - For a terminal, each has a function. `human()` writes a `Summary`: a table, what went
//!   wrong, and the command that reproduces it. `brief()` does so for many scenarios, with one
//!   line for each folder. `replayed()` writes a single run.
//! - For programs, each has a function that returns JSON. [`mod@json`] describes that of a
//!   `Summary`.
//! - For CI systems: `ci_junit()` and `ci_github()`.
//! - A `Document` is a full report, as an HTML page or as Markdown.
//! - A `recording::Recording` is one run, read from its trace. `export` writes it for other
//!   tools, `page` as a page, `spacetime()` as a diagram. `lanes()` draws operations.
//!   `causal_slice()` draws and explains the events that led to a violation.

mod cause;
mod collect;
mod documents;
#[doc(hidden)]
pub mod export;
#[doc(hidden)]
pub mod page;
mod program;
#[doc(hidden)]
pub mod recording;
mod renamed;
mod results;
#[cfg(test)]
#[path = "../../sim/tests/scale.rs"]
mod scale;
mod text;
#[doc(hidden)]
pub mod traffic;

#[doc(hidden)]
#[allow(deprecated)]
pub use renamed::{Ground, Prey, Wavering, blamed, hunted, kept, shrunk, told};
pub use results::exit::Exit;
pub use results::json::{self, json};

// Released internals. The API guard keeps them compatible.
#[doc(hidden)]
pub use {
    cause::Annotations,
    documents::format::{Document, Pace},
    documents::kill_matrix::markdown,
    documents::placement::survey_markdown,
    documents::shrink_table::shrink_table_markdown,
    results::blame::{Blamed, Onset, Point, Turn, blamed_json},
    results::check::{
        Act, Anomaly, Checked, Clash, Contradiction, Exclusion, Finding, Findings, Judgeable, Judged, Origin, Reached,
        Violation, Wrong, checked_json,
    },
    results::ci::{About, Ci, CutShort, Examined, Fresh, Property, Status, ci_json},
    results::diff::{Difference, difference},
    results::divergence::Later,
    results::hunt::{Canary, First, HuntFinding, Hunted, HuntedScenario, hunted_json},
    results::kill_matrix::{Matrix, Power, Row, matrix_json},
    results::placement::{Balance, Survey, survey_json},
    results::regressions::{Case, Kept, Regressions, kept_json, regressions_json},
    results::replay::{Expects, Judgement, Past, Replayed},
    results::replay_match::{Faithful, Matches, Share},
    results::shrink::{Shrunk, Size, shrunk_json},
    results::shrink_table::{ShrinkRow, ShrinkTable, shrink_table_json},
    results::summary::{
        Example, Excess, Found, Nondeterminism, Notice, Outcome, Seeds, Side, Sought, Split, Summary, Tested,
        UndecidedShare, Unmet,
    },
    text::blame::blamed_text,
    text::brief::brief,
    text::cause::causal_slice,
    text::check::{checked, checked_all, checked_in_full},
    text::ci::{ci_github, ci_github_log, ci_human, ci_junit},
    text::event_text::{Length, describe_event},
    text::hunt::hunted_text,
    text::lanes::{Bar, Lanes, Part, lanes},
    text::regressions::{kept_text, regressions},
    text::replay::replayed,
    text::shrink::shrunk_text,
    text::spacetime::spacetime,
    text::states::states,
    text::summary::human,
    text::{Style, Tint},
};

// Internals that the `shaketable` crate uses.
#[doc(hidden)]
pub use {
    cause::{explanation_json, suspects_json},
    program::{call_program, command, limit_width, line_width},
    results::checks::{Check, CheckResult, Checklist, Stage, Verdicts, not_checked},
    results::columns::Column,
    results::evidence::Evidence,
    results::hunt_details::{
        CrashSiteResults, Executions, FindingDetails, HuntDetails, ListProgress, MechanismTotals, PatternResult,
        Unreached,
    },
    results::needed_faults::{FaultComparison, NeededFaults},
    results::properties::{PropertyResult, add_properties_json},
    results::replay::replayed_json,
    results::run_summary::RunSummary,
    results::service::{Configuration, ServiceFigures},
    results::{blame::Told, check::Spot, replay::Left, statistics::Statistics, triage},
    text::ci::junit::outcomes_junit,
    text::failure::BEYOND_ASSUMPTIONS,
    text::hunt::{closing::hunt_closing_text, finding::Synopsis, hunted_text_with, new_finding_text},
    text::needed_faults::needed_faults_text,
    text::replay::{brief_replay, replay_heading, replayed_with},
    text::{also_in_lines, brief::FEW, check::wrong, columns, counted, grouped, shrink::headline, visible},
};
