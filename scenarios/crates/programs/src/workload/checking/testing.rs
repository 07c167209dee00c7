//! Histories and rules for tests.

use std::str::FromStr;

use shaketable_sim::base::id::{ClientId, NodeId, OpId};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{History, Moment, Operation, Outcome};

use super::{Checked, Rules};

pub(crate) fn at(millis: u64) -> Instant {
    Instant::ZERO + Span::millis(millis)
}

/// Returns the rules of a run that heals at 6 s, and has its final reads from 8 s on.
pub(crate) fn rules() -> Rules {
    let heal = Some(Heal::new(at(6_000), Span::secs(3)));
    Rules::of(&Plan { heal, ..Plan::without_faults(2, Span::secs(10)) })
}

/// Parses the operations of one client at n1, each as `MILLISECONDS OPERATION → OUTCOME`.
pub(crate) fn history<S: Spec<Op: FromStr, Ret: FromStr>>(lines: &[&str]) -> History<S> {
    let operation = |(seq, line): (u32, &&str)| {
        let (millis, rest) = line.split_once(' ').unwrap();
        let (op, outcome) = rest.split_once(" → ").unwrap();
        let moment = |order| Moment { order, at: at(millis.parse().unwrap()) };
        let outcome = match outcome {
            "failed" => Outcome::Failed,
            "unknown" => Outcome::Unknown,
            ret => Outcome::Ok { ret: ret.parse().ok().unwrap(), returned: moment(2 * seq + 1) },
        };
        let id = OpId { client: ClientId::at(0), seq };
        Operation { id, op: op.parse().ok().unwrap(), invoked: moment(2 * seq), node: NodeId::at(0), outcome }
    };
    (1..).zip(lines).map(operation).collect()
}

/// Returns `pass`, the reason why there is no verdict, or the signature of the violation with the
/// numbers of the operations that it is about.
pub(crate) fn summary(checked: Checked) -> String {
    match checked.map_err(|verdict| *verdict) {
        Ok(()) => "pass".to_owned(),
        Err(Verdict::Violation(found)) => {
            format!("{} {:?}", found.signature(), found.about.iter().map(|id| id.seq).collect::<Vec<_>>())
        }
        Err(verdict) => verdict.to_string(),
    }
}

/// Checks a history with the usual rules, and returns the [`summary`].
pub(crate) fn judge<S: Spec<Op: FromStr, Ret: FromStr>>(
    check: fn(&[Operation<S>], &Rules) -> Checked,
    lines: &[&str],
) -> String {
    summary(check(&history(lines), &rules()))
}
