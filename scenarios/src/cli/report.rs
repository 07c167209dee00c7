//! The option `--report`: the file that a report is written to, and its format.

use std::path::PathBuf;

use clap::Args;

use crate::output::destination::is_stream;

/// The option `--report`: a report for people, in addition to what is printed.
#[derive(Args, Clone, Debug)]
pub(crate) struct Report {
    /// Write a full report to this file: `report.html` for HTML, `report.md` for Markdown
    #[arg(long, value_parser = parse, value_name = "FILE")]
    pub(crate) report: Option<ReportFile>,
}

/// File for a report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ReportFile {
    pub(crate) path: PathBuf,
    pub(crate) shape: Written,
}

/// Format of a report, by the ending of its name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Written {
    /// One HTML page.
    Page,
    /// Markdown.
    Markdown,
}

fn parse(text: &str) -> Result<ReportFile, String> {
    let path = PathBuf::from(text);
    let ending = path.extension().map(|extension| extension.to_string_lossy().to_lowercase());
    let shape = match ending.as_deref() {
        Some("html" | "htm") => Written::Page,
        Some("md" | "markdown") => Written::Markdown,
        _ if is_stream(&path) => Written::Markdown,
        _ => return Err("the file name must end in `.html` (HTML) or `.md` (Markdown)".to_owned()),
    };
    Ok(ReportFile { path, shape })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_says_what_is_written() {
        let shape = |text: &str| parse(text).map(|file| file.shape);
        assert_eq!((shape("a.html"), shape("x/y.md")), (Ok(Written::Page), Ok(Written::Markdown)));
        assert_eq!(shape("R.HTML"), Ok(Written::Page));
        for wrong in ["report", "a.pdf", ".html", ""] {
            assert!(shape(wrong).is_err(), "{wrong}");
        }
    }
}
