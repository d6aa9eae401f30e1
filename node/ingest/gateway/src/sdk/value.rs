//! A value of a JSON document or of a query string, converted only when it is used.

use std::borrow::Cow;

use ringtail_fields::{
    InvalidValue, ItemValue, normalize_number, parse_flag, parse_numeric_amount, parse_price,
};
use ringtail_proto::CurrencyCode;

use super::{
    json::{Container, Members},
    text::unescape,
};
use crate::CollectError;

/// The maximum size of a value that the events of a batch share.
const SHARED_BYTES_MAX: usize = 16 << 10;
/// The maximum size of such a value times the number of events.
const REPEATED_BYTES_MAX: usize = 4 << 20;

/// A value that an SDK sent. SDKs disagree about types, so every scalar can be read as text or as a number.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Value<'a> {
    /// A missing field, `null` or an empty string.
    #[default]
    Absent,
    /// A JSON number or boolean.
    Literal(&'a str),
    String(&'a str),
    /// A JSON string whose escapes are not decoded yet.
    EscapedString(&'a str),
    Array(Container<'a>),
    Object(Container<'a>),
}

impl<'a> From<&'a str> for Value<'a> {
    #[inline]
    fn from(text: &'a str) -> Self {
        match text {
            "" => Self::Absent,
            text => Self::String(text),
        }
    }
}

impl<'a> Value<'a> {
    pub(crate) const fn is_present(self) -> bool {
        !matches!(self, Self::Absent)
    }

    pub(crate) const fn is_object(self) -> bool {
        matches!(self, Self::Object(_))
    }

    pub(crate) const fn is_array(self) -> bool {
        matches!(self, Self::Array(_))
    }

    /// Returns true if the value exceeds the nesting limit of its document.
    pub(super) fn is_too_deep(self) -> bool {
        matches!(self, Self::Array(it) | Self::Object(it) if it.is_too_deep())
    }

    /// Checks the size of a value that all events of a batch use, because each event repeats the work of reading it.
    pub(crate) fn check_size_for_batch(
        self,
        field: &'static str,
        events: usize,
    ) -> Result<Self, CollectError> {
        let bytes_max = SHARED_BYTES_MAX.min(REPEATED_BYTES_MAX / events.max(1));
        if self.raw().len() <= bytes_max {
            Ok(self)
        } else {
            Err(CollectError::malformed(
                field,
                format!("is longer than {bytes_max} bytes, the limit for a batch of this size"),
            ))
        }
    }

    /// Returns this value if it is present, and otherwise `other`.
    pub(crate) const fn or(self, other: Self) -> Self {
        if self.is_present() { self } else { other }
    }

    /// Returns this value unless it is `placeholder`, with which a protocol marks a missing value.
    pub(crate) fn unless(self, placeholder: &str) -> Self {
        if self.raw() == placeholder {
            Self::Absent
        } else {
            self
        }
    }

    /// Returns a string without `prefix`, or `None` if it does not start with it.
    pub(crate) fn strip_prefix(self, prefix: &str) -> Option<Self> {
        match self {
            Self::String(text) => text.strip_prefix(prefix).map(Self::from),
            Self::EscapedString(text) => text.strip_prefix(prefix).map(Self::EscapedString),
            _ => None,
        }
    }

    /// Returns the value as it was sent, without the quotes of a string. Use it to compare with plain keywords.
    #[inline]
    pub(crate) fn raw(self) -> &'a str {
        match self {
            Self::Absent => "",
            Self::Literal(text) | Self::String(text) | Self::EscapedString(text) => text,
            Self::Array(container) | Self::Object(container) => container.text(),
        }
    }

    /// Returns a scalar as text. Any other value is empty.
    #[inline]
    pub(crate) fn text(self) -> Cow<'a, str> {
        match self {
            Self::String(text) => Cow::Borrowed(text),
            Self::Literal(text) => normalize_number(text),
            Self::EscapedString(text) => Cow::Owned(unescape(text)),
            Self::Absent | Self::Array(_) | Self::Object(_) => Cow::Borrowed(""),
        }
    }

    /// Returns a finite number, which may have been sent as text.
    pub(crate) fn number(self) -> Option<f64> {
        let number = self.raw().trim().parse::<f64>().ok();
        number.filter(|number| number.is_finite())
    }

    /// Returns an amount in millionths, which may be a number or any spelling in a string. The protocols define amounts
    /// as numbers, so `"12.345"` has a decimal point in every currency.
    pub(crate) fn amount(
        self,
        currency: Option<CurrencyCode>,
    ) -> Result<Option<i64>, InvalidValue> {
        match self {
            Self::Literal(text) => parse_price(text, currency, parse_numeric_amount),
            Self::Array(_) | Self::Object(_) => Err(InvalidValue),
            _ => parse_price(self.text().trim(), currency, parse_numeric_amount),
        }
    }

    /// Returns a boolean, which may have been sent as a number or as text.
    pub(crate) fn flag(self) -> Option<bool> {
        parse_flag(self.raw()).ok().flatten()
    }

    /// Returns the elements of an array. Any other value has none.
    pub(crate) fn elements(self) -> impl Iterator<Item = Self> {
        let container = match self {
            Self::Array(container) => Some(container),
            _ => None,
        };
        container.into_iter().flat_map(Container::children)
    }

    /// Returns the elements of an array, or else the value itself.
    pub(crate) fn one_or_many(self) -> impl Iterator<Item = Self> {
        let single = (!self.is_array()).then_some(self);
        self.elements().chain(single)
    }

    /// Returns the keys and values of an object. Any other value has none.
    pub(crate) fn members(self) -> impl Iterator<Item = (Cow<'a, str>, Self)> {
        match self {
            Self::Object(container) => container.members(),
            _ => Members::default(),
        }
    }

    /// Returns a member of an object.
    pub(crate) fn get(self, key: &str) -> Self {
        let member = self.members().find(|(name, _)| name == key);
        member.map_or(Self::Absent, |(_, value)| value)
    }

    /// Returns several members of an object in one pass.
    #[inline]
    pub(crate) fn pick<const N: usize>(self, keys: [&str; N]) -> [Self; N] {
        let mut values = [Self::Absent; N];
        for (name, value) in self.members() {
            let position = keys.iter().position(|key| *key == name);
            if let Some(slot) = position.and_then(|position| values.get_mut(position)) {
                *slot = value;
            }
        }
        values
    }
}

impl<'a> ItemValue<'a> for Value<'a> {
    fn is_present(self) -> bool {
        Value::is_present(self)
    }

    fn to_text(self) -> Result<Cow<'a, str>, InvalidValue> {
        // Matomo's PHP client sends `false` for a missing field, and a list for several categories.
        let first = self.one_or_many().next().unwrap_or_default();
        Ok(first.unless("false").text())
    }
}
