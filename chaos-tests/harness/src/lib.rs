//! A black-box test harness for the real binary: seeded workloads with predicted counts, node processes and checkers.
//!
//! The harness only sends events and reads reports through the public APIs. It deliberately shares no counting code
//! with the product and implements visits independently, from their definition. The outcome of an event that got no
//! response is *unknown*, never *absent*.

pub mod checkers;
pub mod client;
pub mod data_files;
pub mod file_damage;
pub mod process;
pub mod report_queries;
pub mod ring_client;
pub mod sample_log;
pub mod workload;
