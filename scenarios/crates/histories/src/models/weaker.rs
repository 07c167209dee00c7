//! Consistency levels below linearizability, for registers and entries of maps.

use shaketable_sim::check::consistency::{
    self, Content, Doubt, Evidence, Level, Process, Report, Verdict, check, check_level,
};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::spec::cell::{Action, Cell, Ret};
use shaketable_text::{Act, Clash, Exclusion, Finding, Findings, Judged, Spot, Violation};

use super::cell::Words;
use super::ordered::{self, ORDERED, only};
use crate::calls::{Fate, History, key_shown, process_shown};
use crate::check::judge::{INTERRUPTED, LINEARIZABLE, linearizable};
use crate::check::model::{CheckOptions, Model};
use crate::check::translate::{Translate, Translated, each};
use crate::event::Mistake;
use crate::value::Names;

/// Names of the levels, for `--level`.
pub(crate) static LEVELS: [&str; 11] = [
    LINEARIZABLE,
    ORDERED,
    "sequential",
    "causal-convergence",
    "causal-memory",
    "causal",
    "session-guarantees",
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads",
];

/// Budget of each weaker level if no level is chosen, in states: per operation, and in addition. A
/// user who wants to know about linearizability must not wait much longer for the rest. It is
/// enough for the polynomial checks.
const DEFAULT_STATES: (u64, u64) = (1_000, 1_000_000);

/// Checks whether a history is linearizable, and if not, which weaker levels hold.
///
/// # Errors
/// If the history has operations that the model does not know.
pub(crate) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let asked = options.level.unwrap_or(LINEARIZABLE);
    if asked == ORDERED {
        return ordered::judge::<Words>(model, history, options);
    }
    let so_far = |mut found: Findings| {
        let verdict = Judged::Undecided { key: None, why: INTERRUPTED.to_owned(), reached: None };
        found.levels.extend((asked != LINEARIZABLE).then_some(Finding { level: asked, verdict }));
        (options.so_far)(Findings { asked, ..found });
    };
    let mut found =
        Findings { asked, ..linearizable::<Words>(model, history, &CheckOptions { so_far: &so_far, ..*options })? };
    if !found.strongest.is_empty() {
        if found.asked != LINEARIZABLE {
            found.levels.push(Finding { level: found.asked, verdict: Judged::Holds { states: None } });
        }
        return Ok(found);
    }
    so_far(found.clone());
    let mut operations = Vec::new();
    let names = each::<Words>(model, history, &mut |place, translated| operations.push((place, translated)))?;
    let calls: Vec<consistency::Call> =
        operations.iter().map(|(place, translated)| call(history, *place, translated)).collect();
    let default = DEFAULT_STATES.0 * calls.len() as u64 + DEFAULT_STATES.1;
    let states = if options.level.is_none() { options.budget.states.min(default) } else { options.budget.states };
    let report = check(&calls, Budget { states, ..options.budget });
    let explainer = Explainer { model, history, names: &names, operations: &operations, report: &report };
    found
        .levels
        .extend(Level::ALL.into_iter().map(|level| Finding { level: level.name(), verdict: explainer.judged(level) }));
    found.strongest = report.strongest().into_iter().map(Level::name).collect();
    Ok(found)
}

/// Checks a history against any model, for the selected level alone if that is possible. The
/// verdict on that level is the model's own.
///
/// # Errors
/// If the history has operations that the model does not know.
pub(crate) fn judge_level(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    // Transactions have a level `causal` of their own.
    let selected = options.level.filter(|_| model.levels.contains(&LINEARIZABLE));
    if let Some(level) = Level::ALL.into_iter().find(|level| Some(level.name()) == selected) {
        let mut operations = Vec::new();
        let names = each::<Words>(model, history, &mut |place, translated| operations.push((place, translated)))?;
        let calls: Vec<_> = operations.iter().map(|(place, translated)| call(history, *place, translated)).collect();
        let report = &check_level(&calls, level, options.budget);
        let verdict = Explainer { model, history, names: &names, operations: &operations, report }.judged(level);
        if !matches!(verdict, Judged::Undecided { .. }) {
            return Ok(only(history, level.name(), verdict));
        }
    }
    (model.judge)(model, history, options)
}

fn call(history: &History, place: u32, of: &Translated<Cell>) -> consistency::Call {
    let call = &history.calls[place as usize];
    let found = |ret: &Option<Ret>| -> Content { if let Some(Ret::Value(value)) = ret { *value } else { None } };
    let action = match of.op.action {
        Action::Read => consistency::Action::Read(found(&of.ret)),
        Action::Write(put) => consistency::Action::Write(put),
        Action::Cas { expect, .. } if of.ret == Some(Ret::Swapped(false)) => consistency::Action::Differs(expect),
        Action::Cas { expect, new } => consistency::Action::Swap { found: expect, put: new },
    };
    consistency::Call {
        process: Process(call.process.into()),
        key: consistency::Key(call.key.into()),
        action,
        answered: of.ret.is_some(),
    }
}

/// Explains the result of a check in the terms of the history.
struct Explainer<'a> {
    model: &'static Model,
    history: &'a History,
    names: &'a Names,
    /// Operations, each with the index of its call. They have the order of the history.
    operations: &'a [(u32, Translated<Cell>)],
    report: &'a Report,
}

impl Explainer<'_> {
    fn judged(&self, level: Level) -> Judged {
        match self.report.verdict(level) {
            Verdict::Holds => Judged::Holds { states: None },
            Verdict::Violated(evidence) => {
                let clashes = if level == Level::Sessions { self.clashes() } else { Vec::new() };
                Judged::Violated(Violation::Exclusion(Box::new(self.exclusion(evidence, clashes))))
            }
            Verdict::Undecided(doubt) => Judged::Undecided { key: None, why: self.why(*doubt), reached: None },
        }
    }

    fn exclusion(&self, evidence: &Evidence, clashes: Vec<Clash>) -> Exclusion {
        let others: Vec<u32> =
            evidence.story.iter().copied().filter(|&place| Some(place) != evidence.culprit).collect();
        Exclusion {
            pattern: evidence.pattern.name(),
            gist: evidence.pattern.gist(),
            culprit: evidence.culprit.map(|place| self.act(place)),
            story: self.acts(&others),
            clashes,
        }
    }

    fn clashes(&self) -> Vec<Clash> {
        let clashes = self.report.clashes().iter();
        let clash = clashes.map(|(guarantees, evidence)| Clash {
            guarantees: guarantees.members().map(|guarantee| guarantee.name()).collect(),
            story: self.acts(&evidence.story),
        });
        clash.collect()
    }

    fn acts(&self, places: &[u32]) -> Vec<Act> {
        places.iter().map(|&place| self.act(place)).collect()
    }

    /// Describes an operation, with its object: here, all objects are checked together.
    fn act(&self, place: u32) -> Act {
        let (place, translated) = &self.operations[place as usize];
        let call = &self.history.calls[*place as usize];
        let f = self.history.f(call);
        let key = key_shown(self.history, call.key).map(|key| format!(" {key}")).unwrap_or_default();
        let argument =
            self.model.argument(self.history, call).map(|argument| format!(" {argument}")).unwrap_or_default();
        let to = if let Fate::Answered(_, spot) = &call.fate { Some(*spot) } else { None };
        Act {
            process: process_shown(self.history, call),
            asked: format!("{f}{key}{argument}"),
            answer: translated.ret.as_ref().and_then(|ret| Words::shown(ret, self.names)),
            from: call.asked,
            to,
        }
    }

    fn why(&self, doubt: Doubt) -> String {
        let line = |place: u32| {
            let Spot { line, .. } = self.history.calls[self.operations[place as usize].0 as usize].asked;
            line
        };
        match doubt {
            Doubt::Ambiguous { reader, first, second: Some(second) } => format!(
                "cannot determine which write line {} observed: lines {} and {} wrote the same value",
                line(reader),
                line(first),
                line(second)
            ),
            Doubt::Ambiguous { reader, first, second: None } => format!(
                "cannot determine whether line {} observed the write at line {} or the identical initial value",
                line(reader),
                line(first)
            ),
            Doubt::Vague(place) => {
                format!("no definite violation, but line {} reports only which value it did not observe", line(place))
            }
            Doubt::States => "the check reached its state limit".to_owned(),
            Doubt::Bytes => "the check reached its memory limit".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_levels_can_be_asked_for() {
        let names: Vec<&str> = Level::ALL.into_iter().map(Level::name).collect();
        assert_eq!(LEVELS[2..], names);
    }
}
