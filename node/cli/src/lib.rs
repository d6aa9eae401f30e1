//! The command line that talks to a running node, and what all commands have in common: errors with exit codes, and how
//! results are printed.
//!
//! Place in the flow: outside of it, in front of the HTTP API. What it deliberately does not know: how a node works. So
//! it is compiled beside the cluster, and commands that open a node's data directory are in `node/server`.

mod alert;
mod archive;
mod audit;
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
mod output;
mod progress;
mod query;
mod record;
mod reprocess;
mod ring;
mod site;
mod site_settings;
mod status;
mod subscribe;
mod token;

pub use client::LocalNode;
pub use command::Command;
pub use documents::{group_document, groups_table, time_text};
pub use output::{Output, complain, field, remark};
pub use query::date_range;
