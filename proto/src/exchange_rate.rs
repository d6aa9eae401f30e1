//! Exchange rates, and the trait through which reports look them up.

use std::fmt::Debug;

use crate::CurrencyCode;

/// The exact ratio by which an amount is multiplied to convert it to another currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExchangeRate {
    /// An amount in the target currency.
    pub target: u64,
    /// The amount in the source currency that has the same value.
    pub source: u64,
}

impl ExchangeRate {
    /// Converts an amount and rounds half away from zero. Returns `None` if the rate is zero or the result overflows.
    #[must_use]
    pub fn convert(self, amount: i128) -> Option<i128> {
        let (target, source) = (i128::from(self.target), i128::from(self.source));
        let scaled = amount.checked_mul(target).filter(|_| target != 0)?;
        let rounded = scaled.checked_add(scaled.signum() * (source / 2))?;
        rounded.checked_div(source)
    }
}

/// The exchange rates that the operator has loaded.
pub trait RateTable: Debug + Send + Sync {
    /// Returns the rate that applies on a day, which is counted from 1970-01-01.
    fn rate(&self, from: CurrencyCode, to: CurrencyCode, day: i64) -> Option<ExchangeRate>;

    /// Returns a number that changes whenever a rate changes. Cached reports depend on it.
    fn revision(&self) -> u64;
}
