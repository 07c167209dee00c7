//! A column of a comparison against the number that it varies. The terminal and pages draw it.

use shaketable_sim::plan::figure::Unit;

use super::limits::name;
use super::notation::Notation;
use super::scale::Scale;
use super::service::ServiceTable;
use super::visible;
use crate::results::curves::Curve;
use crate::results::quantity::Quantity;
use crate::results::service::Configuration;

/// Fewer values show no shape.
const MIN_POINTS: usize = 3;

/// The most charts of a comparison. A column for each node could give a thousand.
const MAX_CHARTS: usize = 12;

/// Values that differ by this factor get a logarithmic axis.
const WIDE: u64 = 50;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Chart {
    /// The heading of the column.
    pub head: String,
    pub key: String,
    pub x: Scale,
    pub y: Scale,
    /// The suffix of the key's [`Quantity`].
    suffix: Option<String>,
    notation: Notation,
    /// The limit of a bound on the column's figure.
    pub limit: Option<u64>,
    /// The name and the marks of each curve.
    pub lines: Vec<(String, Vec<Mark>)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mark {
    pub x: u64,
    pub y: u64,
    /// The range of the middle 80% of the seeds.
    pub spread: Option<(u64, u64)>,
}

/// Returns a chart for each column that has enough values.
pub fn charts(table: &ServiceTable<'_>, curves: &[Curve<'_>]) -> Vec<Chart> {
    table.columns().into_iter().filter_map(|column| Chart::new(table, column, curves)).take(MAX_CHARTS).collect()
}

impl Chart {
    fn new(table: &ServiceTable<'_>, column: usize, curves: &[Curve<'_>]) -> Option<Chart> {
        let (head, first) = (&table.heads[column], curves.first()?);
        let (mut lines, mut notation) = (Vec::new(), Notation::Time);
        for curve in curves {
            let mut marks = Vec::new();
            for point in &curve.points {
                let cell = &table.rows.iter().find(|row| std::ptr::eq(row.tested, point.tested))?.cells[column];
                if let Some(y) = cell.value {
                    marks.push(Mark { x: point.value.amount, y, spread: cell.range });
                    notation = cell.notation;
                }
            }
            lines.push((name(curve, curves), marks));
        }
        lines.iter().find(|(_, marks)| marks.len() >= MIN_POINTS)?;
        let mut limits = curves.iter().flat_map(|curve| &curve.points).map(|point| limit(point.configuration, head));
        let limit = limits.next()?.filter(|first| limits.all(|other| other == Some(*first)));
        let marks = || lines.iter().flat_map(|(_, marks)| marks);
        let ends = |mark: &Mark| [Some(mark.y), mark.spread.map(|(low, _)| low), mark.spread.map(|(_, high)| high)];
        let heights = Vec::from_iter(marks().flat_map(ends).flatten().chain(limit));
        let (x, y) = (x_scale(&Vec::from_iter(marks().map(|mark| mark.x))), y_scale(heights, notation));
        let suffix = first.points[0].value.suffix.clone();
        Some(Chart { head: head.clone(), key: visible(first.key), x, y, suffix, notation, limit, lines })
    }

    pub(crate) fn is_flat(&self) -> bool {
        let mut heights = self.lines.iter().flat_map(|(_, marks)| marks).map(|mark| mark.y);
        heights.next().is_none_or(|first| heights.all(|other| other == first))
    }

    pub fn y_label(&self, value: u64) -> String {
        self.notation.write(value)
    }

    /// Returns the positions and texts of as many values of the key as fit an axis of this length,
    /// on which each letter is `letter` long. It skips as few as it can, at even steps.
    pub fn x_labels(&self, length: u64, letter: u64) -> Vec<(u64, String)> {
        let label = |&amount: &u64| {
            (self.x.place(amount, length), Quantity { amount, suffix: self.suffix.clone() }.to_string())
        };
        let fits = |(left, one): &(u64, String), (right, other): &(u64, String)| {
            2 * (right - left) >= (one.len() + other.len() + 4) as u64 * letter
        };
        let every = |step: usize| Vec::from_iter(self.x.ticks.iter().step_by(step).map(label));
        let mut choices = (1..self.x.ticks.len()).map(every);
        choices.find(|labels| labels.windows(2).all(|pair| fits(&pair[0], &pair[1]))).unwrap_or_default()
    }
}

/// Returns the limit of a row's bound on the figure of a column.
fn limit(row: &Configuration, head: &str) -> Option<u64> {
    let bound = row.bounds.iter().find(|bound| head.rsplit(' ').next() == Some(&bound.figure.to_string()))?;
    // A column has counts in thousandths.
    bound.limit.checked_mul(if bound.figure.unit() == Unit::Count { 1_000 } else { 1 })
}

fn is_wide(least: u64, most: u64) -> bool {
    least > 0 && most / least >= WIDE
}

/// The scale is logarithmic if a linear one would crowd most values into its first quarter.
fn x_scale(values: &[u64]) -> Scale {
    let ticks = Scale::at(values, false).ticks;
    let (least, middle, most) = (ticks[0], ticks[ticks.len() / 2], ticks[ticks.len() - 1]);
    Scale::at(values, least > 0 && middle - least < (most - least) / 4)
}

/// A linear scale starts at zero, unless the figure is a share near 100%.
fn y_scale(mut values: Vec<u64>, notation: Notation) -> Scale {
    let (least, most) = (values.iter().min().copied().unwrap_or(0), values.iter().max().copied().unwrap_or(0));
    match notation {
        Notation::Percentage => values.extend([990_000, 1_000_000]),
        _ if is_wide(least, most) => return Scale::around(&values, true),
        Notation::Time if most == 0 => values.push(1_000_000),
        _ => values.extend([0, 1_000]),
    }
    Scale::around(&values, false)
}
