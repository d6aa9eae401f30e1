//! The value of a metric while rows are sorted and compared.

use ringtail_api_model::{MetricCell, MoneyCell};
use serde_json::Number;

/// The value of a metric in one row.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum MetricValue {
    /// The divisor is zero, or nothing was measured.
    Absent,
    Integer(u64),
    Float(f64),
    /// One amount per currency. Currencies are never summed.
    Money(Vec<MoneyValue>),
}

/// An amount in one currency.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct MoneyValue {
    pub(crate) amount: MoneyCell,
    /// The number of events with an amount in this currency. It decides which currency orders the rows.
    pub(crate) sales: u64,
}

impl MetricValue {
    /// Returns the number used for sorting and for computing changes. Money in several currencies has none.
    pub(crate) fn number(&self) -> Option<f64> {
        match self {
            Self::Absent => None,
            Self::Integer(value) => Some(*value as f64),
            Self::Float(value) => Some(*value),
            Self::Money(amounts) => match amounts.as_slice() {
                [only] => Some(only.amount.value),
                _ => None,
            },
        }
    }

    /// Returns one amount per currency, or an empty slice if the value is not money.
    pub(crate) fn money(&self) -> &[MoneyValue] {
        match self {
            Self::Money(amounts) => amounts,
            Self::Absent | Self::Integer(_) | Self::Float(_) => &[],
        }
    }

    /// Returns the value as a response shows it.
    pub(crate) fn to_cell(&self) -> Option<MetricCell> {
        match self {
            Self::Absent => None,
            Self::Integer(value) => Some(MetricCell::Number((*value).into())),
            Self::Float(value) => Number::from_f64(*value).map(MetricCell::Number),
            Self::Money(amounts) => match amounts.as_slice() {
                [] => None,
                [only] => Some(MetricCell::Money(only.amount.clone())),
                several => Some(MetricCell::Currencies(
                    several.iter().map(|money| money.amount.clone()).collect(),
                )),
            },
        }
    }
}
