//! Event collection and enrichment. Input from browsers, servers and log files is converted to events, or dropped with
//! a reason.
//!
//! A *dialect* parses one input format into [`Hit`]s. The *pipeline*, an ordered list of steps, converts each hit into
//! a [`ringtail_proto::Event`]. [`Gateway`] submits the events to an [`EventSink`] (the router) and returns their
//! outcomes.
//!
//! This crate does not depend on how events are replicated or counted. It gets sites and keys from a [`SiteLookup`] and
//! the time from a [`Clock`](ringtail_runtime::Clock). Raw IP addresses exist only in requests and in bounded in-memory
//! caches; they never appear in logs, metrics, files or events.

mod address;
mod agents;
mod allowance;
mod batch;
mod batch_order;
mod body;
mod channel;
mod cities;
mod counters;
mod countries;
mod dialect;
mod dialects;
mod enricher;
mod error;
mod event_ids;
mod gateway;
mod hit;
mod http;
mod ignored_events;
mod ignored_fields;
mod ignored_referrers;
mod imported_names;
mod importer;
mod intake;
mod page;
mod pipeline;
mod place_names;
mod placeholders;
mod plain_beacon;
mod plain_url;
mod privacy;
mod rate;
mod recent_drops;
mod request_context;
mod responses;
mod salts;
mod sdk;
mod sender;
mod settings;
mod shared_ids;
mod sink;
mod site_rules;
mod sites;
mod sources;
mod spammers;
mod steps;
mod untrusted_proxies;
mod worker_cache;

/// The built-in lists that enrichment uses, as JSON with the package, version and date of each.
pub const LISTS: &str = include_str!("../data/lists.json");

pub use address::{Network, TrustedProxies};
pub use agents::StatedDevice;
pub use allowance::{CountRequests, MonthlyAllowance};
pub use batch::CommittedBatch;
pub use body::{Encoding, inflate};
pub use cities::{CityDatabase, CityDatabaseError};
pub use dialects::collector::CollectorService;
pub use dialects::collector_messages::LimitedMessages;
pub use dialects::pixel::PIXEL;
pub use dialects::{collect_paths, configure, vendor_paths};
pub use error::CollectError;
pub use event_ids::{keyless_event_id, parse_event_id};
pub use gateway::Gateway;
pub use hit::{Hit, PrivacySignals};
pub use http::allow_requested_headers;
pub use ignored_events::IgnoredEvents;
pub use ignored_fields::IgnoredFields;
pub use imported_names::ImportedNames;
pub use importer::{
    EventFileChunk, EventFileImporter, ImportChunk, ImportOptions, Importer, LineSkipReason,
    RecordTally,
};
pub use page::stored_page_name;
pub use plain_beacon::{ParseOutcome, PlainBeacon, PlainBeacons};
pub use rate::{BucketTable, Rate, RateBucket};
pub use request_context::RequestContext;
pub use responses::{EventsResponse, PlausibleResponse};
/// A custom log format for [`ImportOptions`].
pub use ringtail_access_log::LogPattern;
pub use salts::{ImportKey, Salts, SaltsError};
pub use settings::GatewaySettings;
pub use sink::{EventSink, SinkError, SinkSubmission};
pub use site_rules::{SiteRules, SiteRulesInput, without_www};
pub use sites::{HostProof, KeyGrant, SiteLookup, SourceMatch};
pub use steps::visitor::{hash_client_id, order_client_id};
