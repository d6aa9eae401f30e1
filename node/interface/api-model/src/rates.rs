//! Exchange rates.

use serde::{Deserialize, Serialize};

/// The maximum size of a file of exchange rates.
pub const RATES_FILE_BYTES_MAX: usize = 8 << 20;

/// The conventions of a file of exchange rates. They are needed only if the file is ambiguous.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RatesParameters {
    /// `dmy` or `mdy`.
    pub date_order: Option<String>,
    /// `point` or `comma`.
    pub decimal_mark: Option<String>,
}

/// A summary of the stored exchange rates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RatesDocument {
    /// The number of days with a rate.
    pub days: u64,
    /// The first of those days, or null if there is none.
    pub first_day: Option<String>,
    /// The last of those days, or null if there is none.
    pub last_day: Option<String>,
    /// The currencies other than the euro, in alphabetical order.
    pub currencies: Vec<CurrencyRatesDocument>,
}

/// A summary of the rates of one currency.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CurrencyRatesDocument {
    /// The ISO 4217 code.
    pub currency: String,
    /// The number of days with a rate.
    pub days: u64,
    /// The first of those days.
    pub first_day: String,
    /// The last of those days. Its rate applies for seven more days.
    pub last_day: String,
    /// The value of one euro on the last day, as a decimal number.
    pub rate: String,
}

/// The result of loading exchange rates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RatesReceipt {
    /// The number of new rates.
    pub added: u64,
    /// The number of rates that replaced another value.
    pub changed: u64,
    /// The number of rates that were already stored.
    pub unchanged: u64,
    /// All rates that are now stored.
    pub table: RatesDocument,
}
