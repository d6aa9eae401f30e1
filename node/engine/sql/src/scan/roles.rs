//! Makes the rows of `events` agree with reports, although the archive stores events as they arrived.
//!
//! Refunds and `identify` calls are not counted as events. One copy of an order has the order's merged amount, and
//! the others have no revenue.

use std::{collections::BTreeMap, sync::Arc};

use datafusion::arrow::{
    array::{
        Array as _, AsArray as _, BooleanBufferBuilder, Int32DictionaryArray, Int64Array,
        RecordBatch, StringViewArray,
    },
    buffer::BooleanBuffer,
    datatypes::{Int64Type, UInt32Type, UInt64Type},
};
use ringtail_proto::{EventFlags, EventId, EventRole, Revenue, SiteId, UnixMillis};

use super::{
    GroupScan,
    convert::{column, numbers},
    extras,
};
use crate::error::{Result, unavailable};

/// The SQL columns in which a copy of an order can differ from the stored event.
const LEDGER_COLUMNS: [&str; 3] = ["name", "revenue", "currency"];
const REPEAT_NAME: &str = "repeated_order";

/// Returns the archive columns that [`apply`] needs from objects that can contain orders.
pub(super) fn order_columns(scan: &GroupScan) -> &'static [&'static str] {
    if scan.selects(&LEDGER_COLUMNS) {
        &["extras", "revenue_micros", "event_id", "time_ms"]
    } else {
        &["extras"]
    }
}

/// Returns the batch with its orders as reports count them, and the selection without refunds and `identify` calls.
pub(super) async fn apply(
    scan: &GroupScan,
    batch: &RecordBatch,
    selected: BooleanBuffer,
) -> Result<(RecordBatch, BooleanBuffer)> {
    let rows = batch.num_rows();
    let (names, users) = (
        column(batch, "name")?.as_dictionary(),
        column(batch, "user_id")?,
    );
    let extras = batch.column_by_name("extras");
    if users.null_count() == rows && extras.is_none() {
        return Ok((batch.clone(), selected));
    }
    let order_ids = extras.map_or_else(
        || StringViewArray::new_null(rows),
        |extras| extras::texts(extras, "order_id"),
    );
    let (flags, revenues) = (
        numbers::<UInt32Type>(batch, "flags")?,
        batch.column_by_name("revenue_micros"),
    );
    let (mut counted, mut orders) = (BooleanBufferBuilder::new(rows), Vec::new());
    counted.append_buffer(&selected);
    let is_level_7 = |row: &usize| {
        flags
            .get(*row)
            .is_some_and(|it| EventFlags(*it).is_level_7())
    };
    for row in selected.set_indices().filter(is_level_7) {
        let role = EventRole::of(
            text(names, row).unwrap_or_default().as_bytes(),
            order_ids.is_valid(row),
            revenues.is_some_and(|revenues| revenues.is_valid(row)),
            users.is_valid(row),
        );
        match role {
            EventRole::Plain => {}
            EventRole::Order => orders.push(row),
            EventRole::Refund | EventRole::Identify => counted.set_bit(row, false),
        }
    }
    if orders.is_empty() || !scan.selects(&LEDGER_COLUMNS) {
        return Ok((batch.clone(), counted.finish()));
    }
    let copies = find_copies(scan, batch, &order_ids, &orders).await?;
    Ok((with_copies(batch, &copies)?, counted.finish()))
}

/// The way in which reports count one copy of an order.
struct CountedCopy {
    is_repeat: bool,
    revenue: Option<Revenue>,
}

/// Looks up the rows in `orders` in the ledger, and returns the results by row.
async fn find_copies(
    scan: &GroupScan,
    batch: &RecordBatch,
    order_ids: &StringViewArray,
    orders: &[usize],
) -> Result<BTreeMap<usize, CountedCopy>> {
    let sites = column(batch, "site")?.as_primitive::<UInt64Type>();
    let times = column(batch, "time_ms")?.as_primitive::<Int64Type>();
    let ids = column(batch, "event_id")?.as_fixed_size_binary();
    let mut copies = BTreeMap::new();
    let by_site =
        Vec::from_iter(orders.chunk_by(|one, other| sites.value(*one) == sites.value(*other)));
    for rows in by_site {
        let Some(first) = rows.first() else { continue };
        let snapshot = scan.snapshot(SiteId(sites.value(*first))).await?;
        for &row in rows {
            let order = snapshot.view.order(order_ids.value(row), &snapshot.reader);
            let Some(order) = order.map_err(unavailable)? else {
                continue;
            };
            let id = ids.value(row).try_into().expect("an event id has 16 bytes");
            let is_repeat = !order.has_origin(
                EventId(u128::from_be_bytes(id)),
                UnixMillis(times.value(row)),
            );
            let revenue = order.amount.filter(|_| !is_repeat);
            copies.insert(row, CountedCopy { is_repeat, revenue });
        }
    }
    Ok(copies)
}

/// Replaces the revenue of the copies, and renames the repeats that are not page views.
fn with_copies(batch: &RecordBatch, copies: &BTreeMap<usize, CountedCopy>) -> Result<RecordBatch> {
    let (schema, mut columns) = (batch.schema(), batch.columns().to_vec());
    for (field, column) in schema.fields().iter().zip(&mut columns) {
        let rows = (0..batch.num_rows()).map(|row| (row, copies.get(&row)));
        *column = match field.name().as_str() {
            "revenue_micros" => {
                let amounts = rows.zip(column.as_primitive::<Int64Type>());
                let amounts = amounts.map(|((_, copy), stored)| match copy {
                    Some(copy) => Some(copy.revenue?.amount_micros),
                    None => stored,
                });
                Arc::new(amounts.collect::<Int64Array>())
            }
            "currency" => {
                let currencies = rows.map(|(row, copy)| match copy {
                    Some(copy) => Some(copy.revenue.as_ref()?.currency.as_str()),
                    None => text(column.as_dictionary(), row),
                });
                Arc::new(currencies.collect::<Int32DictionaryArray>())
            }
            "name" if copies.values().any(|copy| copy.is_repeat) => {
                let names =
                    rows.map(
                        |(row, copy)| match (copy, text(column.as_dictionary(), row)) {
                            (Some(copy), Some(name)) if copy.is_repeat && name != "pageview" => {
                                Some(REPEAT_NAME)
                            }
                            (_, name) => name,
                        },
                    );
                Arc::new(names.collect::<Int32DictionaryArray>())
            }
            _ => continue,
        };
    }
    Ok(RecordBatch::try_new(schema, columns)?)
}

fn text(texts: &Int32DictionaryArray, row: usize) -> Option<&str> {
    Some(texts.values().as_string::<i32>().value(texts.key(row)?))
}
