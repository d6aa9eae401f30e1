//! Parsing of order ids, items, exchange rates, titles, search terms and Web Vitals. The pipeline applies their limits.

use std::fmt;

use ringtail_fields::{InvalidValue, ItemFields, JsonValue};
use ringtail_proto::{CurrencyCode, EventExtras, EventItem, EventRate, EventRole};
use serde::{
    Deserialize, Deserializer as _,
    de::{SeqAccess, Visitor},
};

use crate::{Hit, IgnoredFields, ignored_fields::OptionalField};

/// The fields of a JSON event from which its extras are read.
pub(super) struct JsonExtras<'a> {
    pub(super) order_id: JsonValue<'a>,
    pub(super) items: JsonValue<'a>,
    pub(super) revenue: JsonValue<'a>,
    pub(super) title: JsonValue<'a>,
    pub(super) search_term: JsonValue<'a>,
    pub(super) vitals: JsonValue<'a>,
}

impl JsonExtras<'_> {
    /// Sets the extras of a hit whose revenue is already set. Does not allocate if there are none.
    pub(super) fn add_to(self, hit: &mut Hit<'_>) {
        let ignored = &mut hit.ignored_fields;
        let rate = hit
            .revenue
            .and_then(|_| ignored.value_or_ignore(OptionalField::Rate, read_rate(self.revenue)));
        let others = [
            self.order_id,
            self.items,
            self.title,
            self.search_term,
            self.vitals,
        ];
        if rate.is_none() && others.iter().all(|field| field.raw().is_none()) {
            return;
        }
        let order_id = match self.order_id.raw() {
            Some("true" | "false") => Err(InvalidValue),
            _ => self.order_id.text(),
        };
        let items = read_items(
            self.items,
            hit.revenue.map(|revenue| revenue.currency),
            ignored,
        );
        let vitals = read_vitals(self.vitals, ignored);
        hit.extras = Some(Box::new(EventExtras {
            order_id: ignored
                .value_or_ignore(OptionalField::OrderId, order_id)
                .into_owned(),
            items: ignored.value_or_ignore(OptionalField::Items, items),
            rate,
            title: ignored
                .value_or_ignore(OptionalField::Title, self.title.text())
                .into_owned(),
            search_term: ignored
                .value_or_ignore(OptionalField::SearchTerm, self.search_term.text())
                .into_owned(),
            ..ignored.value_or_ignore(OptionalField::Vitals, vitals)
        }));
        // An amount that a template left empty must not turn a partial refund into a full one.
        if hit.revenue.is_none() && self.revenue.raw().is_some() && hit.role() == EventRole::Refund
        {
            hit.ignored_fields.add(OptionalField::Revenue);
        }
    }
}

/// Parses an exchange rate between a billionth and a billion. The pipeline adds its currency.
pub(crate) fn parse_rate(text: &str) -> Result<Option<EventRate>, InvalidValue> {
    match parse_float(text)? {
        None => Ok(None),
        Some(rate @ 1e-9..=1e9) => Ok(Some(EventRate {
            currency: String::new(),
            nanos: (rate * 1e9).round() as u64,
        })),
        Some(_) => Err(InvalidValue),
    }
}

/// Returns extras that hold only the Web Vitals, rounded to their stored units.
pub(crate) fn round_vitals(
    [lcp, inp, cls]: [Option<f64>; 3],
    ignored: &mut IgnoredFields,
) -> EventExtras {
    let mut round = |value: Option<f64>, scale: f64| match value? {
        // Casting a float saturates.
        value @ 0.0.. => Some((value * scale).round() as u32),
        _ => {
            ignored.add(OptionalField::Vitals);
            None
        }
    };
    EventExtras {
        lcp_ms: round(lcp, 1.0),
        inp_ms: round(inp, 1.0),
        cls_thousandths: round(cls, 1_000.0),
        ..EventExtras::default()
    }
}

fn parse_float(text: &str) -> Result<Option<f64>, InvalidValue> {
    match text.trim() {
        "" => Ok(None),
        number => number.parse().map(Some).map_err(|_| InvalidValue),
    }
}

/// Parses an object. Serde alone would also accept an array as the fields in order.
pub(super) fn parse_object<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, InvalidValue> {
    if json.trim_start().starts_with('{') {
        serde_json::from_str(json).map_err(|_| InvalidValue)
    } else {
        Err(InvalidValue)
    }
}

fn read_rate(revenue: JsonValue<'_>) -> Result<Option<EventRate>, InvalidValue> {
    #[derive(Deserialize)]
    struct JsonRate<'a> {
        #[serde(borrow, default)]
        rate: JsonValue<'a>,
    }
    let json = revenue.nested_json()?;
    let JsonRate { rate } = parse_object(&json)?;
    parse_rate(&rate.text()?)
}

fn read_vitals(
    vitals: JsonValue<'_>,
    ignored: &mut IgnoredFields,
) -> Result<EventExtras, InvalidValue> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct JsonSamples<'a> {
        #[serde(borrow)]
        lcp: JsonValue<'a>,
        inp: JsonValue<'a>,
        cls: JsonValue<'a>,
    }
    let Some(json) = vitals.raw() else {
        return Ok(EventExtras::default());
    };
    let JsonSamples { lcp, inp, cls } = parse_object(json)?;
    let values = [lcp, inp, cls].map(|value| {
        let number = value.text().and_then(|text| parse_float(&text));
        ignored.value_or_ignore(OptionalField::Vitals, number)
    });
    Ok(round_vitals(values, ignored))
}

/// Reads a list of items, which may be encoded in a string.
fn read_items(
    items: JsonValue<'_>,
    currency: Option<CurrencyCode>,
    ignored: &mut IgnoredFields,
) -> Result<Vec<EventItem>, InvalidValue> {
    let json = items.nested_json()?;
    if json.is_empty() {
        return Ok(Vec::new());
    }
    let mut deserializer = serde_json::Deserializer::from_str(&json);
    let items = deserializer.deserialize_seq(ItemReader { currency, ignored });
    deserializer.end().and(items).map_err(|_| InvalidValue)
}

/// Reads items one by one, so that neither an invalid item nor an overlong list affects the others.
struct ItemReader<'i> {
    currency: Option<CurrencyCode>,
    ignored: &'i mut IgnoredFields,
}

impl ItemReader<'_> {
    fn item(&mut self, json: JsonValue<'_>) -> Option<EventItem> {
        let fields: ItemFields<JsonValue<'_>> = serde_json::from_str(json.raw()?).ok()?;
        let (item, invalid_field) = fields.read(|price| price.amount(self.currency));
        if invalid_field.is_some() {
            self.ignored.add(OptionalField::Items);
        }
        (item.quantity > 0).then_some(item)
    }
}

impl<'de> Visitor<'de> for ItemReader<'_> {
    type Value = Vec<EventItem>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<Self::Value, A::Error> {
        let mut items = Vec::new();
        while let Some(json) = list.next_element::<JsonValue<'de>>()? {
            if items.len() < EventExtras::ITEMS_MAX
                && let Some(item) = self.item(json)
            {
                items.push(item);
            } else {
                self.ignored.add(OptionalField::Items);
            }
        }
        Ok(items)
    }
}
