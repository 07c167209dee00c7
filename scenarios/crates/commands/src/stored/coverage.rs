//! Converts a coverage without `evidence`, which has its other counts among the milestones.
//!
//! Their names have fields that tabs separate, such as `property NAME hits`.

use serde_json::{Value, json};
use shaketable_sim::check::PropertyId;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::evidence::EvidenceCounts;
use shaketable_sim::result::properties::Declaration;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkEffect};
use shaketable_sim::result::table::RunResult;
use shaketable_text::stored::results::{UNOBSERVED, add_open};

use crate::stored::results::lost_quorum;

/// Returns whether a coverage has the old form.
pub(super) fn is_old(coverage: &Value) -> bool {
    coverage.is_object() && coverage.get("evidence").is_none()
}

/// Converts a coverage of the old form. Returns `None` if it is invalid.
pub(super) fn read(old: &Value) -> Option<Coverage> {
    let mut old = old.clone();
    old.as_object_mut()?.insert("evidence".to_owned(), json!({}));
    let mut coverage: Coverage = serde_json::from_str(&old.to_string()).ok()?;
    let has_candidate = coverage.milestones.get("candidate").is_some_and(|&matches| matches > 0);
    for (name, count) in std::mem::take(&mut coverage.milestones) {
        match Vec::from_iter(name.split('\t'))[..] {
            ["evidence", "remark", _, "no-candidates", ..] if has_candidate => {}
            ["evidence", ref fields @ ..] => add_evidence(&mut coverage.evidence, fields, count)?,
            ["property", "total"] => {}
            ["property", "truncated"] => coverage.omits_properties = true,
            ["property", name, ref fields @ ..] => add_property(&mut coverage, name, fields, count)?,
            ["preemptions"] => coverage.preemptions = Some(count),
            ["recovery-extensions"] => coverage.recovery_extensions = Some(count),
            ["runs-without-workload"] => coverage.runs_without_workload = Some(count),
            ["tests-ended-before-faults"] => coverage.tests_before_faults = Some(count),
            _ => match name.strip_prefix("no requests at ").and_then(|node| node.parse().ok()) {
                Some(node) => *coverage.evidence.without_requests.of(node) = count,
                None => _ = coverage.milestones.insert(name.clone(), count),
            },
        }
    }
    Some(coverage)
}

fn add_evidence(evidence: &mut EvidenceCounts, fields: &[&str], count: u64) -> Option<()> {
    match *fields {
        ["passed"] => evidence.passed = count,
        ["fault-acted"] => evidence.fault_acted = count,
        ["has-workload"] => evidence.has_workload = count,
        ["workload-completed"] => evidence.workload_completed = count,
        ["has-final-checks"] => evidence.has_final_checks = count,
        ["final-checks-completed"] => evidence.final_checks_completed = count,
        ["has-stop"] => evidence.has_stop = count,
        ["obligation-checked"] => evidence.obligation_checked = count,
        ["recovery-unobserved"] => add_open(&mut evidence.results, "liveness/service", UNOBSERVED.to_owned(), count),
        ["has-exemption"] => evidence.has_exemption = count,
        ["nothing-tested"] => evidence.nothing_tested = count,
        ["checks-consensus"] => evidence.checks_consensus = true,
        ["host-limit"] => evidence.host_limit = true,
        ["exempt", name] => *evidence.exempt.of(name.to_owned()) = count,
        ["broken", signature] => evidence.results.add_runs(PropertyId::parse(signature)?, RunResult::Excused, count),
        ["undecided", signature] => evidence.results.add_runs(PropertyId::parse(signature)?, lost_quorum(), count),
        ["skipped", fault] => *evidence.skipped_faults.of(serde_json::from_str(fault).ok()?) = count,
        ["remark", _, "ignored-command", kind, remedy] => {
            *evidence.command_remedies.of((kind.to_owned(), remedy.to_owned())) = count;
        }
        ["remark", class, kind, reason, remedy] => {
            use RemarkClass::{Advice, Checked, Gap, Review, Setup};
            let class = [Setup, Checked, Gap, Advice, Review].into_iter().find(|known| known.name() == class)?;
            *evidence.remarks.of(Remark::new(class, kind, reason, remedy).with(effect_of(kind))) = count;
        }
        // No result depends on the others: the requirements follow from the terms.
        _ => {}
    }
    Some(())
}

fn effect_of(kind: &str) -> RemarkEffect {
    match kind {
        "no-runs" | "unfinished-shard" | "untested-suite" | "too-few-seeds" => RemarkEffect::PreventsPass,
        "unfinished-list" => RemarkEffect::LeavesTrials,
        "excluded-test" | "flaky-test" | "unfinished-suite" => RemarkEffect::ExcludesTests,
        "idle-targets" | "unfinished-change" => RemarkEffect::ListedIfAlways,
        "restarted-exit" => RemarkEffect::Counted,
        _ => RemarkEffect::Listed,
    }
}

fn add_property(coverage: &mut Coverage, name: &str, fields: &[&str], count: u64) -> Option<()> {
    let counts = coverage.property_counts.entry(name.to_owned()).or_default();
    match *fields {
        ["declared", kind, location] => {
            let kind = serde_json::from_value(kind.into()).ok()?;
            counts.declared.get_or_insert(Declaration { kind, location: location.to_owned() });
        }
        ["hits"] => counts.hits = count,
        ["satisfied"] => counts.satisfied = count,
        ["violated"] => counts.violated = count,
        ["passed"] => counts.passed = count,
        ["disabled"] => counts.disabled = true,
        _ => return None,
    }
    Some(())
}
