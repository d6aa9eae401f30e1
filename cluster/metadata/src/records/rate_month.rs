//! The stored exchange rates: one record for each calendar month.

use std::collections::BTreeMap;

use jiff::civil::Date;
use ringtail_proto::{CurrencyCode, Feature};
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    records::cluster_record::{ClusterRecord, ClusterRecordKey},
};

/// The exchange rates of one month. A rate is the value of one euro in billionths of a currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RateMonth {
    /// The first day of the month.
    pub(crate) start: Date,
    /// The rates of each currency, by day of the month. A day without a rate has 0.
    pub(crate) rates: BTreeMap<String, [u64; 31]>,
}

/// The numbers of rates that a merge added, changed and left unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RateChanges {
    /// The rates that were missing.
    pub added: u64,
    /// The rates that had another value.
    pub changed: u64,
    /// The rates that had the same value.
    pub unchanged: u64,
}

impl RateMonth {
    /// The currency in which all rates are quoted.
    pub const BASE: &str = "EUR";
    /// The number of decimal places of a rate.
    pub const DECIMALS: u32 = 9;
    /// The rate of the base currency.
    pub const ONE: u64 = 10_u64.pow(Self::DECIMALS);
    /// The highest rate.
    pub const RATE_MAX: u64 = 100_000_000 * Self::ONE;
    /// The maximum number of currencies in a month. A full month of the highest rates then fits in a record.
    pub const CURRENCIES_MAX: usize = 50;

    /// Creates the month that contains `day`, without rates.
    #[must_use]
    pub fn containing(day: Date) -> Self {
        Self {
            start: day.first_of_month(),
            rates: BTreeMap::new(),
        }
    }

    /// Sets the rate for a day of this month, and returns the previous one.
    pub fn insert(&mut self, currency: CurrencyCode, day: Date, rate: u64) -> Option<u64> {
        let rates = self.rates.entry(currency.as_str().to_owned()).or_default();
        let slot = rates
            .get_mut(day.day() as usize - 1)
            .expect("a month has at most 31 days");
        Some(std::mem::replace(slot, rate)).filter(|previous| *previous != 0)
    }

    /// Adds the rates of `newer`, which replace existing ones, and counts them in `changes`.
    pub fn merge(&mut self, newer: &Self, changes: &mut RateChanges) {
        for (currency, rates) in &newer.rates {
            let own = self.rates.entry(currency.clone()).or_default();
            for (own, rate) in own.iter_mut().zip(rates).filter(|(_, rate)| **rate != 0) {
                match std::mem::replace(own, *rate) {
                    0 => changes.added += 1,
                    previous if previous == *rate => changes.unchanged += 1,
                    _ => changes.changed += 1,
                }
            }
        }
    }

    pub(crate) fn name(&self) -> String {
        self.start.strftime("%Y-%m").to_string()
    }
}

impl ClusterRecord for RateMonth {
    const KIND: &'static str = "exchange rate table";
    const COUNT_MAX: u32 = 200 * 12;
    const FEATURE: Feature = Feature::ExchangeRates;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: self.name().into(),
            site: None,
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        let (month, count, max) = (self.name(), self.rates.len(), Self::CURRENCIES_MAX);
        if count > max {
            let reason = format!("{month} would have {count} currencies; the maximum is {max}");
            return Err(MetadataError::invalid(Self::KIND, reason));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::date;

    use super::*;
    use crate::RECORD_BYTES_MAX;

    #[test]
    fn the_largest_valid_month_fits_in_a_record() {
        let mut month = RateMonth::containing(date(2026, 1, 1));
        let full = |number| (format!("{number:03}"), [RateMonth::RATE_MAX; 31]);
        month.rates.extend((0..RateMonth::CURRENCIES_MAX).map(full));
        month.validate().unwrap();
        assert!(serde_json::to_vec(&month).unwrap().len() + 2_000 < RECORD_BYTES_MAX);
        month.rates.extend([full(999)]);
        let error = month.validate().unwrap_err().to_string();
        assert!(
            error.contains("2026-01") && error.contains("51 currencies"),
            "{error}"
        );
    }
}
