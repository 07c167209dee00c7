//! The faults that a failure of programs needs, for a terminal.

use super::report_block::Block;
use crate::cause::faults::brief;
use crate::results::needed_faults::{FaultComparison, NeededFaults};
use crate::text::{Style, Tint, counted};

/// A longer list of untested faults explains nothing.
pub(super) const MAX_UNTESTED: usize = 4;

/// Adds the faults to a block. `remedy` says how to finish an incomplete search.
pub(super) fn add(block: &mut Block, faults: &NeededFaults, remedy: &str) {
    let lines: Vec<String> = faults.remaining.iter().map(|fault| brief(fault)).collect();
    let removed = (faults.removed > 0).then(|| format!("{} removed", counted(faults.removed, "unneeded fault")));
    let rates = faults.comparison.map(|FaultComparison { seeds, failures }| {
        let (all, one) = if lines.len() == 1 { ("it", "it") } else { ("them", "any one") };
        format!("other seeds: {failures} of {seeds} fail with {all}, and 0 of {seeds} without {one}")
    });
    if !faults.is_minimal {
        let remaining = format!("{}, not yet shown to be necessary", counted(lines.len() as u64, "fault"));
        block.line("faults", &removed.map_or(remaining.clone(), |removed| format!("{remaining}; {removed}")));
        block.lines_below(if lines.len() <= MAX_UNTESTED { &lines } else { &[] });
        block.lines_below(rates.as_slice());
        return block.line("", remedy);
    }
    match lines.is_empty() {
        true => block.line("needs", "no fault"),
        false => block.lines("needs", &lines),
    }
    block.lines_below(rates.as_slice());
    block.lines_below(removed.as_slice());
}

/// The first result of `blame` for programs. `reproduce` and `page` refer to the reduced case.
pub fn needed_faults_text(
    signature: &str,
    (faults, is_cut_short): (&NeededFaults, bool),
    (reproduce, page): (Option<&str>, Option<&str>),
    style: Style,
) -> String {
    let mut block = Block::new(style);
    block.title(Tint::Bad, "necessary faults", signature);
    let remedy = match is_cut_short {
        true => "the search was stopped; raise its time limit with `--for`",
        false => "the failure is too rare for a comparison, so a fault may only shift its timing",
    };
    add(&mut block, faults, remedy);
    reproduce.into_iter().for_each(|command| block.reproduce(command));
    page.into_iter().for_each(|page| block.page(page));
    block.text()
}
