//! The files of the viewer, which become part of every page.

/// The element that the style sheet replaces.
const STYLE: &str = "<link rel=\"stylesheet\" href=\"style.css\">";

/// The element that takes the data.
const DATA: &str = "<script type=\"application/octet-stream;base64\" id=\"data\"></script>";

macro_rules! asset {
    ($name:literal) => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/viewer/", $name))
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

/// Size of all files, in bytes.
pub(super) fn bytes() -> usize {
    inlined("", "").len()
}

/// Removes whitespace, comment lines and type annotations. No string in the viewer spans lines.
fn compact(source: &str) -> String {
    let is_comment = |line: &str| {
        line.starts_with("//") || line.starts_with("/*") && line.find("*/").is_none_or(|end| end + 2 == line.len())
    };
    let (mut text, mut in_comment) = (String::new(), false);
    for line in source.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if in_comment || is_comment(line) {
            in_comment = (in_comment || line.starts_with("/*")) && !line.ends_with("*/");
        } else {
            let mut pieces = line.split("/** @type ");
            text.extend(pieces.next());
            text.extend(pieces.filter_map(|piece| Some(piece.split_once("*/")?.1.trim_start())));
            if !line.ends_with([';', '{']) || line.contains("//") {
                text.push('\n');
            }
        }
    }
    text
}

/// The page with all files and the data in it.
pub(super) fn inlined(title: &str, data: &str) -> String {
    let mut page =
        compact(asset!("page.html")).replace(STYLE, &format!("<style>\n{}</style>", compact(asset!("style.css"))));
    for (name, script) in SCRIPTS {
        page = page
            .replace(&format!("<script src=\"{name}\"></script>"), &format!("<script>\n{}</script>", compact(script)));
    }
    let title = title.replace('&', "&amp;").replace('<', "&lt;");
    page.replace("<title>Shaketable</title>", &format!("<title>{title} · Shaketable</title>"))
        .replace(DATA, &DATA.replace("></script>", &format!(">{data}</script>")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_comments_and_whitespace_are_removed() {
        let source = "/**\n * a\n */\n  * { b }\n\n  // c\n/* d */\n/** e */ (/** @type {T} */ f) /* g */\n";
        assert_eq!(compact(source), "* { b }\n/** e */ (f) /* g */\n");
    }

    #[test]
    fn a_page_needs_no_other_file() {
        let page = inlined("a < b", "QUJD");
        for loads in ["<script src=", "<link", "@import", "fetch(", "url(http"] {
            assert!(!page.contains(loads), "{loads}");
        }
        assert!(page.contains("<title>a &lt; b · Shaketable</title>") && page.contains(">QUJD</script>"));
        for (name, script) in SCRIPTS {
            assert!(page.contains(&compact(script)), "{name}");
            assert!(script.lines().all(|line| line.matches('`').count() % 2 == 0), "a string spans lines in {name}");
            // It would end the script element.
            assert!(!script.contains("</script"), "{name}");
        }
    }
}
