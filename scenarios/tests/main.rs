//! The first tier of integration tests, in one binary so that shared code is compiled and linked
//! once. Slow tests belong in `acceptance.rs`.
#![allow(clippy::disallowed_methods)] // They read and write files.

mod common;
mod comparison;
mod completeness;
mod layers;
mod load;
mod options;
mod quick;
mod ranges;
mod readable;
mod recipes;
mod recorded;
mod reference;
mod ring;
mod rules;
#[path = "../../sim/tests/scale.rs"]
mod scale;
mod short_hunts;
mod stated_faults;
mod summary;
mod tidy;
mod within_a_test;
