//! Revenue amounts and their sums per currency.

use ringtail_proto::CurrencyCode;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// An amount in one currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Money {
    /// The ISO 4217 currency code.
    pub currency: CurrencyCode,
    /// Millionths of the currency unit.
    pub amount_micros: i64,
    /// The number of events in the sum, or 0 for legacy amounts that predate this count and are summed separately.
    pub events: u32,
}

impl Money {
    /// Formats the amount as the shortest decimal string, such as `19.9`.
    pub fn amount(self) -> String {
        // A filter on revenue calls this for every order, and padded formatting would take most of its time.
        let micros = self.amount_micros.unsigned_abs();
        let (mut text, mut fraction) = ((micros / 1_000_000).to_string(), micros % 1_000_000);
        if self.amount_micros < 0 {
            text.insert(0, '-');
        }
        if fraction > 0 {
            text.push('.');
        }
        while fraction > 0 {
            text.push(char::from(b'0' + (fraction / 100_000) as u8));
            fraction = fraction % 100_000 * 10;
        }
        text
    }

    /// Returns the key by which sums are identified and sorted.
    const fn key(&self) -> (CurrencyCode, bool) {
        (self.currency, self.events > 0)
    }
}

/// Adds an amount to the sum with the same key.
///
/// Sums wrap rather than saturate, because wrapping addition gives the same result in any order.
pub(crate) fn add(sums: &mut Vec<Money>, money: Money) {
    match sums.binary_search_by_key(&money.key(), Money::key) {
        Ok(position) => {
            if let Some(sum) = sums.get_mut(position) {
                sum.amount_micros = sum.amount_micros.wrapping_add(money.amount_micros);
                sum.events = sum.events.saturating_add(money.events);
            }
        }
        Err(position) => sums.insert(position, money),
    }
}

/// Subtracts an amount from the sum with the same key, and removes the sum if it becomes empty.
pub(crate) fn subtract(sums: &mut Vec<Money>, money: Money) {
    if let Ok(position) = sums.binary_search_by_key(&money.key(), Money::key)
        && let Some(sum) = sums.get_mut(position)
    {
        sum.amount_micros = sum.amount_micros.wrapping_sub(money.amount_micros);
        sum.events = sum.events.saturating_sub(money.events);
        if sum.events == 0 && sum.amount_micros == 0 {
            sums.remove(position);
        }
    }
}

/// Encodes a currency for storage. Lowercase letters mean that an event count follows, so rows without such amounts
/// keep the format of the previous version.
pub(crate) fn encode_currency(currency: CurrencyCode, has_event_count: bool) -> [u8; 3] {
    if has_event_count {
        currency.bytes().map(|letter| letter.to_ascii_lowercase())
    } else {
        *currency.bytes()
    }
}

/// Decodes a currency and whether an event count follows.
pub(crate) fn decode_currency(letters: [u8; 3]) -> Option<(CurrencyCode, bool)> {
    let has_event_count = letters.iter().all(u8::is_ascii_lowercase);
    let is_plain = letters.iter().all(u8::is_ascii_uppercase);
    (has_event_count || is_plain)
        .then(|| CurrencyCode::parse(&letters))
        .flatten()
        .map(|currency| (currency, has_event_count))
}

impl Serialize for Money {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let letters = encode_currency(self.currency, self.events > 0);
        match self.events {
            0 => (letters, self.amount_micros).serialize(serializer),
            events => (letters, self.amount_micros, events).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Money {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct MoneyVisitor;
        impl<'de> de::Visitor<'de> for MoneyVisitor {
            type Value = Money;

            fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str("a currency, an amount and an optional event count")
            }

            fn visit_seq<A: de::SeqAccess<'de>>(self, mut elements: A) -> Result<Money, A::Error> {
                let missing = || de::Error::custom("the money value is truncated");
                let letters = elements.next_element()?.ok_or_else(missing)?;
                let (currency, has_event_count) = decode_currency(letters)
                    .ok_or_else(|| de::Error::custom("a currency is not three letters"))?;
                Ok(Money {
                    currency,
                    amount_micros: elements.next_element()?.ok_or_else(missing)?,
                    events: if has_event_count {
                        elements.next_element()?.ok_or_else(missing)?
                    } else {
                        0
                    },
                })
            }
        }
        deserializer.deserialize_tuple(3, MoneyVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn legacy_amounts_without_event_count_keep_their_encoding() {
        let check = |events: u32, expect: &[u8]| {
            let money = Money {
                currency: CurrencyCode::parse(b"EUR").expect("the currency code is valid"),
                amount_micros: -3,
                events,
            };
            assert_eq!(postcard::to_stdvec(&money).as_deref(), Ok(expect));
            assert_eq!(postcard::from_bytes(expect), Ok(money));
            // Decoding does not consume the bytes that follow.
            let two = postcard::to_stdvec(&(money, money, 7_u8)).expect("the tuple serializes");
            assert_eq!(postcard::from_bytes(&two), Ok((money, money, 7_u8)));
        };
        check(0, b"EUR\x05");
        check(2, b"eur\x05\x02");
    }

    #[test]
    fn an_amount_has_no_trailing_zeros_in_its_fraction() {
        let currency = CurrencyCode::parse(b"USD").unwrap();
        let amounts = [0, 1, -50_000, 19_900_000, 100_000_000, i64::MIN].map(|amount_micros| {
            Money {
                currency,
                amount_micros,
                events: 1,
            }
            .amount()
        });
        assert_eq!(
            amounts,
            [
                "0",
                "0.000001",
                "-0.05",
                "19.9",
                "100",
                "-9223372036854.775808"
            ]
        );
    }

    #[test]
    fn amounts_with_and_without_event_count_are_summed_separately() {
        let money = |amount_micros, events| Money {
            currency: CurrencyCode::parse(b"USD").expect("the currency code is valid"),
            amount_micros,
            events,
        };
        let mut sums = Vec::new();
        for one in [money(1, 1), money(10, 0), money(2, 1), money(20, 0)] {
            add(&mut sums, one);
        }
        assert_eq!(sums, [money(30, 0), money(3, 2)]);
    }
}
