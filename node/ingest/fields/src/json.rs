//! Lenient parsing of JSON values. Each value is converted from the type that the client chose, so that one unusual
//! value does not lose an event.

use std::{borrow::Cow, fmt, marker::PhantomData};

use ringtail_proto::{CurrencyCode, Revenue};
use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor},
};
use serde_json::value::RawValue;

use crate::{parse_amount, parse_numeric_amount, parse_price};

/// The maximum number of properties of an event.
pub const PROPERTIES_MAX: usize = 30;

/// A raw JSON value, or `None` if it is absent or null.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct JsonValue<'a>(Option<&'a str>);

/// A value is present but not valid for its field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidValue;

/// Properties in the order in which they were sent.
pub type Properties<'a> = Vec<(Cow<'a, str>, Cow<'a, str>)>;

impl<'de: 'a, 'a> Deserialize<'de> for JsonValue<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = <&'a RawValue>::deserialize(deserializer)?.get();
        Ok(Self((raw != "null").then_some(raw)))
    }
}

impl<'a> JsonValue<'a> {
    /// Returns this value if it is present, and otherwise `other`.
    #[inline]
    pub fn or(self, other: Self) -> Self {
        Self(self.0.or(other.0))
    }

    /// Returns the JSON text of the value, or `None` if it is absent or null.
    #[inline]
    pub const fn raw(self) -> Option<&'a str> {
        self.0
    }

    /// Returns the JSON text of the value, or the content of a string that may hold JSON. An absent value is empty.
    #[inline]
    pub fn nested_json(self) -> Result<Cow<'a, str>, InvalidValue> {
        match self.0.unwrap_or_default() {
            raw if raw.starts_with('"') => unescaped(raw),
            raw => Ok(Cow::Borrowed(raw)),
        }
    }

    /// Returns a string, number or boolean as text. An absent value is empty.
    #[inline]
    pub fn text(self) -> Result<Cow<'a, str>, InvalidValue> {
        let raw = self.0.unwrap_or_default();
        match raw.as_bytes().first() {
            None => Ok(Cow::Borrowed("")),
            Some(b'"') => unescaped(raw),
            Some(b'{' | b'[') => Err(InvalidValue),
            Some(_) => Ok(normalize_number(raw)),
        }
    }

    /// Returns a string and rejects all other types. An absent value is empty.
    #[inline]
    pub fn string(self) -> Result<Cow<'a, str>, InvalidValue> {
        match self.0 {
            Some(raw) if !raw.starts_with('"') => Err(InvalidValue),
            _ => self.text(),
        }
    }

    /// See [`parse_consent`].
    #[inline]
    pub fn consent(self) -> Option<bool> {
        self.text().map_or(Some(false), |text| parse_consent(&text))
    }

    /// See [`parse_flag`].
    #[inline]
    pub fn flag(self) -> Result<Option<bool>, InvalidValue> {
        parse_flag(&self.text()?)
    }

    /// See [`parse_number`].
    #[inline]
    pub fn number(self) -> Result<Option<u32>, InvalidValue> {
        parse_number(&self.text()?)
    }

    /// Returns the properties that are strings, numbers or booleans, up to the limit, and whether none was skipped. An
    /// object encoded in a string is also accepted.
    #[inline]
    pub fn properties(self) -> (Properties<'a>, bool) {
        let raw = self.0.unwrap_or_default();
        match raw.as_bytes().first() {
            None => (Vec::new(), true),
            Some(b'{') => read_object(raw),
            Some(b'"') => match unescaped(raw) {
                Ok(text) if text.trim().is_empty() => (Vec::new(), true),
                Ok(Cow::Borrowed(text)) => read_object(text),
                Ok(Cow::Owned(text)) => into_owned(read_object(&text)),
                Err(InvalidValue) => (Vec::new(), false),
            },
            Some(_) => (Vec::new(), false),
        }
    }

    /// Returns an amount in millionths, which may be a number or any spelling in a string.
    pub fn amount(self, currency: Option<CurrencyCode>) -> Result<Option<i64>, InvalidValue> {
        match self.0.unwrap_or_default() {
            raw if raw.starts_with('"') => parse_price(&unescaped(raw)?, currency, parse_amount),
            raw => parse_price(raw, currency, parse_numeric_amount),
        }
    }

    /// Returns an amount and its currency. An object encoded in a string is also accepted, and an empty object means no
    /// revenue.
    #[inline]
    pub fn revenue(self) -> Result<Option<Revenue>, InvalidValue> {
        let raw = self.0.unwrap_or_default();
        match raw.as_bytes().first() {
            None => Ok(None),
            Some(b'"') => match unescaped(raw)?.trim() {
                "" => Ok(None),
                text => read_revenue(text),
            },
            Some(_) => read_revenue(raw),
        }
    }
}

/// Parses a boolean, a common synonym such as `yes`, or a number.
#[inline]
pub fn parse_flag(text: &str) -> Result<Option<bool>, InvalidValue> {
    let text = text.trim();
    let is_any = |words: [&str; 4]| words.iter().any(|word| text.eq_ignore_ascii_case(word));
    match text {
        "" => Ok(None),
        _ if is_any(["true", "yes", "on", "granted"]) => Ok(Some(true)),
        _ if is_any(["false", "no", "off", "denied"]) => Ok(Some(false)),
        number => number
            .parse::<f64>()
            .map(|number| Some(number != 0.0))
            .map_err(|_| InvalidValue),
    }
}

/// Parses the visitor's consent. An invalid value counts as no consent.
pub fn parse_consent(text: &str) -> Option<bool> {
    parse_flag(text).unwrap_or(Some(false))
}

/// Parses a non-negative number. Fractions are truncated and large values saturate.
#[inline]
pub fn parse_number(text: &str) -> Result<Option<u32>, InvalidValue> {
    match text.trim().trim_end_matches("px") {
        "" => Ok(None),
        number => match number.parse::<f64>() {
            // Casting a float saturates.
            Ok(number) if number >= 0.0 && number.is_finite() => Ok(Some(number as u32)),
            _ => Err(InvalidValue),
        },
    }
}

/// Returns the content of a JSON string, borrowed unless it contains escapes.
#[inline]
fn unescaped(raw: &str) -> Result<Cow<'_, str>, InvalidValue> {
    let inside = raw.get(1..raw.len() - 1).ok_or(InvalidValue)?;
    if !inside.contains('\\') {
        return Ok(Cow::Borrowed(inside));
    }
    let text = serde_json::from_str(raw).map_err(|_| InvalidValue)?;
    Ok(Cow::Owned(text))
}

/// Normalizes the spelling of a number. Integers of any size are left as they were sent.
#[inline]
pub fn normalize_number(raw: &str) -> Cow<'_, str> {
    if !raw.contains(['.', 'e', 'E']) {
        return Cow::Borrowed(raw);
    }
    match raw.parse::<f64>() {
        Ok(number) if number.is_finite() => Cow::Owned(number.to_string()),
        _ => Cow::Borrowed(raw),
    }
}

fn read_object(raw: &str) -> (Properties<'_>, bool) {
    match serde_json::from_str(raw) {
        Ok(PropertiesObject(properties, is_complete)) => (properties, is_complete),
        Err(_) => (Vec::new(), false),
    }
}

fn into_owned((properties, is_complete): (Properties<'_>, bool)) -> (Properties<'static>, bool) {
    let text = |text: Cow<'_, str>| Cow::Owned(text.into_owned());
    let properties = properties.into_iter();
    let properties = properties.map(|(key, value)| (text(key), text(value)));
    (properties.collect(), is_complete)
}

struct PropertiesObject<'a>(Properties<'a>, bool);

impl<'de: 'a, 'a> Deserialize<'de> for PropertiesObject<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct PropertiesVisitor<'a>(PhantomData<&'a ()>);
        impl<'de: 'a, 'a> Visitor<'de> for PropertiesVisitor<'a> {
            type Value = PropertiesObject<'a>;

            fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut object = PropertiesObject(Vec::new(), true);
                while let Some((key, value)) = map.next_entry::<JsonValue<'a>, JsonValue<'a>>()? {
                    match (key.text(), value.text()) {
                        _ if value.0.is_none() => {}
                        (Ok(key), Ok(value)) if object.0.len() < PROPERTIES_MAX => {
                            object.0.push((key, value));
                        }
                        _ => object.1 = false,
                    }
                }
                Ok(object)
            }
        }
        deserializer.deserialize_map(PropertiesVisitor(PhantomData))
    }
}

fn read_revenue(raw: &str) -> Result<Option<Revenue>, InvalidValue> {
    // Serde would accept an array as the fields in order.
    if !raw.starts_with('{') {
        return Err(InvalidValue);
    }
    #[derive(Deserialize)]
    struct Money<'a> {
        #[serde(borrow, default)]
        amount: JsonValue<'a>,
        #[serde(borrow, default)]
        currency: JsonValue<'a>,
    }
    let money: Money<'_> = serde_json::from_str(raw).map_err(|_| InvalidValue)?;
    if money.amount.or(money.currency).0.is_none() {
        return Ok(None);
    }
    let currency =
        CurrencyCode::parse(money.currency.text()?.trim().as_bytes()).ok_or(InvalidValue)?;
    let amount_micros = money.amount.amount(Some(currency))?.ok_or(InvalidValue)?;
    Ok(Some(Revenue {
        amount_micros,
        currency,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(json: &str) -> JsonValue<'_> {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn a_text_may_be_written_as_a_number_or_flag() {
        let check = |json: &str, expected: Option<&str>| {
            let found = read(json).text().ok();
            assert_eq!(found.as_deref(), expected, "{json}");
        };
        check("\"a\\u00fc\"", Some("aü"));
        check("\"\"", Some(""));
        check("null", Some(""));
        check("404", Some("404"));
        check("true", Some("true"));
        check("false", Some("false"));
        check("-1.50", Some("-1.5"));
        check("1.0", Some("1"));
        check("2e3", Some("2000"));
        check("1e999", Some("1e999"));
        check("123456789012345678901234", Some("123456789012345678901234"));
        check("-98765432109876543210", Some("-98765432109876543210"));
        check("[1]", None);
        check("{}", None);
        // A lone surrogate, left by a client that truncated a string.
        check("\"\\ud83d\"", None);
    }

    #[test]
    fn flags_and_numbers_may_be_written_as_texts() {
        let flag = |json: &str, expected: Result<Option<bool>, InvalidValue>| {
            assert_eq!(read(json).flag(), expected, "{json}");
        };
        flag("1", Ok(Some(true)));
        flag("0", Ok(Some(false)));
        flag("\"True\"", Ok(Some(true)));
        flag("\"no\"", Ok(Some(false)));
        flag("null", Ok(None));
        flag("\"\"", Ok(None));
        flag("\"maybe\"", Err(InvalidValue));
        flag("[]", Err(InvalidValue));
        let number = |json: &str, expected: Result<Option<u32>, InvalidValue>| {
            assert_eq!(read(json).number(), expected, "{json}");
        };
        number("99999999999", Ok(Some(u32::MAX)));
        number("41.7", Ok(Some(41)));
        number("\"1920\"", Ok(Some(1920)));
        number("\"390px\"", Ok(Some(390)));
        number("null", Ok(None));
        number("-1", Err(InvalidValue));
        number("\"wide\"", Err(InvalidValue));
        number("\"NaN\"", Err(InvalidValue));
        number("{}", Err(InvalidValue));
    }

    #[test]
    fn unsupported_property_values_are_skipped() {
        let check = |json: &str, expected: &str, is_complete: bool| {
            let (properties, found_complete) = read(json).properties();
            let shown = properties
                .iter()
                .map(|(key, value)| format!("{key}={value}"));
            let shown = shown.collect::<Vec<_>>().join(" ");
            assert_eq!(
                (shown.as_str(), found_complete),
                (expected, is_complete),
                "{json}"
            );
        };
        check(
            r#"{"a":"x","b":2,"c":true,"d":null,"e":-1.5}"#,
            "a=x b=2 c=true e=-1.5",
            true,
        );
        check(r#"{"a":1,"b":[2],"c":{"d":3},"e":4}"#, "a=1 e=4", false);
        check(r#""{\"a\":1}""#, "a=1", true);
        check(r#""""#, "", true);
        check("null", "", true);
        check("[1]", "", false);
        check("7", "", false);
        check(r#""x=1""#, "", false);
        let many = |count: usize| {
            let entries: Vec<_> = (0..count).map(|key| format!("\"{key}\":{key}")).collect();
            format!("{{{}}}", entries.join(","))
        };
        let count = |json: &str| {
            let (properties, is_complete) = read(json).properties();
            (properties.len(), is_complete)
        };
        assert_eq!(count(&many(PROPERTIES_MAX)), (PROPERTIES_MAX, true));
        assert_eq!(count(&many(PROPERTIES_MAX + 9)), (PROPERTIES_MAX, false));
    }

    #[test]
    fn revenue_is_an_amount_with_its_currency() {
        let check = |json: &str, expected: Result<Option<i64>, InvalidValue>| {
            let found = read(json).revenue();
            let found = found.map(|revenue| revenue.map(|revenue| revenue.amount_micros));
            assert_eq!(found, expected, "{json}");
        };
        check(
            r#"{"amount":13.29,"currency":"usd","x":[]}"#,
            Ok(Some(13_290_000)),
        );
        check(
            r#""{\"amount\":\"1,300\",\"currency\":\"EUR\"}""#,
            Ok(Some(1_300_000_000)),
        );
        check("{}", Ok(None));
        check(r#"{"amount":null,"currency":null}"#, Ok(None));
        check("null", Ok(None));
        check(r#""""#, Ok(None));
        check(r#"{"amount":"1"}"#, Err(InvalidValue));
        check(r#"{"currency":"EUR"}"#, Err(InvalidValue));
        check(r#"{"amount":"1","currency":"EURO"}"#, Err(InvalidValue));
        check("13.29", Err(InvalidValue));
        check("[]", Err(InvalidValue));
    }
}
