//! Joins the rows of an order, and derives its amount and its refund.

use std::collections::HashMap;

use ringtail_proto::{EventItem, Revenue};
use ringtail_table::TableError;

use super::{cells::Cells, columns::TableSchema, field::Field};
use crate::{FileEvent, FileRecord, record::RecordSink};

const UNPAID_STATUSES: [&str; 8] = [
    "cancelled",
    "canceled",
    "voided",
    "failed",
    "expired",
    "draft",
    "wc-cancelled",
    "wc-failed",
];
const REFUNDED_STATUSES: [&str; 2] = ["refunded", "wc-refunded"];
const ITEM_FIELDS: [Field; 4] = [
    Field::ItemId,
    Field::ItemName,
    Field::ItemPrice,
    Field::LineTotal,
];

/// The rows of one event.
pub(super) struct RowGroup<'a> {
    first: Cells<'a>,
    /// The rows of an order's further items.
    others: Vec<Cells<'a>>,
}

/// Groups the item rows of each order and of each refund. Every other row is a group of its own.
pub(super) fn group_rows<'a>(rows: impl Iterator<Item = Cells<'a>>) -> Vec<RowGroup<'a>> {
    let (mut groups, mut latest) = (Vec::<RowGroup<'a>>::new(), HashMap::new());
    for row in rows {
        let order_id = row.get(Field::OrderId);
        if !order_id.is_empty() && ITEM_FIELDS.iter().any(|field| row.columns.has(*field)) {
            let position = latest
                .entry((order_id, row.event_name()))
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
    pub(super) fn read(&self, sink: &mut RecordSink<'_>) -> Result<(), TableError> {
        let (first, line) = (&self.first, self.first.row.line);
        let mut event = first.event()?;
        if event.name.is_empty()
            && matches!(
                first.columns.schema,
                TableSchema::Orders | TableSchema::Shopify
            )
        {
            return Err(first.error(Field::OrderId, "the order id is missing"));
        }
        if let Some(row) = self.others.iter().find(|row| self.has_other_status(row)) {
            return Err(row.invalid(Field::Status, "contradicts the order's first row"));
        }
        self.add_sale(&mut event)?;
        if event.name != "purchase" || event.extras.order_id.is_empty() {
            sink(line, FileRecord::Event(event));
        } else if first.is_any(Field::Status, &UNPAID_STATUSES) {
            sink(line, FileRecord::Skipped("cancelled_order"));
        } else {
            // The id lets a later export of the same order count as a duplicate, even if its details have changed.
            if event.id.is_empty() {
                event.id = format!("order {}", event.extras.order_id).into();
            }
            let refund = self.refund(&event)?;
            for event in [event].into_iter().chain(refund) {
                sink(line, FileRecord::Event(event));
            }
        }
        Ok(())
    }

    fn is_continued_by(&self, row: &Cells<'_>) -> bool {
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
            let is_any = |words| row.is_any(Field::Status, words);
            (!row.get(Field::Status).is_empty())
                .then(|| (is_any(&UNPAID_STATUSES), is_any(&REFUNDED_STATUSES)))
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

    /// Adds the items and the revenue.
    fn add_sale(&self, event: &mut FileEvent<'_>) -> Result<(), TableError> {
        let (mut totals, mut line_amounts) = (Vec::new(), Vec::new());
        for row in [&self.first].into_iter().chain(&self.others) {
            let item = row.item()?;
            totals.extend(row.number::<i64>(Field::Total, 6)?);
            line_amounts.extend(row.number(Field::LineTotal, 6)?.or_else(|| price_of(&item)));
            // A negative price is a discount, which only lowers the amount.
            let is_product = !(item.id.is_empty() && item.name.is_empty())
                && item.price_micros.is_none_or(|it| it >= 0);
            if is_product && item.quantity > 0 {
                event.extras.items.push(item);
            }
        }
        let amounts = match totals.as_slice() {
            [] if event.extras.order_id.is_empty() => &[],
            [] if line_amounts.is_empty() && event.name == "refund" => {
                line_amounts.extend(self.first.number::<i64>(Field::Refunded, 6)?);
                line_amounts.as_slice()
            }
            [] if !line_amounts.is_empty() && line_amounts.len() <= self.others.len() => {
                return Err(TableError::new(
                    self.first.row.line,
                    "the order has no total, and one of its items has no price",
                ));
            }
            [] => line_amounts.as_slice(),
            // Equal values repeat the order's total, unless they are the amounts of the items.
            [total, rest @ ..] if rest.iter().all(|it| it == total) && totals != line_amounts => {
                std::slice::from_ref(total)
            }
            totals => totals,
        };
        if !amounts.is_empty() {
            let amount_micros = amounts
                .iter()
                .fold(0_i64, |sum, it| sum.saturating_add(*it));
            event.revenue = Some(Revenue {
                amount_micros,
                currency: self.first.currency()?,
            });
        }
        Ok(())
    }

    /// Returns the refund that an order's row states. Without a date of its own, it has the order's time.
    fn refund(&self, order: &FileEvent<'a>) -> Result<Option<FileEvent<'a>>, TableError> {
        let row = &self.first;
        let is_full = row.is_any(Field::Refunded, &["true", "yes"]);
        let is_flag = is_full || row.is_any(Field::Refunded, &["false", "no"]);
        let revenue = match if is_flag {
            None
        } else {
            row.number(Field::Refunded, 6)?
        } {
            None if is_full || row.is_any(Field::Status, &REFUNDED_STATUSES) => order.revenue,
            None | Some(0) => return Ok(None),
            Some(amount_micros) => Some(Revenue {
                amount_micros,
                currency: row.currency()?,
            }),
        };
        let mut refund = FileEvent {
            id: format!("refund of {}", order.id).into(),
            name: "refund".into(),
            time_ms: match row.get(Field::RefundTime) {
                "" => order.time_ms,
                time => row.time(Field::RefundTime, time)?,
            },
            revenue,
            ..order.clone()
        };
        refund.extras.items.clear();
        Ok(Some(refund))
    }
}

fn price_of(item: &EventItem) -> Option<i64> {
    Some(item.price_micros?.saturating_mul(item.quantity.into()))
}
