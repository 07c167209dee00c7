//! The version of the execution model that a scenario runs under.

use shaketable_guest::EXECUTION_MODEL;
use shaketable_sim::param::{Args, Raw, RawKind, Value};

/// The key in `[program]`, and in `[recorded]`.
const KEY: &str = "execution-model";

/// The oldest version that can still run. Cases of version 1 run under it too.
const OLDEST: u64 = 2;

/// Writes the version of an older saved case into `[program]`. It then survives shrinking and
/// refreshing, which replace `[recorded]`.
pub(in crate::programs) fn pin(program: &mut Args, root: &Raw) {
    // A new case is reloaded before it has a provenance, and so before it has a version.
    let Some(recorded) = root.get("recorded").filter(|recorded| recorded.get("cpu").is_some()) else { return };
    let version = match recorded.get(KEY) {
        Some(&Raw { kind: RawKind::Int(version), .. }) => u64::try_from(version).unwrap_or(OLDEST),
        _ => OLDEST,
    };
    if version < EXECUTION_MODEL && program.get(KEY).is_none() {
        program.set(KEY, Value::Count(version.max(OLDEST)));
    }
}

/// Returns the version that `[program]` selects.
pub(in crate::programs) fn of(program: &Args) -> u64 {
    match program.get(KEY) {
        Some(&Value::Count(version)) => version,
        _ => EXECUTION_MODEL,
    }
}
