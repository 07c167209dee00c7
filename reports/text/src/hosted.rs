//! Recognizes the runs of hosted nodes. Traces and results name only their protocol.

/// The protocol of all hosted nodes.
pub const HOSTED_PROTOCOL: &str = "program";

pub(crate) fn is_hosted(protocol: &str) -> bool {
    protocol == HOSTED_PROTOCOL
}
