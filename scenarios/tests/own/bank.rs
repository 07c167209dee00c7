//! The bank, and the commands of its program. Both tiers of tests with custom protocols use it.

use std::collections::BTreeMap;
use std::env;
use std::path::Path;
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};
use shaketable::param::{Args, Param};
use shaketable::{
    Ctx, Duty, Key, NoInvariants, NoMessage, Node, NodeId, Observation, OpId, Program, Protocol, Recovered, RequestId,
    Spec, Stream,
};

/// All accounts are one object, because money moves between them.
#[derive(Clone, Debug)]
struct Bank;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Deal {
    /// Transfers money from the first account to the second. Returns the balance of the second.
    Transfer(Key, Key, i64),
    /// Adds a text to the next statement.
    Note(String),
    Balance(Key),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Told {
    Holds(i64),
    Noted(String),
}

shaketable::words!(Deal, Told);

impl Spec for Bank {
    type Op = Deal;
    type Ret = Told;
    type State = (BTreeMap<Key, i64>, String);

    fn key(_: &Deal) -> Key {
        Key::at(0)
    }

    fn apply((accounts, note): &mut Self::State, deal: &Deal) -> Told {
        match deal {
            Deal::Transfer(from, to, sum) => {
                *accounts.entry(*from).or_default() -= sum;
                let account = accounts.entry(*to).or_default();
                *account += sum;
                Told::Holds(*account)
            }
            Deal::Note(text) => Told::Noted(std::mem::replace(note, text.clone())),
            Deal::Balance(key) => Told::Holds(accounts.get(key).copied().unwrap_or(0)),
        }
    }

    fn is_read(deal: &Deal) -> bool {
        matches!(deal, Deal::Balance(_))
    }
}

/// A server that keeps all data by itself; the other nodes redirect clients to it. It loses
/// everything in a crash.
#[derive(Clone)]
struct Server {
    id: NodeId,
    bank: <Bank as Spec>::State,
    /// The planted bug: transfers do not reduce the balance of the first account.
    prints_money: bool,
}

const TELLER: NodeId = NodeId::at(0);

impl Node for Server {
    type Config = bool;
    type Msg = NoMessage;
    type Timer = ();
    type Record = ();
    type Service = Bank;
    type Invariants = NoInvariants;

    fn boot(&prints_money: &bool, _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        Server { id: ctx.me(), bank: Default::default(), prints_money }
    }

    fn on_request(&mut self, id: RequestId, deal: Deal, ctx: &mut Ctx<'_, Self>) {
        if self.id != TELLER {
            return ctx.reject(id, Some(TELLER));
        }
        let ret = Bank::apply(&mut self.bank, &deal);
        if let (true, Deal::Transfer(from, _, sum)) = (self.prints_money, &deal) {
            *self.bank.0.entry(*from).or_default() += sum;
        }
        ctx.reply(id, ret);
    }

    fn observe(&self) -> Observation {
        Observation::default()
    }
}

/// A single server that survives crashes, but relies on its disk, as the default fault model
/// allows.
#[derive(Clone)]
struct Ledger(<Bank as Spec>::State);

impl Node for Ledger {
    type Config = ();
    type Msg = NoMessage;
    type Timer = ();
    type Record = Deal;
    type Service = Bank;
    type Invariants = NoInvariants;

    fn boot((): &(), disk: Recovered<Deal>, _: &mut Ctx<'_, Self>) -> Self {
        let mut state = Default::default();
        disk.intact().for_each(|deal| drop(Bank::apply(&mut state, &deal)));
        Ledger(state)
    }

    fn on_request(&mut self, id: RequestId, deal: Deal, ctx: &mut Ctx<'_, Self>) {
        let ret = Bank::apply(&mut self.0, &deal);
        ctx.write(deal);
        ctx.after_sync(|ctx| ctx.reply(id, ret));
    }

    fn observe(&self) -> Observation {
        Observation::default()
    }
}

/// Percentages that are not weights, because they add up to more than 100.
const TRANSFERS: Param =
    Param::count("transfers", 0..=100, 80, "of 100 deals that are no notes, how many are transfers");
const NOTES: Param = Param::count("notes", 0..=100, 30, "of 100 deals, how many are notes");

fn asks(args: &Args, id: OpId, rng: &mut Stream) -> Deal {
    let key = |number: u64| Key::at(number as usize);
    let (one, two) = (rng.below(3), 1 + rng.below(2));
    if rng.below(100) < args.count("notes") {
        Deal::Note(format!("the \"{}th\" \\ of {}", id.seq, id.client))
    } else if rng.below(100) < args.count("transfers") {
        Deal::Transfer(key(one), key((one + two) % 3), id.seq.into())
    } else {
        Deal::Balance(key(one))
    }
}

fn bank(name: &'static str, default: &'static str) -> Protocol<Server> {
    let workload = move |protocol: Protocol<Server>| {
        protocol.workload("deals", "transfers, notes and balances", &[TRANSFERS, NOTES], move |args, id, _, rng| {
            if default == "deals" { asks(args, id, rng) } else { Deal::Note(default.to_owned()) }
        })
    };
    let protocol = Protocol::<Server>::new(name, "a bank whose accounts are one object", |_| false)
        .kind("teller", "has the accounts", 1..=1, Duty::Up)
        .kind("porter", "sends clients to the teller", 0.., Duty::Nothing)
        .kind("auditor", "is in no cluster here", 0..=0, Duty::Up)
        .target("idle", "whoever has no accounts", |id, _| id != TELLER)
        .bug("prints-money", "a transfer takes nothing from where it comes", "linearizability", |config| *config = true)
        .upgrade(|prints_money| *prints_money = true)
        .invariant("never", "cannot hold", |id, _| Err(format!("{id} is there")))
        .cluster_invariant("few", "at most one node is up", |nodes| {
            if nodes.iter().flatten().count() < 2 { Ok(()) } else { Err("two are up".to_owned()) }
        });
    workload(protocol)
}

pub(crate) fn program() -> Program {
    let idle = Protocol::<Server>::new("idle-bank", "nobody ever asks it for anything", |_| false);
    // A repeated note changes nothing, so the server needs no sessions.
    let ledger = Protocol::<Ledger>::new("ledger", "one durable server", |_| ()).workload(
        "notes",
        "the same note again and again",
        &[],
        |_, _, _, _| Deal::Note("paid".to_owned()),
    );
    let banks = Program::new().protocol(bank("bank", "deals")).protocol(bank("club", "the same again"));
    banks.protocol(idle).protocol(ledger)
}

/// Set if this target runs as the program of the bank.
pub(crate) const WITHIN: &str = "SHAKETABLE_BANK";

/// Runs a command of the bank's program in this folder. Returns the exit code and all output.
pub(crate) fn bank_says(folder: &Path, words: &[&str]) -> (i32, String) {
    as_tests(folder, &[&["shaketable"], words].concat())
}

/// Does the same with arguments that Cargo passes to tests.
pub(crate) fn as_tests(folder: &Path, words: &[&str]) -> (i32, String) {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.args(words).current_dir(folder).stdin(Stdio::null()).env_remove("COLUMNS").env(WITHIN, "1");
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("the program prints UTF-8");
    (output.status.code().expect("an exit code"), text)
}
