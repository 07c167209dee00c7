//! Rules in an operation of a replicated state machine: all replicas must carry it out by the same
//! ones, so it brings them.

use std::fmt;
use std::hash::{Hash, Hasher};

/// The rules by which an operation is carried out. They are the same for a whole run, so they make
/// no difference between operations.
pub struct ByRules<R: ?Sized + 'static>(pub &'static R);

impl<R: ?Sized> Clone for ByRules<R> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<R: ?Sized> Copy for ByRules<R> {}
impl<R: ?Sized> PartialEq for ByRules<R> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
impl<R: ?Sized> Eq for ByRules<R> {}
impl<R: ?Sized> Hash for ByRules<R> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
impl<R: ?Sized> fmt::Debug for ByRules<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("_")
    }
}
