//! Tests of the packing of crash sites.

use shaketable_core::scenario::files::read;
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::Role;
use shaketable_sim::faults::{PlannedFault, Start};

use super::tables;
use crate::generator::packs::{pack, packed_run};
use crate::generator::{SiteAim, SiteFault, SiteTrial};
use crate::testing::fakes::Folder;

fn frequent(site: &str) -> SiteAim {
    SiteAim { site: site.to_owned(), rare_since: None, follows: None, on_follower: false }
}

/// Returns the faults of a pack with one fault at each of these sites.
fn packed(name: &str, fault: SiteFault, aims: &[SiteAim]) -> Vec<PlannedFault> {
    let folder = Folder::new(name);
    let path = folder.write("s.toml", "protocol = 'program'\nnodes = 3\nduration = '9s'\nprogram.command = 'sleep 99'");
    let scenario = read(&path, &Tables { needs_discovery: false, ..tables() }, false).expect("a valid scenario");
    let trial = |aim: &SiteAim| SiteTrial::at_start(0, fault, aim.follows.is_some());
    let candidates: Vec<_> = aims.iter().map(|aim| (trial(aim), aim)).collect();
    let mut faults = packed_run(&scenario, &pack(&scenario, &candidates)).expect("a run").plan.faults;
    faults.retain(|fault| matches!(fault.start, Start::When(..)));
    faults
}

#[test]
fn the_sites_of_one_recovery_share_the_fault_that_leads_to_it() {
    let follows = || Some(("create a".to_owned(), SiteFault::Kill));
    let aim = |site| SiteAim { rare_since: Some(Span::ZERO), follows: follows(), ..frequent(site) };
    let faults = packed("pack-recovery", SiteFault::Torn, &[aim("write b"), aim("write c")]);
    assert_eq!(faults.iter().map(|fault| fault.kind.name).collect::<Vec<_>>(), ["kill", "crash", "crash"]);
}

#[test]
fn every_replica_is_killed_at_the_site() {
    assert_eq!(packed("pack-kills", SiteFault::KillEach, &[frequent("write log")])[0].times, 3);
}

#[test]
fn a_trial_can_wait_for_a_follower() {
    let aims = [frequent("write log"), SiteAim { on_follower: true, ..frequent("write log") }];
    let role = |fault: &PlannedFault| match &fault.start {
        Start::When(trigger, _) => trigger.state.role,
        _ => None,
    };
    let faults = packed("pack-roles", SiteFault::Kill, &aims);
    assert_eq!(faults.iter().map(role).collect::<Vec<_>>(), [None, Some(Role::Follower)]);
}
