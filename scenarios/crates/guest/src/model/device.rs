//! The interface of the simulated files that only their own system calls need to tell apart.

pub(crate) mod locks;
pub(crate) mod sink;
pub(crate) mod terminal;

use std::any::Any;
use std::fmt::Debug;

use super::abi::{EINVAL, Edges, Events, Result};
use super::duplicate::Copier;

/// An open file description, such as an inotify instance.
pub(crate) trait Device: Any + Debug {
    /// Reads up to this many bytes. `EAGAIN` makes a blocking call wait.
    fn read(&self, _max: usize) -> Result<Vec<u8>> {
        Err(EINVAL)
    }

    /// Returns the number of bytes written. `EAGAIN` makes a blocking call wait.
    fn write(&self, _bytes: &[u8]) -> Result<usize> {
        Err(EINVAL)
    }

    /// Returns whether its data has no message boundaries.
    fn is_stream(&self) -> bool {
        false
    }

    /// Returns whether guests see a regular file. Writes then ignore offsets, reads go to the
    /// placeholder, and `epoll` refuses it.
    fn is_regular(&self) -> bool {
        false
    }

    /// Returns the result of `FIONREAD`, if it supports that request.
    fn available(&self) -> Option<usize> {
        None
    }

    /// Returns a deep copy, if snapshots cover this kind of file.
    fn copy(&self, _: &mut Copier) -> Option<Box<dyn Device>> {
        None
    }

    fn poll(&self) -> Events;

    fn edges(&self) -> Edges;
}
