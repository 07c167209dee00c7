//! Excuses and deadlocks of an async service without invariants.

use shaketable_sim::adapters::tasks::{AsyncNode, Io, Tasks};
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::{Excess, NoInvariants, NoMessage, Recovered};
use shaketable_sim::param::Args;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::protocol::{Protocol, ProtocolType};
use shaketable_sim::result::Run;
use shaketable_sim::spec::counter::{Action, Counter, Op, Ret};
use shaketable_sim::spec::{Objects, Spec};
use shaketable_sim::world;

use crate::physics::{fault, plan};

#[derive(Clone, Copy, PartialEq)]
enum Flaw {
    None,
    /// It returns 0 for reads while its clock is more than a second behind.
    ReadsTrustTheClock,
    /// It applies additions twice while its clock is more than a second behind.
    WritesTrustTheClock,
    /// It returns 0 for its 150th request.
    Forgets,
    /// It panics if it boots without a journal.
    PanicsWithoutJournal,
    /// It waits forever at its 20th request.
    Hangs,
    /// It answers no addition after its 20th request.
    DropsWrites,
}

/// A durable counter on one server.
struct Service;

impl AsyncNode for Service {
    type Config = Flaw;
    type Msg = NoMessage;
    type Record = Op;
    type Service = Counter;
    type State = ();
    type Invariants = NoInvariants;

    async fn run(flaw: Flaw, disk: Recovered<Op>, io: Io<Self>) {
        let restarted = io.now() > Instant::ZERO + Span::secs(3_600) + Span::millis(300);
        assert!(!(flaw == Flaw::PanicsWithoutJournal && restarted && disk.records.is_empty()), "no journal");
        let mut counters = Objects::<Counter>::default();
        for op in disk.intact() {
            counters.apply(&op);
        }
        for number in 1..=u64::MAX {
            let request = io.request().await;
            let (behind, reads) = (io.now() + Span::secs(1) < io.monotonic(), request.op.action == Action::Read);
            if flaw == Flaw::DropsWrites && number > 20 && !reads {
                continue;
            }
            let mut ret = counters.apply(&request.op);
            match flaw {
                Flaw::ReadsTrustTheClock if behind && reads => ret = Ret(0),
                Flaw::WritesTrustTheClock if behind => ret = counters.apply(&request.op),
                Flaw::Forgets if number == 150 => ret = Ret(0),
                Flaw::Hangs if number == 20 => std::future::pending().await,
                _ => {}
            }
            io.write(request.op.clone());
            io.sync().await;
            request.reply(ret);
        }
    }

    fn clock_bound(_: &Flaw) -> Option<Ppm> {
        Some(Ppm::percent(1))
    }
}

struct Mixed;

impl Workload<Counter> for Mixed {
    fn next(&self, id: OpId, _: Option<&(Op, Ret)>, _: &mut Stream) -> Op {
        Op { key: Key::at(0), action: if id.seq.is_multiple_of(2) { Action::Read } else { Action::Add(1) } }
    }

    fn first(&self, _: OpId) -> Option<NodeId> {
        Some(NodeId::at(0))
    }
}

/// Runs the service with and without a trace, which must show the run that is reported.
fn run(flaw: Flaw, faults: Vec<PlannedFault>) -> Run<Counter> {
    let plan = Plan { nodes: 1, ..plan(faults) };
    let run = world::run::<Tasks<Service>>(&plan, &flaw, &Mixed, Seed(1), None);
    let mut injected = 0;
    let mut count = |line: serde_json::Value| injected += usize::from(line["kind"] == "fault");
    let traced = world::run::<Tasks<Service>>(&plan, &flaw, &Mixed, Seed(1), Some(&mut count));
    assert_eq!((traced.digest, &traced.verdict, injected), (run.digest, &run.verdict, run.applied.len()));
    run
}

fn jump(by: &str) -> Vec<PlannedFault> {
    vec![fault("clock-jump", &[("node", "n1"), ("by", by)]).at(Span::millis(200))]
}

fn power_failure() -> PlannedFault {
    let crash = fault("crash", &[("node", "n1"), ("disk", "lose-unsynced"), ("max-down", "any")]);
    crash.at(Span::millis(500)).lasting(Span::millis(5), Span::millis(5))
}

fn ignored_syncs() -> PlannedFault {
    fault("ignore-sync", &[("node", "n1")]).lasting(Span::secs(1), Span::secs(1))
}

fn signature<S: Spec>(run: &Run<S>) -> String {
    let Verdict::Violation(violation) = &run.verdict else { panic!("{}", run.verdict) };
    violation.signature()
}

fn excuse<S: Spec>(run: Run<S>) -> String {
    let Verdict::AssumptionExceeded(why) = run.verdict else { panic!("{}", run.verdict) };
    why
}

#[test]
fn a_clock_beyond_the_bound_excuses_reads_and_no_writes() {
    let why = excuse(run(Flaw::ReadsTrustTheClock, jump("-5s")));
    assert!(why.starts_with("the clock of n1 jumped back by 5s at 200ms"), "{why}");
    assert!(signature(&run(Flaw::WritesTrustTheClock, jump("-5s"))).starts_with("linearizability"));
}

#[test]
fn a_violation_that_persists_without_the_fault_is_reported_as_the_repetition() {
    let repeated = run(Flaw::Forgets, vec![ignored_syncs(), power_failure().at(Span::millis(100))]);
    assert!(signature(&repeated).starts_with("linearizability"));
    assert_eq!(repeated.applied.iter().map(|fault| fault.kind).collect::<Vec<_>>(), ["crash"]);
    assert_eq!(repeated.digest, run(Flaw::Forgets, vec![power_failure().at(Span::millis(100))]).digest);
}

#[test]
fn a_lying_disk_excuses_only_if_it_has_lost_data() {
    assert!(excuse(run(Flaw::None, vec![ignored_syncs(), power_failure()])).starts_with("the disk of n1 lost"));
    let without_loss = run(Flaw::Forgets, vec![ignored_syncs()]);
    assert!(signature(&without_loss).starts_with("linearizability"));
    assert_eq!(without_loss.applied.len(), 1, "there was nothing to repeat");
}

#[test]
fn a_wipe_excuses_only_beyond_the_fault_model() {
    let wipe = fault("wipe", &[("node", "n1"), ("max-down", "any")]).at(Span::millis(500));
    let mut plan = Plan { nodes: 1, ..plan(vec![wipe.lasting(Span::millis(5), Span::millis(5))]) };
    plan.clients.workload = "mixed";
    let run = |protocol: Protocol<Tasks<Service>>| {
        let protocol = ProtocolType::from(protocol.workload_by("mixed", "additions and reads", &[], |_| Mixed));
        protocol.run_plan(&plan, &Args::default(), None, Seed(1))
    };
    let protocol = || Protocol::new("service", "a counter", |_| Flaw::None);
    let declared = |disks| protocol().fault_model("lost disks", FaultModel::default().lost_disks(disks));
    for intact in [protocol(), declared(0)] {
        assert!(excuse(run(intact)).contains("limit on lost disks is 0"));
    }
    for claims in [declared(1), declared(0).tolerates(|excess| matches!(excess, Excess::LostDisk(_)))] {
        assert!(signature(&run(claims)).starts_with("linearizability"));
    }
}

#[test]
fn silent_data_loss_excuses_a_panic() {
    assert!(excuse(run(Flaw::PanicsWithoutJournal, vec![ignored_syncs(), power_failure()])).ends_with("(panic)"));
}

#[test]
fn a_server_that_stops_answering_is_a_violation_even_if_its_clients_have_finished() {
    let run = |flaw: Flaw, faults| {
        let mut plan = Plan { nodes: 1, ..plan(faults) };
        let end = Instant::ZERO + plan.duration;
        plan.clients.until = Some(end - Span::millis(100));
        plan.heal = Some(Heal { extend_to: Some(Span::secs(5)), ..Heal::new(end, Span::ZERO) });
        world::run::<Tasks<Service>>(&plan, &flaw, &Mixed, Seed(1), None)
    };
    assert_eq!(signature(&run(Flaw::Hangs, Vec::new())), "liveness/service");
    assert_eq!(signature(&run(Flaw::DropsWrites, Vec::new())), "liveness/service");
    let paused = fault("pause", &[("node", "n1"), ("max-down", "any")]).at(Span::millis(300));
    assert_eq!(run(Flaw::None, vec![paused]).verdict, Verdict::Pass, "the pause ends with the duration");
}
