//! Google's Data API (v1beta), translated into report queries. This belongs to *query*, the last stage of the data flow.
//!
//! A request is validated into a plan. The plan becomes queries in the format of `/api/v2/query`, whose rows are
//! relabelled, filtered, sorted and paged as Google does. The crate deliberately counts no events itself, and knows
//! nothing of keys, clocks or replicas: the caller passes in a [`ReportBackend`] for a site that it has authorized.

mod calendar;
mod codec;
mod condition;
mod dimensions;
mod engine_filter;
mod error;
mod json;
mod metadata;
mod methods;
mod metrics;
mod order;
mod plan;
mod predicate;
mod ranges;
mod reader;
mod report;
mod table;
#[cfg(test)]
mod tests;
pub mod wire;

pub use error::DataApiError;
pub use json::{EnumEncoding, JsonResponse, parse_json_request};
pub use metadata::{CustomDefinitions, list_fields};
pub use methods::{batch_run_reports, property_id, run_realtime_report, run_report};
pub use reader::{DEVICES_NOTE, PropertyInfo, ReportBackend};
