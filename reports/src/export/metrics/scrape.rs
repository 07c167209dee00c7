//! The values of metrics at the times of scrapes. A scrape sees all events of its instant.

use shaketable_sim::base::time::Instant;
use shaketable_text::recording::LaneAt;
use shaketable_text::text::visible;

use super::Metrics;
use super::catalogue::{Kind, RESTARTS, UP};
use super::decimal::{Decimal, Spelling};
use super::measure::{Key, Points, value_at};
use super::names::Family;

/// What scrapes saw of a metric with one set of labels.
pub(super) struct Scraped {
    /// Names of the samples, with their labels. Only a histogram has more than one.
    pub(super) names: Vec<String>,
    /// For each scrape, a value for each name, or nothing if the node did not answer.
    pub(super) rows: Vec<Option<Vec<Decimal>>>,
}

impl Metrics<'_> {
    /// Scrapes a metric at these times, which must be in order.
    pub(super) fn scrape(&self, family: &Family, times: &[Instant], spell: Spelling) -> Vec<Scraped> {
        let all = self.measured.series(&family.source);
        let all = all.filter(|(key, _)| family.metric.name == family.source || !self.is_application(key.0));
        let all = all.map(|(key, points)| Scraped {
            names: self.names(family, key, spell),
            rows: self.rows(family, key.0, points, times),
        });
        all.filter(|scraped| scraped.rows.iter().any(Option::is_some)).collect()
    }

    pub(super) fn is_up(&self, node: LaneAt, at: Instant) -> bool {
        value_at(self.measured.of_node(UP, node), at) == Some(Decimal::ONE)
    }

    pub(super) fn is_application(&self, node: Option<LaneAt>) -> bool {
        node.is_some_and(|node| self.applications.contains(&node))
    }

    fn names(&self, family: &Family, (node, own): &Key, spell: Spelling) -> Vec<String> {
        let job = self.is_application(*node).then(|| "application".to_owned());
        let name = |(ending, bound): (&str, Option<String>)| {
            let labels = (self
                .labels
                .iter()
                .map(|(label, value)| (label.as_str(), job.as_ref().filter(|_| label == "job").unwrap_or(value))))
            .chain(node.map(|node| ("instance", &self.recording.lane(node).name)))
            .chain(own.iter().map(|(label, value)| (if *label == "peer" { family.peer } else { label }, value)))
            .chain(bound.as_ref().map(|bound| ("le", bound)));
            let labels: Vec<String> = labels.map(|(label, value)| format!("{label}={}", quoted(value))).collect();
            format!("{}{ending}{{{}}}", family.metric.name, labels.join(","))
        };
        family.samples(spell).into_iter().map(name).collect()
    }

    fn rows(
        &self,
        family: &Family,
        node: Option<LaneAt>,
        points: &Points,
        times: &[Instant],
    ) -> Vec<Option<Vec<Decimal>>> {
        let kind = family.metric.kind;
        let restarts =
            node.filter(|_| kind != Kind::Lifetime).map_or(&[][..], |node| self.measured.of_node(RESTARTS, node));
        let (mut restarts, mut rest) = (restarts.iter().peekable(), points.iter().peekable());
        let mut sums = vec![Decimal(0); family.samples(Decimal::to_string).len()];
        let row = |at: &Instant| {
            if family.source != UP && node.is_some_and(|node| !self.is_up(node, *at)) {
                return None;
            }
            if kind == Kind::Gauge {
                return value_at(points, *at).map(|value| vec![value]);
            }
            while let Some((restart, _)) = restarts.next_if(|(restart, _)| restart <= at) {
                sums.fill(Decimal(0));
                while rest.next_if(|(measured, _)| measured < restart).is_some() {}
            }
            while let Some((_, value)) = rest.next_if(|(measured, _)| measured <= at) {
                // A counter is only a sum. A histogram has its buckets and its count before that.
                let (value, (sum, counts)) = (value.unwrap_or_default(), sums.split_last_mut()?);
                sum.0 += value.0;
                let exceeded = family.bounds.partition_point(|bound| *bound < value);
                counts.iter_mut().skip(exceeded).for_each(|count| count.0 += Decimal::ONE.0);
            }
            Some(sums.clone())
        };
        times.iter().map(row).collect()
    }
}

/// Quotes the value of a label, for the text formats and for PromQL alike.
pub(super) fn quoted(text: &str) -> String {
    // The parser of PromQL takes the replacement character for broken UTF-8.
    format!("\"{}\"", visible(text).replace('\u{fffd}', "?").replace('\\', r"\\").replace('"', "\\\""))
}
