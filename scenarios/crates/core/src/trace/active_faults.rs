//! The faults that were active during some part of a run.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::and_more;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Violation;
use shaketable_sim::faults::{FAULTS, InjectedFault};
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::spec::Spec;

use crate::scenario::Scenario;

/// Maximum number of faults to show that had ended before.
const MAX_ENDED: usize = 3;

/// Maximum number of faults to show: the latest ones.
const MAX_SHOWN: usize = 8;

/// Returns the faults that had an effect and were active at some time in this range, in the order
/// of their injection, as a scenario file would have them.
///
/// - If there is room, the last instantaneous faults from before the range come first, such as
///   commands.
/// - If there are no others, the last ones of any kind do.
/// - Faults that had ended by the end of the range are marked.
pub fn faults_within(from: Instant, to: Instant, applied: &[InjectedFault], plan: &Plan) -> Vec<String> {
    faults_with_earlier(from, to, applied, plan, &|fault| is_instantaneous(fault, plan))
}

/// Like [`faults_within`]. `may_matter` selects among the faults from before the range.
fn faults_with_earlier(
    from: Instant,
    to: Instant,
    applied: &[InjectedFault],
    plan: &Plan,
    may_matter: &dyn Fn(&InjectedFault) -> bool,
) -> Vec<String> {
    let over_by = |at: Instant, fault: &InjectedFault| {
        fault.lasting.is_some_and(|lasting| fault.at + lasting <= at)
            || is_instantaneous(fault, plan) && fault.at <= at
            || !fault.permanent && plan.heal.is_some_and(|heal| heal.at <= at)
    };
    let struck: Vec<&InjectedFault> = applied.iter().filter(|fault| fault.at <= to && fault.acted > 0).collect();
    let (before, within): (Vec<_>, Vec<_>) =
        struck.into_iter().enumerate().partition(|(_, fault)| over_by(from, fault));
    let hidden = within.len().saturating_sub(MAX_SHOWN);
    let room = MAX_ENDED.min(MAX_SHOWN - within.len().min(MAX_SHOWN));
    // An earlier command or clock jump may still matter. A link cut that has ended does not.
    let marks = |(_, fault): &(usize, &InjectedFault)| within.is_empty() || may_matter(fault);
    let marks: Vec<_> = before.into_iter().filter(marks).collect();
    let mut shown = marks[marks.len().saturating_sub(room)..].to_vec();
    shown.extend_from_slice(&within[hidden..]);
    shown.compact_sort_by_key(|(place, _)| *place);
    let more = (hidden > 0).then(|| format!("… {hidden} more since {from}, followed by:"));
    let shown = shown
        .into_iter()
        .map(|(_, fault)| if over_by(to, fault) { format!("{} (ended by {to})", told(fault)) } else { told(fault) });
    more.into_iter().chain(shown).collect()
}

/// Returns the faults to show with a violation, with the names of the services.
pub(crate) fn faults_to_show(scenario: &Scenario, violation: &Violation, run: &Run<AnyService>) -> Vec<String> {
    let faults = match scenario.protocol.hosted {
        true => varied_faults(violation.at, &run.applied),
        false => faults_of(violation, run, &scenario.plan),
    };
    scenario.protocol.node_names.apply_all(&faults)
}

/// Returns the effective faults until a time, because a program can fail long after the cause has
/// ended. Of too many, repetitions of one fault give way to different ones.
fn varied_faults(to: Instant, applied: &[InjectedFault]) -> Vec<String> {
    let effective: Vec<&InjectedFault> = applied.iter().filter(|fault| fault.at <= to && fault.acted > 0).collect();
    let is_alike = |one: &InjectedFault, other: &InjectedFault| {
        one.kind == other.kind && one.args.get("node") == other.args.get("node")
    };
    let repetitions =
        |index: usize| effective[index..].iter().filter(|later| is_alike(effective[index], later)).count();
    let mut shown: Vec<usize> = (0..effective.len()).collect();
    shown.compact_sort_by_key(|&index| (repetitions(index), std::cmp::Reverse(index)));
    shown.truncate(MAX_SHOWN);
    shown.compact_sort();
    let more = and_more("… ", effective.len(), MAX_SHOWN);
    shown.into_iter().map(|index| told_briefly(effective[index])).chain(more).collect()
}

/// Returns the faults that matter to a violation: those from [the beginning](Run::began) of what it
/// is about until it occurred. For a failure to recover, they are those that lasted until the heal.
fn faults_of<S: Spec>(violation: &Violation, run: &Run<S>, plan: &Plan) -> Vec<String> {
    let plan = &Plan { heal: run.diagnosis.heal.or(plan.heal), ..plan.clone() };
    match plan.heal.filter(|heal| violation.check == CheckKind::Liveness && heal.at <= violation.at) {
        Some(heal) => faults_at_heal(heal.at, violation.at, &run.applied, plan),
        None => {
            let (from, to) = (run.began(violation), violation.came.unwrap_or(violation.at));
            // If its beginning is unknown, as for a panic, it may be any loss of a node's state.
            let may_matter =
                |fault: &InjectedFault| is_instantaneous(fault, plan) || (from == to && fault.kind == "crash");
            faults_with_earlier(from, to, &run.applied, plan, &may_matter)
        }
    }
}

/// Returns the faults that the heal found in force. Of too many, those with the most effects stay.
fn faults_at_heal(heal: Instant, to: Instant, applied: &[InjectedFault], plan: &Plan) -> Vec<String> {
    let from = Instant::nanos(heal.as_nanos().saturating_sub(1));
    let lasts = |fault: &InjectedFault| {
        fault.acted > 0
            && !is_instantaneous(fault, plan)
            && fault.lasting.is_none_or(|lasting| fault.at + lasting > from)
    };
    let mut ranked: Vec<usize> = (0..applied.len()).filter(|&index| lasts(&applied[index])).collect();
    ranked.compact_sort_by_key(|&index| std::cmp::Reverse(applied[index].acted));
    let weakest = ranked.get(MAX_SHOWN..).unwrap_or_default();
    let kept = (0..applied.len()).filter(|index| !weakest.contains(index)).map(|index| applied[index].clone());
    let more = and_more("… ", weakest.len(), 0).map(|more| more + " with fewer effects");
    faults_within(from, to, &kept.collect::<Vec<_>>(), plan).into_iter().chain(more).collect()
}

/// Returns whether a fault ends as soon as it is injected, such as a command or a clock jump.
fn is_instantaneous(fault: &InjectedFault, plan: &Plan) -> bool {
    let mut kinds = plan.faults.iter().map(|fault| fault.kind).chain(FAULTS);
    kinds.any(|kind| kind.name == fault.kind && kind.instantaneous)
}

/// Returns all faults, each with its time and as a scenario file would have it.
pub fn every_fault(applied: &[InjectedFault]) -> impl Iterator<Item = (Instant, String)> {
    applied.iter().map(|fault| (fault.at, told(fault)))
}

/// Like [`told`], but without the limit on stopped nodes: the target is already chosen.
pub fn told_briefly(fault: &InjectedFault) -> String {
    let mut fault = fault.clone();
    fault.args.remove("max-down");
    told(&fault)
}

/// Returns a fault as a scenario file would have it.
pub fn told(fault: &InjectedFault) -> String {
    let mut args = fault.args.clone();
    args.set("at", Value::Span(fault.at.since(Instant::ZERO)));
    if let Some(lasting) = fault.lasting {
        args.set("for", Value::Spans(lasting, lasting));
    }
    if fault.permanent {
        args.set("permanent", Value::Flag(true));
    }
    format!("{} = {args}", fault.kind)
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::time::Span;
    use shaketable_sim::param::Args;
    use shaketable_sim::plan::Heal;

    use super::*;
    use crate::testing::fakes::scenario;

    fn fault(kind: &'static str, at: u64, lasting: Option<u64>, permanent: bool) -> InjectedFault {
        let (at, lasting) = (Instant::ZERO + Span::millis(at), lasting.map(Span::millis));
        InjectedFault { kind, args: Args::default(), at, lasting, permanent, acted: 1 }
    }

    fn millis(at: u64) -> Instant {
        Instant::ZERO + Span::millis(at)
    }

    #[test]
    fn a_fault_is_active_from_its_strike_until_it_is_over_or_healed() {
        let mut plan = scenario("fake", "").plan;
        let faults = [
            fault("a", 10, Some(20), false),
            fault("b", 15, None, false),
            fault("c", 30, None, true),
            fault("d", 60, None, false),
        ];
        let active = |at, plan: &Plan| {
            let told = faults_within(millis(at), millis(at), &faults, plan);
            told.iter()
                .filter(|text| !text.contains("ended by"))
                .map(|text| text[..1].to_owned())
                .collect::<Vec<_>>()
                .concat()
        };
        for (at, kinds) in [(9, ""), (10, "a"), (15, "ab"), (29, "ab"), (30, "bc"), (60, "bcd")] {
            assert_eq!(active(at, &plan), kinds, "at {at}ms");
        }
        plan.heal = Some(Heal::new(Instant::ZERO + Span::millis(40), Span::secs(1)));
        assert_eq!((active(39, &plan), active(40, &plan)), ("bc".to_owned(), "c".to_owned()));
    }

    #[test]
    fn if_none_is_active_the_last_ones_are_told() {
        let plan = scenario("fake", "").plan;
        let faults: Vec<InjectedFault> = (1..=6).map(|at| fault("crash", at * 10, Some(5), false)).collect();
        let told = faults_within(millis(56), millis(56), &faults, &plan);
        let expected = [30, 40, 50].map(|at| format!("crash = {{ at = \"{at}ms\", for = \"5ms\" }} (ended by 56ms)"));
        assert_eq!(told, expected);
    }

    #[test]
    fn what_is_over_at_once_is_never_active() {
        let plan = scenario("fake", "").plan;
        let faults = [fault("transfer", 10, None, false), fault("cut", 10, None, false)];
        assert_eq!(
            faults_within(millis(10), millis(10), &faults, &plan),
            ["transfer = { at = \"10ms\" } (ended by 10ms)", "cut = { at = \"10ms\" }"]
        );
        let told = faults_within(millis(10), millis(10), &faults[..1], &plan);
        assert_eq!(told, ["transfer = { at = \"10ms\" } (ended by 10ms)"]);
    }

    #[test]
    fn of_a_while_all_faults_are_told_that_acted_meanwhile() {
        let plan = scenario("fake", "").plan;
        let mut faults: Vec<InjectedFault> = (1..=6).map(|at| fault("crash", at * 10, Some(5), false)).collect();
        faults[2].acted = 0;
        faults.push(fault("transfer", 70, None, false));
        faults.insert(1, fault("transfer", 15, None, false));
        faults.insert(0, fault("drift", 5, None, true));
        let told = faults_within(millis(25), millis(70), &faults, &plan);
        let crash = |at| format!("crash = {{ at = \"{at}ms\", for = \"5ms\" }} (ended by 70ms)");
        let transfer = |at| format!("transfer = {{ at = \"{at}ms\" }} (ended by 70ms)");
        let drift = "drift = { at = \"5ms\", permanent = true }".to_owned();
        assert_eq!(told, [drift, transfer(15), crash(40), crash(50), crash(60), transfer(70)]);
        let many: Vec<InjectedFault> = (1..=20).map(|at| fault("crash", at * 10, None, false)).collect();
        let told = faults_within(millis(15), millis(155), &many, &plan);
        assert_eq!((told.len(), &*told[0]), (1 + MAX_SHOWN, "… 7 more since 15ms, followed by:"));
        assert_eq!(told[MAX_SHOWN], "crash = { at = \"150ms\" }");
    }

    #[test]
    fn a_failure_to_recover_shows_the_most_effective_faults_that_lasted_until_the_heal() {
        let mut plan = scenario("fake", "").plan;
        plan.heal = Some(Heal::new(millis(100), Span::secs(1)));
        let mut faults: Vec<InjectedFault> = (1..=10).map(|at| fault("slow-link", at, None, false)).collect();
        faults[0].acted = 500;
        faults.push(fault("isolate", 50, Some(10), false));
        let told = faults_at_heal(millis(100), millis(1_100), &faults, &plan);
        assert_eq!(told[0], "slow-link = { at = \"1ms\" } (ended by 1.1s)");
        assert_eq!(told[MAX_SHOWN..], ["… and 2 more with fewer effects"]);
    }

    #[test]
    fn repeated_faults_of_programs_do_not_hide_an_earlier_one() {
        let mut faults = vec![fault("pause", 1, None, false), fault("loss", 2, None, false)];
        faults[1].acted = 0;
        faults.extend((1..=9).map(|at| fault("kill", at * 10, None, false)));
        let told = varied_faults(millis(100), &faults);
        assert_eq!(told[..2], ["pause = { at = \"1ms\" }", "kill = { at = \"30ms\" }"]);
        assert_eq!(told[MAX_SHOWN..], ["… and 2 more"]);
    }

    #[test]
    fn faults_are_told_as_a_scenario_file_would() {
        assert_eq!(told(&fault("crash", 10, Some(20), false)), "crash = { at = \"10ms\", for = \"20ms\" }");
        assert_eq!(told(&fault("cut", 10, None, true)), "cut = { at = \"10ms\", permanent = true }");
    }
}
