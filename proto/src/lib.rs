//! Types shared by all Ringtail crates: ids, events, wire and stored messages, row keys, drop reasons and error kinds.
//!
//! This crate performs no I/O, reads no clock and contains no processing logic.

mod attributes;
mod drop_reason;
mod durability;
mod error_kind;
mod event;
mod event_role;
mod exchange_rate;
mod extras;
mod feature;
mod guest_scope;
mod ids;
mod import_period;
mod memory_budget;
mod order_details;
mod page_name;
mod page_pattern;
mod placeholder;
mod presence;
mod quota;
mod row;
mod site_config;
pub mod stored;
pub mod subject_hash;
mod tenant;
mod text;
mod vendor;
mod verdict;
mod visit;
pub mod wire;

pub use attributes::{Acquisition, AttributeGroup, ClientInfo, Geo, StoredField};
pub use drop_reason::DropReason;
pub use durability::Durability;
pub use error_kind::ErrorKind;
pub use event::{CurrencyCode, EVENT_AGE_HOURS_MAX, Event, EventFlags, QUEUED_DAYS_MAX, Revenue};
pub use event_role::EventRole;
pub use exchange_rate::{ExchangeRate, RateTable};
pub use extras::{EventExtras, EventItem, EventRate};
pub use feature::{FEATURE_LEVEL, Feature};
pub use guest_scope::StoredGuestScope;
pub use ids::{
    EventId, Generation, GroupId, HourStart, LogIndex, NodeId, SiteGeneration, SiteId, Slot,
    UnixMillis, VisitorId,
};
pub use import_period::ImportPeriod;
pub use memory_budget::{MemoryBudget, OutOfMemory, Reservation};
pub use order_details::{OrderDetails, OrderStatus};
pub use page_name::page_name;
pub use page_pattern::{matches_page, matches_page_exactly};
pub use placeholder::{is_placeholder_before_order_records, is_placeholder_id};
pub use presence::{Presence, PresenceEvidence};
pub use quota::{Quota, QuotaLimit};
pub use row::{RowReadError, RowReader, RowWrite, SiteRow};
pub use site_config::{InvalidSetting, SettingsSchema, SiteConfig};
pub use tenant::Tenant;
pub use text::{Text, strings_equal};
pub use vendor::{SecretPlacement, Vendor};
pub use verdict::Verdict;
pub use visit::{VisitAttributes, VisitPart, VisitTotals};
