//! Makes the rows of `events` agree with reports, although the archive stores events as they arrived.
//!
//! Refunds, updates and `identify` calls are not counted as events. One copy of an order has the order's merged amount, and
//! the others have no revenue.

use std::{collections::BTreeMap, sync::Arc};

use datafusion::arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanBufferBuilder, Int32DictionaryArray, Int64Array,
        MapArray, MapBuilder, RecordBatch, StringBuilder, StringViewArray,
    },
    buffer::BooleanBuffer,
    compute::cast,
    datatypes::{DataType, Int64Type, UInt32Type, UInt64Type},
};
use ringtail_analytics::{CopyStatus, Sale, SiteView};
use ringtail_partition::ViewAt;
use ringtail_proto::{CurrencyCode, EventFlags, EventId, EventRole, SiteId, UnixMillis};

use super::{
    GroupScan,
    convert::{column, numbers},
    extras,
    sale_row::limited,
};
use crate::{
    error::{Result, unavailable},
    tables::revenue::{Amounts, RevenueColumn},
};

/// The SQL columns in which a copy of an order can differ from the stored event.
const LEDGER_COLUMNS: [&str; 6] = [
    "name",
    "props",
    "revenue",
    "currency",
    "total_revenue",
    "revenue_currency",
];

/// Returns the archive columns that [`apply`] needs from objects that can contain orders.
pub(super) fn order_columns(scan: &GroupScan) -> &'static [&'static str] {
    if scan.selects(&LEDGER_COLUMNS) {
        &["extras", "revenue_micros", "event_id", "time_ms"]
    } else {
        &["extras"]
    }
}

/// Returns the batch with its orders as reports count them, and the selection without the rows that are no events.
pub(super) async fn apply(
    scan: &GroupScan,
    batch: &RecordBatch,
    selected: BooleanBuffer,
) -> Result<(RecordBatch, BooleanBuffer)> {
    let (counted, copies) = find_copies(scan, batch, selected).await?;
    let mut batch = if copies.is_empty() {
        batch.clone()
    } else {
        with_copies(batch, &copies)?
    };
    if scan.converts_revenue() {
        batch = with_reported_revenue(scan, &batch, &copies)?;
    }
    Ok((batch, counted))
}

/// Returns the selected rows that are events, and the status of each row that concerns an order if the scan needs it.
async fn find_copies(
    scan: &GroupScan,
    batch: &RecordBatch,
    selected: BooleanBuffer,
) -> Result<(BooleanBuffer, BTreeMap<usize, CopyStatus>)> {
    let (rows, mut copies) = (batch.num_rows(), BTreeMap::new());
    let (names, users) = (
        column(batch, "name")?.as_dictionary(),
        column(batch, "user_id")?,
    );
    let extras = batch.column_by_name("extras");
    if users.null_count() == rows && extras.is_none() {
        return Ok((selected, copies));
    }
    let order_ids = extras.map_or_else(
        || StringViewArray::new_null(rows),
        |extras| extras::texts(extras, "order_id"),
    );
    let flags = column(batch, "flags")?.as_primitive::<UInt32Type>();
    let sites = column(batch, "site")?.as_primitive::<UInt64Type>();
    let (revenues, needs_ledger) = (
        batch.column_by_name("revenue_micros"),
        scan.selects(&LEDGER_COLUMNS),
    );
    let mut counted = BooleanBufferBuilder::new(rows);
    counted.append_buffer(&selected);
    let mut snapshot: Option<ViewAt<SiteView>> = None;
    for row in selected.set_indices() {
        let (flags, site) = (EventFlags(flags.value(row)), SiteId(sites.value(row)));
        if !flags.uses_extras() {
            continue;
        }
        snapshot.take_if(|known| known.view.site() != site);
        let has_revenue = revenues.is_some_and(|revenues| revenues.is_valid(row));
        let has_guessable_id = needs_ledger
            && has_revenue
            && order_ids.is_null(row)
            && extras
                .and_then(|it| extras::of_row(it, row))
                .is_some_and(|it| it.has_guessable_id);
        if (order_ids.is_valid(row) || has_guessable_id) && snapshot.is_none() {
            snapshot = Some(scan.snapshot(site).await?);
        }
        let name = text(names, row).unwrap_or_default();
        let role = EventRole::of(
            name.as_bytes(),
            snapshot
                .as_ref()
                .map_or(flags, |it| it.view.flags_of(flags)),
            order_ids.is_valid(row),
            has_revenue,
            users.is_valid(row),
        );
        counted.set_bit(row, role.is_counted());
        let status = match (role, snapshot.as_ref().filter(|_| needs_ledger)) {
            (EventRole::Mention, Some(_)) => Some(CopyStatus::OtherName),
            (EventRole::Order, Some(ViewAt { view, reader, .. })) => {
                let (id, time) = id_and_time(batch, row)?;
                view.copy_status(order_ids.value(row), name, id, time, reader)
                    .map_err(unavailable)?
            }
            (EventRole::Plain, Some(ViewAt { view, reader, .. })) if has_guessable_id => {
                let (id, time) = id_and_time(batch, row)?;
                view.plain_sale_status(id, flags, time, reader)
                    .map_err(unavailable)?
            }
            _ => None,
        };
        copies.extend(status.map(|status| (row, status)));
    }
    Ok((counted.finish(), copies))
}

fn id_and_time(batch: &RecordBatch, row: usize) -> Result<(EventId, UnixMillis)> {
    let id = column(batch, "event_id")?.as_fixed_size_binary().value(row);
    let id = u128::from_be_bytes(id.try_into().expect("an event id has 16 bytes"));
    let times = column(batch, "time_ms")?.as_primitive::<Int64Type>();
    Ok((EventId(id), UnixMillis(times.value(row))))
}

fn order_of(status: &CopyStatus) -> Option<&Sale> {
    match status {
        CopyStatus::Order(order) => Some(order),
        _ => None,
    }
}

/// Adds the columns with the revenue in the reporting currency.
fn with_reported_revenue(
    scan: &GroupScan,
    batch: &RecordBatch,
    copies: &BTreeMap<usize, CopyStatus>,
) -> Result<RecordBatch> {
    let (sites, times) = (
        numbers::<UInt64Type>(batch, "site")?,
        numbers::<Int64Type>(batch, "time_ms")?,
    );
    let (currencies, extras) = (
        column(batch, "currency")?.as_dictionary(),
        batch.column_by_name("extras"),
    );
    let rows = column(batch, "revenue_micros")?
        .as_primitive::<Int64Type>()
        .iter()
        .zip(sites.iter().zip(times))
        .enumerate();
    let reported = rows.map(|(row, (micros, (site, time_ms)))| {
        let amount = (
            CurrencyCode::parse(text(currencies, row)?.as_bytes())?,
            i128::from(micros?),
        );
        let Some(target) = scan.reporting_currency(SiteId(*site)) else {
            return Some(amount);
        };
        match copies.get(&row) {
            Some(copy) => order_of(copy)?.reported_amount(Some(&target)),
            None => Some(
                target.convert(
                    amount,
                    extras
                        .and_then(|extras| extras::of_row(extras, row)?.rate)
                        .as_ref(),
                    UnixMillis(*time_ms),
                ),
            ),
        }
    });
    let reported = Vec::from_iter(reported.map(|amount| {
        Amounts::from_iter(
            amount
                .map(limited)
                .map(|(currency, micros)| (currency.to_string(), micros)),
        )
    }));
    let added = [
        ("total_revenue", RevenueColumn::Amount),
        ("revenue_currency", RevenueColumn::Currency),
    ]
    .map(|(name, part)| (name, part.values(reported.iter().cloned())));
    let names = batch
        .schema_ref()
        .fields()
        .iter()
        .map(|field| field.name().as_str());
    Ok(RecordBatch::try_from_iter(
        names.zip(batch.columns().iter().cloned()).chain(added),
    )?)
}

/// Replaces the revenue and the properties of the copies, and renames the repeats that are not page views.
fn with_copies(batch: &RecordBatch, copies: &BTreeMap<usize, CopyStatus>) -> Result<RecordBatch> {
    let (schema, mut columns) = (batch.schema(), batch.columns().to_vec());
    for (field, column) in schema.fields().iter().zip(&mut columns) {
        let rows = (0..batch.num_rows()).map(|row| (row, copies.get(&row)));
        *column = match field.name().as_str() {
            "revenue_micros" => {
                let amounts = rows.zip(column.as_primitive::<Int64Type>());
                let amounts = amounts.map(|((_, copy), stored)| match copy {
                    Some(copy) => Some(order_of(copy)?.amount?.amount_micros),
                    None => stored,
                });
                Arc::new(amounts.collect::<Int64Array>())
            }
            "currency" => {
                let currencies = rows.map(|(row, copy)| match copy {
                    Some(copy) => Some(order_of(copy)?.amount.as_ref()?.currency.as_str()),
                    None => text(column.as_dictionary(), row),
                });
                Arc::new(currencies.collect::<Int32DictionaryArray>())
            }
            "name" if copies.values().any(|copy| copy.name().is_some()) => {
                let names = rows.map(|(row, copy)| {
                    let name = text(column.as_dictionary(), row);
                    copy.and_then(CopyStatus::name)
                        .filter(|_| name != Some("pageview"))
                        .or(name)
                });
                Arc::new(names.collect::<Int32DictionaryArray>())
            }
            "props"
                if copies
                    .values()
                    .filter_map(order_of)
                    .any(|it| !it.keyed_properties.is_empty()) =>
            {
                with_keyed_properties(column.as_map(), copies)?
            }
            _ => continue,
        };
    }
    Ok(RecordBatch::try_new(schema, columns)?)
}

/// Gives each copy without a key that represents an order the properties that a key has sent.
fn with_keyed_properties(
    stored: &MapArray,
    copies: &BTreeMap<usize, CopyStatus>,
) -> Result<ArrayRef> {
    let (keys, values) = (
        cast(stored.keys(), &DataType::Utf8)?,
        cast(stored.values(), &DataType::Utf8)?,
    );
    let (keys, values) = (keys.as_string::<i32>(), values.as_string::<i32>());
    let mut merged = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
    let (offsets, none) = (stored.value_offsets(), BTreeMap::new());
    for (row, (start, end)) in offsets.iter().zip(offsets.iter().skip(1)).enumerate() {
        let keyed = copies
            .get(&row)
            .and_then(order_of)
            .map_or(&none, |it| &it.keyed_properties);
        let own =
            (*start as usize..*end as usize).map(|index| (keys.value(index), values.value(index)));
        let own = own.filter(|(key, _)| !keyed.contains_key(*key));
        for (key, value) in own.chain(keyed.iter().map(|(key, value)| (&**key, &**value))) {
            merged.keys().append_value(key);
            merged.values().append_value(value);
        }
        merged.append(true)?;
    }
    Ok(cast(&merged.finish(), stored.data_type())?)
}

fn text(texts: &Int32DictionaryArray, row: usize) -> Option<&str> {
    Some(texts.values().as_string::<i32>().value(texts.key(row)?))
}
