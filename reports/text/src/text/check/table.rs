//! The table of consistency levels, and the anomalies of transactions.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::first_items;

use super::{Extent, indented, omitted, paragraph};
use crate::results::check::{Act, Anomaly, Clash, Exclusion, Finding, Findings, Judged, Violation};
use crate::text::columns::{cut, cut_middle};
use crate::text::{Style, Tint};

/// Maximum number of items in a list on a screen.
const MOST_LISTED: usize = 6;

/// Maximum length of a line of evidence on a screen, in columns.
const LONGEST_EVIDENCE: usize = 140;

impl Exclusion {
    /// The problem in a few words, with its name in the literature.
    pub(super) fn sentence(&self) -> String {
        match self.pattern {
            Some(pattern) => format!("{} ({pattern})", self.gist),
            None => self.gist.to_owned(),
        }
    }
}

/// One line for each level. The full extent adds the evidence against those that are not selected.
///
/// - A reason that is too long for the line of an inconclusive level follows the table.
/// - Empty if the result is the same for all levels.
/// - Evidence that is drawn above, or shown for the level before, is not repeated.
pub(super) fn levels(findings: &Findings, extent: Extent, width: usize, style: Style) -> String {
    let Findings { levels, asked, .. } = findings;
    if levels.windows(2).all(|pair| sign(&pair[0].verdict) == sign(&pair[1].verdict)) {
        return match levels.as_slice() {
            [Finding { verdict: Judged::Violated(_), .. }, .., last] => {
                let (sign, tint) = sign(&last.verdict);
                format!("  {} all other levels are violated too, down to {}\n", style.paint(tint, sign), last.level)
            }
            _ => String::new(),
        };
    }
    let widest = levels.iter().map(|finding| finding.level.len()).max().unwrap_or(0);
    let mut text = String::new();
    let mut told: Vec<&Act> = Vec::new();
    let mut reason = "";
    let mut doubts = String::new();
    for Finding { level, verdict } in levels {
        let room = if extent == Extent::Screen { width.saturating_sub(widest + 6) } else { usize::MAX };
        let said = match verdict {
            Judged::Violated(Violation::Exclusion(found)) => {
                let sentence = found.sentence();
                found.pattern.filter(|_| crate::text::width(&sentence) > room).map_or(sentence, str::to_owned)
            }
            Judged::Violated(Violation::Anomaly(name)) => (*name).to_owned(),
            Judged::Undecided { why, .. } if level != asked && std::mem::replace(&mut reason, why) != why => {
                if crate::text::width(why) <= room {
                    why.clone()
                } else {
                    doubts += &paragraph(&format!("{level} is inconclusive: {why}"), width);
                    String::new()
                }
            }
            _ => String::new(),
        };
        let (sign, tint) = sign(verdict);
        let said = crate::text::wrapped(cut(&said, room).split(' ').map(str::to_owned), widest + 6, width);
        let line = format!("  {} {level:widest$}  {said}", style.paint(tint, sign));
        text += &format!("{}\n", line.trim_end());
        let Judged::Violated(Violation::Exclusion(found)) = verdict else { continue };
        let story = all(found);
        if extent == Extent::Full && level != asked && told != story {
            story.iter().for_each(|act| text += &indented(8, &act_line(act), width));
        }
        for clash in found.clashes.iter().filter(|_| extent == Extent::Full || level == asked) {
            text += &indented(8, &clash.sentence(), width);
            if extent == Extent::Full && clash.story.iter().collect::<Vec<_>>() != story {
                clash.story.iter().for_each(|act| text += &indented(10, &act_line(act), width));
            }
        }
        told = story;
    }
    text += &doubts;
    let is_unexplained =
        |Finding { verdict, .. }: &Finding| matches!(verdict, Judged::Violated(_)) && verdict != findings.decisive();
    if extent == Extent::Screen && levels.iter().any(is_unexplained) {
        text += &paragraph("`--level LEVEL` explains another level", width);
    }
    text
}

fn sign(verdict: &Judged) -> (&'static str, Tint) {
    match verdict {
        Judged::Holds { .. } => ("✓", Tint::Good),
        Judged::Violated(_) => ("✗", Tint::Bad),
        Judged::Undecided { .. } => ("?", Tint::Doubtful),
    }
}

/// All operations of an exclusion, in the order of their invocation.
fn all(found: &Exclusion) -> Vec<&Act> {
    let mut all: Vec<&Act> = found.story.iter().chain(&found.culprit).collect();
    all.compact_sort_by_key(|act| act.from.order);
    all
}

fn act_line(act: &Act) -> String {
    format!("{}: {} ({})", act.process, act.shown(), act.lines())
}

impl Clash {
    fn sentence(&self) -> String {
        format!("{} cannot be satisfied together", self.guarantees.join(" and "))
    }
}

/// The anomalies. On a screen, only the one that violates the selected level has its evidence.
pub(super) fn anomalies(findings: &Findings, extent: Extent, width: usize) -> String {
    let is_decisive = |anomaly: &Anomaly| *findings.decisive() == Judged::Violated(Violation::Anomaly(anomaly.name));
    let decisive = findings.anomalies.iter().position(is_decisive);
    let (mut parts, mut others) = (Vec::new(), Vec::new());
    for (place, found) in findings.anomalies.iter().enumerate() {
        if extent == Extent::Full || Some(place) == decisive {
            parts.push(anomaly(found, extent, width));
        } else if !others.contains(&found.name) {
            others.push(found.name);
        }
    }
    if !others.is_empty() {
        let others = first_items(&others, MOST_LISTED, ", ");
        let found = if decisive.is_some() { "also found" } else { "found" };
        parts.push(paragraph(&format!("{found}: {others}; `--report FILE` has the evidence"), width));
    }
    parts.join("\n")
}

/// An anomaly with its evidence and its transactions.
fn anomaly(anomaly: &Anomaly, extent: Extent, width: usize) -> String {
    let Anomaly { name, gist, source, evidence, transactions } = anomaly;
    let head = if name == gist { (*name).to_owned() } else { format!("{name}, {gist}") };
    let mut text = paragraph(&format!("{head} ({source})"), width);
    let transactions = Vec::from_iter(transactions.iter().map(|(name, act)| format!("{name}, {}", act_line(act))));
    for (lines, noun) in [(evidence, "more line"), (&transactions, "more transaction")] {
        let most = extent.limit(MOST_LISTED);
        for line in lines.iter().take(most) {
            text += &indented(4, &cut_middle(line, extent.limit(LONGEST_EVIDENCE)), width);
        }
        text += &omitted(lines.len().saturating_sub(most), noun, 4, width);
    }
    text
}
