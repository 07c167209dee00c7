//! The result of `replay` for a terminal.

use shaketable_sim::base::time::Instant;
use shaketable_sim::check::{CheckKind, Verdict, Violation};
use shaketable_sim::result::Checkpoint;

use super::cause::causal_slice;
use super::cells::labelled;
use super::columns::wrap_words;
use super::figure::{figure, in_one_band};
use super::lanes::{Bar, Lanes, lanes};
use super::mark::Mark;
use super::report_block::{Block, NONDETERMINISTIC, Next, add_divergence};
use super::screen::Screen;
use super::states::states;
use super::step_table::{WIDTH, step_table};
use super::synopsis::Synopsis;
use super::{Style, Tint, counted, failure, grouped, visible};
use crate::cause::{Explanation, Request, explain, rounded};
use crate::hosted::is_hosted;
use crate::invocation::line_width;
use crate::recording::Recording;
use crate::results::replay::{Expects, Judgement, Past, Replayed};
use crate::results::replay_match::Faithful;
use crate::results::run_summary::RunSummary;
use crate::results::summary::{Tested, is_bound};
use crate::{Exit, story};

/// The most entries of a timeline, unless the report is full.
const TIMELINE: usize = 24;

/// What the report of a single run needs beside its result.
#[derive(Clone)]
pub struct ReplayReport<'a> {
    /// The result.
    pub replayed: &'a Replayed,
    /// The recording of the run, if its violation is to be explained.
    pub recording: Option<&'a Recording>,
    /// Its timeline and figures.
    pub summary: &'a RunSummary,
    /// The result of a passing run that lacks the evidence for a pass.
    pub untested: Option<&'a Tested>,
    /// [What has held](super::verdict::what_held) in a passing run.
    pub held: String,
    /// What it has not tested, and other remarks, each with its label.
    pub remarks: Vec<(&'static str, String)>,
    /// The step that follows a violation.
    pub next: Option<Next>,
    /// Whether to show all events around the steps, and the whole timeline.
    pub is_full: bool,
}

impl ReplayReport<'_> {
    /// Returns the text for a terminal.
    pub fn text(&self, style: Style) -> String {
        let (replayed, mut screen) = (self.replayed, Screen::new(style));
        let violation = if let Verdict::Violation(violation) = &replayed.verdict { Some(violation) } else { None };
        let synopsis = match violation {
            Some(violation) => Some(self.explain(violation, &mut screen, style)),
            None => {
                screen.data(self.facts(&[], style));
                None
            }
        };
        screen.data(self.remarks.iter().map(|(label, text)| labelled(Tint::Doubtful, label, text, style)).collect());
        if let Some((violation, synopsis)) = violation.zip(synopsis) {
            let signature = violation.signature();
            let mark = if is_bound(&signature) { Mark::Missed } else { Mark::Fail };
            let mut block = synopsis.block(mark, &signature, &[], style);
            self.next.iter().for_each(|next| block.next(next.clone()));
            screen.findings([block]);
        } else if let Some(next) = &self.next {
            let mut block = Block::new(style);
            block.next(next.clone());
            screen.findings([block]);
        }
        if let Some(split) = &replayed.wavering {
            let mut block = Block::finding(Mark::Fail, NONDETERMINISTIC, style);
            add_divergence(&mut block, split);
            screen.findings([block]);
        }
        screen.findings(self.untested.and_then(|tested| failure::verdict(tested, style)));
        let exit = self.untested.map_or(replayed.exit(), |tested| tested.outcome.exit());
        screen.with_verdict(exit, &self.verdict(exit))
    }

    fn verdict(&self, exit: Exit) -> String {
        let replayed = self.replayed;
        let seed = format!("seed {}", replayed.seed);
        match &replayed.verdict {
            _ if self.untested.is_some() => format!("{seed}: nothing tested"),
            _ if replayed.recorded.is_some() || exit == Exit::Nondeterministic => {
                format!("{seed}: {}", sentence(replayed).1)
            }
            Verdict::Pass => format!("{seed}: {}", self.held),
            Verdict::Violation(violation) if is_bound(&violation.signature()) => format!("{seed} missed a bound"),
            Verdict::Violation(violation) if violation.at > Instant::ZERO => {
                format!("{seed}, at {}: {}", rounded(violation.at), replayed.verdict)
            }
            verdict => format!("{seed}: {verdict}"),
        }
    }

    /// Adds the data that explain a violation, and returns what its block says.
    fn explain(&self, violation: &Violation, screen: &mut Screen, style: Style) -> Synopsis {
        let columns = line_width(WIDTH);
        let signature = violation.signature();
        // No single event causes a figure to miss its bound.
        if is_bound(&signature) && !self.is_full {
            let mut figures = Block::new(style);
            self.summary.rows(TIMELINE).iter().for_each(|(label, lines)| figures.lines(label, lines));
            screen.data(figures.text());
            screen.data(self.differences(style));
            return Synopsis::of_story(&signature, &violation.story, &[]);
        }
        if let Some((recording, explanation)) =
            self.recording.filter(|_| !self.is_full).and_then(|it| Some((it, explain(it)?)))
        {
            let mut synopsis = Synopsis::of_explanation(recording, &explanation, &violation.story);
            if violation.check == CheckKind::Panic {
                synopsis.details.append(&mut synopsis.evidence);
            }
            screen.data(lines(&synopsis.details));
            screen.data(brief_figure(&explanation, columns, style));
            screen.data(step_table(recording, &explanation, columns, style));
            screen.data(suspects(&explanation, style));
            screen.data(self.differences(style));
            synopsis.faults = explanation.summary.remaining_faults;
            synopsis.lead.iter_mut().for_each(|lead| lead.text = format!("step {}: {}", lead.step, lead.text));
            return synopsis;
        }
        if let Some(recording) = self.recording {
            let columns = Some(line_width(usize::MAX)).filter(|terminal| *terminal < usize::MAX).unwrap_or(WIDTH);
            screen.data(causal_slice(recording, columns, style));
            let shown = recording.violation().and_then(|violation| violation.event);
            screen.data(shown.map_or_default(|event| states(recording, event, columns, style)));
        }
        let is_split = is_hosted(&self.replayed.protocol) && self.recording.is_some();
        let (shown, details) = if is_split { story::split(&violation.story) } else { (&violation.story[..], &[][..]) };
        screen.data(self.facts(details, style));
        Synopsis::of_story(&signature, shown, &[])
    }

    /// Returns the identity, the timeline and the figures of the run.
    fn facts(&self, details: &[String], style: Style) -> String {
        let (replayed, mut block) = (self.replayed, Block::new(style));
        block.line("scenario", &replayed.scenario);
        block.line("protocol", &replayed.protocol);
        block.line("seed", &replayed.seed.to_string());
        block.line("run", &format!("{} in {}", counted(replayed.events, "event"), replayed.end));
        block.line("digest", &format!("{:016x}", replayed.digest));
        let entries = if self.is_full { usize::MAX } else { TIMELINE };
        self.summary.rows(entries).iter().for_each(|(label, lines)| block.lines(label, lines));
        if let Verdict::Violation(violation) = &replayed.verdict {
            if violation.at > Instant::ZERO {
                block.line("detected at", &violation.at.to_string());
            }
            block.lines("details", details);
            block.lines("operations", &picture(&replayed.operations, style));
            block.faults(&replayed.faults);
        }
        replayed.recorded.iter().for_each(|past| compared(&mut block, past, self.is_full));
        block.text()
    }

    /// Returns how the run differs from the recorded one, if it does. A bug that is back is a
    /// failure, however closely its run follows that one.
    fn differences(&self, style: Style) -> String {
        let mut block = Block::new(style);
        let differing = self.replayed.recorded.iter().filter(|past| past.faithful != Faithful::Exactly);
        for past in differing.filter(|_| self.replayed.judgement() != Judgement::FailsAgain) {
            compared(&mut block, past, false);
        }
        block.text()
    }
}

fn lines(lines: &[String]) -> String {
    lines.iter().map(|line| format!("{}\n", line.trim_end())).collect()
}

/// Lists the requests of programs that most likely explain a violation, each with the reason.
fn suspects(explanation: &Explanation, style: Style) -> String {
    let mut block = Block::new(style);
    for Request { title, route, time, text, why, .. } in &explanation.summary.requests {
        block.line(title, &visible(&format!("{route} at {time}: {text}")));
        block.line("", &visible(why));
    }
    block.text()
}

/// Draws the frames that fit side by side, and the nodes that take part in the steps.
fn brief_figure(explanation: &Explanation, columns: usize, style: Style) -> String {
    let is_active = |lane| explanation.rows.iter().any(|row| row.step.is_some() && row.on.contains(&lane));
    // The frames of a stall have no steps, so they keep their sentences.
    let scope = explanation.summary.scope.as_ref();
    let drawn = explanation.figure.as_ref().map_or_default(|whole| {
        let is_guess = !whole.is_disputed && scope.is_none();
        let title = if is_guess {
            style.paint(Tint::Faint, "recent data, which may be unrelated:") + "\n"
        } else {
            String::new()
        };
        title + &figure(&in_one_band(whole.without_bystanders(&is_active), columns), columns, scope.is_some(), style)
    });
    drawn + &String::from_iter(scope.into_iter().flat_map(|scope| wrap_words(scope, columns)).map(|line| line + "\n"))
}

/// Width of a drawing next to its label, in columns.
const COLUMNS: usize = 78;

/// The operations as a drawing, followed by its legend.
fn picture(operations: &[Bar], style: Style) -> Vec<String> {
    let Lanes { picture, legend } = lanes(operations, COLUMNS, style);
    picture.lines().chain(legend.lines()).map(|line| line.strip_prefix("  ").unwrap_or(line).to_owned()).collect()
}

/// `with_event` adds the line of the trace at which the runs diverge.
fn compared(block: &mut Block, past: &Past, with_event: bool) {
    if let Some(version) = &past.other_version {
        block.line("recorded by", &format!("version {version}, not this version"));
    }
    if let Some(left) = &past.left {
        let place = |checkpoint: &Checkpoint| format!("event {} (at {})", grouped(checkpoint.event), checkpoint.at);
        let after = left.after.as_ref().map_or("the start".to_owned(), place);
        let before = left.before.as_ref().map_or("the end".to_owned(), place);
        block.line("recorded", &format!("digest {:016x}; the runs diverge between {after} and {before}", past.digest));
        if let Some(event) = left.event.as_ref().filter(|_| with_event) {
            block.line("event", event);
        }
    }
    faithfulness(block, &past.faithful);
}

/// Adds how closely the replay matches the recorded run, and what is missing.
pub(crate) fn faithfulness(block: &mut Block, faithful: &Faithful) {
    block.line("fidelity", &faithful.sentence());
    let (amiss, parted) = faithful.unmatched();
    block.lines("unmatched", amiss);
    block.lines("afterwards", parted);
}

impl Replayed {
    /// Returns the last line of its report.
    pub fn conclusion(&self) -> String {
        sentence(self).1
    }
}

/// The comparison with the recorded run, in one sentence.
pub(crate) fn sentence(replayed: &Replayed) -> (Tint, String) {
    let verdict = &replayed.verdict;
    let Some(past) = &replayed.recorded else {
        return match (&replayed.wavering, verdict) {
            (Some(_), _) => (Tint::Bad, NONDETERMINISTIC.to_owned()),
            (None, Verdict::Pass) => (Tint::Good, "pass".to_owned()),
            (None, Verdict::Violation(_)) => (Tint::Bad, verdict.to_string()),
            (None, Verdict::AssumptionExceeded(_) | Verdict::Inconclusive(_)) => (Tint::Doubtful, verdict.to_string()),
        };
    };
    let recorded = &past.signature;
    let way = match past.faithful {
        Faithful::Exactly => "exactly as recorded",
        _ if is_hosted(&replayed.protocol) || past.left.is_none() => "in a different run with the same faults",
        _ => "in an equivalent run",
    };
    match replayed.judgement() {
        Judgement::Alone => unreachable!("something was recorded"),
        Judgement::StillFails => (Tint::Bad, format!("still fails, {way}: {recorded}")),
        Judgement::Holds => (Tint::Good, format!("holds: passes, {way}; it used to violate {recorded}")),
        Judgement::Fixed => (Tint::Good, format!("fixed: passes now; the recorded run violated {recorded}")),
        Judgement::FailsAgain => (Tint::Bad, format!("fails again: the fixed violation of {recorded} is back")),
        Judgement::FailsDifferently if past.has_other_cause() => {
            (Tint::Bad, format!("fails differently: {verdict}, with another cause than in the recorded run"))
        }
        Judgement::FailsDifferently => {
            (Tint::Bad, format!("fails differently: {verdict}; the recorded run violated {recorded}"))
        }
        Judgement::Diverged => {
            let place = past.left.as_ref().and_then(|left| left.after);
            let place = place.map_or(1, |same| same.event + 1);
            let what = match (verdict, past.expects) {
                (Verdict::Pass, Expects::Violation) => {
                    format!("a different run passes; the recorded run violated {recorded}")
                }
                _ => format!("{verdict}, as recorded, but in a different run"),
            };
            (Tint::Bad, format!("diverged at event {} or later: {what}", grouped(place)))
        }
        Judgement::Undecided => (Tint::Doubtful, format!("{verdict}; the recorded run violated {recorded}")),
        Judgement::Nondeterministic => (Tint::Bad, NONDETERMINISTIC.to_owned()),
    }
}
