//! A seeded workload whose events are known in advance, so that counts can be predicted.

mod driver;
mod generator;
mod grpc;
mod ledger;

use jiff::Timestamp;
use uuid::Uuid;

pub use driver::{NodeEndpoint, WorkloadDriver, WorkloadDriverOptions};
pub use generator::{WorkloadGenerator, WorkloadOptions};
pub use ledger::{EventLedger, EventOutcome, LedgerEntry};

/// A site of the workload. Its UTC offset is fixed, so that local hours can be computed without a time zone database.
#[derive(Clone, Debug)]
pub struct WorkloadSite {
    /// The site's domain.
    pub domain: String,
    /// The IANA name of the site's time zone.
    pub timezone: &'static str,
    /// The time zone's UTC offset, which is the same all year.
    pub offset_minutes: i64,
}

impl WorkloadSite {
    /// Returns three sites: one in UTC, one with a half-hour offset and one with a 45-minute offset.
    #[must_use]
    pub fn standard_sites() -> Vec<Self> {
        [
            ("utc", "UTC", 0),
            ("kolkata", "Asia/Kolkata", 330),
            ("kathmandu", "Asia/Kathmandu", 345),
        ]
        .into_iter()
        .map(|(name, timezone, offset_minutes)| Self {
            domain: format!("{name}.example"),
            timezone,
            offset_minutes,
        })
        .collect()
    }
}

/// The events of one request, all of one site, one page and one UTC hour. The page is unique to the batch, so a query
/// by page shows whether the batch was counted.
#[derive(Clone, Debug)]
pub struct WorkloadBatch {
    /// The batch's position in the plan.
    pub number: u64,
    /// The site's domain.
    pub domain: String,
    /// The batch's events.
    pub events: Vec<PlannedEvent>,
    /// Whether the client retries if it gets no response. Otherwise the outcome stays unknown.
    pub is_retried: bool,
    /// Whether the client loses the response and sends the batch again after the next restart.
    pub loses_response: bool,
}

impl WorkloadBatch {
    /// Returns the path of the batch's page.
    #[must_use]
    pub fn page(&self) -> String {
        format!("/batch/{}", self.number)
    }

    /// Returns the URL of the batch's page.
    #[must_use]
    pub fn url(&self) -> String {
        format!("https://{}{}", self.domain, self.page())
    }

    /// Returns the number of page views in the batch.
    #[must_use]
    pub fn pageviews(&self) -> u64 {
        let pageviews = self
            .events
            .iter()
            .filter(|event| event.name == PlannedEventName::Pageview);
        pageviews.count() as u64
    }
}

/// One event of the plan.
#[derive(Clone, Debug)]
pub struct PlannedEvent {
    /// The event id, which is the same in every attempt.
    pub id: Uuid,
    /// The visitor's number within the site.
    pub visitor: u32,
    /// The kind of event.
    pub name: PlannedEventName,
    /// The time of the event.
    pub time: Timestamp,
}

impl PlannedEvent {
    /// Returns the visitor id that the client sends.
    #[must_use]
    pub fn visitor_name(&self) -> String {
        format!("visitor-{}", self.visitor)
    }

    /// Returns the order that the event states. Every custom event is the purchase of a visitor who has logged in.
    #[must_use]
    pub fn order(&self) -> Option<PlannedOrder> {
        (self.name == PlannedEventName::Custom).then(|| PlannedOrder {
            id: self.id.to_string(),
            // Each user has two devices.
            user: format!("user-{}", self.visitor / 2),
            amount: self.visitor + 1,
        })
    }
}

/// The order of a planned event.
#[derive(Clone, Debug)]
pub struct PlannedOrder {
    /// The order id.
    pub id: String,
    /// The buyer's user id.
    pub user: String,
    /// The amount in whole US dollars.
    pub amount: u32,
}

/// The kinds of event in the plan. Both are interactive and both start visits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlannedEventName {
    /// A page view.
    Pageview,
    /// A custom event.
    Custom,
}
