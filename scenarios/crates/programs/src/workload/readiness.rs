//! The log patterns of a scenario, and the other signs that its programs are ready.

use crate::spec::program::{Program, READY};

/// Returns whether anything shows that the programs are ready.
pub(super) fn has_readiness(program: &Program) -> bool {
    let has_probes = !program.discovery.probes.is_empty() || !program.discovery.polls.is_empty();
    has_probes || has_pattern(program, READY.name) || program.services().any(|service| service.has_readiness())
}

pub(super) fn has_pattern(program: &Program, wanted: &str) -> bool {
    patterns(program).any(|(name, _)| name == wanted)
}

pub(super) fn patterns(program: &Program) -> impl Iterator<Item = (&'static str, &str)> {
    let groups = program.groups.iter().filter(|group| group.nodes > 0);
    groups.flat_map(|group| &group.software.patterns).map(|(name, pattern)| (*name, pattern.as_str()))
}
