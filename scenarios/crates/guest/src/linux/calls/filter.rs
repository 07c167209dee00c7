//! The seccomp filter, which stops a thread at each system call that needs the supervisor.

use std::collections::BTreeMap;

use nix::libc::{MAP_ANONYMOUS, PROT_EXEC};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use syscalls::Sysno;

use super::table::entries;
use super::table::entry::{Action, Entry, Test};
use crate::Config;
use crate::linux::x86_64::{FILTER_TARGET, PIE_BASE, cpuid};

/// The greatest allocation that is left to the host's policy.
const SMALL: u64 = 1 << 30;

/// Returns the conditions of a test, given the greatest size that is not trapped.
fn conditions(entry: &Entry, argument: &str, test: Test, small: u64) -> Result<Vec<SeccompCondition>, BackendError> {
    let index = entry.arguments.iter().position(|name| *name == argument).expect("a condition names an argument");
    let low =
        |operator, value: i32| SeccompCondition::new(index as u8, SeccompCmpArgLen::Dword, operator, value as u64);
    let whole = |operator, value| SeccompCondition::new(index as u8, SeccompCmpArgLen::Qword, operator, value);
    match test {
        Test::IsSmall => Ok(vec![whole(SeccompCmpOp::Le, small)?]),
        Test::EndsSmallHeap => {
            Ok(vec![whole(SeccompCmpOp::Ge, PIE_BASE)?, whole(SeccompCmpOp::Le, PIE_BASE.saturating_add(small))?])
        }
        Test::IsNoneOf(values) => values.iter().map(|&value| low(SeccompCmpOp::Ne, value)).collect(),
        Test::Has(flag) => Ok(vec![low(SeccompCmpOp::MaskedEq(flag as u64), flag)?]),
        Test::Lacks(flag) => Ok(vec![low(SeccompCmpOp::MaskedEq(flag as u64), 0)?]),
    }
}

fn rule(entry: &Entry, argument: &str, test: Test, small: u64) -> Result<SeccompRule, BackendError> {
    let mut all = conditions(entry, argument, test, small)?;
    if entry.number == Sysno::mmap {
        all.extend(conditions(entry, "len", Test::IsSmall, small)?);
    }
    // The code of a file must be patched when it is mapped.
    if entry.number == Sysno::mmap && !matches!(test, Test::Has(MAP_ANONYMOUS)) && !cpuid::can_trap() {
        all.extend(conditions(entry, "protection", Test::Lacks(PROT_EXEC), small)?);
    }
    SeccompRule::new(all)
}

/// Returns the instructions of the filter, as the kernel reads them. Only process 1 needs
/// `traps_ids`, but its descendants inherit the filter.
pub(in crate::linux) fn program(config: &Config, traps_ids: bool) -> Result<Vec<u8>, BackendError> {
    let small = config.limits.memory.min(SMALL);
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = BTreeMap::new();
    for entry in entries().filter(|entry| matches!(entry.action, Action::Native) || !entry.native_if.is_empty()) {
        // An empty list of rules always matches.
        let alternatives = entry.native_if.iter().map(|&(argument, test)| rule(entry, argument, test, small));
        rules.insert(entry.number.id().into(), alternatives.collect::<Result<_, _>>()?);
    }
    if !traps_ids {
        rules.extend([Sysno::getpid, Sysno::gettid].map(|number| (number.id().into(), Vec::new())));
    }
    let filter = SeccompFilter::new(rules, SeccompAction::Trace(0), SeccompAction::Allow, FILTER_TARGET)?;
    let encode = |one: &seccompiler::sock_filter| {
        [&one.code.to_le_bytes()[..], &[one.jt, one.jf], &one.k.to_le_bytes()].concat()
    };
    Ok(BpfProgram::try_from(filter)?.iter().flat_map(encode).collect())
}
