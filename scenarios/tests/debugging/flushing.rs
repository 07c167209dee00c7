//! A user's store that syncs periodically. Variables stand for changes of its code.

use shaketable::spec::register::{Op, Register};
use shaketable::time::Span;
use shaketable::{Ctx, NoInvariants, NoMessage, Node, Objects, Recovered, RequestId, Spec};

use super::{Project, has_all};
use crate::scale::scaled;

#[derive(Clone)]
pub(super) struct Store {
    variant: String,
    has_restarted: bool,
    registers: Objects<Register>,
}

impl Node for Store {
    type Config = String;
    type Msg = NoMessage;
    type Timer = ();
    type Record = Op;
    type Service = Register;
    type Invariants = NoInvariants;

    fn boot(variant: &String, disk: Recovered<Op>, ctx: &mut Ctx<'_, Self>) -> Self {
        let mut store =
            Store { variant: variant.clone(), has_restarted: !disk.first_boot, registers: Objects::default() };
        for op in disk.intact() {
            store.registers.apply(&op);
        }
        store.on_timer((), ctx);
        store
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        ctx.after_sync(|_| {});
        ctx.set_timer((), Span::millis(if self.variant == "flushes-often" { 20 } else { 100 }));
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Self>) {
        let is_read_only = self.variant == "refuses" || (self.variant == "read-only" && self.has_restarted);
        if is_read_only && !Register::is_read(&op) {
            return ctx.reject(id, None);
        }
        let ret = self.registers.apply(&op);
        ctx.write(op);
        if self.variant.starts_with("flushes") { ctx.reply(id, ret) } else { ctx.after_sync(|ctx| ctx.reply(id, ret)) }
    }
}

/// One client cannot see a retried write twice.
fn project(name: &str, clients: &str) -> Project {
    let project = Project::new(name, "flushing", "");
    let start = "protocol = 'flushing'\nnodes = 1\nduration = '6s'\nheal = { at = '1s', within = '5s' }";
    let fault =
        "fault = [{ crash = { node = 'n1', at = '590ms', for = '50ms', disk = 'lose-unsynced', max-down = 'any' } }]";
    crate::common::file(
        &project.folder,
        "scenarios/it.toml",
        &format!("{start}\n{fault}\n[clients]\ncount = 1\n{clients}"),
    );
    project
}

pub(super) fn a_store_that_serves_only_reads_has_not_recovered() {
    for clients in ["reads = 90\ngive-up = '600ms'", "on-rejection = 'give-up'"] {
        let output = project("read-only", clients).with("VARIANT", "read-only").run("run scenarios/it.toml --seed 0");
        has_all(&output.stdout, &["  liveness/service", "no write has succeeded"]);
    }
}

pub(super) fn only_a_sync_before_the_response_is_a_fix_sampled() {
    let mut project = project("flushing", "").with("VARIANT", "flushes");
    project.run(&format!("shrink scenarios/it.toml --seed 0 --runs {} --to case.toml", scaled(200, 1_000)));
    let added = project.run("regress add case.toml");
    assert_eq!(added.code, 0, "{added:?}");
    for (variant, result) in [("flushes-often", "still-fails"), ("refuses", "fails-differently"), ("syncs", "fixed")]
        .into_iter()
        .take(scaled(2, 3))
    {
        project = project.with("VARIANT", variant);
        let report: serde_json::Value = project.run("regress run --format json").stdout.parse().expect("JSON");
        assert_eq!(report["cases"][0]["result"], result, "{variant}: {report}");
        assert_ne!(project.run("replay case.toml").code, 5, "a variation is no nondeterminism");
    }
}
