//! The rows of `orders` and `items`, and their conversion to columns like those of the archive.

use std::{collections::BTreeSet, sync::Arc};

use datafusion::arrow::array::{
    ArrayRef, Decimal128Array, Int32DictionaryArray, Int64Array, RecordBatch, UInt64Array,
};
use ringtail_analytics::{ReportingCurrency, Sale};
use ringtail_proto::{CurrencyCode, EventItem, OrderDetails, SiteId};

use crate::{
    error::{Result, SqlErrorKind},
    tables::revenue::RevenueColumn,
};

/// The limit that reports apply to a converted amount. It keeps the amounts within the precision of their columns.
const MICROS_MAX: i128 = 1 << 80;

/// An order or one of its items. Amounts are in millionths.
pub(super) struct SaleRow<'a> {
    order: &'a Sale,
    item: Option<&'a EventItem>,
    /// The amount of the order or the price of one unit, as it was sent.
    amount: Option<i64>,
    currency: Option<CurrencyCode>,
    /// The amount that reports count.
    revenue: Option<(CurrencyCode, i128)>,
    /// `None` if a refund cannot be expressed in the currency of `revenue`.
    refunds: Option<i128>,
    quantity: i64,
    details: OrderDetails,
}

impl<'a> SaleRow<'a> {
    pub(super) fn of_order(
        order: &'a Sale,
        refunds: &[Sale],
        details: OrderDetails,
        target: Option<&ReportingCurrency>,
    ) -> Self {
        let reported = |sale: &Sale| sale.reported_amount(target).map(limited);
        let revenue = reported(order);
        let refunds = refunds.iter().filter_map(reported);
        let refunds = refunds.map(|(currency, micros)| (currency == revenue?.0).then_some(micros));
        Self {
            order,
            item: None,
            amount: order.amount.map(|amount| amount.amount_micros),
            currency: order.amount.map(|amount| amount.currency),
            revenue,
            refunds: refunds.sum(),
            details,
            quantity: order
                .items
                .iter()
                .map(|item| i64::from(item.quantity))
                .sum(),
        }
    }

    pub(super) fn of_item(
        order: &'a Sale,
        item: &'a EventItem,
        target: Option<&ReportingCurrency>,
    ) -> Self {
        Self {
            order,
            item: Some(item),
            amount: item.price_micros,
            currency: order.item_currency,
            revenue: order.reported_item_amount(item, target).map(limited),
            refunds: None,
            details: OrderDetails::default(),
            quantity: item.quantity.into(),
        }
    }
}

pub(super) fn limited((currency, micros): (CurrencyCode, i128)) -> (CurrencyCode, i128) {
    (currency, micros.clamp(-MICROS_MAX, MICROS_MAX))
}

/// Returns the named columns of a site's rows.
pub(super) fn sales_batch(
    site: SiteId,
    rows: &[SaleRow<'_>],
    names: Vec<&str>,
) -> Result<RecordBatch> {
    let columns = BTreeSet::from_iter(names)
        .into_iter()
        .map(|name| Ok((name, column(site, rows, name)?)));
    Ok(RecordBatch::try_from_iter(
        columns.collect::<Result<Vec<_>>>()?,
    )?)
}

fn column<'a>(site: SiteId, rows: &'a [SaleRow<'a>], name: &str) -> Result<ArrayRef> {
    let texts = |select: fn(&'a SaleRow<'a>) -> Option<&'a str>| -> ArrayRef {
        Arc::new(rows.iter().map(select).collect::<Int32DictionaryArray>())
    };
    let integers = |select: fn(&SaleRow<'_>) -> i64| -> ArrayRef {
        Arc::new(Int64Array::from_iter_values(rows.iter().map(select)))
    };
    let amounts = |select: fn(&SaleRow<'_>) -> Option<i128>| -> ArrayRef {
        let amounts: Decimal128Array = rows.iter().map(select).collect();
        Arc::new(amounts.with_data_type(RevenueColumn::Amount.data_type()))
    };
    Ok(match name {
        "site" => Arc::new(UInt64Array::from_value(site.0, rows.len())),
        "time_ms" => integers(|row| row.order.time.0),
        // Only a refund can lack an origin.
        "origin_ms" => integers(|row| row.order.origin.map_or(0, |origin| origin.time.0)),
        "visitor" => {
            let visitors = rows
                .iter()
                .map(|row| row.order.origin.map_or(0, |origin| origin.visitor.0));
            Arc::new(UInt64Array::from_iter_values(visitors))
        }
        "order_id" => texts(|row| Some(&row.order.order_id)),
        "user_id" => texts(|row| Some(&row.order.user_id)),
        "id" => texts(|row| Some(&row.item?.id)),
        "name" => texts(|row| Some(&row.item?.name)),
        "category" => texts(|row| Some(&row.item?.category)),
        "variant" => texts(|row| Some(&row.item?.variant)),
        "coupon" => texts(|row| Some(&row.details.coupon)),
        "discount" => amounts(|row| row.details.discount_micros.map(i128::from)),
        "tax" => amounts(|row| row.details.tax_micros.map(i128::from)),
        "shipping" => amounts(|row| row.details.shipping_micros.map(i128::from)),
        "quantity" => integers(|row| row.quantity),
        "amount" => amounts(|row| row.amount.map(i128::from)),
        "currency" => texts(|row| Some(row.currency.as_ref()?.as_str())),
        "gross_revenue" => amounts(|row| Some(row.revenue?.1)),
        "refunds" => amounts(|row| row.refunds),
        "net_revenue" => amounts(|row| Some(row.revenue?.1 - row.refunds?)),
        "revenue_currency" => texts(|row| Some(row.revenue.as_ref()?.0.as_str())),
        _ => return Err(SqlErrorKind::Internal.error(format!("orders have no column {name}"))),
    })
}
