//! The closing lines on what was tested, and what was not.

use shaketable_sim::result::Coverage;

use super::cells::labelled;
use crate::results::checks::Checklist;
use crate::results::evidence::{Evidence, Gap};
use crate::results::summary::{Outcome, Tested};
use crate::text::cells::FEW;
use crate::text::{Style, Tint, visible};

/// Returns the line on what the passing runs have tested, if there are any.
pub(crate) fn tested<'a>(scenarios: impl Iterator<Item = &'a Coverage>, style: Style) -> String {
    let mut sum = Coverage::default();
    scenarios.for_each(|coverage| sum.add(coverage));
    Evidence(&sum).summary().map_or_default(|summary| labelled(Tint::Faint, "tested", &summary, style))
}

/// Returns a line for each remark and each gap. Of many scenarios, only the gaps that prevent a
/// pass or leave a property unchecked are shown.
pub(crate) fn lines(scenarios: &[(&str, &Coverage)], style: Style) -> String {
    let line = |(name, coverage): &(&str, &Coverage)| lines_of(name, coverage, scenarios.len(), &|_| true, style);
    scenarios.iter().map(line).collect()
}

fn lines_of(
    name: &str,
    coverage: &Coverage,
    scenarios: usize,
    is_shown: &dyn Fn(&Gap) -> bool,
    style: Style,
) -> String {
    let place = if scenarios > 1 { format!("in {}: ", visible(name)) } else { String::new() };
    let line = |tint: Tint, label: &str, text: String| labelled(tint, label, &format!("{place}{text}"), style);
    let is_needed =
        |gap: &Gap| is_shown(gap) && (gap.effect.prevents_pass() || gap.needs_declaration() || scenarios <= FEW);
    let gaps = Evidence(coverage).gaps().into_iter().filter(is_needed);
    let remarks = Evidence(coverage).remark_rows().map(|(tint, label, remark)| line(tint, label, remark));
    remarks.chain(gaps.map(|gap| line(Tint::Doubtful, "not tested", gap.text()))).collect()
}

/// Returns the [`lines`] of a sweep. The gaps of a scenario that has an unexpected violation are
/// details, because they change neither its result nor the next step.
pub(crate) fn of_sweep(scenarios: &[Tested], details: bool, style: Style) -> String {
    let line = |tested: &Tested| {
        let is_shown = |gap: &Gap| match tested.outcome {
            _ if details => true,
            Outcome::Violated => tested.misses_only_bounds(),
            // Its block has these.
            Outcome::NothingTested => !gap.effect.prevents_pass(),
            _ => true,
        };
        lines_of(&tested.name, &tested.coverage, scenarios.len(), &is_shown, style)
    };
    scenarios.iter().map(line).collect()
}

/// Returns the longest outage of each scenario, or of many scenarios the longest of all.
pub(crate) fn outages(scenarios: &[Tested], checklist: &Checklist, style: Style) -> String {
    let mut all = Vec::from_iter(scenarios.iter().filter_map(|tested| Some((&tested.name, checklist.outage(tested)?))));
    if scenarios.len() > FEW {
        all = Vec::from_iter(all.into_iter().max_by_key(|(_, (_, outage))| outage.duration));
    }
    let line = |(name, (seed, outage)): (&String, _)| {
        let place = if scenarios.len() > 1 { format!(" of {}", visible(name)) } else { String::new() };
        labelled(Tint::Faint, "max outage", &format!("{outage} in seed {seed}{place}"), style)
    };
    all.into_iter().map(line).collect()
}
