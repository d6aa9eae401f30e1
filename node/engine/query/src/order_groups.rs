//! The rows to which orders belong, from the events that represent them in their visits.

use std::ops::Range;

use ringtail_analytics::{Sale, block::IdMap};
use ringtail_proto::{Reservation, UnixMillis};
use ringtail_scan::{Field, Filter};

use crate::{QueryError, count::RowValue, count_visits::VisitCounter};

/// The approximate memory of an order in one group, and of a group.
const MEMBER_BYTES: usize = 48;
const GROUP_BYTES: usize = 200;

/// The orders that match a filter, grouped by the values of some fields. Grouping by goal can put an order in several groups.
pub(crate) struct OrderGroups {
    values: Vec<Vec<RowValue>>,
    /// The index of each order's first group, and those of any further ones.
    first: IdMap<u64, u32>,
    further: IdMap<u64, Vec<u32>>,
    pub(crate) unlisted_events: u64,
    pub(crate) lacks_values: bool,
    memory: Reservation,
}

impl OrderGroups {
    /// Scans the events of some ranges, which must not overlap.
    pub(crate) fn find(
        visits: &VisitCounter<'_>,
        filter: &Filter,
        fields: &[Field],
        ranges: &[Range<UnixMillis>],
    ) -> Result<Self, QueryError> {
        let needs_history = fields.iter().any(Field::is_history_field)
            || filter.uses_field(Field::is_history_field);
        let scanner = visits.value_scanner(if needs_history { ranges } else { &[] })?;
        let mut groups = Self {
            values: Vec::new(),
            first: IdMap::default(),
            further: IdMap::default(),
            unlisted_events: 0,
            lacks_values: false,
            memory: visits.scans.memory().reservation(),
        };
        for range in ranges {
            let found = scanner.group_orders(filter, fields, range.clone())?;
            groups.unlisted_events += found.unlisted_events;
            groups.lacks_values |= found.lacks_values;
            let members = found.rows.iter().map(|row| row.order_marks.len()).sum();
            groups
                .memory
                .grow(members * MEMBER_BYTES + found.rows.len() * GROUP_BYTES)?;
            groups.first.reserve(members);
            for row in found.rows {
                let group = groups.values.len() as u32;
                groups
                    .values
                    .push(row.values.into_iter().map(RowValue::from).collect());
                for mark in row.order_marks {
                    if *groups.first.entry(mark).or_insert(group) != group {
                        let further = groups.further.entry(mark).or_default();
                        further.push(group);
                        further.dedup();
                    }
                }
            }
        }
        Ok(groups)
    }

    /// Returns the values of the groups of an order, or of the order that a sale refunds.
    pub(crate) fn of(&self, sale: &Sale) -> impl Iterator<Item = &[RowValue]> {
        let groups = sale.origin.into_iter().flat_map(|origin| {
            self.first
                .get(&origin.mark)
                .into_iter()
                .chain(self.further.get(&origin.mark).into_iter().flatten())
        });
        groups
            .filter_map(|group| self.values.get(*group as usize))
            .map(Vec::as_slice)
    }
}
