//! The conversions of a visit and their revenue.

use std::{
    collections::BTreeMap,
    ops::{ControlFlow, Range},
};

use ringtail_analytics::{
    DAY_MS, HOUR_MS, LinkReach, Sale,
    block::{Details, HitKind, IdMap, parse_rate},
};
use ringtail_proto::{CurrencyCode, UnixMillis};

use super::{
    analyzer::AnalysisSource,
    analyzer::Analyzer,
    matcher::EventMatcher,
    visit::{Visit, VisitEvent},
    window::Window,
};
use crate::{
    Field, Filter, Matcher, SaleItems, ScanError, event_set::MatchBitmaps,
    revenue_converter::order_times, user_links::user_key,
};

/// An amount in millionths of a currency.
pub(super) type Amount = (CurrencyCode, i128);

/// Sums in millionths, by currency.
#[derive(Clone, Debug, Default)]
pub struct RevenueTotals(pub BTreeMap<CurrencyCode, i128>);

impl RevenueTotals {
    pub(super) fn add(&mut self, amounts: impl IntoIterator<Item = Amount>) {
        for (currency, micros) in amounts {
            *self.0.entry(currency).or_default() += micros;
        }
    }
}

impl Filter {
    /// Returns the filter for the events that represent an order.
    #[must_use]
    pub fn orders() -> Self {
        Self::Value(
            Field::OrderMark,
            Matcher::new(|_| true).with_key("any order"),
        )
    }

    /// Returns the filter for orders and other events with positive revenue.
    #[must_use]
    pub fn purchases() -> Self {
        let is_positive = Matcher::new(|amount| amount != "0" && !amount.starts_with('-'));
        Self::Any(vec![
            Self::orders(),
            Self::Value(Field::Revenue, is_positive),
        ])
    }
}

/// Looks up the orders and amounts of a window's events.
pub(super) struct OrderReader<'a> {
    source: &'a AnalysisSource<'a>,
    range: Range<i64>,
    /// The number of searches so far. The first covers the window, and the second all times at which its orders can be.
    searches: usize,
    /// The orders by mark.
    orders: IdMap<u64, Sale>,
}

impl<'a> OrderReader<'a> {
    pub(super) fn new(window: &Window<'a>) -> Self {
        let range = window.visits.range.clone();
        Self {
            source: &window.analyzer.source,
            range,
            searches: 0,
            orders: IdMap::default(),
        }
    }

    pub(super) fn order(
        &mut self,
        visit: &Visit<'_, '_>,
        event: &VisitEvent,
    ) -> Result<Option<&Sale>, ScanError> {
        let Some(mark) = visit.order_mark(event) else {
            return Ok(None);
        };
        let Range { start, end } = self.range;
        let ranges = [
            (
                UnixMillis(start - HOUR_MS),
                UnixMillis(end.saturating_add(HOUR_MS)),
            ),
            order_times(&self.range),
        ];
        let event_times = start - DAY_MS..end.saturating_add(DAY_MS);
        while let Some(range) = ranges
            .get(self.searches)
            .filter(|_| !self.orders.contains_key(&mark))
        {
            self.searches += 1;
            self.source
                .scan
                .for_each_sale(range.0..range.1, SaleItems::Optional, &mut |sale| {
                    let origin = sale
                        .origin
                        .filter(|origin| !sale.is_refund && event_times.contains(&origin.time.0));
                    self.orders
                        .extend(origin.map(|origin| (origin.mark, sale.clone())));
                    ControlFlow::Continue(())
                })?;
        }
        Ok(self.orders.get(&mark))
    }

    /// Returns an event's revenue, in the reporting currency if there is a rate.
    pub(super) fn amount(
        &mut self,
        visit: &Visit<'_, '_>,
        event: &VisitEvent,
    ) -> Result<Option<Amount>, ScanError> {
        let Some(money) = visit.revenue(event) else {
            return Ok(None);
        };
        let own = (money.currency, i128::from(money.amount_micros));
        let Some(target) = self
            .source
            .currency
            .filter(|target| target.code != money.currency)
        else {
            return Ok(Some(own));
        };
        let converted = match self.order(visit, event)? {
            Some(order) => order.reported_amount(Some(target)),
            None => {
                let rate = visit
                    .extras(event, HitKind::RATE)
                    .next()
                    .and_then(parse_rate);
                Some(target.convert(own, rate.as_ref(), UnixMillis(event.time_ms)))
            }
        };
        // The limit is far above any real amount, and keeps sums from overflowing.
        let (currency, micros) = converted.unwrap_or(own);
        Ok(Some((currency, micros.clamp(-1 << 80, 1 << 80))))
    }
}

/// An event that matches the conversion filter.
#[derive(Clone, Copy)]
pub(super) struct Conversion {
    pub(super) event: VisitEvent,
    pub(super) amount: Option<Amount>,
}

/// Finds the conversions of a window's visits.
pub(super) struct ConversionReader<'a> {
    analyzer: &'a Analyzer<'a>,
    matcher: EventMatcher<'a>,
    orders: OrderReader<'a>,
    /// Whether only a sale can be a conversion. Testing for one is faster than the filter.
    needs_sale: bool,
    sales: MatchBitmaps,
    events: Vec<VisitEvent>,
}

impl<'a> ConversionReader<'a> {
    pub(super) fn new(window: &mut Window<'a>, filter: &Filter) -> Self {
        window.require_details();
        Self {
            analyzer: window.analyzer,
            matcher: EventMatcher::new(window, filter),
            orders: OrderReader::new(window),
            needs_sale: filter
                .result_without_sale(&window.analyzer.source.scan.view.settings().goals)
                == Some(false),
            sales: MatchBitmaps::default(),
            events: Vec::new(),
        }
    }

    /// Returns the user that a conversion's order states, or else the person of its event.
    fn buyer(&mut self, visit: &Visit<'_, '_>, conversion: &Conversion) -> Result<u64, ScanError> {
        if visit.links_if_shared().is_none() {
            return Ok(visit.person());
        }
        let order = self.orders.order(visit, &conversion.event)?;
        Ok(match order.and_then(|order| user_key(&order.user_id)) {
            Some(user) => self
                .analyzer
                .links_of([user], LinkReach::Users)?
                .merged()
                .current(user),
            None => visit.person_at(conversion.event.time_ms),
        })
    }

    /// Divides the conversions of a visit among their buyers. Every person of the visit has an entry.
    pub(super) fn by_buyer(
        &mut self,
        visit: &Visit<'_, '_>,
        conversions: &[Conversion],
    ) -> Result<BTreeMap<u64, Vec<Conversion>>, ScanError> {
        let users = visit.sharing_users().into_iter().chain([visit.person()]);
        let mut by_buyer: BTreeMap<u64, Vec<Conversion>> =
            users.map(|user| (user, Vec::new())).collect();
        for conversion in conversions {
            by_buyer
                .entry(self.buyer(visit, conversion)?)
                .or_default()
                .push(*conversion);
        }
        Ok(by_buyer)
    }

    /// Returns a visit's conversions in a period, in order.
    pub(super) fn read(
        &mut self,
        visit: &Visit<'_, '_>,
        period: &Range<i64>,
    ) -> Result<Box<[Conversion]>, ScanError> {
        if self.needs_sale
            && !visit
                .segments
                .iter()
                .any(|it| it.has_details(&mut self.sales, Details::is_of_sale))
            || !self.matcher.search(visit)
        {
            return Ok(Box::default());
        }
        visit.list_events(period, &mut self.events)?;
        let events = self
            .events
            .iter()
            .filter(|event| self.matcher.matches(event));
        events
            .map(|event| {
                Ok(Conversion {
                    event: *event,
                    amount: self.orders.amount(visit, event)?,
                })
            })
            .collect()
    }
}
