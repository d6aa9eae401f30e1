//! Per-minute data of the last half hour for the realtime view.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use hashbrown::HashMap;
use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize};

use crate::{
    ValueId, Values,
    cell::{Precision, Uniques},
    growth::reserve_one,
    rows::stored_values::{StoredValues, ValuesWriter},
    visit::{applied_event::AppliedEvent, event_kind::EventKind, hit_sum::HitKind, remap::Remap},
    zone::MINUTE_MS,
};

/// The number of recent minutes, including the current one.
pub const RECENT_MINUTES: i64 = 30;
/// The maximum number of distinct values per minute and table. Further values go into the remainder.
const RECENT_VALUES_MAX: usize = 200;
/// A minute lists up to this many events before switching to cells. Below that, cells take more memory because few
/// events share one.
const LISTED_MAX: usize = 512;

/// A breakdown of the realtime view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RecentTable {
    /// Path of the page.
    Pages,
    /// Country, as an ISO 3166-1 alpha-2 code.
    Countries,
}

/// The tables that a minute keeps, in their stored order.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MinuteTable {
    Pages,
    /// No query reads this table. It is part of the site row and of erasure steps, which older nodes also decode.
    Acquisitions,
    Countries,
}

impl From<RecentTable> for MinuteTable {
    fn from(table: RecentTable) -> Self {
        match table {
            RecentTable::Pages => Self::Pages,
            RecentTable::Countries => Self::Countries,
        }
    }
}

impl MinuteTable {
    const ALL: [Self; 3] = [Self::Pages, Self::Acquisitions, Self::Countries];

    fn remap(self, value: ValueId, remap: &mut dyn Remap) -> ValueId {
        match self {
            Self::Pages => remap.text(HitKind::PAGE, value),
            Self::Acquisitions => remap.acquisition(value),
            Self::Countries => remap.geo(value),
        }
    }
}

/// The sums of one value in the realtime view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecentCell {
    /// The number of events, excluding engagement events.
    pub events: u64,
    /// The visitors with such an event.
    pub visitors: Uniques,
}

impl Default for RecentCell {
    fn default() -> Self {
        Self {
            events: 0,
            visitors: Uniques::new(Precision::Value),
        }
    }
}

impl RecentCell {
    pub(crate) fn merge(&mut self, other: &Self) {
        self.events += other.events;
        self.visitors.merge(&other.visitors);
    }

    fn add(&mut self, visitor_hash: u64) {
        self.events += 1;
        self.visitors.insert(visitor_hash);
    }
}

/// The recent minutes. Pages are keyed by string id, sources by acquisition and countries by location. Each minute is
/// shared with views.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentMinutes {
    /// By start of the minute.
    minutes: BTreeMap<i64, Arc<RecentMinute>>,
}

/// One minute of the realtime view.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentMinute {
    pub(crate) total: RecentCell,
    by_value: MinuteBreakdown,
}

/// The breakdowns of a minute. Both representations give the same cells.
#[derive(Clone, Debug)]
enum MinuteBreakdown {
    /// In arrival order.
    Events(Vec<RecentEvent>),
    /// In the order of [`MinuteTable::ALL`].
    Cells(Box<[ValueCells; 3]>),
}

impl Default for MinuteBreakdown {
    fn default() -> Self {
        Self::Events(Vec::new())
    }
}

#[derive(Clone, Copy, Debug)]
struct RecentEvent {
    visitor_hash: u64,
    /// In the order of [`MinuteTable::ALL`].
    values: [ValueId; 3],
}

/// One table of a minute.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ValueCells {
    /// Keyed by value id.
    pub(crate) cells: HashMap<ValueId, RecentCell>,
    /// The values beyond the limit.
    pub(crate) remainder: RecentCell,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct StoredRecent {
    minutes: Vec<(i64, StoredMinute)>,
}

#[derive(Serialize, Deserialize)]
struct StoredMinute {
    total: StoredCell,
    tables: [(Vec<(ValueId, StoredCell)>, StoredCell); 3],
}

#[derive(Serialize, Deserialize)]
struct StoredCell(u64, Vec<u8>);

impl RecentMinutes {
    /// Removes expired minutes and adds the event if it is recent at `leader_time`.
    pub(crate) fn add(&mut self, event: &AppliedEvent, visitor_hash: u64, leader_time: UnixMillis) {
        let first = first_minute(leader_time);
        while let Some(oldest) = self.minutes.first_entry() {
            if *oldest.key() >= first {
                break;
            }
            oldest.remove();
        }
        let minute = event.time_ms.div_euclid(MINUTE_MS) * MINUTE_MS;
        if minute < first || event.kind == EventKind::Engagement {
            return;
        }
        let minute = Arc::make_mut(self.minutes.entry(minute).or_default());
        minute.add(RecentEvent {
            visitor_hash,
            values: [event.page, event.acquisition, event.geo],
        });
    }

    /// Returns the minutes that are recent at `leader_time`, with their start times.
    pub(crate) fn minutes(
        &self,
        leader_time: UnixMillis,
    ) -> impl Iterator<Item = (UnixMillis, &RecentMinute)> {
        self.minutes
            .range(first_minute(leader_time)..)
            .map(|(start, minute)| (UnixMillis(*start), &**minute))
    }

    /// Returns whether an event at this time would be recent.
    pub(crate) fn is_recent(time_ms: i64, leader_time: UnixMillis) -> bool {
        time_ms >= first_minute(leader_time)
    }

    /// Removes the minutes before a time. Without new events, a site would keep its last minutes forever.
    pub(crate) fn remove_before(&mut self, time_ms: i64) {
        self.minutes = self.minutes.split_off(&time_ms);
    }

    /// Returns the minutes with the given start times.
    pub(crate) fn select(&self, starts: &BTreeSet<i64>) -> Self {
        let mut minutes = self.minutes.clone();
        minutes.retain(|start, _| starts.contains(start));
        Self { minutes }
    }

    /// Replaces the minutes with the given start times by those of `other`, or removes them if it has none.
    pub(crate) fn replace(&mut self, starts: &BTreeSet<i64>, other: &Self) {
        for start in starts {
            if self.minutes.remove(start).is_some()
                && let Some(minute) = other.minutes.get(start)
            {
                self.minutes.insert(*start, Arc::clone(minute));
            }
        }
    }

    /// Translates every value id in place.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        for minute in self.minutes.values_mut() {
            Arc::make_mut(minute).remap(remap);
        }
    }

    /// Converts to the stored form, which has its own dictionary.
    pub(crate) fn to_stored(&self, values: &Values) -> (StoredRecent, StoredValues) {
        let minutes = self.minutes.values();
        let tables =
            minutes.map(|minute| MinuteTable::ALL.map(|table| (table, minute.table(table))));
        let tables: Vec<_> = tables.collect();
        let mut writer = ValuesWriter::new(values);
        for (table, cells) in tables.iter().flatten() {
            for value in cells.cells.keys() {
                table.remap(*value, &mut writer);
            }
        }
        let dictionary = writer.finish().values;
        let minutes = self.minutes.iter().zip(tables);
        let minutes = minutes.map(|((start, minute), tables)| {
            let tables = tables
                .map(|(table, cells)| cells.to_stored(|value| table.remap(value, &mut writer)));
            let total = store(&minute.total);
            (*start, StoredMinute { total, tables })
        });
        let minutes = minutes.collect();
        (StoredRecent { minutes }, dictionary)
    }

    /// Restores the stored form. Returns `None` if a visitor set is corrupt.
    pub(crate) fn from_stored(stored: StoredRecent) -> Option<Self> {
        let mut recent = Self::default();
        for (start, minute) in stored.minutes {
            let [pages, acquisitions, geos] = minute.tables.map(ValueCells::from_stored);
            let minute = RecentMinute {
                total: restore(minute.total)?,
                by_value: MinuteBreakdown::Cells(Box::new([pages?, acquisitions?, geos?])),
            };
            recent.minutes.insert(start, Arc::new(minute));
        }
        Some(recent)
    }
}

impl RecentMinute {
    /// Returns the cells of a table.
    pub(crate) fn table(&self, table: MinuteTable) -> Cow<'_, ValueCells> {
        match &self.by_value {
            MinuteBreakdown::Cells(tables) => Cow::Borrowed(select_table(tables, table)),
            MinuteBreakdown::Events(events) => {
                let mut cells = ValueCells::default();
                cells.cells.reserve(events.len().min(RECENT_VALUES_MAX));
                for event in events {
                    cells.add(*select_table(&event.values, table), event.visitor_hash);
                }
                Cow::Owned(cells)
            }
        }
    }

    fn add(&mut self, event: RecentEvent) {
        self.total.add(event.visitor_hash);
        if matches!(&self.by_value, MinuteBreakdown::Events(events) if events.len() >= LISTED_MAX) {
            let tables = MinuteTable::ALL.map(|table| self.table(table).into_owned());
            self.by_value = MinuteBreakdown::Cells(Box::new(tables));
        }
        match &mut self.by_value {
            MinuteBreakdown::Events(events) => {
                reserve_one(events);
                events.push(event);
            }
            MinuteBreakdown::Cells(tables) => {
                for (cells, value) in tables.iter_mut().zip(event.values) {
                    cells.add(value, event.visitor_hash);
                }
            }
        }
    }

    fn remap(&mut self, remap: &mut dyn Remap) {
        match &mut self.by_value {
            MinuteBreakdown::Events(events) => {
                for event in events {
                    for (table, value) in MinuteTable::ALL.into_iter().zip(&mut event.values) {
                        *value = table.remap(*value, remap);
                    }
                }
            }
            MinuteBreakdown::Cells(tables) => {
                for (table, cells) in MinuteTable::ALL.into_iter().zip(tables.iter_mut()) {
                    cells.remap(|value| table.remap(value, remap));
                }
            }
        }
    }
}

const fn select_table<T>([pages, acquisitions, countries]: &[T; 3], table: MinuteTable) -> &T {
    match table {
        MinuteTable::Pages => pages,
        MinuteTable::Acquisitions => acquisitions,
        MinuteTable::Countries => countries,
    }
}

impl ValueCells {
    fn add(&mut self, value: ValueId, visitor_hash: u64) {
        if self.cells.len() >= RECENT_VALUES_MAX && !self.cells.contains_key(&value) {
            self.remainder.add(visitor_hash);
            return;
        }
        self.cells.entry(value).or_default().add(visitor_hash);
    }

    fn remap(&mut self, mut to: impl FnMut(ValueId) -> ValueId) {
        let cells = std::mem::take(&mut self.cells);
        for (value, cell) in cells {
            self.cells.entry(to(value)).or_default().merge(&cell);
        }
    }

    fn to_stored(
        &self,
        mut to: impl FnMut(ValueId) -> ValueId,
    ) -> (Vec<(ValueId, StoredCell)>, StoredCell) {
        let cells = self
            .cells
            .iter()
            .map(|(value, cell)| (to(*value), Cow::Borrowed(cell)));
        let mut cells: Vec<(ValueId, Cow<'_, RecentCell>)> = cells.collect();
        cells.sort_unstable_by_key(|(value, _)| *value);
        // Values with equal strings share one stored id.
        cells.dedup_by(|(value, cell), (known, sum)| {
            if value == known {
                sum.to_mut().merge(cell);
            }
            value == known
        });
        let cells = cells.iter().map(|(value, cell)| (*value, store(cell)));
        (cells.collect(), store(&self.remainder))
    }

    fn from_stored(stored: (Vec<(ValueId, StoredCell)>, StoredCell)) -> Option<Self> {
        let mut cells = HashMap::new();
        for (value, cell) in stored.0 {
            cells.insert(value, restore(cell)?);
        }
        Some(Self {
            cells,
            remainder: restore(stored.1)?,
        })
    }
}

fn store(cell: &RecentCell) -> StoredCell {
    StoredCell(cell.events, cell.visitors.to_stored())
}

fn restore(cell: StoredCell) -> Option<RecentCell> {
    Some(RecentCell {
        events: cell.0,
        visitors: Uniques::from_stored(&cell.1, Precision::Value)?,
    })
}

fn first_minute(leader_time: UnixMillis) -> i64 {
    (leader_time.0.div_euclid(MINUTE_MS) - (RECENT_MINUTES - 1)).saturating_mul(MINUTE_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minute_has_the_same_cells_in_both_representations() {
        let mut minute = RecentMinute::default();
        let mut expect: [ValueCells; 3] = Default::default();
        for number in 0..LISTED_MAX as u32 + 20 {
            // Use more pages than the value limit, and more visitors per country than are counted exactly.
            let event = RecentEvent {
                visitor_hash: Uniques::hash(u64::from(number % 400).into(), 1),
                values: [number * 7 % 300, number % 9, 1],
            };
            minute.add(event);
            for (table, value) in MinuteTable::ALL.into_iter().zip(event.values) {
                expect[table as usize].add(value, event.visitor_hash);
                assert_eq!(*minute.table(table), expect[table as usize], "{number}");
            }
        }
        assert!(matches!(minute.by_value, MinuteBreakdown::Cells(_)));
    }
}
