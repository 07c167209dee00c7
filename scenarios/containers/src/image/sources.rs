//! Tells whether an image is older than its sources.
//!
//! The times of files say nothing in a fresh clone. So each build leaves the hashes of its sources
//! in the cache: its options, its Dockerfile, and the files that this copies from the context.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::stream::{Hashed, hex, sha256};
use super::{Build, Cache, Error};

/// The hash of each source, by its name.
pub struct Sources(BTreeMap<String, String>);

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

/// Returns the patterns of the files that a Dockerfile takes from its context.
fn copied(dockerfile: &str) -> Vec<String> {
    let lines = Vec::from_iter(dockerfile.lines().map(str::trim).filter(|line| !line.starts_with('#')));
    let mut patterns = Vec::new();
    for line in lines.join("\n").replace("\\\n", " ").lines() {
        let mut words = line.split_whitespace();
        let instruction = words.next().unwrap_or_default().to_ascii_uppercase();
        let (options, operands): (Vec<&str>, Vec<&str>) = words.partition(|word| word.starts_with("--"));
        if ["COPY", "ADD"].contains(&&*instruction) && !options.iter().any(|option| option.starts_with("--from=")) {
            let plain = |_| operands.iter().map(|word| word.trim_matches('"').to_owned()).collect();
            let mut paths: Vec<String> = serde_json::from_str(&operands.join(" ")).unwrap_or_else(plain);
            paths.pop();
            patterns.extend(paths);
        }
        for mount in options.iter().filter_map(|option| option.strip_prefix("--mount=")) {
            let value = |key: &str| mount.split(',').find_map(|part| part.strip_prefix(key));
            if value("type=").is_none_or(|kind| kind == "bind") && value("from=").is_none() {
                patterns.push(value("source=").or(value("src=")).unwrap_or(".").to_owned());
            }
        }
    }
    // A variable or a class of characters may stand for any name.
    let widen = |path: String| path.find(['$', '[']).map_or(path.clone(), |end| format!("{}*", &path[..end]));
    patterns.into_iter().map(widen).collect()
}

fn hash_file(path: &Path) -> io::Result<String> {
    let mut hash = Sha256::new();
    io::copy(&mut Hashed(File::open(path)?, &mut hash), &mut io::sink())?;
    Ok(hex(hash))
}

impl Build {
    /// Hashes its sources, except the `omitted` files. Returns `None` for a remote context.
    pub fn sources(&self, omitted: &dyn Fn(&Path) -> bool) -> Option<Sources> {
        let read = |name: &str| fs::read_to_string(Some(self.context.join(name)).filter(|file| file.is_file())?).ok();
        let file = self.options.iter().find_map(|option| option.strip_prefix("--file=")).unwrap_or("Dockerfile");
        let dockerfile = if file == "-" { self.input.clone() } else { read(file).or_else(|| read("Containerfile"))? };
        let ignored = read(&format!("{file}.dockerignore")).or_else(|| read(".dockerignore")).unwrap_or_default();
        let rules = ignored.lines().map(str::trim).filter(|line| !line.starts_with('#'));
        let rules = rules.map(|line| (line.starts_with('!'), components(line.trim_start_matches('!'))));
        let rules = Vec::from_iter(rules.filter(|(_, pattern)| !pattern.is_empty()));
        let copied = copied(&dockerfile);

        let options = self.options.join("\0").replace(self.context.to_str()?, "");
        let recipe = [("the service's `build`", options), ("the Dockerfile", dockerfile)];
        let mut hashes = BTreeMap::new();
        hashes.extend(recipe.map(|(name, text)| (name.to_owned(), sha256(text.as_bytes()))));
        let mut pending = vec![self.context.clone()];
        while let Some(directory) = pending.pop() {
            for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
                let (path, kind) = (entry.path(), entry.file_type().ok()?);
                let name = path.strip_prefix(&self.context).ok()?.to_string_lossy().into_owned();
                let (parts, includes) = (components(&name), if kind.is_dir() { reaches } else { selects });
                // The last rule that applies decides.
                let rule = rules
                    .iter()
                    .rfind(|(keeps, rule)| if *keeps { includes(rule, &parts) } else { selects(rule, &parts) });
                let is_copied = copied.iter().any(|pattern| includes(&components(pattern), &parts));
                if !is_copied || rule.is_some_and(|(keeps, _)| !keeps) || omitted(&path) {
                    continue;
                } else if kind.is_dir() {
                    pending.push(path);
                } else if kind.is_file() {
                    hashes.insert(name, hash_file(&path).unwrap_or_default());
                }
            }
        }
        Some(Sources(hashes))
    }

    fn key(&self) -> PathBuf {
        format!("sources of {}", self.image).into()
    }

    /// Records the sources from which the image with this id was built.
    ///
    /// # Errors
    /// If the cache is not writable.
    pub fn remember(&self, id: &str, sources: &Sources, cache: &Cache) -> Result<(), Error> {
        cache.remember(&self.key(), id, &sources.0)
    }

    /// Compares the image with this id with the present sources.
    pub fn freshness(&self, id: &str, omitted: &dyn Fn(&Path) -> bool, cache: &Cache) -> Freshness {
        let Some(then) = cache.recall::<BTreeMap<String, String>>(&self.key(), id) else { return Freshness::Unknown };
        let Some(Sources(now)) = self.sources(omitted) else { return Freshness::Unknown };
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
    fn only_the_files_of_the_context_are_sources() {
        let dockerfile = "FROM a\ncopy --chown=1 go.* \\\r\n# b\n  cmd /src/\nCOPY --from=a /x /y\nADD [\"a b\", \"/\"]\n\
                          RUN --mount=type=cache,target=/c --mount=src=lock,target=/l make\nCOPY bin/$NAME/x /";
        assert_eq!(copied(dockerfile), ["go.*", "cmd", "a b", "lock", "bin/*"]);
    }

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
