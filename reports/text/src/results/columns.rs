//! The figures that a user has selected as columns, and their distributions over the seeds.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_sim::base::time::Ppm;
use shaketable_sim::plan::figure::{Figure, Scope, Unit};
use shaketable_sim::result::figures::{Figures, position};

use super::histogram::Histogram;

const MILLION: u64 = 1_000_000;

/// A summary of the values of all seeds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Statistic {
    Mean,
    Percentile(u8),
    /// Any percentile, in parts per million.
    Quantile(u32),
}

impl Statistic {
    /// Reads a word of [`STATISTICS`], or any percentile, such as `p99.9`.
    fn read(word: &str) -> Option<Statistic> {
        let known = STATISTICS.iter().find(|(name, _)| *name == word).map(|(_, statistic)| *statistic);
        known
            .or_else(|| Some(Statistic::Quantile(format!("{}%", word.strip_prefix('p')?).parse::<Ppm>().ok()?.parts())))
    }

    /// Returns the share of the seeds that are at most a percentile, in parts per million.
    fn share(self) -> Option<u64> {
        match self {
            Statistic::Mean => None,
            Statistic::Percentile(percent) => Some((u64::from(percent) * 10_000).min(MILLION)),
            Statistic::Quantile(ppm) => Some(u64::from(ppm).min(MILLION)),
        }
    }
}

const STATISTICS: [(&str, Statistic); 8] = [
    ("mean", Statistic::Mean),
    ("min", Statistic::Percentile(0)),
    ("p10", Statistic::Percentile(10)),
    ("median", Statistic::Percentile(50)),
    ("p50", Statistic::Percentile(50)),
    ("p90", Statistic::Percentile(90)),
    ("p99", Statistic::Percentile(99)),
    ("max", Statistic::Percentile(100)),
];

/// A column as the user writes it: `failover`, `max failover` or `p50:clients`.
#[derive(Clone, Debug)]
pub struct Column {
    /// The figure of each seed.
    pub figure: Figure,
    statistic: Option<(String, Statistic)>,
}

impl Column {
    /// Splits a name. A hyphen may replace the space, so that a shell needs no quotes.
    pub fn read(text: &str) -> Column {
        let split = text.trim().split_once([' ', '-']).filter(|_| Figure::read(text).name != "mean-latency");
        let known = split.and_then(|(word, figure)| Some((Some((word.to_owned(), Statistic::read(word)?)), figure)));
        let (statistic, figure) = known.unwrap_or((None, text));
        Column { figure: Figure::read(figure), statistic }
    }

    fn head(&self, scope: Scope) -> String {
        let figure = Figure { scope, ..self.figure.clone() };
        self.statistic.as_ref().map_or_else(|| figure.to_string(), |(word, _)| format!("{word} {figure}"))
    }
}

/// The values of one column. Its size does not grow with the number of seeds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Distribution {
    /// The index of its [`Column`], and the number of its client or node, or 0.
    pub(crate) place: (usize, usize),
    pub(crate) head: String,
    pub(crate) unit: Unit,
    statistic: Statistic,
    /// A share is stored as its complement, so that rounding never hides a failure.
    values: Histogram,
    /// The seeds whose value includes a wait that never ended.
    pub(crate) lower_bounds: u64,
}

/// Returns the distributions of one run. Each column has at least one, which may be empty.
pub(super) fn of_run(columns: &[Column], figures: &Figures) -> Vec<Distribution> {
    let mut all = Vec::new();
    for (index, column) in columns.iter().enumerate() {
        let unit = column.figure.unit();
        // The median of a rare event's count would be 0.
        let is_total = ["uptime", "downtime", "stale-share", "mean-latency"].contains(&column.figure.name.as_str());
        let usual = if unit == Unit::Count || is_total { Statistic::Mean } else { Statistic::Percentile(50) };
        let statistic = column.statistic.as_ref().map_or(usual, |(_, statistic)| *statistic);
        let (head, values) = (column.head(column.figure.scope), Histogram::default());
        let empty = Distribution { place: (index, 0), head, unit, statistic, values, lower_bounds: 0 };
        all.push(empty.clone());
        for (of, measured) in figures.select(&column.figure) {
            let value = if unit == Unit::Ppm { MILLION.saturating_sub(measured.value) } else { measured.value };
            all.push(Distribution {
                place: (index, of.map_or(0, |of| position(of) + 1)),
                head: column.head(of.map_or(Scope::Run, Scope::One)),
                values: Histogram::of(vec![value]),
                lower_bounds: measured.is_lower_bound.into(),
                ..empty.clone()
            });
        }
    }
    all
}

/// Adds the distributions of later seeds, and keeps all in the order of their places.
pub(super) fn add(all: &mut Vec<Distribution>, later: &[Distribution]) {
    for later in later {
        match all.binary_search_by_key(&later.place, |known| known.place) {
            Ok(index) => {
                all[index].values.add(&later.values);
                all[index].lower_bounds = all[index].lower_bounds.saturating_add(later.lower_bounds);
            }
            Err(index) => all.insert(index, later.clone()),
        }
    }
}

impl Distribution {
    pub(crate) fn seeds(&self) -> u64 {
        self.values.count()
    }

    /// Returns the number of seeds below which its percentile is their minimum or maximum.
    pub(crate) fn seeds_needed(&self) -> Option<u64> {
        let tail = self.statistic.share().map(|share| share.min(MILLION - share))?;
        (1..MILLION / 2).contains(&tail).then(|| MILLION.div_ceil(tail))
    }

    fn quantile(&self, share: u64) -> Option<u64> {
        match self.unit {
            Unit::Ppm => self.values.quantile(MILLION - share).map(|it| MILLION.saturating_sub(it)),
            _ => self.values.quantile(share),
        }
    }

    /// Returns a statistic in thousandths of the unit, because the mean of counts has a fraction.
    fn thousandths(&self, statistic: Statistic) -> Option<u128> {
        let mean = || (u128::from(self.values.sum) * 1_000).checked_div(self.seeds().into());
        match statistic.share() {
            None if self.unit == Unit::Ppm => Some(u128::from(MILLION * 1_000).saturating_sub(mean()?)),
            None => mean(),
            Some(share) => self.quantile(share).map(|value| u128::from(value) * 1_000),
        }
    }

    /// Returns the column's value and the range of the middle 80% of the seeds. Counts are in
    /// thousandths. An extreme has no range.
    pub(crate) fn summary(&self) -> (Option<u64>, Option<(u64, u64)>) {
        let scaled = |statistic| {
            let value = self.thousandths(statistic)?;
            u64::try_from(if self.unit == Unit::Count { value } else { value / 1_000 }).ok()
        };
        let has_range = self.seeds() > 1 && matches!(self.statistic, Statistic::Mean | Statistic::Percentile(50));
        let range = scaled(Statistic::Percentile(10)).zip(scaled(Statistic::Percentile(90)));
        (scaled(self.statistic), range.filter(|_| has_range))
    }

    pub(crate) fn json(&self) -> Value {
        let number = |statistic| {
            self.thousandths(statistic).map(|value| match u64::try_from(value / 1_000) {
                Ok(whole) if self.unit != Unit::Count || value % 1_000 == 0 => json!(whole),
                _ => format!("{}.{:03}", value / 1_000, value % 1_000).parse().unwrap_or(Value::Null),
            })
        };
        let mut json = json!({ "value": number(self.statistic), "unit": self.unit, "count": self.seeds() });
        for (name, statistic) in STATISTICS.into_iter().filter(|(name, _)| *name != "median") {
            json[name] = number(statistic).into();
        }
        json["lower-bounds"] = self.lower_bounds.into();
        json
    }
}
