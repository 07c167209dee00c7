//! The ports and paths that probes request.

use std::fmt;

const MAX_PATH: usize = 200;

/// The suffix of a target that gets HTTP requests only after the workload.
const DEFERRED: &str = " after-workload";

/// The responses that are normal for a target. Each level includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Tolerance {
    /// A success without a redirect.
    Direct,
    Redirects,
    /// Redirects that never end, as for a client without cookies.
    Loops,
    /// A status from 400 to 499, as for an API without a root page.
    Rejections,
    /// Status 429, which the probes themselves may cause.
    RateLimits,
}

impl Tolerance {
    const MARKED: [Tolerance; 4] = [Tolerance::Direct, Tolerance::Loops, Tolerance::Rejections, Tolerance::RateLimits];

    fn suffix(self) -> &'static str {
        match self {
            Tolerance::Direct => " 2xx",
            Tolerance::Redirects => "",
            Tolerance::Loops => " 3xx",
            Tolerance::Rejections => " 4xx",
            Tolerance::RateLimits => " 429",
        }
    }
}

/// A port, with the path of a `GET` request if it speaks HTTP.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Target {
    pub(crate) port: u16,
    pub(crate) path: Option<String>,
    pub(crate) tolerance: Tolerance,
    /// Whether it is probed only with TCP while a request could disturb the workload.
    pub(crate) is_deferred: bool,
}

impl Target {
    pub(crate) fn tcp(port: u16) -> Target {
        Target { port, path: None, tolerance: Tolerance::Redirects, is_deferred: false }
    }

    /// Reads `PORT` or `PORT/PATH`, with the suffixes of its tolerance and its deferral.
    pub(crate) fn parse(text: &str) -> Option<Target> {
        let is_deferred = text.ends_with(DEFERRED);
        let text = text.strip_suffix(DEFERRED).unwrap_or(text);
        let marked = Tolerance::MARKED.into_iter().find_map(|level| Some((level, text.strip_suffix(level.suffix())?)));
        let (tolerance, text) = marked.unwrap_or((Tolerance::Redirects, text));
        let (port, path) = text.split_at(text.find('/').unwrap_or(text.len()));
        let port = port.parse().ok().filter(|port| *port > 0)?;
        let path = Some(path).filter(|path| !path.is_empty());
        path.is_none_or(is_path).then(|| Target { port, path: path.map(str::to_owned), tolerance, is_deferred })
    }

    /// Returns the target without the suffixes that only restrict it.
    pub(crate) fn for_report(&self) -> Target {
        Target { tolerance: self.tolerance.max(Tolerance::Redirects), is_deferred: false, ..self.clone() }
    }

    pub(crate) fn describe(&self) -> String {
        match &self.path {
            Some(path) => format!("`GET {path}` on port {}", self.port),
            None => format!("port {}", self.port),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deferral = if self.is_deferred { DEFERRED } else { "" };
        write!(f, "{}{}{}{deferral}", self.port, self.path.as_deref().unwrap_or_default(), self.tolerance.suffix())
    }
}

pub(crate) fn is_path(text: &str) -> bool {
    text.starts_with('/') && text.len() <= MAX_PATH && text.bytes().all(|byte| byte.is_ascii_graphic())
}
