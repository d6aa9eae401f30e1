//! The conversion of an event's revenue to the reporting currency. An order's event takes the converted amount of its order.

use std::ops::ControlFlow;

use ringtail_proto::{CurrencyCode, EventRate, RowReader, UnixMillis};

use crate::{
    DAY_MS, HOUR_MS, Money, ReportingCurrency, SaleOrigin, SiteView, StateError, ValueId, Values,
    block::{Details, HitKind, IdMap, parse_rate},
    visit::segment::VisitSegment,
};

/// The reported amounts of orders in millionths, by their marks.
pub type OrderAmounts = IdMap<u64, (CurrencyCode, i128)>;

/// An amount with the facts that decide its rate.
pub struct EventAmount {
    money: Money,
    time: UnixMillis,
    order_mark: Option<u64>,
    sent_rate: Option<EventRate>,
}

impl EventAmount {
    /// Creates an amount that is converted at the rate of its time.
    #[must_use]
    pub const fn new(money: Money, time_ms: i64) -> Self {
        Self {
            money,
            time: UnixMillis(time_ms),
            order_mark: None,
            sent_rate: None,
        }
    }

    /// Returns the revenue of an event, if it has any.
    #[must_use]
    pub fn of_event<'a>(
        details: &Details,
        text_of: impl Fn(ValueId) -> &'a str,
        time_ms: i64,
    ) -> Option<Self> {
        let plain = Self::new(details.revenue?, time_ms);
        let text = |kind| details.values_of(kind).next().map(&text_of);
        Some(Self {
            order_mark: text(HitKind::ORDER).and_then(|mark| mark.parse().ok()),
            sent_rate: text(HitKind::RATE).and_then(parse_rate),
            ..plain
        })
    }

    /// Returns the amounts of a segment's events, or its `totals` if not all events are listed.
    pub(super) fn of_segment(
        segment: &VisitSegment,
        totals: &[Money],
        values: &Values,
    ) -> Vec<Self> {
        let time_ms = segment.first.time_ms;
        if totals.is_empty() || segment.sums.is_some() {
            return totals
                .iter()
                .map(|money| Self::new(*money, time_ms))
                .collect();
        }
        let events = segment.list.events().iter();
        events
            .filter_map(|event| {
                Self::of_event(
                    values.details(event.details)?,
                    |id| values.text(id).map_or("", |text| text),
                    time_ms,
                )
            })
            .collect()
    }

    /// Returns the converted amount. It stays in its own currency if there is no rate or the result is too large.
    #[must_use]
    pub fn convert(&self, target: &ReportingCurrency, orders: &OrderAmounts) -> Money {
        let money = self.money;
        let of_order = self.order_mark.and_then(|mark| orders.get(&mark).copied());
        let (currency, micros) = of_order.unwrap_or_else(|| {
            target.convert(
                (money.currency, money.amount_micros.into()),
                self.sent_rate.as_ref(),
                self.time,
            )
        });
        i64::try_from(micros).map_or(money, |amount_micros| Money {
            currency,
            amount_micros,
            ..money
        })
    }
}

impl SiteView {
    /// Returns the orders of a period that are not in the reporting currency.
    fn foreign_orders(
        &self,
        times: (UnixMillis, UnixMillis),
        target: &ReportingCurrency,
        rows: &dyn RowReader,
    ) -> Result<OrderAmounts, StateError> {
        let mut orders = OrderAmounts::default();
        self.for_each_sale(times, rows, &mut |sale| {
            orders.extend(sale.foreign_amount(target));
            ControlFlow::Continue(())
        })?;
        Ok(orders)
    }
}

/// Returns the orders that the amounts of one hour need. An order is rarely far from its event, so the search starts nearby.
pub(super) fn order_amounts<'a>(
    amounts: impl Iterator<Item = &'a EventAmount>,
    target: &ReportingCurrency,
    view: &SiteView,
    rows: &dyn RowReader,
) -> Result<OrderAmounts, StateError> {
    let (mut orders, mut distances) = (
        OrderAmounts::default(),
        [2 * HOUR_MS, DAY_MS + SaleOrigin::LEAD_MS_MAX].into_iter(),
    );
    for amount in amounts.filter(|it| it.money.currency != target.code) {
        while amount
            .order_mark
            .is_some_and(|mark| !orders.contains_key(&mark))
            && let Some(distance_ms) = distances.next()
        {
            let times = (
                UnixMillis(amount.time.0 - distance_ms),
                UnixMillis(amount.time.0 + distance_ms),
            );
            orders = view.foreign_orders(times, target, rows)?;
        }
    }
    Ok(orders)
}
