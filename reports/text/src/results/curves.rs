//! A comparison over a number: its rows in that order, and those that meet the bounds.

use std::ops::Range;

use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;

use super::checks::Checklist;
use super::quantity::Quantity;
use super::service::Configuration;
use super::summary::{Outcome, Tested, is_bound};

/// The rows of one scenario that differ only in a number.
pub struct Curve<'a> {
    pub(crate) key: &'a str,
    /// At least two, in ascending order.
    pub(crate) points: Vec<Point<'a>>,
}

pub(crate) struct Point<'a> {
    /// The number, as the user wrote it.
    pub(crate) text: &'a str,
    pub(crate) value: Quantity,
    pub(crate) tested: &'a Tested,
    pub(crate) configuration: &'a Configuration,
}

/// How a row relates to its bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Answer {
    /// It passes, so its bounds hold too.
    Met,
    /// It has missed a bound, or has stopped serving altogether.
    Missed,
    /// It has neither passed nor missed a bound, for example because another check has failed.
    Undecided,
}

/// Returns the curves over the numeric key that gives the longest ones, or the last such key.
pub fn curves<'a>(scenarios: &'a [Tested], checklist: &'a Checklist) -> Vec<Curve<'a>> {
    let rows = Vec::from_iter(scenarios.iter().filter_map(|tested| Some((tested, checklist.configuration(tested)?))));
    let mut keys: Vec<&str> = Vec::new();
    for (key, _) in rows.iter().flat_map(|(_, row)| &row.settings) {
        keys.extend((!keys.contains(&key.as_str())).then_some(key.as_str()));
    }
    let longest = |curves: &Vec<Curve<'_>>| curves.iter().map(|curve| curve.points.len()).max();
    keys.into_iter().filter_map(|key| over(key, &rows)).max_by_key(longest).unwrap_or_default()
}

/// Returns the curves over a key, if all its values are quantities of one unit.
fn over<'a>(key: &'a str, rows: &[(&'a Tested, &'a Configuration)]) -> Option<Vec<Curve<'a>>> {
    let mut curves: Vec<Curve<'a>> = Vec::new();
    for &(tested, configuration) in rows {
        let Some((_, text)) = configuration.settings.iter().find(|(own, _)| own == key) else { continue };
        let point = Point { text, value: Quantity::read(text)?, tested, configuration };
        if curves.first().is_some_and(|curve| curve.points[0].value.suffix != point.value.suffix) {
            return None;
        }
        let own = Curve { key, points: vec![point] };
        match curves.iter_mut().find(|curve| curve.scenario() == own.scenario() && curve.others().eq(own.others())) {
            Some(curve) => curve.points.extend(own.points),
            None => curves.push(own),
        }
    }
    curves.retain(|curve| curve.points.len() > 1);
    curves.iter_mut().for_each(|curve| curve.points.compact_sort_by_key(|point| point.value.amount));
    Some(curves)
}

impl Point<'_> {
    pub(crate) fn answer(&self) -> Answer {
        let Tested { outcome, violations, .. } = self.tested;
        let is_miss = |signature: &str| is_bound(signature) || signature == "liveness/service";
        match outcome {
            Outcome::Passed => Answer::Met,
            Outcome::Violated if violations.iter().any(|found| is_miss(&found.signature)) => Answer::Missed,
            _ => Answer::Undecided,
        }
    }
}

impl<'a> Curve<'a> {
    pub(crate) fn scenario(&self) -> &'a str {
        &self.points[0].configuration.scenario
    }

    /// Returns the settings that all its rows have in common.
    pub(crate) fn others(&self) -> impl Iterator<Item = &'a (String, String)> + use<'a> {
        let key = self.key;
        self.points[0].configuration.settings.iter().filter(move |(own, _)| own != key)
    }

    pub(crate) fn has_bounds(&self) -> bool {
        self.points.iter().all(|point| !point.configuration.bounds.is_empty() && point.tested.sought.is_none())
    }

    pub(crate) fn answers(&self) -> Vec<Answer> {
        self.points.iter().map(Point::answer).collect()
    }

    /// Returns the row next to the limit that has missed a bound.
    pub(crate) fn nearest_miss(&self) -> Option<&'a Tested> {
        let answers = self.answers();
        let met = reliable(&answers).unwrap_or_default();
        let is_missed = |index: &usize| self.points[*index].tested.misses_only_bounds();
        let index = (met.end..answers.len()).find(is_missed).or_else(|| (0..met.start).rfind(is_missed))?;
        Some(self.points[index].tested)
    }

    /// Returns whether the limit says all about a row, because that has only missed a bound.
    pub(crate) fn explains(&self, tested: &Tested) -> bool {
        tested.misses_only_bounds() && self.has_bounds() && self.points.iter().any(|it| std::ptr::eq(it.tested, tested))
    }

    pub(crate) fn json(&self) -> Value {
        let with = |answer| Vec::from_iter(self.points.iter().filter(|it| it.answer() == answer).map(|it| it.text));
        let met = reliable(&self.answers()).map_or(&[][..], |range| &self.points[range]);
        let settings = serde_json::Map::from_iter(self.others().map(|(key, value)| (key.clone(), json!(value))));
        json!({
            "scenario": self.scenario(),
            "settings": settings,
            "key": self.key,
            "lowest": met.first().map(|point| point.text),
            "highest": met.last().map(|point| point.text),
            "met": with(Answer::Met),
            "missed": with(Answer::Missed),
            "undecided": with(Answer::Undecided),
        })
    }
}

/// Returns consecutive values that all meet the bounds: those from the lowest on, or else those up
/// to the highest, or else the most. A lucky value beyond a miss thus never counts as the limit.
pub(crate) fn reliable(answers: &[Answer]) -> Option<Range<usize>> {
    let mut end = 0;
    let stretches = answers.chunk_by(|one, other| one == other).filter_map(|same| {
        end += same.len();
        (same[0] == Answer::Met).then(|| end - same.len()..end)
    });
    stretches.max_by_key(|stretch| (stretch.start == 0, stretch.end == answers.len(), stretch.len()))
}
