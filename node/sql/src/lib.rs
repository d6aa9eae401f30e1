//! SQL over events, visits and metrics, by the Postgres protocol and Arrow Flight SQL.
//!
//! Place in the flow: beside *query*. DataFusion plans and runs statements over the archive, the log and the sites'
//! state; `metrics` and `report` ask the node for reports, so that no metric has a second definition. All of it runs on
//! threads of low priority.
//!
//! It is the only crate that names DataFusion and the two protocols. It deliberately knows nothing of keys, of Raft and of
//! how a report is made: that is the [`Host`]'s.
//!
//! Methods of `async_trait` traits hold none of DataFusion's plans or states: the compiler would prove anew for each that
//! all of SQL's syntax tree is `Send`, which takes minutes.

mod casts;
mod catalog;
mod distributed;
mod engine;
mod error;
mod flight;
mod host;
mod limits;
mod local_time;
mod named_cast;
mod postgres;
mod runtime;
mod scan;
mod session;
mod statement;
mod tables;

pub use engine::{Engine, Options, PeerGuard};
pub use error::SqlError;
pub use host::{Caller, Host, Ring};
