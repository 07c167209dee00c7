//! Traces of single runs: writes them, reads them back, and names the faults that were active.

pub mod active_faults;
mod cut_short;
mod inspected;
mod properties;
pub mod trace_writer;
pub mod traced_run;
