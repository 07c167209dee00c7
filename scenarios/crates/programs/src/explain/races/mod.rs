//! Executes the control runs of a race, and reports what [`shaketable_verdicts::races`] concludes.

mod conflicts;
mod story;

use std::collections::BTreeSet;

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::{Cause, Detail};
use shaketable_core::runtime::races::{
    Hold, IGNORE_RACES, RaceReport, RaceTrial, Writer, first_read, ignored, is_on_route, unpaired,
};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::text::and_more;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Violation;
use shaketable_sim::result::remark::{RemarkClass, RemarkKind};
use shaketable_sim::result::table::Finding;
use shaketable_sim::spec::history::Outcome;
use shaketable_text::counted;
use shaketable_verdicts::Step;
use shaketable_verdicts::races::{Control, Execution, Masks, Race, Status, TrialResult, Variant, Verdict, is_within};

use super::controls::Examination;
use crate::machine::directions::Probe;
use crate::machine::races::{Obstacle, Phase, Trial};
use crate::machine::suite::Observed;
use crate::spec::text::printable;

const UNTESTED: &str = "untested-races";

const MAX_UNPAIRED: usize = 10;

/// Returns the requests of the run without faults that may be paired, or says why there are none.
pub(super) fn writers(run: &mut Examination<'_>, observed: &Observed) -> Vec<Writer> {
    let nodes = run.setting.plan.nodes;
    let speaks = |is_suite: bool, protocol: &str| {
        let mut routes =
            observed.requests.routes.iter().filter(|((caller, _), _)| (caller.index() >= nodes) == is_suite);
        routes.any(|(_, protocols)| protocols.contains(protocol))
    };
    let all = || observed.recording.writers();
    let obstacle = match (speaks(true, "HTTP/1"), speaks(false, "PostgreSQL")) {
        _ if all().any(|writer| writer.has_written) => None,
        (true, _) if observed.recording.has_encrypted_database => Some((
            "the connections to PostgreSQL use TLS",
            "add `sslmode=disable` to the application's connection string, or set `ssl = off` on the server",
        )),
        (true, true) => Some((
            "no HTTP request of the suite writes to PostgreSQL before its response",
            "select tests that change data",
        )),
        // The check applies only to a web application on PostgreSQL, and TLS may hide either side.
        (true, false) if speaks(false, "TLS") => {
            Some(("no service was seen to use PostgreSQL", "it must be another service, reached by TCP without TLS"))
        }
        (false, true) if speaks(true, "TLS") || speaks(true, "HTTP/2") => Some((
            "the suite calls no service with HTTP/1 and without TLS",
            "for a web application, a script of `curl` calls is enough",
        )),
        _ => None,
    };
    if let Some((reason, remedy)) = obstacle {
        run.remark(RemarkClass::Gap, UNTESTED, &format!("concurrent requests, because {reason}"), remedy);
    }
    if let omitted @ 1.. = observed.recording.omitted {
        let reason = format!("the races of {}", counted(omitted, "request"));
        run.remark(
            RemarkClass::Gap,
            UNTESTED,
            &reason,
            "only 1,000 requests of up to 256 KiB are paired, and no pipelined ones",
        );
    }
    let (routes, _) = ignored(run.setting.args);
    let unusable = || observed.recording.unusable.iter().map(|(kind, status)| (kind, *status));
    let kinds = || all().map(|writer| &writer.name.kind).chain(unusable().map(|(kind, _)| kind));
    for route in routes.iter().filter(|route| !kinds().any(|kind| is_on_route(kind, route))) {
        run.note_unused(route, "request that writes");
    }
    let is_wanted = |kind: &str| !routes.iter().any(|route| is_on_route(kind, route));
    let writers = Vec::from_iter(all().filter(|writer| is_wanted(&writer.name.kind)).cloned());
    if all().next().is_some() {
        let alone = unpaired(&writers).map(|writer| (&writer.name.kind, writer.status));
        run.note_unpaired(&alone.chain(unusable().filter(|(kind, _)| is_wanted(kind))).collect());
    }
    writers
}

/// Judges the run of a trial.
pub(super) fn judge(
    run: &mut Examination<'_>,
    trial: &RaceTrial,
    observed: &Observed,
) -> Result<RaceReport, Cancelled> {
    let own = match &observed.race {
        Some(Ok(own)) => own,
        Some(Err(obstacle)) => return Ok(run.give_up(trial, obstacle)),
        None => {
            let reason = "the suite does not send these requests, or they do not use PostgreSQL".to_owned();
            return Ok(run.give_up(trial, &Obstacle { reason, is_general: false }));
        }
    };
    let (_, ignored) = ignored(run.setting.args);
    let exists = |name: &&String| own.columns.iter().any(|column| is_within(column, name) || is_within(name, column));
    ignored.iter().filter(|name| !exists(name)).for_each(|name| run.note_unused(name, "table or column"));
    if !own.unreadable.is_empty() {
        let names = Vec::from_iter(own.unreadable.iter().map(String::as_str)).join(", ");
        let reason = "races in tables that the application's user may not read in full";
        let remedy = format!(
            "let the superuser log in from 127.0.0.1 with `POSTGRES_PASSWORD`, or grant the user `BYPASSRLS` and `SELECT` on {names}"
        );
        run.remark(RemarkClass::Gap, UNTESTED, reason, &printable(&remedy));
    }
    let merged = |mut execution: Execution| {
        execution.states.iter_mut().for_each(|it| it.changes = own.keys.merge_partitions(&it.changes, &ignored));
        execution
    };
    let state = merged(own.execution.clone()).states.pop().expect("a script ends with a dump");
    let race = Race {
        is_symmetric: trial.pair.is_symmetric(),
        has_hold: trial.hold.is_some(),
        overlap: own.overlap,
        state,
        ignored: ignored.clone(),
        recorded: own.recorded,
        keys: own.keys.clone(),
    };

    let mut results = Vec::new();
    let (verdict, masks) = loop {
        match race.step(&results) {
            Step::Run(control) => results.push((control, run.race_control(trial, control)?.map(merged))),
            Step::Done(conclusion) => break conclusion,
        }
    };
    let statuses = story::statuses(&race.state, race.is_symmetric, &results);
    match &verdict {
        Verdict::Undecided => {
            let reason = "they have other results when they are sent again".to_owned();
            return Ok(run.give_up(trial, &Obstacle { reason, is_general: false }));
        }
        Verdict::WrongState(_) if run.setting.plan.disables("race/state") => {}
        Verdict::NewError if run.setting.plan.disables("race/error") => {}
        Verdict::WrongState(_) | Verdict::NewError => {
            let difference = if let Verdict::WrongState(changes) = &verdict { Some(changes) } else { None };
            let mask = &|text: &mut String| run.program.redaction.mask(text);
            let story =
                story::Story { race: &race, results: &results, trial, own, difference, statuses, masks: &masks, mask }
                    .lines();
            let (property, outcome) = (if difference.is_some() { "state" } else { "error" }, &mut *run.outcome);
            // The suite ends with the last dump.
            let at = match outcome.history.last().map(|suite| &suite.outcome) {
                Some(Outcome::Ok { returned, .. }) => returned.at,
                _ => outcome.end,
            };
            outcome.record(Finding::broken(Violation::new(CheckKind::Race, property, at, story)));
            Cause::new(Detail::Message(printable(&trial.pair.to_string()))).report(&mut outcome.diagnosis);
        }
        Verdict::CutShort => {
            let reason = printable(&format!("{}, because a request is too slow for a hold", trial.pair));
            run.remark(RemarkClass::Gap, RemarkKind::QueuedRequests, &reason, "send requests that take less than 3 s");
        }
        _ => run.note_doubt(trial, &verdict, &statuses),
    }
    let tables = Vec::from_iter(own.statements.iter().flat_map(|one| one.statement.tables()).map(String::as_str));
    let result = TrialResult::new(&verdict, &masks, &tables);
    let first_read = trial.hold.as_ref().and_then(|hold| at_first_read(hold, own));
    let report =
        RaceReport { result, masks, is_hopeless: false, is_only_error: verdict == Verdict::NewError, first_read };
    // The overlap takes the place of a fault.
    let coverage = &mut run.outcome.coverage;
    coverage.evidence.fault_acted += u64::from(report.result.has_passed() && coverage.faults_acted == 0);
    Ok(report)
}

/// Moves a hold back to the first conflicting read of its request.
fn at_first_read(hold: &Hold, trial: &Trial) -> Option<Hold> {
    let written = trial.statements.iter().flat_map(|one| &one.statement.writes).cloned().collect();
    let earlier = trial.statements.iter().filter(|one| one.phase == Phase::Before).map(|one| &one.statement);
    Some(Hold { is_of_second: hold.is_of_second, statement: first_read(&Vec::from_iter(earlier), &written)? })
}

impl Examination<'_> {
    /// Says why a trial without a violation is not tolerated.
    fn note_doubt(&mut self, trial: &RaceTrial, verdict: &Verdict, statuses: &str) {
        let remedy = match verdict {
            Verdict::Queued => {
                let reason = "concurrent requests that reached the database one after the other";
                let remedy = "if the server has one worker or one database connection, give it at least two; \
                    a mutex has the same effect, but protects only one process";
                return self.remark(RemarkClass::Gap, RemarkKind::QueuedRequests, reason, remedy);
            }
            Verdict::Unchanged => {
                let reason = printable(&format!("{}, because no compared table changes", trial.pair));
                let remedy = "send requests that change data which is readable and not ignored";
                return self.remark(RemarkClass::Gap, UNTESTED, &reason, remedy);
            }
            Verdict::Refused => {
                "the tables are as if only the successful requests were sent, so check only that clients expect this"
            }
            Verdict::RefusedWithWrites(tables) => &printable(&format!(
                "the refused request has written to {}; if that is intended, add the columns or tables to `{IGNORE_RACES}`",
                Vec::from_iter(tables.iter().map(String::as_str)).join(", ")
            )),
            Verdict::Accepted => "both succeed, but the tables show only one, so check whether it took effect twice",
            _ => return,
        };
        self.remark(RemarkClass::Advice, "race-to-review", &format!("{}: {statuses}", trial.pair), remedy);
    }

    fn note_unpaired(&mut self, requests: &BTreeSet<(&String, Status)>) {
        if requests.is_empty() {
            return;
        }
        let names = requests.iter().take(MAX_UNPAIRED).map(|(kind, status)| format!("`{kind}` ({status})"));
        let rest = and_more("", requests.len(), MAX_UNPAIRED);
        let reason = printable(&format!("the races of {}", Vec::from_iter(names.chain(rest)).join(", ")));
        let remedy = "a request is paired if its status is below 500, and it writes, or reads what a neighbour writes";
        self.remark(RemarkClass::Gap, "unpaired-requests", &reason, remedy);
    }

    fn note_unused(&mut self, name: &str, what: &str) {
        let reason = printable(&format!("`{name}` in `{IGNORE_RACES}` matches no {what}"));
        self.remark(RemarkClass::Advice, "unused-ignore", &reason, "write it as the report does");
    }

    fn give_up(&mut self, trial: &RaceTrial, Obstacle { reason, is_general }: &Obstacle) -> RaceReport {
        let subject = if *is_general { "concurrent requests".to_owned() } else { trial.pair.to_string() };
        let mut reason = printable(&format!("{subject}, because {reason}"));
        self.program.redaction.mask(&mut reason);
        let remedy = match is_general {
            true => {
                "the application's user or the superuser must be able to run `psql -h 127.0.0.1` on that machine, if need be with its `PGPASSWORD`"
            }
            false => "requests must not be random, or expire within seconds",
        };
        self.remark(RemarkClass::Gap, UNTESTED, &reason, remedy);
        RaceReport {
            result: TrialResult::UNDECIDED,
            masks: Masks::default(),
            is_hopeless: *is_general,
            is_only_error: false,
            first_read: None,
        }
    }

    fn race_control(&mut self, trial: &RaceTrial, control: Control) -> Result<Option<Execution>, Cancelled> {
        // The trials of a pair share their serial orders through the cache.
        let hold = trial.hold.clone().filter(|_| control == Control::Patient);
        let args = RaceTrial::set(Some(&RaceTrial { pair: trial.pair.clone(), hold }), self.setting.args);
        let plan = Probe::Race(control).add_to(self.setting.plan.clone());
        let Seed(seed) = self.setting.seed;
        let seed = match control {
            Control::Serial(_, Variant::OtherStartup) => {
                seed.wrapping_add(self.program.seeds_per_startup(&args)) % u64::MAX
            }
            _ => seed,
        };
        let outcome = self.execute_seed(plan, args, Seed(seed))?;
        Ok(Observed::of(&outcome.diagnosis)
            .and_then(|observed| Some(observed.race.as_ref()?.as_ref().ok()?.execution.clone())))
    }
}
