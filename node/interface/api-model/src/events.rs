//! Stored events: lookup, subscription and export.

use std::{collections::BTreeMap, ops::Not};

use serde::{Deserialize, Serialize};

use crate::ApiTime;

/// Identifies the event to look up.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EventLookupParameters {
    /// The domain of the site.
    pub site: String,
    /// The event name. Required if the id is not a UUID.
    pub name: Option<String>,
}

/// The outcome of one event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EventDocument {
    /// The id of the event.
    pub id: String,
    /// `accepted` or `dropped`.
    pub verdict: String,
    /// Why the event was dropped.
    pub reason: Option<String>,
    /// The index of the log entry that first accepted the event.
    pub index: Option<u64>,
    /// The event, or null if it was dropped or cannot be read from the log or the archive.
    pub event: Option<LoggedEventDocument>,
    /// The visit of the event, if it is still known.
    pub visit: Option<EventVisitDocument>,
}

/// An event as the log holds it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LoggedEventDocument {
    /// The event name.
    pub name: String,
    /// The page path.
    pub page: String,
    /// The host of the page.
    pub hostname: String,
    /// When the event happened.
    pub time: ApiTime,
    /// When the event arrived.
    pub received: ApiTime,
}

/// The visit that contains an event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EventVisitDocument {
    /// The visitor's hash as 16 hexadecimal digits.
    pub visitor: String,
    /// The time of the first event.
    pub first: ApiTime,
    /// The time of the last event.
    pub last: ApiTime,
}

/// Selects the events to follow.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SubscribeParameters {
    /// The domain of the site. Without it, all sites are followed, which requires a global admin key.
    pub site: Option<String>,
    /// `first` (the default), `now`, or a cursor.
    pub from: Option<String>,
    /// Also sends duplicates and stored drops.
    #[serde(default)]
    pub every_verdict: bool,
}

/// Selects the events to export.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ExportParameters {
    /// A named period as in `date_range`, or two comma-separated dates. The default is `all`.
    #[serde(default = "all")]
    pub range: String,
}

fn all() -> String {
    "all".to_owned()
}

/// One line of a subscription or export. An error is always the last line.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(untagged)]
pub enum SubscriptionLine {
    /// An event.
    Event(Box<EventLine>),
    /// A position from which the subscription can resume.
    Cursor(CursorLine),
    /// The reason why the stream ends.
    Error(crate::ErrorBody),
}

/// A position in a subscription.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CursorLine {
    /// The `from` parameter that resumes after the preceding events, on any node.
    pub cursor: String,
}

/// An enriched event. Fields without a value are omitted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EventLine {
    /// The domain of the site.
    pub site: String,
    /// The id as 32 hexadecimal digits.
    pub id: String,
    /// Whether the event was accepted, a duplicate or dropped.
    pub verdict: String,
    /// When the event happened.
    pub time: ApiTime,
    /// When the event arrived.
    pub received: ApiTime,
    /// The event name.
    pub name: String,
    /// The visitor's hash as 16 hexadecimal digits.
    pub visitor: String,
    /// The page path.
    pub page: String,
    /// The host of the page.
    pub hostname: String,
    /// Whether the event ends a bounce.
    pub interactive: bool,
    /// Why the event was dropped.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub drop_reason: String,
    /// The user id that the client sent.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub user_id: String,
    /// The name of the browser.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub browser: String,
    /// The version of the browser.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub browser_version: String,
    /// The name of the operating system.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub os: String,
    /// The version of the operating system.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub os_version: String,
    /// The device class.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub device: String,
    /// The screen size class.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub screen: String,
    /// The language of the browser.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub language: String,
    /// The country code.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub country: String,
    /// The region.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub region: String,
    /// The city.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub city: String,
    /// The referring page.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub referrer: String,
    /// The traffic source.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// The traffic channel.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub channel: String,
    /// The `utm_source` parameter.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub utm_source: String,
    /// The `utm_medium` parameter.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub utm_medium: String,
    /// The `utm_campaign` parameter.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub utm_campaign: String,
    /// The `utm_content` parameter.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub utm_content: String,
    /// The `utm_term` parameter.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub utm_term: String,
    /// The scroll depth in percent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub scroll_depth: Option<u32>,
    /// The engaged time in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub engaged_ms: Option<u32>,
    /// Custom properties.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub props: BTreeMap<String, String>,
    /// The revenue of the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub revenue: Option<RevenueDocument>,
    /// The order that the event places or refunds.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub order_id: String,
    /// The products.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<ItemDocument>,
    /// The title of the page.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// The term of a site search.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub search_term: String,
    /// The Core Web Vitals.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub vitals: Option<PageSpeedDocument>,
    /// The visitor's hash of the previous day, present only within the visit timeout after midnight.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub visitor_previous: String,
    /// Whether the visitor's hash stays the same across days.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub lasting_visitor: bool,
    /// Whether the sender named only a user, so that the event joins a visit of that user.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub follows_user: bool,
    /// Whether the order or refund came with a write key or from an import.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub trusted: bool,
    /// Whether the visitor's hash was derived from the order id.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub anonymous: bool,
    /// `action`, `passive`, `remote` or `absent`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub presence: String,
    /// The further fields of the order as JSON text, with amounts in millionths.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub order_details: String,
    /// The name that the sender gave a shop event, if `name` is a standard name instead.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub sent_name: String,
    /// In an export, the name under which reports count the event. Refunds, updates and `identify` have none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub counted_name: String,
    /// In an export, the visitor that reports count. An event outside a visit has none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub counted_visitor: String,
    /// In an export, the revenue that reports count, as a decimal number. Only one copy of an order has it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub counted_revenue: String,
    /// The currency of `counted_revenue`, which is the reporting currency if there is a rate.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub counted_currency: String,
    /// In an export, the key of the event's user, or else its visitor. `users` counts those of the events with a `counted_visitor`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub counted_person: String,
}

/// The revenue of a stored event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RevenueDocument {
    /// The amount as a decimal number.
    pub amount: String,
    /// The ISO 4217 code.
    pub currency: String,
    /// The sender's exchange rate: the value of one unit in `rate_currency`, as a decimal number.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub rate: String,
    /// The site's reporting currency when the event arrived.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub rate_currency: String,
}

/// A product in a stored event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ItemDocument {
    /// The shop's id of the product.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// The name of the product.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The category of the product.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub category: String,
    /// The variant, such as a size.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub variant: String,
    /// The price of one unit as a decimal number.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub price: String,
    /// The number of units.
    pub quantity: u32,
}

/// The Core Web Vitals of a stored event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct PageSpeedDocument {
    /// The Largest Contentful Paint in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub lcp: Option<u32>,
    /// The Interaction to Next Paint in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub inp: Option<u32>,
    /// The Cumulative Layout Shift.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub cls: Option<f64>,
}
