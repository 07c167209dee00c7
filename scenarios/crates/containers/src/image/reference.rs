//! Image references, such as `postgres:15`.

use super::Error;

/// What Docker and Podman prepend to short names, in order.
const IMPLIED_PREFIXES: [&str; 4] = ["localhost/", "index.docker.io/", "docker.io/", "library/"];
const DEFAULT_TAG: &str = "latest";

/// A reference in its shortest form.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Reference<'a> {
    pub(super) repository: &'a str,
    pub(super) tag: &'a str,
    pub(super) digest: Option<&'a str>,
}

/// Returns whether a text has only the characters of a reference.
pub(super) fn is_valid(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-/:@".contains(letter))
}

pub(super) fn check(name: &str) -> Result<(), Error> {
    if is_valid(name) {
        return Ok(());
    }
    Err(Error::new(format!("`{name}` is not a valid image name")).help("start a path with `./`"))
}

/// Returns a name with the registry that Docker implies. Podman may have no default registry
/// (containers-registries.conf(5)).
pub(super) fn qualified(name: &str) -> String {
    match name.split_once('/') {
        Some((first, _)) if first.contains(['.', ':']) || first == "localhost" => name.to_owned(),
        Some(_) => format!("docker.io/{name}"),
        None => format!("docker.io/library/{name}"),
    }
}

/// Returns whether two names differ only in what Docker implies.
pub fn is_same_image(one: &str, other: &str) -> bool {
    Reference::parse(one) == Reference::parse(other)
}

/// Returns whether two names differ only in their separators.
pub(super) fn is_alike(one: &str, other: &str) -> bool {
    const SEPARATORS: [char; 5] = ['/', ':', '@', '_', '-'];
    one.split(SEPARATORS).eq(other.split(SEPARATORS))
}

impl Reference<'_> {
    pub(super) fn parse(text: &str) -> Reference<'_> {
        let (name, digest) = text.split_once('@').map_or((text, None), |(name, digest)| (name, Some(digest)));
        let (name, tag) = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((name, DEFAULT_TAG));
        let repository = IMPLIED_PREFIXES.iter().fold(name, |name, prefix| name.strip_prefix(prefix).unwrap_or(name));
        Reference { repository, tag, digest }
    }

    /// Returns the name of a file for this image, without an extension.
    pub(super) fn file_stem(&self) -> String {
        let version = self.digest.or(Some(self.tag).filter(|tag| *tag != DEFAULT_TAG));
        [self.repository].into_iter().chain(version).collect::<Vec<_>>().join("_").replace(['/', ':'], "_")
    }

    pub(super) fn matches_file(&self, stem: &str) -> bool {
        is_alike(stem, &self.file_stem())
            || match self.digest {
                // A digest identifies the image, whatever registry and tag precede it.
                Some(digest) => {
                    stem.get(stem.len().saturating_sub(digest.len())..).is_some_and(|end| is_alike(end, digest))
                }
                None => is_alike(stem, &format!("{}:{}", self.repository, self.tag)),
            }
    }
}
