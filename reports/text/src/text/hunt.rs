//! The result of `hunt` for a terminal: the violations with the commands that reproduce them, the
//! scenarios in which nothing was found, and the canaries, which show whether the hunt finds
//! anything at all.
//!
//! This is the text of `--details`. [`finding`] and [`closing`] write the short report.

pub(crate) mod closing;
pub(crate) mod finding;

use shaketable_sim::result::remark::TO_REVIEW;

use super::cells::labelled;
use super::evidence;
use super::mark::Mark;
use super::needed_faults::MAX_UNTESTED;
use super::report_block::{Block, add_divergence};
use super::screen::Screen;
use super::verdict::what_held;
use crate::Exit;
use crate::hosted::is_hosted;
use crate::results::hunt::{Canary, First, HuntFinding, Hunted, HuntedScenario};
use crate::results::hunt_progress::Unreached;
use crate::results::summary::Notice;
use crate::text::columns::wrap;
use crate::text::{Cell, Style, Tint, counted, grouped, long_span, table, visible};

/// The result of a hunt for a terminal. Violations come last, unexpected ones after expected ones.
pub fn hunted_text(hunted: &Hunted, style: Style) -> String {
    let coverage = Vec::from_iter(hunted.grounds.iter().map(|scenario| (scenario.name.as_str(), &scenario.coverage)));
    let mut screen = Screen::new(style);
    screen.data(grounds(hunted, style));
    screen.data(super::properties::tables(coverage.iter().copied(), style));
    hunted.unreached.iter().filter_map(unreached).for_each(|text| screen.data(text));
    let tested = evidence::tested(coverage.iter().map(|(_, coverage)| *coverage), style);
    let suspects = hunted.lists.iter().flat_map(|list| &list.suspects);
    let suspects: String = suspects.map(|name| labelled(Tint::Doubtful, "suspected", &visible(name), style)).collect();
    let how = labelled(Tint::Faint, "hunt", &format!("{}, {}", runs(hunted), method(hunted)), style);
    screen.data(tested + &evidence::lines(&coverage, style) + &suspects + &canaries(hunted, style) + &how);
    screen.findings(hunted.grounds.iter().flat_map(|scenario| unusable_runs(scenario, style)));
    let (expected, unexpected): (Vec<_>, Vec<_>) = hunted.prey.iter().partition(|finding| finding.expected);
    screen.findings(expected.into_iter().chain(unexpected).map(|finding| finding_block(finding, style)));
    screen.with_verdict(hunted.exit(), &verdict(hunted))
}

/// Returns the result of a hunt as the message of a JUnit report.
pub fn hunt_conclusion(hunted: &Hunted) -> String {
    format!("{} in {}{}, {}", sentence(hunted).1, runs(hunted), hunted.caveats(), method(hunted))
}

fn method(hunted: &Hunted) -> String {
    let Hunted { strategy, base, folder, .. } = hunted;
    format!("with strategy {strategy} from seed {base}; rerun the command to resume from {folder}")
}

/// Returns the last line of the report, without its mark.
fn verdict(hunted: &Hunted) -> String {
    let (runs, caveats, (_, found)) = (counted(hunted.runs(), "run"), hunted.caveats(), sentence(hunted));
    // The mark already says this.
    let found = found.trim_start_matches("interrupted: ").trim_start_matches("inconclusive: ");
    let failing: u64 = hunted.prey.iter().filter(|finding| !finding.expected).map(|finding| finding.runs).sum();
    match hunted.exit() {
        Exit::Pass => {
            let held = what_held(&Vec::from_iter(hunted.grounds.iter().map(|scenario| &scenario.coverage)));
            format!("{found} in {runs}{caveats}: {held}")
        }
        _ if (1..=hunted.runs()).contains(&failing) => {
            format!("{found} in {runs}, {} of them failing{caveats}", grouped(failing))
        }
        _ => format!("{found} in {runs}{caveats}"),
    }
}

fn grounds(hunted: &Hunted, style: Style) -> String {
    let plain = |text: String| Cell { text, tint: Tint::None };
    let faint = |text: &str| Cell { text: text.to_owned(), tint: Tint::Faint };
    let mut rows = vec![["scenario", "runs", "simulated", "operations", "speed per core", "found"].map(faint).into()];
    rows.extend(hunted.grounds.iter().map(|scenario| {
        let found = match scenario.finding {
            0 if scenario.runs == 0 => Cell { text: "not run yet".to_owned(), tint: Tint::Faint },
            0 if scenario.lacks_evidence() => Cell { text: "not tested".to_owned(), tint: Tint::Doubtful },
            0 => Cell { text: "nothing".to_owned(), tint: Tint::Good },
            runs => Cell { text: format!("in {}", counted(runs, "run")), tint: Tint::Bad },
        };
        let speed = scenario.speed();
        vec![
            plain(scenario.name.clone()),
            plain(grouped(scenario.runs)),
            plain(long_span(scenario.simulated)),
            plain(grouped(scenario.completed.max(scenario.coverage.completed_ops))),
            plain(speed),
            found,
        ]
    }));
    table(&rows, style)
}

/// Blocks for runs without a usable result, and for runs that differed when they were repeated.
pub fn unusable_runs(scenario: &HuntedScenario, style: Style) -> Vec<Block> {
    let notice = |title: &str, notice: &Notice| {
        let mut block = Block::finding(Mark::Note, &format!("{title}: {}", scenario.name), style);
        block.line("seeds", &format!("{}, the first is {}", grouped(notice.seeds), notice.first));
        block.lines("reason", &notice.why.lines().map(str::to_owned).collect::<Vec<_>>());
        notice.reproduce.iter().for_each(|command| block.reproduce(command));
        block
    };
    let exceeded = scenario.exceeded.as_ref().map(|why| {
        let shown = scenario.excess.as_ref().map(|run| Notice::new(why.seeds, run.seed, &run.why));
        let mut block = notice("assumption exceeded", shown.as_ref().unwrap_or(why));
        let broke = |(signature, runs): (String, u64)| format!("{} in {}", visible(&signature), counted(runs, "run"));
        block.lines("broke", &Vec::from_iter(scenario.coverage.evidence.results.excused().into_iter().map(broke)));
        block.line("help", super::failure::BEYOND_ASSUMPTIONS);
        scenario.excess.iter().for_each(|run| block.reproduce(&run.reproduce));
        block
    });
    let inconclusive = scenario.inconclusive.as_ref().map(|why| notice("inconclusive", why));
    let wavering = scenario.wavering.as_ref().map(|wavering| {
        let mut block = Block::finding(Mark::Fail, &format!("nondeterministic: {}", scenario.name), style);
        block.line("seeds", &format!("{}, the first is {}", grouped(wavering.seeds), wavering.first));
        add_divergence(&mut block, &wavering.split);
        block.reproduce(&wavering.reproduce);
        block
    });
    exceeded.into_iter().chain(inconclusive).chain(wavering).collect()
}

/// Lists what the runs of a scenario never exercised, if there is anything.
fn unreached(Unreached { scenario, runs, milestones, pairs }: &Unreached) -> Option<String> {
    const COLUMNS: usize = 100;
    const LABEL: usize = 12;
    let mut rows = Vec::new();
    if !milestones.is_empty() {
        rows.push(("coverage".to_owned(), milestones));
    }
    rows.extend(pairs.iter().map(|(fault, names)| (format!("{fault} at"), names)));
    if rows.is_empty() || *runs == 0 {
        return None;
    }
    let mut text = format!("never reached in {} of {}\n", counted(*runs, "run"), visible(scenario));
    for (label, names) in rows {
        for (index, line) in wrap(&names.join(", "), COLUMNS - LABEL - 2).iter().enumerate() {
            text += &format!("  {:LABEL$}{line}\n", if index == 0 { label.as_str() } else { "" });
        }
    }
    Some(text)
}

/// Announces a failure that a running hunt has just saved.
pub fn new_finding_text(finding: &HuntFinding, style: Style) -> String {
    let mut block = finding_heading(finding, style);
    if let Some(faults) = &finding.faults {
        let (earlier, last) = faults.remaining.split_at(faults.remaining.len().saturating_sub(MAX_UNTESTED));
        let omitted =
            (!earlier.is_empty()).then(|| format!("{}, and then:", counted(earlier.len() as u64, "earlier fault")));
        block.faults(&Vec::from_iter(omitted.into_iter().chain(last.iter().cloned())));
    }
    block.reproduce(&finding.reproduce);
    block.text()
}

fn is_to_review(finding: &HuntFinding) -> bool {
    finding.expected && finding.signature == TO_REVIEW
}

pub fn mark_of(finding: &HuntFinding) -> Mark {
    match finding.expected {
        _ if finding.known.is_some() => Mark::Known,
        _ if is_to_review(finding) => Mark::Review,
        true => Mark::Caught,
        false => Mark::Fail,
    }
}

/// The sentence of a violation, its check and its cause.
fn finding_heading(finding: &HuntFinding, style: Style) -> Block {
    let mut lines = finding.summary.iter().flat_map(|summary| summary.lines());
    let of = if is_hosted(&finding.protocol) { String::new() } else { format!(" of {}", finding.protocol) };
    let check = format!("{}{of}", finding.signature);
    let sentence = lines.next().map_or_else(|| format!("violation of {check}"), str::to_owned);
    let mut block = Block::finding(mark_of(finding), &sentence, style);
    block.support(&Vec::from_iter(lines.map(str::to_owned)), &check);
    block.line("check", &check);
    // A cause lacks the numbers and the names that vary between runs.
    if !finding.cause.is_empty() && sentence != finding.cause {
        block.line("cause", &finding.cause);
    }
    finding.known.iter().for_each(|path| block.line("listed in", path));
    finding.trial.iter().for_each(|trial| block.line("found by", trial));
    block
}

/// The block of a violation.
pub fn finding_block(finding: &HuntFinding, style: Style) -> Block {
    let mut block = finding_heading(finding, style);
    if let Some(faults) = finding.faults.as_ref().filter(|_| !finding.expected || is_to_review(finding)) {
        super::needed_faults::add(&mut block, faults, &format!("to find out: {}", finding.blame));
    }
    match &finding.first {
        None => block.line("found in", "an existing case that still fails"),
        Some(First { scenario, seed, run }) => {
            let runs = counted(finding.runs, "run");
            block.line("found in", &format!("{runs}, first in run {} of {scenario} (seed {seed})", grouped(*run)));
        }
    }
    block.line("shortest", &format!("seed {}, {}", finding.seed, counted(finding.events, "event")));
    block.reproduce(&finding.reproduce);
    finding.page.iter().for_each(|page| block.page(page));
    block
}

fn canaries(hunted: &Hunted, style: Style) -> String {
    let told = |canary: &Canary| match &canary.found {
        Some((bug, signature)) => {
            let runs = counted(canary.runs, "run");
            let canary = format!("canary: {}/{bug} was caught by {signature} in {runs}", canary.protocol);
            style.paint(Tint::Faint, &canary)
        }
        None if canary.runs == 0 => {
            let text = format!(
                "no canary: {} ran without a planted bug, so this hunt's ability to find bugs is unmeasured",
                canary.protocol
            );
            style.paint(Tint::Faint, &text)
        }
        None => {
            let runs = counted(canary.runs, "run");
            let text = format!(
                "canary missed: no planted bug of {} was caught in {runs}; this hunt may have missed similar bugs",
                canary.protocol
            );
            style.paint(Tint::Bad, &text)
        }
    };
    hunted.shown_canaries().map(|canary| told(canary) + "\n").collect()
}

/// The result in one sentence.
pub fn sentence(hunted: &Hunted) -> (Tint, String) {
    let unexpected = hunted.prey.iter().filter(|finding| !finding.expected).count() as u64;
    let to_review = hunted.prey.iter().filter(|finding| is_to_review(finding)).count() as u64;
    let has_no_verdict =
        |scenario: &HuntedScenario| scenario.inconclusive.as_ref().is_some_and(|notice| notice.seeds == scenario.runs);
    let (tint, found) = match unexpected {
        0 if hunted.grounds.iter().any(has_no_verdict) => (Tint::Doubtful, "no verdict".to_owned()),
        0 if hunted.exceeds_an_assumption() => (Tint::Doubtful, "assumption exceeded".to_owned()),
        0 if hunted.lacks_evidence() => (Tint::Doubtful, "nothing tested".to_owned()),
        0 if hunted.prey.len() as u64 == to_review => (Tint::Good, "nothing found".to_owned()),
        0 => (Tint::Good, "nothing unexpected found".to_owned()),
        more => (Tint::Bad, format!("{} found", counted(more, "failure"))),
    };
    let found = if to_review > 0 { format!("{found} ({to_review} to review)") } else { found };
    let (tint, prefix) = match hunted.exit() {
        Exit::Interrupted => (tint, "interrupted: "),
        Exit::Nondeterministic => (Tint::Bad, "nondeterministic: "),
        Exit::Inconclusive => (Tint::Doubtful, "inconclusive: "),
        Exit::NothingTested if tint != Tint::Good => (tint, ""),
        Exit::NothingTested if hunted.has_excluded_tests() => (Tint::Doubtful, "some tests were excluded: "),
        Exit::NothingTested => (Tint::Doubtful, "nothing tested: "),
        _ => (tint, ""),
    };
    (tint, format!("{prefix}{found}"))
}

/// Number of runs, and their speed.
pub fn runs(hunted: &Hunted) -> String {
    let runs = counted(hunted.runs(), "run");
    match hunted.speed() {
        speed if speed.is_empty() => runs,
        speed => format!("{runs} ({speed})"),
    }
}

#[cfg(test)]
mod tests;
