//! The parts of a check that all models share.
//!
//! Nothing here depends on a format or on a particular model.

pub(super) mod custom;
pub(super) mod direct;
pub(super) mod evidence;
pub(super) mod judge;
pub(super) mod lookalikes;
pub(super) mod model;
pub(super) mod notes;
mod operations;
mod origin;
pub(super) mod translate;
