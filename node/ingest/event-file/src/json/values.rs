//! JSON values that several formats share.

use std::{borrow::Cow, collections::BTreeMap};

use ringtail_proto::{CurrencyCode, EventItem};
use ringtail_table::{DecimalMark, Notation, preview};
use serde::{Deserialize, Deserializer, de::Error as _};
use serde_json::value::RawValue;

use crate::FileOptions;

const NOTATION: Notation = Notation {
    date_order: None,
    decimal_mark: Some(DecimalMark::Point),
};

/// The text of a string, number or boolean. It is empty for null. BigQuery writes numbers with or without quotes.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Scalar<'a>(pub(crate) Cow<'a, str>);

impl<'de: 'a, 'a> Deserialize<'de> for Scalar<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = <&RawValue>::deserialize(deserializer)?.get();
        Ok(Self(match raw.as_bytes() {
            b"null" => Cow::Borrowed(""),
            [b'{' | b'[', ..] => return Err(D::Error::custom("expected a string or a number")),
            [b'"', ..] if raw.contains('\\') => {
                Cow::Owned(serde_json::from_str(raw).map_err(D::Error::custom)?)
            }
            _ => Cow::Borrowed(raw.trim_matches('"')),
        }))
    }
}

impl<'a> Scalar<'a> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn or(self, other: Self) -> Self {
        if self.is_empty() { other } else { self }
    }

    /// Returns the text, or nothing for one of GA4's placeholders.
    pub(crate) fn known(self) -> Cow<'a, str> {
        match &*self.0 {
            "(not set)" | "(none)" | "(direct)" | "(organic)" | "(referral)" | "(not provided)"
            | "(data deleted)" | "<Other>" => Cow::Borrowed(""),
            _ => self.0,
        }
    }

    /// Reads a number, multiplied by 10 to the power of `decimals`.
    pub(crate) fn number<T: TryFrom<i64>>(
        &self,
        field: &str,
        decimals: u32,
    ) -> Result<Option<T>, String> {
        if self.is_empty() {
            return Ok(None);
        }
        let number = NOTATION
            .fixed(&self.0, decimals)
            .ok()
            .and_then(|it| T::try_from(it).ok());
        number
            .map(Some)
            .ok_or_else(|| format!("`{field}`: `{}` is not a valid number", preview(&self.0)))
    }

    pub(crate) fn time(
        &self,
        field: &str,
        options: &FileOptions,
    ) -> Result<jiff::Timestamp, String> {
        let time = options.notation.timestamp(&self.0, &options.zone);
        time.map_err(|error| format!("`{field}`: {error}"))
    }
}

/// A product, with the field names of Ringtail or GA4.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct JsonItem<'a> {
    #[serde(borrow, alias = "item_id")]
    id: Scalar<'a>,
    #[serde(alias = "item_name")]
    name: Scalar<'a>,
    #[serde(alias = "item_category")]
    category: Scalar<'a>,
    #[serde(alias = "item_variant")]
    variant: Scalar<'a>,
    pub(crate) price: Scalar<'a>,
    pub(crate) price_in_usd: Scalar<'a>,
    quantity: Scalar<'a>,
}

impl<'a> JsonItem<'a> {
    /// Converts the item, reading its texts with `text`.
    pub(crate) fn into_item(
        self,
        text: fn(Scalar<'a>) -> Cow<'a, str>,
    ) -> Result<EventItem, String> {
        Ok(EventItem {
            price_micros: self.price.number("price", 6)?,
            quantity: self.quantity.number("quantity", 0)?.unwrap_or(1),
            id: text(self.id).into(),
            name: text(self.name).into(),
            category: text(self.category).into(),
            variant: text(self.variant).into(),
        })
    }
}

pub(crate) fn read_items(items: Vec<JsonItem<'_>>) -> Result<Vec<EventItem>, String> {
    items
        .into_iter()
        .map(|item| item.into_item(|text| text.0))
        .collect()
}

pub(crate) fn read_properties<'a>(
    object: BTreeMap<Scalar<'a>, Scalar<'a>>,
) -> Vec<(Cow<'a, str>, Cow<'a, str>)> {
    object
        .into_iter()
        .map(|(key, value)| (key.0, value.0))
        .collect()
}

pub(crate) fn read_currency(text: &str) -> Result<CurrencyCode, String> {
    CurrencyCode::parse(text.trim().as_bytes())
        .ok_or_else(|| format!("`{}` is not a currency code such as EUR", preview(text)))
}

pub(crate) fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, String> {
    serde_json::from_str(json).map_err(|error| describe_json_error(&error))
}

/// Describes an error without its line number, which counts from the start of the object.
#[must_use]
pub fn describe_json_error(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let cause = text
        .rsplit_once(" at line ")
        .map_or(&*text, |(cause, _)| cause);
    let cause = cause.split(", expected one of").next().unwrap_or(cause);
    format!(
        "invalid JSON at column {}: {}",
        error.column(),
        preview(cause)
    )
}
