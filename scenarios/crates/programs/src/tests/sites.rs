//! Tests of the plan of a pass, on made-up listings.

use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::result::{CrashSite, SiteKind, SiteVisit};
use shaketable_verdicts::trials::State;

use super::tables;
use crate::generator::SiteFault;
use crate::hunt::origin::SiteRun;
use crate::hunt::sites::trial::Trial;
use crate::hunt::sites::{Preference, SitePass};
use crate::testing::fakes::Folder;

fn cluster(name: &str, keys: &str) -> Scenario {
    let folder = Folder::new(name);
    let text = format!("protocol = 'program'\nnodes = 3\nduration = '9s'\n[program]\ncommand = 'sleep 99'\n{keys}");
    // Nothing runs, so any host will do.
    let tables = Tables { needs_discovery: false, ..tables() };
    read(&folder.write("s.toml", &text), &tables, false).expect("a valid scenario")
}

/// Returns the pass over one site that the first `nodes` nodes visit in turn, throughout the run.
fn pass(scenario: &Scenario, site: &str, nodes: usize) -> SitePass {
    let site = CrashSite {
        kind: SiteKind::Change,
        name: site.to_owned(),
        can_tear: site == "write log",
        can_be_short: false,
        unsynced: 1,
        error: None,
    };
    let visit = |index: usize| SiteVisit {
        site: site.clone(),
        node: NodeId::at(index % nodes),
        at: Instant::ZERO + Span::millis(100 * (index as u64 + 1)),
    };
    SitePass::new(scenario, &Vec::from_iter((0..60).map(visit)), Vec::new())
}

fn count(pass: &SitePass, is_wanted: impl Fn(&Trial) -> bool) -> usize {
    pass.trials.all().iter().filter(|(trial, _)| is_wanted(trial)).count()
}

#[test]
fn a_kill_of_every_replica_keeps_its_trigger_when_it_runs_alone() {
    let scenario = cluster("sites-alone", "");
    let alone = |fault: SiteFault| {
        let mut pass = pass(&scenario, "write log", 3);
        let trial = pass.trials.trials_mut().find(|trial| trial.run.fault == fault).expect("a trial").clone();
        pass.trials = vec![(trial, State::Isolated)].into();
        pass.next_run(&scenario, Shard::WHOLE, &[], Preference::First, &[])
    };
    assert!(matches!(alone(SiteFault::Kill), Some(SiteRun::Alone(_))));
    assert!(matches!(alone(SiteFault::KillEach), Some(SiteRun::Packed(pack)) if pack.slots.len() == 1));
}

#[test]
fn a_site_is_tried_on_a_follower_only_if_there_is_a_leader_and_several_nodes_reach_it() {
    let on_follower = |scenario: &Scenario, nodes: usize| {
        count(&pass(scenario, "write log", nodes), |trial| trial.aim.as_ref().is_some_and(|aim| aim.on_follower))
    };
    let with_leader = cluster("sites-leader", "log.leader = 'elected'");
    assert!(on_follower(&with_leader, 3) > 0);
    assert_eq!(on_follower(&with_leader, 1), 0);
    assert_eq!(on_follower(&cluster("sites-no-leader", ""), 3), 0);
}

#[test]
fn a_write_gets_more_torn_power_losses_than_other_changes() {
    let scenario = cluster("sites-torn", "");
    let torn = |site: &str| count(&pass(&scenario, site, 3), |trial| trial.run.fault == SiteFault::Torn);
    assert_eq!((torn("write log"), torn("truncate log")), (24, 2));
}

#[test]
fn a_pack_can_overtake_the_trials_that_run_alone() {
    let scenario = cluster("sites-overtake", "");
    let pass = pass(&scenario, "write log", 3);
    let next = |preference| pass.next_run(&scenario, Shard::WHOLE, &[], preference, &[]);
    assert!(matches!(next(Preference::First), Some(SiteRun::Alone(_))));
    assert!(matches!(next(Preference::Packable), Some(SiteRun::Packed(pack)) if pack.slots.len() > 1));
}
