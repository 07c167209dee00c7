//! Makes a scenario of programs ready to run: loads it, discovers the behaviour of its services,
//! checks the host, and builds its descriptor.

use std::cell::Cell;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use shaketable_core::runtime::workers;
use shaketable_core::scenario::backend::Prepared;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, ParamError, Raw};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::ProtocolType;

use crate::generator::Episodes;
use crate::keys::{MAELSTROM, PROGRAM};
use crate::load::{configures_clients, load, text};
use crate::machine::config::Config;
use crate::machine::snapshots;
use crate::runtime::Supervised;
use crate::spec::discovery::{Discovery, Scope};
use crate::spec::maelstrom::Options;
use crate::spec::program::Program;
use crate::spec::redaction::Redaction;
use crate::startup;
use crate::workload::{descriptor, maelstrom, model_workloads, revisions, test_commands};

/// What a command needs of a scenario.
#[derive(Clone, Copy)]
pub(crate) struct Needs {
    pub(crate) client: bool,
    /// Without a discovery, no program is executed, and the scenario can only be described.
    pub(crate) discovery: bool,
}

/// Prepares the programs of the scenario `root`, which is in `file` and has the text `source`.
///
/// # Errors
/// All mistakes in `[program]` and in the client's command, or why the host cannot run programs.
pub(crate) fn prepare(
    root: &Raw,
    file: &Path,
    source: &str,
    needs: Needs,
    redaction: Redaction,
) -> Result<Prepared, Vec<ParamError>> {
    let mut draft = load(root, file, source, needs.client, redaction)?;
    let discovery = Cell::new(None);
    if needs.discovery {
        draft = draft.discover(&|program, args, plan, scope| {
            discovery.set(program.has_services().then(|| plan.clone()));
            discover(program, args, plan, scope)
        });
    }
    let (program, args) = draft.finish()?;
    let program = Arc::new(program);
    let name = root.get("protocol").unwrap_or(root);
    if needs.discovery {
        check_host(&program, &args).map_err(|why| vec![name.error(why)])?;
    }

    let written = root.get("clients").and_then(|clients| clients.get("workload"));
    let has_clients = program.maelstrom.is_some() || configures_clients(root, &program);
    let usual = program.operations.as_ref().map_or("kv", |templates| templates.workload.name);
    let workload = if has_clients { text(written).unwrap_or(usual) } else { test_commands::workload(&program) };
    let workload = if program.maelstrom.is_some() { maelstrom::canonical_workload(workload) } else { workload };
    if let Some(table) = root.get(PROGRAM).and_then(|table| table.get(MAELSTROM)) {
        let unused = Options::unused(&args, table, workload, maelstrom::has_keys(workload));
        if !unused.is_empty() {
            return Err(unused);
        }
    }
    let unsupported =
        |help| vec![written.unwrap_or(name).error(format!("this interface has no workload `{workload}`")).help(help)];
    let protocol = protocol(&program, workload, has_clients).map_err(unsupported)?;
    Ok(Prepared {
        generator: &Episodes,
        runtime: Box::leak(Box::new(Supervised::new(program, discovery.take()))),
        protocol: Box::leak(Box::new(protocol)),
        args,
        workload: workload.to_owned(),
    })
}

fn discover(program: &Arc<Program>, args: &Args, plan: &Plan, scope: Scope) -> Discovery {
    let leaves_snapshot = program.has_services() && snapshots::are_enabled();
    let (program, args, plan) = (Arc::clone(program), args.clone(), plan.clone());
    // The first real run reports why a machine cannot be simulated.
    let job = move || startup::discover(&Config::new(&program, &args, &plan), scope).unwrap_or_default();
    if leaves_snapshot { workers::run(job) } else { job() }
}

/// Returns the descriptor for a workload, or a list of the workloads that the interface has.
fn protocol(program: &Arc<Program>, workload: &str, has_clients: bool) -> Result<ProtocolType, String> {
    if let Some(options) = program.maelstrom {
        maelstrom::protocol(program, options, workload)
    } else if !has_clients {
        Ok(test_commands::protocol(program))
    } else if workload == revisions::NAME {
        Ok(revisions::protocol(program))
    } else if let Some(protocol) = model_workloads::protocol(program, workload) {
        Ok(protocol)
    } else {
        descriptor::network(program, workload)
    }
}

/// Returns why this host cannot create machines. It tries once in each process.
fn check_host(program: &Arc<Program>, args: &Args) -> Result<(), String> {
    static RESULT: OnceLock<Result<(), String>> = OnceLock::new();
    let create = || {
        let hardware = Config::new(program, args, &Plan::without_faults(1, Span::ZERO)).hardware(NodeId::at(0));
        let (mounts, writable, container) = Default::default();
        let hardware = shaketable_guest::Config { mounts, writable, container, ..hardware };
        shaketable_guest::create(hardware, Seed(0).stream("probe")).map(drop).map_err(|error| error.to_string())
    };
    RESULT.get_or_init(create).clone()
}
