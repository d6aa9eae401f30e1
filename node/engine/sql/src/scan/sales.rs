//! Scans `orders` and `items` from the ledger of each site, a few hours at a time.

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc};

use datafusion::arrow::{array::RecordBatch, buffer::BooleanBuffer};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_analytics::{HOUR_MS, ReportingCurrency, Sale, SiteView};
use ringtail_metadata::Site;
use ringtail_partition::ViewAt;
use ringtail_proto::{HourStart, OrderDetails, UnixMillis};

use super::{
    Chunk, Chunks, GroupScan, PREFETCH_COUNT,
    sale_row::{SaleRow, sales_batch},
};
use crate::{
    error::{Result, unavailable},
    tables::columns::Rowset,
};

/// A batch ends once it has this many orders and items.
const BATCH_ROWS: usize = 8 << 10;
/// The maximum number of hours in a batch. The visits of all of them may be in memory at once.
const BATCH_HOURS_MAX: usize = 24;

pub(super) fn chunks(scan: &Arc<GroupScan>, rowset: Rowset) -> Chunks {
    let sites = scan
        .sites
        .values()
        .map(|(site, _)| read_site(Arc::clone(scan), Arc::clone(site), rowset));
    stream::iter(sites.collect::<Vec<_>>())
        .buffered(PREFETCH_COUNT)
        .boxed()
}

async fn read_site(scan: Arc<GroupScan>, site: Arc<Site>, rowset: Rowset) -> Result<Chunk> {
    let snapshot = scan.snapshot(site.id).await?;
    let times = (UnixMillis(scan.times.0), UnixMillis(scan.times.1));
    let hours = snapshot.view.sales_hours(times, &snapshot.reader);

    let mut reader = SalesReader {
        scan: Arc::clone(&scan),
        rowset,
        currency: scan.reporting_currency(site.id),
        hours: hours.map_err(unavailable)?,
        snapshot,
    };
    let batches =
        std::iter::from_fn(move || (!reader.hours.is_empty()).then(|| reader.next_batch()));
    let converted = stream::iter(batches).and_then(move |batch| {
        let (scan, all) = (Arc::clone(&scan), BooleanBuffer::new_set(batch.num_rows()));
        async move { scan.convert(&batch, all).await }
    });
    Ok(converted.boxed())
}

/// Reads the orders of one site from one snapshot.
struct SalesReader {
    scan: Arc<GroupScan>,
    rowset: Rowset,
    currency: Option<ReportingCurrency>,
    /// The unread hours.
    hours: BTreeSet<HourStart>,
    snapshot: ViewAt<SiteView>,
}

impl SalesReader {
    fn next_batch(&mut self) -> Result<RecordBatch> {
        let orders = self.next_orders()?;
        let (currency, mut rows) = (self.currency.as_ref(), Vec::new());
        for order in &orders {
            if matches!(self.rowset, Rowset::Items) {
                rows.extend(
                    order
                        .items
                        .iter()
                        .map(|item| SaleRow::of_item(order, item, currency)),
                );
            } else {
                rows.push(SaleRow::of_order(
                    order,
                    &self.refunds(order)?,
                    self.details(order)?,
                    currency,
                ));
            }
        }
        sales_batch(
            self.snapshot.view.site(),
            &rows,
            self.scan.archive_columns(&["site"]),
        )
    }

    fn next_orders(&mut self) -> Result<Vec<Sale>> {
        let ViewAt { view, reader, .. } = &self.snapshot;
        let (mut orders, mut rows) = (Vec::new(), 0);
        for hour in std::iter::from_fn(|| self.hours.pop_first()).take(BATCH_HOURS_MAX) {
            let times = (UnixMillis(hour.0), UnixMillis(hour.0 + HOUR_MS));
            let read = view.for_each_sale(times, reader, &mut |sale| {
                if !sale.is_refund {
                    rows += 1 + sale.items.len();
                    orders.push(sale.clone());
                }
                ControlFlow::Continue(())
            });
            read.map_err(unavailable)?;
            if rows >= BATCH_ROWS {
                break;
            }
        }
        Ok(orders)
    }

    /// Like [`Self::refunds`], for the further fields of an order.
    fn details(&self, order: &Sale) -> Result<OrderDetails> {
        if !self
            .scan
            .selects(&["coupon", "discount", "tax", "shipping"])
        {
            return Ok(OrderDetails::default());
        }
        let ViewAt { view, reader, .. } = &self.snapshot;
        view.order_details(&order.order_id, reader)
            .map_err(unavailable)
    }

    /// Returns the refunds of an order if the scan needs them, because each order costs a lookup.
    fn refunds(&self, order: &Sale) -> Result<Vec<Sale>> {
        if !self.scan.selects(&["refunds", "net_revenue"]) {
            return Ok(Vec::new());
        }
        let ViewAt { view, reader, .. } = &self.snapshot;
        view.refunds_of(&order.order_id, reader)
            .map_err(unavailable)
    }
}
