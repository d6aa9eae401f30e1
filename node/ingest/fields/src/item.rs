//! The products of an event, in any of the formats that name their fields.

use std::{borrow::Cow, fmt, marker::PhantomData};

use ringtail_proto::EventItem;
use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor},
};

use crate::{DecimalMark, InvalidValue, JsonValue, NumberUnit, parse_fixed};

/// A value of an item's field, in the representation of one parser. The default is an absent value.
pub trait ItemValue<'a>: Copy + Default {
    /// Returns false if the field is missing or empty.
    fn is_present(self) -> bool;

    /// Returns the value as text, which is empty if the value is absent.
    fn to_text(self) -> Result<Cow<'a, str>, InvalidValue>;
}

/// A product, before its price and quantity are parsed.
#[derive(Clone, Copy, Debug, Default)]
#[allow(missing_docs, reason = "`EventItem` defines the fields")]
pub struct ItemFields<V> {
    pub id: V,
    pub name: V,
    pub category: V,
    pub variant: V,
    pub price: V,
    /// The price that GA4's export has if the order has no amount in its own currency.
    pub price_in_usd: V,
    pub quantity: V,
}

impl<'a, V: ItemValue<'a>> ItemFields<V> {
    /// Sets the field that Ringtail, Segment, GA4 or Snowplow calls `key`. Other keys are ignored.
    pub fn set(&mut self, key: &str, value: V) {
        let field = match key {
            "sku" | "id" if self.id.is_present() => return,
            "item_name" | "product_name" if self.name.is_present() => return,
            "unitPrice" if self.price.is_present() => return,
            "id" | "sku" | "product_id" | "productId" | "item_id" => &mut self.id,
            "name" | "item_name" | "product_name" => &mut self.name,
            "category" | "item_category" => &mut self.category,
            "variant" | "item_variant" => &mut self.variant,
            "price" | "unitPrice" => &mut self.price,
            "price_in_usd" => &mut self.price_in_usd,
            "quantity" => &mut self.quantity,
            _ => return,
        };
        if value.is_present() {
            *field = value;
        }
    }

    /// Returns the item, and the name of a field that was left out because it is invalid. An item without a
    /// positive quantity gets the quantity 0, for which the pipeline skips and reports it.
    pub fn read(
        self,
        read_price: impl FnOnce(V) -> Result<Option<i64>, InvalidValue>,
    ) -> (EventItem, Option<&'static str>) {
        let quantity = match self.quantity.to_text().map(|text| Quantity::parse(&text)) {
            Ok(Quantity::Plain(quantity)) => quantity,
            Ok(Quantity::Fractional(thousandths)) => return self.portion(thousandths, read_price),
            _ => 0,
        };
        self.with_quantity(quantity, read_price)
    }

    /// Returns the item of a file. As in a table, its quantity may have thousands separators.
    ///
    /// # Errors
    ///
    /// Returns the name of an invalid field.
    pub fn read_strictly(
        self,
        read_price: impl FnOnce(V) -> Result<Option<i64>, InvalidValue>,
    ) -> Result<EventItem, &'static str> {
        let text = self.quantity.to_text().map_err(|_| "quantity")?;
        let (quantity, invalid_quantity) = match Quantity::parse(&text) {
            Quantity::Plain(quantity) | Quantity::Formatted(quantity) => (quantity, None),
            Quantity::Fractional(thousandths) => {
                let (item, invalid) = self.portion(thousandths, read_price);
                return invalid.map_or(Ok(item), Err);
            }
            Quantity::Invalid => (0, Some("quantity")),
        };
        let (item, invalid) = self.with_quantity(quantity, read_price);
        invalid.or(invalid_quantity).map_or(Ok(item), Err)
    }

    /// Returns a fractional quantity, such as 1.5 kg, as one unit with the price of the whole line.
    fn portion(
        self,
        thousandths: i64,
        read_price: impl FnOnce(V) -> Result<Option<i64>, InvalidValue>,
    ) -> (EventItem, Option<&'static str>) {
        let line_price = |price| {
            i64::try_from(i128::from(price) * i128::from(thousandths) / 1_000)
                .map_err(|_| InvalidValue)
        };
        self.with_quantity(1, |price| read_price(price)?.map(line_price).transpose())
    }

    fn with_quantity(
        self,
        quantity: u32,
        read_price: impl FnOnce(V) -> Result<Option<i64>, InvalidValue>,
    ) -> (EventItem, Option<&'static str>) {
        let price = read_price(self.price);
        let mut invalid = price.is_err().then_some("price");
        let mut text = |field, value: V| {
            let text = value.to_text().inspect_err(|_| invalid = Some(field));
            text.unwrap_or_default().into_owned()
        };
        let item = EventItem {
            id: text("id", self.id),
            name: text("name", self.name),
            category: text("category", self.category),
            variant: text("variant", self.variant),
            price_micros: price.unwrap_or_default(),
            quantity,
        };
        (item, invalid)
    }
}

/// The quantity of an item.
enum Quantity {
    /// A whole, positive number as programs write it. An absent quantity is 1.
    Plain(u32),
    /// Any other number that is whole when rounded to thousandths, such as `1,000` or 0.
    Formatted(u32),
    /// A positive number with a fraction, such as a weight, in thousandths.
    Fractional(i64),
    /// A negative number, a formatted one that is too large, or not a number.
    Invalid,
}

impl Quantity {
    fn parse(text: &str) -> Self {
        let trimmed = text.trim();
        if trimmed.is_empty() {
            return Self::Plain(1);
        }
        let number = trimmed.parse::<f64>().ok();
        if let Some(whole) = number.filter(|number| *number >= 1.0 && number.fract() == 0.0) {
            // The cast saturates, and the pipeline rejects the largest value.
            return Self::Plain(whole as u32);
        }
        match parse_fixed(text, NumberUnit::Plain, DecimalMark::Point, 3) {
            None | Some(..0) => Self::Invalid,
            Some(thousandths) if thousandths % 1_000 != 0 => Self::Fractional(thousandths),
            Some(thousandths) => {
                u32::try_from(thousandths / 1_000).map_or(Self::Invalid, Self::Formatted)
            }
        }
    }
}

impl<'a> ItemValue<'a> for JsonValue<'a> {
    fn is_present(self) -> bool {
        self.raw().is_some_and(|raw| raw != r#""""#)
    }

    fn to_text(self) -> Result<Cow<'a, str>, InvalidValue> {
        self.text()
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for ItemFields<JsonValue<'a>> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ItemVisitor(PhantomData))
    }
}

struct ItemVisitor<'a>(PhantomData<&'a ()>);

impl<'de: 'a, 'a> Visitor<'de> for ItemVisitor<'a> {
    type Value = ItemFields<JsonValue<'a>>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let (mut item, mut own_id) = (ItemFields::default(), JsonValue::default());
        while let Some((key, value)) = map.next_entry::<JsonValue<'a>, JsonValue<'a>>()? {
            let key = key.text().unwrap_or_default();
            item.set(&key, value);
            if key == "id" && value.is_present() {
                own_id = value;
            }
        }
        // The vendors prefer `product_id`, but Ringtail's own formats define `id`.
        item.id = own_id.or(item.id);
        Ok(item)
    }
}
