//! The interface through which the loader and the commands reach programs.

use std::path::Path;

use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::runtime::workers;
use shaketable_core::scenario::backend::{Backend, Prepared, Reference};
use shaketable_core::scenario::load::Included;
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::faults::FaultType;
use shaketable_sim::param::{Entry, ParamError, Raw};

use crate::compose::{self, build, images, secrets};
use crate::prepare::{Needs, prepare};
use crate::{faults, implied, reference};

/// The back end for Linux programs, and its commands.
pub struct Programs;

impl Backend for Programs {
    fn input_in(&self, directory: &Path, options: &ComposeOptions) -> Option<Selection> {
        compose::application_in(directory, options)
    }

    fn translate(&self, selection: &Selection, text: &str) -> (Raw, Included) {
        let (root, expansion) = compose::scenario(selection, text);
        (root, expansion.included)
    }

    fn expand(&self, root: &mut Raw, selection: &Selection, text: &str, included: Included) -> Included {
        implied::expand(root, selection, text, included)
    }

    fn prepare(&self, root: &Raw, file: &Path, text: &str, tables: &Tables) -> Result<Prepared, Vec<ParamError>> {
        crate::decoders::register();
        let revealed = secrets::reveal(root, file);
        if !revealed.errors.is_empty() {
            return Err(revealed.errors);
        }
        let needs = Needs { client: tables.needs_client, discovery: tables.needs_discovery };
        prepare(&revealed.root, file, text, needs, revealed.redaction(root))
    }

    fn faults(&self) -> &'static [FaultType] {
        &faults::PROGRAM_FAULTS
    }

    fn validate_fault(&self, fault: &Entry, root: Option<&Raw>) -> Result<(), ParamError> {
        faults::validate(fault, root)
    }

    fn add_help(&self, selection: &Selection, text: &str, tables: &Tables, errors: &mut [ParamError]) {
        images::explain_missing(selection, text, tables, errors);
    }

    fn build(&self, selection: &Selection, text: &str, tables: &Tables) -> Result<bool, String> {
        build::build_images(selection, text, tables)
    }

    fn check_builds(&self, selection: &Selection, text: &str, tables: &Tables) -> Option<String> {
        images::check_images(selection, text, tables)
    }

    fn warn_of_old_builds(&self, selection: &Selection, text: &str, tables: &Tables) -> Option<String> {
        images::warn_of_old_images(selection, text, tables)
    }

    fn record_functions(&self) {
        // The processes in the snapshot of a discovery record no coverage.
        workers::stop();
        shaketable_guest::coverage::enable();
    }

    /// Returns a comment with the counts of each binary, and then a line for each function.
    fn unreached_functions(&self) -> String {
        let (mut counts, mut unreached) = (String::new(), String::new());
        for binary in shaketable_guest::coverage::report() {
            let (path, total) = (binary.path.replace(char::is_control, " "), binary.functions.len());
            let missed: Vec<_> = binary.functions.iter().filter(|function| !function.is_reached).collect();
            counts += &match total {
                0 => format!("# {path}: not measured, because no functions were found\n"),
                _ => format!("# {path}: {} of {total} functions reached\n", total - missed.len()),
            };
            unreached.extend(missed.iter().map(|one| format!("{path}\t{}\n", one.name.replace(char::is_control, " "))));
        }
        if counts.is_empty() { "# not measured, because no program ran\n".to_owned() } else { counts + &unreached }
    }

    fn schema(&self, tables: &Tables) -> serde_json::Value {
        reference::program_schema(tables)
    }

    fn reference(&self) -> Reference {
        reference::reference()
    }
}
