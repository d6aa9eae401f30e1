//! The `ringtail` binary: configuration, listeners, telemetry and the wiring of all other crates.
//!
//! This crate is the composition root. The features are in `node/app/services`, their HTTP and gRPC handlers in `node/interface/api`,
//! and ring membership in `cluster/membership`.

mod acme;
mod certificate;
mod cli;
mod config;
mod disk_watch;
mod exit;
pub mod faults;
mod file_limit;
mod frontend;
mod in_process;
mod jobs;
mod memory;
mod notify;
mod proxy_protocol;
mod recover;
mod reload;
mod restore;
mod serve;
mod shutdown;
#[cfg_attr(not(feature = "sql"), path = "sql/disabled.rs")]
mod sql;
mod telemetry;
mod wiring;

pub use cli::run;
pub use in_process::InProcessNode;
