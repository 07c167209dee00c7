//! Tests masking with chosen and with generated secrets.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use shaketable_sim::base::rng::{Seed, Stream};

use super::*;
use crate::spec::text::printable;

fn redaction(secret: &str) -> Redaction {
    Redaction::new(&[secret.to_owned()], "postgres:15\ncache-1\nPOST /invoices")
}

#[test]
fn a_value_is_masked_in_its_usual_forms() {
    for (secret, text, expected) in [
        ("k7f3a9c1e5", "SET k7f3a9c… k7… xk7f3a9c1e5x", "SET *** k7… x***x"),
        ("swordfish", "is swordfish, no swordfishes, test_swordfish", "is ***, no swordfishes, test_swordfish"),
        ("12345678", "pin=12345678 at 9123456780", "pin=*** at 9123456780"),
        ("postgres://app:s%40lt@db/app", "postgres://app:s%40lt@db/app app", "*** app"),
        ("postgres://app:salty%40dog@db/app", "postgres has salty@dog", "postgres has ***"),
        ("amqp://me:swordfish@broker", "amqp broker swordfish", "amqp broker ***"),
        ("host=db password=swordfish", "wrong password swordfish", "wrong password ***"),
        ("https://hooks.example.org/services/T0/xYzAbCd", "POST /services/T0/xYzAbCd", "POST /services/T0/***"),
        ("a b/\"c\"é", r#"?p=a%20b%2F%22c%22%C3%A9 "a b/\"c\"é""#, r#"?p=*** "***""#),
        ("swordfish", "c3dvcmRmaXNo OnN3b3JkZmlzaA== YTpzd29yZGZpc2g=", "*** O***== YT***="),
        ("-----BEGIN-----\nfirst line\nsecond line", "key: second line", "key: ***"),
        ("ééééé1", "ééééè…", "ééééè…"),
    ] {
        assert_eq!(redaction(secret).masked(text), expected, "{secret}");
    }
}

#[test]
fn a_value_is_masked_however_it_is_escaped() {
    for (secret, escaped) in [
        ("pässword", r"p\u00e4ssword"),
        ("pässword", r"p\u00E4ssword"),
        ("pässword", r"p\\u00e4ssword"),
        ("pässword", r"p\xc3\xa4ssword"),
        ("pässword", r"p\u{e4}ssword"),
        ("🔑sesame", r"\ud83d\udd11sesame"),
        ("🔑sesame", r"\U0001f511sesame"),
        ("a<b>&c/d", r"a\u003cb\u003e\u0026c\/d"),
        (r#"it's\t"x""#, r#"it\'s\\t\"x\""#),
        ("sesame-ä-seed", r"sesame-\u00…"),
    ] {
        assert_eq!(redaction(secret).masked(&format!(r"é\n {escaped} \u00e4\")), r"é\n *** \u00e4\", "{escaped}");
    }
    let mut payload = br#"{"key":"p\u00e4ssword"}"#.to_vec();
    redaction("pässword").mask_payload(&mut payload);
    assert_eq!(payload, br#"{"key":"*************"}"#);
}

#[test]
fn ordinary_values_stay_readable() {
    let addresses = ["127.0.0.1", "localhost", "0.0.0.0:8080", "http://cache-1:8080/", "redis://db:6379/0", "fd00::1"];
    for value in ["8080", "debug", "postgres", "invoices", "FAILED"].iter().chain(&addresses) {
        assert_eq!(redaction(value).masked(value), *value);
    }
}

#[test]
fn a_secret_is_masked_in_both_of_its_packets() {
    let (mut first, mut second) = (*b"AUTH k7f3a9c", *b"1e5d2b8\r\n");
    for payload in [&mut first[..], &mut second] {
        redaction("k7f3a9c1e5d2b8").mask_payload(payload);
    }
    assert_eq!((&first, &second), (b"AUTH *******", b"*******\r\n"));
}

#[test]
fn a_value_is_masked_however_it_is_encoded_or_spaced() {
    for (secret, text) in [
        ("MOCK/basic+pw@2027", "MOCK%2fbasic%2bpw%402027"),
        ("MOCK/basic+pw@2027", "MOCK/basic%2Bpw@2027"),
        ("MOCK/basic+pw@2027", "MOCK%252Fbasic%252Bpw%25402027"),
        ("maple harbor/", "maple+harbor%2F"),
        ("maple\tharbor", "maple harbor"),
        ("maple \t harbor", "maple harbor"),
        ("sesame/seed", "sesame%2…"),
        ("//sesame", "%2F%2F…"),
        ("sesame’s", "sesame…"),
        ("what???now>>>", "d2hhdD8_P25vdz4-Pg"),
    ] {
        assert_eq!(redaction(secret).masked(&format!("100% {text} 5%")), "100% *** 5%", "{text}");
    }
}

#[test]
fn a_secret_is_masked_in_a_printable_line() {
    for control in ["\t", "\r", "\x07", "\u{85}", "\x1b[0m"] {
        let secret = format!("maple{control}harbor");
        assert_eq!(redaction(&secret).masked(&printable(&format!("is\t{secret}"))), "is ***", "{secret:?}");
    }
}

const ENCODERS: [fn(&str) -> String; 5] = [
    |text| serde_json::to_string(text).unwrap(),
    |text| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string(),
    |text| text.bytes().map(|byte| format!("%{byte:02x}")).collect(),
    |text| STANDARD.encode(text),
    |text| URL_SAFE_NO_PAD.encode(format!("u:{text}")),
];

/// Returns a secret of 12 to 24 characters.
fn generated(rng: &mut Stream) -> String {
    let letters = Vec::from_iter("abcdefé🔑 \t\"\\/%+?>".chars());
    let middle = String::from_iter((0..rng.between(10, 22)).map(|_| rng.pick(&letters).unwrap()));
    format!("<{middle}>")
}

#[test]
fn generated_secrets_are_masked_through_nested_encodings() {
    let mut rng = Seed(0).stream("secrets");
    for _ in 0..300 {
        let secret = generated(&mut rng);
        let text = (0..rng.below(4)).fold(secret.clone(), |text, _| rng.pick(&ENCODERS).unwrap()(&text));
        let masked = redaction(&secret).masked(&text);
        // Only what the encoders have added around it remains.
        assert!(masked.contains(MASK) && masked.len() < text.len() / 2 + 8, "{secret:?} in {text}: {masked}");
    }
}

#[test]
fn an_encoded_secret_is_masked_wherever_a_packet_ends() {
    let secret = "k7f3/9c1e@d2b8?x-ray";
    let base64 = [0, 1, 2].map(|offset| STANDARD_NO_PAD.encode([&" ".repeat(offset), secret].concat()));
    for text in base64.into_iter().chain([ENCODERS[1](secret)]) {
        for cut in 9..text.len() - 9 {
            let mut bytes = text.clone().into_bytes();
            let (first, second) = bytes.split_at_mut(cut);
            [first, second].into_iter().for_each(|payload| redaction(secret).mask_payload(payload));
            assert!(bytes.iter().filter(|byte| **byte != b'*').count() <= 4, "{text}: {}", bytes.escape_ascii());
        }
    }
}

#[test]
fn every_line_of_wrapped_base64_is_masked() {
    let secret = String::from_iter((0..50).map(|number| format!("w{number:02}")));
    for width in [64, 76] {
        for line in STANDARD.encode(&secret).as_bytes().chunks(width) {
            let line = str::from_utf8(line).unwrap();
            assert_eq!(redaction(&secret).masked(&format!("n1 logs {line}")), "n1 logs ***");
        }
    }
}

#[test]
fn the_quoting_of_a_shell_is_decoded() {
    for (secret, text) in [
        ("mock horse battery", r"mock\ horse\ battery"),
        ("mockpässwörtchen", r"mockp\303\244ssw\303\266rtchen"),
        ("mockleft\tmockright", "mockleft      mockright"),
    ] {
        assert_eq!(redaction(secret).masked(text), MASK, "{text}");
    }
}

#[test]
fn a_secret_is_masked_in_latin_1() {
    for (secret, text) in [
        ("mockpässword", "mockp%E4ssword"),
        ("mockpässword", r"mockp\xe4ssword"),
        ("mockpässword", r"mockp\344ssword"),
        ("mockpässword", "bW9ja3Dkc3N3b3Jk"),
        ("mockpässword", "mockp\u{fffd}ssword"),
        ("mockpässword", "mockpÃ¤ssword"),
        ("ämock€sesame", r"\xe4mock\u20acsesame"),
        ("ämock€sesame", "%E4mock%u20ACsesame"),
        ("mock🔑sesame", "mock%uD83D%uDD11sesame"),
    ] {
        assert_eq!(redaction(secret).masked(text), MASK, "{text}");
    }
    let mut payload = *b"AUTH mockp\xe4ssword\r\n";
    redaction("mockpässword").mask_payload(&mut payload);
    assert_eq!(&payload, b"AUTH ************\r\n");
    // In Latin-1, these secrets end or begin within the bytes of an `ä`.
    assert_eq!(redaction("sesameÃ").masked("a sesameä b"), "a *** b");
    assert_eq!(redaction("¤sesame").masked("a äsesame b"), "a *** b");
}

#[test]
fn the_quotes_of_a_secret_may_be_quoted_in_any_way() {
    for (secret, text) in [
        ("mock'horse", r"mock'\''horse"),
        ("mock'horse", r#"mock'"'"'horse"#),
        ("mock'horse", r#"mock'\"'\"'horse"#),
        ("mock'horse", "mock''horse"),
        ("mock\"horse", "mock\"\"horse"),
        ("mock''horse", r"mock'\'''\''horse"),
        ("mock''horse", r#"mock'"''"'horse"#),
        (r#"mock'\"it's"#, r#"mock'\''\"it'\''s"#),
    ] {
        assert_eq!(redaction(secret).masked(&format!("echo '{text}'")), "echo '***'", "{text}");
    }
    assert_eq!(redaction("mock'horse").masked("mockhorse"), "mockhorse");
}

#[test]
fn the_character_references_of_html_are_decoded() {
    for (secret, text) in [
        ("mock&<horse>", "mock&amp;&lt;horse&gt;"),
        ("mock'\"horse", "mock&apos;&quot;horse"),
        ("mock'hörse", "mock&#039;h&#xF6;rse"),
        ("mock&horse", r"mock\u0026amp;horse"),
    ] {
        assert_eq!(redaction(secret).masked(&format!("a&b; {text} &#;")), "a&b; *** &#;", "{text}");
    }
}
