//! Reports of Shaketable: values in, text out. This crate reads no file, argument or clock, and
//! prints nothing.
//!
//! Results of commands, which are plain values:
//!
//! - [`Summary`]: a sweep of many seeds. It holds nothing that depends on how fast the runs were or
//!   how many ran at once, so the same seeds give the same report, byte for byte, on every machine.
//! - [`Hunted`]: a search for unknown violations. Only its speed depends on the machine.
//! - [`Ci`]: all checks that a change has to pass.
//! - [`Regressions`]: saved cases, each replayed and compared with what it expects.
//! - [`Replayed`]: a single run, and how it compares with the recorded one.
//! - [`Blamed`]: a failing run, with the events that made the failure likely and certain.
//! - [`Shrunk`]: a failing case that was made smaller. A [`ShrinkTable`] says how small many of
//!   them become.
//! - [`Checked`]: a recorded history, and what the checkers found in it.
//! - [`Matrix`]: how many seeds it takes to catch each planted bug.
//! - [`Survey`]: how evenly placements spread keys.
//!
//! Ways to show them:
//!
//! - For a terminal, each has a function. [`human()`] writes a [`Summary`]: a table, what went
//!   wrong, and the command that reproduces it. [`brief()`] does so for many scenarios, with one
//!   line for each folder. [`replayed()`] writes a single run.
//! - For programs, each has a function that returns JSON. [`mod@json`] describes that of a
//!   [`Summary`].
//! - For CI systems: [`ci_junit()`] and [`ci_github()`].
//! - A [`Document`] is a full report, as an HTML page or as Markdown.
//! - A [`recording::Recording`] is one run, read from its trace. [`mod@export`] writes it for other
//!   tools, [`mod@page`] as a page, [`spacetime()`] as a diagram. [`lanes()`] draws operations.
//!   [`causal_slice()`] draws and explains the events that led to a violation.

mod cause;
mod collect;
mod documents;
pub mod export;
pub mod page;
mod program;
pub mod recording;
mod renamed;
mod results;
mod text;
#[doc(hidden)]
pub mod traffic;

pub use cause::Annotations;
#[doc(hidden)]
pub use cause::{explanation_json, suspects_json};
pub use documents::format::{Document, Pace};
pub use documents::kill_matrix::markdown;
pub use documents::placement::survey_markdown;
pub use documents::shrink_table::shrink_table_markdown;
#[doc(hidden)]
#[allow(deprecated)]
pub use renamed::{Ground, Prey, Wavering, blamed, hunted, kept, shrunk, told};
pub use results::blame::{Blamed, Onset, Point, Turn, blamed_json};
pub use results::check::{
    Act, Anomaly, Checked, Clash, Contradiction, Exclusion, Finding, Findings, Judgeable, Judged, Origin, Reached,
    Violation, Wrong, checked_json,
};
pub use results::ci::{About, Ci, CutShort, Examined, Fresh, Property, Status, ci_json};
pub use results::diff::{Difference, difference};
pub use results::divergence::Later;
pub use results::exit::Exit;
pub use results::hunt::{Canary, First, HuntFinding, Hunted, HuntedScenario, hunted_json};
pub use results::json::{self, json};
pub use results::kill_matrix::{Matrix, Power, Row, matrix_json};
pub use results::placement::{Balance, Survey, survey_json};
pub use results::regressions::{Case, Kept, Regressions, kept_json, regressions_json};
pub use results::replay::{Expects, Judgement, Past, Replayed};
pub use results::replay_match::{Faithful, Matches, Share};
pub use results::shrink::{Shrunk, Size, shrunk_json};
pub use results::shrink_table::{ShrinkRow, ShrinkTable, shrink_table_json};
pub use results::summary::{
    Example, Found, Nondeterminism, Notice, Outcome, Seeds, Side, Sought, Split, Summary, Tested, Unmet,
};
pub use text::blame::blamed_text;
pub use text::brief::brief;
pub use text::cause::causal_slice;
pub use text::check::{checked, checked_all};
pub use text::ci::{ci_github, ci_github_log, ci_human, ci_junit};
pub use text::event_text::{Length, describe_event};
pub use text::hunt::hunted_text;
pub use text::lanes::{Bar, Lanes, Part, lanes};
pub use text::regressions::{kept_text, regressions};
pub use text::replay::replayed;
pub use text::shrink::shrunk_text;
pub use text::spacetime::spacetime;
pub use text::states::states;
pub use text::summary::human;
pub use text::{Style, Tint};

// Internals that the `shaketable` crate uses.
#[doc(hidden)]
pub use {
    program::{call_program, command, limit_width, line_width},
    results::checks::{Check, CheckResult, Checklist, Stage, Verdicts, not_checked},
    results::evidence::Evidence,
    results::hunt_details::{
        CrashSiteResults, Executions, FindingDetails, HuntDetails, MechanismTotals, PatternResult, Unreached,
    },
    results::needed_faults::{FaultComparison, NeededFaults},
    results::properties::{PropertyResult, add_properties_json},
    results::replay::replayed_json,
    results::run_summary::RunSummary,
    results::service::{Configuration, ServiceFigures},
    results::{blame::Told, check::Spot, replay::Left, statistics::Statistics, triage},
    text::ci::junit::outcomes_junit,
    text::hunt::{hunted_text_with, new_finding_text},
    text::needed_faults::needed_faults_text,
    text::replay::{brief_replay, replay_heading, replayed_with},
    text::{also_in_lines, brief::FEW, check::wrong, columns, counted, grouped, shrink::headline, visible},
};
