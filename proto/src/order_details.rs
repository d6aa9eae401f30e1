//! The fields of an order besides its id, its amount and its items.

use std::{collections::BTreeMap, ops::Not};

use serde::{Deserialize, Serialize};

/// The fields that one event states about its order. Amounts are in millionths of the order's currency.
///
/// The log, the ledger and the archive store this type as JSON, so its field names are a stored format.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct OrderDetails {
    /// The status.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<OrderStatus>,
    /// The discount code.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub coupon: String,
    /// The sum of the discounts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discount_micros: Option<i64>,
    /// The tax.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tax_micros: Option<i64>,
    /// The price of shipping.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shipping_micros: Option<i64>,
    /// The sum of all refunds so far.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refunded_micros: Option<i64>,
    /// The time of the latest refund, if it is not the event's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refunded_ms: Option<i64>,
    /// The ids under which other senders know the order, at most [`Self::OTHER_IDS_MAX`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_ids: Vec<String>,
    /// The time at which the order had these values, if it is not the event's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub updated_ms: Option<i64>,
    /// Names the file or the series of events of which this event is a part. The parts of an order add up.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub document: String,
    /// Whether the event's amount covers only its own items.
    #[serde(skip_serializing_if = "Not::not")]
    pub is_line_amount: bool,
    /// Whether the refunded amount covers only the event's own items.
    #[serde(skip_serializing_if = "Not::not")]
    pub is_line_refund: bool,
    /// Whether the event comes from another analytics product, which ranks below the shop's own records.
    #[serde(skip_serializing_if = "Not::not")]
    pub is_relayed: bool,
    /// Whether the event may only supply the order's visit, because the site accepts sales only with a key.
    #[serde(skip_serializing_if = "Not::not")]
    pub is_visit_only: bool,
    /// The event's properties. Only the ledger sets them, for each event with a key and
    /// [`EventFlags::KEYED_ORDERS`](crate::EventFlags::KEYED_ORDERS).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keyed_properties: Option<BTreeMap<String, String>>,
    /// Whether a copy with another name must agree with the order to represent it. Only the ledger sets this, for each
    /// event with a key and [`EventFlags::GUESSED_IDS`](crate::EventFlags::GUESSED_IDS).
    #[serde(skip_serializing_if = "Not::not")]
    pub protects_name: bool,
    /// Whether the event is a sale that is not an order. Only the ledger sets this, for each event with
    /// [`EventExtras::has_guessable_id`](crate::EventExtras::has_guessable_id).
    #[serde(skip_serializing_if = "Not::not")]
    pub is_plain_sale: bool,
}

/// The status of an order. If two statements have the same time, the later variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OrderStatus {
    /// The order counts.
    Placed,
    /// The order counts, and all of it was refunded.
    Refunded,
    /// Neither the order nor its refunds count.
    Cancelled,
}

impl OrderStatus {
    /// Parses the status in a request.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "placed" | "paid" => Some(Self::Placed),
            "refunded" => Some(Self::Refunded),
            "cancelled" | "canceled" => Some(Self::Cancelled),
            _ => None,
        }
    }
}

impl OrderDetails {
    /// The maximum number of other ids in one event.
    pub const OTHER_IDS_MAX: usize = 4;

    /// Returns the stored form.
    #[must_use]
    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("the details serialize into memory")
    }

    /// Reads the output of [`Self::encode`]. Returns `None` if it is invalid.
    #[must_use]
    pub fn decode(json: &str) -> Option<Self> {
        serde_json::from_str(json).ok()
    }
}
