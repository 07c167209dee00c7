//! The result of `ci` for a terminal, in parts: scenarios, regression cases, fresh seeds. The
//! most serious part comes first, and each begins with its failures.

use std::cmp::Reverse;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::result::Coverage;

use crate::Exit;
use crate::results::checks::Checklist;
use crate::results::ci::{Ci, Examined};
use crate::results::evidence::Evidence;
use crate::results::summary::{Outcome, Tested};
use crate::text::failure;
use crate::text::report_block::Block;
use crate::text::service::ServiceTable;
use crate::text::summary::{gaps, properties, uncounted};
use crate::text::{Style, Tint, counted, evidence, grouped};

impl Checklist {
    /// Lists what a scenario has not checked or tested, one item per line.
    pub fn omissions(&self, tested: &Tested) -> Vec<String> {
        let unchecked = self.gaps(tested).into_iter().map(|gap| format!("not tested: {gap}"));
        let untested = Evidence(&tested.coverage).gaps().into_iter().map(|gap| format!("not tested: {}", gap.text()));
        unchecked.chain(untested).collect()
    }

    /// The result of `ci` for a terminal.
    pub fn ci_human(&self, ci: &Ci, style: Style) -> String {
        let own: Vec<Tested> = ci.own.iter().map(|examined| examined.tested.clone()).collect();
        let mut parts = Vec::new();
        if !own.is_empty() || ci.regressions.asked == 0 {
            parts.push(self.part("scenarios", &ci.own, gaps(&own, self, style), style));
        }
        if ci.regressions.asked > 0 {
            let (table, failures) = self.regression_parts(&ci.regressions, style);
            let head = format!("{}\n", style.paint(Tint::Strong, "regression cases"));
            let texts = Vec::from_iter(failures.into_iter().rev().chain([head]).chain(table));
            parts.push((ci.regressions.exit(), texts.join("\n")));
        }
        if let Some(fresh) = &ci.fresh {
            parts.push(self.part(&format!("fresh seeds from {}", fresh.from), &fresh.scenarios, String::new(), style));
        }
        parts.compact_sort_by_key(|(exit, _)| Reverse(*exit));
        let mut texts: Vec<String> = parts.into_iter().map(|(_, text)| text).collect();
        texts.extend(ci.left_out().map(|left| format!("{}\n", style.paint(Tint::Doubtful, &left))));
        texts.join("\n")
    }

    fn part(&self, head: &str, scenarios: &[Examined], unchecked: String, style: Style) -> (Exit, String) {
        let tested: Vec<Tested> = scenarios.iter().map(|examined| examined.tested.clone()).collect();
        let exit = scenarios.iter().map(Examined::exit).fold(Exit::Pass, Exit::or);
        let mut order: Vec<&Tested> = tested.iter().collect();
        order.compact_sort_by_key(|tested| Reverse(tested.outcome.exit()));
        let blocks = order.into_iter().flat_map(|tested| failure::blocks(tested, false, style).into_iter().rev());
        let mut parts = Vec::from_iter(blocks.map(Block::text));
        parts.extend([
            format!("{}\n", style.paint(Tint::Strong, head)),
            self.results(&tested, style),
            properties(&tested, style),
            ServiceTable::new(&tested, self).note_lines(style) + &evidence::of_sweep(&tested, style) + &unchecked,
            format!("{}\n", sentence(scenarios, style)),
        ]);
        parts.retain(|part| !part.is_empty());
        (exit, parts.join("\n"))
    }
}

fn sentence(scenarios: &[Examined], style: Style) -> String {
    let all = scenarios.len() as u64;
    let bad = scenarios.iter().filter(|examined| examined.exit() != Exit::Pass).count() as u64;
    let left = scenarios.iter().filter(|examined| examined.tested.outcome == Outcome::Unfinished).count() as u64;
    let (seeds, _) = seeds(scenarios);
    let (of, seeds) = (counted(all, "scenario"), counted(seeds, "seed"));
    let more = if left > 0 { format!("; {} not finished", grouped(left)) } else { String::new() };
    let more = more + &uncounted(scenarios.iter().map(|examined| &examined.tested));
    match (all, bad) {
        (0, _) => style.paint(Tint::Doubtful, "no scenario ran"),
        (_, 0) if left == all => style.paint(Tint::Doubtful, "no scenario finished"),
        (_, 0) if left > 0 => {
            style.paint(Tint::Doubtful, &format!("{} of {of} as expected, over {seeds}{more}", grouped(all - left)))
        }
        (_, 0) => style.paint(Tint::Good, &format!("{of} as expected, over {seeds}{more}")),
        _ => style.paint(Tint::Bad, &format!("{} of {of} not as expected, over {seeds}{more}", grouped(bad))),
    }
}

/// Number of seeds and of events in all scenarios.
fn seeds(scenarios: &[Examined]) -> (u64, u64) {
    let ran = scenarios.iter().map(|examined| examined.tested.seeds.ran).sum();
    let mut coverage = Coverage::default();
    scenarios.iter().for_each(|examined| coverage.add(&examined.tested.coverage));
    (ran, coverage.events)
}
