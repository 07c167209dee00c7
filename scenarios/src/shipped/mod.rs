//! The shipped program: registers the protocols of this repository, like users register theirs.

use crate::program::Program;
use crate::scenario::tables::{Embedded, ScenarioTexts};

#[cfg(not(embeds_scenarios))]
mod files;

/// Returns the program with all protocols of this repository.
pub fn shipped() -> Program {
    let program = Program::new().called("shaketable");
    let protocols = shaketable_protocols::all();
    let count = protocols.len();
    let mut program = protocols.into_iter().fold(program, Program::protocol);
    program.shipped = count;
    program.carried = Embedded::Deferred(scenarios);
    program
}

/// Returns the scenarios of this repository, with their names as examples.
#[cfg(embeds_scenarios)]
fn scenarios() -> ScenarioTexts {
    include!(concat!(env!("OUT_DIR"), "/scenarios.rs"))
}

/// Reads the scenarios from the checkout. A debug binary without its checkout has none.
#[cfg(not(embeds_scenarios))]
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

#[cfg(test)]
mod tests {
    use shaketable_protocols::raft;
    use shaketable_sim::spec::counter::Counter;

    use super::*;

    #[test]
    fn an_own_workload_named_queue_hides_the_shipped_one() {
        let custom =
            raft::descriptor().workload::<Counter>("queue", "mine", &[], |_| unreachable!("it is only registered"));
        let tables = Program::new().protocol(custom).tables();
        let named = tables.workloads.iter().filter(|workload| workload.name == "queue");
        assert_eq!(named.map(|workload| workload.reads_answers()).collect::<Vec<_>>(), [true]);
    }

    #[test]
    fn a_protocol_of_ones_own_replaces_a_shipped_one_of_its_name() {
        let mut mine = raft::descriptor();
        (mine.name, mine.doc) = ("queue", "mine");
        let tables = shipped().protocol(mine).tables();
        let named: Vec<&str> = tables.protocols.iter().filter(|one| one.name == "queue").map(|one| one.doc).collect();
        assert_eq!((named, tables.protocols.len()), (vec!["mine"], shaketable_protocols::all().len()));
    }

    #[test]
    fn an_own_workload_replaces_the_shipped_protocols_that_use_its_name() {
        let custom = raft::descriptor()
            .workload::<Counter>("word-count", "mine", &[], |_| unreachable!("it is only registered"));
        let tables = shipped().protocol(custom).tables();
        assert!(tables.protocols.iter().all(|protocol| protocol.name != "mapreduce"));
        assert_eq!(tables.protocols.len(), shaketable_protocols::all().len() - 1);
    }
}
