//! Events that clients send.
//!
//! `ringtail-gateway` parses these bodies leniently and without allocating. The types here describe them for clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// One event in Plausible's format. The short field names in parentheses are also accepted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct PlausibleEventBody {
    /// (`n`) The event name, up to 120 characters, for example `pageview`.
    pub name: String,
    /// (`u`) The page URL, up to 2,000 characters after unused query parameters are removed. A URL without a host
    /// gets the hostname `(none)`.
    pub url: String,
    /// (`d`) The site, or up to 1,000 comma-separated sites. The default is the host of the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// (`r`) The URL of the referring page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub referrer: Option<String>,
    /// (`i`) False if the event must not end a bounce.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interactive: Option<bool>,
    /// (`h`) Whether the URL fragment is part of the page.
    #[serde(rename = "hashMode")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hash_mode: Option<bool>,
    /// (`p`, `m`, `meta`) Custom properties. The first 30 strings, numbers and booleans are kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub props: Option<BTreeMap<String, Value>>,
    /// (`$`) The revenue of the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revenue: Option<RevenueInput>,
    /// For an `engagement` event, the scroll depth in percent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sd: Option<u8>,
    /// For an `engagement` event, the engaged time in milliseconds, below 30 days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub e: Option<u64>,
    /// Must be `true` if the site requires consent. Any other value drops the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consent: Option<bool>,
    /// An id that makes a repeated event count once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The screen width in pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub w: Option<u32>,
    /// The language of the browser.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub l: Option<String>,
    /// Your own id for the visitor, up to 256 bytes. Requires a write key or the site setting `client_ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visitor: Option<String>,
    /// Your own id for the user, up to 256 bytes. It links visitors to one person, who can be erased by it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_id: Option<String>,
    /// The order that the event places or refunds: a number, or a string of up to 256 bytes. An order counts once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<Value>,
    /// The products. The first 200 are kept, and invalid ones are skipped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub items: Option<Vec<ItemInput>>,
    /// The page title, up to 500 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The term of a site search, up to 500 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search_term: Option<String>,
    /// The Core Web Vitals of the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vitals: Option<PageSpeedInput>,
    /// `action`, `passive`, `remote` or `absent`. It takes precedence over `interactive`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub presence: Option<String>,
    /// The further fields of the order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<OrderInput>,
}

/// The revenue of an event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RevenueInput {
    /// A number, or text such as `1,234.56`, `$10.29`, `1.500 €` or `12,-`.
    pub amount: Value,
    /// The ISO 4217 code.
    pub currency: String,
    /// The value of one unit in the site's reporting currency, as a number or a string. It is left out if the site has
    /// no reporting currency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<Value>,
}

/// A product. It needs an id or a name. Each text has up to 300 characters.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ItemInput {
    /// Your own id for the product, as a string or a number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<Value>,
    /// The name of the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The category of the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub category: Option<String>,
    /// The variant, such as a size or a colour.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// The price of one unit in the currency of the event's revenue, written like an amount.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub price: Option<Value>,
    /// The number of units, from 1 to 1,000,000. The default is 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<u32>,
}

/// The further fields of an order. Amounts are numbers or decimal strings in the order's currency.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct OrderInput {
    /// `placed`, `refunded` or `cancelled`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
    /// The discount code, up to 256 bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coupon: Option<String>,
    /// The sum of the discounts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discount: Option<Value>,
    /// The tax.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tax: Option<Value>,
    /// The price of shipping.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shipping: Option<Value>,
    /// The sum of all refunds so far.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refunded: Option<Value>,
    /// Up to four ids under which other senders know the order. They require a write key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_ids: Option<Vec<String>>,
    /// The time at which the order had these values, in the format of `time`. The default is the event's time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub updated_at: Option<Value>,
}

/// Core Web Vitals. Send each measurement once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct PageSpeedInput {
    /// The Largest Contentful Paint, up to 600,000 milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lcp: Option<f64>,
    /// The Interaction to Next Paint, up to 600,000 milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inp: Option<f64>,
    /// The Cumulative Layout Shift, up to 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cls: Option<f64>,
}

/// An error in Plausible's format.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct PlausibleErrorBody {
    /// Messages by field, for example `{"url": ["is required"]}`.
    pub errors: BTreeMap<String, Vec<String>>,
}

/// Up to 1,000 events of one site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EventBatchBody {
    /// The domain of the site.
    pub site: String,
    /// The events. An invalid event does not affect the others.
    pub events: Vec<EventInput>,
}

/// One event of a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EventInput {
    /// An id that makes a repeated event count once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The event name, for example `pageview`.
    pub name: String,
    /// The page URL. Apps and servers may omit it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// An RFC 3339 time, or Unix seconds, milliseconds or microseconds. The default is the time of arrival.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<Value>,
    /// Your own id for the visitor, up to 256 bytes. Requires a write key or the site setting `client_ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visitor: Option<String>,
    /// Your own id for the user, up to 256 bytes. It links visitors to one person, who can be erased by it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_id: Option<String>,
    /// The URL of the referring page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub referrer: Option<String>,
    /// The visitor's user agent. Requires a write key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_agent: Option<String>,
    /// The visitor's IP address. Requires a write key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ip: Option<String>,
    /// Custom properties.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub props: Option<BTreeMap<String, Value>>,
    /// The revenue of the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revenue: Option<RevenueInput>,
    /// False if the event must not end a bounce.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interactive: Option<bool>,
    /// The scroll depth in percent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scroll_depth: Option<u8>,
    /// The engaged time in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub engaged_ms: Option<u64>,
    /// The screen width in pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub screen_width: Option<u32>,
    /// The language of the browser.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Must be `true` if the site requires consent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consent: Option<bool>,
    /// The order that the event places or refunds: a number, or a string of up to 256 bytes. An order counts once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<Value>,
    /// The products. The first 200 are kept, and invalid ones are skipped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub items: Option<Vec<ItemInput>>,
    /// The page title, up to 500 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The term of a site search, up to 500 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search_term: Option<String>,
    /// The Core Web Vitals of the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vitals: Option<PageSpeedInput>,
    /// `action`, `passive`, `remote` or `absent`. It takes precedence over `interactive`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub presence: Option<String>,
    /// The further fields of the order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<OrderInput>,
}

/// The outcome of a batch. Each event is accepted, duplicate, pending or dropped.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EventBatchReceipt {
    /// Events that are counted and visible to the next query.
    pub accepted: u32,
    /// Events whose id was already counted.
    pub duplicate: u32,
    /// Events that are stored but not yet visible: late events that await a merge, or spooled events.
    pub pending: u32,
    /// Events that are not counted.
    pub dropped: Vec<DroppedEventDocument>,
    /// The number of dropped events for each reason.
    pub dropped_by_reason: BTreeMap<String, u32>,
    /// Events that were accepted without some invalid fields.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<IgnoredFieldsDocument>,
}

/// An event that is not counted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DroppedEventDocument {
    /// The position in the request, starting at 0.
    pub position: u32,
    /// The drop reason, for example `malformed`.
    pub reason: String,
    /// The invalid field and its problem, if one field is at fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub error: Option<String>,
}

/// The invalid fields of an accepted event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct IgnoredFieldsDocument {
    /// The position in the request, starting at 0.
    pub position: u32,
    /// The names of the fields.
    pub parts: Vec<String>,
}

/// An event in a query string.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PixelParameters {
    /// The domain of the site.
    pub d: Option<String>,
    /// The page URL. Without it, the page comes from `Referer`. Browsers send only the origin to other hosts and
    /// mail clients send nothing, so the page is then `(not set)`.
    pub u: Option<String>,
    /// The URL of the referring page.
    pub r: Option<String>,
    /// The event name.
    pub n: Option<String>,
    /// Whether the visitor consents.
    pub c: Option<bool>,
    /// The screen width in pixels.
    pub w: Option<u32>,
}
