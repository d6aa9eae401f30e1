//! The revenue columns of `visits` and `metrics`, whose rows can have amounts in several currencies.

use std::{collections::BTreeMap, sync::Arc};

use datafusion::arrow::{
    array::{ArrayRef, Decimal128Array, StringViewArray},
    datatypes::{DataType, Decimal128Type, DecimalType as _},
};

/// Wide enough for the sum of a billion of the largest amounts.
const PRECISION: u8 = 28;
const SCALE: i8 = 6;

/// The sums of a row in millionths, by currency code.
pub(crate) type Amounts = BTreeMap<String, i128>;

#[derive(Clone, Copy)]
pub(crate) enum RevenueColumn {
    /// The sum, or NULL unless there is exactly one currency.
    Amount,
    /// The currencies, separated by commas.
    Currency,
    /// A JSON object with the sum for each currency.
    ByCurrency,
}

impl RevenueColumn {
    pub(crate) const ALL: [Self; 3] = [Self::Amount, Self::Currency, Self::ByCurrency];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Amount => "revenue",
            Self::Currency => "currency",
            Self::ByCurrency => "revenue_by_currency",
        }
    }

    pub(crate) const fn data_type(self) -> DataType {
        match self {
            Self::Amount => DataType::Decimal128(PRECISION, SCALE),
            Self::Currency | Self::ByCurrency => DataType::Utf8View,
        }
    }

    pub(crate) fn values(self, rows: impl Iterator<Item = Amounts>) -> ArrayRef {
        let rows = rows.map(|amounts| (!amounts.is_empty()).then_some(amounts));
        match self {
            Self::Amount => {
                let only =
                    rows.map(|amounts| amounts.filter(|it| it.len() == 1)?.into_values().next());
                let amounts: Decimal128Array = only.collect();
                Arc::new(amounts.with_data_type(self.data_type()))
            }
            Self::Currency => {
                let lists =
                    rows.map(|amounts| Some(Vec::from_iter(amounts?.into_keys()).join(",")));
                Arc::new(lists.collect::<StringViewArray>())
            }
            Self::ByCurrency => {
                let text = |micros| Decimal128Type::format_decimal(micros, PRECISION, SCALE);
                let objects = rows.map(|amounts| {
                    let texts = amounts?
                        .into_iter()
                        .map(|(code, micros)| (code, text(micros)));
                    serde_json::to_string(&BTreeMap::from_iter(texts)).ok()
                });
                Arc::new(objects.collect::<StringViewArray>())
            }
        }
    }
}
