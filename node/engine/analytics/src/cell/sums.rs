//! The cell type: the sums and distinct visitors of one value in one time span.

use ringtail_proto::CurrencyCode;
use smallvec::SmallVec;

use super::uniques::{Precision, Uniques};
use crate::{Money, VisitTotals};

/// Sums over one value of one dimension (`ops/docs/definitions.md` defines each).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The number of events, excluding engagement events.
    pub events: u64,
    /// The number of page views.
    pub pageviews: u64,
    /// The number of visits that start in the span. For an event dimension, the visits that first have the value in the
    /// span.
    pub visits: u64,
    /// The number of visits that start in the span, attributed to the visit's own value. The visit sums below are taken
    /// over these visits. In the page dimension, they are the visits that enter on the page. Other event dimensions
    /// have none.
    pub entrances: u64,
    /// Entrances with one page view and no interactive event.
    pub bounces: u64,
    /// The total time from first to last event, summed over entrances.
    pub duration_ms: u64,
    /// The page views of the entrances, including those in other hours.
    pub visit_pageviews: u64,
    /// Entrances that became engaged visits.
    pub engaged_visits: u64,
    /// The sum of the deepest scroll in percent, over (visit, page) pairs.
    pub scroll_sum: u64,
    /// The number of (visit, page) pairs in `scroll_sum`.
    pub scroll_count: u64,
    /// Engaged time on the page.
    pub engaged_ms: u64,
    /// Revenue, sorted by currency. Within a currency, the legacy sum without an event count comes first.
    pub revenue: SmallVec<[RevenueSum; 1]>,
    /// The visitors with at least one event other than an engagement event.
    pub visitors: Uniques,
}

/// A revenue sum in one currency, wide enough that no number of events overflows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RevenueSum {
    /// The ISO 4217 currency code.
    pub currency: CurrencyCode,
    /// Millionths of the currency unit.
    pub amount_micros: i128,
    /// The number of events in the sum, or 0 for legacy sums that predate this count.
    pub events: u64,
}

impl RevenueSum {
    /// Returns the key by which sums are identified and sorted.
    pub(super) const fn key(&self) -> (CurrencyCode, bool) {
        (self.currency, self.events > 0)
    }
}

impl Cell {
    /// Creates an empty cell.
    #[must_use]
    pub const fn new(precision: Precision) -> Self {
        Self {
            events: 0,
            pageviews: 0,
            visits: 0,
            entrances: 0,
            bounces: 0,
            duration_ms: 0,
            visit_pageviews: 0,
            engaged_visits: 0,
            scroll_sum: 0,
            scroll_count: 0,
            engaged_ms: 0,
            revenue: SmallVec::new_const(),
            visitors: Uniques::new(precision),
        }
    }

    /// Adds another cell. Merging is associative and commutative.
    pub fn merge(&mut self, other: &Self) {
        add(&mut self.events, other.events);
        add(&mut self.pageviews, other.pageviews);
        add(&mut self.visits, other.visits);
        add(&mut self.entrances, other.entrances);
        add(&mut self.bounces, other.bounces);
        add(&mut self.duration_ms, other.duration_ms);
        add(&mut self.visit_pageviews, other.visit_pageviews);
        add(&mut self.engaged_visits, other.engaged_visits);
        add(&mut self.scroll_sum, other.scroll_sum);
        add(&mut self.scroll_count, other.scroll_count);
        add(&mut self.engaged_ms, other.engaged_ms);
        for sum in &other.revenue {
            self.add_sum(*sum);
        }
        self.visitors.merge(&other.visitors);
    }

    /// Adds a visit that starts in the cell.
    #[inline]
    pub fn add_entrance(&mut self, totals: &VisitTotals) {
        self.entrances += 1;
        self.bounces += u64::from(totals.is_bounce);
        self.duration_ms += totals.duration_ms;
        self.visit_pageviews += u64::from(totals.pageviews);
        self.engaged_visits += u64::from(totals.is_engaged);
    }

    /// Adds amounts to the revenue in their currencies.
    pub fn add_money(&mut self, amounts: &[Money]) {
        for money in amounts {
            self.add_sum(RevenueSum {
                currency: money.currency,
                amount_micros: i128::from(money.amount_micros),
                events: u64::from(money.events),
            });
        }
    }

    /// Replaces a part of the revenue with its value in another currency.
    pub fn exchange(&mut self, part: RevenueSum, value: RevenueSum) {
        if let Some(sum) = self
            .revenue
            .iter_mut()
            .find(|sum| sum.key() == part.key() && sum.events >= part.events)
        {
            sum.amount_micros -= part.amount_micros;
            sum.events -= part.events;
            self.revenue
                .retain(|sum| sum.events > 0 || sum.amount_micros != 0);
            self.add_sum(value);
        }
    }

    fn add_sum(&mut self, sum: RevenueSum) {
        let position = self
            .revenue
            .binary_search_by_key(&sum.key(), RevenueSum::key);
        match position {
            Ok(found) => {
                if let Some(existing) = self.revenue.get_mut(found) {
                    existing.amount_micros += sum.amount_micros;
                    add(&mut existing.events, sum.events);
                }
            }
            Err(missing) => self.revenue.insert(missing, sum),
        }
    }
}

/// Adds with saturation. Only a corrupt rollup can cause an overflow.
#[inline]
fn add(sum: &mut u64, addend: u64) {
    *sum = sum.saturating_add(addend);
}
