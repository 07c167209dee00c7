//! What `explain`, `list`, `schema` and the generated reference say about programs.

mod schema;

use shaketable_core::scenario::backend::{KeyTable, Reference, WorkloadSet};
use shaketable_core::scenario::texts::TextFile;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::param::Param;

use crate::keys::{self, operations};
use crate::workload::{maelstrom, workloads};

pub(crate) use schema::program_schema;

const TEXTS: &[TextFile] = &[
    (Some("limits"), include_str!("program-limits.txt")),
    (Some("program-search"), include_str!("program-search.txt")),
    (Some("test-commands"), include_str!("test-commands.txt")),
    (Some("compose"), include_str!("compose.txt")),
    (Some("linux"), include_str!("linux.txt")),
    (None, include_str!("program-details.txt")),
];

/// The tables of scenarios of programs, each with its description and its path.
const TABLES: [(&str, &str, &[Param]); 12] = [
    ("`[program]`", "program", keys::PARAMS),
    ("`[program.maelstrom]`", "program.maelstrom", keys::MAELSTROM_KEYS),
    ("`[program.groups.NAME]`", "program.groups.NAME", keys::GROUP),
    ("a group's `healthcheck`", "program.groups.NAME.healthcheck", keys::HEALTHCHECK),
    ("a group's `ipam`", "program.groups.NAME.ipam", keys::IPAM),
    ("a mounted file that is a table", "program.groups.NAME.mounted-files.PATH", keys::MOUNTED_FILE),
    ("`[program.test]`", "program.test", keys::TEST),
    ("`[program.operations]`, beside the operations", "program.operations", operations::SETTINGS),
    ("a step of an operation", "program.operations.NAME", operations::STEP),
    ("a condition that is a table", "program.operations.NAME.CONDITION", operations::CONDITION),
    ("a list, `NAME = { each = … }`", "program.NAME", keys::LIST),
    ("`[clients]`", "clients", keys::PROGRAM_CLIENTS),
];

/// The keys of `[program]` that most scenarios need.
const COMMON_KEYS: [&str; 12] =
    ["compose", "test", "command", "groups", "env", "files", "setup", "init", "start", "log", "ports", "operations"];

/// The checks whose properties are named by programs and their scenarios.
const CHECKS: &[(&str, &str)] = &[
    ("assertion", "programs: the assertions that they report hold (`assertion/ID`)"),
    (
        "log",
        "programs: no log line matches a pattern of `never` in `[program.log]`, and each pattern of `sometimes` has a match (`log/NAME` names the pattern)",
    ),
    ("command", "programs: every test command and suite passes (`command/NAME`)"),
    ("race", "programs: two concurrent requests of a suite act as in one of their orders (`race/state`, `race/error`)"),
    ("history", "programs: the history that tests record is valid (`history/MODEL`)"),
];

pub(crate) fn reference() -> Reference {
    let key = |name| keys::PARAMS.iter().find(|key| key.name == name).expect("a key of `[program]`");
    let invariants =
        [(keys::NO_UNPLANNED_EXIT, keys::NO_UNPLANNED_EXIT_DOC), keys::READY_AFTER_HEAL, keys::VALID_RESULTS];
    Reference {
        protocol: keys::PROGRAM,
        doc: keys::DOC,
        nodes: "programs",
        page: "program-keys",
        key_prefix: "program.",
        common_keys: COMMON_KEYS.map(key).into(),
        tables: TABLES.map(|(title, path, params)| KeyTable { title, path, params }).into(),
        invariants: invariants.map(|(name, doc)| Property { name, doc }).into(),
        checks: CHECKS,
        workloads: vec![
            WorkloadSet { nodes: "programs", workloads: workloads(), shared_properties: Vec::new() },
            WorkloadSet {
                nodes: "Maelstrom nodes",
                workloads: maelstrom::workloads(),
                shared_properties: maelstrom::properties(),
            },
        ],
        texts: TEXTS,
    }
}

#[cfg(test)]
mod tests {
    use shaketable_commands::describe::explain::explainer;
    use shaketable_core::scenario::tables::Tables;
    use shaketable_sim::param::Shape;

    use super::*;

    fn tables() -> Tables {
        Tables { backend: Some(&crate::Programs), ..crate::testing::shipped() }
    }

    #[test]
    fn every_key_is_explained() {
        let tables = tables();
        let explain = explainer(&tables);
        let mut pending = Vec::from_iter(TABLES.iter().flat_map(|(.., params)| *params));
        while let Some(param) = pending.pop() {
            let text = explain(param.name).unwrap_or_else(|unknown| panic!("{unknown}"));
            assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
            if let Shape::Table(inner) | Shape::ChoiceOrTable(_, inner) = param.shape {
                pending.extend(inner);
            }
        }
        assert!(explain("env").is_ok_and(|text| text.contains("`[program.groups.NAME]`")));
    }

    #[test]
    fn the_common_keys_come_first() {
        let text = explainer(&tables())(keys::PROGRAM).expect("a known name");
        let (first, _) = text.split_once("Keys of `[program]`").expect("the full list");
        for key in COMMON_KEYS {
            assert!(first.contains(&format!("\n  {key} ")), "{key}: {first}");
        }
    }
}
