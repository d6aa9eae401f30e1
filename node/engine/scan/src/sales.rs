//! Reads orders and refunds through a cache of their days. Most requests of a view read the same sales, and decoding them takes
//! far longer than summing them.

use std::{
    ops::{ControlFlow, Range},
    sync::{Arc, atomic::Ordering::Relaxed},
};

use ringtail_analytics::{DAY_MS, Sale};
use ringtail_proto::{Reservation, UnixMillis};

use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
};

/// A day is cached only if the memory for queries can hold this many of its size.
const DAYS_PER_BUDGET_MIN: usize = 16;
/// The approximate memory that the allocator adds to the strings of a sale or an item.
const ALLOCATION_BYTES: usize = 32;

/// The number of days that are decoded in parallel.
const DAYS_PER_BATCH: i64 = 4;
/// The cost of decoding one sale, in bytes of the read limit.
const SALE_READ_BYTES: usize = 2_500;

/// Whether a query reads the items of sales, which take about half of their memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SaleItems {
    /// Each sale has its items.
    Needed,
    /// A sale may lack its items.
    Optional,
}

/// The sales of one UTC day.
struct DaySales {
    /// `None` if they are too large for the cache.
    sales: Option<Vec<Sale>>,
    memory: Reservation,
}

impl Derived for DaySales {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

/// Returns the approximate memory of a sale.
#[must_use]
fn sale_bytes(sale: &Sale) -> usize {
    let items = sale.items.iter().map(|it| {
        size_of_val(it)
            + ALLOCATION_BYTES
            + it.id.len()
            + it.name.len()
            + it.category.len()
            + it.variant.len()
    });
    size_of_val(sale)
        + ALLOCATION_BYTES
        + sale.order_id.len()
        + sale.user_id.len()
        + items.sum::<usize>()
}

impl ScanSource<'_> {
    /// Visits the orders and refunds of a period, in no particular order, until `each` breaks.
    ///
    /// # Errors
    /// Fails if a row cannot be read, a short query would decode too many sales, or the query is cancelled.
    pub fn for_each_sale(
        &self,
        period: Range<UnixMillis>,
        items: SaleItems,
        each: &mut dyn FnMut(&Sale) -> ControlFlow<()>,
    ) -> Result<(), ScanError> {
        let (mut start, last, mut has_sales) = (
            period.start,
            UnixMillis(period.end.0.saturating_sub(1)),
            false,
        );
        while start <= last {
            self.check()?;
            if !has_sales {
                let Some(hour) = self.view.first_sales_hour((start, last), self.rows)? else {
                    break;
                };
                start = start.max(UnixMillis(hour.0));
            }
            let day_ms = start.0 - start.0.rem_euclid(DAY_MS);
            let (part, mut flow) = (
                start..UnixMillis(day_ms.saturating_add(DAY_MS)).min(period.end),
                ControlFlow::Continue(()),
            );
            (start, has_sales) = (part.end, false);
            let mut visit = |sale: &Sale| {
                (has_sales, flow) = (true, each(sale));
                flow
            };
            match self
                .day_sales(day_ms, period.end, items)?
                .as_ref()
                .and_then(|day| day.sales.as_ref())
            {
                Some(sales) => {
                    _ = sales
                        .iter()
                        .filter(|it| part.contains(&it.time))
                        .try_for_each(visit)
                }
                None => {
                    let mut counted = Ok(());
                    self.view
                        .for_each_sale((part.start, part.end), self.rows, &mut |sale| {
                            counted = self.count_read(SALE_READ_BYTES);
                            if counted.is_ok() {
                                visit(sale)
                            } else {
                                ControlFlow::Break(())
                            }
                        })?;
                    counted?;
                }
            }
            if flow.is_break() {
                break;
            }
        }
        Ok(())
    }

    /// Returns the cached sales of a UTC day, unless it is unfinished or the memory is short. It also caches the next days before `end`.
    fn day_sales(
        &self,
        day_ms: i64,
        end: UnixMillis,
        items: SaleItems,
    ) -> Result<Option<Arc<DaySales>>, ScanError> {
        let times = |day_ms: i64| {
            (
                UnixMillis(day_ms),
                UnixMillis(day_ms.saturating_add(DAY_MS)),
            )
        };
        let key = |day_ms, items| {
            DerivedKey::Sales(day_ms, self.view.sales_version(times(day_ms).1), items)
        };
        let with_items = || {
            self.get_cached::<DaySales>(key(day_ms, SaleItems::Needed))
                .filter(|it| it.sales.is_some())
        };
        if let Some(day) = self.get_cached(key(day_ms, items)).or_else(with_items) {
            return Ok(Some(day));
        }
        let days = (0..DAYS_PER_BATCH).map(|number| day_ms.saturating_add(number * DAY_MS));
        let days = Vec::from_iter(
            days.filter(|it| *it < end.0 && times(*it).1 <= self.view.leader_time()),
        );
        let days = self.map(&days, |it| {
            self.cached(key(*it, items), || self.load_sales(times(*it), items))
        });
        // The limit is checked afterwards, so that the days stay cached if the query restarts.
        self.count_read(0)?;
        match days {
            Err(ScanError::TooManyEvents) => Ok(None),
            days => Ok(days?.into_iter().next()),
        }
    }

    fn load_sales(
        &self,
        day: (UnixMillis, UnixMillis),
        items: SaleItems,
    ) -> Result<DaySales, ScanError> {
        let (mut sales, memory, mut reserved) = (Vec::new(), self.reserve(ENTRY_BYTES)?, Ok(()));
        let fits = || memory.bytes() <= self.cache.memory.bytes_max() / DAYS_PER_BUDGET_MIN;
        self.view.for_each_sale(day, self.rows, &mut |sale| {
            let mut sale = sale.clone();
            if items == SaleItems::Optional {
                sale.items = Vec::new();
            }
            reserved = memory.grow(sale_bytes(&sale));
            sales.push(sale);
            if reserved.is_ok() && fits() {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        self.read_bytes
            .fetch_add(sales.len() * SALE_READ_BYTES, Relaxed);
        reserved?;
        sales.shrink_to_fit();
        let sales = fits().then_some(sales);
        if sales.is_none() {
            memory.shrink_to(ENTRY_BYTES);
        }
        Ok(DaySales { sales, memory })
    }
}
