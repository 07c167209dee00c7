//! The keys of `[clients]` that describe the offered load: `rate` and `value-size`.

use shaketable_sim::param::{Args, Raw, Value};
use shaketable_sim::protocol::WorkloadType;

use super::Parser;

/// The default number of clients with a `rate`. With few clients, the figures would describe their
/// number instead of the cluster.
const POOL: u64 = 100;

impl Parser<'_> {
    /// Reports the keys that would have no effect, and sets the default number of clients.
    pub(super) fn complete_load(&mut self, args: &mut Args, workload: &WorkloadType, clients: &Raw) {
        let stated = |key| clients.get(key).filter(|_| workload.params.iter().all(|own| own.name != key));
        let has_script = clients.get("script").is_some();
        if let Some(rate) = stated("rate") {
            if clients.get("count").is_none() && !self.runs_programs() {
                args.set("count", Value::Count(POOL));
            }
            let closed = clients.get("loop").filter(|raw| raw.text() == Some("closed"));
            for (key, raw) in [("loop", closed), ("pause", clients.get("pause")), ("rate", has_script.then_some(rate))]
            {
                let Some(raw) = raw else { continue };
                let other = if key == "rate" { "script" } else { "rate" };
                let error = raw.error(format!("`{other}` determines when operations arrive, so `{key}` has no effect"));
                self.error(error.help(format!("remove `{key}` or `{other}`")));
            }
        }
        // The script of a saved case has generated values.
        let Some(size) = stated("value-size").filter(|_| self.root.get("recorded").is_none()) else { return };
        let (reason, help) = if self.runs_programs() {
            ("programs, which send real bytes".to_owned(), "write `value-size` in `[program.operations]`")
        } else if has_script {
            ("a script".to_owned(), "remove `value-size` or `script`")
        } else if !workload.has_values() {
            (format!("the workload `{}`", workload.name), "its values must be integers of at least 1000000")
        } else {
            return;
        };
        self.error(size.error(format!("`value-size` does not apply to {reason}")).help(help));
    }
}
