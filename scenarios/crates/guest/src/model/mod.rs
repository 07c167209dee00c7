//! Pure models of the kernel's objects. They know no process, and get the time as an argument.

pub(crate) mod abi;
pub(crate) mod client;
pub(crate) mod clock;
pub(crate) mod counters;
pub(crate) mod device;
pub(crate) mod disk;
pub(crate) mod duplicate;
pub(crate) mod epoll;
pub(crate) mod file;
pub(crate) mod flow;
pub(crate) mod inotify;
pub(crate) mod listing;
pub(crate) mod metadata;
pub(crate) mod netlink;
pub(crate) mod network;
pub(crate) mod options;
pub(crate) mod packet;
pub(crate) mod pipe;
pub(crate) mod probe;
pub(crate) mod scheduler;
pub(crate) mod socket;
mod tcp;
pub(crate) mod unix;
pub(crate) mod watch;
mod wire;

#[cfg(test)]
mod network_tests;
#[cfg(test)]
mod tests;
