//! Reports of a site, from cells: the last stage of the flow, *query*.
//!
//! A request in the shape of Plausible's Stats API v2 becomes a plan in which every word is
//! understood, the plan's spans are counted from pages and hot rows, and the rows are ordered and put into words.
//! The crate deliberately knows nothing of HTTP, gRPC, keys, clocks, actors or stores: it is given a site's state
//! ([`SiteSource`]), a reader of its rows, and what time it is.

mod answer;
mod answer_cache;
mod buckets;
mod cache;
mod calendar;
mod cells;
mod comparison;
mod count;
mod count_sums;
mod count_visits;
mod countries;
mod csv;
mod dimension;
mod error;
mod filter;
mod lane;
mod matching;
mod metric;
mod money;
mod order;
mod period;
mod plan;
mod realtime;
mod reports;
mod request;
mod segments;
mod session;
mod shards;
mod source;
mod standing;
mod stats_v1;

pub use answer::QueryResponse;
pub use csv::{harmless as harmless_cell, table as csv_table, to_csv};
pub use error::QueryError;
pub use realtime::realtime_visitors;
pub use reports::Reports;
pub use request::{Include, Pagination, QueryRequest};
pub use segments::check_segment;
pub use session::{Seen, Session};
pub use source::{GoalInfo, Replica, SiteInfo, SiteSource};
pub use standing::Standing;
pub use stats_v1::{StatsV1, StatsV1Endpoint};
