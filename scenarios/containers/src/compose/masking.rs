//! Decides, while a project is read, which values become references to [secrets](super::secrets).
//!
//! References are inserted where a variable is substituted. A search for the value would also
//! match the image `postgres` for the password `postgres`, and miss a value that is quoted.

use std::path::Path;

use super::reader::Reader;
use super::scope::DOTENV;
use super::secrets::{Origin, Reference, SECRET_PREFIX, SPLIT, looks_secret};
use super::yaml::Node;
use super::{Error, Spanned, scalars};

impl Reader<'_> {
    /// Calls `read`, in which references replace secrets. Other values, such as image names, must
    /// be known to read the project.
    pub(super) fn masked<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.is_masking, self.secrets.is_some());
        let result = read(self);
        self.is_masking = before;
        result
    }

    pub(super) fn is_secret(&self, name: &str, value: &str) -> bool {
        looks_secret(name, value) || (self.derived.contains(name) && !value.is_empty())
    }

    /// Makes a variable secret whatever its name, with those that are built from it.
    pub(super) fn declare_secret(&mut self, name: String) {
        let mut pending = vec![name];
        while let Some(name) = pending.pop() {
            if self.derived.insert(name.clone()) {
                let users = self.ingredients.iter().filter(|(_, used)| used.contains(&name));
                pending.extend(users.map(|(user, _)| user.clone()));
            }
        }
    }

    fn reference(&self, name: &str, file: Option<&Path>, is_raw: bool) -> Option<String> {
        let base = &self.secrets.as_ref().filter(|_| self.is_masking)?.base;
        let directory = self.directory.strip_prefix(base).unwrap_or(&self.directory).to_owned();
        let file = file.map(|file| file.strip_prefix(&self.directory).unwrap_or(file).to_owned());
        let mut env_files = self.scope.env_files.clone();
        env_files.retain(|files| !files.is_empty());
        env_files.dedup();
        if env_files == [[Path::new(DOTENV)]] {
            env_files.clear();
        }
        Some(Reference { name: name.to_owned(), origin: Origin { directory, env_files, file, is_raw } }.to_string())
    }

    /// Returns the text to insert for a variable of the host or `.env`.
    pub(super) fn insertion(&self, name: &str) -> Option<String> {
        let value = self.variable(name)?;
        let reference = self.reference(name, None, false).filter(|_| self.is_secret(name, &value));
        Some(reference.unwrap_or_else(|| self.store(name, value)))
    }

    /// Notes that a value from outside the Compose files is inserted as it is.
    pub(super) fn store(&self, name: &str, value: String) -> String {
        self.stored.borrow_mut().insert((name.to_owned(), value.clone()));
        value
    }

    /// Returns the text to insert for an entry of an environment file.
    pub(super) fn entry(&mut self, name: &str, value: String, file: &Path, is_raw: bool) -> String {
        let reference = self.reference(name, Some(file), is_raw);
        let is_secret = self.is_secret(name, &value);
        let Some((reference, secrets)) = reference.zip(self.secrets.as_mut()) else {
            // In `.env`, a variable that contains a secret is one too.
            let used = self.stored.take();
            self.ingredients.entry(name.to_owned()).or_default().extend(used.iter().map(|(used, _)| used.clone()));
            if used.iter().any(|(used, value)| self.is_secret(used, value)) {
                self.derived.insert(name.to_owned());
            }
            return value;
        };
        if value.starts_with(SECRET_PREFIX) && value.find('}') == Some(value.len() - 1) {
            return value;
        }
        // The file alone gives another value if the entry uses the service's other variables.
        let is_reproducible = is_secret && secrets.reveal(&reference).ok() == secrets.reveal(&value).ok();
        if is_reproducible { reference } else { self.store(name, value) }
    }

    /// Reads `environment`.
    pub(super) fn environment(&mut self, node: &Node) -> Result<Vec<(Spanned, Option<Spanned>)>, Error> {
        let assignments = self.masked(|reader| reader.assignments(node))?;
        if assignments.iter().all(|(name, _)| !name.value.contains(SECRET_PREFIX)) {
            return Ok(assignments);
        }
        // A name cannot be a reference.
        let both = assignments.into_iter().zip(self.assignments(node)?);
        Ok(both.map(|(masked, plain)| if masked.0.value.contains(SECRET_PREFIX) { plain } else { masked }).collect())
    }

    /// Splits a command, as [`scalars::words`] would with the secrets in place.
    pub(super) fn split(&mut self, line: &str) -> Option<(Vec<String>, Option<char>)> {
        let Some(secrets) = &mut self.secrets else { return scalars::words(line) };
        // The caller's own substitution reports an invalid reference.
        let Ok(revealed) = secrets.reveal(line) else { return scalars::words(line) };
        let (expected, operator) = scalars::words(&revealed)?;
        let words = scalars::words(line).map(|(words, _)| words);
        // Spaces and quotes in a secret change the words.
        let words = words.filter(|words| secrets.reveal_command(words).is_ok_and(|words| words == expected));
        Some((words.unwrap_or_else(|| vec![SPLIT.to_owned(), line.to_owned()]), operator))
    }
}
