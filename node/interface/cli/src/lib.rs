//! The CLI commands that call a running node, and the parts that all commands share: errors with exit codes, and output
//! formatting.
//!
//! The crate is a client of the HTTP API and does not depend on a node's internals, so it compiles in parallel with the
//! cluster crates. Commands that open a node's data directory are in `node/server`.

mod alert;
mod analysis;
mod archive;
mod audit;
mod authority;
mod backup;
mod choice;
mod client;
mod command;
mod dashboard;
mod documents;
mod erase;
mod event;
pub mod exit;
mod export;
mod filter;
mod forecast;
mod goal;
mod import;
mod key;
mod member;
mod output;
mod partitions;
mod probe;
mod progress;
mod query;
mod quota;
mod rates;
mod record;
mod reprocess;
mod ring;
mod site;
mod site_settings;
mod source;
mod status;
mod subscribe;
mod token;
mod user;
mod verify;

pub use client::LocalNode;
pub use command::ClientCommand;
pub use documents::{group_document, groups_table, time_text};
pub use output::{Output, field, print_error, print_note};
pub use query::date_range;
