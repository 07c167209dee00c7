//! The result of `shrink` for a terminal.

use shaketable_sim::check::{Indecision, Verdict};

use super::mark::Mark;
use super::report_block::Block;
use super::screen::Screen;
use crate::Exit;
use crate::cause::faults;
use crate::results::shrink::{Shrunk, Size};
use crate::text::{Style, counted, long_span};

/// Both sizes: `412 faults, 900 operations → 2 faults, 3 operations`.
pub fn headline(before: &Size, after: &Size) -> String {
    let size = |size: &Size| format!("{}, {}", counted(size.faults, "fault"), counted(size.operations, "operation"));
    format!("{} → {}", size(before), size(after))
}

/// The result of `shrink` for a terminal.
pub fn shrunk_text(shrunk: &Shrunk, page: Option<&str>, style: Style) -> String {
    let Shrunk { before, after, .. } = shrunk;
    let mut block = Block::new(style);
    block.line("check", &shrunk.signature);
    let world = |size: &Size| {
        let nodes = counted(size.nodes, "node");
        let clients = if size.clients == 0 { String::new() } else { format!(", {}", counted(size.clients, "client")) };
        format!("{nodes}{clients}, {} in {}", counted(size.events, "event"), long_span(size.span))
    };
    block.line("before", &world(before));
    block.line("after", &world(after));
    block.lines("remaining", &shrunk.story.iter().map(|line| faults::brief(line)).collect::<Vec<_>>());
    if let Some(verdict) = &shrunk.right {
        block.line("reference", &right(verdict));
    }
    block.reproduce(&shrunk.reproduce);
    page.into_iter().for_each(|page| block.page(page));
    let mut screen = Screen::new(style);
    screen.findings([block]);
    let result = format!("{}, in {}", headline(before, after), counted(shrunk.runs, "run"));
    match shrunk.exit() {
        Exit::Pass => screen.with_verdict(Mark::Shrunk, &result),
        Exit::Stopped if before == after => {
            let runs = counted(shrunk.runs, "run");
            screen.with_verdict(Exit::Stopped, &format!("nothing was removed in {runs}; raise `--runs` or `--for`"))
        }
        Exit::Stopped => screen
            .with_verdict(Mark::Shrunk, &format!("{result}; to continue, repeat it with more `--runs` or `--for`")),
        exit => screen.with_verdict(exit, &format!("{result}; repeat the command to continue")),
    }
}

/// How the protocol without its planted bug handles the smaller case.
fn right(verdict: &Verdict) -> String {
    match verdict {
        Verdict::Pass => "the reference implementation passes this case".to_owned(),
        Verdict::Violation(violation) => {
            format!(
                "the reference implementation also fails this case ({}), so the case does not demonstrate the planted \
                 bug",
                violation.signature()
            )
        }
        Verdict::AssumptionExceeded(why) | Verdict::Inconclusive(Indecision { why, .. }) => {
            format!("the reference implementation is inconclusive: {why}")
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use shaketable_sim::base::time::{Instant, Span};
    use shaketable_sim::check::CheckKind;
    use shaketable_sim::check::Violation;

    use super::*;
    use crate::results::shrink::shrunk_json;

    fn report() -> Shrunk {
        let before = Size { faults: 412, operations: 900, nodes: 5, clients: 6, events: 123_456, span: Span::secs(20) };
        let after = Size { faults: 1, operations: 2, nodes: 3, clients: 2, events: 51, span: Span::millis(812) };
        Shrunk {
            case: "case.toml".to_owned(),
            to: "case-shrunk.toml".to_owned(),
            seed: 7,
            signature: "linearizability/read".to_owned(),
            before,
            after,
            runs: 1_061,
            spent: true,
            interrupted: false,
            story: vec!["isolate = { node = \"n1\", at = \"800ms\" }".to_owned(), "c1#1 at 1s: write k1 1".to_owned()],
            right: None,
            reproduce: "shaketable replay case-shrunk.toml".to_owned(),
        }
    }

    #[test]
    fn what_is_left_is_told_beside_what_it_was() {
        insta::assert_snapshot!(shrunk_text(&report(), None, Style::Plain));
    }

    #[test]
    fn what_the_right_protocol_makes_of_it_is_said_if_a_bug_is_planted() {
        let violation = Violation::new(CheckKind::Linearizability, "read", Instant::ZERO, Vec::new());
        let verdicts = [
            (Verdict::Pass, "the reference implementation passes this case\n", "pass"),
            (
                Verdict::Violation(violation),
                "the reference implementation also fails this case (linearizability/read), so the case does not \
                 demonstrate the planted bug\n",
                "linearizability/read",
            ),
        ];
        for (verdict, told, short) in verdicts {
            let report = Shrunk { right: Some(verdict), ..report() };
            let text = shrunk_text(&report, None, Style::Plain);
            assert!(text.contains(told), "{text}");
            assert_eq!(shrunk_json(&report)["right"], short);
        }
        assert!(!shrunk_text(&report(), None, Style::Plain).contains("the reference implementation"));
        assert_eq!(shrunk_json(&report())["right"], Value::Null);
    }

    #[test]
    fn a_case_that_has_not_shrunk_is_not_called_shrunk() {
        let text = shrunk_text(&Shrunk { after: report().before, ..report() }, None, Style::Plain);
        assert!(
            text.ends_with("INCONCLUSIVE  nothing was removed in 1,061 runs; raise `--runs` or `--for`\n"),
            "{text}"
        );
    }

    #[test]
    fn a_spent_budget_and_an_interrupt_have_codes_of_their_own() {
        let exit = |spent, interrupted| Shrunk { spent, interrupted, ..report() }.exit();
        assert_eq!(
            [exit(false, false), exit(true, false), exit(true, true)],
            [Exit::Pass, Exit::Stopped, Exit::Interrupted]
        );
        let json = shrunk_json(&report());
        assert_eq!(json["after"]["span"], 812_000_000);
        assert_eq!((&json["to"], &json["seed"]), (&json!("case-shrunk.toml"), &json!(7)));
    }
}
