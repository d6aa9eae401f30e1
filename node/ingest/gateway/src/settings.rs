//! The operator's settings for event collection.

use serde::{Deserialize, Serialize};

use crate::{Rate, TrustedProxies};

/// Limits and trusted proxies of the collection endpoints. Every default is safe on the open internet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GatewaySettings {
    /// The networks whose `X-Forwarded-For` header is trusted. Default: none.
    pub trusted_proxies: TrustedProxies,
    /// The rate limit per site. Default: 50,000 events/s.
    pub site_rate: Rate,
    /// The rate limit per address for senders without a write key. Default: 5,000 events/s.
    pub address_rate: Rate,
    /// The maximum rate per site at which events dropped as bots or for a foreign origin are stored for reprocessing.
    /// Default: 600 a minute.
    pub stored_drops_rate: Rate,
    /// The maximum body size of a single event, after decompression. Default: 1 MB.
    pub event_body_bytes_max: usize,
    /// The maximum body size of a batch, after decompression. Default: 4 MB.
    pub batch_body_bytes_max: usize,
    /// The maximum ratio of a body's decompressed size to its compressed size. Default: 200.
    pub inflate_ratio_max: usize,
    /// The time limit for a client to send a body. Default: 15 s.
    pub body_read_ms_max: u64,
    /// The maximum number of events in one request. Default: 1,000.
    pub batch_events_max: usize,
    /// The maximum number of unacknowledged batches in one gRPC stream. Default: 64.
    pub stream_batches_max: usize,
    /// The maximum number of HTTP requests that have arrived in full and wait for their outcome. Default: 25,000.
    pub pending_requests_max: usize,
}

impl Default for GatewaySettings {
    fn default() -> Self {
        Self {
            trusted_proxies: TrustedProxies::default(),
            site_rate: Rate::per_second(50_000),
            address_rate: Rate::per_second(5_000),
            stored_drops_rate: Rate {
                events: 600,
                period_ms: 60_000,
                burst_events: 600,
            },
            event_body_bytes_max: 1_000_000,
            batch_body_bytes_max: 4_000_000,
            inflate_ratio_max: 200,
            body_read_ms_max: 15_000,
            batch_events_max: 1_000,
            stream_batches_max: 64,
            pending_requests_max: 25_000,
        }
    }
}
