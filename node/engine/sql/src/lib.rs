//! SQL over events, visits and metrics, served through the Postgres protocol and Arrow Flight SQL.
//!
//! In the data flow this crate sits beside *query*. DataFusion plans and runs statements over the archive, the log and
//! the sites' state. The `metrics` table and the `report` function request reports from the node, so that no metric is
//! defined twice. Everything runs on low-priority threads.
//!
//! This is the only crate that depends on DataFusion and the two protocols. It deliberately knows nothing about keys,
//! Raft or how reports are computed; the [`SqlHost`] provides those.
//!
//! Methods of `async_trait` traits must not hold DataFusion plans or states. For each such method the compiler would
//! prove again that the entire SQL syntax tree is `Send`, which takes minutes.

mod casts;
mod catalog;
mod distinct_counts;
mod distributed;
mod engine;
mod error;
mod flight;
mod host;
mod limits;
mod local_time;
mod named_cast;
mod postgres;
mod read_ahead;
mod runtime;
mod scan;
mod semantics;
mod session;
mod statement;
mod tables;
mod zone_names;

pub use engine::{PeerGuard, SqlEngine, SqlEngineOptions};
pub use error::SqlError;
pub use host::{RingAccess, SqlCaller, SqlHost};
