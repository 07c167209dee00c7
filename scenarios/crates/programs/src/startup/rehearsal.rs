//! Performs each operation once without faults, and checks that its template works.

use std::rc::Rc;
use std::sync::Arc;

use serde_json::{Value, json};
use shaketable_guest::Error;
use shaketable_sim::base::id::{ClientId, NodeId, OpId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Setting;

use super::Startup;
use crate::machine::config::Config;
use crate::machine::guest::Cluster;
use crate::machine::io::Action;
use crate::spec::operations::workloads::{Expected, Returns};
use crate::spec::operations::{Template, Templates};
use crate::spec::program::Program;
use crate::spec::text::printable;

/// An operation is repeated after pauses that double up to this, because a cluster that is ready
/// may not have a leader yet.
const FIRST_PAUSE: Span = Span::millis(125);
const LAST_PAUSE: Span = Span::secs(16);

/// Why a rehearsal has failed.
pub(crate) enum Problem {
    /// A template does not work.
    Template(String),
    /// The cluster has not started, or a program has ended.
    Cluster(String),
}

impl From<Error> for Problem {
    fn from(error: Error) -> Problem {
        Problem::Cluster(error.to_string())
    }
}

struct Rehearsal<'a> {
    templates: &'a Templates,
    config: &'a Config,
    cluster: &'a Cluster,
    startup: Startup<'a>,
    /// It changes after each failure.
    node: usize,
    operations: u32,
}

/// Returns the problem that an action of a machine reports.
fn problem(config: &Config, machine: NodeId, action: Action) -> Option<Problem> {
    match action {
        Action::Abort(why) if config.is_client(machine) => Some(Problem::Template(why)),
        Action::Abort(why) => Some(Problem::Cluster(format!("{}: {why}", config.name(machine)))),
        Action::Exited(story) => Some(Problem::Cluster(story.unwrap_or_default())),
        other => config.violation(&other).map(|story| Problem::Cluster(story.to_owned())),
    }
}

impl Rehearsal<'_> {
    /// Runs the cluster until the client responds, or for at most `limit`.
    fn wait(&mut self, limit: Span) -> Result<Option<Value>, Problem> {
        let mut outcome = None;
        self.startup.run_until(limit, &mut |machine, action| {
            let found = match action {
                Action::Respond(_, response) => Some(Ok(response)),
                other => problem(self.config, machine, other).map(Err),
            };
            outcome = outcome.take().or(found);
            outcome.is_some()
        })?;
        outcome.transpose()
    }

    fn attempt(&mut self, body: &Value) -> Result<Value, Problem> {
        self.operations += 1;
        self.cluster.ledger.borrow_mut().transcript = Some(Vec::new());
        let id = RequestId { op: OpId { client: ClientId::at(0), seq: self.operations }, attempt: 1 };
        self.startup.invoke(id, self.templates.nodes[self.node], body);
        let response = self.wait(self.config.client_give_up)?;
        Ok(response.unwrap_or_else(|| json!({ "error": "the operation has not ended within `give-up`" })))
    }

    /// Performs an operation until it has the expected result, which it returns.
    fn perform(&mut self, template: &Template, body: &Value, expected: Expected) -> Result<Value, Problem> {
        let mut pause = FIRST_PAUSE;
        loop {
            let mut response = self.attempt(body)?;
            let (name, value) = (template.kind.name, &response["value"]);
            let why = match (response["error"].as_str(), response["unreadable"].as_str(), expected.miss(value)) {
                (Some(error), ..) => error.to_owned(),
                (_, Some(why), _) => format!("`{name}` cannot read the backup: {why}"),
                (.., Some(wanted)) => format!("`{name}` returned {value} instead of {wanted}"),
                _ => return Ok(response["value"].take()),
            };
            if pause > LAST_PAUSE.max(self.templates.guarantees.visible_within.unwrap_or(Span::ZERO)) {
                let line = response["line"].as_u64().unwrap_or(template.steps[0].line as u64);
                let is_unwritten = matches!(expected, Expected::Any)
                    && matches!(template.kind.returns, Returns::Optional | Returns::List);
                let help = match self.missing_listener(template, line)? {
                    Some(help) => help,
                    None if is_unwritten => {
                        "; if that is the response for a key without a value, write `absent`".to_owned()
                    }
                    None => String::new(),
                };
                return Err(Problem::Template(format!("line {line}: {}{help}", printable(&why))));
            }
            self.node = (self.node + usize::from(response["type"] != "ok")) % self.templates.nodes.len();
            self.wait(pause)?;
            pause = pause.times(2);
        }
    }

    /// Returns help for the steps in a line, if no client can connect to the port of one.
    fn missing_listener(&self, template: &Template, line: u64) -> Result<Option<String>, Error> {
        for step in template.steps.iter().filter(|step| step.line as u64 == line) {
            let Some(port) = step.socket().map(|socket| socket.port) else { continue };
            let node = step.node(self.templates.nodes[self.node]);
            let listeners = self.startup.members[node.index()].guest.host.machine.borrow().listeners()?;
            if listeners.iter().any(|address| address.port() == port && !address.ip().to_canonical().is_loopback()) {
                continue;
            }
            let addresses = Vec::from_iter(listeners.iter().map(ToString::to_string)).join(", ");
            let actual = if listeners.is_empty() { "on no port".to_owned() } else { format!("only on {addresses}") };
            let name = self.config.name(node);
            return Ok(Some(format!("; {name} listens {actual}, but clients on other machines need 0.0.0.0:{port}")));
        }
        Ok(None)
    }

    fn run(&mut self, show: &mut dyn FnMut(&str)) -> Result<(), Problem> {
        for &(name, value, expected) in self.templates.workload.examples {
            let Some(template) = self.templates.get(name) else { continue };
            let value: Value = serde_json::from_str(value).expect("the examples are JSON");
            let body = json!({ "f": name, "key": "k1", "value": value });
            let result = self.perform(template, &body, expected);
            let key = if template.kind.placeholders.contains(&"key") { " k1" } else { "" };
            let argument = if value.is_null() { String::new() } else { format!(" {value}") };
            show(&format!("{name}{key}{argument} at {}", self.config.name(self.templates.nodes[self.node])));
            let transcript = self.cluster.ledger.borrow_mut().transcript.take();
            transcript.into_iter().flatten().for_each(|line| show(format!("  {}", printable(&line)).trim_end()));
            let result = result?;
            let has_value = !matches!(template.kind.returns, Returns::Nothing | Returns::Deletion);
            show(&format!("  result   {}\n", if has_value { printable(&result.to_string()) } else { "ok".to_owned() }));
        }
        Ok(())
    }
}

/// Passes the lines of a transcript to `show`. The result depends only on the scenario. With the
/// plan of the `discovery`, the cluster can start from its snapshot.
pub(crate) fn rehearse(
    program: &Arc<Program>,
    setting: &Setting<'_>,
    discovery: Option<&Plan>,
    show: &mut dyn FnMut(&str),
) -> Result<(), Problem> {
    let templates = program.operations.as_ref().expect("the caller has checked that there are templates");
    let mut plan = Plan::without_faults(setting.plan.nodes, Span::ZERO);
    plan.clients.count = 1;
    let mut plan = discovery.cloned().unwrap_or(plan);
    (plan.clients.timeout, plan.clients.give_up) = templates.timeouts;
    let config = Config::new(program, setting.args, &plan);
    let cluster = Rc::default();
    let mut startup = Startup::new(&config, &cluster, Seed(0))?;
    let mut failure = None;
    startup.run(&mut |_, machine, action| failure = failure.take().or(problem(&config, machine, action)))?;
    failure.map_or(Ok(()), Err)?;
    startup.add_client()?;
    Rehearsal { templates, config: &config, cluster: &cluster, startup, node: 0, operations: 0 }.run(show)
}
