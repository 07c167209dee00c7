//! A comparison of one figure over a number, as a compact table: a row for each curve, and a
//! column for each value.

use super::cells::{faint, plain, total_width};
use super::chart_plot::MARKS;
use super::limits::name;
use super::service::{ABSENT, ServiceTable};
use super::{Cell, Style, Tint, visible};
use crate::invocation::line_width;
use crate::results::curves::{Answer, Curve, Point};

const WIDTH: usize = 100;

/// Returns the table, unless the comparison has other rows or figures, or other results than passes
/// and missed bounds, or is too wide.
pub(super) fn table(service: &ServiceTable<'_>, curves: &[Curve<'_>], style: Style) -> Option<String> {
    let first = curves.first().filter(|_| service.heads.len() == 1 && curves.len() <= MARKS.len())?;
    let values = |curve: &Curve<'_>| Vec::from_iter(curve.points.iter().map(|point| visible(point.text)));
    let is_plain = |point: &Point<'_>| point.answer() == Answer::Met || point.tested.misses_only_bounds();
    if curves.len() * first.points.len() != service.rows.len()
        || !curves.iter().all(|curve| values(curve) == values(first) && curve.points.iter().all(is_plain))
    {
        return None;
    }
    let cell = |point: &Point<'_>| {
        let row = service.rows.iter().find(|row| std::ptr::eq(row.tested, point.tested));
        let text = row.and_then(|row| row.cells[0].text()).unwrap_or_else(|| ABSENT.to_owned());
        match point.answer() {
            Answer::Missed => Cell { text: format!("✗ {text}"), tint: Tint::Bad },
            _ => plain(text),
        }
    };
    let end = || plain(String::new());
    let heads = [visible(first.key)].into_iter().chain(values(first)).map(faint);
    let mut rows = vec![Vec::from_iter(heads.chain([end()]))];
    for (curve, mark) in curves.iter().zip(MARKS) {
        let label =
            if curves.len() == 1 { service.heads[0].clone() } else { format!("{mark} {}", name(curve, curves)) };
        rows.push([plain(label)].into_iter().chain(curve.points.iter().map(cell)).chain([end()]).collect());
    }
    (total_width(&rows) <= line_width(WIDTH)).then(|| super::table(&rows, style))
}
