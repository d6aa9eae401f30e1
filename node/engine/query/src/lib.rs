//! Computes the reports of a site from its cells. This is *query*, the last stage of the data flow.
//!
//! A request in the format of Plausible's Stats API v2 is validated and turned into a plan. The plan's spans are
//! counted from rollups and hot rows, and the resulting rows are sorted and labelled. The crate deliberately does not
//! depend on HTTP, gRPC, keys, clocks, actors or stores: the caller passes in a site's state ([`ReplicaView`]), a reader
//! for its rows, and the current time.

mod analysis;
mod buckets;
mod cache;
mod calendar;
mod cells;
mod change;
mod comparison;
mod consistency_token;
mod count;
mod count_sales;
mod count_sums;
mod count_visits;
mod countries;
mod csv;
mod dimension;
mod engine;
mod error;
mod expired;
mod filter;
mod groups;
mod imported;
mod lane;
mod matching;
mod metric;
mod metric_value;
mod order;
mod order_attributes;
mod paired_buckets;
mod period;
mod plan;
mod processor_shares;
mod re2;
mod realtime;
mod replica_position;
mod reports;
mod request;
mod result_cache;
mod sales_metric;
mod sales_rows;
mod segments;
mod shift;
mod source;
mod span_scan;
mod stats_v1;
mod unicode;

pub use analysis::{check_funnel, parse_analysis, resolve_analysis_segments};
pub use consistency_token::{ConsistencyToken, ReadPosition};
pub use countries::countries;
pub use csv::{escape_formula, named_cells_to_csv, table as csv_table, to_csv};
pub use dimension::dimension_name;
pub use engine::{ReportEngine, ReportMemory};
pub use error::QueryError;
pub use imported::day_number;
pub use re2::regex_from_re2;
pub use realtime::realtime_visitors;
pub use replica_position::ReplicaPosition;
pub use request::parse_query;
pub use segments::{check_segment, resolve_segments};
pub use source::{GoalInfo, ReplicaView, SiteInfo};
pub use stats_v1::{StatsV1, StatsV1Endpoint};
