//! Money of some events in one currency.

use ringtail_proto::CurrencyCode;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// An amount in one currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Money {
    /// ISO 4217.
    pub currency: CurrencyCode,
    /// Millionths of the currency unit.
    pub amount_micros: i64,
    /// The events that it is the sum of; 0 for those from before they were counted, which stand apart.
    pub events: u32,
}

impl Money {
    /// The amount as the shortest decimal text: `19.9`.
    pub(crate) fn amount(self) -> String {
        let sign = if self.amount_micros < 0 { "-" } else { "" };
        let micros = self.amount_micros.unsigned_abs();
        let text = format!("{sign}{}.{:06}", micros / 1_000_000, micros % 1_000_000);
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    }

    /// What sums are told apart by, and their order.
    const fn key(&self) -> (CurrencyCode, bool) {
        (self.currency, self.events > 0)
    }
}

/// Adds an amount to the sum that it belongs to.
///
/// Sums wrap rather than saturate: wrapping addition gives the same sum in every order.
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

/// Takes an amount off the sum that it is part of; a sum of no events is none.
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

/// At rest a currency in small letters says that the number of events follows. Rows without such an amount are those of
/// the version before.
pub(crate) fn stored_letters(currency: CurrencyCode, is_counted: bool) -> [u8; 3] {
    match is_counted {
        true => currency.bytes().map(|letter| letter.to_ascii_lowercase()),
        false => *currency.bytes(),
    }
}

/// The currency, and whether the number of events follows.
pub(crate) fn from_stored_letters(letters: [u8; 3]) -> Option<(CurrencyCode, bool)> {
    let is_counted = letters.iter().all(u8::is_ascii_lowercase);
    let is_plain = letters.iter().all(u8::is_ascii_uppercase);
    (is_counted || is_plain)
        .then(|| CurrencyCode::parse(&letters))
        .flatten()
        .map(|currency| (currency, is_counted))
}

impl Serialize for Money {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let letters = stored_letters(self.currency, self.events > 0);
        match self.events {
            0 => (letters, self.amount_micros).serialize(serializer),
            events => (letters, self.amount_micros, events).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Money {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Parts;
        impl<'de> de::Visitor<'de> for Parts {
            type Value = Money;

            fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str("a currency, an amount, and perhaps a number of events")
            }

            fn visit_seq<A: de::SeqAccess<'de>>(self, mut parts: A) -> Result<Money, A::Error> {
                let missing = || de::Error::custom("money is cut short");
                let letters = parts.next_element()?.ok_or_else(missing)?;
                let (currency, is_counted) = from_stored_letters(letters)
                    .ok_or_else(|| de::Error::custom("a currency is not three letters"))?;
                Ok(Money {
                    currency,
                    amount_micros: parts.next_element()?.ok_or_else(missing)?,
                    events: match is_counted {
                        true => parts.next_element()?.ok_or_else(missing)?,
                        false => 0,
                    },
                })
            }
        }
        deserializer.deserialize_tuple(3, Parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_from_before_events_were_counted_keep_their_bytes() {
        let check = |events: u32, expect: &[u8]| {
            let money = Money {
                currency: CurrencyCode::parse(b"EUR").expect("a code"),
                amount_micros: -3,
                events,
            };
            assert_eq!(postcard::to_stdvec(&money).as_deref(), Ok(expect));
            assert_eq!(postcard::from_bytes(expect), Ok(money));
            // What follows is not touched.
            let two = postcard::to_stdvec(&(money, money, 7_u8)).expect("it serialises");
            assert_eq!(postcard::from_bytes(&two), Ok((money, money, 7_u8)));
        };
        check(0, b"EUR\x05");
        check(2, b"eur\x05\x02");
    }

    #[test]
    fn uncounted_amounts_stand_apart_from_counted_ones() {
        let money = |amount_micros, events| Money {
            currency: CurrencyCode::parse(b"USD").expect("a code"),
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
