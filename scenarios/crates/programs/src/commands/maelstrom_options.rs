//! The arguments of `maelstrom test`, which `run` and `hunt` accept instead of scenario files.

use std::num::NonZeroU64;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Args, ValueEnum};
use shaketable_commands::options::number::{number, number_in};
use shaketable_sim::base::time::Ppm;
use shaketable_sim::plan::guarantee::ISOLATION_LEVELS;

use crate::keys::TOPOLOGIES;

/// Decimal arguments are stored as multiples of the reciprocal of this.
pub(crate) const MILLION: u64 = 1_000_000;

const WORKLOADS: [&str; 10] = [
    "echo",
    "unique-ids",
    "broadcast",
    "g-set",
    "g-counter",
    "pn-counter",
    "kafka",
    "lin-kv",
    "txn-list-append",
    "txn-rw-register",
];

#[derive(Args, Debug)]
#[group(requires = "bin")]
#[command(next_help_heading = "Maelstrom nodes (the options of `maelstrom test`)")]
pub(crate) struct MaelstromTest {
    /// Test this Maelstrom node instead of scenario files, and pass the positional arguments to it
    ///
    /// `--bin FILE --help` lists the other options of `maelstrom test`. Shaketable translates them
    /// into a scenario file, which it writes to the output directory.
    #[arg(long, value_name = "FILE")]
    pub(crate) bin: Option<PathBuf>,

    /// Run this workload of Maelstrom
    #[arg(short, long, default_value = "lin-kv", value_parser = WORKLOADS, value_name = "NAME")]
    pub(crate) workload: String,

    /// Start this many nodes, whose names begin with n0 [default: five nodes, n1 to n5]
    #[arg(long, value_parser = number_in::<u64>(1..=100), value_name = "N")]
    pub(crate) node_count: Option<u64>,

    /// Run the workload for this time, which excludes the recovery and the final reads
    #[arg(long, default_value = "60", value_parser = positive, value_name = "SECONDS")]
    pub(crate) time_limit: u64,

    /// Send this many requests per second from all clients together
    #[arg(long, default_value = "5", value_parser = positive, value_name = "N")]
    pub(crate) rate: u64,

    /// Use this many clients, such as `10`, or `2n` for two per node [default: 1n]
    #[arg(long, value_parser = concurrency, value_name = "N")]
    pub(crate) concurrency: Option<Concurrency>,

    /// Delay the messages between nodes by this time on average
    #[arg(long, default_value = "0", value_parser = number_in::<u64>(0..=MILLION), value_name = "MILLISECONDS")]
    pub(crate) latency: u64,

    /// Sample the latency from this distribution [default: constant]
    #[arg(long, value_enum, value_name = "SHAPE")]
    pub(crate) latency_dist: Option<Distribution>,

    /// Inject these faults, separated by commas
    #[arg(long, value_enum, value_delimiter = ',', value_name = "FAULTS")]
    pub(crate) nemesis: Vec<Nemesis>,

    /// Let each fault, and each pause between two faults, last this long on average [default: 10]
    #[arg(long, value_parser = positive, value_name = "SECONDS")]
    pub(crate) nemesis_interval: Option<u64>,

    /// In the workload `broadcast`, tell the nodes their neighbours in this topology [default:
    /// grid]
    #[arg(long, value_parser = names(TOPOLOGIES), value_name = "NAME")]
    pub(crate) topology: Option<String>,

    /// Require this fraction of the operations to succeed: a number from 0 to 1, or `total` for all
    #[arg(long, value_parser = availability, value_name = "FRACTION")]
    pub(crate) availability: Option<Ppm>,

    /// Check these isolation levels, separated by commas [default: strict-serializable]
    #[arg(long, value_parser = names(ISOLATION_LEVELS), value_delimiter = ',', value_name = "MODELS")]
    pub(crate) consistency_models: Vec<String>,

    /// Use this many keys at a time [default: 3; for `lin-kv`, one for every 2n clients]
    #[arg(long, value_parser = number_in::<u64>(1..=10_000), value_name = "N")]
    pub(crate) key_count: Option<u64>,

    /// Put at most this many reads and writes into a transaction [default: 4]
    #[arg(long, value_parser = number_in::<u64>(1..=20), value_name = "N")]
    pub(crate) max_txn_length: Option<u64>,

    /// Replace a key by a new one after this many writes [default: 16]
    #[arg(long, value_parser = number_in::<u64>(1..=MILLION), value_name = "N")]
    pub(crate) max_writes_per_key: Option<u64>,

    /// Run this many seeds [default: 1]
    #[arg(long, value_parser = number::<NonZeroU64>, value_name = "N")]
    pub(crate) test_count: Option<NonZeroU64>,

    /// Print the scenario instead of running it; its paths are relative to the working directory
    #[arg(long)]
    pub(crate) print_scenario: bool,

    // The remaining options are declared only to be refused with an alternative.
    #[arg(long, hide = true)]
    pub(crate) log_stderr: bool,
    #[arg(long, hide = true)]
    pub(crate) log_net_send: bool,
    #[arg(long, hide = true)]
    pub(crate) log_net_recv: bool,
    #[arg(short, long, hide = true)]
    pub(crate) node: Vec<String>,
    #[arg(long, hide = true)]
    pub(crate) nodes_file: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Concurrency {
    Total(u64),
    PerNode(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub(crate) enum Distribution {
    Constant,
    Uniform,
    Exponential,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Debug)]
pub(crate) enum Nemesis {
    Partition,
    Kill,
    Pause,
}

fn names(choices: &'static [(&'static str, &'static str)]) -> PossibleValuesParser {
    PossibleValuesParser::new(choices.iter().map(|(name, _)| PossibleValue::new(name)))
}

/// Parses a decimal number up to a million, in millionths. Further digits are dropped.
fn millionths(text: &str) -> Option<u64> {
    let text = text.trim().replace('_', "");
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let digits = format!("{whole}{fraction}");
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    format!("{whole}{fraction:0<6.6}").parse().ok().filter(|&value| value <= MILLION * MILLION)
}

fn positive(text: &str) -> Result<u64, &'static str> {
    millionths(text).filter(|&value| value >= 1_000).ok_or("expected a number from 0.001 to 1000000")
}

fn availability(text: &str) -> Result<Ppm, &'static str> {
    let parts = if text == "total" { Some(MILLION) } else { millionths(text).filter(|&parts| parts <= MILLION) };
    parts.map(|parts| Ppm::new(parts as u32)).ok_or("expected `total`, or a number from 0 to 1")
}

fn concurrency(text: &str) -> Result<Concurrency, &'static str> {
    let count = |text| number(text).map(NonZeroU64::get).map_err(|_| "expected a positive integer, as in `10` or `2n`");
    match text.trim().strip_suffix('n') {
        Some(factor) => count(factor).map(Concurrency::PerNode),
        None => count(text).map(Concurrency::Total),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_exact() {
        assert_eq!(
            ["20", "0.5", ".25", "1.0000019"].map(millionths),
            [20 * MILLION, 500_000, 250_000, 1_000_001].map(Some)
        );
        assert_eq!(["", ".", "-1", "1e3", "1.2.3", "1000001", "0.é"].map(millionths), [None; 7]);
        assert!(positive("0").is_err() && availability("1.1").is_err());
        assert_eq!(["total", "0.99"].map(availability), [Ok(Ppm::ONE), Ok(Ppm::percent(99))]);
    }

    #[test]
    fn concurrency_may_be_a_multiple_of_the_nodes() {
        assert_eq!(["2n", "7"].map(concurrency), [Ok(Concurrency::PerNode(2)), Ok(Concurrency::Total(7))]);
        assert!(["n", "0", "0n", "2m"].into_iter().all(|text| concurrency(text).is_err()));
    }
}
