//! Constructors for the tables of keys.

use shaketable_sim::param::{Param, Shape};

/// A table whose keys the scenario chooses.
pub(super) const OPEN: Shape = Shape::Table(&[]);

pub(crate) const fn optional(name: &'static str, shape: Shape, doc: &'static str) -> Param {
    Param::optional(name, shape, doc)
}

pub(super) const fn required(name: &'static str, shape: Shape, doc: &'static str) -> Param {
    Param::required(name, shape, doc)
}
