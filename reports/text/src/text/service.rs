//! The table of the service that clients received, with one row for each configuration.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::plan::figure::Unit;
use shaketable_sim::result::remark::RemarkKind;

use super::cells::{faint, labelled, plain, result_lines, total_width, with_result};
use super::columns::padded;
use super::notation::{Notation, Reading};
use super::{Cell, Style, Tint, counted, grouped, table, visible, width};
use crate::invocation::line_width;
use crate::results::checks::Checklist;
use crate::results::columns::Distribution;
use crate::results::evidence::{Evidence, Gap};
use crate::results::service::{Configuration, MILLION, ServiceFigures};
use crate::results::summary::Tested;
use crate::results::summary::is_bound;

/// A wider table is split in two, before the column [`FAILOVER`].
const WIDTH: usize = 132;
const FAILOVER: usize = 5;

pub const HEADS: [&str; 10] =
    ["succeeded", "ops/s", "p50", "p99", "messages/op", "failover", "max failover", "outage", "max outage", "downtime"];

pub const SPREAD: &str = "the middle 80% of the seeds: half their range (±), or the range if that is too wide";

/// Stands for a figure or a setting that a row lacks.
pub const ABSENT: &str = "-";

pub fn duration(nanos: u64) -> String {
    Notation::Time.write(nanos)
}

fn cell(value: Option<u64>, range: Option<(u64, u64)>, notation: Notation) -> Reading {
    Reading { value, range, notation }
}

/// Returns the heading and the cell of each selected column. A heading of the default table keeps
/// its meaning, and pools the operations of all seeds.
pub fn selected_cells(figures: &ServiceFigures) -> Vec<(String, Reading)> {
    let usual = cells(figures);
    let one = |column: &Distribution| {
        let notation = match column.unit {
            Unit::Nanoseconds => Notation::Time,
            Unit::Ppm => Notation::Percentage,
            Unit::Millionths => Notation::SmallPercentage,
            Unit::Thousandths => Notation::Decimal,
            Unit::Count if column.summary().0 < Some(10_000) => Notation::Hundredths,
            Unit::Count if column.summary().0 < Some(1_000_000) => Notation::Tenths,
            Unit::Count => Notation::Whole,
        };
        let (value, range) = column.summary();
        let pooled = HEADS.iter().position(|head| *head == column.head).map(|index| usual[index]);
        (visible(&column.head), pooled.unwrap_or_else(|| cell(value, range, notation)))
    };
    figures.columns().map(one).collect()
}

/// Returns the value and the spread for each of the [`HEADS`].
pub fn cells(figures: &ServiceFigures) -> [Reading; 10] {
    let [failed, rate, p50, p99, messages] = figures.overall();
    let [of_failed, of_rate, of_p50, of_p99, of_messages] = figures.by_seed.each_ref().map(|all| all.middle());
    let succeeded = |failed| MILLION.saturating_sub(failed);
    [
        cell(
            failed.map(succeeded),
            of_failed.map(|(low, high)| (succeeded(high), succeeded(low))),
            Notation::Percentage,
        ),
        cell(rate, of_rate, Notation::Decimal),
        cell(p50, of_p50, Notation::Time),
        cell(p99, of_p99, Notation::Time),
        cell(messages, of_messages, Notation::Tenths),
        cell(figures.failover.percentile(50), figures.failover.middle(), Notation::Time),
        cell(figures.failover.percentile(100), None, Notation::Time),
        cell(figures.outage.percentile(50), figures.outage.middle(), Notation::Time),
        cell(figures.outage.percentile(100), None, Notation::Time),
        cell(figures.downtime.sum.checked_div(figures.downtime.count()), figures.downtime.middle(), Notation::Time),
    ]
}

/// Returns the caveats about the requests that clients sent late, or not at all.
fn unsent_notes(figures: &ServiceFigures) -> Vec<String> {
    let [dropped, queued] = figures.unsent();
    let notes = [
        (
            dropped,
            MILLION / 100,
            "of the arrivals were dropped, so the latencies are lower bounds; `clients.rate` queues them",
        ),
        (
            queued,
            MILLION / 10,
            "of the arrivals queued for a client; unless the cluster is saturated, raise `clients.count`",
        ),
    ];
    let noted = notes.into_iter().filter(|(share, threshold, _)| share > threshold);
    noted.map(|(share, _, text)| format!("{}% {text}", share / 10_000)).collect()
}

/// Returns the caveats without which the figures would mislead.
pub fn notes(tested: &Tested, configuration: &Configuration) -> Vec<String> {
    let (figures, mut notes) = (&configuration.figures, Vec::new());
    // The failover has notes of its own.
    let is_failover = |column: &Distribution| column.head.ends_with("failover");
    let is_studied = !configuration.settings.is_empty() || figures.columns().next().is_some();
    if let Some(startups) = configuration.shared_startups.filter(|_| is_studied || figures.failover.count() > 1) {
        let startups = counted(startups, "start-up");
        notes.push(format!(
            "the seeds share {startups}, so they are not independent; set `program.seeds-per-startup=1`"
        ));
    }
    for column in figures.columns().filter(|column| !is_failover(column)) {
        let (head, some, all) = (visible(&column.head), grouped(column.seeds()), grouped(figures.runs()));
        if column.seeds() == 0 {
            notes.push(format!("no seed has `{head}`; check that it applies to the protocol and the faults"));
        } else if column.seeds() < figures.runs() {
            notes.push(format!("`{head}` describes only the {some} of {all} seeds that have it"));
        }
        if let Some(needed) = column.seeds_needed().filter(|needed| (1..*needed).contains(&column.seeds())) {
            notes.push(format!("`{head}` is an extreme of these seeds; it needs at least {}", grouped(needed)));
        }
        if column.lower_bounds > 0 {
            notes.push(format!("`{head}` includes a wait that never ended in {}", counted(column.lower_bounds, "run")));
        }
    }
    notes.extend(unsent_notes(figures));
    if figures.timeout_bound > figures.runs() / 2 {
        notes.push("the clients' own timeout may dominate the outage; compare a lower `clients.timeout`".to_owned());
    }
    if figures.unfinished_outages > 0 {
        notes.push(format!("an outage never ended in {}", counted(figures.unfinished_outages, "run")));
    }
    let shows_failover = figures.columns().next().is_none() || figures.columns().any(is_failover);
    if shows_failover && (1..figures.runs()).contains(&figures.failover.count()) {
        let (some, all) = (grouped(figures.failover.count()), grouped(figures.runs()));
        notes.push(format!("the failover describes only the {some} of {all} seeds that lost a leader"));
    }
    if figures.unfinished > 0 {
        let runs = counted(figures.unfinished, "run");
        notes.push(format!("the failover never ended in {runs}"));
    }
    if figures.restored_quorums > 0 {
        let runs = counted(figures.restored_quorums, "run");
        notes.push(format!("in {runs}, a permanent fault left no healthy quorum, so the heal ended it"));
    }
    // Bounds are judged at the end of a run.
    if (tested.violations.iter().any(|found| !is_bound(&found.signature)) || tested.exceeded.is_some())
        && figures.runs() > 0
    {
        notes.push("the figures include runs with violations, which may end early".to_owned());
    }
    let (some, all) = (grouped(figures.runs()), grouped(tested.seeds.ran));
    match (figures.runs(), tested.coverage.evidence.skipped_faults.is_empty()) {
        (0, false) => notes.push("there are no figures, because no seed had all the stated faults".to_owned()),
        (0, true) => {}
        (runs, _) if runs == tested.seeds.ran => {}
        (_, false) => {
            notes.push(format!("the figures describe the {some} of {all} seeds that had all the stated faults"))
        }
        (_, true) => notes.push(format!("only {some} of the seeds have figures")),
    }
    notes
}

pub struct Row<'a> {
    pub tested: &'a Tested,
    pub configuration: &'a Configuration,
    /// The values of the table's keys.
    pub(crate) values: Vec<String>,
    /// The value and the spread for each of the table's headings.
    pub cells: Vec<Reading>,
}

pub struct ServiceTable<'a> {
    /// The keys in which the rows differ.
    pub(crate) keys: Vec<String>,
    /// The [`HEADS`], or the selected columns.
    pub heads: Vec<String>,
    /// Whether the user has selected the columns.
    pub is_selected: bool,
    pub rows: Vec<Row<'a>>,
    /// Whether some scenario has several configurations.
    pub is_comparison: bool,
}

/// Gives the rows the cells of the columns that any of them has selected. Returns their headings.
fn select_columns(rows: &mut [Row<'_>]) -> Option<Vec<String>> {
    let mut columns = Vec::from_iter(rows.iter().flat_map(|row| row.configuration.figures.columns()));
    columns.compact_sort_by_key(|column| column.place);
    let mut heads: Vec<String> = Vec::new();
    for head in columns.into_iter().map(|column| visible(&column.head)) {
        heads.extend((!heads.contains(&head)).then_some(head));
    }
    heads.first()?;
    for row in rows {
        let own = selected_cells(&row.configuration.figures);
        let find = |head: &String| own.iter().find(|(known, _)| known == head).map(|(_, cell)| *cell);
        row.cells = heads.iter().map(|head| find(head).unwrap_or_default()).collect();
    }
    Some(heads)
}

impl<'a> ServiceTable<'a> {
    pub fn new(scenarios: &'a [Tested], checklist: &'a Checklist) -> ServiceTable<'a> {
        let row = |tested| {
            let configuration = checklist.configuration(tested)?;
            Some(Row { tested, configuration, values: Vec::new(), cells: cells(&configuration.figures).into() })
        };
        let mut rows = Vec::from_iter(scenarios.iter().filter_map(row));
        let selected = select_columns(&mut rows);
        let (is_selected, heads) = (selected.is_some(), selected.unwrap_or_else(|| HEADS.map(str::to_owned).into()));
        let is_comparison =
            rows.windows(2).any(|pair| pair[0].configuration.scenario == pair[1].configuration.scenario);
        let mut keys: Vec<&str> = Vec::new();
        for (key, _) in rows.iter().flat_map(|row| &row.configuration.settings) {
            if !keys.contains(&key.as_str()) {
                keys.push(key);
            }
        }
        let mut table = ServiceTable { keys: Vec::new(), heads, is_selected, rows, is_comparison };
        table.add_key("scenario", &|row| Some(&row.scenario));
        let last_part = |key: &'a str| key.rsplit('.').next().unwrap_or(key);
        for key in &keys {
            let is_unique = keys.iter().all(|other| other == key || last_part(other) != last_part(key));
            let is_clear =
                last_part(key).parse::<u64>().is_err() && table.heads.iter().all(|head| head != last_part(key));
            let head = if is_unique && is_clear { last_part(key) } else { key };
            table.add_key(head, &|row| row.settings.iter().find(|(own, _)| own == key).map(|(_, value)| value));
        }
        table.rows.retain(|row| is_comparison || is_selected || row.configuration.figures.runs() > 0);
        // A spread tells whether a difference between rows matters, and is noise otherwise.
        let spreads = table.rows.iter_mut().flat_map(|row| &mut row.cells).filter(|_| !is_comparison && !is_selected);
        spreads.for_each(|cell| cell.range = None);
        table
    }

    fn add_key(&mut self, head: &str, value: &dyn Fn(&Configuration) -> Option<&String>) {
        if self.rows.iter().any(|row| value(row.configuration) != value(self.rows[0].configuration)) {
            self.keys.push(visible(head));
            for row in &mut self.rows {
                row.values.push(visible(value(row.configuration).map_or(ABSENT, String::as_str)));
            }
        }
    }

    /// Returns the indexes of the headings that are selected, or for which some row has a figure.
    pub fn columns(&self) -> Vec<usize> {
        let has_figure = |column: usize| self.rows.iter().any(|row| row.cells[column].value.is_some());
        (0..self.heads.len()).filter(|&column| self.is_selected || has_figure(column)).collect()
    }

    /// Returns the name of a row in a sentence or a plot.
    pub fn name(&self, row: &Row<'_>) -> String {
        if !self.is_comparison {
            return visible(&row.configuration.scenario);
        }
        Vec::from_iter(self.keys.iter().zip(&row.values).map(|(key, value)| format!("{key}={value}"))).join(" ")
    }

    /// Returns the distinct remarks on the rows. Each names its rows, unless it applies to all.
    pub(crate) fn remarks(&self, of: &dyn Fn(&Row<'_>) -> Vec<String>) -> Vec<String> {
        let mut groups: Vec<(String, Vec<String>)> = Vec::new();
        for row in &self.rows {
            for text in of(row) {
                match groups.iter_mut().find(|(known, _)| *known == text) {
                    Some((_, names)) => names.push(self.name(row)),
                    None => groups.push((text, vec![self.name(row)])),
                }
            }
        }
        let line = |(text, names): (String, Vec<String>)| {
            if names.len() == self.rows.len() { text } else { format!("{}: {text}", names.join("; ")) }
        };
        groups.into_iter().map(line).collect()
    }

    /// Returns the [`notes`] of all rows.
    pub fn notes(&self) -> Vec<String> {
        self.remarks(&|row| notes(row.tested, row.configuration))
    }

    pub(crate) fn text(&self, style: Style) -> String {
        if self.rows.is_empty() {
            return String::new();
        }
        let columns = self.columns();
        if self.is_selected {
            return self.selected_text(&columns, style);
        }
        let whole = self.grid(&columns, self.is_comparison);
        let (first, second) = columns.split_at(columns.partition_point(|&column| column < FAILOVER));
        if second.is_empty() || total_width(&whole) <= line_width(WIDTH) {
            return table(&whole, style);
        }
        table(&self.grid(first, self.is_comparison), style) + "\n" + &table(&self.grid(second, false), style)
    }

    /// Splits the selected columns into as many tables as their width needs.
    fn selected_text(&self, mut columns: &[usize], style: Style) -> String {
        let mut tables = Vec::new();
        while !columns.is_empty() {
            let grid = |count: usize| self.grid(&columns[..count], tables.is_empty());
            let count =
                1 + (2..=columns.len()).take_while(|&count| total_width(&grid(count)) <= line_width(WIDTH)).count();
            tables.push(table(&grid(count), style));
            columns = &columns[count..];
        }
        tables.join("\n")
    }

    /// The keys share the first cell, which gets its own line in a narrow terminal.
    fn grid(&self, columns: &[usize], has_result: bool) -> Vec<Vec<Cell>> {
        let label = |values: &[String]| {
            let pad = |(index, value): (usize, &String)| {
                let widths = self.rows.iter().map(|row| width(&row.values[index]));
                padded(value, widths.fold(width(&self.keys[index]), usize::max))
            };
            Vec::from_iter(values.iter().enumerate().map(pad)).join("  ").trim_end().to_owned()
        };
        let blank = || plain(String::new());
        let line = |first: Cell, figure: &dyn Fn(usize) -> Cell| {
            let first = (!self.keys.is_empty()).then_some(first);
            Vec::from_iter(first.into_iter().chain(columns.iter().map(|&column| figure(column))))
        };
        let head = line(faint(label(&self.keys)), &|column| faint(self.heads[column].clone()));
        let mut grid = with_result(vec![head], Vec::from_iter(has_result.then(|| faint("result".to_owned()))));
        for Row { tested, values, cells, .. } in &self.rows {
            let value = |column: usize| plain(cells[column].text().unwrap_or_else(|| ABSENT.to_owned()));
            let mut lines = vec![line(plain(label(values)), &value)];
            if columns.iter().any(|&column| !cells[column].spread().is_empty()) {
                lines.push(line(blank(), &|column| faint(cells[column].spread())));
            }
            grid.extend(with_result(lines, if has_result { result_lines(tested, true) } else { Vec::new() }));
        }
        grid
    }

    /// Returns the remarks on a comparison. Its rows share most of their gaps.
    pub(crate) fn evidence(&self, details: bool, style: Style) -> String {
        let mut text = String::new();
        for row in &self.rows {
            for (tint, label, remark) in Evidence(&row.tested.coverage).remark_rows() {
                text += &labelled(tint, label, &format!("{}: {remark}", self.name(row)), style);
            }
        }
        // A comparison of figures often has no faults on purpose.
        let is_shown = |gap: &Gap| details || gap.kind != RemarkKind::NoEffectiveFault || gap.effect.prevents_pass();
        let of_row = |row: &Row<'_>| Evidence(&row.tested.coverage).gaps().into_iter().filter(is_shown);
        let gaps = self.remarks(&|row| of_row(row).map(|gap| gap.text()).collect());
        text.extend(gaps.iter().map(|gap| labelled(Tint::Doubtful, "not tested", gap, style)));
        text
    }

    /// Returns the lines below the table.
    pub(crate) fn footer(&self, style: Style) -> String {
        let mut text = String::new();
        if self.rows.iter().flat_map(|row| &row.cells).any(|cell| !cell.spread().is_empty()) {
            text += &labelled(Tint::Faint, "spread", SPREAD, style);
        }
        if self.is_comparison {
            let seeds = |row: &Row<'_>| {
                let seeds = row.tested.seeds;
                vec![format!("{}..{}", seeds.first, seeds.first.saturating_add(seeds.ran))]
            };
            text.extend(self.remarks(&seeds).iter().map(|seeds| labelled(Tint::Faint, "seeds", seeds, style)));
            for command in self.rows.iter().filter_map(|row| row.configuration.worst.as_ref()) {
                text += &format!("{}   {}\n", style.paint(Tint::Faint, "worst seed"), visible(command));
            }
        }
        text + &self.note_lines(style)
    }

    pub(crate) fn note_lines(&self, style: Style) -> String {
        self.notes().iter().map(|note| labelled(Tint::Doubtful, "note", note, style)).collect()
    }
}
