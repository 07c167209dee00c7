//! A file for `promtool test rules`: the series of a run, and when alerts must fire or be silent.

use std::ops::Range;
use std::str::FromStr;

use shaketable_sim::base::time::{Instant, Span};
use shaketable_text::text::visible;

use super::Metrics;
use super::decimal::Decimal;
use super::names::unknown;
use super::scrape::quoted;
use super::truth::{TRUTHS, Truth};

/// Maximum number of evaluations in one query. The engine of `promtool` holds few samples.
const STRETCH: usize = 1_000;

/// What an alert is for, written `ALERT=TRUTH[/WAIT[/WINDOW]]`: `NoLeader=no-leader/1m`.
///
/// `WAIT` is how long the truth must last, as the rule's `for`. `WINDOW` is how far the rule looks
/// back, as in `rate(…[5m])`.
#[derive(Clone, Debug)]
pub struct Expectation {
    alert: String,
    truth: (&'static str, Truth),
    wait: Span,
    window: Span,
}

/// A test of rules.
#[derive(Clone, Debug)]
pub struct RuleTest {
    /// The file, in YAML.
    pub text: String,
    /// What the run leaves untested, one sentence each.
    pub warnings: Vec<String>,
}

impl FromStr for Expectation {
    type Err = String;

    fn from_str(text: &str) -> Result<Expectation, String> {
        let (alert, rest) = text.rsplit_once('=').unwrap_or_default();
        let parts: Vec<&str> = rest.split('/').map(str::trim).collect();
        if alert.trim().is_empty() || parts.len() > 3 {
            return Err("expected ALERT=TRUTH[/WAIT[/WINDOW]], such as `NoLeader=no-leader/1m`".to_owned());
        }
        let truth = TRUTHS.into_iter().find(|(name, _)| *name == parts[0]);
        let truth = truth.ok_or_else(|| unknown("truth", parts[0], &TRUTHS.map(|(name, _)| name)))?;
        let span = |place: usize| parts.get(place).map_or(Ok(Span::ZERO), |text| parse_duration(text));
        Ok(Expectation { alert: alert.trim().to_owned(), truth, wait: span(1)?, window: span(2)? })
    }
}

impl Expectation {
    /// The name of the alert.
    pub fn alert(&self) -> &str {
        &self.alert
    }

    /// For each evaluation, whether the alert must fire or must be silent. `None` if it may do
    /// either: a rule sees a change a scrape and an evaluation later, and a window later still.
    pub(super) fn demands(&self, spans: &[Range<Instant>], times: &[Instant], interval: Span) -> Vec<Option<bool>> {
        let lag = self.window + interval.times(2);
        // A rule may miss a short break, and take two spans for one.
        let mut seen: Vec<Range<Instant>> = Vec::new();
        for span in spans {
            match seen.last_mut().filter(|last| span.start < last.end) {
                Some(last) => last.end = last.end.max(span.end + lag),
                None => seen.push(span.start..span.end + lag),
            }
        }
        let demand = |at: &Instant| {
            let must = spans.iter().any(|span| (span.start + self.wait + lag..span.end).contains(at));
            // A sign can come just before its truth: followers miss a leader before it steps down.
            let may = seen.iter().any(|span| span.start + self.wait < *at + interval && *at < span.end);
            (must || !may).then_some(must)
        };
        times.iter().map(demand).collect()
    }

    /// A check that counts at how many of these evaluations the alert fires. It asks for `ALERTS`,
    /// because an `alert_rule_test` would have to repeat the labels and annotations of the rule.
    fn check(&self, fires: bool, times: &[Instant], interval: Span) -> String {
        let [first, last] = [times[0], times[times.len() - 1]].map(|at| at.since(Instant::ZERO));
        let (alert, truth, wait) = (visible(&self.alert), self.truth.0, duration(self.wait));
        let when = format!("from {} to {}", duration(first), duration(last));
        let why = match (fires, self.truth.1) {
            (true, _) => format!("{alert} must fire {when}: {truth} has lasted {wait}"),
            (false, Truth::Never) => format!("{alert} must be silent {when}"),
            (false, _) => format!("{alert} must be silent {when}: {truth} has not lasted {wait}"),
        };
        // Prometheus 2 includes the beginning of a range and 3 does not, so no evaluation is there.
        let (range, step) = (duration(last - first + Span::millis(1)), duration(interval));
        let firing = format!("max(ALERTS{{alertname={},alertstate=\"firing\"}}) or vector(0)", quoted(&self.alert));
        // The reason is a comment in the query, which is all that `promtool` shows of a failure.
        let query = yaml(&format!("sum_over_time(({firing})[{range}:{step}]) # {why}"));
        let (at, count) = (duration(last), if fires { times.len() } else { 0 });
        format!(
            "      - expr: {query}\n        eval_time: {at}\n        exp_samples: [{{ labels: '{{}}', value: {count} }}]\n"
        )
    }
}

impl Metrics<'_> {
    /// Writes a test of the rules in these files. Their paths are relative to the test's folder.
    ///
    /// # Errors
    /// If the interval does not suit the run, or the run says nothing about an expectation.
    pub fn rule_test(&self, interval: Span, rules: &[String], expected: &[Expectation]) -> Result<RuleTest, String> {
        let (times, about, step) = (self.times(interval)?, &self.recording.about, duration(interval));
        // Each is read as a pattern.
        let literal = |path: &String| yaml(&path.replace('[', "[[]").replace('*', "[*]").replace('?', "[?]"));
        let rules = rules.iter().map(literal).collect::<Vec<_>>().join(", ");
        let name = yaml(&format!("{}, seed {}", about.scenario, about.seed));
        let mut text = format!("rule_files: [{rules}]\nevaluation_interval: {step}\ntests:\n");
        text += &format!("  - name: {name}\n    interval: {step}\n    promql_expr_test:\n");
        let mut warnings = Vec::new();
        for expectation in expected {
            let Expectation { alert, truth: (name, truth), .. } = expectation;
            let spans = self.spans(*truth, interval).map_err(|why| format!("`{alert}={name}`: {why}"))?;
            let demands = expectation.demands(&spans, &times, interval);
            match [true, false].map(|fires| demands.contains(&Some(fires))) {
                [false, false] => {
                    return Err(format!(
                        "`{alert}={name}` asserts nothing in this run: shorten the interval or the window"
                    ));
                }
                [false, _] if *truth != Truth::Never => {
                    warnings.push(format!("`{name}` never lasts long enough: only the silence of `{alert}` is tested"))
                }
                [_, false] => {
                    warnings.push(format!("`{name}` holds throughout the run: the silence of `{alert}` is not tested"))
                }
                _ => {}
            }
            let mut done = 0;
            for stretch in demands.chunk_by(PartialEq::eq).flat_map(|stretch| stretch.chunks(STRETCH)) {
                text.extend(
                    stretch[0].map(|fires| expectation.check(fires, &times[done..][..stretch.len()], interval)),
                );
                done += stretch.len();
            }
        }
        text += "    input_series:\n";
        for scraped in self.families.iter().flat_map(|family| self.scrape(family, &times, Decimal::to_string)) {
            for (column, name) in scraped.names.iter().enumerate() {
                let column: Vec<_> = scraped.rows.iter().map(|row| Some(row.as_ref()?[column])).collect();
                text += &format!("      - series: {}\n        values: '{}'\n", yaml(name), values(&column));
            }
        }
        Ok(RuleTest { text, warnings })
    }
}

/// Writes values in the notation of `promtool`: `1x7` is eight samples, but `_x7` seven gaps. A
/// failed scrape marks a series as `stale`; otherwise rules would see its last value for minutes.
pub(super) fn values(values: &[Option<Decimal>]) -> String {
    let run = |run: &[Option<Decimal>]| match (run[0], run.len() - 1) {
        (Some(value), 0) => value.to_string(),
        (Some(value), more) => format!("{value}x{more}"),
        (None, 0) => "stale".to_owned(),
        (None, more) => format!("stale _x{more}"),
    };
    values.chunk_by(PartialEq::eq).map(run).collect::<Vec<_>>().join(" ")
}

fn yaml(text: &str) -> String {
    // Its reader takes the last two for line breaks.
    format!("'{}'", visible(text).replace('\'', "''").replace(['\u{2028}', '\u{2029}'], " "))
}

/// The units of Prometheus, in milliseconds.
const UNITS: [(&str, u64); 5] = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

/// Writes a duration as Prometheus does: `1m30s`.
fn duration(span: Span) -> String {
    let (mut text, mut rest) = (String::new(), span.as_nanos() / 1_000_000);
    for (unit, size) in UNITS {
        text.extend((rest >= size).then(|| format!("{}{unit}", rest / size)));
        rest %= size;
    }
    if text.is_empty() { "0s".to_owned() } else { text }
}

/// Reads a duration as rules write it (`1m30s`), or as scenarios do (`1.5min`).
///
/// # Errors
/// If it is neither.
pub fn parse_duration(text: &str) -> Result<Span, String> {
    let (mut rest, mut sum) = (text.trim(), None);
    for (unit, size) in UNITS {
        if let Some((number, after)) =
            rest.split_once(unit).filter(|(_, after)| !after.starts_with(char::is_alphabetic))
            && let Ok(number) = number.parse()
        {
            (rest, sum) = (after, Some(sum.unwrap_or(Span::ZERO) + Span::millis(size).times(number)));
        }
    }
    sum.filter(|_| rest.is_empty()).map_or_else(|| text.parse::<Span>().map_err(|error| error.to_string()), Ok)
}
