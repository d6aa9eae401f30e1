//! Query strings and forms.

use std::borrow::Cow;

use super::Value;

/// The maximum number of parameters that are read. GA4 needs one for each of up to 200 items.
const PARAMETERS_MAX: usize = 512;

/// The decoded parameters of a query string or a form, in their order.
#[derive(Debug, Default)]
pub(crate) struct Query<'a>(Vec<(Cow<'a, str>, Cow<'a, str>)>);

impl<'a> Query<'a> {
    pub(crate) fn parse(text: &'a str) -> Self {
        let pairs = text.split('&').filter(|pair| !pair.is_empty());
        let mut parameters = Vec::with_capacity(16);
        parameters.extend(pairs.take(PARAMETERS_MAX).map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            (decode(name), decode(value))
        }));
        Self(parameters)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, Value<'_>)> {
        let parameters = self.0.iter();
        parameters.map(|(name, value)| (&**name, Value::from(&**value)))
    }

    pub(crate) fn get(&self, name: &str) -> Value<'_> {
        let parameter = self.iter().find(|(key, _)| *key == name);
        parameter.map_or(Value::Absent, |(_, value)| value)
    }
}

/// Decodes `+` and percent escapes. It copies whole runs, because `form_urlencoded`, which copies single bytes, takes
/// longer for a batch of Mixpanel than the rest of its parsing.
fn decode(raw: &str) -> Cow<'_, str> {
    let find = |bytes: &[u8]| memchr::memchr2(b'%', b'+', bytes);
    let mut rest = raw.as_bytes();
    if find(rest).is_none() {
        return Cow::Borrowed(raw);
    }
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let mut decoded = Vec::with_capacity(raw.len());
    while let Some((plain, escaped)) = find(rest).map(|position| rest.split_at(position)) {
        decoded.extend_from_slice(plain);
        let (byte, length) = match *escaped {
            [b'+', ..] => (b' ', 1),
            [_, high, low, ..] => match digit(high).zip(digit(low)) {
                Some((high, low)) => ((high * 16 + low) as u8, 3),
                None => (b'%', 1),
            },
            _ => (b'%', 1),
        };
        decoded.push(byte);
        rest = escaped.get(length..).unwrap_or_default();
    }
    decoded.extend_from_slice(rest);
    let text = String::from_utf8(decoded);
    Cow::Owned(text.unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn parameters_are_decoded_as_the_url_crate_decodes_them(text in "([a=&+%é2F]|%C3|%A9){0,20}") {
            let expected: Vec<_> = url::form_urlencoded::parse(text.as_bytes()).collect();
            prop_assert_eq!(Query::parse(&text).0, expected);
        }
    }

    #[test]
    fn parameters_beyond_the_limit_are_not_read() {
        let text = "a=1&".repeat(PARAMETERS_MAX) + "b=2";
        assert!(!Query::parse(&text).get("b").is_present());
    }
}
