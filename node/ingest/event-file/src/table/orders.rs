//! Joins the rows of an order, and derives its amount.

use std::collections::HashMap;

use ringtail_proto::Revenue;
use ringtail_table::TableError;

use super::{
    amount_scope::{AmountScope, sum},
    cells::Cells,
    columns::TableSchema,
    field::Field,
    placeholders::DerivedOrderIds,
    refunds::RefundReader,
    statement::StatementWriter,
};
use crate::{FileEvent, FileRecord, record::RecordSink};

/// The rows of one event.
pub(super) struct RowGroup<'a> {
    pub(super) first: Cells<'a>,
    /// The rows of an order's further items.
    others: Vec<Cells<'a>>,
}

/// Groups the item rows of each order and of each refund. Every other row is a group of its own.
pub(super) fn group_rows<'a>(rows: impl Iterator<Item = Cells<'a>>) -> Vec<RowGroup<'a>> {
    let (mut groups, mut latest) = (Vec::<RowGroup<'a>>::new(), HashMap::new());
    for row in rows {
        let order_id = row.get(Field::OrderId);
        if !order_id.is_empty() && row.columns.has_item_rows() {
            let position = latest
                .entry((row.row.section, order_id, row.event_name()))
                .or_insert(groups.len());
            // Concatenated exports can repeat an order. Equal adjacent rows are separate items.
            let is_adjacent = *position + 1 == groups.len();
            let is_repeat =
                |group: &RowGroup<'_>| !is_adjacent && group.first.row.cells().eq(row.row.cells());
            match groups
                .get_mut(*position)
                .filter(|group| group.is_continued_by(&row) && !is_repeat(group))
            {
                Some(group) => {
                    group.add(row);
                    continue;
                }
                None => *position = groups.len(),
            }
        }
        groups.push(RowGroup {
            first: row,
            others: Vec::new(),
        });
    }
    groups
}

impl<'a> RowGroup<'a> {
    /// Passes on the event and its refund. An error in any row rejects both.
    pub(super) fn read(
        &self,
        file_scope: Option<AmountScope>,
        refunds: &RefundReader<'a>,
        order_ids: &mut DerivedOrderIds,
        statements: Option<&mut StatementWriter>,
        sink: &mut RecordSink<'_>,
    ) -> Result<(), TableError> {
        let (first, line) = (&self.first, self.first.row.line);
        let mut event = first.event()?;
        if event.name.is_empty() && first.columns.schema.is_of_orders() {
            return Err(first.error(Field::OrderId, "the order id is missing"));
        }
        if let Some(row) = self.others.iter().find(|row| self.has_other_status(row)) {
            return Err(row.invalid(Field::Status, "contradicts the order's first row"));
        }
        let record = |event: FileEvent<'a>| FileRecord::Event(first.correct_placeholders(event));
        if event.name == "purchase" && first.has_placeholder_order() {
            event.extras.order_id = order_ids.derive(first, &event);
            // The column of event ids often repeats the placeholder.
            event.id = Default::default();
            let problem = "does not identify an order, so the sale is an order of its own";
            sink(
                line,
                FileRecord::Warning(first.invalid(Field::OrderId, problem).cause),
            );
        }
        let has_order = !event.extras.order_id.is_empty();
        if has_order
            && matches!(&*event.name, "purchase" | "refund")
            && self.rows().any(Cells::is_cancelled)
        {
            // The amount only tells the order from another store's, so an invalid one is no error.
            _ = self.add_revenue(&mut event, file_scope.unwrap_or(AmountScope::Order));
            let cancellation = statements
                .filter(|_| event.name == "purchase")
                .map(|it| it.cancellation(self, event));
            sink(
                line,
                cancellation.map_or(FileRecord::Skipped("cancelled_order"), record),
            );
            return Ok(());
        }
        let scope = match self.amount_scope() {
            Some(AmountScope::Ambiguous) => file_scope.unwrap_or(AmountScope::Ambiguous),
            scope => scope.unwrap_or(AmountScope::Order),
        };
        self.add_items(&mut event)?;
        // Shopify states the total and the currency in one row, which can be in another chunk.
        let is_continuation = statements.is_some()
            && first.columns.schema == TableSchema::Shopify
            && first.columns.has(Field::Total)
            && first.get(Field::Total).is_empty()
            && first.get(Field::Currency).is_empty();
        if !is_continuation {
            self.add_revenue(&mut event, scope)?;
        }
        if scope == AmountScope::Ambiguous {
            let problem = "repeats within the order and was counted once; if it is the amount of each item, undo the import \
                           and name the column `line_total`";
            sink(
                line,
                FileRecord::Warning(first.invalid(Field::Total, problem).cause),
            );
        }
        if event.name != "purchase" || !has_order {
            sink(line, record(event));
        } else {
            // Without an edition, this id makes a later copy of the order a duplicate.
            if event.id.is_empty() {
                event.id = format!("order {}", event.extras.order_id).into();
            }
            let mut refund = refunds.read(self, &event, scope)?;
            if let Some(statements) = statements {
                statements.order(self, &mut event, &mut refund)?;
            }

            for event in [event].into_iter().chain(refund) {
                sink(line, record(event));
            }
        }
        Ok(())
    }

    fn is_continued_by(&self, row: &Cells<'_>) -> bool {
        if row.has_placeholder_order() && !row.is_item_of(&self.first) {
            return false;
        }
        let agrees = |field| {
            let (one, other) = (self.first.get(field), row.get(field));
            one == other || one.is_empty() || other.is_empty()
        };
        // A till can give each item its own time. Among events, another time means a repeat of the order.
        let is_one_sale =
            row.columns.schema != TableSchema::Events && row.event_name() == "purchase";
        is_one_sale && !self.has_other_status(row)
            || agrees(Field::Time) && agrees(Field::TimeOfDay)
    }

    fn has_other_status(&self, row: &Cells<'_>) -> bool {
        let meaning = |row: &Cells<'_>| {
            (!row.get(Field::Status).is_empty())
                .then(|| (row.has_unpaid_status(), row.has_refunded_status()))
        };
        meaning(&self.first)
            .zip(meaning(row))
            .is_some_and(|(one, other)| one != other)
    }

    fn add(&mut self, mut row: Cells<'a>) {
        // Only one row may have the order's fields, and sorting can move it.
        if self.first.get(Field::Total).is_empty()
            && !row.get(Field::Total).is_empty()
            && !row.get(Field::Time).is_empty()
        {
            std::mem::swap(&mut self.first, &mut row);
        }
        self.others.push(row);
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = &Cells<'a>> + Clone {
        std::iter::once(&self.first).chain(&self.others)
    }

    /// Returns the values of the amount column and the amounts of the items.
    pub(super) fn amounts(&self) -> Result<(Vec<i64>, Vec<i64>), TableError> {
        let (mut totals, mut line_amounts) = (Vec::new(), Vec::new());
        for row in self.rows() {
            totals.extend(row.amount(Field::Total)?);
            line_amounts.extend(row.line_amount()?);
        }
        Ok((totals, line_amounts))
    }

    fn add_items(&self, event: &mut FileEvent<'_>) -> Result<(), TableError> {
        for row in self.rows() {
            let item = row.item()?;
            // A negative price is a discount, which only lowers the amount.
            let is_product = !(item.id.is_empty() && item.name.is_empty())
                && item.price_micros.is_none_or(|it| it >= 0);
            if is_product && item.quantity > 0 {
                event.extras.items.push(item);
            }
        }
        Ok(())
    }

    fn add_revenue(&self, event: &mut FileEvent<'_>, scope: AmountScope) -> Result<(), TableError> {
        let (totals, mut line_amounts) = self.amounts()?;
        let amounts = match totals.as_slice() {
            [] if event.extras.order_id.is_empty() => &[],
            [] if line_amounts.is_empty() && event.name == "refund" => {
                line_amounts.extend(self.first.amount(Field::Refunded)?);
                line_amounts.as_slice()
            }
            [] if !line_amounts.is_empty() && line_amounts.len() <= self.others.len() => {
                return Err(TableError::new(
                    self.first.row.line,
                    "the order has no total, and one of its items has no price",
                ));
            }
            [] => line_amounts.as_slice(),
            [total, ..] if scope != AmountScope::Line => std::slice::from_ref(total),
            totals => totals,
        };
        if !amounts.is_empty() {
            event.revenue = Some(Revenue {
                amount_micros: sum(amounts),
                currency: self.first.currency()?,
            });
        }
        Ok(())
    }
}
