//! The report of `ci`, for people and for CI systems.

use std::collections::BTreeSet;

use insta::assert_snapshot;
use roxmltree::{Document as XmlDocument, ParsingOptions};
use shaketable_reports::documents::Document;
use shaketable_reports::documents::Pace;
use shaketable_reports::junit::ci_junit;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::PropertyId;
use shaketable_sim::check::Verdict;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::table::RunResult;
use shaketable_text::{
    About, Case, Check, Checklist, Ci, CutShort, Examined, Example, Expects, Faithful, Found, Fresh, Nondeterminism,
    Notice, Outcome, Past, Property, Regressions, Replayed, Seeds, Side, Sought, SplitPoint, Stage, Style, Tested,
    Unmet, ci_github,
};

use crate::junit_schema::judged;

fn tested(name: &str) -> Tested {
    let coverage = Coverage { completed_ops: 900, events: 48_123, faults: 8, faults_acted: 7, ..Coverage::default() };
    Tested {
        name: format!("scenarios/{name}.toml"),
        protocol: "raft".to_owned(),
        outcome: Outcome::Passed,
        sought: None,
        seeds: Seeds { first: 0, asked: 200, ran: 200 },
        simulated: Span::secs(6_000),
        coverage,
        unmet: Vec::new(),
        violations: Vec::new(),
        inconclusive: None,
        exceeded: None,
        excess: None,
        undecided: Vec::new(),
        wavering: None,
    }
}

/// With the properties of a scenario that should pass.
fn examined(tested: Tested) -> Examined {
    let never = |name: &str| About::Never(name.to_owned());
    let about = [
        (never("invariant/election-safety"), 24),
        (never("linearizability"), 23),
        (never("panic"), 4),
        (About::Reach("completed-ops", 500), 30),
        (About::Something, 12),
        (About::Decided, 22),
        (About::Deterministic, 4),
    ];
    Examined { tested, properties: about.map(|(about, line)| Property { about, line }).into() }
}

fn found(signature: &str, side: Side, story: &str) -> Found {
    let example = Example {
        seed: 17,
        digest: 7,
        at: Instant::nanos(12_345_678_900),
        events: 20_412,
        story: vec![story.to_owned()],
        subject: None,
        faults: vec!["crash = { node = \"n2\", at = \"12.2s\" }".to_owned()],
        page: None,
        synopsis: None,
        reproduce: "shaketable replay shaketable-out/crashes-17.toml".to_owned(),
    };
    Found { signature: signature.to_owned(), side, seeds: 3, example }
}

fn violated(name: &str) -> Tested {
    let story = "n4 became leader of term 7, too: 100% wrong,\nsaid <n2> & \"n5\".";
    let violations = vec![found("invariant/election-safety", Side::Own, story)];
    Tested { outcome: Outcome::Violated, violations, ..tested(name) }
}

fn negative(name: &str, outcome: Outcome, caught: Option<u64>) -> Examined {
    let sought = Sought { signature: "invariant/election-safety".to_owned(), within: 300, caught };
    let properties = [About::Caught, About::RightSurvives].map(|about| Property { about, line: 28 }).into();
    Examined { tested: Tested { outcome, sought: Some(sought), ..tested(name) }, properties }
}

fn case(name: &str, verdict: Verdict) -> Case {
    let path = format!("scenarios/regressions/{name}.toml");
    let past = Past {
        signature: "invariant/election-safety".to_owned(),
        expects: Expects::Pass,
        digest: 7,
        other_version: None,
        faithful: if name == "astray" { Faithful::Unknown } else { Faithful::Exactly },
        left: None,
    };
    let replayed = Replayed {
        scenario: path.clone(),
        protocol: "raft".to_owned(),
        seed: 3,
        verdict,
        digest: 7,
        events: 120,
        end: Instant::nanos(812_000_000),
        operations: Vec::new(),
        faults: Vec::new(),
        recorded: Some(past),
        wavering: None,
    };
    Case::new(replayed, path)
}

fn kept(cases: Vec<Case>) -> Regressions {
    let asked = cases.len() as u64;
    Regressions { version: "0.1.0".to_owned(), cases, asked }
}

fn good() -> Ci {
    let round = |first| {
        let seeds = Seeds { first, asked: 20, ran: 20 };
        vec![examined(Tested { seeds, ..tested("raft/crashes") })]
    };
    let mut fresh = Fresh { from: "0123abc".to_owned(), scenarios: Vec::new() };
    fresh.add(round(5_000));
    fresh.add(round(5_020));
    Ci {
        version: "0.1.0".to_owned(),
        own: vec![examined(tested("raft/crashes")), negative("negative/forgets-vote", Outcome::Caught, Some(9))],
        regressions: kept(vec![case("repaired", Verdict::Pass)]),
        fresh: Some(fresh),
        cut_short: None,
    }
}

fn bad() -> Ci {
    let notice = Notice::new(2, 5, "more than 2,000,000 states");
    let split = SplitPoint::Event { event: 9, first: Some("{\"t\":1}".to_owned()), second: None }.into();
    let reproduce = "shaketable replay scenarios/raft/wavering.toml --seed 4".to_owned();
    let wavering = Nondeterminism { seeds: 1, first: 4, split, reproduce };
    let unmet = vec![Unmet { name: "completed-ops".to_owned(), wanted: 500, got: 9 }];
    let right = found("linearizability/read", Side::Reference, "c1 reads what nobody wrote.");
    let mut survives = negative("negative/right", Outcome::ReferenceViolated, Some(2));
    survives.tested.violations.push(right);
    Ci {
        own: vec![
            examined(tested("raft/crashes")),
            examined(violated("raft/violated")),
            examined(Tested { outcome: Outcome::Inconclusive, inconclusive: Some(notice), ..tested("raft/undecided") }),
            examined(Tested { outcome: Outcome::NothingTested, unmet, ..tested("raft/idle") }),
            examined(Tested { outcome: Outcome::NothingTested, ..tested("raft/dead") }),
            examined(Tested {
                outcome: Outcome::Nondeterministic,
                wavering: Some(wavering),
                ..tested("raft/wavering")
            }),
            negative("negative/away", Outcome::Missed, None),
            survives,
        ],
        regressions: kept(vec![case("repaired", Verdict::Pass), case("astray", Verdict::Pass)]),
        ..good()
    }
}

fn cut_short() -> Ci {
    let half = Seeds { first: 0, asked: 200, ran: 80 };
    let mut ci = good();
    ci.own.push(examined(Tested { outcome: Outcome::Unfinished, seeds: half, ..tested("raft/late") }));
    let none = Seeds { first: 0, asked: 200, ran: 0 };
    ci.own.push(examined(Tested { outcome: Outcome::Unfinished, seeds: none, ..tested("raft/never") }));
    Ci { fresh: None, cut_short: Some(CutShort::Time), ..ci }
}

fn junit(ci: &Ci) -> String {
    ci_junit(&Checklist::default(), ci)
}

fn markdown(ci: &Ci) -> String {
    Document::of_ci(ci, &Checklist::default(), None).markdown()
}

fn ends(ci: &Ci, end: &str) -> Vec<String> {
    let all = judged(&junit(ci));
    all.into_iter().filter(|(.., how)| how == end).map(|(suite, name, _)| format!("{suite}: {name}")).collect()
}

#[test]
fn junit_has_a_test_for_each_property_and_all_hold() {
    let all = judged(&junit(&good()));
    assert_eq!(all.len(), 7 + 2 + 1 + 7, "{all:?}");
    assert!(all.iter().all(|(.., end)| end == "held"), "{all:?}");
    assert!(all.iter().any(|(suite, ..)| suite == "scenarios/raft/crashes.toml (fresh seeds)"), "{all:?}");
    let next = junit(&Ci { fresh: good().fresh.map(|fresh| Fresh { from: "4567def".to_owned(), ..fresh }), ..good() });
    assert_eq!(judged(&next), all, "the next commit has the same tests");
    assert!(next.matches("4567def").count() == 1 && next.contains(r#"name="fresh-from" value="4567def""#), "{next}");
}

#[test]
fn junit_says_of_each_property_how_it_failed() {
    assert_eq!(
        ends(&bad(), "failure"),
        [
            "scenarios/negative/away.toml: the expected violation is found",
            "scenarios/negative/right.toml: the right protocol survives",
            "scenarios/raft/dead.toml: operations complete",
            "scenarios/raft/idle.toml: reaches completed-ops 500",
            "scenarios/raft/violated.toml: invariant/election-safety",
        ]
    );
    let wavering = "scenarios/raft/wavering.toml: the same seed gives the same run";
    assert_eq!(ends(&bad(), "error"), ["regressions: scenarios/regressions/astray.toml", wavering]);
    assert_eq!(ends(&bad(), "skipped"), ["scenarios/raft/undecided.toml: every run is decided"]);
}

#[test]
fn whatever_is_in_a_story_the_xml_is_well_formed_and_says_it() {
    let mut ci = bad();
    let story = &mut ci.own[1].tested.violations[0].example.story;
    *story = vec!["100% wrong:\u{1b}[31m <n2> & \"n5\"\u{0}\u{7}]]>\u{ffff}".to_owned()];
    let page = markdown(&ci);
    assert!(!page.chars().any(|letter| letter.is_control() && letter != '\n'), "a control character is left");
    let xml = junit(&ci);
    assert!(!xml.chars().any(|letter| letter.is_control() && letter != '\n'), "a control character is left");
    let document = XmlDocument::parse(&xml).expect("it is well formed");
    let failures: Vec<String> = document
        .descendants()
        .filter(|node| node.has_tag_name("failure"))
        .filter_map(|node| node.text())
        .map(str::to_owned)
        .collect();
    let story = failures.iter().find(|text| text.contains("100% wrong")).expect("the story");
    assert!(
        story.contains("<n2> & \"n5\"")
            && story.ends_with("reproduce: shaketable replay shaketable-out/crashes-17.toml"),
        "{story}"
    );
}

#[test]
fn what_had_no_turn_is_no_success() {
    let skipped = ends(&cut_short(), "skipped");
    assert_eq!(skipped.len(), 14, "all properties of two scenarios: {skipped:?}");
    assert_eq!(cut_short().exit().code(), 3);
    assert_snapshot!(Checklist::default().ci_human(&cut_short(), false, Style::Plain));
    let mut nothing = cut_short();
    nothing.own.drain(..2);
    assert!(Checklist::default().ci_human(&nothing, false, Style::Plain).contains("no scenario finished; out of time"));
    // A property that was violated by the seeds that ran is broken.
    let mut broken = cut_short();
    broken.own[2].tested.violations.push(found("invariant/election-safety", Side::Own, "x"));
    assert_eq!(ends(&broken, "failure"), ["scenarios/raft/late.toml: invariant/election-safety"]);
    let stopped = Ci { cut_short: Some(CutShort::Interrupt), ..good() };
    assert_eq!(stopped.exit().code(), 130);
    assert!(Checklist::default().ci_human(&stopped, false, Style::Plain).ends_with("interrupted\n"));
}

#[test]
fn people_read_the_worst_first() {
    assert_eq!((good().exit().code(), bad().exit().code()), (0, 5));
    assert_snapshot!(Checklist::default().ci_human(&good(), false, Style::Plain));
    assert_snapshot!(Checklist::default().ci_human(&bad(), false, Style::Plain));
}

#[test]
fn annotations_are_one_line_each_and_escape_what_the_runner_would_read() {
    assert_eq!(ci_github(&good()), "");
    let text = ci_github(&bad());
    assert_snapshot!(text);
    assert!(text.lines().all(|line| line.starts_with("::error ") || line.starts_with("::warning ")), "{text}");
    assert!(text.contains("100%25 wrong,%0Asaid"), "{text}");
    let odd = Ci { own: vec![examined(violated("odd: a,b"))], ..good() };
    assert!(ci_github(&odd).contains("file=scenarios/odd%3A a%2Cb.toml,line=24,"), "{}", ci_github(&odd));
}

#[test]
fn no_more_annotations_are_made_than_are_shown() {
    let own = (0..30).map(|number| examined(violated(&format!("s{number}")))).collect();
    let text = ci_github(&Ci { own, ..good() });
    assert_eq!(text.lines().count(), 10);
    assert_eq!(text.lines().last(), Some("::error title=shaketable::… and 21 more"));
    for count in 9..12 {
        let text = ci_github(&Ci { own: vec![bad().own[2].clone(); count], ..cut_short() });
        assert!(text.matches("::warning ").count() == 10 && text.contains("out of time"), "{text}");
    }
}

#[test]
fn a_story_gives_the_runner_no_command() {
    let mut ci = bad();
    assert_eq!(
        Checklist::default().ci_github_log(&ci, false, Style::Plain),
        Checklist::default().ci_human(&ci, false, Style::Plain) + &ci_github(&ci)
    );
    for command in ["::error::mine", "a ##[error]mine"] {
        ci.own[1].tested.violations[0].example.story = vec!["first".to_owned(), command.to_owned()];
        let log = Checklist::default().ci_github_log(&ci, false, Style::Plain);
        let token = log.lines().next().and_then(|line| line.strip_prefix("::stop-commands::")).expect("a token");
        let (text, obeyed) = log.split_once(&format!("\n::{token}::\n")).expect("commands are obeyed again");
        assert!(text.contains(command) && obeyed == ci_github(&ci), "{log}");
    }
}

#[test]
fn the_summary_of_a_job_is_a_page_of_markdown() {
    assert_snapshot!(markdown(&good()));
    let pace = Pace { elapsed: Span::secs(90), threads: 4 };
    assert_snapshot!(Document::of_ci(&bad(), &Checklist::default(), Some(pace)).markdown());
    assert_snapshot!(markdown(&cut_short()));
    let page = markdown(&huge());
    assert!(page.len() < 1_000_000, "{}", page.len());
    assert!(page.contains("\n20 more not shown.\n"));
}

/// With an explanation that alone would fill the page.
fn huge() -> Ci {
    let mut huge = bad();
    huge.own = (0..40).map(|number| examined(violated(&format!("s{number}")))).collect();
    huge.own[30].tested.violations[0].example.story = vec!["x".repeat(1_000_000)];
    huge.regressions.cases.clear();
    huge
}

#[test]
fn the_page_of_a_job_is_well_formed_and_says_what_the_markdown_says() {
    let mut hostile = bad();
    let story = &mut hostile.own[1].tested.violations[0].example;
    story.story = vec!["</pre><script>alert(1)</script> \u{1b}[31m & \"quoted\"".to_owned()];
    story.page = Some("shaketable-out/crashes-17.html".to_owned());
    for ci in [good(), bad(), cut_short(), huge(), hostile] {
        let document = Document::of_ci(&ci, &Checklist::default(), None);
        let (page, markdown) = (document.html(|page| Some(format!("../{page}"))), document.markdown());
        let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
        let read = XmlDocument::parse_with_options(&page, options).expect("it is well formed");
        assert!(read.descendants().all(|node| !node.has_tag_name("script")), "a story has become a script");
        let flat = |text: &str| {
            text.replace("&amp;", "&").replace("&lt;", "<").replace("&gt;", ">").replace(['|', '`', '\\'], "")
        };
        let markdown = flat(&markdown);
        // Timelines are drawn on the page only.
        let is_drawn =
            |cell: &roxmltree::Node<'_, '_>| cell.ancestors().any(|node| node.attribute("class") == Some("timeline"));
        for cell in read.descendants().filter(|node| node.has_tag_name("td") && !is_drawn(node)) {
            let text: String =
                cell.descendants().filter_map(|node| node.is_text().then(|| node.text()).flatten()).collect();
            assert!(markdown.contains(&flat(&text)), "{text}");
        }
        let ids: BTreeSet<&str> = read.descendants().filter_map(|node| node.attribute("id")).collect();
        let links = read.descendants().filter_map(|node| node.attribute("href"));
        for link in links {
            assert!(
                link.strip_prefix('#').map_or(link == "../shaketable-out/crashes-17.html", |id| ids.contains(id)),
                "{link}"
            );
        }
    }
}

#[test]
fn fences_are_longer_than_those_in_what_they_hold() {
    let mut ci = good();
    ci.own = vec![examined(Tested {
        violations: vec![found("panic/x", Side::Own, "````")],
        outcome: Outcome::Violated,
        ..tested("a")
    })];
    assert!(markdown(&ci).contains("\n`````text\n"), "{}", markdown(&ci));
}

#[test]
fn programs_read_properties_and_what_became_of_them() {
    let json = Checklist::default().ci_json(&bad());
    assert_eq!((&json["exit"], &json["own"][1]["properties"][0]["status"]), (&5.into(), &"broken".into()));
    assert_eq!(json["fresh"]["scenarios"][0]["seeds"]["ran"], 40, "two rounds are one scenario");
    assert_eq!(json["regressions"]["cases"][1]["result"], "diverged");
    assert_eq!(
        Checklist::default().ci_json(&cut_short())["left-out"],
        "out of time: not all seeds were run for 2 scenarios"
    );
}

#[test]
fn rounds_of_fresh_seeds_add_up_and_keep_the_shortest_failure() {
    let round = |events: u64, first: u64| {
        let mut tested = violated("raft/crashes");
        tested.violations[0].example.events = events;
        tested.seeds = Seeds { first, asked: 20, ran: 20 };
        vec![examined(tested)]
    };
    let mut fresh = Fresh { from: "x".to_owned(), scenarios: Vec::new() };
    fresh.add(vec![examined(Tested { seeds: Seeds { first: 0, asked: 20, ran: 20 }, ..tested("raft/crashes") })]);
    fresh.add(round(90, 20));
    fresh.add(round(70, 40));
    let late = Tested {
        outcome: Outcome::Unfinished,
        seeds: Seeds { first: 60, asked: 20, ran: 7 },
        ..tested("raft/crashes")
    };
    fresh.add(vec![examined(late)]);
    let joined = &fresh.scenarios[0].tested;
    assert_eq!((joined.outcome, joined.seeds), (Outcome::Violated, Seeds { first: 0, asked: 67, ran: 67 }));
    assert_eq!((joined.violations[0].seeds, joined.violations[0].example.events), (6, 70));
    assert_eq!(joined.coverage.completed_ops, 4 * 900);
}

#[test]
fn a_gap_that_leaves_a_property_unchecked_is_listed_once() {
    let (mut tested, name, remedy) = (tested("own"), "invariant/same-state", "declare the state");
    tested.coverage.evidence.passed = 200;
    let open = RunResult::Open(Reason::new(ReasonKind::Undeclared, "it never changes", remedy));
    tested.coverage.evidence.results.add_runs(PropertyId::parse(name).unwrap(), open, 200);
    let check = Check { name: name.to_owned(), stage: Stage::Event, skipped: None };
    let lines = Checklist::from_iter([(tested.name.clone(), vec![check])]).omissions(&tested);
    assert_eq!(lines.iter().filter(|line| line.contains(remedy)).count(), 1, "{lines:?}");
}
