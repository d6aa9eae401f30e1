//! The hourly totals that remain of orders and refunds after retention has deleted them.

use std::{
    collections::BTreeMap,
    ops::{ControlFlow, Range},
};

use bytes::Bytes;
use ringtail_proto::{CurrencyCode, HourStart, RowReader, SiteRow, UnixMillis};
use serde::{Deserialize, Serialize};

use super::{Ledger, ReportingCurrency, Sale, order::KeptRefunds, sale::exchange_rate};
use crate::{DAY_MS, SiteView, StateError, rows::framing::pack_plain};

/// The totals of the period that one command deletes. The key of the row is the end of that period.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ExpiredSales {
    from_ms: i64,
    totals: Vec<SalesTotal>,
}

/// The things that a [`SalesTotal`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SalesKind {
    /// Orders.
    Orders,
    /// Refunds.
    Refunds,
    /// The units in orders.
    Items,
}

impl SalesKind {
    /// Returns the kind of an order or a refund.
    #[must_use]
    pub const fn of(sale: &Sale) -> Self {
        if sale.is_refund {
            Self::Refunds
        } else {
            Self::Orders
        }
    }
}

/// The sales of one hour that are converted in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SalesTotal {
    /// The start of the local hour.
    pub hour: HourStart,
    /// The things that are counted.
    pub kind: SalesKind,
    /// Their number.
    pub count: u64,
    amount: Option<(CurrencyCode, i128)>,
    /// The amount at the senders' own rates.
    converted: Option<(CurrencyCode, i128)>,
    /// The UTC day whose rate applies otherwise.
    rate_day: i64,
}

impl SalesTotal {
    fn new(
        hour: HourStart,
        sale: &Sale,
        kind: SalesKind,
        count: u64,
        amount: Option<(CurrencyCode, i128)>,
    ) -> Self {
        let converted = amount.and_then(|(currency, micros)| {
            let rate = sale.rate_for(currency)?;
            CurrencyCode::parse(rate.currency.as_bytes())
                .filter(|target| *target != currency)
                .zip(exchange_rate(rate).convert(micros))
        });
        Self {
            hour,
            kind,
            count,
            amount,
            converted,
            rate_day: sale.rate_time.0.div_euclid(DAY_MS),
        }
    }

    /// Returns the empty total to which this one can be added.
    fn zeroed(self) -> Self {
        let [amount, converted] =
            [self.amount, self.converted].map(|it| it.map(|(currency, _)| (currency, 0)));
        Self {
            count: 0,
            amount,
            converted,
            ..self
        }
    }

    fn add(&mut self, other: Self) {
        self.count += other.count;
        for (sum, term) in [
            (&mut self.amount, other.amount),
            (&mut self.converted, other.converted),
        ] {
            if let Some(((_, sum), (_, term))) = sum.as_mut().zip(term) {
                *sum = sum.saturating_add(term);
            }
        }
    }

    /// Converts an amount at the mean rate of the orders among `totals`. Returns `None` if none of them has a rate.
    #[must_use]
    pub fn convert_like(
        totals: &[Self],
        (currency, micros): (CurrencyCode, i128),
        target: &ReportingCurrency,
    ) -> Option<(CurrencyCode, i128)> {
        let (mut sent, mut reported) = (0_i128, 0_i128);
        for total in totals.iter().filter(|it| it.kind == SalesKind::Orders) {
            if let Some((from, to)) = total.amount.zip(total.reported_amount(Some(target)))
                && (from.0, to.0) == (currency, target.code)
            {
                (sent, reported) = (sent.checked_add(from.1)?, reported.checked_add(to.1)?);
            }
        }
        Some((
            target.code,
            micros.checked_mul(reported)?.checked_div(sent)?,
        ))
    }

    /// Like [`Sale::reported_amount`].
    #[must_use]
    pub fn reported_amount(
        &self,
        target: Option<&ReportingCurrency>,
    ) -> Option<(CurrencyCode, i128)> {
        match (target, self.converted) {
            (None, _) => self.amount,
            (Some(target), Some((currency, _))) if currency == target.code => self.converted,
            (Some(target), _) => {
                Some(target.convert(self.amount?, None, UnixMillis(self.rate_day * DAY_MS)))
            }
        }
    }
}

impl Ledger {
    /// Removes the data before a time, and stores the output of [`SiteView::encode_sales_totals`]. Commands before level 9
    /// have none.
    pub(crate) fn expire(
        &mut self,
        end: UnixMillis,
        encoded: &[u8],
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if let Ok((totals, refunds)) = postcard::from_bytes::<(_, Vec<KeptRefunds>)>(encoded) {
            self.expired
                .set(SiteRow::ExpiredSales(HourStart(end.0)), totals);
            for kept in refunds {
                self.restore_refunds(kept, end.0, rows)?;
            }
        }
        self.remove_before(end.0, rows)
    }
}

impl SiteView {
    /// Returns the totals of a period's sales, and the later refunds of its orders.
    pub(crate) fn encode_sales_totals(
        &self,
        period: Range<UnixMillis>,
        rows: &dyn RowReader,
    ) -> Result<Bytes, StateError> {
        let mut totals = BTreeMap::new();
        self.for_each_sale((period.start, period.end), rows, &mut |sale| {
            let mut add = |kind, count, amount| {
                let total =
                    SalesTotal::new(self.zone().hour_of(sale.time), sale, kind, count, amount);
                totals
                    .entry(total.zeroed())
                    .or_insert(total.zeroed())
                    .add(total);
            };
            add(SalesKind::of(sale), 1, sale.reported_amount(None));
            for item in sale.items.iter().filter(|_| !sale.is_refund) {
                add(
                    SalesKind::Items,
                    item.quantity.into(),
                    sale.reported_item_amount(item, None),
                );
            }
            ControlFlow::Continue(())
        })?;
        let totals = ExpiredSales {
            from_ms: period.start.0,
            totals: totals.into_values().collect(),
        };
        let mut refunds = Vec::new();
        for key in self.ledger.orders_before(period.end.0, rows)? {
            let order = self.ledger.orders.get(SiteRow::Order(key), rows)?;
            refunds.extend(order.kept_refunds(key, period.end.0));
        }
        Ok(pack_plain(&(totals, refunds)).into())
    }

    /// Returns the totals of the deleted sales in a period, and the time from which no sale was deleted without them.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn expired_sales(
        &self,
        period: Range<UnixMillis>,
        rows: &dyn RowReader,
    ) -> Result<(Vec<SalesTotal>, UnixMillis), StateError> {
        let (mut totals, mut complete_from) = (Vec::new(), self.expiry().deleted_before());
        let keys = [period.start.0, i64::MAX].map(|end| SiteRow::ExpiredSales(HourStart(end)));
        self.ledger
            .expired
            .for_each(keys.into(), rows, &mut |_, expired| {
                complete_from = complete_from.min(UnixMillis(expired.from_ms));
                totals.extend(
                    expired
                        .totals
                        .iter()
                        .filter(|it| period.contains(&UnixMillis(it.hour.0))),
                );
                ControlFlow::Continue(())
            })?;
        Ok((totals, complete_from))
    }
}
