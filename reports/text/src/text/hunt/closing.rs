//! The end of a hunt's short report: one table of what was tried, the gaps, and the result.

use shaketable_sim::base::text::and_more;
use shaketable_sim::base::time::Span;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkEffect, RemarkKind};

use super::{is_to_review, unusable_runs, verdict};
use crate::Exit;
use crate::hosted::is_hosted;
use crate::results::evidence::Evidence;
use crate::results::hunt::{Hunted, HuntedScenario};
use crate::results::hunt_progress::ListProgress;
use crate::text::cells::{faint, labelled, plain};
use crate::text::screen::Screen;
use crate::text::{Cell, Style, Tint, counted, grouped, long_span, table, visible};

/// More scenarios than this are counted by their protocols.
const MAX_SCENARIOS: usize = 6;

/// The most suspects, and the most known failures, that are named.
const MAX_NAMED: usize = 3;

/// The most lines of a program's output that explain an inconclusive run.
const MAX_QUOTED: usize = 4;

/// Returns the text that follows the findings. `pages` are those that no finding has named.
pub fn hunt_closing_text(hunted: &Hunted, pages: &[&str], style: Style) -> String {
    let mut screen = Screen::new(style);
    // Many scenarios often have the same problem, and the table counts the runs of all.
    let first = |has_problem: fn(&&HuntedScenario) -> bool| hunted.grounds.iter().find(has_problem);
    let mut troubled = Vec::from_iter(first(|it| it.wavering.is_some()));
    troubled.extend(first(|it| it.inconclusive.is_some()));
    troubled.extend(first(|it| it.excess.is_some() || (it.exceeded.is_some() && it.lacks_evidence())));
    for scenario in hunted.grounds.iter().filter(|scenario| troubled.contains(scenario)) {
        let mut scenario = scenario.clone();
        scenario.inconclusive.iter_mut().for_each(|notice| notice.why = shortened(&notice.why));
        screen.findings(unusable_runs(&scenario, style));
    }
    // The verdict has the counts of a single scenario.
    if hunted.grounds.len() > 1 || !hunted.lists.is_empty() || hunted.grounds.iter().any(has_other_outcomes) {
        screen.data(counts(hunted, style));
    }

    let line = |(tint, label, text): Note| labelled(tint, label, &visible(&text), style);
    let mut notes = String::from_iter(remarks(hunted).into_iter().chain(others(hunted)).map(line));
    match pages {
        [] => {}
        [page] => notes += &format!("{}         {page}\n", style.paint(Tint::Faint, "page")),
        _ => notes += &format!("{}        {}/*.html\n", style.paint(Tint::Faint, "pages"), hunted.folder),
    }
    notes.extend(next_step(hunted).map(|text| labelled(Tint::Faint, "next", &text, style)));
    screen.data(notes);
    screen.with_verdict(hunted.exit(), &verdict(hunted))
}

fn has_other_outcomes(scenario: &HuntedScenario) -> bool {
    scenario.wavering.is_some() || scenario.inconclusive.is_some() || scenario.exceeded.is_some()
}

/// Keeps the statements of a reason, and the end of the indented output that it quotes.
fn shortened(reason: &str) -> String {
    let lines = || reason.lines().filter(|line| line.contains(char::is_alphanumeric));
    let omitted = lines().filter(|line| line.starts_with(' ')).count().saturating_sub(MAX_QUOTED);
    let mut quoted = 0;
    let kept = lines().filter_map(|line| {
        quoted += usize::from(line.starts_with(' '));
        if line.starts_with(' ') && quoted <= omitted { (quoted == omitted).then_some("  …") } else { Some(line) }
    });
    Vec::from_iter(kept).join("\n")
}

fn counts(hunted: &Hunted, style: Style) -> String {
    let has_suite = hunted.lists.iter().any(|list| list.survived.is_some());
    let row = |name: &str, tried: String, survived: Option<u64>, failed: u64, others: &[(u64, &str)]| {
        let others = others.iter().filter(|(count, _)| *count > 0);
        let others = Vec::from_iter(others.map(|(count, label)| format!("{} {label}", grouped(*count))));
        let failed = Cell { text: grouped(failed), tint: if failed > 0 { Tint::Bad } else { Tint::None } };
        let mut cells = vec![plain(visible(name)), plain(tried), failed];
        cells.extend(has_suite.then(|| plain(survived.map(grouped).unwrap_or_default())));
        cells.push(Cell { text: others.join(", "), tint: Tint::Doubtful });
        cells
    };
    let headings = ["", "tried", "failed"].into_iter().chain(has_suite.then_some("survived")).chain([""]);
    let mut rows = vec![Vec::from_iter(headings.map(|text| faint(text.to_owned())))];
    for lists in groups(&hunted.lists, |list| list.name) {
        let sum = |count: fn(&ListProgress) -> usize| lists.iter().map(|list| count(list) as u64).sum::<u64>();
        let others = [
            (sum(|list| list.suspects.len()), "suspected"),
            (sum(|list| list.to_review), "to review"),
            (sum(|list| list.inconclusive), "inconclusive"),
            (sum(|list| list.untested), "not tested"),
        ];
        let tried = format!("{} of {}", grouped(sum(|list| list.tried)), grouped(sum(|list| list.all)));
        let survived = lists.iter().any(|list| list.survived.is_some()).then(|| sum(|list| list.survived.unwrap_or(0)));
        rows.push(row(lists[0].name, tried, survived, sum(|list| list.failed), &others));
    }
    let name = |scenario: &HuntedScenario| match hunted.grounds.len() {
        1 if !hunted.lists.is_empty() => "in all".to_owned(),
        ..=MAX_SCENARIOS => scenario.name.clone(),
        _ => scenario.protocol.split('/').next().unwrap_or_default().to_owned(),
    };
    for scenarios in groups(&hunted.grounds, name) {
        let sum = |count: fn(&HuntedScenario) -> u64| scenarios.iter().map(|scenario| count(scenario)).sum::<u64>();
        let others = [
            (sum(|it| it.wavering.as_ref().map_or(0, |runs| runs.seeds)), "nondeterministic"),
            (sum(|it| it.inconclusive.as_ref().map_or(0, |runs| runs.seeds)), "inconclusive"),
            (sum(|it| it.exceeded.as_ref().map_or(0, |runs| runs.seeds)), "assumption exceeded"),
        ];
        let size = if scenarios.len() > 1 { format!(" ({} scenarios)", scenarios.len()) } else { String::new() };
        rows.push(row(
            &(name(scenarios[0]) + &size),
            counted(sum(|it| it.runs), "run"),
            None,
            sum(|it| it.finding),
            &others,
        ));
    }
    table(&rows, style)
}

/// Groups the items with equal keys, in the order in which those first occur.
fn groups<T, K: PartialEq>(items: &[T], key: impl Fn(&T) -> K) -> Vec<Vec<&T>> {
    let mut groups: Vec<Vec<&T>> = Vec::new();
    for item in items {
        match groups.iter_mut().find(|group| key(group[0]) == key(item)) {
            Some(group) => group.push(item),
            None => groups.push(vec![item]),
        }
    }
    groups
}

/// A tint, a label and a text.
type Note = (Tint, &'static str, String);

/// Returns the first remark of each kind that may change a decision.
fn remarks(hunted: &Hunted) -> Vec<Note> {
    let mut all: Vec<((RemarkKind, bool), Note)> = Vec::new();
    for scenario @ HuntedScenario { name, coverage, .. } in &hunted.grounds {
        let place = if hunted.grounds.len() > 1 { format!("in {name}: ") } else { String::new() };
        let start = all.len();
        for Remark { class, kind, reason, remedy, .. } in Evidence(coverage).remarks() {
            let is_repeated = |earlier: &[((RemarkKind, bool), Note)]| earlier.iter().any(|((it, _), _)| *it == kind);
            let (tint, label, text) = match class {
                // A flaky test gives several counts, and "1 more" would read as a further pass.
                RemarkClass::Checked if kind == RemarkKind::Suite && is_repeated(&all[start..]) => continue,
                RemarkClass::Checked if kind == RemarkKind::Suite => (Tint::Faint, "suite", reason),
                RemarkClass::Checked => continue,
                // Its reason repeats a finding.
                RemarkClass::Setup => (Tint::Doubtful, class.name(), format!("a run fails without faults; {remedy}")),
                _ if remedy.is_empty() => (Tint::Doubtful, class.name(), reason),
                _ => (Tint::Doubtful, class.name(), format!("{reason}; {remedy}")),
            };
            all.push(((kind, false), (tint, label, format!("{place}{text}"))));
        }
        for gap in Evidence(coverage).gaps() {
            let is_shown = match gap.kind {
                // It describes only the passing runs.
                RemarkKind::NoEffectiveFault if scenario.finding > 0 => false,
                _ if gap.effect == RemarkEffect::LeavesTrials => hunted.remaining_runs == 0,
                _ if gap.effect.prevents_pass() => true,
                // The failure of a protocol comes first.
                _ if hunted.exit() == Exit::Violation && !is_hosted(&scenario.protocol) => false,
                // Generated faults always leave some runs without service.
                RemarkKind::IncompleteWorkload => coverage.evidence.workload_completed <= coverage.evidence.passed / 2,
                // Any other hunt may have ended early, and has a more urgent next step.
                RemarkKind::OmittedFaults => hunted.exit().code() == 0 && !hunted.prey.iter().any(is_to_review),
                // Nearly every hunt has these.
                RemarkKind::LongerOutages | RemarkKind::MaskedData => false,
                _ => true,
            };
            let note = (Tint::Doubtful, "not tested", format!("{place}{}", gap.text()));
            all.extend(is_shown.then_some(((gap.kind, gap.effect.prevents_pass()), note)));
        }
    }
    let similar = groups(&all, |(kind, _)| kind.clone()).into_iter();
    similar.flat_map(|group| first_of(group.into_iter().map(|(_, note)| note.clone()).collect(), 1)).collect()
}

/// Keeps the first notes, and counts the rest.
fn first_of(mut notes: Vec<Note>, most: usize) -> Vec<Note> {
    if let Some(more) = and_more("", notes.len(), most) {
        notes.truncate(most);
        notes[most - 1].2 += &format!(" ({more})");
    }
    notes
}

/// Returns the notes on suspects, on failures that do not count, and on missed canaries.
fn others(hunted: &Hunted) -> Vec<Note> {
    let suspects = hunted.lists.iter().flat_map(|list| &list.suspects);
    let mut notes = first_of(suspects.map(|name| (Tint::Doubtful, "suspected", name.clone())).collect(), MAX_NAMED);
    let expected = hunted.prey.iter().filter(|finding| finding.expected && !is_to_review(finding));
    let expected = expected.map(|finding| {
        let name = if finding.cause.is_empty() { &finding.signature } else { &finding.cause };
        match &finding.known {
            Some(path) => (Tint::Doubtful, "known", format!("{name}; listed in {path}")),
            None => (Tint::Good, "expected", format!("{name}, in {}", finding.protocol)),
        }
    });
    notes.extend(first_of(expected.collect(), MAX_NAMED));
    for canary in hunted.shown_canaries().filter(|canary| canary.found.is_none() && canary.runs > 0) {
        let text = format!("no planted bug of {} was caught, so similar bugs may have been missed", canary.protocol);
        notes.push((Tint::Bad, "canary", text));
    }
    notes
}

/// Says how to finish a hunt that has ended early.
fn next_step(hunted: &Hunted) -> Option<String> {
    if hunted.remaining_runs == 0 {
        return hunted.interrupted.then(|| "the same command resumes the hunt".to_owned());
    }
    let time = hunted.remaining_time.map_or_default(|time| {
        let seconds = time.as_nanos() / 1_000_000_000 + 1;
        format!(" ({})", long_span(Span::secs(seconds.next_multiple_of(if seconds < 60 { 10 } else { 60 }))))
    });
    let runs = counted(hunted.remaining_runs, "more run");
    Some(format!("to finish, repeat the command with a budget for about {runs}{time}"))
}
