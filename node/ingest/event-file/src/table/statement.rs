//! Turns the rows of an order into a statement of its state, which a later export can replace.

use std::collections::HashMap;

use ringtail_proto::{EventRole, OrderDetails, OrderStatus, Presence};
use ringtail_table::TableError;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{AmountScope, cells::Cells, columns::TableSchema, field::Field, orders::RowGroup};
use crate::{FileEvent, cursor::Edition};

/// The minimum length of Shopify's own id. A shorter one could be the number of another order.
const SHOPIFY_ID_DIGITS_MIN: usize = 10;

/// Writes the statements of one chunk.
pub(super) struct StatementWriter {
    edition: Edition,
    file_scope: Option<AmountScope>,
    /// The number of times that each order has appeared. Concatenated exports repeat orders, and those must not add up.
    appearances: HashMap<String, u32>,
}

impl StatementWriter {
    pub(super) fn new(edition: Edition, file_scope: Option<AmountScope>) -> Self {
        Self {
            edition,
            file_scope,
            appearances: HashMap::new(),
        }
    }

    /// Returns the event that cancels an order, which may or may not be known.
    pub(super) fn cancellation<'a>(
        &mut self,
        group: &RowGroup<'_>,
        mut event: FileEvent<'a>,
    ) -> FileEvent<'a> {
        event.name = EventRole::UPDATE_NAME.into();
        self.complete(
            group,
            &mut event,
            OrderDetails {
                status: Some(OrderStatus::Cancelled),
                ..OrderDetails::default()
            },
        );
        event
    }

    /// Adds the state to an order's event. A refund in the order's currency is taken as its refunded total.
    pub(super) fn order(
        &mut self,
        group: &RowGroup<'_>,
        event: &mut FileEvent<'_>,
        refund: &mut Option<FileEvent<'_>>,
    ) -> Result<(), TableError> {
        let (first, (totals, line_amounts)) = (&group.first, group.amounts()?);
        let scope = group
            .amount_scope()
            .filter(|scope| *scope != AmountScope::Ambiguous)
            .or(self.file_scope);
        let is_per_line = scope.map_or(totals == line_amounts, |scope| scope == AmountScope::Line);
        let mut details = OrderDetails {
            status: (!first.get(Field::Status).is_empty()).then_some(OrderStatus::Placed),
            coupon: first.text(Field::Coupon).into(),
            discount_micros: order_amount(first, Field::Discount),
            tax_micros: order_amount(first, Field::Tax),
            shipping_micros: order_amount(first, Field::Shipping),
            is_line_amount: totals.is_empty() || is_per_line,
            ..OrderDetails::default()
        };
        let currency = |event: &FileEvent<'_>| event.revenue.map(|revenue| revenue.currency);
        if let Some(refund) =
            refund.take_if(|refund| refund.revenue.is_some() && currency(refund) == currency(event))
        {
            details.refunded_micros = refund
                .revenue
                .map(|revenue| revenue.amount_micros.saturating_abs());
            details.refunded_ms = Some(refund.time_ms);
            details.is_line_refund = (is_per_line
                || details.is_line_amount && refund.revenue == event.revenue)
                && !first.columns.key(Field::Refunded).starts_with("order");
        }
        self.complete(group, event, details);
        Ok(())
    }

    fn complete(&mut self, group: &RowGroup<'_>, event: &mut FileEvent<'_>, details: OrderDetails) {
        let cells = group.rows().flat_map(|row| row.row.cells());
        let content = cells.fold(self.edition.hash, |seed, cell| {
            xxh3_64_with_seed(cell.as_bytes(), seed)
        });
        event.id = format!("order {} {content:x}", event.extras.order_id).into();
        if group.first.columns.schema.is_of_orders() {
            event.presence.get_or_insert(Presence::Remote);
        }
        let appearance = self
            .appearances
            .entry(event.extras.order_id.clone())
            .or_default();
        *appearance += 1;
        let stated_ms = group
            .first
            .time(Field::UpdateTime, group.first.get(Field::UpdateTime))
            .ok();
        event.extras.order = Some(Box::new(OrderDetails {
            other_ids: other_id(&group.first).into_iter().collect(),
            updated_ms: stated_ms.or(self.edition.latest_ms.max(Some(event.time_ms))),
            document: format!("{:x}/{appearance}", self.edition.hash),
            ..details
        }));
    }
}

/// Reads an amount if it belongs to the whole order. Columns with these names also hold rates and methods, which are ignored.
fn order_amount(row: &Cells<'_>, field: Field) -> Option<i64> {
    let columns = row.columns;
    let is_of_order = columns.schema == TableSchema::Shopify
        || !columns.has_item_rows()
        || ["order", "cart"]
            .iter()
            .any(|prefix| columns.key(field).starts_with(prefix));
    row.amount(field)
        .ok()?
        .filter(|_| is_of_order)
        .map(i64::saturating_abs)
}

fn other_id(row: &Cells<'_>) -> Option<String> {
    let id = row.id(Field::OtherId).ok().filter(|id| !id.is_empty())?;
    // A spreadsheet rounds long numbers, and the result would join different orders.
    let is_exact = id.len() >= SHOPIFY_ID_DIGITS_MIN
        && !id.ends_with("00000")
        && id.bytes().all(|it| it.is_ascii_digit());
    (is_exact || row.columns.schema != TableSchema::Shopify).then(|| id.into_owned())
}
