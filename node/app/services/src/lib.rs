//! The features of a node, independent of any protocol. Each feature has one module.
//!
//! A service checks the caller's permissions, talks to the cluster and returns a result or an [`ApiError`]. The HTTP and
//! gRPC handlers in `node/interface/api` only translate requests and responses. [`NodeServices`] builds all services of a node and starts
//! their background jobs.

pub mod access;
pub mod accounts;
pub mod admin;
pub mod analyses;
pub mod archive;
pub mod authority;
mod backfill;
pub mod backups;
pub mod data_api;
mod decimal;
pub mod erasure;
mod error;
#[cfg_attr(not(feature = "forecast"), path = "forecast/disabled.rs")]
pub mod forecast;
pub mod imports;
pub mod ingest;
mod jobs;
mod log_flush;
pub mod lookup;
#[cfg_attr(not(feature = "mirror"), path = "mirror/disabled.rs")]
pub mod mirror;
mod overview;
mod paging;
mod peer_queries;
pub mod quotas;
pub mod rates;
pub mod read_path;
pub mod realtime;
mod registry;
pub mod reports;
pub mod reprocess;
mod retention;
pub mod ring;
pub mod scrub;
pub mod setup_check;
mod shared_sources;
pub mod status;
pub mod subscriptions;
mod wire;

pub use error::ApiError;
pub use registry::{NodeServices, ServiceDeps};
