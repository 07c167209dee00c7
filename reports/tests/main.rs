//! The integration tests, in one binary so that shared code is compiled and linked once.

mod ci;
mod golden;
mod junit_schema;
mod regress;
mod replay;
