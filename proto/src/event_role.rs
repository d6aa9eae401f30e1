//! The meanings of event names. Stored data depends on these lists.

use crate::EventFlags;

/// The shop events that precede an order. Their values are not revenue.
const BROWSING_EVENTS: [&str; 10] = [
    "view_item",
    "view_item_list",
    "select_item",
    "add_to_wishlist",
    "add_to_cart",
    "remove_from_cart",
    "view_cart",
    "begin_checkout",
    "add_shipping_info",
    "add_payment_info",
];

/// The endings of the names of events that concern an order without placing it.
const MENTION_ENDINGS: [&str; 18] = [
    "abandoned",
    "canceled",
    "cancelled",
    "cartviewed",
    "checkoutstarted",
    "checkoutviewed",
    "declined",
    "delivered",
    "dispatched",
    "error",
    "failed",
    "failure",
    "fulfilled",
    "refunded",
    "returned",
    "shipped",
    "statusviewed",
    "stepviewed",
];
const PURCHASE_ENDINGS: [&str; 5] = [
    "purchase",
    "ordercompleted",
    "completedorder",
    "orderplaced",
    "placedorder",
];
const CANCELLATION_ENDINGS: [&str; 5] = [
    "ordercanceled",
    "ordercancelled",
    "canceledorder",
    "cancelledorder",
    "cancelorder",
];

/// The way in which an event is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventRole {
    /// The event is counted and has no other effect.
    Plain,
    /// The event is counted and places an order.
    Order,
    /// The event concerns an order without placing it, as a shipment does. It is counted without its revenue.
    Mention,
    /// The event changes an order. It is not counted as an event.
    Update,
    /// The event refunds an order. It is not counted as an event.
    Refund,
    /// The event links its visitor to a user. It is not counted as an event.
    Identify,
}

impl EventRole {
    /// The name of the events with the role [`Self::Update`].
    pub const UPDATE_NAME: &str = "order_update";

    /// Returns the role of an event with this name and these fields.
    #[must_use]
    pub fn of(
        name: &[u8],
        flags: EventFlags,
        has_order_id: bool,
        has_revenue: bool,
        has_user_id: bool,
    ) -> Self {
        if has_user_id && name == b"identify" {
            Self::Identify
        } else if !has_order_id || name == b"engagement" || Self::is_browsing(name) {
            Self::Plain
        } else if name.eq_ignore_ascii_case(b"refund") {
            Self::Refund
        } else if flags.uses_order_records() && name == Self::UPDATE_NAME.as_bytes() {
            Self::Update
        } else if flags.uses_order_records()
            && (has_ending(name, &MENTION_ENDINGS) || Self::is_cancellation(name))
        {
            Self::Mention
        } else if has_revenue || name.eq_ignore_ascii_case(b"purchase") {
            Self::Order
        } else {
            Self::Plain
        }
    }

    /// Returns true if reports count such an event as an event.
    #[must_use]
    pub const fn is_counted(self) -> bool {
        matches!(self, Self::Plain | Self::Order | Self::Mention)
    }

    /// Returns true for the names of shop events that precede an order, such as `add_to_cart`.
    #[must_use]
    pub fn is_browsing(name: &[u8]) -> bool {
        BROWSING_EVENTS.iter().any(|known| known.as_bytes() == name)
    }

    /// Returns true for names such as `Order Completed`.
    #[must_use]
    pub fn is_purchase(name: &[u8]) -> bool {
        has_ending(name, &PURCHASE_ENDINGS)
    }

    /// Returns true for names such as `Order Cancelled`.
    #[must_use]
    pub fn is_cancellation(name: &[u8]) -> bool {
        has_ending(name, &CANCELLATION_ENDINGS)
    }
}

/// Returns true if the letters of a name, in lower case, have one of the endings.
pub(crate) fn has_ending(name: &[u8], endings: &[&str]) -> bool {
    let letters = name
        .iter()
        .rev()
        .filter(|byte| byte.is_ascii_alphabetic())
        .map(u8::to_ascii_lowercase);
    endings
        .iter()
        .any(|ending| letters.clone().take(ending.len()).eq(ending.bytes().rev()))
}
