//! Runs real nodes under load and faults, then checks their counts against the workload's predictions.
//!
//! [`run`] kills and restarts a single node. [`ring`] also injects network, disk and clock faults into a ring. The workload,
//! the checkers and the node processes come from `ringtail-harness`.

mod monotonic_reads;
pub mod ring;
pub mod run;
pub mod steady;
