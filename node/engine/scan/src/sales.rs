//! Reads orders and refunds through a cache of their days. Most requests of a view read the same sales, and decoding them takes
//! far longer than summing them.

use std::ops::{ControlFlow, Range};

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
pub fn sale_bytes(sale: &Sale) -> usize {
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
    /// Fails if a row cannot be read, or the query is cancelled.
    pub fn for_each_sale(
        &self,
        period: Range<UnixMillis>,
        each: &mut dyn FnMut(&Sale) -> ControlFlow<()>,
    ) -> Result<(), ScanError> {
        let (last, mut flow) = (
            UnixMillis(period.end.0.saturating_sub(1)),
            ControlFlow::Continue(()),
        );
        for (start_ms, checksum) in self.view.sales_days((period.start, last), self.rows)? {
            self.check()?;
            let (start, end) = (
                UnixMillis(start_ms),
                UnixMillis(start_ms.saturating_add(DAY_MS)),
            );
            let load = |checksum| {
                self.cached(DerivedKey::Sales(start_ms, checksum), || {
                    self.load_sales((start, end))
                })
            };
            let day = match checksum.map(load).transpose() {
                Err(ScanError::TooManyEvents) => None,
                day => day?,
            };
            match day.as_ref().and_then(|day| day.sales.as_ref()) {
                Some(sales) => {
                    flow = sales
                        .iter()
                        .filter(|it| period.contains(&it.time))
                        .try_for_each(&mut *each)
                }
                None => self.view.for_each_sale(
                    (start.max(period.start), end.min(period.end)),
                    self.rows,
                    &mut |sale| {
                        flow = each(sale);
                        flow
                    },
                )?,
            }
            if flow.is_break() {
                break;
            }
        }
        Ok(())
    }

    fn load_sales(&self, day: (UnixMillis, UnixMillis)) -> Result<DaySales, ScanError> {
        let (mut sales, memory, mut reserved) = (Vec::new(), self.reserve(ENTRY_BYTES)?, Ok(()));
        let fits = || memory.bytes() <= self.cache.memory.bytes_max() / DAYS_PER_BUDGET_MIN;
        self.view.for_each_sale(day, self.rows, &mut |sale| {
            reserved = memory.grow(sale_bytes(sale));
            sales.push(sale.clone());
            if reserved.is_ok() && fits() {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        reserved?;
        sales.shrink_to_fit();
        let sales = fits().then_some(sales);
        if sales.is_none() {
            memory.shrink_to(ENTRY_BYTES);
        }
        Ok(DaySales { sales, memory })
    }
}
