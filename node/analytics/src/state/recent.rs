//! The last half hour, minute by minute: what the realtime view shows.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use hashbrown::HashMap;
use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize};

use crate::{
    ValueId, Values,
    cell::{Precision, Uniques},
    growth::make_room,
    rows::stored_values::{StoredValues, ValuesWriter},
    visit::{
        applied_event::{AppliedEvent, EventKind},
        part::Remap,
        touch_sum::TouchKind,
    },
};

/// So many minutes, the current one included.
pub const RECENT_MINUTES: i64 = 30;
/// Values kept apart per minute and table; the rest is counted together.
const RECENT_VALUES_MAX: usize = 200;
/// A minute lists so many events. Cells take more memory than that: few events share one.
const LISTED_MAX: usize = 512;
const MINUTE_MS: i64 = 60_000;

/// What the realtime view breaks down by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RecentTable {
    /// Path of the page.
    Pages,
    /// Source.
    Sources,
    /// ISO 3166-1 alpha-2.
    Countries,
}

impl RecentTable {
    const ALL: [Self; 3] = [Self::Pages, Self::Sources, Self::Countries];

    fn remap(self, value: ValueId, remap: &mut dyn Remap) -> ValueId {
        match self {
            Self::Pages => remap.text(TouchKind::PAGE, value),
            Self::Sources => remap.acquisition(value),
            Self::Countries => remap.place(value),
        }
    }
}

/// Sums of one value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecentCell {
    /// Events, engagement left out.
    pub events: u64,
    /// Who had one.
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

/// The recent minutes; pages by text, sources by acquisition, countries by place. Each minute is shared with views.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recent {
    /// By start of the minute.
    minutes: BTreeMap<i64, Arc<RecentMinute>>,
}

/// One minute of the realtime view.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentMinute {
    pub(crate) total: RecentCell,
    by_value: ByValue,
}

/// Both come to the same cells.
#[derive(Clone, Debug)]
enum ByValue {
    /// In the order in which they came.
    Events(Vec<RecentEvent>),
    /// In the order of [`RecentTable::ALL`].
    Cells(Box<[ValueCells; 3]>),
}

impl Default for ByValue {
    fn default() -> Self {
        Self::Events(Vec::new())
    }
}

#[derive(Clone, Copy, Debug)]
struct RecentEvent {
    visitor_hash: u64,
    /// In the order of [`RecentTable::ALL`].
    values: [ValueId; 3],
}

/// One table of a minute.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ValueCells {
    /// By position.
    pub(crate) cells: HashMap<ValueId, RecentCell>,
    /// What was counted together.
    pub(crate) remainder: RecentCell,
}

#[derive(Serialize, Deserialize)]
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

impl Recent {
    /// Adds an event if it is recent at this stamp; forgets minutes that no longer are.
    pub(crate) fn add(&mut self, event: &AppliedEvent, visitor_hash: u64, stamp: UnixMillis) {
        let first = first_minute(stamp);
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
            values: [event.page, event.acquisition, event.place],
        });
    }

    /// The minutes that are recent at this stamp, by their start.
    pub(crate) fn minutes(
        &self,
        stamp: UnixMillis,
    ) -> impl Iterator<Item = (UnixMillis, &RecentMinute)> {
        self.minutes
            .range(first_minute(stamp)..)
            .map(|(start, minute)| (UnixMillis(*start), &**minute))
    }

    /// Whether an event of this time would be recent.
    pub(crate) fn reaches(time_ms: i64, stamp: UnixMillis) -> bool {
        time_ms >= first_minute(stamp)
    }

    /// Translates every position, in place.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        for minute in self.minutes.values_mut() {
            Arc::make_mut(minute).remap(remap);
        }
    }

    /// As it rests, with a dictionary of its own.
    pub(crate) fn to_stored(&self, values: &Values) -> (StoredRecent, StoredValues) {
        let minutes = self.minutes.values();
        let tables =
            minutes.map(|minute| RecentTable::ALL.map(|table| (table, minute.table(table))));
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

    /// None when a set of visitors is damaged.
    pub(crate) fn from_stored(stored: StoredRecent) -> Option<Self> {
        let mut recent = Self::default();
        for (start, minute) in stored.minutes {
            let [pages, acquisitions, places] = minute.tables.map(ValueCells::from_stored);
            let minute = RecentMinute {
                total: restore(minute.total)?,
                by_value: ByValue::Cells(Box::new([pages?, acquisitions?, places?])),
            };
            recent.minutes.insert(start, Arc::new(minute));
        }
        Some(recent)
    }
}

impl RecentMinute {
    /// The cells of a table.
    pub(crate) fn table(&self, table: RecentTable) -> Cow<'_, ValueCells> {
        match &self.by_value {
            ByValue::Cells(tables) => Cow::Borrowed(of_table(tables, table)),
            ByValue::Events(events) => {
                let mut cells = ValueCells::default();
                cells.cells.reserve(events.len().min(RECENT_VALUES_MAX));
                for event in events {
                    cells.add(*of_table(&event.values, table), event.visitor_hash);
                }
                Cow::Owned(cells)
            }
        }
    }

    fn add(&mut self, event: RecentEvent) {
        self.total.add(event.visitor_hash);
        if matches!(&self.by_value, ByValue::Events(events) if events.len() >= LISTED_MAX) {
            let tables = RecentTable::ALL.map(|table| self.table(table).into_owned());
            self.by_value = ByValue::Cells(Box::new(tables));
        }
        match &mut self.by_value {
            ByValue::Events(events) => {
                make_room(events);
                events.push(event);
            }
            ByValue::Cells(tables) => {
                for (cells, value) in tables.iter_mut().zip(event.values) {
                    cells.add(value, event.visitor_hash);
                }
            }
        }
    }

    fn remap(&mut self, remap: &mut dyn Remap) {
        match &mut self.by_value {
            ByValue::Events(events) => {
                for event in events {
                    for (table, value) in RecentTable::ALL.into_iter().zip(&mut event.values) {
                        *value = table.remap(*value, remap);
                    }
                }
            }
            ByValue::Cells(tables) => {
                for (table, cells) in RecentTable::ALL.into_iter().zip(tables.iter_mut()) {
                    cells.remap(|value| table.remap(value, remap));
                }
            }
        }
    }
}

const fn of_table<T>([pages, sources, countries]: &[T; 3], table: RecentTable) -> &T {
    match table {
        RecentTable::Pages => pages,
        RecentTable::Sources => sources,
        RecentTable::Countries => countries,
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
        // Values of equal texts have one position there.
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

fn first_minute(stamp: UnixMillis) -> i64 {
    stamp.0.div_euclid(MINUTE_MS) * MINUTE_MS - (RECENT_MINUTES - 1) * MINUTE_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minute_has_the_same_cells_whether_it_lists_its_events_or_not() {
        let mut minute = RecentMinute::default();
        let mut expect: [ValueCells; 3] = Default::default();
        for number in 0..LISTED_MAX as u32 + 20 {
            // More pages than are kept apart, and more visitors of a country than are counted exactly.
            let event = RecentEvent {
                visitor_hash: Uniques::hash(u64::from(number % 400).into(), 1),
                values: [number * 7 % 300, number % 9, 1],
            };
            minute.add(event);
            for (table, value) in RecentTable::ALL.into_iter().zip(event.values) {
                expect[table as usize].add(value, event.visitor_hash);
                assert_eq!(*minute.table(table), expect[table as usize], "{number}");
            }
        }
        assert!(matches!(minute.by_value, ByValue::Cells(_)));
    }
}
