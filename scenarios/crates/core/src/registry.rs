//! What a binary has registered: protocols, faults, scenarios and a back end.

use std::env;
use std::path::Path;

use shaketable_sim::faults::protocols::PROTOCOL_FAULTS;
use shaketable_sim::faults::{FAULTS, FaultType};
use shaketable_sim::protocol::ProtocolType;

use crate::execution::run_once::Subject;
use crate::scenario::backend::Backend;
use crate::scenario::tables::{Embedded, Tables};

/// The contents of a [`Program`](crate::program::Program), which only the internal crates can read.
#[derive(Default)]
pub struct Registry {
    pub protocols: Vec<ProtocolType>,
    /// The number of protocols, from the first, that are shipped.
    pub shipped: usize,
    /// The fault types besides the shipped ones.
    pub faults: Vec<FaultType>,
    pub carried: Embedded,
    pub backend: Option<&'static dyn Backend>,
    /// The command that starts the binary, if it does not follow from the binary's location.
    pub called: Option<String>,
    /// See [`Tables::full_build`].
    pub full_build: Option<&'static str>,
    /// Whether a long command should recommend a release build.
    pub is_unoptimized: bool,
}

impl Registry {
    /// Returns a registry with these built-in protocols.
    pub fn with_shipped(protocols: Vec<ProtocolType>) -> Registry {
        Registry { shipped: protocols.len(), protocols, ..Registry::default() }
    }

    /// Returns everything that a scenario can name.
    pub fn tables(self) -> Tables {
        let shipped = FAULTS.iter().map(|kind| FaultType { ..*kind });
        // A custom fault hides a later addition of the same name.
        let is_free = |kind: &&FaultType| self.faults.iter().all(|custom| custom.name != kind.name);
        let added = Vec::from_iter(PROTOCOL_FAULTS.iter().filter(is_free).map(|kind| FaultType { ..*kind }));
        let faults = shipped.chain(added).chain(self.faults).collect();
        Tables {
            carried: self.carried,
            shipped: self.shipped,
            backend: self.backend,
            full_build: self.full_build,
            trial: Some(|scenario, seed| Subject::own(scenario).execute(seed)),
            ..Tables::new(self.protocols, faults)
        }
    }
}

/// Returns the command that started this program: Cargo's, if it was Cargo, or else its path.
pub fn by_cargo_or_path() -> String {
    let program = env::args().next().unwrap_or_else(|| "shaketable".to_owned());
    let released = Path::new(&program).parent().is_some_and(|folder| folder.ends_with("release"));
    match env::var_os("CARGO") {
        Some(_) if released => "cargo run --release --".to_owned(),
        Some(_) => "cargo run --".to_owned(),
        None => program,
    }
}
