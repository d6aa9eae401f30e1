//! Derives the refund that the rows of an order state.

use std::collections::HashSet;

use ringtail_proto::Revenue;
use ringtail_table::TableError;

use super::{
    amount_scope::{AmountScope, are_equal, sum},
    cells::Cells,
    field::Field,
    orders::RowGroup,
};
use crate::FileEvent;

/// Reads the refunds of a chunk's orders.
pub(super) struct RefundReader<'a> {
    /// The orders whose refunds have their own rows.
    itemized: HashSet<&'a str>,
    /// Whether the refund column has numbers other than 0 and 1.
    has_amounts: bool,
}

impl<'a> RefundReader<'a> {
    pub(super) fn new(groups: &[RowGroup<'a>]) -> Self {
        let mut rows = groups
            .iter()
            .flat_map(RowGroup::rows)
            .filter(|row| !row.get(Field::OrderId).is_empty());
        let refunds = rows
            .clone()
            .filter(|row| row.event_name() == "refund" && !row.is_cancelled())
            .filter(|row| !row.has_placeholder_order());
        let is_amount = |cell: &str| !matches!(cell, "0" | "1") && cell.contains(char::is_numeric);
        Self {
            itemized: refunds.map(|row| row.get(Field::OrderId)).collect(),
            has_amounts: rows.any(|row| is_amount(row.get(Field::Refunded))),
        }
    }

    /// Returns the refund of an order. Without a date of its own, it has the order's time.
    pub(super) fn read(
        &self,
        group: &RowGroup<'a>,
        order: &FileEvent<'a>,
        scope: AmountScope,
    ) -> Result<Option<FileEvent<'a>>, TableError> {
        let first = &group.first;
        if self.itemized.contains(first.get(Field::OrderId)) {
            return Ok(None);
        }
        let (mut amounts, mut flags) = (Vec::new(), Vec::new());
        for row in group.rows() {
            match self.flag(row)? {
                Some(flag) => flags.push(flag),
                None => amounts.extend(row.amount(Field::Refunded)?),
            }
        }
        if flags.contains(&true) && (flags.contains(&false) || !amounts.is_empty()) {
            return Err(first.error(
                Field::Refunded,
                "only some rows of the order are marked; state the amounts in `refunded_amount`",
            ));
        }
        let is_per_line =
            scope == AmountScope::Line && !first.columns.key(Field::Refunded).starts_with("order");
        if !is_per_line && are_equal(&amounts) {
            amounts.truncate(1);
        }
        let is_full = flags.contains(&true) || group.rows().any(Cells::has_refunded_status);
        let revenue = match sum(&amounts) {
            0 if amounts.is_empty() && is_full => order.revenue,
            0 => return Ok(None),
            amount_micros => Some(Revenue {
                amount_micros,
                currency: first
                    .columns
                    .currency(Field::Refunded)
                    .map_or_else(|| first.currency(), Ok)?,
            }),
        };
        let mut refund = FileEvent {
            id: format!("refund of {}", order.id).into(),
            name: "refund".into(),
            revenue,
            ..order.clone()
        };
        if let Some(row) = group
            .rows()
            .find(|row| !row.get(Field::RefundTime).is_empty())
        {
            refund.time_ms = row.time(Field::RefundTime, row.get(Field::RefundTime))?;
        }
        refund.extras.items.clear();
        Ok(Some(refund))
    }

    /// Returns the value of the refund column if it is a flag instead of an amount.
    fn flag(&self, row: &Cells<'_>) -> Result<Option<bool>, TableError> {
        let is_bare_one = row.get(Field::Refunded) == "1"
            && !self.has_amounts
            && row.columns.currency(Field::Refunded).is_none();
        match row.columns.key(Field::Refunded) {
            "refunded" | "refund" if is_bare_one => Ok(Some(true)),
            "refunds" if is_bare_one => Err(row.invalid(
                Field::Refunded,
                "can be a count or an amount; name the column `refunded` or `refunded_amount`",
            )),
            _ if row.is_any(Field::Refunded, &["true", "yes", "false", "no"]) => {
                row.flag(Field::Refunded)
            }
            _ => Ok(None),
        }
    }
}
