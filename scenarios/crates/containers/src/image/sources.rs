//! Tells whether an image is older than its sources.
//!
//! The times of files say nothing in a fresh clone. So each build leaves the hashes of its sources
//! in the cache: its options, its Dockerfile, its base images, and all that it copies.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::dockerfile::copied;
use super::stream::{Hashed, hex, sha256};
use super::{Build, Cache, Engine, Error, platform};

/// The state of the inputs of a build.
#[derive(Default)]
pub struct Sources {
    /// The hash of each source, by its name.
    hashes: BTreeMap<String, String>,
    /// The names of those that exist, but do not count or are unknown.
    omitted: BTreeSet<String>,
}

/// How an image compares with its sources.
#[derive(PartialEq, Eq, Debug)]
pub enum Freshness {
    /// It was built from them.
    Current,
    /// This source has changed since.
    Stale(String),
    /// Another tool has built it, or there are new files, which may be mere output.
    Unknown,
}

/// Matches a sequence with a pattern whose `wildcard` stands for any number of items.
fn matches<T: PartialEq>(pattern: &[T], items: &[T], wildcard: &T, is_match: &dyn Fn(&T, &T) -> bool) -> bool {
    // Whether the pattern so far matches each prefix.
    let mut reached = Vec::from_iter((0..=items.len()).map(|length| length == 0));
    for part in pattern {
        let next = |length: usize| match length.checked_sub(1) {
            _ if part == wildcard => reached[..=length].contains(&true),
            last => last.is_some_and(|last| reached[last] && is_match(part, &items[last])),
        };
        reached = (0..=items.len()).map(next).collect();
    }
    reached[items.len()]
}

fn components(path: &str) -> Vec<&str> {
    path.split('/').filter(|name| !["", "."].contains(name)).collect()
}

/// Returns whether a pattern selects a path, or a directory above it.
fn selects(pattern: &[&str], path: &[&str]) -> bool {
    let is_match = |pattern: &&str, name: &&str| {
        matches(pattern.as_bytes(), name.as_bytes(), &b'*', &|wanted, byte| *wanted == b'?' || wanted == byte)
    };
    matches(&[pattern, &["**"]].concat(), path, &"**", &is_match)
}

/// Returns whether a pattern can select a path, or something below it.
fn reaches(pattern: &[&str], path: &[&str]) -> bool {
    (1..=pattern.len()).any(|length| selects(&pattern[..length], path) && length >= path.len())
        || pattern.contains(&"**")
        || selects(pattern, path)
}

fn hash_file(path: &Path) -> io::Result<String> {
    let mut hash = Sha256::new();
    io::copy(&mut Hashed(File::open(path)?, &mut hash), &mut io::sink())?;
    Ok(hex(hash))
}

fn read(file: &Path) -> Option<String> {
    fs::read_to_string(Some(file).filter(|file| file.is_file())?).ok()
}

/// A local directory from which a build copies files.
struct Context {
    root: PathBuf,
    /// The start of the names of its files. It is empty for the main context.
    prefix: String,
    /// The patterns of the copied files.
    copied: Vec<String>,
    /// The text of `.dockerignore`.
    ignored: String,
}

impl Context {
    fn new(root: &Path, prefix: String, mut copied: Vec<String>, ignored: Option<String>) -> Context {
        // `COPY` follows the links in its own operands.
        let target = |path: &String| {
            let real = root.join(components(path).join("/")).canonicalize().ok()?;
            Some(real.strip_prefix(root.canonicalize().ok()?).ok()?.to_str()?.to_owned()).filter(|real| real != path)
        };
        copied.extend(Vec::from_iter(copied.iter().filter_map(target)));
        let ignored = ignored.or_else(|| read(&root.join(".dockerignore"))).unwrap_or_default();
        Context { root: root.to_owned(), prefix, copied, ignored }
    }

    fn name(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).unwrap_or(path).to_string_lossy().into_owned()
    }

    /// Returns whether a path is copied. With [`reaches`], something below it may be instead.
    fn includes(&self, path: &Path, test: fn(&[&str], &[&str]) -> bool) -> bool {
        let name = self.name(path);
        let parts = components(&name);
        let rules = self.ignored.lines().map(str::trim).filter(|line| !line.starts_with('#'));
        let rules = rules.map(|line| (line.starts_with('!'), components(line.trim_start_matches('!'))));
        // The last rule that applies decides.
        let rule = rules
            .filter(|(_, rule)| !rule.is_empty())
            .rfind(|(keeps, rule)| if *keeps { test(rule, &parts) } else { selects(rule, &parts) });
        self.copied.iter().any(|pattern| test(&components(pattern), &parts)) && rule.is_none_or(|(keeps, _)| keeps)
    }

    /// Visits the entries that may be copied. `visit` returns whether to enter a directory.
    fn walk(&self, visit: &mut dyn FnMut(&Path, &Metadata) -> bool) {
        let mut pending = vec![self.root.clone()];
        while let Some(directory) = pending.pop() {
            for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
                let (path, Ok(file)) = (entry.path(), entry.metadata()) else { continue };
                let is_included = self.includes(&path, if file.is_file() { selects } else { reaches });
                if is_included && visit(&path, &file) && file.is_dir() {
                    pending.push(path);
                }
            }
        }
    }

    fn hash(&self, is_omitted: &dyn Fn(&Path) -> bool, sources: &mut Sources) {
        self.walk(&mut |path, file| {
            let name = format!("{}{}", self.prefix, self.name(path));
            let (mode_name, mode) = (format!("the mode of {name}"), format!("{:o}", platform::mode(file)));
            if is_omitted(path) {
                sources.omitted.extend([name, mode_name]);
                return false;
            } else if let Ok(target) = fs::read_link(path) {
                sources.hashes.insert(name, format!("link to {}", target.display()));
            } else if file.is_file() {
                sources.hashes.extend([(name, hash_file(path).unwrap_or_default()), (mode_name, mode)]);
            } else if file.is_dir() && self.includes(path, selects) {
                sources.hashes.insert(name, mode);
            }
            true
        });
    }
}

impl Build {
    /// Returns the names and values of an option that takes `NAME=VALUE`.
    pub(crate) fn assigned(&self, option: &str) -> BTreeMap<&str, &str> {
        self.options.iter().filter_map(|text| text.strip_prefix(option)?.split_once('=')).collect()
    }

    fn file(&self) -> &str {
        self.options.iter().find_map(|option| option.strip_prefix("--file=")).unwrap_or("Dockerfile")
    }

    /// Returns the text of its Dockerfile, unless that is remote.
    pub(crate) fn dockerfile(&self) -> Option<String> {
        match self.file() {
            "-" => Some(self.input.clone()),
            file => read(&self.context.join(file)).or_else(|| read(&self.context.join("Containerfile"))),
        }
    }

    /// Returns the file that replaces `.dockerignore` if it exists.
    fn own_ignore_file(&self) -> PathBuf {
        self.context.join(format!("{}.dockerignore", self.file()))
    }

    /// Returns the file that excludes paths from its main context.
    pub fn ignore_file(&self) -> PathBuf {
        Some(self.own_ignore_file()).filter(|file| file.is_file()).unwrap_or(self.context.join(".dockerignore"))
    }

    fn main_context(&self, dockerfile: &str) -> Context {
        Context::new(&self.context, String::new(), copied(dockerfile, None), read(&self.ignore_file()))
    }

    /// Returns whether it would copy a file of its main context.
    pub fn copies(&self, file: &Path) -> bool {
        let context = self.main_context(&self.dockerfile().unwrap_or_default());
        file.starts_with(&self.context) && context.includes(file, selects)
    }

    /// Returns the regular files that it copies from its main context.
    pub fn copied_files(&self) -> Vec<PathBuf> {
        let mut files = Vec::new();
        self.main_context(&self.dockerfile().unwrap_or_default()).walk(&mut |path, file| {
            files.extend(file.is_file().then(|| path.to_owned()));
            true
        });
        files
    }

    /// Hashes its sources, except the `omitted` files. Returns `None` for a remote context.
    pub fn sources(&self, omitted: &dyn Fn(&Path) -> bool, engines: &[Engine]) -> Option<Sources> {
        let (dockerfile, mut sources) = (self.dockerfile()?, Sources::default());
        self.main_context(&dockerfile).hash(omitted, &mut sources);
        for (name, root) in self.assigned("--build-context=") {
            let patterns = copied(&dockerfile, Some(name));
            Context::new(root.as_ref(), format!("{name}:"), patterns, None).hash(omitted, &mut sources);
        }
        for base in &self.bases {
            let name = format!("the image `{base}`");
            match engines.iter().find_map(|engine| engine.id(base).ok()) {
                Some(id) => _ = sources.hashes.insert(name, id),
                None => _ = sources.omitted.insert(name),
            }
        }
        let options = self.options.join("\0").replace(self.context.to_str()?, "");
        let recipe = [("the service's `build`", options), ("the Dockerfile", dockerfile)];
        sources.hashes.extend(recipe.map(|(name, text)| (name.to_owned(), sha256(text.as_bytes()))));
        Some(sources)
    }

    fn key(&self) -> PathBuf {
        format!("sources of {}", self.image).into()
    }

    /// Records the sources from which the image with this id was built.
    ///
    /// # Errors
    /// If the cache is not writable.
    pub fn remember(&self, id: &str, sources: &Sources, cache: &Cache) -> Result<(), Error> {
        cache.remember(&self.key(), id, &sources.hashes)
    }

    /// Compares the image with this id with the present sources.
    pub fn freshness(&self, id: &str, omitted: &dyn Fn(&Path) -> bool, cache: &Cache, engines: &[Engine]) -> Freshness {
        let Some(mut then) = cache.recall::<BTreeMap<String, String>>(&self.key(), id) else {
            return Freshness::Unknown;
        };
        let Some(Sources { hashes: now, omitted }) = self.sources(omitted, engines) else { return Freshness::Unknown };
        then.retain(|name, _| !omitted.contains(name));
        match then.iter().find(|(name, hash)| now.get(*name) != Some(hash)) {
            Some((name, _)) => Freshness::Stale(name.clone()),
            None if now.len() == then.len() => Freshness::Current,
            None => Freshness::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_selects_all_below_its_matches_and_reaches_all_above() {
        for (pattern, path, expected) in [
            (".", "a/b", [true, true]),
            ("./src/", "src/a.c", [true, true]),
            ("*.c", "src/a.c", [false, false]),
            ("**/*.?", "src/a.c", [true, true]),
            ("s*/lib/a.c", "src", [false, true]),
            ("src/lib", "src/bin", [false, false]),
        ] {
            assert_eq!(
                [selects, reaches].map(|test| test(&components(pattern), &components(path))),
                expected,
                "{pattern}"
            );
        }
    }
}
