//! Writes reports for people to files, and checks beforehand that it can.

use std::path::{Component, Path, PathBuf, absolute};

use clap::Args;
use shaketable_core::output::atomic_file::{can_write, can_write_into, write_atomic};
use shaketable_core::output::destination::is_stream;
use shaketable_core::output::terminal::tell;
use shaketable_reports::documents::Document;

/// The option `--report`: a report for people, in addition to what is printed.
#[derive(Args, Clone, Debug)]
pub struct Report {
    /// Write a full report to this file, as HTML if its name ends in `.html`, or as Markdown if it
    /// ends in `.md`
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

impl Report {
    /// Returns whether the report can be written. Check this before hours of work, not after them.
    pub(crate) fn can_be_written(&self) -> bool {
        self.report.as_ref().is_none_or(|file| succeeded(file, can_write(&file.path)))
    }

    /// Writes the report, if one is wanted. Returns whether that succeeded.
    pub(crate) fn write(&self, document: impl FnOnce() -> Document) -> bool {
        self.report.as_ref().is_none_or(|file| {
            let folder = file.path.parent().unwrap_or(Path::new(""));
            let text = match file.shape {
                Written::Page => document().html(|page| address(Path::new(page), folder)),
                Written::Markdown => document().markdown(),
            };
            succeeded(file, write_atomic(&file.path, &text))
        })
    }
}

/// Returns whether results can be saved in this folder. Prints an error if not. Check this before
/// hours of work, not after them.
pub(crate) fn can_save_into(folder: &Path) -> bool {
    let can = can_write_into(folder);
    if let Err(error) = &can {
        tell(&format!("error: cannot write to {}: {error}\n", folder.display()));
    }
    can.is_ok()
}

fn succeeded(file: &ReportFile, done: std::io::Result<()>) -> bool {
    if let Err(error) = &done {
        tell(&format!("error: cannot write {}: {error}\n", file.path.display()));
    }
    done.is_ok()
}

/// Returns the relative URL of a file for a page in this folder. `None` if it cannot be determined.
fn address(file: &Path, folder: &Path) -> Option<String> {
    let (file, folder) = (plain(file)?, plain(folder)?);
    let mut file = file.as_slice();
    let mut up = folder.as_slice();
    while let ([one, rest @ ..], [other, others @ ..]) = (file, up)
        && one == other
    {
        (file, up) = (rest, others);
    }
    let steps = up.iter().map(|_| "..".to_owned()).chain(file.iter().map(|name| escaped(name)));
    Some(steps.collect::<Vec<_>>().join("/"))
}

/// Returns the names on the path to a file, from the root. `None` if `..` is among them.
fn plain(path: &Path) -> Option<Vec<String>> {
    // The empty path is the current folder.
    let path = if path.as_os_str().is_empty() { PathBuf::from(".") } else { path.to_owned() };
    let mut names = Vec::new();
    for component in absolute(path).ok()?.components() {
        match component {
            Component::Normal(name) => names.push(name.to_str()?.to_owned()),
            Component::ParentDir => return None,
            Component::CurDir | Component::RootDir | Component::Prefix(_) => {}
        }
    }
    Some(names)
}

/// Escapes a name for a URL.
fn escaped(name: &str) -> String {
    let letter = |byte: u8| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' => char::from(byte).to_string(),
        byte => format!("%{byte:02X}"),
    };
    name.bytes().map(letter).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_found_from_wherever_the_report_is() {
        let address = |file: &str, folder: &str| address(Path::new(file), Path::new(folder));
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(address("out/a.html", "out"), some("a.html"));
        assert_eq!(address("out/a.html", ""), some("out/a.html"));
        assert_eq!(address("./out/a.html", "reports/today"), some("../../out/a.html"));
        assert_eq!(address("/x/out/a b?.html", "/x/y"), some("../out/a%20b%3F.html"));
        assert_eq!(address("out/a.html", "../elsewhere"), None);
    }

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
