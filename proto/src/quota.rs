//! The limits that the operator sets for sites and teams.

use serde::{Deserialize, Serialize};

use crate::{InvalidSetting, SettingsSchema};

/// The limits of one tenant. A number is 0 if there is no limit. The HTTP reference describes each field.
///
/// Field names are a stored format. Replicas read some limits while they apply the metadata log, so the default of a
/// released field must never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Quota {
    /// Whether the site's events are dropped and its keys and links are rejected.
    pub suspended: bool,
    /// Whether the site's own keys may give it any free domain.
    pub may_claim_domains: bool,
    /// Events per second and node. `None` leaves the limit to the node's settings.
    pub events_per_second: Option<u32>,
    /// Counted events per calendar month.
    pub events_per_month: u64,
    /// The longest retention of individual events.
    pub retention_days: u32,
    /// Subscriptions and exports per node.
    pub subscriptions: u32,
    /// Streams of current visitors per node.
    pub realtime_streams: u32,
    /// Postgres connections per node.
    pub sql_connections: u32,
    /// Running SQL statements per node.
    pub sql_statements: u32,
    /// Chunks of imports that a node processes at the same time.
    pub import_chunks: u32,
    /// Unused sign-in links per node.
    pub sign_in_links: u32,
    /// Administrative changes per minute and node.
    pub changes_per_minute: u32,
    /// Unfinished erasures.
    pub erasures: u32,
    /// Stored keys.
    pub keys: u32,
    /// Records in the audit log.
    pub audit_records: u32,
    /// Sites. `None` leaves the limit to the node's settings.
    pub sites: Option<u32>,
    /// Running reports per node.
    pub reports: u32,
    /// The total size of segments, links, alerts and other site records.
    pub record_bytes: u64,
    /// Attempts to deliver an email or a webhook per clock hour and node.
    pub notifications_per_hour: u32,
}

/// A limit of the [`Quota`] that several sites can share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaLimit(&'static str);

/// Declares a constant for each field. A name that is not a field does not compile.
macro_rules! quota_limits {
    ($($constant:ident = $field:ident,)+) => {
        impl QuotaLimit {
            $(
                #[doc = concat!("The limit [`Quota::", stringify!($field), "`].")]
                pub const $constant: Self = {
                    let _ = std::mem::offset_of!(Quota, $field);
                    Self(stringify!($field))
                };
            )+
        }
    };
}

quota_limits! {
    AUDIT_RECORDS = audit_records,
    CHANGES_PER_MINUTE = changes_per_minute,
    ERASURES = erasures,
    EVENTS_PER_MONTH = events_per_month,
    EVENTS_PER_SECOND = events_per_second,
    IMPORT_CHUNKS = import_chunks,
    KEYS = keys,
    NOTIFICATIONS_PER_HOUR = notifications_per_hour,
    REALTIME_STREAMS = realtime_streams,
    RECORD_BYTES = record_bytes,
    REPORTS = reports,
    SIGN_IN_LINKS = sign_in_links,
    SITES = sites,
    SQL_CONNECTIONS = sql_connections,
    SQL_STATEMENTS = sql_statements,
    SUBSCRIPTIONS = subscriptions,
}

impl QuotaLimit {
    /// Returns the name of the limit in the API and in stored overrides.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.0
    }
}

impl Quota {
    /// The longest retention that can be set, which is a hundred years.
    pub const RETENTION_DAYS_MAX: u32 = 36_525;
}

impl Default for Quota {
    fn default() -> Self {
        Self {
            suspended: false,
            may_claim_domains: false,
            events_per_second: None,
            events_per_month: 0,
            retention_days: 0,
            subscriptions: 8,
            realtime_streams: 500,
            sql_connections: 64,
            sql_statements: 8,
            import_chunks: 4,
            sign_in_links: 100,
            changes_per_minute: 600,
            erasures: 250,
            keys: 1_000,
            audit_records: 1_000,
            sites: None,
            reports: 32,
            record_bytes: 8 << 20,
            notifications_per_hour: 300,
        }
    }
}

impl SettingsSchema for Quota {
    const LEVELS: &'static [(&'static str, u32)] = &[];

    fn validate(&self) -> Result<(), InvalidSetting> {
        if self.retention_days <= Self::RETENTION_DAYS_MAX {
            return Ok(());
        }
        Err(InvalidSetting {
            name: "retention_days",
            reason: format!("it is more than {}", Self::RETENTION_DAYS_MAX),
        })
    }
}
