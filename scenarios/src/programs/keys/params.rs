//! Constructors for the tables of keys.

use shaketable_sim::param::{DefaultValue, Param, Shape};

/// A table whose keys the scenario chooses.
pub(super) const OPEN: Shape = Shape::Table(&[]);

pub(crate) const fn optional(name: &'static str, shape: Shape, doc: &'static str) -> Param {
    Param { name, shape, default: DefaultValue::Absent, doc }
}

pub(super) const fn required(name: &'static str, shape: Shape, doc: &'static str) -> Param {
    Param { name, shape, default: DefaultValue::Required, doc }
}
