//! The values of `[program.maelstrom]`.

pub(crate) mod cluster;
pub(crate) mod topology;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, ParamError, Raw, Value};
use shaketable_sim::plan::Plan;

use crate::keys::{MAELSTROM, MAELSTROM_KEYS};
use cluster::Cluster;
use topology::Topology;

/// Maelstrom's default of `--max-writes-per-key`.
const WRITES_PER_KEY: u64 = 16;

#[derive(Clone, Copy)]
pub(crate) struct Options {
    /// Whether the programs call the last node `n0`.
    pub(crate) has_n0: bool,
    pub(crate) topology: Topology,
    /// Whether each client always uses the same node.
    pub(crate) pins_clients: bool,
    /// The number of writes after which a key is replaced, if values are small.
    pub(crate) writes_per_key: Option<u64>,
    pub(crate) checks_liveness: bool,
    pub(crate) availability: Option<Ppm>,
    /// Whether `revision` is 1: only some messages have an `id`, a message to the
    /// sender arrives at once, and logs are called `k1`, `k2`, ….
    pub(crate) is_first_revision: bool,
}

impl Options {
    /// Reads the options from the values of `[program]`. Returns `None` for another interface.
    pub(crate) fn of(program: &Args) -> Option<Options> {
        let Some(Value::Table(args)) = program.get(MAELSTROM) else { return None };
        let writes_per_key = args.get("writes-per-key").map_or(WRITES_PER_KEY, |_| args.count("writes-per-key"));
        Some(Options {
            has_n0: args.choice("first-node") == "n0",
            topology: args.get("topology").map_or(Topology::Grid, |_| Topology::named(args.choice("topology"))),
            pins_clients: args.choice("clients") == "pinned",
            writes_per_key: (args.choice("values") == "small").then_some(writes_per_key),
            checks_liveness: args.flag("liveness"),
            availability: args.get("availability").map(|_| args.odds("availability")),
            is_first_revision: args.count("revision") == 1,
        })
    }

    pub(crate) fn cluster(self, nodes: usize, clients: usize) -> Cluster {
        Cluster { nodes, clients, has_n0: self.has_n0 }
    }

    /// Returns the node of each client, if clients never switch.
    pub(crate) fn pinned(self, plan: &Plan) -> Option<Vec<NodeId>> {
        let nodes = self.cluster(plan.nodes, plan.clients.count).members();
        self.pins_clients.then(|| nodes.into_iter().cycle().take(plan.clients.count).collect())
    }

    /// Adds the table to the values of `[program]` if the scenario leaves it out, so that saved
    /// cases state it.
    pub(crate) fn complete(program: &mut Args) {
        if program.choice("interface") == MAELSTROM && program.get(MAELSTROM).is_none() {
            program.set(MAELSTROM, Value::Table(Args::defaults(MAELSTROM_KEYS)));
        }
    }

    /// Returns an error for each key of `table` that would have no effect.
    pub(crate) fn unused(program: &Args, table: &Raw, workload: &str, has_keys: bool) -> Vec<ParamError> {
        if program.choice("interface") != MAELSTROM {
            let error = table.error("`[program.maelstrom]` applies only to Maelstrom nodes");
            return vec![error.help("write `interface = \"maelstrom\"` in `[program]`")];
        }
        let is_small = Options::of(program).is_some_and(|options| options.writes_per_key.is_some());
        let requirements = [
            ("topology", workload == "broadcast", "the workload `broadcast`"),
            ("writes-per-key", has_keys, "a workload with keys"),
            ("writes-per-key", is_small, "`values = \"small\"`"),
        ];
        let unmet = requirements.into_iter().filter(|(_, is_met, _)| !is_met);
        unmet.filter_map(|(key, _, needs)| Some(table.get(key)?.error(format!("`{key}` needs {needs}")))).collect()
    }
}
