//! Line plots for HTML pages. A table next to them has the numbers.

use std::fmt::Write;

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::text::scale::{Scale, TICKS};
use shaketable_text::text::service::duration;
use shaketable_text::text::{grouped, percent};

use super::escape::escaped;

pub(super) const ANY: &str = "a string takes any text";

/// Size of the plot and of its margins, in units of the SVG.
const WIDTH: u64 = 760;
const HEIGHT: u64 = 320;
const LEFT: u64 = 74;
const RIGHT: u64 = 150;
const TOP: u64 = 14;
const BOTTOM: u64 = 46;

/// Distance between the names of two lines.
const LINE: u64 = 16;

/// A plot with several lines.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Plot {
    /// One sentence that says what the plot shows.
    pub(crate) title: String,
    pub(crate) x: Axis,
    pub(crate) y: Axis,
    pub(crate) series: Vec<Series>,
}

/// An axis.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Axis {
    pub(crate) name: &'static str,
    /// Whether the scale is logarithmic.
    pub(crate) logarithmic: bool,
    pub(crate) unit: Unit,
}

/// Unit of the numbers on an axis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Unit {
    /// Number of items.
    Count,
    /// Parts per million, written as percentages.
    Share,
    /// Nanoseconds.
    Time,
}

/// A line of the plot.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Series {
    pub(crate) name: String,
    /// Pairs of x and y, ordered by x.
    pub(crate) points: Vec<(u64, u64)>,
}

impl Axis {
    /// Makes an axis for numbers of items.
    pub(crate) fn of_numbers(name: &'static str, logarithmic: bool) -> Axis {
        Axis { name, logarithmic, unit: Unit::Count }
    }

    fn scale(&self, values: &[u64]) -> Scale {
        let exact = Scale::at(values, self.logarithmic);
        // Measured times can be too close together for a label each.
        let is_labelled = exact.ticks.len() <= TICKS && self.logarithmic && self.unit != Unit::Time;
        if is_labelled { exact } else { Scale::around(values, self.logarithmic) }
    }

    fn written(&self, number: u64) -> String {
        match self.unit {
            Unit::Count => grouped(number),
            Unit::Share => percent(number),
            Unit::Time => duration(number),
        }
    }
}

/// The plot as SVG.
pub(super) fn drawn(plot: &Plot) -> String {
    let all = |pick: fn(&(u64, u64)) -> u64| -> Vec<u64> {
        plot.series.iter().flat_map(|series| series.points.iter().map(pick)).collect()
    };
    let (x, y) = (plot.x.scale(&all(|point| point.0)), plot.y.scale(&all(|point| point.1)));
    let (across, down) = (WIDTH - LEFT - RIGHT, HEIGHT - TOP - BOTTOM);
    let at = |(one, other): (u64, u64)| (LEFT + x.place(one, across), TOP + down - y.place(other, down));
    let title = escaped(&plot.title);
    let mut text = format!(
        "<figure>\n<figcaption>{title}</figcaption>\n<svg class=\"plot\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" role=\"img\" aria-label=\"{title} The table has the numbers.\">\n"
    );
    text += &axes(plot, &x, &y, across, down);
    for (place, series) in plot.series.iter().enumerate() {
        let points: Vec<String> =
            series.points.iter().map(|&point| at(point)).map(|(x, y)| format!("{x},{y}")).collect();
        writeln!(text, "<polyline class=\"l{}\" {}points=\"{}\"/>", place % 8, dashes(place), points.join(" "))
            .expect(ANY);
        // Dots would crowd a line with many points.
        for (x, y) in series.points.iter().filter(|_| points.len() <= 12).map(|&point| at(point)) {
            writeln!(text, "<circle class=\"l{}\" cx=\"{x}\" cy=\"{y}\" r=\"3\"/>", place % 8).expect(ANY);
        }
    }
    // Distributions all end at the same height, so a name there would identify none of them.
    if plot.x.unit == Unit::Time {
        let drawn = plot.series.iter().enumerate().filter(|(_, series)| !series.points.is_empty());
        let names = Vec::from_iter(drawn.map(|(place, series)| (place, series.name.as_str())));
        return text + "</svg>\n" + &legend(&names) + "</figure>\n";
    }
    text += &names(plot, |point| at(point).1);
    text + "</svg>\n</figure>\n"
}

/// Returns the attribute that distinguishes lines of the same colour.
pub(super) fn dashes(place: usize) -> String {
    if place < 8 { String::new() } else { format!("stroke-dasharray=\"{} 3\" ", place / 8 * 3) }
}

/// Lists the names of lines, each with its place among all lines.
pub(super) fn legend(names: &[(usize, &str)]) -> String {
    let mut text = "<ul class=\"legend\">\n".to_owned();
    for &(place, name) in names {
        let line = format!("<polyline class=\"l{}\" {}points=\"0,4 32,4\"/>", place % 8, dashes(place));
        writeln!(text, "<li><svg aria-hidden=\"true\">{line}</svg>{}</li>", escaped(name)).expect(ANY);
    }
    text + "</ul>\n"
}

fn axes(plot: &Plot, x: &Scale, y: &Scale, across: u64, down: u64) -> String {
    let mut text = String::new();
    let bottom = TOP + down;
    for &tick in &y.ticks {
        let at = bottom - y.place(tick, down);
        writeln!(text, "<line class=\"grid\" x1=\"{LEFT}\" x2=\"{}\" y1=\"{at}\" y2=\"{at}\"/>", LEFT + across)
            .expect(ANY);
        let label = escaped(&plot.y.written(tick));
        writeln!(text, "<text class=\"y\" x=\"{}\" y=\"{}\">{label}</text>", LEFT - 8, at + 4).expect(ANY);
    }
    for &tick in &x.ticks {
        let at = LEFT + x.place(tick, across);
        writeln!(text, "<line class=\"tick\" x1=\"{at}\" x2=\"{at}\" y1=\"{bottom}\" y2=\"{}\"/>", bottom + 5)
            .expect(ANY);
        let label = escaped(&plot.x.written(tick));
        writeln!(text, "<text class=\"x\" x=\"{at}\" y=\"{}\">{label}</text>", bottom + 19).expect(ANY);
    }
    let (middle, below) = (LEFT + across / 2, HEIGHT - 8);
    writeln!(text, "<text class=\"x name\" x=\"{middle}\" y=\"{below}\">{}</text>", escaped(plot.x.name)).expect(ANY);
    let (left, centre) = (14, TOP + down / 2);
    let name = escaped(plot.y.name);
    writeln!(
        text,
        "<text class=\"x name\" x=\"{left}\" y=\"{centre}\" transform=\"rotate(-90 {left} {centre})\">{name}</text>"
    )
    .expect(ANY);
    text
}

/// The names of the lines, at their right ends, without overlaps.
fn names(plot: &Plot, height: impl Fn((u64, u64)) -> u64) -> String {
    let ends = plot.series.iter().enumerate().filter_map(|(place, series)| {
        let end = series.points.last()?;
        Some((height(*end), place, &series.name))
    });
    let mut ends: Vec<(u64, usize, &String)> = ends.collect();
    ends.compact_sort();
    let mut free = TOP;
    for (at, _, _) in &mut ends {
        *at = (*at).max(free);
        free = *at + LINE;
    }
    // Names that were pushed out at the bottom move up again.
    let mut limit = HEIGHT - BOTTOM + 4;
    for (at, _, _) in ends.iter_mut().rev() {
        *at = (*at).min(limit);
        limit = at.saturating_sub(LINE);
    }
    let mut text = String::new();
    for (at, place, name) in ends {
        let (x, y) = (WIDTH - RIGHT + 10, at + 4);
        writeln!(text, "<text class=\"end l{}\" x=\"{x}\" y=\"{y}\">{}</text>", place % 8, escaped(name)).expect(ANY);
    }
    text
}
