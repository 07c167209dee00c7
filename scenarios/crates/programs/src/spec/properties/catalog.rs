//! The assertion catalog: the assertions in the code that an image offers for scanning.
//!
//! An interpreted program cannot declare an assertion that it never executes. The catalog only adds
//! rows to reports, so it has no effect on a run.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use shaketable_sim::check::CheckKind;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::properties::{PropertyEvent, PropertyState};
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::python;
use crate::spec::container::Container;

const DIRECTORY: &str = "/opt/antithesis/catalog";

/// These bound the work if the directory links to a large tree.
const MAX_PATHS: usize = 100_000;
const MAX_FILE_BYTES: u64 = 4 << 20;
const MAX_ASSERTIONS: usize = 10_000;

#[derive(Default)]
pub(crate) struct Catalog {
    assertions: Vec<PropertyEvent>,
    /// Describes the files that were not scanned.
    omissions: BTreeSet<&'static str>,
}

impl Catalog {
    pub(crate) fn scan<'a>(containers: impl Iterator<Item = &'a Container>) -> Catalog {
        let mut catalog = Catalog::default();
        // Services often share an image.
        let mut scanned = BTreeSet::new();
        for container in containers {
            catalog.add_container(container, &mut scanned);
        }
        catalog
    }

    fn add_container(&mut self, container: &Container, scanned: &mut BTreeSet<PathBuf>) {
        let mut pending = vec![PathBuf::from(DIRECTORY)];
        let mut visited = BTreeSet::new();
        while let Some(link) = pending.pop() {
            if visited.len() >= MAX_PATHS || self.assertions.len() >= MAX_ASSERTIONS {
                self.omissions.insert("the files beyond its size limit");
                return self.assertions.truncate(MAX_ASSERTIONS);
            }
            let Some(path) = container.resolve(&link).filter(|path| visited.insert(path.clone())) else { continue };
            match container.host_path(&path).filter(|file| file.is_file()) {
                Some(file) if scanned.insert(file.clone()) => self.add_file(&path, &file),
                Some(_) => {}
                None => {
                    let names = container.list(&path).into_iter().rev();
                    pending.extend(names.filter(|name| !name.starts_with('.')).map(|name| path.join(name)));
                }
            }
        }
    }

    fn add_file(&mut self, path: &Path, on_host: &Path) {
        let omission = match path.extension().and_then(|extension| extension.to_str()) {
            Some("py") => match read(on_host) {
                Some(source) => return self.add_python(path, &source),
                None => "unreadable or very large files",
            },
            Some("jar" | "war" | "class") => "Java",
            Some("js" | "mjs" | "cjs" | "ts") => "JavaScript",
            Some("dll") => ".NET",
            _ => return,
        };
        self.omissions.insert(omission);
    }

    fn add_python(&mut self, path: &Path, source: &str) {
        for python::Assertion { message, kind, line } in python::assertions(source) {
            let location = format!("{}:{line}", path.display());
            self.assertions.push(PropertyEvent::new(
                CheckKind::Assertion,
                &message,
                kind,
                &location,
                PropertyState::Declared,
            ));
        }
    }

    /// Declares the assertions that a run has not reported.
    pub(crate) fn declare(&self, coverage: &mut Coverage) {
        for assertion in &self.assertions {
            coverage.declare_property(assertion);
        }
        for omission in &self.omissions {
            let reason = format!("the scan of {DIRECTORY} omits {omission}");
            let remedy = "assertions there are listed only if they execute, or if the program declares them";
            Remark::new(RemarkClass::Gap, "unscanned-catalog", &reason, remedy).add_to(coverage);
        }
    }
}

fn read(file: &Path) -> Option<String> {
    fs::metadata(file).ok().filter(|metadata| metadata.len() <= MAX_FILE_BYTES)?;
    Some(String::from_utf8_lossy(&fs::read(file).ok()?).replace("\r\n", "\n"))
}
