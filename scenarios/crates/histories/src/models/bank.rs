//! Accounts of a bank: transfers move money, so the total of what is read stays the same.

use shaketable_sim::check::bank::{self, Violation};
use shaketable_text::Findings;

use crate::calls::{Call, History};
use crate::check::direct::{self, Blame, Words, answered};
use crate::check::model::{CheckOptions, Model};
use crate::event::Mistake;
use crate::value::{Value, cut};

/// Levels, the strongest first: whether accounts can be below 0.
pub(super) const LEVELS: &[&str] = &["solvent", "balanced"];

/// Returns whether a history has accounts: maps of whole numbers were read. If it has transfers,
/// some reads may be incomplete, or all may have failed.
pub(super) fn fits(_: &'static Model, history: &History) -> bool {
    let named = |f| history.calls.iter().filter(move |call| history.f(call) == f);
    let reads = || named("read").filter_map(answered).map(|(answer, _)| accounts(answer).unwrap_or_default());
    let is_integer = |(_, balance): &(Value, Value)| matches!(balance, Value::Int(_));
    match (named("transfer").next(), reads().next()) {
        (Some(transfer), _) if matches!(transfer.argument, Value::Map(_)) => true,
        (Some(_), _) => reads().any(|accounts| accounts.iter().any(is_integer)),
        (None, first) => first.is_some() && reads().all(|all| !all.is_empty() && all.iter().all(is_integer)),
    }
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
        &[
            |calls, words| blame(calls, words, bank::check_solvent),
            |calls, words| blame(calls, words, bank::check_balanced),
        ],
    )
}

/// Returns the accounts and their balances, if each is an integer or nil.
fn accounts(answer: &Value) -> Option<&[(Value, Value)]> {
    let Value::Map(accounts) = answer else { return None };
    accounts.iter().all(|(_, balance)| matches!(balance, Value::Int(_) | Value::Nil)).then_some(accounts)
}

fn blame<'h>(
    calls: &[&'h Call],
    words: &Words<'h>,
    check: fn(&[Vec<i64>]) -> Result<(), Violation>,
) -> Result<Option<Blame<'h>>, Mistake> {
    let (mut reads, mut balances) = (Vec::new(), Vec::new());
    for &call in calls.iter().filter(|call| words.is(call, "read")) {
        let Some((answer, _)) = answered(call) else { continue };
        reads.push(call);
        let accounts = accounts(answer).ok_or_else(|| {
            let given = format!("`read` returned {}", cut(&answer.to_string(), 60));
            Mistake::new(call.asked.line, given, "`read` returns a map from accounts to integer balances")
        })?;
        let mut amounts = Vec::new();
        for (account, balance) in accounts {
            let Value::Int(amount) = balance else {
                let expected = format!("a balance for account {}", cut(&account.to_string(), 40));
                return Ok(Some(Blame::expected(call, expected, Vec::new())));
            };
            amounts.push(*amount);
        }
        balances.push(amounts);
    }
    Ok(check(&balances).err().map(|violation| match violation {
        Violation::WrongTotal { read, expected, actual } => {
            Blame::expected(reads[read], format!("a total of {expected} (found {actual})"), vec![reads[0]])
        }
        Violation::Overdrawn(read) => Blame::expected(reads[read], "non-negative balances".to_owned(), Vec::new()),
    }))
}
