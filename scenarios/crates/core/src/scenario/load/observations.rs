//! Reads the keys that only observe a run: `sequence` and `bounds` in `[expect]`, and `columns`.

use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Raw, RawKind, Value, suggest};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::plan::bound::FIGURE_BOUNDS;
use shaketable_sim::plan::figure::{Figure, Invalid};
use shaketable_sim::plan::sequence::{ITEM, SEQUENCE, read_return, single_node};
use shaketable_sim::protocol::ProtocolType;
use shaketable_text::Column;

use super::Parser;
use super::sections::Sections;
use crate::scenario::Scenario;

/// The most items of each of these lists.
const MAX_ITEMS: usize = 200;

const EXAMPLE: &str =
    "write steps such as `sequence = [{ when = { node = \"n2\", role = \"leader\" } }, { returns = \"c1#1\" }]`";

fn validate(figure: &Figure, protocol: &ProtocolType, plan: &Plan) -> Result<(), Invalid> {
    figure.validate(protocol.milestones, plan.nodes, plan.clients.count)
}

/// Returns the items of a list of names, which may also be written as a single name.
fn items(raw: Option<&Raw>) -> &[Raw] {
    match raw {
        Some(Raw { kind: RawKind::List(items), .. }) => items,
        other => other.map_or(&[], std::slice::from_ref),
    }
}

/// Replaces the columns of the files with those of the option `--columns`.
///
/// # Errors
/// If no scenario has one of them.
pub fn select_columns(scenarios: &mut [Scenario], names: &[String]) -> Result<(), String> {
    for name in names {
        let figure = Column::read(name).figure;
        let errors = scenarios.iter().map(|scenario| validate(&figure, scenario.protocol, &scenario.plan).err());
        if let Some([Invalid { message, help }, ..]) = errors.collect::<Option<Vec<_>>>().as_deref() {
            return Err(format!("error: invalid `--columns`: {message}\n  help: {help}\n"));
        }
    }
    for scenario in scenarios.iter_mut().filter(|_| !names.is_empty()) {
        scenario.plan.columns = names.to_vec();
    }
    Ok(())
}

impl Scenario {
    /// Removes the expected sequence, for a command that varies the faults or the operations.
    pub fn without_sequence(mut self) -> Scenario {
        self.plan.remove_sequence();
        self
    }
}

impl Parser<'_> {
    /// Adds the columns and the sequence to a plan, and validates the figures of its bounds.
    pub(super) fn observations(&mut self, sections: &Sections, protocol: &ProtocolType, plan: &mut Plan) {
        let (columns, bounds) = (self.root.get("columns"), self.key_in("expect", FIGURE_BOUNDS));
        for list in [columns, bounds, self.key_in("expect", SEQUENCE)] {
            if let Some(extra) = items(list).get(MAX_ITEMS) {
                return self.error(extra.error(format!("this list is limited to {MAX_ITEMS} items")));
            }
        }
        let check = |figure: &Figure| validate(figure, protocol, plan);
        let of_columns = items(columns).iter().filter_map(|raw| Some((raw, check(&Column::read(raw.text()?).figure))));
        // The unit of a limit depends on the figure, so that is checked first.
        let bound =
            |text: &str| Bound::figure_of(text).map_or(Ok(()), |it| check(&it)).and(Bound::read(text).map(drop));
        let of_bounds = items(bounds).iter().filter_map(|raw| Some((raw, bound(raw.text()?))));
        for (raw, result) in of_columns.chain(of_bounds) {
            if let Err(Invalid { message, help }) = result {
                self.error(raw.error(message).help(help));
            }
        }
        if let Some(Value::Names(names)) = sections.top.get("columns") {
            plan.columns.clone_from(names);
        }
        if let Some(raw) = self.key_in("expect", SEQUENCE) {
            let sequence = self.sequence(raw, sections, protocol);
            if self.errors.is_empty() {
                plan.set_sequence(&sequence);
            }
        }
    }

    fn sequence(&mut self, raw: &Raw, sections: &Sections, protocol: &ProtocolType) -> Vec<Args> {
        let error = match &raw.kind {
            RawKind::List(_) if self.runs_programs() => {
                raw.error("`sequence` applies only to Rust protocols").help("use `log.sometimes` or an assertion")
            }
            RawKind::List(items) if !items.is_empty() && self.root.get("swarm").is_some() => {
                raw.error("a sequence needs stated faults, but [swarm] generates others").help("remove one of them")
            }
            RawKind::List(items) => return items.iter().map(|item| self.item(item, sections, protocol)).collect(),
            _ => raw.error("`sequence` must be a list of events").help(EXAMPLE),
        };
        self.error(error);
        Vec::new()
    }

    fn item(&mut self, raw: &Raw, sections: &Sections, protocol: &ProtocolType) -> Args {
        let before = self.errors.len();
        let args = self.table(SEQUENCE, &[&ITEM], raw);
        self.validate_endpoints(&ITEM, raw, sections);
        match raw.get("not") {
            _ if self.errors.len() > before => {}
            Some(_) if raw.entries().len() > 1 => {
                self.error(raw.error("`not` cannot be combined with other keys").help("make it an item of its own"));
            }
            forbidden => self.validate_event(forbidden.unwrap_or(raw), sections, protocol),
        }
        args
    }

    fn validate_event(&mut self, raw: &Raw, sections: &Sections, protocol: &ProtocolType) {
        let [when, after, message, returns] = ["when", "after", "on-message", "returns"].map(|key| raw.get(key));
        let has_state = when.is_some_and(|when| when.entries().iter().any(|entry| entry.key != "node"));
        let occasions = [after, message, returns].iter().flatten().count();
        if occasions > 1 || (returns.is_some() && when.is_some()) {
            let help =
                "use one of `when`, `after`, `on-message` and `returns`; `when` can accompany `after` or `on-message`";
            self.error(raw.error("this item describes several events").help(help));
        } else if occasions == 0 && !has_state {
            self.error(raw.error("the event has no condition").help(EXAMPLE));
        }
        if let Some(node) = when.and_then(|when| when.get("node"))
            && node.text().and_then(|name| single_node(&name.parse::<Target>().ok()?)).is_none()
        {
            self.error(node.error("`node` must name one node").help("write a name such as \"n2\", or omit the key"));
        }
        let is_of_node = |key: &str| ["role", "epoch-at-least", "committed"].contains(&key);
        if let Some(when) = when.filter(|_| occasions == 0 && has_state)
            && let Some(node) = when.get("node")
            && !when.entries().iter().any(|entry| is_of_node(&entry.key))
        {
            let error = node.error("`node` has no effect, because these counts are those of the whole cluster");
            self.error(error.help("add the node's `role`, or omit `node`"));
        }
        let milestones = || protocol.milestones.iter().map(|milestone| milestone.name);
        if let Some((after, name)) =
            after.zip(after.and_then(Raw::text)).filter(|it| milestones().all(|known| known != it.1))
        {
            self.error(
                after.error(format!("{} has no milestone `{name}`", protocol.name)).help(suggest(name, milestones())),
            );
        }
        message
            .and_then(|message| message.get("kind"))
            .into_iter()
            .for_each(|kind| self.validate_message(kind, "", sections));
        let node_at = |end: &str| single_node(&message?.get(end)?.text()?.parse::<Target>().ok()?);
        if let Some(message) = message.filter(|_| node_at("from").is_some() && node_at("from") == node_at("to")) {
            self.error(
                message.error("a node's messages to itself are no events").help("wait for their effect with `when`"),
            );
        }
        for end in ["from", "to"].into_iter().filter_map(|end| message?.get(end)) {
            if end.text().and_then(|text| text.parse::<Target>().ok()).is_some_and(|it| it.speaks_of_trigger()) {
                self.error(end.error("an event has no trigger to refer to").help("write a name or a role"));
            }
        }
        returns.into_iter().for_each(|returns| self.validate_return(returns, sections));
    }

    fn validate_return(&mut self, raw: &Raw, sections: &Sections) {
        let Some((id, _)) = raw.text().and_then(read_return) else {
            let help = "write \"c1#2\" for the second operation of c1, and optionally its result: \"c1#2 none\"";
            return self.error(raw.error("this does not begin with an operation").help(help));
        };
        let script = sections.workload.and_then(|workload| sections.script(workload));
        let scripted = script.map(|script| script.iter().filter(|line| line.client == id.client).count());
        if sections.client_count().is_some_and(|count| id.client.index() as u64 >= count) {
            self.error(raw.error(format!("there is no client `{}`", id.client)));
        } else if let Some(count) = scripted.filter(|count| id.seq as usize > *count) {
            let help = format!("each client numbers its own operations, and the script has {count} of {}", id.client);
            self.error(raw.error(format!("the script has no operation {id}")).help(help));
        }
    }
}
