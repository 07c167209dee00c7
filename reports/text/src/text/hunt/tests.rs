use super::*;
use crate::Exit;
use crate::results::hunt::{HuntFinding, hunted_json};
use fixtures::{ground, hunt, prey};

#[path = "fixtures.rs"]
mod fixtures;

#[test]
fn a_hunt_tells_what_was_found_and_what_was_hunted_in_vain() {
    let notice = |why: &str| Some(Notice::new(2, 1_003, why));
    let doubtful =
        HuntedScenario { exceeded: notice("n1 and n2 were lost"), inconclusive: notice("out of states"), ..ground() };
    let known = HuntFinding { runs: 0, first: None, ..prey(false) };
    let found = Hunted { grounds: vec![ground(), doubtful], prey: vec![prey(true), prey(false), known], ..hunt() };
    insta::assert_snapshot!(hunted_text(&hunt(), Style::Plain));
    insta::assert_snapshot!(hunted_text(&found, Style::Plain));
    insta::assert_snapshot!(format!("{:#}", hunted_json(&found, found.exit())));
}

#[test]
fn a_hunt_of_a_protocol_without_planted_bugs_is_as_good_as_its_runs() {
    let canary = Canary { protocol: "mine".to_owned(), runs: 0, found: None };
    let hunt = Hunted { canaries: vec![canary], prey: Vec::new(), ..hunt() };
    assert_eq!(hunt.exit(), Exit::Pass);
    assert!(hunted_text(&hunt, Style::Plain).contains("no canary: mine"), "{}", hunted_text(&hunt, Style::Plain));
}

#[test]
fn a_hunt_whose_canary_was_not_found_is_red() {
    let canary = Canary { protocol: "raft".to_owned(), runs: 40, found: None };
    let blind = Hunted { canaries: vec![canary], ..hunt() };
    assert_eq!((hunt().exit(), blind.exit()), (Exit::Pass, Exit::NothingTested));
    assert!(hunted_text(&blind, Style::Plain).contains("this hunt may have missed similar bugs"));
}

#[test]
fn what_says_most_decides_how_a_hunt_ends() {
    let notice = || Some(Notice::new(1, 1, "so"));
    let undecided = HuntedScenario { inconclusive: notice(), ..ground() };
    let exceeded = HuntedScenario { exceeded: notice(), ..ground() };
    let idle = HuntedScenario { completed: 0, ..ground() };
    let with = |ground: HuntedScenario| Hunted { grounds: vec![ground], ..hunt() };
    assert_eq!(with(exceeded).exit(), Exit::Pass);
    assert_eq!(with(undecided.clone()).exit(), Exit::Inconclusive);
    assert_eq!(with(idle).exit(), Exit::NothingTested);
    assert_eq!(Hunted { prey: vec![prey(true)], ..hunt() }.exit(), Exit::Pass);
    assert_eq!(Hunted { prey: vec![prey(false)], ..with(undecided) }.exit(), Exit::Violation);
    assert_eq!(Hunted { grounds: Vec::new(), ..hunt() }.exit(), Exit::NothingTested);
    assert_eq!(Hunted { interrupted: true, prey: vec![prey(false)], ..hunt() }.exit(), Exit::Interrupted);
}

#[test]
fn a_passing_scenario_does_not_hide_one_whose_runs_were_all_excused() {
    let mut hunted = hunt();
    let passing = hunted.grounds[0].clone();
    let exceeded = Some(Notice::new(passing.runs, 0, "no quorum"));
    hunted.grounds.push(HuntedScenario { exceeded, completed: 0, finding: 0, ..passing });
    assert_eq!((hunt().exit(), hunted.exit()), (Exit::Pass, Exit::NothingTested));
}

#[test]
fn the_last_line_of_the_short_report_agrees_with_the_exit_code() {
    let last_line = |hunted: Hunted| {
        let text = closing::hunt_closing_text(&hunted, &[], Style::Plain);
        text.lines().last().unwrap().to_owned()
    };
    let missed = Canary { protocol: "raft".to_owned(), runs: 40, found: None };
    let doubtful = HuntedScenario { inconclusive: Some(Notice::new(1, 1, "so")), ..ground() };
    assert_eq!(last_line(hunt()), "PASS  nothing found in 2,048 runs: no check failed");
    assert!(last_line(Hunted { canaries: vec![missed], ..hunt() }).starts_with("UNTESTED  "));
    assert!(last_line(Hunted { grounds: vec![doubtful], ..hunt() }).starts_with("INCONCLUSIVE  "));
}

#[test]
fn a_race_has_its_schedule_in_place_of_a_fault() {
    let summary = "a row is lost\nboth were sent at once\nthe statuses are 201 and 500";
    let (protocol, signature) = ("program".to_owned(), "race/state".to_owned());
    let race = HuntFinding { protocol, signature, summary: Some(summary.to_owned()), ..prey(false) };
    let text = crate::Synopsis::of_programs(&race).text(&race, Style::Plain);
    let start = "FAIL  a row is lost\n  check     race/state\n  when      both were sent at once\n  statuses  201 and";
    assert!(text.starts_with(start), "{text}");
}
