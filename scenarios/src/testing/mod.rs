//! Test helpers: a scripted protocol, stand-ins for the shipped ones, and a runner of fuzz targets.

pub(crate) mod constants;
pub(crate) mod fakes;
pub(crate) mod fuzz;
pub(crate) mod stand_ins;
