//! The parts of a machine's state. They depend on no handler, and not on the kernel that owns them.

pub(super) mod call;
pub(super) mod console;
pub(super) mod credentials;
pub(super) mod descriptors;
pub(super) mod exposure;
pub(super) mod family;
pub(super) mod files;
pub(super) mod ipc;
pub(super) mod load;
pub(super) mod locks;
pub(super) mod processor;
pub(super) mod procfs;
pub(super) mod refusals;
pub(super) mod ring;
pub(super) mod settings;
pub(super) mod sockets;
pub(super) mod task;
pub(super) mod timers;
pub(super) mod tunables;
pub(super) mod usage;
