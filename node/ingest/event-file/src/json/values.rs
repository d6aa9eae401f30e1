//! JSON values that several formats share.

use std::{borrow::Cow, collections::BTreeMap};

use ringtail_fields::{ItemFields, JsonValue, parse_numeric_amount, parse_price};
use ringtail_proto::{CurrencyCode, EventItem, Revenue};
use ringtail_table::{DecimalMark, Notation, preview};
use serde::{Deserialize, Deserializer, de::Error as _};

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
        let value = JsonValue::deserialize(deserializer)?;
        let text = match value.raw() {
            // A number keeps its spelling, because the ids of imported events depend on it.
            Some(number) if !number.starts_with(['"', '{', '[']) => Ok(Cow::Borrowed(number)),
            _ => value.text(),
        };
        text.map(Self)
            .map_err(|_| D::Error::custom("expected a string or a number"))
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

    /// Reads an amount. The formats define it as a number, even if it has quotes.
    pub(crate) fn revenue(
        &self,
        field: &str,
        currency: CurrencyCode,
    ) -> Result<Option<Revenue>, String> {
        let amount = parse_price(&self.0, Some(currency), parse_numeric_amount)
            .map_err(|_| format!("`{field}`: `{}` is not a valid amount", preview(&self.0)))?;
        Ok(amount.map(|amount_micros| Revenue {
            amount_micros,
            currency,
        }))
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

pub(crate) type JsonItem<'a> = ItemFields<JsonValue<'a>>;

/// Reads an item. An invalid field is an error, because a file can be corrected.
pub(crate) fn read_item(
    item: JsonItem<'_>,
    currency: Option<CurrencyCode>,
) -> Result<EventItem, String> {
    item.read_strictly(|price| parse_price(&price.text()?, currency, parse_numeric_amount))
        .map_err(|field| format!("the `{field}` of an item is not valid"))
}

pub(crate) fn read_items(
    items: Vec<JsonItem<'_>>,
    currency: Option<CurrencyCode>,
) -> Result<Vec<EventItem>, String> {
    items
        .into_iter()
        .map(|item| read_item(item, currency))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_quantity_is_an_error() {
        for (quantity, expected) in [
            ("2", Some(2)),
            (r#""1,000""#, Some(1_000)),
            ("1.5", Some(1)),
            ("0", Some(0)),
            ("null", Some(1)),
            ("-1", None),
            ("[2]", None),
            (r#""5,000,000,000""#, None),
            (r#""some""#, None),
        ] {
            let text = format!(r#"{{"id": "M", "quantity": {quantity}}}"#);
            let item = read_item(serde_json::from_str(&text).unwrap(), None);
            assert_eq!(item.ok().map(|item| item.quantity), expected, "{quantity}");
        }
    }
}
