//! Keeps secrets out of the services. A reference such as `${@secret:NAME}` takes the place of the
//! value, and [`Secrets`] finds the value again. No shell accepts this syntax, so no script has it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};
use std::path::{Path, PathBuf};

use super::reader::{MAX_TOTAL_BYTES, Reader, Variables};
use super::scope::DOTENV;
use super::{Error, Host, Spanned, scalars};

/// Begins a reference to a secret.
pub const SECRET_PREFIX: &str = "${@secret:";

/// The first word of a command whose second word is a line to split after the substitution.
pub(super) const SPLIT: &str = "${@split}";

/// These mark a secret anywhere in a name.
const PARTS: &str = "CREDENTIAL PASSPHRASE PASSWD PASSWORD PRIVATE SECRET SIGNING TOKEN WEBHOOK";

/// These are parts of harmless words too, as in `KEYSPACE`, so they must end a word.
const ENDINGS: &str = "AUTH AUTHORIZATION COOKIE CREDS DSN JWT KEY KEYS PASS PEPPER SALT _PAT _PW _PWD";

/// These are settings whatever their name, and a case must keep its settings.
const SWITCHES: [&str; 9] = ["", "0", "1", "false", "true", "no", "yes", "off", "on"];

pub(super) fn looks_secret(name: &str, value: &str) -> bool {
    let words = name.to_uppercase().replace(|letter: char| !letter.is_alphabetic(), "_") + "_";
    let value = value.to_lowercase();
    let has_password = |url: &str| url.split_once('@').is_some_and(|(user, _)| user.contains(':'));
    let is_secret_name = PARTS.split(' ').any(|part| words.contains(part))
        || ENDINGS.split(' ').any(|ending| words.contains(&format!("{ending}_")));
    let is_secret_value = value.split("://").skip(1).any(has_password)
        || ["private key-----", "password=", "secret=", "token="].iter().any(|part| value.contains(part));
    (is_secret_name || is_secret_value) && !SWITCHES.contains(&&*value)
}

/// Where the value of a variable is defined.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Origin {
    /// The directory of `.env`, relative to the scenario.
    pub(super) directory: PathBuf,
    /// The files that replace `.env`, as in a scope. `or:` begins a list, and `env:` continues it.
    pub(super) env_files: Vec<Vec<PathBuf>>,
    /// The `env_file`, relative to that directory.
    pub(super) file: Option<PathBuf>,
    pub(super) is_raw: bool,
}

/// Written as `${@secret:NAME,dir:deploy,file:app.env,raw}`. Only the name is required.
pub(super) struct Reference {
    pub(super) name: String,
    pub(super) origin: Origin,
}

/// Percent-encodes the bytes that have a meaning in a reference or a command.
fn encode(f: &mut fmt::Formatter<'_>, prefix: &str, text: &str) -> fmt::Result {
    f.write_str(prefix)?;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-/".contains(&byte);
    text.bytes().try_for_each(|byte| if is_plain(byte) { f.write_char(byte.into()) } else { write!(f, "%{byte:02x}") })
}

fn decode(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok().filter(|text| !text.is_empty())
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Origin { directory, env_files, file, is_raw } = &self.origin;
        encode(f, SECRET_PREFIX, &self.name)?;
        if !directory.as_os_str().is_empty() {
            encode(f, ",dir:", &directory.to_string_lossy())?;
        }
        for (list, files) in env_files.iter().enumerate() {
            for (index, file) in files.iter().enumerate() {
                encode(f, if list > 0 && index == 0 { ",or:" } else { ",env:" }, &file.to_string_lossy())?;
            }
        }
        if let Some(file) = file {
            encode(f, ",file:", &file.to_string_lossy())?;
        }
        f.write_str(if *is_raw { ",raw}" } else { "}" })
    }
}

impl Reference {
    /// Reads the text after [`SECRET_PREFIX`]. Also returns the rest.
    fn parse(text: &str) -> Option<(Reference, &str)> {
        let (inner, rest) = text.split_once('}')?;
        let mut fields = inner.split(',');
        let name = decode(fields.next()?)?;
        let mut origin = Origin::default();
        for field in fields {
            match field.split_once(':') {
                Some(("dir", path)) => origin.directory = decode(path)?.into(),
                Some(("env", path)) if !origin.env_files.is_empty() => {
                    origin.env_files.last_mut()?.push(decode(path)?.into())
                }
                Some(("env" | "or", path)) => origin.env_files.push(vec![decode(path)?.into()]),
                Some(("file", path)) => origin.file = Some(decode(path)?.into()),
                None if field == "raw" => origin.is_raw = true,
                _ => return None,
            }
        }
        Some((Reference { name, origin }, rest))
    }
}

/// Replaces references by the values that the host has now.
pub struct Secrets<'a> {
    host: &'a dyn Host,
    /// The directory of the scenario.
    pub(super) base: PathBuf,
    files: BTreeMap<Origin, Variables>,
    bytes: usize,
    /// The values that have been substituted.
    pub values: BTreeSet<String>,
    /// The files that have been read.
    pub paths: Vec<PathBuf>,
}

impl<'a> Secrets<'a> {
    /// The paths in references start from `base`.
    pub fn new(host: &'a dyn Host, base: &Path) -> Secrets<'a> {
        Secrets {
            host,
            base: base.to_owned(),
            files: BTreeMap::new(),
            bytes: 0,
            values: BTreeSet::new(),
            paths: Vec::new(),
        }
    }

    /// Substitutes the references in a text.
    ///
    /// # Errors
    /// If one is invalid or has no value. The error has no position.
    pub fn reveal(&mut self, mut rest: &str) -> Result<String, Error> {
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once(SECRET_PREFIX) {
            let invalid = || error("invalid reference to a secret").help("write `${@secret:NAME}`");
            let (reference, tail) = Reference::parse(after).ok_or_else(invalid)?;
            let value = self.value(&reference)?;
            self.bytes += value.len();
            if self.bytes > MAX_TOTAL_BYTES {
                return Err(error(format!("the secrets expand to more than {} MiB", MAX_TOTAL_BYTES >> 20)));
            }
            text.extend([before, &value]);
            self.values.insert(value);
            rest = tail;
        }
        Ok(text + rest)
    }

    /// Substitutes the references in the words of a command.
    ///
    /// # Errors
    /// As [`reveal`](Secrets::reveal), or if a value leaves a quote open.
    pub fn reveal_command(&mut self, words: &[String]) -> Result<Vec<String>, Error> {
        match words {
            [first, line] if first == SPLIT => {
                let split = scalars::words(&self.reveal(line)?);
                Ok(split.ok_or_else(|| error("the command has an unclosed quote"))?.0)
            }
            _ => words.iter().map(|word| self.reveal(word)).collect(),
        }
    }

    fn value(&mut self, Reference { name, origin }: &Reference) -> Result<String, Error> {
        let file = origin.file.as_ref().or(origin.env_files.iter().flatten().last());
        let path = self.base.join(&origin.directory).join(file.map_or(Path::new(DOTENV), PathBuf::as_path));
        if !self.files.contains_key(origin) {
            let unreadable =
                |cause: Error| error(format!("cannot read `{name}` from {}: {}", path.display(), cause.message));
            let variables = self.read(origin).map_err(unreadable)?;
            self.files.insert(origin.clone(), variables);
        }
        let in_file = self.files[origin].get(name).map(|value| value.value.clone());
        let in_environment = self.host.variable(name);
        // As in Compose, the environment overrides `.env`, but not an `env_file`.
        let value = if origin.file.is_some() { in_file.or(in_environment) } else { in_environment.or(in_file) };
        // CI systems pass a secret that a job may not read as an empty string.
        value.filter(|value| !value.is_empty()).ok_or_else(|| {
            let help = format!("cases do not store secrets; set it in the environment, or in {}", path.display());
            error(format!("the secret variable `{name}` has no value")).help(help)
        })
    }

    fn read(&mut self, origin: &Origin) -> Result<Variables, Error> {
        let mut reader = Reader::new(self.host, &self.base.join(&origin.directory), 0);
        let default = origin.env_files.is_empty().then(|| vec![DOTENV.into()]);
        for files in origin.env_files.iter().cloned().chain(default) {
            reader.add_defaults(&(0..0), files, false)?;
        }
        let mut variables = Variables::new();
        match &origin.file {
            Some(file) => {
                let file = Spanned { at: 0..0, value: reader.directory.join(file) };
                reader.env_file(&file, false, origin.is_raw, &Variables::new(), &mut variables)?;
            }
            None => variables.clone_from(&reader.scope.defaults),
        }
        self.paths.extend(reader.project.sources.into_iter().map(|source| source.path));
        Ok(variables)
    }
}

fn error(message: impl Into<String>) -> Error {
    Error::new(&(0..0), message)
}
