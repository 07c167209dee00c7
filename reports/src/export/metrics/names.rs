//! Further names and labels for metrics, so that the rules of a real system apply to a run.

use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::nearest;
use shaketable_text::invocation::without_settings;
use shaketable_text::recording::About;

use super::catalogue::{self as metric, Kind, Metric};
use super::decimal::{Decimal, Spelling};

/// Names that metrics have besides their own, and labels of all series. By default there are no
/// further names, `job` is the protocol, and `cluster` the scenario with its seed.
#[derive(Clone, Default, Debug)]
pub struct Names {
    aliases: Vec<Alias>,
    labels: Map<String, String>,
    /// Whether the names are for the members of a cluster, and not for applications beside it.
    pub(super) of_members: bool,
}

#[derive(Clone, Debug)]
struct Alias {
    name: String,
    of: String,
    peer: &'static str,
    buckets: Option<Doubling>,
}

/// Buckets whose bounds double: the first bound, and how many there are.
type Doubling = (Span, u32);

/// The metrics of etcd. Its buckets matter: a quantile is estimated from their bounds.
const ETCD: [(&str, &str, Option<Doubling>); 9] = [
    ("etcd_server_has_leader", metric::HAS_LEADER, None),
    ("etcd_server_is_leader", metric::IS_LEADER, None),
    ("etcd_server_leader_changes_seen_total", metric::LEADER_CHANGES, None),
    ("etcd_server_proposals_committed_total", metric::COMMIT, None),
    ("etcd_server_proposals_applied_total", metric::APPLIED, None),
    ("etcd_server_proposals_failed_total", metric::GIVEN_UP, None),
    ("etcd_disk_wal_fsync_duration_seconds", metric::SYNC_DURATION, Some((Span::millis(1), 14))),
    ("etcd_network_peer_round_trip_time_seconds", metric::ROUND_TRIP, Some((Span::micros(100), 16))),
    ("etcd_network_peer_sent_failures_total", metric::SEND_FAILURES, None),
];

/// What etcd calls the label `peer`.
const ETCD_PEER: &str = "To";

/// A metric under one of its names.
pub(super) struct Family {
    pub(super) metric: Metric,
    /// The name under which it was measured.
    pub(super) source: String,
    /// What it calls the label `peer`.
    pub(super) peer: &'static str,
    /// Upper bounds of its buckets, if it is a histogram.
    pub(super) bounds: Vec<Decimal>,
}

impl Names {
    /// The names of etcd, with `job="etcd"`. Where nodes lead and follow, those that never do are
    /// no members: they have `job="application"` and none of these names.
    pub fn etcd() -> Names {
        let aliases = ETCD.map(|(name, of, buckets)| Alias {
            name: name.to_owned(),
            of: of.to_owned(),
            peer: ETCD_PEER,
            buckets,
        });
        Names {
            aliases: aliases.into(),
            labels: Map::from_iter([("job".to_owned(), "etcd".to_owned())]),
            of_members: true,
        }
    }

    /// Writes the metric `of` under `name`, too.
    ///
    /// # Errors
    /// If Prometheus does not allow the name.
    pub fn alias(&mut self, name: &str, of: &str) -> Result<(), String> {
        check_name("metric", name, "_:")?;
        self.aliases.push(Alias { name: name.to_owned(), of: of.to_owned(), peer: "peer", buckets: None });
        Ok(())
    }

    /// Sets a label of all series. An empty value removes it.
    ///
    /// # Errors
    /// If Prometheus does not allow the name, or series differ by this label.
    pub fn label(&mut self, name: &str, value: &str) -> Result<(), String> {
        check_name("label", name, "_")?;
        if metric::LABELS.contains(&name) || name == ETCD_PEER || name.starts_with("__") {
            return Err(format!("the label `{name}` is reserved: it distinguishes series"));
        }
        self.labels.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    pub(super) fn labels(&self, about: &About) -> Vec<(String, String)> {
        let file = without_settings(&about.scenario).rsplit(['/', '\\']).next().unwrap_or_default();
        let cluster = format!("{}-{}", file.rsplit_once('.').map_or(file, |(stem, _)| stem), about.seed);
        // Without the planted bug: the same rules must apply with it and without.
        let job = about.protocol.split('/').next().unwrap_or_default().to_owned();
        let mut labels = Map::from_iter([("job".to_owned(), job), ("cluster".to_owned(), cluster)]);
        labels.extend(self.labels.clone());
        labels.into_iter().filter(|(_, value)| !value.is_empty()).collect()
    }

    pub(super) fn families(&self, metrics: &[Metric]) -> Result<Vec<Family>, String> {
        let own = |metric: &Metric| Family {
            metric: metric.clone(),
            source: metric.name.clone(),
            peer: "peer",
            bounds: metric::BOUNDS.map(|millis| Decimal::seconds(Span::millis(millis))).into(),
        };
        let mut families: Vec<Family> = metrics.iter().map(own).collect();
        for Alias { name, of, peer, buckets } in &self.aliases {
            let Some(source) = metrics.iter().find(|metric| metric.name == *of) else {
                let names: Vec<&str> = metrics.iter().map(|metric| metric.name.as_str()).collect();
                return Err(unknown("metric", of, &names));
            };
            let metric = Metric { name: name.clone(), ..source.clone() };
            if families.iter().any(|family| family.metric.takes(name) || metric.takes(&family.metric.name)) {
                return Err(format!("the name `{name}` is already used by another metric"));
            }
            let mut family = Family { metric, peer, ..own(source) };
            if let Some((first, count)) = buckets {
                family.bounds = (0..*count).map(|power| Decimal::seconds(first.times(1 << power))).collect();
            }
            families.push(family);
        }
        Ok(families)
    }
}

impl Family {
    /// The endings of the names of a series' samples, each with its label `le` if it is a bucket.
    pub(super) fn samples(&self, spell: Spelling) -> Vec<(&'static str, Option<String>)> {
        if self.metric.kind != Kind::Histogram {
            return vec![("", None)];
        }
        let bounds = self.bounds.iter().map(spell).chain(["+Inf".to_owned()]);
        bounds.map(|bound| ("_bucket", Some(bound))).chain([("_count", None), ("_sum", None)]).collect()
    }
}

fn check_name(what: &str, name: &str, signs: &str) -> Result<(), String> {
    let begins = |letter: char| letter.is_ascii_alphabetic() || signs.contains(letter);
    match name.starts_with(begins) && name.chars().all(|letter| begins(letter) || letter.is_ascii_digit()) {
        true => Ok(()),
        false => Err(format!(
            "`{name}` is not a valid {what} name: use letters, digits and `_`, and do not start with a digit"
        )),
    }
}

/// The message for an unknown name. It suggests the nearest one, or lists them.
pub(super) fn unknown(what: &str, given: &str, known: &[&str]) -> String {
    match nearest(given, known.iter().copied()) {
        Some(near) => format!("unknown {what} `{given}`: did you mean `{near}`?"),
        None => format!("unknown {what} `{given}`: expected one of {}", known.join(", ")),
    }
}
