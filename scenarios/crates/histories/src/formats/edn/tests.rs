use super::*;

fn read(text: &str) -> Result<Option<Value>, Mistake> {
    Edn::new(text.as_bytes(), 1).form()
}

fn shown(text: &str) -> String {
    read(text).expect("a form").expect("a form").to_string()
}

#[test]
fn forms_are_read() {
    for text in ["nil", "true", "-7", "1.5", ":read", "some/symbol", "[1 [2 3] nil]", "{:a 1, :b [2]}", "#{1 2}"] {
        assert_eq!(shown(text), text);
    }
    for (text, expected) in [
        ("(1, 2)", "[1 2]"),
        (" ; a comment\n 7", "7"),
        ("[1 #_2 #_[3 4] 5]", "[1 5]"),
        ("#_1 2", "2"),
        ("#_ #_ 1 2 3", "3"),
        ("#inst \"2020\"", "\"2020\""),
        ("#jepsen.history.Op{:process 1}", "{:process 1}"),
        ("#{2 1 2}", "#{1 2}"),
        ("+5", "5"),
        ("5N", "5"),
        ("123456789012345678901", "123456789012345678901"),
        ("1/2", "1/2"),
        (r#""a\n\"b\" \u00e4""#, r#""a\n\"b\" ä""#),
        (r"[\a \newline \u0041]", r#"["a" "\n" "A"]"#),
        (r"[\formfeed \backspace]", r#"["\u000c" "\u0008"]"#),
        (r#""\ud83d\ude00""#, r#""😀""#),
        ("[0x7f10 -0x10 0XfN]", "[32528 -16 15]"),
        ("[##NaN ##-Inf 1]", "[##NaN ##-Inf 1]"),
        ("#:a{:b 1, :c/d 2, 3 4}", "{3 4, :a/b 1, :c/d 2}"),
        ("ａ", "ａ"),
        ("{:a}", ""),
    ] {
        match expected {
            "" => assert!(read(text).is_err(), "{text}"),
            _ => assert_eq!(shown(text), expected, "{text}"),
        }
    }
    assert_eq!(read("  ; nothing"), Ok(None));
}

#[test]
fn what_is_wrong_is_said_with_its_line() {
    for (text, line) in [
        ("[1\n2", 2),
        ("[1\n2)", 2),
        ("\n\n\"abc\n\n", 3),
        ("{:a 1\n :b}", 2),
        ("1x", 1),
        ("10x5", 1),
        ("0x-5", 1),
        ("\\nosuch", 1),
        ("#", 1),
        ("#_", 1),
        ("\"\\q\"", 1),
        ("\"\\u12\"", 1),
        ("\"\\ud83d\"", 1),
        ("\"\\ud83d\\u0041\"", 1),
        ("@", 1),
        ("[\n^", 2),
    ] {
        assert_eq!(read(text).expect_err(text).line, line, "{text}");
    }
}

#[test]
fn neither_depth_nor_length_is_without_bound() {
    for open in ["[", "{", "(", "#{", "#_", "#a ", "[#_"] {
        assert!(read(&open.repeat(1_000_000)).is_err(), "{open}");
    }
    assert!(read(&format!("{}{}", "[".repeat(DEEPEST), "]".repeat(DEEPEST))).is_ok());
    let long = format!("\"{}\"", "x".repeat(LONGEST));
    assert!(read(&long).expect_err("too long").given.contains("is too long"));
    let wide = format!("[{}]", "[]".repeat(LONGEST / 8));
    assert!(read(&wide).expect_err("too much").given.contains("is too long"));
    assert_eq!(read(&format!("[{}]", "#_1 ".repeat(1_000))), Ok(Some(Value::List(Vec::new()))));
}
