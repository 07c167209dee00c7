//! Reduces the backtrace of a panic to the frames of the protocol.

use shaketable_sim::base::text::and_more;

/// Maximum number of frames that are shown.
const FRAMES: usize = 30;

/// A function with its source location, which is empty without debug information.
struct Frame<'a> {
    function: &'a str,
    location: String,
}

impl Frame<'_> {
    /// Returns whether it is in one of these modules, or its file in one of these folders.
    /// Names have no module if only line tables were built.
    fn is_in(&self, modules: &[&str], folders: &[&str]) -> bool {
        let function = self.function.trim_start_matches(['<', '&']);
        modules.iter().any(|module| function.starts_with(module))
            || folders.iter().any(|folder| self.location.contains(folder))
    }

    fn is_std(&self) -> bool {
        self.is_in(&["std::", "core::", "alloc::", "__rust", "rust_"], &["/rustc/", "/lib/rustlib/"])
    }

    fn is_simulator(&self) -> bool {
        self.is_in(&["shaketable_sim::"], &["/sim/src/", PACKAGED])
    }

    /// Returns whether it belongs to the event loop or to its callers.
    fn is_outer(&self) -> bool {
        self.is_in(
            &[
                "shaketable_sim::world::",
                "shaketable_core::runtime::",
                "shaketable_core::execution::",
                "shaketable_core::debug::panics::",
            ],
            &["/crates/core/src/runtime/", "/crates/core/src/execution/"],
        ) || (self.is_simulator() && self.location.contains("/src/world/"))
    }
}

/// The folder of the simulator if it comes from a registry.
const PACKAGED: &str = concat!("/shaketable-sim-", env!("CARGO_PKG_VERSION"), "/");

/// Returns the lines for a report, given the text of a `std::backtrace::Backtrace`.
pub(crate) fn trimmed(backtrace: &str) -> Vec<String> {
    let mut frames: Vec<Frame<'_>> = Vec::new();
    for line in backtrace.lines().map(str::trim) {
        match (line.strip_prefix("at "), frames.last_mut()) {
            (Some(location), Some(frame)) => frame.location = location.replace('\\', "/"),
            _ => {
                let numbered = line.split_once(": ").filter(|(number, _)| number.parse::<u32>().is_ok());
                frames.push(Frame { function: numbered.map_or(line, |(_, rest)| rest), location: String::new() });
            }
        }
    }
    let start = frames.iter().position(|frame| frame.function.contains("panic_with_hook")).unwrap_or(0);
    let inner = frames[start..].iter().skip_while(|frame| frame.is_std()).take_while(|frame| !frame.is_outer());
    let own: Vec<&Frame<'_>> = inner.filter(|frame| !frame.is_std() && !frame.is_simulator()).collect();
    let mut lines = vec!["Backtrace:".to_owned()];
    lines.extend(own.iter().take(FRAMES).map(|frame| match frame.location.trim_start_matches("./") {
        "" => format!("  {}", frame.function),
        location => format!("  {} at {location}", frame.function),
    }));
    lines.extend(and_more("  … ", own.len(), FRAMES).map(|more| more + " frames"));
    if own.is_empty() {
        lines.push("  (no frames outside the simulator)".to_owned());
    }
    if own.iter().all(|frame| frame.location.is_empty()) {
        lines.push(
            "  (source lines and inlined functions need `debug = \"line-tables-only\"` in the profile)".to_owned(),
        );
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_frames_of_the_protocol_remain() {
        let backtrace = "   0: shaketable_core::debug::panics::record_panic
   1: std::panicking::panic_with_hook
             at /rustc/abc/library/std/src/panicking.rs:850:13
   2: __rustc::rust_begin_unwind
   3: unwrap<u64>
             at /rustc/abc/library/core/src/option.rs:1016:21
      withdraw
             at ./src/store.rs:40:9
   4: after_sync<vault::Server>
             at /src/shaketable/sim/src/node/ctx.rs:181:9
   5: <vault::Server as shaketable_sim::node::Node>::on_request
             at ./src/server.rs:12:5
   6: on_request<vault::Server>
             at /src/shaketable/sim/src/world/typed/mod.rs:200:9
   7: vault::main
             at ./src/main.rs:4:5";
        let handler = "  <vault::Server as shaketable_sim::node::Node>::on_request at src/server.rs:12:5";
        assert_eq!(trimmed(backtrace), ["Backtrace:", "  withdraw at src/store.rs:40:9", handler]);
    }
}
