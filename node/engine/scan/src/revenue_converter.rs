//! Conversion of the revenue of events to the reporting currency, at the rates that the metrics of orders use.

use std::ops::{ControlFlow, Range};

use ringtail_analytics::{
    DAY_MS, EventAmount, Money, OrderAmounts, ReportingCurrency, SaleOrigin, block::Details,
};
use ringtail_proto::UnixMillis;

use crate::{SaleItems, ScanError, ScanSource, whole_visits::SegmentRef};

/// How long before the event that represents it an order can be placed.
const ORDER_LOOKBACK_MS: i64 = 3 * DAY_MS;

/// Converts the revenue of the visits in a range.
#[derive(Debug)]
pub struct RevenueConverter {
    target: ReportingCurrency,
    /// The reported amounts of the orders in other currencies, by their marks.
    orders: OrderAmounts,
}

/// Returns the times of the orders whose events can be in the visits that start in a range.
pub(crate) const fn order_times(range: &Range<i64>) -> (UnixMillis, UnixMillis) {
    (
        UnixMillis(range.start.saturating_sub(ORDER_LOOKBACK_MS)),
        UnixMillis(range.end.saturating_add(DAY_MS + SaleOrigin::LEAD_MS_MAX)),
    )
}

impl RevenueConverter {
    /// Reads the orders around a range.
    ///
    /// # Errors
    /// Fails if a row cannot be read, or the query is cancelled.
    pub fn load(
        source: &ScanSource<'_>,
        range: &Range<i64>,
        target: &ReportingCurrency,
    ) -> Result<Self, ScanError> {
        let ((start, end), mut orders) = (order_times(range), OrderAmounts::default());
        source.for_each_sale(start..end, SaleItems::Optional, &mut |sale| {
            orders.extend(sale.foreign_amount(target));
            ControlFlow::Continue(())
        })?;
        Ok(Self {
            target: target.clone(),
            orders,
        })
    }

    pub(crate) fn event_revenue(
        &self,
        details: &Details,
        segment: &SegmentRef<'_>,
    ) -> Option<Money> {
        let values = segment.block.values()?;
        let amount = EventAmount::of_event(
            details,
            |id| values.text(id),
            segment.time_ms(segment.segment.first),
        )?;
        Some(amount.convert(&self.target, &self.orders))
    }

    pub(crate) fn convert(&self, money: Money, time_ms: i64) -> Money {
        EventAmount::new(money, time_ms).convert(&self.target, &self.orders)
    }
}
