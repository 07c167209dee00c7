//! The files of the viewer, which become part of every page.

use std::sync::LazyLock;

/// The element that the style sheet replaces.
const STYLE: &str = "<link rel=\"stylesheet\" href=\"style.css\">";

/// The element that takes the data.
const DATA: &str = "<script type=\"application/octet-stream;base64\" id=\"data\"></script>";

macro_rules! asset {
    ($name:literal) => {
        include_str!(concat!("../../viewer/", $name))
    };
}

macro_rules! scripts {
    ($($name:literal)*) => {
        /// The scripts, in the order of the template.
        const SCRIPTS: &[(&str, &str)] = &[$(($name, asset!($name))),*];
    };
}

scripts! {
    "data.js" "programs.js" "traffic.js" "model.js" "entries.js" "series.js" "address.js" "pen.js" "scene.js"
    "events.js" "dom.js" "app.js" "overview.js" "stage.js" "bars.js" "cause.js" "side.js" "inspector.js"
    "grid.js" "table.js" "log.js" "requests.js" "chart.js" "plots.js" "keys.js" "main.js"
}

/// The page with all files in it, without a title and data. A command may write many pages.
static VIEWER: LazyLock<String> = LazyLock::new(viewer);

/// Size of all files, in bytes.
pub(super) fn bytes() -> usize {
    inlined("", "").len()
}

/// Where a file's whitespace has no meaning.
struct Syntax {
    no_space_before: &'static str,
    no_space_after: &'static str,
    no_newline_after: &'static str,
}

const HTML: Syntax = Syntax { no_space_before: "", no_space_after: "", no_newline_after: ";{" };
const CSS: Syntax = Syntax { no_space_before: ",;{}>", no_space_after: ",;{}>:", no_newline_after: ";{}," };
const OPERATORS: &str = "=,;:?{}()[]<>&|*";
const SCRIPT: Syntax = Syntax { no_space_before: OPERATORS, no_space_after: OPERATORS, no_newline_after: ";{}," };

/// Removes whitespace, comment lines and type annotations. No string in the viewer spans lines.
fn compact(source: &str, syntax: &Syntax) -> String {
    let is_comment = |line: &str| {
        line.starts_with("//") || line.starts_with("/*") && line.find("*/").is_none_or(|end| end + 2 == line.len())
    };
    let (mut text, mut in_comment) = (String::new(), false);
    for line in source.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if in_comment || is_comment(line) {
            in_comment = (in_comment || line.starts_with("/*")) && !line.ends_with("*/");
        } else {
            let mut pieces = line.split("/** @type ");
            let mut untyped = pieces.next().unwrap_or_default().to_owned();
            untyped.extend(pieces.filter_map(|piece| Some(piece.split_once("*/")?.1.trim_start())));
            push_without_spaces(&mut text, &untyped, syntax);
            if !line.ends_with(|last| syntax.no_newline_after.contains(last)) || line.contains("//") {
                text.push('\n');
            }
        }
    }
    text
}

/// Appends a line without the needless spaces outside of its strings.
///
/// From an escape, a template, a comment or a regular expression on, the line stays as it is:
/// only a parser could tell where they end.
fn push_without_spaces(text: &mut String, line: &str, syntax: &Syntax) {
    let mut in_string = false;
    for (at, character) in line.char_indices() {
        match character {
            '\\' => return text.push_str(&line[at..]),
            '\'' | '`' | '/' if !in_string => return text.push_str(&line[at..]),
            '"' => in_string = !in_string,
            ' ' if !in_string => {
                let follows = line[..at].ends_with(|before| syntax.no_space_after.contains(before));
                let precedes = line[at + 1..].starts_with(|after| syntax.no_space_before.contains(after));
                if follows || precedes {
                    continue;
                }
            }
            _ => {}
        }
        text.push(character);
    }
}

fn viewer() -> String {
    let template = compact(asset!("page.html"), &HTML);
    let (head, mut rest) = template.split_once(STYLE).expect("the template has the style sheet");
    let mut page = format!("{head}<style>\n{}</style>", compact(asset!("style.css"), &CSS));
    for (name, script) in SCRIPTS {
        let element = format!("<script src=\"{name}\"></script>");
        let (before, after) = rest.split_once(&element).expect("the template has the scripts in this order");
        page.extend([before, "<script>\n", &compact(script, &SCRIPT), "</script>"]);
        rest = after;
    }
    page + rest
}

/// The page with all files and the data in it.
pub(super) fn inlined(title: &str, data: &str) -> String {
    let title = title.replace('&', "&amp;").replace('<', "&lt;");
    let page = VIEWER.replacen("<title>Shaketable</title>", &format!("<title>{title} · Shaketable</title>"), 1);
    page.replacen(DATA, &DATA.replace("></script>", &format!(">{data}</script>")), 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_comments_and_whitespace_are_removed() {
        let source = "/**\n * a\n */\n  * { b }\n\n  // c\n/* d */\n/** e */ (/** @type {T} */ f) /* g */\n";
        assert_eq!(compact(source, &HTML), "* { b }\n/** e */ (f) /* g */\n");
    }

    #[test]
    fn spaces_stay_where_they_have_a_meaning() {
        let script = "const a = f(\"b, c\", d - -1, / , /);\nreturn `e, ${f}`;\ng(\"\\\", \", 1)\n";
        assert_eq!(compact(script, &SCRIPT), "const a=f(\"b, c\",d - -1,/ , /);return `e, ${f}`;g(\"\\\", \", 1)\n");
        let style = ".a :is(b, c) > d { width: calc(1px * 2); content: \": \"; }\n";
        assert_eq!(compact(style, &CSS), ".a :is(b,c)>d{width:calc(1px * 2);content:\": \";}");
    }

    #[test]
    fn a_page_needs_no_other_file() {
        let page = inlined("a < b", "QUJD");
        for loads in ["<script src=", "<link", "@import", "fetch(", "url(http"] {
            assert!(!page.contains(loads), "{loads}");
        }
        assert!(page.contains("<title>a &lt; b · Shaketable</title>") && page.contains(">QUJD</script>"));
        for (name, script) in SCRIPTS {
            assert!(page.contains(&compact(script, &SCRIPT)), "{name}");
            assert!(script.lines().all(|line| line.matches('`').count() % 2 == 0), "a string spans lines in {name}");
            // It would end the script element.
            assert!(!script.contains("</script"), "{name}");
        }
    }
}
