//! Finds the report rows of each order from its event. The results for finished days are cached.

use std::{ops::Range, sync::Arc};

use hashbrown::HashMap;
use ringtail_analytics::{SaleOrigin, block::IdMap};
use ringtail_proto::{Reservation, Text, UnixMillis};

use crate::{
    Field, Filter, Measure, People, Scan, ScanError, ScanQuery, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
};

/// The approximate memory of an order in one group, and of a group and its number without the texts.
const MEMBER_BYTES: usize = 32;
const GROUP_BYTES: usize = 200;
/// The number of days that are scanned in parallel.
const DAYS_PER_BATCH: usize = 16;

/// The value of each field, or `None` for values folded into the remainder.
type Values = Vec<Option<Text>>;

/// The matching orders of one local day, or of a part of it.
struct DayGroups {
    values: Vec<Values>,
    /// The index of each order's first group, and those of any further ones.
    first: IdMap<u64, u32>,
    further: IdMap<u64, Vec<u32>>,
    unlisted_events: u64,
    lacks_values: bool,
    memory: Reservation,
}

impl Derived for DayGroups {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

/// A local day, or a part of it that has been read.
struct Day {
    range: Range<i64>,
    groups: Arc<DayGroups>,
    /// The number of each group among those of all days, once an order of the day has been looked up.
    numbers: Option<Vec<usize>>,
}

/// Groups the orders that match a filter by the values of some fields. Grouping by goal can put an order in several groups.
pub struct OrderGroups<'a> {
    source: &'a ScanSource<'a>,
    people: Option<Arc<People>>,
    query: ScanQuery,
    /// `None` if the groups cannot be cached.
    key: Option<u128>,
    period: Range<i64>,
    /// The days that were read, in order.
    days: Vec<Day>,
    numbers: HashMap<Values, usize>,
    /// The [unlisted events](crate::ScanResult::unlisted_events) of the days whose orders were looked up.
    pub unlisted_events: u64,
    /// Whether those days [lack values](crate::ScanResult::lacks_values).
    pub lacks_values: bool,
}

impl<'a> OrderGroups<'a> {
    /// Prepares the lookups for the sales of a period. Only history fields need `people`.
    pub fn new(
        source: &'a ScanSource<'a>,
        people: Option<Arc<People>>,
        filter: &Filter,
        fields: &[Field],
        period: Range<i64>,
    ) -> Self {
        let query = ScanQuery {
            filter: Filter::All(vec![Filter::orders(), filter.clone()]),
            group_by: fields.to_vec(),
            buckets: Vec::new(),
            goals: source.view.settings().goals.to_vec(),
            measures: vec![Measure::OrderMarks],
        };
        Self {
            source,
            key: query.key().filter(|_| people.is_none()),
            people,
            query,
            period,
            days: Vec::new(),
            numbers: HashMap::new(),
            unlisted_events: 0,
            lacks_values: false,
        }
    }

    /// Returns the groups of an order. Each has a small number that identifies its values.
    ///
    /// # Errors
    /// Fails if a limit is reached, a row is corrupt, or the query is cancelled.
    pub fn of(
        &mut self,
        origin: SaleOrigin,
    ) -> Result<impl Iterator<Item = (usize, &[Option<Text>])>, ScanError> {
        let has_ended = |day: &Day| day.range.end <= origin.time.0;
        let mut position = self.days.partition_point(has_ended);
        let next_ms = self
            .days
            .get(position)
            .map_or(i64::MAX, |day| day.range.start);
        if origin.time.0 < next_ms {
            let days = self.read_days(origin.time, next_ms)?;
            self.days.splice(position..position, days);
            position = self.days.partition_point(has_ended);
        }
        let Day {
            groups, numbers, ..
        } = self.days.get_mut(position).expect("the day was read above");
        let numbers = numbers.get_or_insert_with(|| {
            self.unlisted_events += groups.unlisted_events;
            self.lacks_values |= groups.lacks_values;
            let numbers = groups.values.iter().map(|values| {
                let next = self.numbers.len();
                *self.numbers.entry_ref(values.as_slice()).or_insert(next)
            });
            numbers.collect()
        });
        let own = groups
            .first
            .get(&origin.mark)
            .into_iter()
            .chain(groups.further.get(&origin.mark).into_iter().flatten());
        Ok(own.filter_map(|it| {
            Some((
                *numbers.get(*it as usize)?,
                groups.values.get(*it as usize)?.as_slice(),
            ))
        }))
    }

    /// Reads the day of a time, which is cut at the ends of the period. Within the period, it also reads some days up to `end_ms`.
    fn read_days(&self, time: UnixMillis, end_ms: i64) -> Result<Vec<Day>, ScanError> {
        let (zone, Range { start, end }) = (self.source.view.zone(), self.period.clone());
        let day_ms = zone.day_of(time).0;
        let (range, count) = match time.0 {
            time_ms if time_ms < start => (day_ms..start, 1),
            time_ms if time_ms < end => (day_ms.max(start)..end.min(end_ms), DAYS_PER_BATCH),
            _ => (day_ms.max(end)..end_ms, 1),
        };
        let days = self.read(&Vec::from_iter(zone.split_at_midnight(range).take(count)))?;
        match days.as_slice() {
            // Outside the period, only the hour of a refunded order decides whether the report is exact.
            [Day { range, groups, .. }]
                if !self.period.contains(&time.0)
                    && (groups.lacks_values || groups.unlisted_events > 0) =>
            {
                let hours = zone.hours(UnixMillis(range.start), UnixMillis(range.end - 1));
                self.read(&Vec::from_iter(hours.map(|hour| {
                    hour.0.max(range.start)..zone.hour_end(hour).0.min(range.end)
                })))
            }
            _ => Ok(days),
        }
    }

    fn read(&self, ranges: &[Range<i64>]) -> Result<Vec<Day>, ScanError> {
        self.source.map(ranges, |range| {
            let version = self
                .source
                .view
                .version(UnixMillis(range.start), UnixMillis(range.end));
            let groups = match self.key.filter(|_| version.is_stored()) {
                Some(key) => self
                    .source
                    .cached(DerivedKey::OrderGroups(range.clone(), version, key), || {
                        self.scan(range)
                    })?,
                None => Arc::new(self.scan(range)?),
            };
            Ok(Day {
                range: range.clone(),
                groups,
                numbers: None,
            })
        })
    }

    fn scan(&self, range: &Range<i64>) -> Result<DayGroups, ScanError> {
        let query = ScanQuery {
            buckets: vec![UnixMillis(range.start)..UnixMillis(range.end)],
            ..self.query.clone()
        };
        let scan = Scan {
            people: self.people.as_ref(),
            counts_visitors: false,
            ..Scan::new(&query)
        };
        let found = self.source.on_this_thread(|source| scan.run(source))?;
        let members = found.rows.iter().map(|row| row.order_marks.len()).sum();
        let texts = found
            .rows
            .iter()
            .flat_map(|row| row.values.iter().flatten());
        let text_bytes: usize = texts.map(|text| text.as_str().len()).sum();
        let mut groups = DayGroups {
            memory: self.source.reserve(
                ENTRY_BYTES + members * MEMBER_BYTES + found.rows.len() * GROUP_BYTES + text_bytes,
            )?,
            values: Vec::new(),
            first: IdMap::with_capacity_and_hasher(members, Default::default()),
            further: IdMap::default(),
            unlisted_events: found.unlisted_events,
            lacks_values: found.lacks_values,
        };
        for (group, row) in (0..).zip(found.rows) {
            groups.values.push(row.values);
            for mark in row.order_marks {
                if *groups.first.entry(mark).or_insert(group) != group {
                    let further = groups.further.entry(mark).or_default();
                    further.push(group);
                    further.dedup();
                }
            }
        }
        Ok(groups)
    }
}
