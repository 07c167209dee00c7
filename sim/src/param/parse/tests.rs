//! Tests of the parser of parameters.

use super::*;

fn raw(at: usize, kind: RawKind) -> Raw {
    Raw { at: at..at + 1, kind }
}

fn text(at: usize, text: &str) -> Raw {
    raw(at, RawKind::Text(text.to_owned()))
}

fn entry(at: usize, key: &str, value: Raw) -> Entry {
    Entry { key: key.to_owned(), at: at..at + 1, value }
}

fn says(result: Result<Value, Vec<ParamError>>) -> Vec<String> {
    let errors = result.expect_err("a mistake");
    errors.iter().map(|error| format!("{}: {error}", error.at.start)).collect()
}

static PARAMS: &[Param] = &[
    Param { name: "node", shape: Shape::Target, default: DefaultValue::Value(Literal::Text("random")), doc: "whom" },
    Param { name: "wait", shape: Shape::Spans, default: DefaultValue::Required, doc: "how long" },
    Param { name: "loss", shape: Shape::Odds, default: DefaultValue::Absent, doc: "how many" },
];

#[test]
fn a_table_has_what_was_written_and_the_defaults() {
    let (args, errors) = parse_table(&[PARAMS], &raw(0, RawKind::Table(vec![entry(1, "wait", text(2, "1.5s"))])));
    assert_eq!(errors, []);
    assert_eq!(args.target("node"), &Target::Random);
    assert_eq!(args.spans("wait"), (Span::millis(1_500), Span::millis(1_500)));
    assert_eq!(args.get("loss"), None);
    assert_eq!(args.to_string(), r#"{ node = "random", wait = "1.5s" }"#);
}

#[test]
fn all_mistakes_of_a_table_are_told_each_in_its_place() {
    let table = RawKind::Table(vec![
        entry(1, "noed", text(2, "n1")),
        entry(3, "node", raw(4, RawKind::List(vec![text(5, "n1"), text(6, "leadre"), raw(7, RawKind::Int(3))]))),
        entry(8, "loss", raw(9, RawKind::Other("a float"))),
    ]);
    assert_eq!(
        says(Shape::Table(PARAMS).parse(&raw(0, table))),
        [
            "1: unknown key `noed` (did you mean `node`?)",
            "6: unknown target `leadre` (did you mean `leader`?)",
            "7: expected a target or a list of targets, found an integer \
             (write a value such as `\"leader\"`, `\"n1\"`, `\"not(leader)\"` or `[\"n1\", \"n2\"]`)",
            "0: missing key `wait` (how long; write a value such as `\"150ms\"` or `[\"150ms\", \"300ms\"]`)",
            "9: expected a percentage, found a float (write a value such as `\"5%\"` for a probability of 0.05, or `\"50ppm\"` for 0.00005)",
        ]
    );
}

#[test]
fn a_hint_has_the_given_number_or_is_marked_as_an_example() {
    let help = |kind| says(Shape::Count(1, 9_999).parse(&raw(0, kind))).concat();
    let text = |text: &str| RawKind::Text(text.to_owned());
    for kind in [RawKind::Other("a float"), RawKind::Flag(true), text("1k"), text("5.0"), text("")] {
        assert!(help(kind).ends_with("(write a value such as `1`)"));
    }
    for given in ["000", "050", "1,000", "1,5"] {
        assert!(help(text(given)).contains("without commas or leading zeros"), "{given}");
    }
    assert!(help(text(" 40")).ends_with("(write `40`, without quotes)"));
    assert!(help(text("40%")).ends_with("(write `40`, without quotes or `%`)"));
}

#[test]
fn ranges_have_two_ends_in_order() {
    let list = |items| raw(0, RawKind::List(items));
    assert_eq!(
        says(Shape::Shifts.parse(&list(vec![text(1, "+1s"), text(2, "-1s")]))),
        ["0: the range is reversed: +1s is greater than -1s (write the lower bound first)"]
    );
    assert_eq!(
        says(Shape::Spans.parse(&list(vec![text(1, "1s")]))),
        ["0: a range must have two values: the lower and the upper bound"]
    );
    assert_eq!(
        says(Shape::Counts(1, 9).parse(&list(vec![raw(1, RawKind::Int(0)), raw(2, RawKind::Int(10))]))),
        ["1: 0 is out of range (allowed: from 1 to 9)", "2: 10 is out of range (allowed: from 1 to 9)"]
    );
    assert_eq!(
        says(Shape::Count(1, u64::MAX).parse(&raw(0, RawKind::Int(-1)))),
        ["0: -1 is out of range (allowed: at least 1)"]
    );
}

#[test]
fn delays_that_no_sampler_could_draw_are_refused() {
    let table = |entries| raw(0, RawKind::Table(entries));
    let pair = |name, (a, b): (&str, &str), (x, y)| {
        table(vec![entry(1, name, table(vec![entry(2, a, text(3, x)), entry(4, b, text(5, y))]))])
    };
    assert_eq!(
        says(Shape::Delay.parse(&pair("exponential", ("min", "mean"), ("5ms", "1ms")))),
        ["5: `mean` is less than `min`, which is 5ms"]
    );
    assert_eq!(
        says(Shape::Delay.parse(&pair("lognormal", ("median", "p99"), ("5ms", "1ms")))),
        ["5: `p99` is less than `median`, which is 5ms"]
    );
    assert!(Shape::Delay.parse(&pair("lognormal", ("median", "p99"), ("5ms", "5ms"))).is_ok());
    assert!(Shape::Delay.parse(&table(vec![entry(1, "fixed", text(2, "5ms"))])).is_err());
    assert!(Shape::Delay.parse(&table(vec![])).is_err());
}
