//! Reads container images and Compose files. This crate is internal to Shaketable and has no stable
//! API.

#![allow(clippy::disallowed_types, clippy::disallowed_methods)] // It reads and writes files.

pub mod compose;
pub mod image;
