//! Selects the level and the model of a scenario: from `[check]`, or else from its protocol.

use shaketable_histories::export::model_of;
use shaketable_histories::{final_reads, models, simulated};
use shaketable_sim::base::id::ClientId;
use shaketable_sim::param::{Args, ParamError, Raw, RawKind, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::guarantee::{CONVERGENCE, EVENTUAL, ISOLATION_LEVELS};
use shaketable_sim::protocol::{AnyService, Op, ProtocolType, WorkloadType};
use shaketable_sim::spec::Spec;

use super::Parser;
use super::sections::Sections;
use crate::debug::panics;

const LINEARIZABLE: &str = "linearizable";

impl<'a> Parser<'a> {
    /// Completes `sections.check`. Afterwards it has `level` only if that replaces the default
    /// check of the history, and has an isolation level as `isolation`.
    pub(super) fn select_level(&mut self, sections: &mut Sections) {
        let (Some(protocol), Some(workload)) = (sections.protocol, sections.workload) else { return };
        self.refuse_conflicts(&sections.check);
        let selects = |args: &Args| args.get("level").or(args.get("model")).is_some();
        let has_default = selects(&protocol.check_defaults) && !self.asks_for_linearizability(&sections.check);
        if !self.errors.is_empty() || !(selects(&sections.check) || has_default) {
            return self.refuse_idle_sessions(&sections.check);
        }
        let sample = self.sample(sections, workload);
        let has_transactions = match sample.first() {
            Some((_, op)) if !self.runs_programs() || !workload.reads_answers() => is_transaction(op),
            _ => ["lists", "txn-rw-register"].contains(&workload.name),
        };
        if has_default {
            inherit(&mut sections.check, &protocol.check_defaults, has_transactions);
        }
        let own_model = sample.first().map_or(workload.name, |(_, op)| model_of(op, workload.name));
        let Some(mut levels) = self.levels(&sections.check, workload, own_model, has_transactions) else { return };
        let by_final_reads = self.runs_programs() && final_reads::WORKLOADS.contains(&workload.name);
        if by_final_reads || protocol.properties.iter().any(|property| property.name == CONVERGENCE) {
            levels.push(EVENTUAL);
        }
        let (check, model) = (&sections.check, sections.check.get("model").is_some());
        let level = match check.get("level") {
            Some(&Value::Choice(level)) if levels.contains(&level) => level,
            Some(&Value::Choice(level)) => return self.refuse_level(level, &levels, check, protocol, workload),
            _ if model => levels[0],
            _ => return,
        };
        let check = &mut sections.check;
        check.set("level", Value::Choice(level));
        let is_isolation = has_transactions && level != EVENTUAL;
        if !model && is_isolation {
            check.set("isolation", Value::Choice(level));
        }
        // Maelstrom's workloads check convergence in their history.
        let is_builtin = is_isolation || level == LINEARIZABLE || self.checks_itself(workload);
        if is_builtin && !model {
            check.remove("level");
        } else if level == EVENTUAL {
            check.remove("model");
            check.set("linearizable", Value::Flag(by_final_reads));
        } else if let (None, Some(sessions)) = (check.get("sessions"), protocol.check_defaults.get("sessions")) {
            check.set("sessions", sessions.clone());
        }
        self.refuse_idle_sessions(&sections.check);
        if sections.check.get("model").is_some() {
            self.validate_model(&sections.plan(workload), &sample, workload);
        }
    }

    fn written(&self, key: &str) -> Option<&'a Raw> {
        self.root.get("check")?.get(key)
    }

    /// Reports an error at a key of `[check]`, or at the protocol if the value is its default.
    fn refuse(&mut self, key: &str, message: String, help: String) {
        let at = self.written(key).or(self.root.get("protocol")).unwrap_or(self.root);
        self.error(ParamError::new(at.at.clone(), message).help(help));
    }

    fn refuse_conflicts(&mut self, check: &Args) {
        let Some(key) = ["level", "model"].into_iter().find(|key| self.written(key).is_some()) else { return };
        let agrees = key == "level" && check.get("level") == Some(&Value::Choice(LINEARIZABLE));
        let agrees = agrees && self.written("model").is_none();
        let is_set = |flag| check.get(flag) == Some(&Value::Flag(true));
        let conflicts = [
            ("isolation", true),
            ("linearizable", !(agrees && is_set("linearizable"))),
            ("at-once", !agrees && is_set("at-once")),
        ];
        for (other, _) in conflicts.into_iter().filter(|(_, conflicts)| *conflicts) {
            if self.written(other).is_some() {
                let help = format!("remove `{other}`; `level` and `model` select the check of the history");
                self.refuse(other, format!("`{other}` cannot be combined with `{key}`"), help);
            }
        }
    }

    fn refuse_idle_sessions(&mut self, check: &Args) {
        let has_level = check.get("level").is_some_and(|level| *level != Value::Choice(EVENTUAL));
        if self.errors.is_empty() && self.written("sessions").is_some() && !has_level {
            let help = "set `level` to a level that has sessions, such as `causal`".to_owned();
            self.refuse("sessions", "`sessions` has no effect on this check of the history".to_owned(), help);
        }
    }

    /// Returns whether the file says how to check the history without `level`, as saved cases and
    /// scenarios that demonstrate a stale read do. The protocol's default does not apply then.
    fn asks_for_linearizability(&self, check: &Args) -> bool {
        let expected = self.root.get("expect").and_then(|expect| expect.get("verdict")?.get("violation"));
        let expects =
            expected.is_some_and(|raw| matches!(&raw.kind, RawKind::Text(text) if text.starts_with("linearizability")));
        let level = check.get("level");
        let by_key = ["linearizable", "isolation"].iter().any(|key| self.written(key).is_some());
        by_key || check.get("at-once") == Some(&Value::Flag(true)) || (expects && level.is_none())
    }

    /// Returns whether this is a workload of programs that has checks of its own.
    fn checks_itself(&self, workload: &WorkloadType) -> bool {
        self.runs_programs() && workload.reads_answers()
    }

    /// Returns typical operations of the scenario. If the workload panics, the run reports that.
    fn sample(&self, sections: &Sections, workload: &WorkloadType) -> Vec<(ClientId, Op)> {
        match sections.script(workload) {
            Some(script) => script.into_iter().map(|line| (line.client, line.op)).collect(),
            None if self.checks_itself(workload) => Vec::new(),
            None => panics::catch(|| workload.sample(&sections.clients.only(workload.params))).unwrap_or_default(),
        }
    }

    /// Returns the levels of the history, the default first. `None` after an error.
    fn levels(
        &mut self,
        check: &Args,
        workload: &WorkloadType,
        own_model: &str,
        has_transactions: bool,
    ) -> Option<Vec<&'static str>> {
        let (message, help) = match check.get("model") {
            None if has_transactions => return Some(ISOLATION_LEVELS.iter().map(|(name, _)| *name).collect()),
            None if self.checks_itself(workload) => return Some(Vec::new()),
            None => return Some(models::named(own_model).map_or(vec![LINEARIZABLE], |model| model.levels.to_vec())),
            Some(_) if self.checks_itself(workload) => {
                (format!("the workload `{}` has checks of its own", workload.name), "remove `model`".to_owned())
            }
            Some(_) => match models::named(check.text("model")) {
                Ok(model) => return Some(model.levels.to_vec()),
                Err(help) => (format!("unknown model `{}`", check.text("model")), help),
            },
        };
        self.refuse("model", message, help);
        None
    }

    fn refuse_level(
        &mut self,
        level: &str,
        levels: &[&str],
        check: &Args,
        protocol: &ProtocolType,
        workload: &WorkloadType,
    ) {
        let subject = match check.get("model") {
            Some(_) => format!("the model `{}`", check.text("model")),
            None => format!("the workload `{}`", workload.name),
        };
        let message = match (level, self.written("level")) {
            (EVENTUAL, _) if !self.runs_programs() => {
                format!("`{EVENTUAL}` requires convergence, which `{}` does not define", protocol.name)
            }
            (_, Some(_)) => format!("the level `{level}` does not apply to {subject}"),
            (_, None) => format!("`{level}`, the default level of `{}`, does not apply to {subject}", protocol.name),
        };
        let mut help = match levels {
            [] => format!("{subject} has checks of its own, and no levels"),
            _ => format!("{subject} supports the levels {}", levels.join(", ")),
        };
        let is_custom = workload.reads_answers() && !self.runs_programs() && check.get("model").is_none();
        match models::all().find(|model| model.levels.contains(&level)) {
            Some(model) if is_custom => help += &format!("; `{level}` needs a `model`, such as `{}`", model.name),
            None if !self.runs_programs() => help += "; `Protocol::converges` defines convergence",
            _ => {}
        }
        self.refuse("level", message, help);
    }

    fn validate_model(&mut self, plan: &Plan, sample: &[(ClientId, Op)], workload: &WorkloadType) {
        if let Ok(Some(why)) = panics::catch(|| simulated::misfit(sample, plan)) {
            let model = plan.model().unwrap_or_default();
            self.refuse("model", format!("the model `{model}` does not fit the workload `{}`", workload.name), why);
        }
    }
}

/// Adds the protocol's level and model, where the scenario has none.
fn inherit(check: &mut Args, defaults: &Args, has_transactions: bool) {
    // The protocol's level belongs to its own model.
    if check.get("model").is_some() {
        return;
    }
    if let Some(model) = defaults.get("model") {
        check.set("model", model.clone());
    }
    // A protocol may serve both single operations and transactions, which have different levels.
    let applies =
        |level: &str| level == EVENTUAL || defaults.get("model").is_some() || is_isolation(level) == has_transactions;
    if let (None, Some(&Value::Choice(level))) = (check.get("level"), defaults.get("level"))
        && applies(level)
    {
        check.set("level", Value::Choice(level));
    }
}

/// Returns whether a level applies only to transactions. `causal` also applies to single
/// operations.
fn is_isolation(level: &str) -> bool {
    level != "causal" && ISOLATION_LEVELS.iter().any(|(name, _)| *name == level)
}

fn is_transaction(op: &Op) -> bool {
    AnyService::transaction(op, None).is_some()
}
