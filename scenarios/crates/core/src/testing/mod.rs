//! Test helpers: scripted protocols, generated numbers, a fuzz runner and a schema validator.

pub(crate) mod counting;
pub(crate) mod fakes;
pub(crate) mod fuzz;
pub(crate) mod json_schema;
pub(crate) mod numbers;
pub(crate) mod stand_ins;
pub(crate) mod statements;

use std::sync::LazyLock;

use shaketable_core::registry::Registry;
use shaketable_core::scenario::tables::Tables;

/// The folder with the shipped scenarios.
pub(crate) const SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Returns the tables of all built-in protocols.
pub(crate) fn shipped() -> Tables {
    static SHIPPED: LazyLock<Tables> =
        LazyLock::new(|| Registry::with_shipped(shaketable_all_protocols::all()).tables());
    *SHIPPED
}
