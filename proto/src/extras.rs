//! The optional event fields that are stored together as one JSON object.

use std::ops::Not;

use serde::{Deserialize, Serialize};

use crate::{OrderDetails, Text};

/// The fields that a plain page view does not have. An empty string means that the field is absent.
///
/// The log and the archive store this type as JSON, so its field names are a stored format.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EventExtras {
    /// The shop's id of the order that the event places or refunds.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub order_id: String,
    /// Whether the order or refund came with a write key or from an import.
    #[serde(skip_serializing_if = "Not::not")]
    pub trusted: bool,
    /// Whether the sender identified no visitor, so that the visitor id was derived from the order id.
    #[serde(skip_serializing_if = "Not::not")]
    pub anonymous: bool,
    /// The products, at most [`Self::ITEMS_MAX`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<EventItem>,
    /// The sender's exchange rate for the event's revenue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<EventRate>,
    /// The title of the page.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// The text that the visitor searched the site for.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub search_term: String,
    /// The Largest Contentful Paint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lcp_ms: Option<u32>,
    /// The Interaction to Next Paint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inp_ms: Option<u32>,
    /// The Cumulative Layout Shift.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cls_thousandths: Option<u32>,
    /// The further fields of the order. They require feature level 9.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<Box<OrderDetails>>,
    /// The name that the sender gave a shop event, if the event is stored under a standard name.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub sent_name: String,
    /// The [key](crate::subject_hash::key_of) of an id that the user had before. It requires feature level 9.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub former_user: Option<u64>,
    /// Whether the event is a sale without an order id, and has an event id that another sender can use too. Its copies with
    /// and without a key are then merged like those of an order. It requires feature level 12.
    #[serde(skip_serializing_if = "Not::not")]
    pub has_guessable_id: bool,
}

/// A product in an event. Rows store this type with postcard, so the order of its fields is also a stored format.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct EventItem {
    /// The shop's id of the product.
    pub id: String,
    /// The name of the product.
    pub name: String,
    /// The category of the product.
    pub category: String,
    /// The variant, such as a size or a colour.
    pub variant: String,
    /// The price of one unit, in millionths of the currency of the event's revenue.
    pub price_micros: Option<i64>,
    /// The number of units.
    pub quantity: u32,
}

/// The exchange rate that a sender supplied. Rows store this type with postcard.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct EventRate {
    /// The site's reporting currency when the event arrived.
    pub currency: String,
    /// The value of one unit of the event's currency, in billionths of the reporting currency.
    pub nanos: u64,
}

impl EventExtras {
    /// The maximum number of items in an event.
    pub const ITEMS_MAX: usize = 200;

    /// Returns the stored form, or `None` if no field is set.
    #[must_use]
    pub fn encode(&self) -> Option<Text> {
        let json = || serde_json::to_string(self).expect("the extras serialize into memory");
        (*self != Self::default()).then(|| json().into())
    }

    /// Reads the output of [`Self::encode`]. Returns `None` if it is invalid.
    #[must_use]
    pub fn decode(json: &[u8]) -> Option<Self> {
        let extras: Self = serde_json::from_slice(json).ok()?;
        (extras.items.len() <= Self::ITEMS_MAX).then_some(extras)
    }
}
