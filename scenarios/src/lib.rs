//! Deterministic simulation testing for distributed protocols that you write in Rust.
//!
//! Implement [`Node`] for your server, describe it with a [`Protocol`], and add that to a
//! [`Program`]. Shaketable then supplies the network, disks, clocks and clients, injects faults,
//! and checks the clients' history. Every failure replays exactly from its seed.
//!
//! # Example
//!
//! This server logs each operation on its registers. Its planted bug responds before the log is
//! durable, so a crash loses an acknowledged write:
//!
//! ```standalone_crate
//! use shaketable::spec::register::{Op, Register};
//! use shaketable::{Ctx, NoInvariants, NoMessage, Node, Objects, Program, Protocol, Recovered, RequestId};
//!
//! #[derive(Clone)]
//! struct Server {
//!     registers: Objects<Register>,
//!     syncs: bool,
//! }
//!
//! impl Node for Server {
//!     type Config = bool;
//!     type Msg = NoMessage;
//!     type Timer = ();
//!     type Record = Op;
//!     type Service = Register;
//!     type Invariants = NoInvariants;
//!
//!     fn boot(syncs: &bool, disk: Recovered<Op>, _: &mut Ctx<'_, Self>) -> Self {
//!         let mut registers = Objects::default();
//!         for op in disk.intact() {
//!             registers.apply(&op);
//!         }
//!         Server { registers, syncs: *syncs }
//!     }
//!
//!     fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Self>) {
//!         let result = self.registers.apply(&op);
//!         ctx.write(op);
//!         if self.syncs {
//!             ctx.after_sync(|ctx| ctx.reply(id, result));
//!         } else {
//!             ctx.reply(id, result);
//!         }
//!     }
//! }
//!
//! const CORRECT: &str = r#"
//!     protocol = "store"
//!     nodes    = 1
//!     seeds    = "0..5"
//!     clients  = { timeout = "200ms", give-up = "200ms" }   # no retries
//!     fault    = [{ crash = { node = "n1", at = "1s", for = "100ms", disk = "lose-unsynced" } }]
//! "#;
//!
//! const BROKEN: &str = r#"
//!     protocol = "store/skips-sync"
//!     nodes    = 1
//!     clients  = { timeout = "200ms", give-up = "200ms" }
//!     fault    = [{ crash = { node = "n1", at = "1s", for = "100ms", disk = "lose-unsynced" } }]
//!     expect   = { verdict = { violation = "linearizability", within-seeds = 5 } }
//! "#;
//!
//! fn main() -> std::process::ExitCode {
//!     let store = Protocol::<Server>::new("store", "registers on one server", |_| true)
//!         .bug("skips-sync", "responds before a write is durable", "linearizability", |syncs| *syncs = false);
//!     let scenarios = &[("scenarios/correct.toml", CORRECT), ("scenarios/broken.toml", BROKEN)];
//!     Program::new().protocol(store).carrying(scenarios).test()
//! }
//! ```
//!
//! [`Program::test`] runs each scenario as a test. [`Program::main`] instead provides every
//! command, such as `run`, `replay`, `shrink` and `hunt`. Scenarios are usually files in
//! `scenarios/`.
//!
//! `shaketable new NAME` creates a crate with a replicated protocol, which
//! `docs/guides/your-protocol.md` explains. The built-in program is made in the same way
//! ([`shipped`](fn@shipped)). The sections below have further rules.
//!
//! # Declarations for hunts
//!
//! The more a protocol declares, the better its generated runs are. The fault model gives the
//! permitted faults, the operator commands, and the timeout that scales all durations. Message
//! types and milestones trigger faults. Parameters are sampled near their defaults or from the
//! values of `Protocol::tunable`, and sampled again if `Protocol::check` rejects them. Declare
//! thresholds such as batch sizes as parameters, so that short runs reach the code behind them.
//!
//! Without a declared fault model, disk loss and clock error explain only the loss of a quorum.
//!
//! # Node kinds
//!
//! With `max-down = "minority"`, faults may take down fewer than half of the nodes with
//! `Duty::CatchUp` or `Duty::Up`, all but one with `Duty::Custom`, and all with `Duty::Nothing`.
//! One node of each kind may always fail.
//!
//! # Levels and models
//!
//! `Protocol::level`, `Protocol::model` and `Protocol::node_sessions` set defaults for `[check]`.
//! The default level and model do not apply to a scenario that sets `linearizable`, `isolation` or
//! `at-once = true`, or that expects a violation of `linearizability`.
//!
//! A custom service can use any model whose operations it has. The loader checks a sample of its
//! operations against the model, and rejects a mismatch. They are translated as follows:
//!
//! - `Op::Write(k1, 7)` and `Op::Write { key: k1, value: 7 }` are `write` on `k1` with the argument
//!   7, and `Op::Cas(k1, 1, 2)` is `cas` with the argument `[1 2]`.
//! - `Op::Transfer { from, to, amount }` is `transfer` with a map of these fields.
//! - A result loses the name of its variant, so `Ret::Found(Some(7))` is 7.
//! - `Ret::Found(None)` and every result without fields become nil, so report a refusal as `false`.
//!
//! A specification has no notion of time. Model expiry as a separate operation, or check it with an
//! invariant. `check` accepts a specification as a model for recorded histories, in which
//! `deposit k1 7` is written as `"f":"deposit","value":"k1 7"`.
//!
//! # The test binary
//!
//! A test target that calls `Program::test` also accepts commands, as in
//! `cargo test --test scenarios -- replay FILE`. Arguments that could be a test filter are treated
//! as one, so a command without arguments needs a prefix:
//! `cargo test --test scenarios -- shaketable schema`.
//!
//! # Compatibility
//!
//! The only public APIs are this crate, `shaketable-test`, which is the same without the commands,
//! and `shaketable-server`, which runs a node for real. Types can gain fields and variants.
//! Complete a struct with `..Default::default()` if it has a default, and give a `match` a wildcard
//! arm.

mod program;
#[cfg(feature = "protocols")]
mod shipped;

pub use program::Program;
#[doc(inline)]
pub use shaketable_test::*;
#[cfg(feature = "protocols")]
pub use shipped::shipped;
