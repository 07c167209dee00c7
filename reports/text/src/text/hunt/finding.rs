//! The block of a hunt's finding. A hunt of programs has stored all that it needs.

use super::is_to_review;
use crate::cause::faults;
use crate::hosted::is_hosted;
use crate::results::hunt::HuntFinding;
use crate::text::mark::Mark;
use crate::text::program_facts::{brief, facts};
use crate::text::report_block::Block;
use crate::text::synopsis::Synopsis;
use crate::text::{Style, counted};

const MAX_FAULTS: usize = 4;

impl Synopsis {
    /// Describes a failure of programs.
    pub fn of_programs(finding: &HuntFinding) -> Synopsis {
        let mut lines = finding.summary.as_deref().unwrap_or(&finding.cause).lines();
        let sentence = lines.next().and_then(|line| line.split(" (detected ").next()).filter(|line| !line.is_empty());
        let sentence = brief(sentence.unwrap_or(&finding.signature));
        // The overlap of a race takes the place of a fault.
        let is_race = finding.signature.starts_with("race/");
        let faults =
            finding.faults.as_ref().filter(|_| !is_race).map_or_default(|needed| match &needed.remaining[..] {
                [] => vec!["none".to_owned()],
                remaining => fault_lines(remaining.iter().map(|fault| of_programs(fault)).collect()),
            });
        // The trial may name faults that the case no longer has.
        let is_whole = finding.faults.as_ref().is_none_or(|needed| needed.removed == 0);
        let trial = finding.trial.iter().filter(|_| is_whole).map(|trial| ("found by".to_owned(), trial.clone()));
        let facts = trial.map(|(label, text)| (label, brief(&text))).chain(facts(&finding.signature, lines)).collect();
        Synopsis { sentence, faults, facts, ..Synopsis::default() }
    }

    /// Returns the report on a finding, and an empty line.
    pub fn text(&self, finding: &HuntFinding, style: Style) -> String {
        let mark = if is_to_review(finding) { Mark::Review } else { Mark::Fail };
        let first = finding.first.as_ref().filter(|_| !is_hosted(&finding.protocol));
        let found = Vec::from_iter(first.map(|first| format!("{}, seed {}", first.scenario, finding.seed)));
        with_links(self.block(mark, &finding.signature, &found, style), finding)
    }

    /// Returns the lines that correct an earlier report, whose case has been simplified since.
    pub fn update_text(&self, headline: &str, finding: &HuntFinding, style: Style) -> String {
        let mut block = Block::finding(Mark::Update, headline, style);
        block.lines(if self.faults.len() == 1 { "fault" } else { "faults" }, &self.faults);
        with_links(block, finding)
    }
}

fn with_links(mut block: Block, finding: &HuntFinding) -> String {
    block.reproduce(&finding.reproduce);
    finding.page.iter().for_each(|page| block.page(page));
    block.text() + "\n"
}

/// Returns the label and the time of a fault. For programs, `crash` would suggest the end of a
/// process.
fn of_programs(fault: &str) -> (String, String) {
    let (label, time) = faults::with_time(fault);
    (label.strip_prefix("crash ").map_or(label.clone(), |target| format!("power loss of {target}")), time)
}

/// Lists the last faults, given their labels and times. Repetitions of one share its line.
fn fault_lines(faults: Vec<(String, String)>) -> Vec<String> {
    let mut groups: Vec<(String, String, usize)> = Vec::new();
    for (label, time) in faults {
        match groups.iter_mut().find(|(known, ..)| *known == label) {
            Some((.., count)) => *count += 1,
            None => groups.push((label, time, 1)),
        }
    }
    let omitted = groups.drain(..groups.len().saturating_sub(MAX_FAULTS)).map(|(.., count)| count).sum::<usize>();
    let line = |(label, time, count): (String, String, usize)| match count {
        1 => format!("{label}{time}"),
        _ => format!("{label}{time}, and {}", counted(count as u64 - 1, "more time")),
    };
    let others = (omitted > 0).then(|| format!("({} not shown)", counted(omitted as u64, "fault")));
    groups.into_iter().map(line).chain(others).collect()
}
