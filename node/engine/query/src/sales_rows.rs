//! Adds orders and refunds to the rows of a report.

use std::{hash::BuildHasher, mem::take, sync::Arc};

use hashbrown::{DefaultHashBuilder, HashTable};
use ringtail_analytics::{LinkReach, Sale, SalesTotal};
use ringtail_api_model::Metric;
use ringtail_proto::{EventItem, Reservation, Text};
use ringtail_scan::{Field, Filter, Identity, People, ScanSource};
use smallvec::SmallVec;

use crate::{
    QueryError,
    count::RowValue,
    count_visits::VisitCounter,
    plan::QueryPlan,
    sales_metric::{SalesSums, sums_items},
};

/// The approximate memory of a row, and of one of its buyers.
const ROW_BYTES: usize = 1_000;
const BUYER_BYTES: usize = 16;
/// The number of buyers whose users are looked up together.
const BUYERS_PER_BATCH: usize = 4_096;

/// The bucket and the values of a row.
type RowKey = (usize, Vec<RowValue>);

/// The sums of the rows that have sales.
pub(crate) struct SalesRows<'a> {
    visits: &'a VisitCounter<'a>,
    /// All lookups of buyers share this source, so that they have one limit.
    source: ScanSource<'a>,
    plan: &'a QueryPlan,
    /// The conditions on single items, if the rows depend on items.
    item_filter: Option<Filter>,
    sums_items: bool,
    has_cycles: bool,
    /// Loaded if the plan counts buyers.
    people: Option<Arc<People>>,
    /// The buyers who are not in their rows yet, with the positions of those rows.
    buyers: Vec<(usize, Identity)>,
    rows: Vec<(RowKey, SalesSums)>,
    /// The hash of each row's key, and its position.
    positions: HashTable<(u64, usize)>,
    hasher: DefaultHashBuilder,
    /// For each group, the bucket and the row of its last sale. The next one is nearly always in the same row.
    latest: Vec<Option<(usize, usize)>>,
    /// Scratch space for the row and the index of each matching item of a sale.
    item_rows: Vec<(usize, usize)>,
    memory: Reservation,
}

impl<'a> SalesRows<'a> {
    pub(crate) fn new(
        visits: &'a VisitCounter<'a>,
        plan: &'a QueryPlan,
        item_filter: Filter,
    ) -> Result<Self, QueryError> {
        let is_by_item = plan.values.iter().any(|value| value.field.is_item_field());
        Ok(Self {
            visits,
            source: visits.scan_source(),
            plan,
            item_filter: Some(item_filter).filter(|it| is_by_item || !it.is_everything()),
            sums_items: plan.metrics.iter().any(|it| sums_items(*it)),
            has_cycles: plan.values.iter().any(|value| value.cycle.is_some()),
            buyers: Vec::new(),
            people: plan
                .metrics
                .contains(&Metric::Buyers)
                .then(|| visits.people(&[]))
                .transpose()?,
            rows: Vec::new(),
            positions: HashTable::new(),
            hasher: DefaultHashBuilder::default(),
            latest: Vec::new(),
            item_rows: Vec::new(),
            memory: visits.scans.memory().reservation(),
        })
    }

    /// Adds a total of expired sales to a report without dimensions.
    pub(crate) fn add_expired(
        &mut self,
        bucket: usize,
        total: &SalesTotal,
    ) -> Result<(), QueryError> {
        let position = self.position(bucket, &[])?;
        if let Some((_, sums)) = self.rows.get_mut(position) {
            sums.add_expired(total, self.visits.site.currency.as_ref());
        }
        Ok(())
    }

    /// Adds a sale, given the values that come from the event of its order, and a small number that identifies them, if there is one.
    pub(crate) fn add(
        &mut self,
        bucket: usize,
        sale: &Sale,
        group: Option<usize>,
        of_event: &[Option<Text>],
    ) -> Result<(), QueryError> {
        if self.item_filter.is_some() {
            return self.add_by_item(bucket, sale, of_event);
        }
        let group = group.filter(|_| !self.has_cycles);
        let position = match group.and_then(|group| *self.latest.get(group)?) {
            Some((latest_bucket, position)) if latest_bucket == bucket => position,
            _ => {
                let position = self.row_of(bucket, sale, of_event, None)?;
                if let Some(group) = group {
                    self.latest.resize(self.latest.len().max(group + 1), None);
                    self.latest
                        .splice(group..=group, [Some((bucket, position))]);
                }
                position
            }
        };
        let items = if self.sums_items {
            sale.items.as_slice()
        } else {
            &[]
        };
        self.add_to(position, sale, &mut items.iter())
    }

    /// Adds a sale once to each row of its matching items.
    fn add_by_item(
        &mut self,
        bucket: usize,
        sale: &Sale,
        of_event: &[Option<Text>],
    ) -> Result<(), QueryError> {
        let mut item_rows = take(&mut self.item_rows);
        item_rows.clear();
        for (index, item) in sale.items.iter().enumerate() {
            if self
                .item_filter
                .as_ref()
                .is_none_or(|it| it.matches_item(&|field| field.of(item)))
            {
                item_rows.push((self.row_of(bucket, sale, of_event, Some(item))?, index));
            }
        }
        item_rows.sort_unstable();
        for own in item_rows.chunk_by(|one, other| one.0 == other.0) {
            if let Some((position, _)) = own.first() {
                self.add_to(
                    *position,
                    sale,
                    &mut own.iter().filter_map(|(_, index)| sale.items.get(*index)),
                )?;
            }
        }
        self.item_rows = item_rows;
        Ok(())
    }

    fn add_to(
        &mut self,
        position: usize,
        sale: &Sale,
        items: &mut dyn Iterator<Item = &EventItem>,
    ) -> Result<(), QueryError> {
        let (_, sums) = self.rows.get_mut(position).expect("rows are never removed");
        sums.add(sale, items, self.visits.site.currency.as_ref());
        if self.people.is_some() {
            self.buyers
                .extend(Identity::of_buyer(sale).map(|it| (position, it)));
        }
        if self.buyers.len() == BUYERS_PER_BATCH {
            self.add_buyers()?;
        }
        Ok(())
    }

    fn add_buyers(&mut self) -> Result<(), QueryError> {
        let Some(people) = &self.people else {
            return Ok(());
        };
        let ids = self.buyers.iter().map(|(_, it)| it.id());
        let links = people
            .links
            .of(&self.source, ids, LinkReach::Users)
            .map_err(|error| self.visits.scan_error(error))?;
        for (position, buyer) in self.buyers.drain(..) {
            let (_, sums) = self.rows.get_mut(position).expect("rows are never removed");
            let capacity = sums.buyers.capacity();
            sums.buyers.push(buyer.person(&links));
            if sums.buyers.capacity() > capacity {
                self.memory
                    .grow((sums.buyers.capacity() - capacity) * BUYER_BYTES)?;
            }
        }
        Ok(())
    }

    /// Returns the position of the row of a sale or of one of its items. Like its time bucket, the weekday and hour of a refund
    /// are its own and not those of its order.
    fn row_of(
        &mut self,
        bucket: usize,
        sale: &Sale,
        of_event: &[Option<Text>],
        item: Option<&EventItem>,
    ) -> Result<usize, QueryError> {
        let (dimensions, zone) = (self.plan.values.iter(), self.visits.source.zone());
        let cycles = Vec::from_iter(
            dimensions
                .clone()
                .filter_map(|it| Some(it.cycle?.value(zone, sale.time))),
        );
        let (mut cycles, mut of_event) = (cycles.iter(), of_event.iter());
        let values = dimensions.map(|dimension| match (dimension.cycle, &dimension.field) {
            (Some(_), _) => Some(cycles.next()?.as_str()),
            (None, Field::Item(field)) => Some(field.of(item?)),
            (None, _) => of_event.next()?.as_deref(),
        });
        self.position(bucket, &SmallVec::<[_; 4]>::from_iter(values))
    }

    /// Returns the position of a row, and adds the row if it is new. `None` is the remainder.
    fn position(&mut self, bucket: usize, values: &[Option<&str>]) -> Result<usize, QueryError> {
        let hash = self.hasher.hash_one((bucket, values));
        let has_key = |((own_bucket, own), _): &(RowKey, _)| {
            *own_bucket == bucket && own.iter().map(RowValue::text).eq(values.iter().copied())
        };
        if let Some((_, position)) = self.positions.find(hash, |(_, position)| {
            self.rows.get(*position).is_some_and(has_key)
        }) {
            return Ok(*position);
        }
        let position = self.rows.len();
        if position == self.visits.lane.limits.rows_max {
            return Err(QueryError::TooManyRows(position));
        }
        self.memory.grow(ROW_BYTES)?;
        self.positions
            .insert_unique(hash, (hash, position), |(hash, _)| *hash);
        let values = values
            .iter()
            .map(|value| RowValue::from(value.map(Text::from)));
        self.rows
            .push(((bucket, values.collect()), SalesSums::default()));
        Ok(position)
    }

    /// Removes the rows. Their memory stays reserved.
    pub(crate) fn take(&mut self) -> Result<Vec<(RowKey, SalesSums)>, QueryError> {
        self.add_buyers()?;
        Ok(take(&mut self.rows))
    }
}
