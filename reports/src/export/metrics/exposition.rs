//! Metrics as text: OpenMetrics for a whole run, the format of Prometheus for one moment.

use serde_json::{Value, json};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_text::text::visible;

use super::Metrics;
use super::catalogue::{Kind, Metric};
use super::decimal::Decimal;

impl Metrics<'_> {
    /// Writes all scrapes as OpenMetrics, for `promtool tsdb create-blocks-from openmetrics`. The
    /// run begins `begin` seconds after 1970.
    ///
    /// # Errors
    /// If the interval is too short or too long for the run.
    pub fn openmetrics(&self, interval: Span, begin: u32) -> Result<String, String> {
        Ok(self.exposition(&self.times(interval)?, Some(begin)) + "# EOF\n")
    }

    /// Writes one scrape in the text format of Prometheus, without timestamps.
    ///
    /// # Errors
    /// If the run has ended before.
    pub fn prometheus(&self, at: Instant) -> Result<String, String> {
        if at > self.end() {
            return Err(format!("there is nothing to scrape at {at}: the run ends at {}", self.end()));
        }
        Ok(self.exposition(&[at], None))
    }

    /// Returns all scrapes. A series has a value for each time, or null if its node was down.
    /// Values are decimal strings, as in the API of Prometheus.
    ///
    /// # Errors
    /// If the interval is too short or too long for the run.
    pub fn json(&self, interval: Span) -> Result<Value, String> {
        let times = self.times(interval)?;
        let mut series = Vec::new();
        for scraped in self.families.iter().flat_map(|family| self.scrape(family, &times, Decimal::to_string)) {
            for (index, name) in scraped.names.iter().enumerate() {
                let values = scraped.rows.iter().map(|row| row.as_ref().map(|row| row[index].to_string()));
                series.push(json!({ "name": name, "values": values.collect::<Vec<_>>() }));
            }
        }
        Ok(json!({ "v": 1, "times": times, "series": series }))
    }

    /// It is OpenMetrics if there is a `begin`.
    fn exposition(&self, times: &[Instant], begin: Option<u32>) -> String {
        let stamp = |at: &Instant| Some(format!(" {}", Decimal(Decimal::whole(begin?).0 + i128::from(at.as_nanos()))));
        let stamps: Vec<String> = times.iter().map(|at| stamp(at).unwrap_or_default()).collect();
        let spell = if begin.is_some() { Decimal::canonical } else { Decimal::to_string };
        let mut text = String::new();
        for family in &self.families {
            let all = self.scrape(family, times, spell);
            if !all.is_empty() {
                text += &head(&family.metric, begin.is_some());
            }
            for scraped in all {
                for (row, stamp) in scraped.rows.iter().zip(&stamps) {
                    let samples = scraped.names.iter().zip(row.iter().flatten());
                    text.extend(samples.map(|(name, value)| format!("{name} {value}{stamp}\n")));
                }
            }
        }
        text
    }
}

fn head(metric: &Metric, openmetrics: bool) -> String {
    let name = metric.name.as_str();
    let (name, kind) = match metric.kind {
        Kind::Gauge => (name, "gauge"),
        Kind::Histogram => (name, "histogram"),
        Kind::Counter | Kind::Lifetime if !openmetrics => (name, "counter"),
        // OpenMetrics names a counter without its ending, and knows none that lacks it.
        Kind::Counter | Kind::Lifetime => {
            name.strip_suffix("_total").map_or((name, "unknown"), |stem| (stem, "counter"))
        }
    };
    // One format demands that a quote is escaped, and the other forbids it.
    let help = visible(&metric.help).replace('\\', r"\\").replace('"', "'");
    let unit =
        if openmetrics && name.ends_with("_seconds") { format!("# UNIT {name} seconds\n") } else { String::new() };
    format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{unit}")
}
