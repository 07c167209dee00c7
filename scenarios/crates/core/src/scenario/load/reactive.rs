//! Checks the faults and triggers that need the messages or the clients of a protocol.

use shaketable_sim::faults::FaultType;
use shaketable_sim::faults::protocols::is_protocol_fault;
use shaketable_sim::faults::trigger::UNSYNCED;
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};

use super::Parser;

fn text(raw: &Raw) -> Option<&str> {
    if let RawKind::Text(text) = &raw.kind { Some(text) } else { None }
}

fn names_clients(raw: &Raw) -> bool {
    match &raw.kind {
        RawKind::List(items) => items.iter().any(names_clients),
        _ => text(raw).and_then(|text| text.parse::<Target>().ok()).is_some_and(|target| target.speaks_of_clients()),
    }
}

impl Parser<'_> {
    pub(super) fn validate_reactive(&mut self, entry: &Entry, kind: &FaultType) {
        let trigger = |key: &str| entry.value.get("on-message")?.get(key);
        if let Some(phase) = trigger("phase").filter(|phase| text(phase) == Some("delivered"))
            && trigger("kind").and_then(text).is_some_and(|kind| kind.starts_with(UNSYNCED))
        {
            self.error(phase.error("a message is unsynced only when it is sent").help("remove `phase`"));
        }
        if !is_protocol_fault(kind) {
            return;
        }
        if self.runs_programs() {
            let error = ParamError::new(entry.at.clone(), format!("`{}` does not apply to programs", kind.name));
            self.error(error.help("it needs the messages and the clients of a protocol in Rust"));
        }
        let ends = ["from", "to"].into_iter().filter_map(|key| entry.value.get(key)).filter(|end| names_clients(end));
        let message = entry.value.get("message").filter(|kind| matches!(text(kind), Some("Request" | "Answer")));
        for raw in ends.chain(message) {
            let error = raw.error("only messages between nodes can be redelivered");
            self.error(error.help("for the messages of clients, use `duplicate` with `later`"));
        }
    }
}
