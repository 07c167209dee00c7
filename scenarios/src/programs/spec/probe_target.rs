//! The ports and paths that probes request.

use std::fmt;

const MAX_PATH: usize = 200;

/// The suffix of a target that allows rejections.
const REJECTION: &str = " 4xx";

/// A port, with the path of a `GET` request if it speaks HTTP.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::programs) struct Target {
    pub(in crate::programs) port: u16,
    pub(in crate::programs) path: Option<String>,
    /// Whether a status from 400 to 499 is normal, as for an API without a root page.
    pub(in crate::programs) allows_rejection: bool,
}

impl Target {
    /// Reads `PORT`, `PORT/PATH` or `PORT/PATH 4xx`.
    pub(in crate::programs) fn parse(text: &str) -> Option<Target> {
        let allows_rejection = text.ends_with(REJECTION);
        let text = text.strip_suffix(REJECTION).unwrap_or(text);
        let (port, path) = text.split_at(text.find('/').unwrap_or(text.len()));
        let port = port.parse().ok().filter(|port| *port > 0)?;
        let path = Some(path).filter(|path| !path.is_empty());
        path.is_none_or(is_path).then(|| Target { port, path: path.map(str::to_owned), allows_rejection })
    }

    pub(in crate::programs) fn describe(&self) -> String {
        match &self.path {
            Some(path) => format!("`GET {path}` on port {}", self.port),
            None => format!("port {}", self.port),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let suffix = if self.allows_rejection { REJECTION } else { "" };
        write!(f, "{}{}{suffix}", self.port, self.path.as_deref().unwrap_or_default())
    }
}

pub(in crate::programs) fn is_path(text: &str) -> bool {
    text.starts_with('/') && text.len() <= MAX_PATH && text.bytes().all(|byte| byte.is_ascii_graphic())
}
