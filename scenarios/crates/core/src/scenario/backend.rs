//! The interface to a kind of node that needs the host. A binary may register one.

use std::path::Path;

use shaketable_sim::check::invariant::Property;
use shaketable_sim::param::{Args, ParamError, Raw};
use shaketable_sim::protocol::ProtocolType;

use super::load::Included;
use super::tables::Tables;
use crate::input::selection::{ComposeOptions, Selection};
use crate::runtime::Runtime;
use crate::runtime::keys::WorkloadEntry;

/// Loads the scenarios whose nodes are not Rust code. Their [`Runtime`] then executes them.
pub trait Backend: Sync {
    /// Returns the input that a directory without scenarios stands for.
    fn input_in(&self, directory: &Path, options: &ComposeOptions) -> Option<Selection>;

    /// Returns the scenario that an input of another format than TOML implies.
    fn translate(&self, selection: &Selection, text: &str) -> (Raw, Included);

    /// Adds the keys that a scenario implies, and those of the files that it includes.
    fn expand(&self, root: &mut Raw, selection: &Selection, text: &str, included: Included) -> Included;

    /// Builds the descriptor of an expanded scenario.
    ///
    /// # Errors
    /// All mistakes in the back end's table, or why the host cannot run such nodes.
    fn prepare(&self, root: &Raw, file: &Path, text: &str, tables: &Tables) -> Result<Prepared, Vec<ParamError>>;

    /// Adds help to the errors of a scenario that includes other files.
    fn add_help(&self, selection: &Selection, text: &str, tables: &Tables, errors: &mut [ParamError]);

    /// Builds the software of a scenario or a case. Returns whether it has any to build.
    ///
    /// # Errors
    /// If the files are invalid, or the build fails.
    fn build(&self, selection: &Selection, text: &str, tables: &Tables) -> Result<bool, String>;

    /// Describes a build that is older than its sources. Prints a note for each of unknown age.
    fn check_builds(&self, selection: &Selection, text: &str, tables: &Tables) -> Option<String>;

    /// Does the same once for each scenario, and warns only of builds that are known to be old.
    fn warn_of_old_builds(&self, selection: &Selection, text: &str, tables: &Tables) -> Option<String>;

    /// Makes all further runs record the functions that they enter.
    fn record_functions(&self);

    /// Returns the text that lists the functions that no run has entered.
    fn unreached_functions(&self) -> String;

    /// Returns what `list` and `explain` show of the back end.
    fn reference(&self) -> Reference;
}

/// A scenario's own protocol.
pub struct Prepared {
    pub protocol: &'static ProtocolType,
    /// The values of the back end's table, for saved cases.
    pub args: Args,
    /// The workload's name in the descriptor.
    pub workload: String,
    pub runtime: &'static dyn Runtime,
}

/// The workloads and properties that only a back end has.
#[derive(Default)]
pub struct Reference {
    pub workloads: Vec<WorkloadEntry>,
    pub maelstrom_workloads: Vec<WorkloadEntry>,
    pub maelstrom_properties: Vec<Property>,
}
