//! Orders, refunds and items, from the conventions that the vendors share.

use std::borrow::Cow;

use ringtail_proto::{CurrencyCode, EventExtras, EventItem, EventRole, OrderDetails, Revenue};

use super::Value;
use crate::{Hit, ignored_fields::OptionalField};

/// The properties that may hold the id of an order.
pub(super) const ORDER_ID_KEYS: [&str; 3] = ["order_id", "orderId", "transaction_id"];

type Properties<'a> = Vec<(Cow<'a, str>, Value<'a>)>;

/// The order and the items of an event.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShopFields<'a> {
    pub(crate) order_id: Value<'a>,
    pub(crate) revenue: Value<'a>,
    pub(crate) currency: Value<'a>,
    pub(crate) items: Vec<ItemFields<'a>>,
    /// True if the sender's list of items is not a list.
    pub(crate) has_invalid_items: bool,
    /// Identifies the line, if each line of an order is an event of its own.
    pub(crate) line: Value<'a>,
}

pub(crate) type ItemFields<'a> = ringtail_fields::ItemFields<Value<'a>>;

/// The place of an event in a purchase.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The event concerns products or an order, but its amounts are not revenue.
    Browsing,
    Purchase,
    Refund,
    /// The event changes an order.
    Update,
    /// Any other event. It is a sale if it has a `revenue`.
    Other,
}

impl<'a> ShopFields<'a> {
    /// Adds an item. One more than the limit is kept, so that the pipeline reports the excess.
    pub(crate) fn add_item(&mut self, item: ItemFields<'a>) {
        if self.items.len() <= EventExtras::ITEMS_MAX {
            self.items.push(item);
        }
    }

    /// Adds the item that an object describes.
    pub(crate) fn add_product(&mut self, object: Value<'a>) {
        let mut item = ItemFields::default();
        for (key, value) in object.members() {
            item.set(&key, value);
        }
        self.add_item(item);
    }

    /// Gives a shop event Ringtail's name for it, and sets its order, revenue and items. The properties that these
    /// come from are removed. `default_currency` applies if the event names none.
    pub(super) fn apply(
        mut self,
        hit: &mut Hit<'a>,
        properties: &mut Properties<'a>,
        default_currency: &str,
        lacks_order_records: bool,
    ) {
        let sent_name = hit.name.clone();
        let stage = rename(&mut hit.name);
        if hit.name != sent_name {
            hit.extras_mut().sent_name = sent_name.trim().to_owned();
        }
        if EventRole::is_cancellation(hit.name.as_bytes())
            && !lacks_order_records
            && let Some(id) = property(properties, &ORDER_ID_KEYS)
        {
            hit.extras_mut().order_id = id.text().into_owned();
        }
        self.take_properties(stage, properties);
        let currency = self.currency.text();
        let currency = match currency.trim() {
            "" => default_currency,
            currency => currency,
        };
        let currency = CurrencyCode::parse(currency.as_bytes());
        if !self.items.is_empty() {
            let items = self.items.iter().map(|item| read_item(item, currency, hit));
            hit.extras_mut().items = items.collect();
        }
        if self.has_invalid_items {
            hit.ignored_fields.add(OptionalField::Items);
        }
        if stage == Stage::Browsing {
            return;
        }
        if self.order_id.is_present() {
            hit.extras_mut().order_id = self.order_id.text().into_owned();
        }
        if self.revenue.is_present() {
            hit.revenue = revenue(self.revenue.amount(currency).unwrap_or_default(), currency);
            if hit.revenue.is_none() {
                hit.ignored_fields.add(OptionalField::Revenue);
            }
        } else if stage == Stage::Purchase {
            hit.revenue = revenue(price_of_items(hit), currency);
        }
        // Several vendors record a refund as a sale with a negative amount.
        if let Some(revenue) = &mut hit.revenue
            && revenue.amount_micros < 0
            && self.order_id.is_present()
        {
            revenue.amount_micros = -revenue.amount_micros;
            hit.name = Cow::Borrowed("refund");
        }
        if !lacks_order_records && matches!(hit.role(), EventRole::Order | EventRole::Update) {
            hit.set_order(self.details(properties, currency));
        } else if lacks_order_records && self.line.is_present() && self.order_id.is_present() {
            // Older nodes would take the lines for copies of each other.
            hit.extras_mut().order_id.extend(["/", &self.line.text()]);
        }
    }

    /// Returns the order's further fields. They also remain properties, so one that is not an amount is no error.
    fn details(&self, properties: &Properties<'a>, currency: Option<CurrencyCode>) -> OrderDetails {
        let amount = |key| {
            property(properties, &[key])?
                .amount(currency)
                .ok()?
                .map(i64::saturating_abs)
        };
        OrderDetails {
            coupon: property(properties, &["coupon"])
                .unwrap_or_default()
                .text()
                .into_owned(),
            discount_micros: amount("discount"),
            tax_micros: amount("tax"),
            shipping_micros: amount("shipping"),
            document: if self.line.is_present() { "lines" } else { "" }.to_owned(),
            is_line_amount: self.line.is_present(),
            ..OrderDetails::default()
        }
    }

    fn take_properties(&mut self, stage: Stage, properties: &mut Properties<'a>) {
        let mut take = |field: &mut Value<'a>, keys: &[&str]| {
            for key in keys {
                if !field.is_present()
                    && let Some(position) = properties.iter().position(|(name, _)| name == key)
                {
                    *field = properties.remove(position).1;
                }
            }
        };
        match stage {
            Stage::Purchase | Stage::Refund | Stage::Update => {
                take(&mut self.revenue, &["revenue", "total", "value"])
            }
            Stage::Other => take(&mut self.revenue, &["revenue"]),
            Stage::Browsing => {}
        }
        if stage == Stage::Other && !self.revenue.is_present() {
            return;
        }
        if stage != Stage::Browsing {
            take(&mut self.order_id, &ORDER_ID_KEYS);
            take(&mut self.currency, &["currency"]);
        }
        let mut list = Value::Absent;
        take(&mut list, &["products", "items"]);
        if list.is_array() || list.is_object() {
            for product in list.one_or_many() {
                self.add_product(product);
            }
        } else if list.is_present() {
            // A count or a description, as in `items: 3`, is an ordinary property.
            properties.push((Cow::Borrowed("items"), list));
        } else if stage == Stage::Browsing && self.items.is_empty() {
            // The properties of an event such as `Product Added` describe one product.
            let mut item = ItemFields::default();
            for (key, value) in properties.iter() {
                item.set(key, *value);
            }
            self.items
                .extend(item.id.or(item.name).is_present().then_some(item));
        }
    }
}

/// Returns the first property that has one of the keys.
pub(super) fn property<'a>(properties: &Properties<'a>, keys: &[&str]) -> Option<Value<'a>> {
    properties
        .iter()
        .find_map(|(key, value)| keys.contains(&&**key).then_some(*value))
}

/// Replaces the name of a shop event, in any spelling, with the name that Ringtail and GA4 use.
fn rename(name: &mut Cow<'_, str>) -> Stage {
    let letters = name.bytes().filter(|byte| !b" _-".contains(byte));
    let letters: Vec<u8> = letters
        .take(32)
        .map(|byte| byte.to_ascii_lowercase())
        .collect();
    let standard = match letters.as_slice() {
        b"ordercompleted" | b"completedorder" | b"purchase" => "purchase",
        b"orderrefunded" | b"refund" => "refund",
        b"productviewed" | b"viewitem" => "view_item",
        b"productlistviewed" | b"viewitemlist" => "view_item_list",
        b"productclicked" | b"selectitem" => "select_item",
        b"productaddedtowishlist" | b"addtowishlist" => "add_to_wishlist",
        b"productadded" | b"addtocart" | b"addedtocart" | b"wishlistproductaddedtocart" => {
            "add_to_cart"
        }
        b"productremoved" | b"removefromcart" => "remove_from_cart",
        b"cartviewed" | b"viewcart" => "view_cart",
        b"checkoutstarted" | b"begincheckout" => "begin_checkout",
        b"addshippinginfo" => "add_shipping_info",
        b"paymentinfoentered" | b"addpaymentinfo" => "add_payment_info",
        b"orderupdated"
        | b"ordercancelled"
        | b"ordercanceled"
        | b"cartupdated"
        | b"cartshared"
        | b"checkoutstep"
        | b"checkoutstepviewed"
        | b"checkoutstepcompleted"
        | b"transactionitem" => return Stage::Browsing,
        _ if name == EventRole::UPDATE_NAME => return Stage::Update,
        _ => return Stage::Other,
    };
    *name = Cow::Borrowed(standard);
    match standard {
        "purchase" => Stage::Purchase,
        "refund" => Stage::Refund,
        _ => {
            assert!(EventRole::is_browsing(standard.as_bytes()));
            Stage::Browsing
        }
    }
}

fn revenue(amount_micros: Option<i64>, currency: Option<CurrencyCode>) -> Option<Revenue> {
    Some(Revenue {
        amount_micros: amount_micros?,
        currency: currency?,
    })
}

fn read_item(
    item: &ItemFields<'_>,
    currency: Option<CurrencyCode>,
    hit: &mut Hit<'_>,
) -> EventItem {
    let (item, invalid_field) = item.read(|price| price.unless("false").amount(currency));
    if invalid_field.is_some() {
        hit.ignored_fields.add(OptionalField::Items);
    }
    item
}

/// Returns the price of all items, or `None` if there are none or a price is missing.
fn price_of_items(hit: &Hit<'_>) -> Option<i64> {
    let items = &hit.extras.as_ref()?.items;
    if items.is_empty() || !crate::steps::extras::are_items_valid(items) {
        return None;
    }
    let sum = items.iter().try_fold(0_i64, |sum, item| {
        sum.checked_add(item.price_micros?.checked_mul(item.quantity.into())?)
    })?;
    Some(sum.max(-i64::MAX))
}
