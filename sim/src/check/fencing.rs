//! The fencing-token checker: each grant of a lock has a greater token than the grants before it.

use super::call::{Call, Status};
use super::intern::Table;
use super::packed::PackedSort;
use super::unique::{self, Duplicate};

/// An operation on a lock. A refused operation has [`Status::Failed`].
#[derive(Clone, Copy, Debug)]
pub enum Action {
    /// Acquires the lock.
    Acquire {
        /// The requesting holder.
        holder: u64,
        /// The token, if the lock was granted.
        token: Option<u64>,
    },
    /// Releases the lock of this holder.
    Release(u64),
}

/// A grant that conflicts with another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Violation {
    /// Index of the offending grant.
    pub call: usize,
    /// Index of the other grant.
    pub other: usize,
    /// The conflict.
    pub kind: Kind,
}

/// How two grants conflict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The token does not exceed this one, which was granted before the request.
    NotAbove(u64),
    /// Concurrent grants have the same token.
    Duplicate,
    /// The holder of this smaller token had not invoked a release.
    StillHeld(u64),
}

#[derive(Clone, Copy)]
struct Grant {
    call: usize,
    holder: u64,
    token: u64,
    invoked: u32,
    returned: u32,
}

/// Returns the grants in response order.
fn grants(calls: &[Call<Action>]) -> Vec<Grant> {
    let mut grants = Vec::new();
    for (call, &Call { invoked, status, action }) in calls.iter().enumerate() {
        if let (Action::Acquire { holder, token: Some(token) }, Status::Returned(returned)) = (action, status) {
            grants.push(Grant { call, holder, token, invoked, returned });
        }
    }
    grants.packed_sort_by_key(|grant| grant.returned);
    grants
}

/// Checks that each token is unique, and exceeds all tokens granted before it was requested.
///
/// # Errors
/// Returns the first violation.
pub fn check_increasing(calls: &[Call<Action>]) -> Result<(), Violation> {
    let grants = grants(calls);
    // For each prefix of the grants, the one with the greatest token.
    let mut greatest: Vec<&Grant> = Vec::new();
    for grant in &grants {
        let before = grants.partition_point(|other| other.returned < grant.invoked);
        if let Some(other) = greatest[..before].last().filter(|other| other.token >= grant.token) {
            return Err(Violation { call: grant.call, other: other.call, kind: Kind::NotAbove(other.token) });
        }
        greatest.push(greatest.last().copied().filter(|other| other.token >= grant.token).unwrap_or(grant));
    }
    let tokens: Vec<u64> = grants.iter().map(|grant| grant.token).collect();
    unique::check(&tokens).map_err(|Duplicate { first, second }| Violation {
        call: grants[second].call,
        other: grants[first].call,
        kind: Kind::Duplicate,
    })
}

/// Checks [`check_increasing`], and that each holder invokes a release before a greater token is
/// returned. Locks with expiring leases do not guarantee this.
///
/// # Errors
/// Returns the first violation.
pub fn check_exclusive(calls: &[Call<Action>]) -> Result<(), Violation> {
    check_increasing(calls)?;
    // For each release of each holder: its invocation, and the latest response up to that release.
    let mut releases: Table<u64, Vec<(u32, u32)>> = Table::default();
    for call in calls.iter().filter(|call| call.status != Status::Failed) {
        if let Action::Release(holder) = call.action {
            let own = releases.at(holder);
            own.push((call.invoked, call.end().max(own.last().map_or(0, |&(_, end)| end))));
        }
    }
    let mut grants = grants(calls);
    grants.packed_sort_by_key(|grant| grant.token);
    // The grant so far that is released last, and when.
    let mut longest: Option<(u32, &Grant)> = None;
    for grant in &grants {
        if let Some((_, other)) = longest.filter(|&(until, _)| until > grant.returned) {
            return Err(Violation { call: grant.call, other: other.call, kind: Kind::StillHeld(other.token) });
        }
        let own = releases.at(grant.holder);
        let release = own.get(own.partition_point(|&(_, end)| end < grant.invoked));
        let until = release.map_or(u32::MAX, |&(invoked, _)| invoked);
        longest = longest.filter(|&(longer, _)| longer > until).or(Some((until, grant)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::call::sequential;

    fn grant(holder: u64, token: u64) -> Action {
        Action::Acquire { holder, token: Some(token) }
    }

    #[test]
    fn concurrent_grants_may_return_in_any_order_but_not_share_a_token() {
        let mut calls = sequential([grant(0, 5), grant(1, 4)]);
        assert_eq!(check_increasing(&calls), Err(Violation { call: 1, other: 0, kind: Kind::NotAbove(5) }));
        calls[0].status = Status::Returned(15);
        assert_eq!(check_increasing(&calls), Ok(()));
        calls[1].action = grant(1, 5);
        assert_eq!(check_increasing(&calls), Err(Violation { call: 0, other: 1, kind: Kind::Duplicate }));
    }

    #[test]
    fn a_grant_without_a_release_violates_only_exclusion() {
        let mut calls = sequential([grant(0, 1), Action::Release(0), grant(1, 2)]);
        calls[1].status = Status::Unknown;
        assert_eq!(check_exclusive(&calls), Ok(()));
        calls[1].status = Status::Failed;
        assert_eq!(check_increasing(&calls), Ok(()));
        assert_eq!(check_exclusive(&calls), Err(Violation { call: 2, other: 0, kind: Kind::StillHeld(1) }));
    }
}
