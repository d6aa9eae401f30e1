//! Decides whether the amount column has the amount of each line or repeats the order's total.

use serde::{Deserialize, Serialize};

use super::{
    columns::{Columns, TableSchema},
    field::Field,
    orders::RowGroup,
};

/// The meaning of the amount column. If orders disagree, the earlier variant applies to the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum AmountScope {
    Line,
    Order,
    /// The values fit both meanings. They are read as the order's total, with a warning.
    Ambiguous,
}

impl Columns {
    /// Returns the scope if the header shows it.
    pub(super) fn amount_scope(&self) -> Option<AmountScope> {
        let key = self.key(Field::Total);
        let is_order = key.is_empty()
            || key.starts_with("order")
            || key.starts_with("grand")
            || self.schema == TableSchema::Shopify
            || self.has(Field::LineTotal)
            || !self.has_item_rows();
        is_order.then_some(AmountScope::Order)
    }
}

impl RowGroup<'_> {
    /// Returns the scope that these rows show, or `None` if they are invalid or the scope makes no difference.
    pub(super) fn amount_scope(&self) -> Option<AmountScope> {
        let rows = Some(self.rows().count()).filter(|rows| *rows > 1)?;
        let (totals, lines) = self.amounts().ok()?;
        let total = *totals.iter().find(|it| **it != 0)?;
        let fits_prices = lines.len() == rows
            && (!are_equal(&lines) || total.unsigned_abs() >= sum(&lines).unsigned_abs());
        let magnitude = |amount: &i64| amount.unsigned_abs();
        Some(if totals.len() == 1 {
            AmountScope::Order
        } else if !are_equal(&totals)
            || totals.iter().map(magnitude).eq(lines.iter().map(magnitude))
        {
            AmountScope::Line
        } else if fits_prices {
            AmountScope::Order
        } else {
            AmountScope::Ambiguous
        })
    }
}

pub(super) fn are_equal(amounts: &[i64]) -> bool {
    amounts.iter().all(|it| Some(it) == amounts.first())
}

pub(super) fn sum(amounts: &[i64]) -> i64 {
    amounts.iter().copied().fold(0, i64::saturating_add)
}
