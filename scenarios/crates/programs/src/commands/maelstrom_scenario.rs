//! Translates the arguments of `maelstrom test` into scenario files.

use std::num::NonZeroU64;
use std::path::Path;

use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::Value;
use shaketable_text::command;

use crate::commands::maelstrom_options::{Concurrency, Distribution, MILLION, MaelstromTest, Nemesis};
use crate::spec::program::MAX_CLIENTS;
use crate::spec::template::escape;
use crate::workload::maelstrom;

/// Maelstrom's pause between the time limit and the final reads.
const RECOVERY: Span = Span::secs(10);

/// Maelstrom adds no latency by default, but its messages take real time. Without any, a node that
/// keeps sending to itself would stop the simulated clock.
const MIN_NODE_DELAY: Span = Span::micros(500);
const CLIENT_DELAY: Span = Span::micros(100);

/// The page of challenge 6c spells the option with an en dash, and many scripts have copied it.
const MISSPELT_NEMESIS: &str = "\u{2013}-nemesis";

/// The scenarios of a command line.
pub(crate) struct Translation {
    /// The text of each, with a name for its file. There is one for each consistency model.
    pub(crate) scenarios: Vec<(String, String)>,
    /// What the user should know about the arguments.
    pub(crate) notes: Vec<String>,
}

/// A command line, with its defaults resolved.
struct Test<'a> {
    args: &'a MaelstromTest,
    workload: &'a str,
    command: String,
    nodes: u64,
    clients: u64,
    nemeses: Vec<Nemesis>,
}

/// Translates a command line. `words` are the arguments for the binary. `directory` leads from the
/// scenario file to the working directory, if they differ.
///
/// # Errors
/// If an argument has no equivalent. The message names it.
pub(crate) fn translate(
    args: &MaelstromTest,
    (bin, mut words): (&Path, Vec<String>),
    directory: Option<&str>,
) -> Result<Translation, String> {
    refuse_unsupported(args)?;
    let (mut notes, mut nemeses) = (Vec::new(), args.nemesis.clone());
    if let Some(at) = words.windows(2).position(|pair| pair == [MISSPELT_NEMESIS, "partition"]) {
        words.drain(at..at + 2);
        nemeses.push(Nemesis::Partition);
        notes.push(format!("`{MISSPELT_NEMESIS}` starts with an en dash; it is read as `--nemesis`"));
    }
    if let Some(word) = words.iter().find(|word| word.starts_with(['\u{2013}', '\u{2014}'])) {
        return Err(format!("`{word}` starts with a typographic dash; an option starts with two hyphens"));
    }
    let nodes = args.node_count.unwrap_or(5);
    let clients = match args.concurrency.unwrap_or(Concurrency::PerNode(1)) {
        Concurrency::Total(clients) => clients,
        Concurrency::PerNode(clients) => clients.saturating_mul(nodes),
    };
    if clients > MAX_CLIENTS as u64 {
        return Err(format!("`--concurrency` gives {clients} clients, but at most {MAX_CLIENTS} are supported"));
    }
    nemeses.sort();
    nemeses.dedup();
    let test = Test { args, workload: &args.workload, command: node_command(bin, &words)?, nodes, clients, nemeses };
    notes.extend(test.without_effect());
    let levels: Vec<Option<&str>> = match &args.consistency_models[..] {
        _ if !test.has_transactions() => vec![None],
        [] => vec![Some("strict-serializable")],
        models => models.iter().map(|model| Some(model.as_str())).collect(),
    };
    let scenario = |level: Option<&str>| {
        let name = ["maelstrom", test.workload].into_iter().chain(level).collect::<Vec<_>>().join("-");
        (name, test.scenario(level, directory))
    };
    Ok(Translation { scenarios: levels.into_iter().map(scenario).collect(), notes })
}

fn refuse_unsupported(args: &MaelstromTest) -> Result<(), String> {
    let trace = format!("`{}` shows every message and log line of a run", command("trace SCENARIO --seed 0 --full"));
    let names = "use `--node-count`";
    let unsupported = [
        ("--log-stderr", args.log_stderr, trace.as_str()),
        ("--log-net-send", args.log_net_send, &trace),
        ("--log-net-recv", args.log_net_recv, &trace),
        ("--node", !args.node.is_empty(), names),
        ("--nodes-file", args.nodes_file.is_some(), names),
    ];
    match unsupported.into_iter().find(|(_, is_given, _)| *is_given) {
        Some((option, _, help)) => Err(format!("Maelstrom's `{option}` is not supported\n  help: {help}")),
        None => Ok(()),
    }
}

/// Returns the template of the nodes' command. Maelstrom looks for `bin` in the working directory.
fn node_command(bin: &Path, words: &[String]) -> Result<String, String> {
    let name = bin.to_str().ok_or("`--bin` is not valid UTF-8")?;
    let name = match (name.contains('/'), bin.is_file()) {
        (true, false) => return Err(format!("`--bin {name}` is not a file")),
        (false, true) => format!("./{name}"),
        _ => name.to_owned(),
    };
    let line = shlex::try_join([&name].into_iter().chain(words).map(String::as_str));
    line.map(|line| escape(&line)).map_err(|error| format!("invalid argument for the binary: {error}"))
}

fn span(seconds_in_millionths: u64) -> Span {
    Span::micros(seconds_in_millionths)
}

fn half(span: Span) -> Span {
    Span::nanos(span.as_nanos() / 2)
}

fn text(text: &str) -> Value {
    Value::Text(text.to_owned())
}

/// Returns a table. Keys without a value are left out.
fn table<const N: usize>(header: &str, keys: [(&str, Option<Value>); N]) -> String {
    let lines = keys.into_iter().filter_map(|(key, value)| Some(format!("{key} = {}\n", value?)));
    format!("{header}\n{}", lines.collect::<String>())
}

impl Test<'_> {
    fn has_transactions(&self) -> bool {
        self.workload.starts_with("txn-")
    }

    fn has_keys(&self) -> bool {
        maelstrom::has_keys(maelstrom::canonical_workload(self.workload))
    }

    /// Returns a note for each option that does not apply. Maelstrom accepts them too.
    fn without_effect(&self) -> Vec<String> {
        let (args, workload) = (self.args, format!("with the workload `{}`", self.workload));
        let is_constant = args.latency_dist.is_none_or(|shape| shape == Distribution::Constant);
        let unused = [
            ("--topology", args.topology.is_some() && self.workload != "broadcast", workload.as_str()),
            ("--consistency-models", !args.consistency_models.is_empty() && !self.has_transactions(), &workload),
            ("--max-txn-length", args.max_txn_length.is_some() && !self.has_transactions(), &workload),
            ("--key-count", args.key_count.is_some() && !self.has_keys(), &workload),
            ("--max-writes-per-key", args.max_writes_per_key.is_some() && !self.has_keys(), &workload),
            ("--nemesis-interval", args.nemesis_interval.is_some() && self.nemeses.is_empty(), "without `--nemesis`"),
            ("--nemesis partition", self.nemeses.contains(&Nemesis::Partition) && self.nodes == 1, "with one node"),
            ("--latency-dist", !is_constant && args.latency == 0, "without `--latency`"),
        ];
        let unused = unused.into_iter().filter(|(_, is_unused, _)| *is_unused);
        unused.map(|(option, _, why)| format!("`{option}` has no effect {why}")).collect()
    }

    fn scenario(&self, isolation: Option<&str>, directory: Option<&str>) -> String {
        let (args, limit) = (self.args, span(self.args.time_limit));
        let timeout = match self.workload {
            "lin-kv" => Span::millis(args.latency * 10).max(Span::secs(1)),
            _ => Span::secs(5),
        };
        // The final reads get twice the timeout, but at most the last fifth of the run.
        let (within, final_reads) = match maelstrom::needs_final_reads(self.workload) {
            true => (RECOVERY, timeout.times(2).min(half(half(limit + RECOVERY)))),
            false => (timeout, Span::ZERO),
        };
        let mut comment = format!("# The workload `{}`, as `maelstrom test` runs it.", self.workload);
        if args.node_count.is_some() {
            comment += &format!("\n#\n# The programs' n0 is n{} in this file and in reports.", self.nodes);
        }
        let top = [
            ("protocol", Some(text("program"))),
            ("nodes", Some(Value::Count(self.nodes))),
            ("duration", Some(Value::Span(limit + within + final_reads))),
            ("seeds", Some(text(&format!("0..{}", args.test_count.map_or(1, NonZeroU64::get))))),
        ];
        let mut tables = vec![table(&comment, top)];
        tables.extend(self.program(directory));
        tables.extend([
            self.clients(limit, timeout),
            table("[network]", [("delay", Some(self.delay())), ("client-delay", Some(Value::Span(CLIENT_DELAY)))]),
            table("[clock]", [("offset", Some(text("0s"))), ("drift", Some(text("0%")))]),
            table("[heal]", [("at", Some(Value::Span(limit))), ("within", Some(Value::Span(within)))]),
        ]);
        tables.extend(isolation.map(|level| table("[check]", [("isolation", Some(text(level)))])));
        tables.extend(self.nemeses.iter().flat_map(|&nemesis| self.faults(nemesis, limit)));
        tables.join("\n")
    }

    fn program(&self, directory: Option<&str>) -> [String; 3] {
        let args = self.args;
        let program = [
            ("interface", Some(text("maelstrom"))),
            ("command", Some(text(&self.command))),
            ("directory", directory.map(text)),
        ];
        let maelstrom = [
            // Without `--node-count`, Maelstrom has Jepsen's default nodes, n1 to n5.
            ("first-node", args.node_count.map(|_| text("n0"))),
            ("topology", args.topology.as_deref().filter(|_| self.workload == "broadcast").map(text)),
            ("clients", Some(text("pinned"))),
            ("values", Some(text("small"))),
            ("writes-per-key", args.max_writes_per_key.filter(|_| self.has_keys()).map(Value::Count)),
            ("liveness", Some(Value::Flag(false))),
            ("availability", args.availability.map(Value::Odds)),
        ];
        // Maelstrom's client libraries log every message.
        let limits = [("output-mib", Some(Value::Count(4096)))];
        [table("[program]", program), table("[program.maelstrom]", maelstrom), table("[program.limits]", limits)]
    }

    fn clients(&self, limit: Span, timeout: Span) -> String {
        let (args, is_kv) = (self.args, self.workload == "lin-kv");
        let interval = Span::nanos(Span::secs(MILLION).as_nanos() / args.rate);
        // Maelstrom gives each key of `lin-kv` two clients per node.
        let keys = if is_kv { (self.clients / (2 * self.nodes)).max(1) } else { 3 };
        let has_reads = !matches!(self.workload, "echo" | "unique-ids");
        let keys = [
            ("workload", Some(text(self.workload))),
            ("count", Some(Value::Count(self.clients))),
            ("loop", Some(text("open"))),
            ("pause", Some(Value::Delay(Delay::Uniform(Span::ZERO, interval.times(2))))),
            ("until", Some(Value::Span(limit))),
            ("timeout", Some(Value::Span(timeout))),
            ("give-up", Some(Value::Span(timeout))),
            ("reads", has_reads.then_some(Value::Count(if is_kv { 40 } else { 50 }))),
            ("cas", is_kv.then_some(Value::Count(35))),
            ("delete", is_kv.then_some(Value::Count(0))),
            ("keys", self.has_keys().then_some(Value::Count(args.key_count.unwrap_or(keys)))),
            ("steps", args.max_txn_length.filter(|_| self.has_transactions()).map(Value::Count)),
        ];
        table("[clients]", keys)
    }

    fn delay(&self) -> Value {
        let mean = Span::millis(self.args.latency);
        Value::Delay(match self.args.latency_dist {
            _ if mean == Span::ZERO => Delay::Fixed(MIN_NODE_DELAY),
            None | Some(Distribution::Constant) => Delay::Fixed(mean),
            Some(Distribution::Uniform) => Delay::Uniform(Span::ZERO, mean.times(2)),
            Some(Distribution::Exponential) => Delay::Exponential { min: Span::ZERO, mean },
        })
    }

    /// Returns faults that start and end once per interval on average. The first one starts early,
    /// so that even a short test has one.
    fn faults(&self, nemesis: Nemesis, limit: Span) -> Vec<String> {
        // Faults may overlap, and must leave a majority even then.
        const NODES: &str = "node = \"minority\", max-down = \"minority\"";
        let (kind, target) = match nemesis {
            Nemesis::Partition if self.nodes == 1 => return Vec::new(),
            Nemesis::Partition => ("partition", "side = \"minority\""),
            Nemesis::Kill => ("crash", NODES),
            Nemesis::Pause => ("pause", NODES),
        };
        let interval = self.args.nemesis_interval.map_or(Span::secs(10), span);
        let fault = |from, to, times| {
            let (every, lasting) = (Value::Spans(from, to), Value::Spans(half(interval), half(interval.times(3))));
            format!("[[fault]]\n{kind} = {{ {target}, every = {every}, for = {lasting}{times} }}\n")
        };
        let (early, latest) = (half(interval.min(limit)), half(interval.times(5)));
        let later = (latest < limit).then(|| fault(half(interval.times(3)), latest, ""));
        [fault(half(half(early)), early, ", times = 1")].into_iter().chain(later).collect()
    }
}
