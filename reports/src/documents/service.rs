//! The service that clients received: a table, and the distributions of all its rows.

use shaketable_text::results::curves::Curve;
use shaketable_text::results::histogram::Histogram;
use shaketable_text::results::service::{MILLION, ServiceFigures, ratio};
use shaketable_text::text::cells::FEW;
use shaketable_text::text::chart::charts;
use shaketable_text::text::limits;
use shaketable_text::text::service::{ABSENT, SPREAD, ServiceTable};
use shaketable_text::text::summary::result;

use super::format::{Axis, Cell, Head, Part, Plot, Section, Series, Table, Unit};

const LEGEND: &str = "p50 and p99 are the latency of all operations. Failover is the longest time without a leader \
    in the median of the seeds that lost one, and outage the longest without a success in the median seed. \
    Downtime is the sum of all outages, in the mean seed.";

pub(super) fn section(service: &ServiceTable<'_>, curves: &[Curve<'_>]) -> Option<Section> {
    service.rows.first()?;
    let columns = service.columns();
    let mut table = Table::new(["configuration", "result", "#seeds"]);
    table.heads.extend(columns.iter().map(|&column| Head { text: service.heads[column].clone(), number: true }));
    let mut worst = Table::new(["configuration", "replay the seed with the longest outage or failover"]);
    for row in &service.rows {
        let (name, result) = (Cell::code(service.name(row)), result(row.tested));
        worst.rows.extend(row.configuration.worst.iter().map(|command| vec![name.clone(), Cell::code(command)]));
        let mut cells = vec![name, Cell::new(result.text).tinted(result.tint), Cell::number(row.tested.seeds.ran)];
        for cell in columns.iter().map(|&column| &row.cells[column]) {
            cells.push(Cell::new(cell.text().as_deref().unwrap_or(ABSENT)).with_note(&cell.spread()));
        }
        table.rows.push(cells);
    }
    let mut parts = Vec::from_iter(
        limits::sentences(curves).iter().map(|text| Part::Text(format!("Limit: {}.", text.replace('`', "")))),
    );
    parts.extend([Part::Charts(charts(service, curves)), Part::Table(table)]);
    let spread = if service.is_comparison || service.is_selected {
        format!(" Below each figure is {SPREAD}.")
    } else {
        String::new()
    };
    parts.extend((!columns.is_empty()).then(|| Part::Text(LEGEND.to_owned() + &spread)));
    // Hundreds of unrelated scenarios would make these unreadable.
    if service.is_comparison || service.rows.len() <= FEW {
        parts.extend(service.notes().iter().map(|note| Part::Text(format!("Note: {note}."))));
        parts.push(plot(service, "Distribution of latency.", "latency", |figures| &figures.latency));
        parts.push(plot(
            service,
            "Distribution of failover times.",
            "longest time without a leader in a seed",
            |all| &all.failover,
        ));
    }
    parts.push(Part::Table(worst));
    Section::of(if service.is_comparison { "Comparison" } else { "Service to clients" }, parts)
}

fn plot(service: &ServiceTable<'_>, title: &str, name: &'static str, of: fn(&ServiceFigures) -> &Histogram) -> Part {
    let mut series = Vec::new();
    for row in &service.rows {
        let (histogram, mut points, mut share) = (of(&row.configuration.figures), Vec::new(), 0);
        // The start and the end of a run cut a few waits short, and those would stretch the axis.
        let least = histogram.percentile(1).unwrap_or(0).max(1);
        let count = histogram.count();
        for (bound, total) in histogram.cumulative() {
            let before = std::mem::replace(&mut share, ratio(total, count, MILLION).unwrap_or(0));
            if bound >= least {
                points.extend([(bound, before), (bound, share)]);
            }
        }
        // A row without values keeps its place, so that it has the same colour in each plot.
        series.push(Series { name: service.name(row), points });
    }
    if series.iter().all(|series| series.points.is_empty()) {
        series.clear();
    }
    Part::Plot(Plot {
        title: title.to_owned(),
        x: Axis { name, logarithmic: true, unit: Unit::Time },
        y: Axis { name: "cumulative share", logarithmic: false, unit: Unit::Share },
        series,
    })
}
