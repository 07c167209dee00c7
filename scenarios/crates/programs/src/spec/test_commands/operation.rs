//! The start of a test command as an operation, which histories show and scripts list.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use shaketable_sim::base::id::Key;
use shaketable_sim::spec::{Spec, lists};

#[derive(Clone, Debug)]
pub(crate) struct Commands;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Start {
    /// `suite`, `during`, `after`, or `TEMPLATE/FILE`.
    pub(crate) command: String,
    /// Selects the command's random stream, and its machine if several have it.
    pub(crate) seed: u64,
}

/// The result of a command that neither a fault nor an `eventually_` command has killed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Ending {
    Passed,
    Failed,
    /// It has exceeded the default time limit, as the text describes.
    Unfinished(String),
}

impl Spec for Commands {
    type Op = Start;
    type Ret = Ending;
    type State = ();

    fn key(_: &Start) -> Key {
        Key::at(0)
    }

    fn apply((): &mut (), _: &Start) -> Ending {
        Ending::Passed
    }

    fn is_read(_: &Start) -> bool {
        false
    }

    /// An empty transaction keeps the online linearizability check away from `apply`.
    fn transaction(_: &Start, _: Option<&Ending>) -> Option<(lists::Op, Option<lists::Ret>)> {
        Some((lists::Op { steps: Vec::new() }, None))
    }
}

impl fmt::Display for Start {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "run {} {}", self.command, self.seed)
    }
}

impl FromStr for Start {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Start, &'static str> {
        let parts = text.strip_prefix("run ").and_then(|rest| rest.rsplit_once(' '));
        parts
            .and_then(|(command, seed)| Some(Start { command: command.to_owned(), seed: seed.parse().ok()? }))
            .ok_or("write `run TEMPLATE/FILE SEED`, such as `run bank/parallel_driver_transfer 7`")
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Ending::Passed => "passed",
            Ending::Failed => "failed",
            Ending::Unfinished(_) => "unfinished",
        })
    }
}
