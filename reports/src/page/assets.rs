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
    "data.js" "programs.js" "traffic.js" "cluster.js" "model.js" "entries.js" "series.js" "waits.js" "address.js"
    "pen.js" "scene.js" "events.js" "dom.js" "app.js" "overview.js" "stage.js" "bars.js" "search.js" "race.js"
    "figure.js" "cluster-view.js" "cause.js" "side.js" "inspector.js" "grid.js" "table.js" "log.js" "requests.js"
    "chart.js" "plots.js" "keys.js" "main.js"
}

/// The page with all files in it, without a title and data. A command may write many pages.
static VIEWER: LazyLock<String> = LazyLock::new(viewer);

fn viewer() -> String {
    let template = asset!("page.html");
    let (head, mut rest) = template.split_once(STYLE).expect("the template has the style sheet");
    let mut page = format!("{head}<style>\n{}</style>", asset!("style.css"));
    for (name, script) in SCRIPTS {
        let element = format!("<script src=\"{name}\"></script>");
        let (before, after) = rest.split_once(&element).expect("the template has the scripts in this order");
        page.extend([before, "<script>\n", script, "</script>"]);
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
    fn a_page_needs_no_other_file() {
        let page = inlined("a < b", "QUJD");
        for loads in ["<script src=", "<link", "@import", "fetch(", "url(http"] {
            assert!(!page.contains(loads), "{loads}");
        }
        assert!(page.contains("<title>a &lt; b · Shaketable</title>") && page.contains(">QUJD</script>"));
        for (name, script) in SCRIPTS {
            assert!(page.contains(script), "{name}");
            // It would end the script element.
            assert!(!script.contains("</script"), "{name}");
        }
    }
}
