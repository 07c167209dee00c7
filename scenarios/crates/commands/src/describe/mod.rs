//! The texts of `list` and `explain`, printed from the tables of scenario files.

use serde_json::{Map, Value as Json, json};
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Expected, Scenario};
use shaketable_histories::models::{self, Model};
use shaketable_sim::check::CHECKS;
use shaketable_sim::plan::guarantee::LEVELS;

use layout::{Page, column};

pub mod catalog;
pub mod explain;
mod layout;

pub(crate) use explain::explain;
pub use explain::explainer;

/// A kind of thing that `list` can show.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum What {
    /// Protocols
    Protocols,
    /// Planted bugs
    Bugs,
    /// Fault types
    Faults,
    /// Checks and invariants
    Checks,
    /// Consistency levels
    Levels,
    /// Client workloads
    Workloads,
    /// Models for checking recorded histories
    Models,
}

/// One entry of a list.
struct Row {
    name: String,
    doc: String,
    /// Further properties, by name.
    more: Vec<(&'static str, String)>,
}

/// Returns a list as text for people.
pub fn list(what: What, tables: &Tables) -> String {
    as_text(&rows(what, tables))
}

/// Returns the same list for programs: an array of objects with `name`, `doc` and further
/// properties, in a stable order.
pub(crate) fn list_json(what: What, tables: &Tables) -> Json {
    as_json(&rows(what, tables))
}

/// Returns scenarios in the form of [`list`].
pub(crate) fn list_scenarios(scenarios: &[Scenario]) -> String {
    as_text(&scenarios.iter().map(scenario).collect::<Vec<_>>())
}

/// Returns scenarios in the form of [`list_json`].
pub(crate) fn list_scenarios_json(scenarios: &[Scenario]) -> Json {
    as_json(&scenarios.iter().map(scenario).collect::<Vec<_>>())
}

fn as_text(rows: &[Row]) -> String {
    let mut page = Page::default();
    let column = column(rows.iter().map(|row| row.name.as_str()));
    for row in rows {
        page.row(0, column, &row.name, &row.doc);
        for (name, text) in &row.more {
            page.paragraph(column, &format!("{name}: {text}"));
        }
    }
    page.text()
}

fn as_json(rows: &[Row]) -> Json {
    let row = |row: &Row| {
        let mut object = Map::new();
        object.insert("name".to_owned(), json!(row.name));
        object.insert("doc".to_owned(), json!(row.doc));
        for (name, text) in &row.more {
            object.insert(name.replace(' ', "-"), json!(text));
        }
        Json::Object(object)
    };
    rows.iter().map(row).collect()
}

fn rows(what: What, tables: &Tables) -> Vec<Row> {
    let plain = |name: &str, doc: &str| Row { name: name.to_owned(), doc: doc.to_owned(), more: Vec::new() };
    match what {
        What::Protocols => tables
            .protocols
            .iter()
            .map(|protocol| {
                let more = vec![("tolerates", protocol.tolerates.to_owned()), ("writes", protocol.notation.to_owned())];
                Row { more, ..plain(protocol.name, protocol.doc) }
            })
            .collect(),
        What::Bugs => {
            let bugs =
                tables.protocols.iter().flat_map(|protocol| protocol.bugs.iter().map(move |bug| (protocol, bug)));
            bugs.map(|(protocol, bug)| {
                let mut more = vec![("caught by", bug.caught_by.to_owned()), ("source", bug.source.to_owned())];
                more.retain(|(_, text)| !text.is_empty());
                Row { more, ..plain(&format!("{}/{}", protocol.name, bug.name), bug.doc) }
            })
            .collect()
        }
        What::Faults => tables.all_faults().map(|fault| plain(fault.name, fault.doc)).collect(),
        What::Checks => {
            let checks = CHECKS.iter().chain(tables.backend_reference().checks).map(|(name, doc)| plain(name, doc));
            let properties = tables.protocols.iter().flat_map(|protocol| {
                catalog::promises(protocol).map(|property| {
                    let more = vec![("protocol", protocol.name.to_owned())];
                    Row { more, ..plain(&format!("invariant/{}", property.name), property.doc) }
                })
            });
            checks.chain(properties).collect()
        }
        What::Levels => LEVELS.iter().map(|(name, doc)| plain(name, doc)).collect(),
        What::Workloads => {
            let backend = tables.backend_reference();
            let of_backend = backend.own_workloads().iter().map(|workload| Row {
                more: vec![("protocol", backend.protocol.to_owned())],
                ..plain(workload.name, workload.doc)
            });
            tables.workloads.iter().map(|workload| plain(workload.name, workload.doc)).chain(of_backend).collect()
        }
        What::Models => {
            let row = |model: &Model| {
                let more = vec![("operations", model.named_verbs())];
                Row { more, ..plain(model.name, model.doc) }
            };
            models::all().map(row).collect()
        }
    }
}

fn scenario(scenario: &Scenario) -> Row {
    let protocol = match scenario.bug {
        Some(bug) => format!("{}/{}", scenario.protocol.name, bug.name),
        None => scenario.protocol.name.to_owned(),
    };
    let expects = match &scenario.expect.verdict {
        Expected::Pass => "pass".to_owned(),
        Expected::Violation { signature, within_seeds: 1 } => format!("violation of {signature} with the first seed"),
        Expected::Violation { signature, within_seeds } => {
            format!("violation of {signature} within {within_seeds} seeds")
        }
    };
    Row {
        name: scenario.path.display().to_string(),
        doc: scenario.doc.clone(),
        more: vec![("protocol", protocol), ("expects", expects)],
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use shaketable_core::scenario::load::load;

    use super::*;
    use crate::testing::stand_ins::GOOD;
    use crate::testing::stand_ins::tables;

    const ALL: [What; 6] = [What::Protocols, What::Bugs, What::Faults, What::Checks, What::Workloads, What::Models];

    fn good() -> [Scenario; 1] {
        [load(Path::new("scenarios/some.toml"), GOOD, &tables()).unwrap_or_else(|wrong| panic!("{wrong}"))]
    }

    #[test]
    fn lists_are_two_columns() {
        let mut lists = ALL.map(|what| format!("{what:?}\n\n{}", list(what, &tables()))).join("\n");
        lists += &format!("\nScenarios\n\n{}", list_scenarios(&good()));
        insta::assert_snapshot!(lists);
    }

    #[test]
    fn programs_read_the_same_lists() {
        let bugs = list_json(What::Bugs, &tables());
        assert_eq!(
            bugs,
            json!([{
                "name": "raft/forgets-vote",
                "doc": "does not write its vote to disk",
                "caught-by": "invariant/election-safety",
                "source": "§5.2",
            }])
        );
        for what in ALL {
            let names = |json: &Json| json.as_array().expect("an array").len();
            assert_eq!(names(&list_json(what, &tables())), rows(what, &tables()).len());
        }
        assert_eq!(list_scenarios_json(&good())[0]["protocol"], "raft");
    }

    #[test]
    fn whatever_is_listed_is_explained() {
        for tables in [tables(), crate::testing::shipped()] {
            let explain = explainer(&tables);
            for row in ALL.iter().flat_map(|what| rows(*what, &tables)) {
                let text = explain(&row.name).unwrap_or_else(|unknown| panic!("{unknown}"));
                let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
                assert!(words(&text).contains(&words(&row.doc)), "{}:\n{text}", row.name);
            }
        }
    }
}
