//! The shipped program: registers the protocols of this repository, like users register theirs.

use shaketable_core::registry::Registry;
use shaketable_core::scenario::tables::{Embedded, ScenarioTexts};

use crate::program::Program;

#[cfg(not(embeds_scenarios))]
mod files;

/// Returns the program with all protocols of this repository.
pub fn shipped() -> Program {
    let registry = Registry {
        called: Some("shaketable".to_owned()),
        carried: Embedded::Deferred(scenarios),
        is_unoptimized: cfg!(unoptimized),
        ..Registry::with_shipped(shaketable_all_protocols::all())
    };
    shaketable_test::Program::from(registry).into()
}

/// Returns the scenarios of this repository, with their names as examples.
#[cfg(embeds_scenarios)]
fn scenarios() -> ScenarioTexts {
    include!(concat!(env!("OUT_DIR"), "/scenarios.rs"))
}

/// Reads the scenarios from the checkout. A debug binary without its checkout has none.
#[cfg(not(embeds_scenarios))]
#[allow(clippy::disallowed_methods, reason = "these are the project's own files")]
fn scenarios() -> ScenarioTexts {
    static TEXTS: std::sync::OnceLock<ScenarioTexts> = std::sync::OnceLock::new();
    TEXTS.get_or_init(|| {
        let files = files::scenarios(env!("CARGO_MANIFEST_DIR").as_ref()).unwrap_or_default();
        let texts = files
            .into_iter()
            .filter_map(|(name, file)| Some((&*name.leak(), &*std::fs::read_to_string(file).ok()?.leak())));
        Vec::leak(texts.collect())
    })
}
