//! Trials that send two HTTP requests of a suite at once. `plan` selects them.

mod plan;

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use shaketable_sim::param::{Args, Value};
use shaketable_verdicts::races::{Masks, Status, TrialResult};

pub use plan::{all_trials, dependent_pairs, first_read, overlap, trials_like, unpaired};

/// The keys of `[program.test]`.
pub const RACE: &str = "race";
pub const IGNORE_RACES: &str = "ignore-races";

/// Stands for the tables that a function or a procedure may use.
pub const ANY_TABLE: &str = "*";

/// The n-th request or statement of a kind, from 1.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Nth {
    pub kind: String,
    pub nth: u64,
}

/// Two requests of one test, in the order of the suite. They may be the same.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Pair {
    /// The test that the suite has last reported, or an empty text.
    pub after_test: String,
    pub requests: [Nth; 2],
}

/// A statement that waits while the other request runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Hold {
    /// Whether it belongs to the second request of the pair.
    pub is_of_second: bool,
    pub statement: Nth,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RaceTrial {
    pub pair: Pair,
    /// Without one, both requests are sent at the same time.
    pub hold: Option<Hold>,
}

/// An SQL statement without its values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Statement {
    pub kind: String,
    pub reads: BTreeSet<String>,
    pub writes: BTreeSet<String>,
    /// Whether it locks the rows that it reads.
    pub locks: bool,
}

impl Statement {
    pub fn tables(&self) -> impl Iterator<Item = &String> {
        self.reads.union(&self.writes)
    }

    pub fn is_commit(&self) -> bool {
        ["COMMIT", "END"].contains(&self.kind.as_str())
    }
}

/// An HTTP request of the suite that has written to PostgreSQL, or that may write in another state.
#[derive(Clone, Debug, Default)]
pub struct Writer {
    pub after_test: String,
    /// Its kind ends with its operation, if it has one in GraphQL or JSON-RPC.
    pub name: Nth,
    /// Its name among all requests of its route, whatever their operations.
    pub on_route: Nth,
    /// The number of the suite's segment with which it begins.
    pub position: u64,
    /// The positions of the requests from whose responses it has a token.
    pub needs: BTreeSet<u64>,
    pub status: Status,
    pub has_written: bool,
    pub statements: Vec<Statement>,
    /// The indexes of the statements that have affected no row, such as an `INSERT` that only makes
    /// sure of one.
    pub without_rows: BTreeSet<usize>,
}

impl Writer {
    /// Returns the names by which a scenario can select it.
    pub fn names(&self) -> [&Nth; 2] {
        [&self.name, &self.on_route]
    }
}

/// The result of a trial.
#[derive(Clone)]
pub struct RaceReport {
    pub result: TrialResult,
    pub masks: Masks,
    /// Whether no other trial can have a result either.
    pub is_hopeless: bool,
    /// Whether a request has a new server error, although the tables are valid.
    pub is_only_error: bool,
    /// The first conflicting read before the held statement.
    pub first_read: Option<Hold>,
}

impl Pair {
    pub fn is_symmetric(&self) -> bool {
        self.requests[0] == self.requests[1]
    }
}

impl fmt::Display for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [one, other] = self.requests.each_ref().map(|request| &request.kind);
        match self.is_symmetric() {
            true => write!(f, "`{one}` twice at once"),
            false if one == other => write!(f, "two different `{one}` at once"),
            false => write!(f, "`{one}` and `{other}` at once"),
        }
    }
}

/// The keys for the kind and the number of each request, and of the held statement.
const KEYS: [(&str, &str); 3] = [("first", "first-nth"), ("second", "second-nth"), ("hold", "hold-nth")];

fn test_table(program: &Args) -> Option<&Args> {
    if let Value::Table(test) = program.get("test")? { Some(test) } else { None }
}

impl RaceTrial {
    /// Reads the trial that `[program]` states.
    pub fn of(program: &Args) -> Option<RaceTrial> {
        let Value::Table(race) = test_table(program)?.get(RACE)? else { return None };
        let text = |key| race.get(key).map(|_| race.text(key).to_owned());
        let [first, second, held] =
            KEYS.map(|(kind, nth)| Some(Nth { kind: text(kind)?, nth: race.get(nth).map_or(1, |_| race.count(nth)) }));
        let is_of_second = race.get("hold-second") == Some(&Value::Flag(true));
        Some(RaceTrial {
            pair: Pair { after_test: text("after-test").unwrap_or_default(), requests: [first?, second?] },
            hold: held.map(|statement| Hold { is_of_second, statement }),
        })
    }

    /// Returns the table `[program]` of a suite with this trial, or without any.
    pub fn set(trial: Option<&RaceTrial>, program: &Args) -> Args {
        let (mut program, mut test) = (program.clone(), program.table("test").clone());
        test.remove(RACE);
        if let Some(RaceTrial { pair, hold }) = trial {
            let mut race = Args::default();
            if !pair.after_test.is_empty() {
                race.set("after-test", Value::Text(pair.after_test.clone()));
            }
            for ((kind, nth), name) in
                KEYS.into_iter().zip(pair.requests.iter().chain(hold.iter().map(|hold| &hold.statement)))
            {
                race.set(kind, Value::Text(name.kind.clone()));
                if name.nth > 1 {
                    race.set(nth, Value::Count(name.nth));
                }
            }
            if hold.as_ref().is_some_and(|hold| hold.is_of_second) {
                race.set("hold-second", Value::Flag(true));
            }
            test.set(RACE, Value::Table(race));
        }
        program.set("test", Value::Table(test));
        program
    }
}

/// Returns the ignored routes, and the ignored tables and columns.
pub fn ignored(program: &Args) -> (Vec<String>, Vec<String>) {
    let Some(Value::Names(names)) = test_table(program).and_then(|test| test.get(IGNORE_RACES)) else {
        return Default::default();
    };
    names.iter().cloned().partition(|name| name.contains('/'))
}

/// Returns whether a route selects a kind of request. Its method is optional, and a final `**`
/// matches any rest. A route without an operation selects all of them.
pub fn is_on_route(kind: &str, route: &str) -> bool {
    let name = kind.split_once(' ').filter(|_| route.starts_with('/')).map_or(kind, |(_, path)| path);
    let is_named = name.strip_prefix(route).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    route.strip_suffix("**").map_or(is_named, |prefix| name.starts_with(prefix))
}

#[test]
fn a_route_selects_one_operation_or_all() {
    let routes = ["POST /rpc", "/rpc pay", "/r**", "/rpc tag", "/rp"];
    assert_eq!(routes.map(|route| is_on_route("POST /rpc pay", route)), [true, true, true, false, false]);
}
