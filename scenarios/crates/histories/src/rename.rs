//! The option `--rename`: maps a history's operation names to those of a model.

/// One `OLD=NEW` pair.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rename {
    old: String,
    new: String,
}

impl Rename {
    /// Parses `OLD=NEW`. Either name may be written as a keyword.
    ///
    /// # Errors
    /// If a name is missing.
    pub fn parse(text: &str) -> Result<Rename, &'static str> {
        let name = |name: &str| Some(name.trim().trim_start_matches(':').to_owned()).filter(|name| !name.is_empty());
        let rename = text.rsplit_once('=').and_then(|(old, new)| Some(Rename { old: name(old)?, new: name(new)? }));
        rename.ok_or("expected `OLD=NEW`, such as `set=write` or `0=get`")
    }
}

/// Returns the new name of an operation, if it has one. Case is ignored, because some readers
/// convert names to lower case. The last matching pair applies.
pub(super) fn renamed<'a>(renames: &'a [Rename], f: &str) -> Option<&'a str> {
    renames.iter().rfind(|rename| rename.old.eq_ignore_ascii_case(f)).map(|rename| rename.new.as_str())
}
