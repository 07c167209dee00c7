//! The figures of a run, by the names that columns and bounds use.
//!
//! A name such as `p99` describes the whole run, `p99:c1` one client, and `p99:clients` each of
//! them. Every coverage counter and milestone is a figure too.

pub(crate) mod bound;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::availability::brief;
use crate::coverage::Coverage;
use crate::id::Endpoint;
use crate::node::Milestone;
use crate::param::suggest;
use crate::time::{Ppm, Span};
pub(crate) use bound::check_bounds;
pub use bound::{Bound, Compliance};

/// The unit of a figure's integer value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unit {
    /// A time.
    Nanoseconds,
    /// A share.
    Ppm,
    /// A ratio.
    Thousandths,
    /// A number of events or items.
    Count,
}

impl Unit {
    fn write(self, value: u64) -> String {
        match self {
            Unit::Nanoseconds => brief(Span::nanos(value)).to_string(),
            Unit::Ppm => Ppm::new(value as u32).to_string(),
            Unit::Thousandths => format!("{}.{:03}", value / 1_000, value % 1_000),
            Unit::Count => value.to_string(),
        }
    }
}

/// The figures that exist for each client, with their units.
const OF_CLIENTS: [(&str, Unit); 9] = [
    ("succeeded", Unit::Ppm),
    ("ops/s", Unit::Thousandths),
    ("p50", Unit::Nanoseconds),
    ("p90", Unit::Nanoseconds),
    ("p99", Unit::Nanoseconds),
    ("p99.9", Unit::Nanoseconds),
    ("p100", Unit::Nanoseconds),
    ("completed-ops", Unit::Count),
    ("messages-sent", Unit::Count),
];

/// Those that exist for each node, besides the milestones.
const OF_NODES: [(&str, Unit); 10] = [
    ("messages/op", Unit::Thousandths),
    ("requests", Unit::Count),
    ("catch-up", Unit::Nanoseconds),
    ("lag", Unit::Count),
    ("keys-stored", Unit::Count),
    ("keys-moved", Unit::Count),
    ("leader-changes", Unit::Count),
    ("elections", Unit::Count),
    ("crashes", Unit::Count),
    ("messages-sent", Unit::Count),
];

/// Those that exist only for the whole run, besides the other counters.
const OF_RUN: [(&str, Unit); 4] = [
    ("imbalance", Unit::Thousandths),
    ("failover", Unit::Nanoseconds),
    ("outage", Unit::Nanoseconds),
    ("startup", Unit::Nanoseconds),
];

/// The part of a run that a figure describes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// The whole run.
    Run,
    /// Each client.
    Clients,
    /// Each node.
    Nodes,
    /// One of them.
    One(Endpoint),
}

/// The name of a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Figure {
    /// The part before the colon.
    pub name: String,
    /// The part after it.
    pub scope: Scope,
}

/// The reason for which a figure or a bound is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Invalid {
    /// The error.
    pub message: String,
    /// The remedy.
    pub help: String,
}

impl Figure {
    /// Splits a name. Only [`validate`](Figure::validate) tells whether the figure exists.
    pub fn read(text: &str) -> Figure {
        let scope = |word: &str| match word.trim() {
            "clients" => Some(Scope::Clients),
            "nodes" => Some(Scope::Nodes),
            word => word.parse().map(Endpoint::Node).or(word.parse().map(Endpoint::Client)).ok().map(Scope::One),
        };
        let split = text.rsplit_once(':').and_then(|(name, word)| Some((name, scope(word)?)));
        let (name, scope) = split.unwrap_or((text, Scope::Run));
        Figure { name: name.trim().to_owned(), scope }
    }

    /// Returns its unit.
    pub fn unit(&self) -> Unit {
        let mut all = OF_CLIENTS.iter().chain(&OF_NODES).chain(&OF_RUN);
        all.find(|(name, _)| *name == self.name).map_or(Unit::Count, |(_, unit)| *unit)
    }

    /// Checks that the runs of a protocol with these milestones, nodes and clients can have it.
    ///
    /// # Errors
    /// If they cannot.
    pub fn validate(&self, milestones: &[Milestone], nodes: usize, clients: usize) -> Result<(), Invalid> {
        let names = |table: &[(&'static str, Unit)]| Vec::from_iter(table.iter().map(|(name, _)| *name));
        let mut of_nodes = names(&OF_NODES);
        of_nodes.extend(milestones.iter().map(|milestone| milestone.name));
        let mut all = [names(&OF_CLIENTS), names(&OF_RUN), of_nodes.clone()].concat();
        all.extend(Coverage::NAMES.iter().map(|(name, _)| *name));
        let name = self.name.as_str();
        if !all.contains(&name) {
            let help = match name.split_once(':') {
                Some(_) => "a colon is followed by `clients`, `nodes`, or one of them, such as `c1`".to_owned(),
                None => suggest(name, all),
            };
            return Err(Invalid { message: format!("unknown figure `{}`", name.escape_debug()), help });
        }
        let (noun, known, count) = match self.scope {
            Scope::Run => return Ok(()),
            Scope::Clients | Scope::One(Endpoint::Client(_)) => ("client", names(&OF_CLIENTS), clients),
            Scope::Nodes | Scope::One(Endpoint::Node(_)) => ("node", of_nodes, nodes),
        };
        if !known.contains(&name) {
            let help = format!("these are: {}", known.join(", "));
            return Err(Invalid { message: format!("`{name}` is not measured for each {noun}"), help });
        }
        match self.scope {
            Scope::One(one) if position(one) >= count => Err(Invalid {
                message: format!("there is no {noun} `{one}`"),
                help: format!("write `{name}:{noun}s` to select all {count}"),
            }),
            _ => Ok(()),
        }
    }
}

/// Returns the index of a client among the clients, or of a node among the nodes.
pub fn position(endpoint: Endpoint) -> usize {
    match endpoint {
        Endpoint::Node(node) => node.index(),
        Endpoint::Client(client) => client.index(),
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        match self.scope {
            Scope::Run => Ok(()),
            Scope::Clients => f.write_str(":clients"),
            Scope::Nodes => f.write_str(":nodes"),
            Scope::One(one) => write!(f, ":{one}"),
        }
    }
}

/// The value of a figure in one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Measurement {
    /// The value, in the figure's [`Unit`].
    pub value: u64,
    /// Whether the end of the run has cut this time short.
    pub is_lower_bound: bool,
}

impl From<u64> for Measurement {
    fn from(value: u64) -> Measurement {
        Measurement { value, is_lower_bound: false }
    }
}

impl From<Span> for Measurement {
    fn from(span: Span) -> Measurement {
        span.as_nanos().into()
    }
}

/// The figures of one run. It lacks those that do not apply, such as a failover without a fault.
#[derive(Clone, Debug, Default)]
pub struct Figures(BTreeMap<Cow<'static, str>, BTreeMap<Option<Endpoint>, Measurement>>);

impl Figures {
    pub(crate) fn set(
        &mut self,
        name: impl Into<Cow<'static, str>>,
        of: Option<Endpoint>,
        value: impl Into<Measurement>,
    ) {
        self.0.entry(name.into()).or_default().insert(of, value.into());
    }

    pub(crate) fn add(&mut self, name: &'static str, of: Option<Endpoint>, count: u64) {
        self.0.entry(name.into()).or_default().entry(of).or_insert(0.into()).value += count;
    }

    /// Replaces the value of a node and that of the whole run, if this one is greater.
    pub(crate) fn raise(&mut self, name: &'static str, of: Endpoint, value: Measurement) {
        let values = self.0.entry(name.into()).or_default();
        for of in [Some(of), None] {
            let known = values.entry(of).or_insert(value);
            // An unfinished wait may yet outlast a longer one that has ended.
            (known.value, known.is_lower_bound) =
                (known.value.max(value.value), known.is_lower_bound || value.is_lower_bound);
        }
    }

    pub(crate) fn get(&self, name: &str, of: Endpoint) -> Option<Measurement> {
        self.0.get(name)?.get(&Some(of)).copied()
    }

    /// Returns the values that a name selects, each with its client or node.
    pub fn select(&self, figure: &Figure) -> Vec<(Option<Endpoint>, Measurement)> {
        let is_selected = |of: Option<Endpoint>| match (figure.scope, of) {
            (Scope::Run, None) | (Scope::Clients, Some(Endpoint::Client(_))) => true,
            (Scope::Nodes, Some(Endpoint::Node(_))) => true,
            (Scope::One(one), Some(of)) => one == of,
            _ => false,
        };
        let values = self.0.get(figure.name.as_str()).into_iter().flatten();
        values.map(|(of, value)| (*of, *value)).filter(|(of, _)| is_selected(*of)).collect()
    }
}

/// Returns `scale * part / whole`, rounded up so that one failure is never reported as none.
pub fn ratio(part: u64, whole: u64, scale: u64) -> Option<u64> {
    (whole > 0).then(|| (u128::from(part) * u128::from(scale)).div_ceil(whole.into()).try_into().unwrap_or(u64::MAX))
}
