//! Judges scripted applications.

use super::Control::{Idle, Serial};
use super::Variant::{Later, OtherStartup, Patient, Same};
use super::*;
use crate::testing::PASS;

/// Reads statuses, of which 0 is unsent, and rows such as `-w b=10; +w b=7`.
fn state(statuses: [u16; 2], rows: &str) -> State {
    let row = |text: &str| {
        let (table, cells) = text[1..].split_once(' ').expect("a table and its cells");
        let cells =
            cells.split(' ').filter_map(|cell| cell.split_once('=')).map(|(name, value)| (name.into(), value.into()));
        (Row { table: table.to_owned(), cells: cells.collect() }, if text.starts_with('-') { -1 } else { 1 })
    };
    let statuses = statuses.map(|code| if code == 0 { Status::Unsent } else { Status::Code(code) });
    State { statuses, changes: rows.split("; ").filter(|row| !row.is_empty()).map(row).collect() }
}

fn twice(statuses: [u16; 2], rows: &str) -> Race {
    Race {
        is_symmetric: true,
        has_hold: false,
        overlap: Overlap::Together,
        state: state(statuses, rows),
        ignored: Vec::new(),
        recorded: Status::Code(200),
        keys: Keys::default(),
    }
}

/// Returns the verdict and the number of control runs. One without states cannot complete.
fn judge(race: &Race, system: impl Fn(Control) -> Option<Vec<State>>) -> (Verdict, usize) {
    let (verdict, _, results) = execute(race, false, system);
    (verdict, results.len())
}

fn execute(
    race: &Race,
    is_quiet: bool,
    system: impl Fn(Control) -> Option<Vec<State>>,
) -> (Verdict, Masks, Box<Results>) {
    let mut results = Vec::new();
    loop {
        let control = match race.step(&results) {
            Step::Run(control) => control,
            Step::Done((verdict, masks)) => return (verdict, masks, results.into()),
        };
        let usual = if control == Idle { State::default() } else { race.state.clone() };
        let states = system(control).unwrap_or(vec![usual]);
        let inputs = if matches!(control, Serial(_, OtherStartup)) { "name=maple" } else { "name=birch" }.to_owned();
        results.push((control, (!states.is_empty()).then_some(Execution { states, inputs, is_quiet })));
    }
}

/// A payment of 3 from a balance of 10, with the time of the update.
fn wallet(control: Control) -> Option<Vec<State>> {
    let Serial(_, variant) = control else { return None };
    let after = |statuses, balance| state(statuses, &format!("-w b=10 t=1; +w b={balance} t={}", 20 + variant as u8));
    Some(vec![after([200, 0], 7), after([200, 200], 4)])
}

fn paid(statuses: [u16; 2], balance: u8) -> Race {
    twice(statuses, &format!("-w b=10 t=1; +w b={balance} t=9"))
}

fn is_wrong((verdict, _): (Verdict, usize)) -> bool {
    matches!(verdict, Verdict::WrongState(_))
}

#[test]
fn a_lost_update_needs_all_controls_and_a_pass_needs_two() {
    let difference = state([0, 0], "-w b=4 t=*; +w b=7 t=*").changes;
    assert_eq!(judge(&paid([200, 200], 7), wallet), (Verdict::WrongState(difference), 6));
    assert_eq!(judge(&paid([200, 200], 4), wallet), (Verdict::Serializable(PASS), 2));
    assert_eq!(judge(&Race { overlap: Overlap::Missed, ..paid([200, 200], 4) }, wallet).0, Verdict::Missed);
    assert_eq!(judge(&Race { overlap: Overlap::CutShort, ..paid([200, 200], 4) }, wallet), (Verdict::CutShort, 2));
}

#[test]
fn a_refusal_is_clean_only_with_a_valid_state() {
    for statuses in [[200, 409], [409, 200], [503, 200]] {
        assert_eq!(judge(&paid(statuses, 7), wallet).0, Verdict::Refused);
        assert!(is_wrong(judge(&paid(statuses, 6), wallet)));
    }
    assert_eq!(judge(&twice([409, 409], ""), wallet).0, Verdict::Refused);
    assert!(is_wrong(judge(&twice([200, 409], ""), wallet)));
}

#[test]
fn a_refusal_that_no_order_has_may_leave_a_part_of_its_writes() {
    let counting = |last: u16| {
        let states = vec![state([200, 0], "-w b=10 n=0; +w b=7 n=1"), state([200, last], "-w b=10 n=0; +w b=4 n=2")];
        move |control| matches!(control, Serial(..)).then(|| states.clone())
    };
    let judged = |second, rows, last| judge(&twice([200, second], &format!("-w b=10 n=0; {rows}")), counting(last));
    let with_writes = |table: &str| Verdict::RefusedWithWrites([table.to_owned()].into());
    assert_eq!(judged(409, "+w b=7 n=2", 200).0, with_writes("w"));
    assert_eq!(judged(409, "+w b=4 n=2", 200).0, with_writes("w"));
    assert_eq!(judged(409, "+w b=7 n=1; -stats conflicts=0; +stats conflicts=1", 200).0, with_writes("stats"));
    assert_eq!(judged(503, "+w b=7 n=1; +log status=503", 200).0, with_writes("log"));
    assert!(is_wrong(judged(409, "+w b=10 n=2", 200)), "the successful request is lost");
    assert!(is_wrong(judged(409, "+w b=7 n=2", 409)), "an order specifies this refusal");
    assert!(is_wrong(judged(500, "+w b=7 n=2", 200)) && is_wrong(judged(200, "+w b=7 n=2", 200)));

    let rows = |tries, sales| format!("-c k=t n=0; -c k=s n=0; +c k=t n={tries}; +c k=s n={sales}");
    let orders = vec![state([200, 0], &rows(1, 1)), state([200, 200], &rows(2, 2))];
    let one_column = |control| matches!(control, Serial(..)).then(|| orders.clone());
    assert_eq!(judge(&twice([200, 409], &rows(2, 1)), one_column).0, with_writes("c"));
}

#[test]
fn a_pass_is_unclear_if_a_table_of_its_requests_is_busy() {
    let masks = Masks { busy: ["shop.Wallets".to_owned()].into(), ..Masks::default() };
    for pass in [Verdict::Serializable(PASS), Verdict::Refused] {
        assert!(pass.is_unclear(&masks, &["users", "wallets"]) && !pass.is_unclear(&masks, &["users"]));
    }
    assert!(Verdict::Accepted.is_unclear(&masks, &[]));
}

#[test]
fn a_server_error_counts_only_if_it_is_new() {
    assert_eq!(judge(&paid([500, 200], 7), wallet).0, Verdict::NewError);
    let always = |_| Some(vec![state([200, 500], "+u n=1")]);
    assert_eq!(judge(&twice([500, 200], "+u n=1"), always).0, Verdict::Serializable(PASS));
    assert!(Status::Unanswered.is_error());
}

#[test]
fn either_order_is_valid_but_no_mixture() {
    let last_wins = |control| match control {
        Serial(first, _) => Some(vec![state([200, 200], ["+t x=b y=b", "+t x=a y=a"][first])]),
        _ => None,
    };
    let pair = |rows| Race { is_symmetric: false, ..twice([200, 200], rows) };
    assert_eq!(judge(&pair("+t x=b y=b"), last_wins), (Verdict::Serializable(PASS), 1));
    assert_eq!(judge(&pair("+t x=a y=a"), last_wins), (Verdict::Serializable(PASS), 3));
    assert!(is_wrong(judge(&pair("+t x=a y=b"), last_wins)));
}

#[test]
fn a_mask_keeps_null_and_the_user_can_ignore_anything() {
    assert!(is_wrong(judge(&twice([200, 200], "-w b=10 t=1; +w b=4 t=null"), wallet)));
    for (name, is_effective) in [("w", true), ("w.b", true), ("w.t", false), ("wb", false)] {
        let race = Race { ignored: vec![name.to_owned()], ..paid([200, 200], 7) };
        assert_eq!(is_wrong(judge(&race, wallet)), !is_effective, "{name}");
    }
}

#[test]
fn background_work_is_no_violation() {
    let beating = |control| wallet(control).or((control == Idle).then(|| vec![state([0, 0], "+beats n=1")]));
    assert_eq!(
        judge(&twice([200, 200], "-w b=10 t=1; +w b=4 t=9; +beats n=1"), beating).0,
        Verdict::Serializable(PASS)
    );
    assert!(is_wrong(judge(&paid([200, 200], 7), beating)));
    let late = |control| wallet(control).or((control != Idle).then(|| vec![paid([200, 200], 4).state]));
    assert_eq!(judge(&paid([200, 200], 7), late).0, Verdict::Serializable(PASS));
}

#[test]
fn a_seeded_generator_is_masked_but_a_random_input_is_not() {
    let system = |control| match control {
        Serial(_, OtherStartup) => Some(vec![state([200, 200], "+u name=maple token=3333")]),
        Serial(..) => Some(vec![state([200, 200], "+u name=birch token=1111")]),
        _ => None,
    };
    assert_eq!(judge(&twice([200, 200], "+u name=birch token=2222"), system).0, Verdict::Serializable(PASS));
    assert!(is_wrong(judge(&twice([200, 200], "+u name=old token=2222"), system)));
}

#[test]
fn a_missing_or_deviating_control_prevents_a_violation() {
    let with = |odd: Control, states: &[State]| {
        judge(&paid([200, 200], 7), |control| if control == odd { Some(states.to_vec()) } else { wallet(control) }).0
    };
    for control in
        [Same, Later, Patient, OtherStartup].map(|it| Serial(0, it)).into_iter().chain([Idle, Control::Patient])
    {
        assert_eq!(with(control, &[]), Verdict::Undecided);
    }
    assert_eq!(with(Serial(0, Later), &[state([200, 404], "")]), Verdict::Dependent);
    assert_eq!(with(Serial(0, OtherStartup), &[state([200, 404], "")]), Verdict::Undecided);
}

#[test]
fn a_duration_may_be_zero_for_one_request_only() {
    let system = |control| {
        Some(vec![state([200, 200], if control == Serial(0, Same) { "+p ms=0; +p ms=0" } else { "+p ms=7; +p ms=8" })])
    };
    assert_eq!(judge(&twice([200, 200], "+p ms=0; +p ms=25"), system), (Verdict::Serializable(PASS), 2));
}

/// A system whose serial orders all leave one state.
fn always(statuses: [u16; 2], rows: &str) -> impl Fn(Control) -> Option<Vec<State>> {
    move |control| matches!(control, Serial(..)).then(|| vec![state(statuses, rows)])
}

#[test]
fn a_double_spend_is_no_refusal_and_an_expired_request_no_pass() {
    assert_eq!(judge(&twice([200, 200], "+w b=3"), always([200, 402], "+w b=3")).0, Verdict::Accepted);
    assert_eq!(judge(&twice([401, 401], ""), always([401, 401], "")).0, Verdict::Undecided);
}

#[test]
fn two_successes_are_wrong_if_the_tables_show_only_one_of_them() {
    // The second request of each order is refused.
    let judged = |rows: [&'static str; 2], own| {
        let race = Race { is_symmetric: false, ..twice([200, 200], own) };
        let (verdict, masks, results) = execute(&race, true, |control| {
            let Serial(first, _) = control else { return None };
            Some(Vec::from([0, 409].map(|last| state(if first == 0 { [200, last] } else { [last, 200] }, rows[first]))))
        });
        (verdict, race.lost_request("s", &masks, &results))
    };
    let seats = ["+s owner=a", "+s owner=b"];
    let wrong = |rows| Verdict::WrongState(state([0, 0], rows).changes);
    assert_eq!(judged(seats, seats[0]), (wrong("+s owner=a; -s owner=b"), Some(1)));
    assert_eq!(judged(seats, seats[1]), (wrong("+s owner=b; -s owner=a"), Some(0)));
    assert_eq!(judged(["-s id=1"; 2], "-s id=1"), (Verdict::Accepted, None));
}

#[test]
fn a_request_that_is_refused_even_alone_must_keep_its_writes() {
    let attempts = |count: u8| format!("-u n=0; +u n={count}");
    let orders = vec![state([401, 0], &attempts(1)), state([401, 401], &attempts(2))];
    let judged = |second, count| {
        let race = Race { recorded: Status::Code(401), ..twice([401, second], &attempts(count)) };
        judge(&race, |control| matches!(control, Serial(..)).then(|| orders.clone()))
    };
    assert_eq!(judged(401, 1).0, Verdict::WrongState(state([0, 0], "-u n=2; +u n=1").changes));
    assert_eq!(judged(401, 2).0, Verdict::Serializable(PASS));
    assert_eq!(judged(429, 1).0, Verdict::Refused);
    assert!(is_wrong(judged(429, 0)));
}

#[test]
fn new_numbers_and_their_references_are_masked_without_a_variation() {
    let references =
        [("l.parent", "orders"), ("l.seat", "seats")].map(|(one, table)| (one.to_owned(), table.to_owned()));
    let keys = Keys { numbers: ["orders.id".to_owned()].into(), references: references.into(), ..Keys::default() };
    let rows = |id, seat, count| format!("+orders id={id}; +l parent={id} order_id={id} seat={seat} count={count}");
    let judged = |own: String| {
        judge(&Race { keys: keys.clone(), ..twice([200, 200], &own) }, always([200, 200], &rows(3, 3, 3)))
    };
    assert_eq!(judged(rows(4, 3, 3)), (Verdict::Serializable(PASS), 1));
    assert!(is_wrong(judged(rows(3, 2, 3))) && is_wrong(judged(rows(3, 3, 2))), "these only equal the id by chance");
}

#[test]
fn a_form_that_returns_itself_instead_of_a_redirect_refuses() {
    let form =
        |control| matches!(control, Serial(..)).then(|| vec![state([303, 0], "+w b=7"), state([303, 303], "+w b=4")]);
    assert_eq!(judge(&twice([200, 303], "+w b=7"), form).0, Verdict::Refused);
    assert!(is_wrong(judge(&twice([302, 303], "+w b=7"), form)));
}

#[test]
fn a_column_that_varies_because_of_a_job_makes_a_pass_unclear() {
    let is_unclear = |idle: &str, ignored: &[&str]| {
        let ignored = ignored.iter().map(|name| name.to_string()).collect();
        let results = [Serial(0, Same), Serial(0, Later), Idle].map(|control| {
            (
                control,
                Some(Execution {
                    states: wallet(control).unwrap_or(vec![state([0, 0], idle)]),
                    ..Execution::default()
                }),
            )
        });
        let race = Race { has_hold: true, ignored, ..paid([200, 200], 4) };
        let Step::Done((verdict, masks)) = race.step(&results) else { panic!("it needs no further control") };
        verdict.is_unclear(&masks, &["w"])
    };
    assert!(is_unclear("-w b=1 t=1; +w b=1 t=2", &[]));
    assert!(!is_unclear("-w b=1 t=1; +w b=1 t=2", &["w.t"]) && !is_unclear("-w b=1 t=1; +w b=2 t=1", &[]));
}

#[test]
fn an_object_with_generated_keys_is_masked_but_not_its_siblings() {
    let system = |control| {
        always([200, 200], if control == Serial(0, Same) { "+t j.k.ab=1 j.n=2" } else { "+t j.k.cd=1 j.n=2" })(control)
    };
    assert_eq!(judge(&twice([200, 200], "+t j.k.ef=1 j.n=2"), system).0, Verdict::Serializable(PASS));
    assert!(is_wrong(judge(&twice([200, 200], "+t j.k.ef=1 j.n=1"), system)));
}

#[test]
fn a_trial_that_could_not_have_failed_is_no_pass() {
    let queued = |balance| judge(&Race { overlap: Overlap::Queued, ..paid([200, 200], balance) }, wallet);
    assert_eq!(queued(4).0, Verdict::Queued);
    assert!(is_wrong(queued(7)));
    let failed = |overlap, balance| judge(&Race { overlap, ..paid([200, 500], balance) }, wallet);
    assert_eq!(failed(Overlap::TimedOut, 7).0, Verdict::Queued);
    assert_eq!(failed(Overlap::Queued, 7).0, Verdict::NewError);
    assert!(is_wrong(failed(Overlap::TimedOut, 6)));
    assert_eq!(judge(&twice([200, 200], ""), always([200, 200], "")).0, Verdict::Unchanged);
    assert_eq!(judge(&Race { ignored: vec!["w".to_owned()], ..paid([200, 200], 7) }, wallet).0, Verdict::Unchanged);
    assert_eq!(judge(&twice([200, 500], ""), always([200, 200], "")).0, Verdict::NewError);
}

#[test]
fn an_error_in_the_body_is_a_refusal() {
    let mut race = paid([200, 200], 7);
    race.state.statuses[0] = Status::ErrorInBody(200);
    assert_eq!(judge(&race, wallet).0, Verdict::Refused);
}

#[test]
fn a_control_that_cannot_change_the_verdict_does_not_run() {
    let controls = |race: Race, system: &dyn Fn(Control) -> Option<Vec<State>>| {
        Vec::from_iter(execute(&Race { has_hold: true, ..race }, true, system).2.iter().map(|(control, _)| *control))
    };
    let all = [Serial(0, Same), Serial(0, Later), Serial(0, Patient), Control::Patient, Serial(0, OtherStartup)];
    assert_eq!(controls(paid([200, 200], 4), &wallet), all[..2]);
    assert_eq!(controls(twice([200, 200], "+u n=a; +u n=a"), &always([200, 409], "+u n=a")), all[..4]);
    assert_eq!(controls(paid([200, 200], 7), &wallet), all);
}

#[test]
fn a_job_within_the_database_is_noticed_without_its_statements() {
    let system = |control| match control {
        Idle => Some(vec![state([0, 0], "+beats n=1")]),
        Serial(_, Patient) => Some(vec![state([200, 200], "+u n=a; +beats n=1; +beats n=2")]),
        _ => always([200, 200], "+u n=a")(control),
    };
    assert_eq!(execute(&twice([200, 200], "+u n=a; +beats n=1"), true, system).0, Verdict::Serializable(PASS));
}

#[test]
fn partitions_are_compared_as_their_table_and_can_be_ignored_alone() {
    let parents = [("a1", "a"), ("a", "t"), ("b", "t")].map(|(one, parent)| (one.to_owned(), parent.to_owned()));
    let keys = Keys { parents: parents.into(), ..Keys::default() };
    let changes = state([0, 0], "+a1 n=1 m=1; +b n=2").changes;
    for (ignored, rows) in [("x", "+t n=1 m=1; +t n=2"), ("a", "+t n=2"), ("a1.n", "+t m=1; +t n=2")] {
        assert_eq!(keys.merge_partitions(&changes, &[ignored.to_owned()]), state([0, 0], rows).changes);
    }
}

#[test]
fn a_record_is_named_before_its_children() {
    let race = twice([200, 200], "+audit n=1; +lines order_id=1; +shop.orders id=1");
    let tables = race.main_tables(&race.state.changes, &["lines", "orders", "audit"]);
    assert_eq!(tables, ["shop.orders", "audit", "lines"]);
}

#[test]
fn a_successful_request_without_its_change_is_named() {
    let lost = |race: Race, system: &dyn Fn(Control) -> Option<Vec<State>>| {
        let (_, masks, results) = execute(&race, true, system);
        race.lost_request("w", &masks, &results)
    };
    assert_eq!(lost(paid([200, 200], 7), &wallet), Some(0));
    assert_eq!(lost(twice([500, 200], ""), &wallet), Some(1));
    assert_eq!(lost(paid([200, 200], 1), &wallet), None);
    let edits = |control| {
        let Serial(first, _) = control else { return None };
        let alone = if first == 0 { state([200, 0], "+w a=1 b=0") } else { state([0, 200], "+w a=0 b=1") };
        Some(vec![alone, state([200, 200], "+w a=1 b=1")])
    };
    for (rows, index) in [("+w a=1 b=0", Some(1)), ("+w a=0 b=1", Some(0)), ("+w a=1 b=1; +x n=1", None)] {
        assert_eq!(lost(Race { is_symmetric: false, ..twice([200, 200], rows) }, &edits), index);
    }
}
