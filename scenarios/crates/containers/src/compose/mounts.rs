//! Reads the entries of a service's `volumes` and `tmpfs`.

use std::path::{Path, PathBuf};

use super::reader::{Keys, Reader, get, require};
use super::scope::clean;
use super::yaml::{Node, Value};
use super::{Error, Mount, MountSource, Spanned};

const LONG: Keys =
    Keys { read: "type source target read_only bind volume tmpfs", ignored: "consistency image", warned: "" };

/// The options of each type.
const OPTIONS: [(&str, Keys); 3] = [
    (
        "bind",
        Keys { read: "", ignored: "selinux", warned: "create_host_path=true propagation=rprivate recursive=enabled" },
    ),
    ("volume", Keys { read: "nocopy subpath", ignored: "labels", warned: "" }),
    ("tmpfs", Keys { read: "", ignored: "", warned: "size mode" }),
];

/// The options that are simulated, or concern only the host.
const MODES: &str = "ro rw nocopy z Z U O cached delegated consistent private rprivate";

impl Reader<'_> {
    /// Returns the target and the mount, unless its type is not simulated.
    pub(super) fn mount(&mut self, node: &Node) -> Result<Option<(String, Spanned<Mount>)>, Error> {
        if let Some(kind) = get(node, "type").map(|kind| self.text(kind)).transpose()?
            && ["cluster", "image", "npipe"].contains(&&*kind.value)
        {
            self.warn_ignored(&kind.at, &format!("a mount of the type `{}`", kind.value));
            return Ok(None);
        }
        let (target, mount) =
            if let Value::Map(_) = node.value { self.long_mount(node)? } else { self.short_mount(node)? };
        if !target.starts_with('/') {
            return Err(Error::new(&node.at, format!("the mount target `{target}` is not an absolute path")));
        }
        Ok(Some((clean(target.as_ref()).to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/"), node.with(mount))))
    }

    fn short_mount(&mut self, node: &Node) -> Result<(String, Mount), Error> {
        let text = self.text(node)?.value;
        let (source, target, modes) = match text.split(':').collect::<Vec<_>>()[..] {
            [target] => ("", target, "rw"),
            [source, target] if !source.is_empty() => (source, target, "rw"),
            [source, target, modes] if !source.is_empty() => (source, target, modes),
            _ => return Err(Error::new(&node.at, format!("expected `[SOURCE:]TARGET[:MODE]`, found `{text}`"))),
        };
        // Compose skips an option that it does not know.
        for mode in modes.split_terminator(',').filter(|mode| MODES.split(' ').all(|known| known != *mode)) {
            self.warn_ignored(&node.at, &format!("the mount option `{mode}`"));
        }
        let source = match source.chars().next() {
            None => MountSource::Anonymous,
            Some('.' | '/' | '~') => MountSource::Bind(self.host_path(source)),
            Some(_) => MountSource::Volume(source.to_owned()),
        };
        let has = |wanted| modes.split(',').any(|mode| mode == wanted);
        Ok((target.to_owned(), Mount { read_only: has("ro"), no_copy: has("nocopy"), ..Mount::of(source) }))
    }

    fn long_mount(&mut self, node: &Node) -> Result<(String, Mount), Error> {
        self.keys(node, &LONG)?;
        for (key, keys) in OPTIONS {
            if let Some(options) = get(node, key) {
                self.keys(options, &keys)?;
            }
        }
        let kind = self.text(require(node, "type")?)?;
        let source = get(node, "source").map_or(Ok(None), |source| self.optional_text(source))?;
        let read_only = self.flag(node, "read_only", false)?;
        let no_copy = get(node, "volume").map_or(Ok(false), |options| self.flag(options, "nocopy", false))?;
        let source = match (&*kind.value, source) {
            ("volume", Some(name)) => MountSource::Volume(name.value),
            ("bind", Some(path)) => MountSource::Bind(self.host_path(&path.value)),
            ("bind", None) => return Err(Error::new(&kind.at, "a bind mount needs a `source`")),
            ("tmpfs", Some(source)) => return Err(Error::new(&source.at, "a tmpfs mount has no `source`")),
            ("volume", None) => MountSource::Anonymous,
            ("tmpfs", None) => MountSource::Tmpfs,
            (other, _) => return Err(Error::new(&kind.at, format!("the mount type `{other}` is not supported"))),
        };
        if read_only && source == MountSource::Tmpfs {
            self.warn_ignored(&node.at, "the tmpfs option `ro`");
        }
        let subpath = get(node, "volume").and_then(|options| get(options, "subpath"));
        let subpath = subpath.map_or(Ok(None), |path| self.optional_text(path))?.map(|path| path.value);
        Ok((self.text(require(node, "target")?)?.value, Mount { read_only, no_copy, subpath, ..Mount::of(source) }))
    }

    /// Reads `TARGET[:OPTIONS]`. Returns the target and the mount.
    pub(super) fn tmpfs(&mut self, text: &Spanned) -> (String, Spanned<Mount>) {
        let (target, options) = text.value.split_once(':').unwrap_or((&text.value, ""));
        for option in options.split(',').filter(|option| !["", "rw", "exec", "mode=1777"].contains(option)) {
            self.warn_ignored(&text.at, &format!("the tmpfs option `{option}`"));
        }
        (target.to_owned(), text.with(Mount::of(MountSource::Tmpfs)))
    }

    /// Expands a leading `~`, or makes a path relative to the first Compose file.
    pub(super) fn host_path(&self, path: &str) -> PathBuf {
        match (Path::new(path).strip_prefix("~"), self.variable("HOME")) {
            (Ok(rest), Some(home)) => Path::new(&home).join(rest),
            _ => self.scope.directory.join(path),
        }
    }
}
