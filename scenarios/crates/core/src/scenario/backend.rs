//! The interface to a kind of node that needs the host. A binary may register one.

use std::path::Path;

use shaketable_sim::check::invariant::Property;
use shaketable_sim::faults::FaultType;
use shaketable_sim::param::{Args, Entry, Param, ParamError, Raw};
use shaketable_sim::protocol::ProtocolType;

use super::generator::Generator;
use super::load::Included;
use super::tables::Tables;
use super::texts::TextFile;
use crate::input::selection::{ComposeOptions, Selection};
use crate::runtime::Runtime;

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

    /// Returns the fault types that only its nodes support.
    fn faults(&self) -> &'static [FaultType];

    /// Checks a fault of such a type. `root` is its scenario, if that has the back end's nodes.
    ///
    /// # Errors
    /// If the fault cannot take effect.
    fn validate_fault(&self, fault: &Entry, root: Option<&Raw>) -> Result<(), ParamError>;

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

    /// Returns the JSON Schema of its scenarios.
    fn schema(&self, tables: &Tables) -> serde_json::Value;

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
    pub generator: &'static dyn Generator,
}

/// The names that only a back end has, with their descriptions.
#[derive(Default)]
pub struct Reference {
    /// The name of its protocol, and of that protocol's table.
    pub protocol: &'static str,
    pub doc: &'static str,
    /// What its nodes are called, in the plural.
    pub nodes: &'static str,
    /// The page of the generated reference that has its keys, and the start of their dotted names.
    pub page: &'static str,
    pub key_prefix: &'static str,
    /// The keys that most scenarios need.
    pub common_keys: Vec<&'static Param>,
    pub tables: Vec<KeyTable>,
    pub invariants: Vec<Property>,
    /// The checks whose properties its scenarios name, each with its description.
    pub checks: &'static [(&'static str, &'static str)],
    /// The first set is that of its usual nodes.
    pub workloads: Vec<WorkloadSet>,
    pub texts: &'static [TextFile],
}

impl Reference {
    /// Returns the workloads of its usual nodes.
    pub fn own_workloads(&self) -> &[WorkloadEntry] {
        self.workloads.first().map_or(&[], |set| &set.workloads)
    }
}

/// A table of a scenario.
pub struct KeyTable {
    pub title: &'static str,
    /// Its dotted name, in which capitals stand for any name.
    pub path: &'static str,
    pub params: &'static [Param],
}

/// The workloads of one kind of node.
pub struct WorkloadSet {
    /// What those nodes are called, in the plural.
    pub nodes: &'static str,
    pub workloads: Vec<WorkloadEntry>,
    /// The properties of all of them, if several share one.
    pub shared_properties: Vec<Property>,
}

/// A workload that only a back end has.
#[derive(Clone, Copy)]
pub struct WorkloadEntry {
    pub name: &'static str,
    pub doc: &'static str,
    pub params: &'static [Param],
    pub properties: &'static [Property],
}
