//! The exchange rates in the form in which reports look them up.

use std::{collections::BTreeMap, fmt, sync::Arc};

use jiff::{ToSpan as _, civil::Date};
use ringtail_proto::{CurrencyCode, ExchangeRate, RateTable};

use super::MetadataView;
use crate::records::{
    cluster_record::{ClusterRecord as _, ClusterRow},
    rate_month::RateMonth,
};

/// A rate also applies on this many following days, which covers weekends and bank holidays.
const AGE_DAYS_MAX: i64 = 7;
const EPOCH: Date = Date::constant(1970, 1, 1);

/// An immutable snapshot of the exchange rates that the operator has loaded.
#[derive(Clone, Default)]
pub struct ExchangeRates {
    /// The months by their first day, counted from 1970-01-01.
    months: BTreeMap<i64, Arc<ParsedMonth>>,
}

struct ParsedMonth {
    record_id: u64,
    /// A hash of the record.
    hash: u64,
    start: Date,
    rates: BTreeMap<CurrencyCode, [u64; 31]>,
}

impl ExchangeRates {
    /// Returns all rates, in billionths per euro. The days of each currency are in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (CurrencyCode, Date, u64)> {
        self.months.values().flat_map(|month| {
            let days: Vec<Date> = month.start.series(1.day()).take(31).collect();
            month.rates.iter().flat_map(move |(currency, rates)| {
                let known = days
                    .clone()
                    .into_iter()
                    .zip(rates)
                    .filter(|(_, rate)| **rate != 0);
                known.map(|(day, rate)| (*currency, day, *rate))
            })
        })
    }

    /// Returns the latest rate of a currency that applies on a day.
    fn per_euro(&self, currency: CurrencyCode, day: i64) -> Option<u64> {
        if currency.as_str() == RateMonth::BASE {
            return Some(RateMonth::ONE);
        }
        (day.saturating_sub(AGE_DAYS_MAX)..=day)
            .rev()
            .find_map(|day| {
                let (start, month) = self.months.range(..=day).next_back()?;
                let rate = month
                    .rates
                    .get(&currency)?
                    .get(day.abs_diff(*start) as usize)?;
                (*rate != 0).then_some(*rate)
            })
    }

    fn insert(&mut self, row: &ClusterRow, month: RateMonth) {
        let rates = month.rates.into_iter();
        let rates =
            rates.filter_map(|(code, rates)| Some((CurrencyCode::parse(code.as_bytes())?, rates)));
        let mut hash = [0; 8];
        blake3::Hasher::new()
            .update(&row.value)
            .finalize_xof()
            .fill(&mut hash);
        let parsed = ParsedMonth {
            record_id: row.id,
            hash: u64::from_le_bytes(hash),
            start: month.start,
            rates: rates.collect(),
        };
        self.months
            .insert(day_number(month.start), Arc::new(parsed));
    }
}

impl RateTable for ExchangeRates {
    fn rate(&self, from: CurrencyCode, to: CurrencyCode, day: i64) -> Option<ExchangeRate> {
        Some(ExchangeRate {
            target: self.per_euro(to, day)?,
            source: self.per_euro(from, day)?,
        })
    }

    /// A counter would restart when a snapshot replaces the view, so the revision is a hash of the content.
    fn revision(&self) -> u64 {
        self.months.values().fold(0, |all, month| all ^ month.hash)
    }
}

impl fmt::Debug for ExchangeRates {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ExchangeRates({:016x})", self.revision())
    }
}

impl MetadataView {
    /// Returns the current exchange rates.
    #[must_use]
    pub fn exchange_rates(&self) -> Arc<ExchangeRates> {
        self.tables().exchange_rates.load_full()
    }

    /// Updates the rates after a cluster record was stored or removed.
    pub(super) fn refresh_exchange_rates(&self, row: &ClusterRow) {
        if *row.kind != *RateMonth::KIND {
            return;
        }
        let mut rates = ExchangeRates::clone(&self.exchange_rates());
        rates.months.retain(|_, month| month.record_id != row.id);
        if self.cluster_records().contains(row.id) {
            match row.parse() {
                Ok(stored) => rates.insert(row, stored.record),
                Err(error) => {
                    tracing::error!(%error, "a month of exchange rates is unreadable and is ignored")
                }
            }
        }
        self.tables().exchange_rates.store(Arc::new(rates));
    }
}

fn day_number(day: Date) -> i64 {
    day.duration_since(EPOCH).as_hours() / 24
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;

    use super::*;
    use crate::Stored;

    fn code(text: &str) -> CurrencyCode {
        CurrencyCode::parse(text.as_bytes()).unwrap()
    }

    fn put(view: &MetadataView, id: u64, day: &str, rates: &[(&str, u64)]) {
        let day = day.parse().unwrap();
        let mut record = RateMonth::containing(day);
        for (currency, rate) in rates {
            record.insert(code(currency), day, rate * RateMonth::ONE);
        }
        let stored = Stored {
            id,
            made_by: String::new(),
            made_at: UnixMillis(0),
            record,
        };
        view.put_cluster_record(ClusterRow {
            id,
            kind: RateMonth::KIND.into(),
            version: 1,
            key: stored.record.key(),
            value: stored.encode().into(),
        });
    }

    #[test]
    fn the_latest_rate_applies_for_seven_more_days() {
        let view = MetadataView::new();
        put(&view, 1, "2026-02-27", &[("USD", 3), ("JPY", 100)]);
        put(&view, 2, "2026-03-03", &[("USD", 2)]);
        for (from, to, day, expected) in [
            ("EUR", "USD", "2026-02-26", None),
            ("EUR", "USD", "2026-02-27", Some(18)),
            ("USD", "EUR", "2026-03-02", Some(2)),
            ("USD", "JPY", "2026-03-02", Some(200)),
            ("USD", "JPY", "2026-03-06", Some(300)),
            ("USD", "JPY", "2026-03-07", None),
            ("USD", "EUR", "2026-03-10", Some(3)),
            ("USD", "EUR", "2026-03-11", None),
            ("USD", "EUR", "2026-04-03", None),
            ("CHF", "EUR", "2026-03-03", None),
        ] {
            let number = day_number(day.parse().unwrap());
            let rate = view.exchange_rates().rate(code(from), code(to), number);
            assert_eq!(
                rate.and_then(|rate| rate.convert(6)),
                expected,
                "{from} to {to} on {day}"
            );
        }
    }

    #[test]
    fn the_revision_follows_the_content() {
        let view = MetadataView::new();
        let revisions = [2, 3, 2].map(|rate| {
            put(&view, 1, "2026-03-03", &[("USD", rate)]);
            view.exchange_rates().revision()
        });
        let [first, changed, restored] = revisions;
        assert!(first != changed && first == restored, "{revisions:?}");
        view.remove_cluster_record(1);
        assert_eq!(view.exchange_rates().iter().count(), 0);
    }
}
