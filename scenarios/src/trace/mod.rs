//! Traces of single runs: writes them, reads them back, and names the faults that were active.

pub(crate) mod active_faults;
mod cut_short;
mod inspected;
mod properties;
pub(crate) mod trace_writer;
pub(crate) mod traced_run;
