//! The patterns and crash sites of the nodes that a saved case has hit.

use std::slice;

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::fault_classes::class_of;
use shaketable_core::runtime::provenance::targets;
use shaketable_core::scenario::generator::{OPERATOR_COMMAND, Pattern, PatternQuery};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::result::{CrashSite, SiteKind, SiteVisit};
use shaketable_verdicts::classes::Classes;

use super::patterns::list::pattern_list;
use super::patterns::pattern_run;
use super::trials::{site_listing, site_trial};
use super::{PatternTrial, Profile, SiteFault, SiteTrial, share_group, with_fault_window};

/// Every later commit repeats these runs, so their outages are shorter than a hunt's longest.
const LONGEST_OUTAGE: Span = Span::secs(65);

const KILL_AT: &str = "kill at ";

/// Another class of fault could show another defect with the same symptom, so only a kill is added
/// to those of the case.
pub(super) fn patterns(query: PatternQuery<'_>) -> Result<Vec<Pattern>, Cancelled> {
    let PatternQuery { case, hunted, seed, has_fault_at_site, execute } = query;
    let faults = || case.plan.faults.iter().filter(|fault| fault.kind.name != OPERATOR_COMMAND);
    let classes: Classes = faults().map(|fault| class_of(fault.kind.name)).collect();
    if classes == Classes::NONE {
        return Ok(Vec::new());
    }
    let is_hit = |node: NodeId| {
        let is_alike = |other: &NodeId| share_group(&hunted, node.index(), other.index());
        faults().any(|fault| targets(&fault.args).is_none_or(|nodes| nodes.iter().any(is_alike)))
    };
    let name = |target: &str, pattern: &str| format!("{}: {pattern}", hunted.protocol.node_names.apply(target));

    // A rare site, such as a compaction, needs a later visit to have data to lose.
    let longer = with_fault_window(&hunted, hunted.fault_window().times(2));
    let affects_files = classes.suffices_for(Classes::RESTART) || classes.suffices_for(Classes::DISK);
    let listing = site_listing(&longer).filter(|_| affects_files && !has_fault_at_site);
    let calm = execute(listing.as_ref().unwrap_or(&hunted))?;
    let (events, duration) = (calm.coverage.events, calm.end.since(Instant::ZERO));

    let mut patterns: Vec<Pattern> = Vec::new();
    for mut trial in pattern_list(&hunted, &Profile { events, duration, writers: None, latencies: Vec::new() }, &[]) {
        trial.longest_outage = trial.longest_outage.min(LONGEST_OUTAGE);
        let PatternTrial { pattern, target, .. } = &trial;
        if classes.suffices_for(trial.classes) && target.parse().ok().is_none_or(is_hit) {
            let run = pattern_run(&hunted, slice::from_ref(&trial), seed);
            patterns.extend(run.map(|run| (name(target, pattern), run.scenario)));
        }
    }
    let heal = Instant::ZERO + longer.fault_window();
    let visits = calm.diagnosis.site_visits.iter().rev().filter(|_| listing.is_some());
    let mut sites = Vec::new();
    for visit in visits.filter(|visit| visit.at < heal && changes_file(visit)) {
        if !sites.contains(&&visit.site.name) && is_hit(visit.node) {
            sites.push(&visit.site.name);
            let trial = SiteTrial { at: visit.at, ..SiteTrial::at_start(visit.node.index(), SiteFault::Kill, false) };
            patterns.extend(site_trial(&longer, trial).map(|run| (format!("{KILL_AT}{}", visit.site.name), run)));
        }
    }
    Ok(patterns)
}

/// Returns the name of a pattern without its target or its crash site.
pub(super) fn family(name: &str) -> &str {
    if name.starts_with(KILL_AT) { KILL_AT } else { name.rsplit(": ").next().unwrap_or(name) }
}

/// A kill at a send or a sync leaves the files of an earlier site.
fn changes_file(SiteVisit { site, .. }: &SiteVisit) -> bool {
    let is_sync = [CrashSite::SYNC, CrashSite::SYNC_START].iter().any(|name| site.subject_of(name).is_some());
    site.kind > SiteKind::Response && !is_sync
}
