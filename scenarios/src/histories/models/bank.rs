//! Accounts of a bank: transfers move money, so the total of what is read stays the same.

use shaketable_reports::Findings;

use crate::histories::calls::{Call, History};
use crate::histories::check::direct::{self, Blame, Words, answered};
use crate::histories::check::model::{CheckOptions, Model};
use crate::histories::event::Mistake;
use crate::histories::value::{Value, cut};

/// Levels, the strongest first: whether accounts can be below 0.
pub(super) const LEVELS: &[&str] = &["solvent", "balanced"];

/// Returns whether a history has accounts: maps of whole numbers were read.
pub(super) fn fits(_: &'static Model, history: &History) -> bool {
    let is_read = |call: &&Call| history.f(call) == "read";
    let mut reads = history.calls.iter().filter(is_read).filter_map(answered).peekable();
    reads.peek().is_some() && reads.all(|(answer, _)| amounts(answer).is_some_and(|amounts| !amounts.is_empty()))
}

/// Judges a history.
///
/// # Errors
/// If something else was read than accounts.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    direct::judge(
        model,
        history,
        options,
        &[|calls, words| solvent(calls, words), |calls, words| balanced(calls, words)],
    )
}

/// Returns what is on the accounts, if these are accounts.
fn amounts(answer: &Value) -> Option<Vec<i64>> {
    let Value::Map(accounts) = answer else { return None };
    accounts.iter().map(|(_, amount)| if let Value::Int(amount) = amount { Some(*amount) } else { None }).collect()
}

fn reads<'h>(calls: &[&'h Call], words: &Words<'_>) -> Result<Vec<(&'h Call, Vec<i64>)>, Mistake> {
    let reads = calls.iter().filter(|call| words.is(call, "read"));
    let read = |call: &&'h Call| {
        let (answer, _) = answered(call)?;
        Some(amounts(answer).map(|amounts| (*call, amounts)).ok_or_else(|| {
            let given = format!("`read` returned {}", cut(&answer.to_string(), 60));
            Mistake::new(call.asked.line, given, "a bank is read as a map of accounts to whole numbers")
        }))
    };
    reads.filter_map(read).collect()
}

fn balanced<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let reads = reads(calls, words)?;
    let total = |amounts: &[i64]| amounts.iter().map(|&amount| i128::from(amount)).sum::<i128>();
    let Some((first, amounts)) = reads.first() else { return Ok(None) };
    let expected = total(amounts);
    let other = reads.iter().find(|(_, amounts)| total(amounts) != expected);
    Ok(other.map(|(culprit, amounts)| Blame {
        culprit,
        instead: Some(format!("a total of {expected} (this is {})", total(amounts))),
        story: vec![first],
        origin: None,
    }))
}

fn solvent<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let in_debt = reads(calls, words)?.into_iter().find(|(_, amounts)| amounts.iter().any(|&amount| amount < 0));
    match in_debt {
        Some((culprit, _)) => {
            let instead = Some("accounts from 0 on".to_owned());
            Ok(Some(Blame { culprit, instead, story: Vec::new(), origin: None }))
        }
        None => balanced(calls, words),
    }
}
