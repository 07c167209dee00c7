//! Fuzz target for the texts and selectors of operation templates.

use serde_json::Value;

use super::Reply;
use super::select::Selector;
use super::text::{Place, Text};
use crate::spec::template::{escape, unescape};
use crate::testing::fuzz::Fuzz;
use crate::testing::numbers::machine_numbers;

#[test]
fn a_number_survives_a_template_and_a_selector() {
    let (template, selector) = (Text::parse(r#"{"n":{value}}"#).unwrap(), Selector::parse("$.n").unwrap());
    for token in machine_numbers(500) {
        let text = template.fill(Place::Json, &|_| token.parse().unwrap()).unwrap();
        let found = selector.find(&Reply { text, ..Reply::default() })[0].to_string();
        assert_eq!((found.parse::<f64>(), found.parse::<i128>().ok()), (token.parse(), token.parse().ok()));
    }
}

/// An input has a template, a value or response, and a selector, each on a line.
#[test]
fn templates_sampled() {
    let seeds = [
        "/kv/{key}?v={value|url}\n{\"a\":[1,{\"b\":\"é\"}]}\n$.a[*].b",
        "{\"key\":\"{key|base64}\",\"n\":{value|json}} {{key}} ${key}\nk=7 \"x\"\n(?<key>\\w+)=(\\d+)",
        "SET {key|length} {value|shell|raw}\n[]\n@location",
    ];
    let words = &["{", "}", "{{", "}}", "|", "|json", "$", "\"", "\\", "[?", "..", "[*]", "(", ")", "é", "\r", "\0"];
    let seeds = seeds.map(|seed| seed.as_bytes().to_vec()).into();
    Fuzz { name: "templates", seeds, words, inputs: 20_000 }.run(|input| {
        let input = String::from_utf8_lossy(input);
        let mut lines = input.splitn(3, '\n');
        let [template, value, selector] = [(); 3].map(|()| lines.next().unwrap_or_default());
        assert_eq!(unescape(&escape(template)).as_deref(), Some(template));

        // A value never leaves its place.
        let fill = |template: &str, place| Text::parse(template).unwrap().fill(place, &|_| Value::from(value));
        let json: Value = serde_json::from_str(&fill("[\"{value}\"]", Place::Json).unwrap()).unwrap();
        assert_eq!(json[0], value);
        assert!(!fill("{value}", Place::Url).unwrap().contains(['/', '?', '&', ' ']));
        assert!(!fill("{value}", Place::Line).unwrap_or_default().contains('\r'));

        if let Ok(text) = Text::parse(template) {
            for place in [Place::Url, Place::Form, Place::Json, Place::Line, Place::Pattern, Place::Plain] {
                let _ = text.fill(place, &|_| Value::from("a \"value\""));
            }
        }
        if let Ok(selector) = Selector::parse(selector) {
            let reply = Reply { text: value.to_owned(), ..Reply::default() };
            assert!(!selector.meets_empty_list(&reply) || selector.find(&reply).is_empty());
        }
    });
}
