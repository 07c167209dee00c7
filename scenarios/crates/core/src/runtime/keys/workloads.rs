//! What `list` and `explain` show of the workloads of programs.

use shaketable_sim::check::invariant::Property;
use shaketable_sim::param::Param;

/// The name and the description of an invariant of all operation templates.
pub const VALID_RESULTS: (&str, &str) =
    ("valid-results", "an acknowledged response has a value that its operation can return");

/// A workload that only programs have.
#[derive(Clone, Copy)]
pub struct WorkloadEntry {
    pub name: &'static str,
    pub doc: &'static str,
    pub params: &'static [Param],
    pub properties: &'static [Property],
}
