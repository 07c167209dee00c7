//! A chart of a comparison as SVG. Several fit side by side.

use std::fmt::Write;

use shaketable_text::text::chart::Chart;

use super::escape::escaped;
use super::plot::{ANY, dashes, legend};

/// Size of the chart and of its margins, in units of the SVG.
const WIDTH: u64 = 400;
const HEIGHT: u64 = 240;
const LEFT: u64 = 70;
const RIGHT: u64 = 34;
const TOP: u64 = 12;
const BOTTOM: u64 = 44;

/// The width of a letter, and the distance between the y axis and the first value.
const LETTER: u64 = 8;
const INSET: u64 = 12;

/// Draws charts that have the same curves.
pub(super) fn drawn(charts: &[Chart]) -> String {
    let names = charts.iter().take(1).flat_map(|chart| &chart.lines).map(|(name, _)| name.as_str());
    let names = Vec::from_iter(names.enumerate().filter(|(_, name)| !name.is_empty()));
    let legend = if names.is_empty() { String::new() } else { legend(&names) };
    let bound = if charts.iter().any(|chart| chart.limit.is_some()) { " A dashed line is a bound." } else { "" };
    format!(
        "<p>Each bar covers the middle 80% of the seeds.{bound}</p>\n{legend}<div class=\"charts\">\n{}</div>\n",
        String::from_iter(charts.iter().map(one))
    )
}

fn one(chart: &Chart) -> String {
    let (across, bottom, right) = (WIDTH - LEFT - INSET - RIGHT, HEIGHT - BOTTOM, WIDTH - RIGHT);
    let x = |value| LEFT + INSET + chart.x.place(value, across);
    let y = |value| bottom - chart.y.place(value, bottom - TOP);
    let scale = |is_logarithmic| if is_logarithmic { " (log scale)" } else { "" };
    let (head, key) = (escaped(&chart.head), escaped(&chart.key));
    let mut text = format!(
        "<figure>\n<figcaption>{head}{}</figcaption>\n<svg class=\"plot\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" role=\"img\" aria-label=\"{head} by {key}. The table has the numbers.\">\n",
        scale(chart.y.is_logarithmic)
    );
    let mut add = |element: std::fmt::Arguments<'_>| writeln!(text, "{element}").expect(ANY);
    for &tick in &chart.y.ticks {
        let (at, label) = (y(tick), chart.y_label(tick));
        add(format_args!("<line class=\"grid\" x1=\"{LEFT}\" x2=\"{right}\" y1=\"{at}\" y2=\"{at}\"/>"));
        add(format_args!("<text class=\"y\" x=\"{}\" y=\"{}\">{label}</text>", LEFT - 6, at + 4));
    }
    for (place, label) in chart.x_labels(across, LETTER) {
        let at = LEFT + INSET + place;
        add(format_args!("<line class=\"tick\" x1=\"{at}\" x2=\"{at}\" y1=\"{bottom}\" y2=\"{}\"/>", bottom + 5));
        add(format_args!("<text class=\"x\" x=\"{at}\" y=\"{}\">{}</text>", bottom + 19, escaped(&label)));
    }
    let (middle, scale) = (LEFT + INSET + across / 2, scale(chart.x.is_logarithmic));
    add(format_args!("<text class=\"x name\" x=\"{middle}\" y=\"{}\">{key}{scale}</text>", HEIGHT - 7));
    if let Some(at) = chart.limit.map(y) {
        add(format_args!("<line class=\"limit\" x1=\"{LEFT}\" x2=\"{right}\" y1=\"{at}\" y2=\"{at}\"/>"));
    }
    for (place, (_, marks)) in chart.lines.iter().enumerate() {
        let class = place % 8;
        let points = Vec::from_iter(marks.iter().map(|mark| format!("{},{}", x(mark.x), y(mark.y)))).join(" ");
        add(format_args!("<polyline class=\"l{class}\" {}points=\"{points}\"/>", dashes(place)));
        for mark in marks {
            let at = x(mark.x);
            if let Some((low, high)) = mark.spread.map(|(low, high)| (y(low), y(high))) {
                add(format_args!("<polyline class=\"l{class} spread\" points=\"{at},{low} {at},{high}\"/>"));
            }
            add(format_args!("<circle class=\"l{class}\" cx=\"{at}\" cy=\"{}\" r=\"3\"/>", y(mark.y)));
        }
    }
    text + "</svg>\n</figure>\n"
}
