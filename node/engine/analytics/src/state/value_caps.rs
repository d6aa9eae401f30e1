//! Caps on the distinct values of an hour, with a visible remainder.

use hashbrown::{HashMap, HashSet};

use serde::{Deserialize, Serialize};

use crate::{
    HitSelection, NO_VALUE, REMAINDER, ValueId, Values,
    id_hash::IdSet,
    interner::Interner,
    rows::hour_rows::RemainderCounts,
    visit::{
        applied_event::AppliedEvent, event_kind::EventKind, hit_sum::HitKind, remap::Remap,
        segment::VisitSegment,
    },
};

/// The limit on the distinct values per table in each hour of a site. The site row stores it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ValueLimit {
    /// The limit before feature level 11, which large shops exceed.
    #[default]
    Low,
    /// The high limit, on a site that has had events under the low one.
    Raised,
    /// The high limit, which only guards against floods.
    High,
}

impl ValueLimit {
    pub(crate) const fn values_max(self) -> usize {
        match self {
            Self::Low => 10_000,
            Self::Raised | Self::High => 250_000,
        }
    }
}

/// A table of values. There is one per event dimension and one per attribute group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ValueTable {
    /// When this table exceeds its cap, properties without a slot lose their values.
    Details,
    Clients,
    Geos,
    Acquisitions,
    Texts(HitKind),
}

impl ValueTable {
    const fn code(self) -> u8 {
        match self {
            Self::Clients => 0,
            Self::Geos => 1,
            Self::Acquisitions => 2,
            Self::Details => 3,
            Self::Texts(kind) => 4 + kind.0,
        }
    }

    const fn from_code(code: u8) -> Self {
        match code {
            0 => Self::Clients,
            1 => Self::Geos,
            2 => Self::Acquisitions,
            3 => Self::Details,
            code => Self::Texts(HitKind(code - 4)),
        }
    }
}

/// The distinct values of one hour in memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct ValueCaps {
    /// Pairs of table and value, each packed into one number.
    seen: IdSet<u64>,
    /// Number of values by table code.
    counts: Vec<u32>,
}

impl ValueCaps {
    /// Records the values of an event.
    pub(crate) fn record_event(&mut self, event: &AppliedEvent, values: &Values) {
        self.record_value(ValueTable::Texts(HitKind::PAGE), event.page);
        if event.kind == EventKind::Engagement {
            return;
        }
        self.record_value(ValueTable::Clients, event.client);
        self.record_value(ValueTable::Geos, event.geo);
        self.record_value(ValueTable::Acquisitions, event.acquisition);
        self.record_value(ValueTable::Texts(HitKind::HOSTNAME), event.hostname);
        self.record_value(ValueTable::Texts(HitKind::EVENT_NAME), event.name);
        for_each_capped(event.details, values, |table, value| {
            self.record_value(table, value)
        });
        for detail in values
            .details(event.details)
            .iter()
            .flat_map(|details| &details.values)
        {
            if detail.kind.has_cells() {
                self.record_value(ValueTable::Texts(detail.kind), detail.value);
            }
        }
    }

    /// Records the values of a segment.
    pub(crate) fn record_segment(&mut self, segment: &VisitSegment, values: &Values) {
        if let Some(origin) = &segment.origin {
            self.record_value(ValueTable::Clients, origin.client);
            self.record_value(ValueTable::Geos, origin.geo);
            self.record_value(ValueTable::Acquisitions, origin.acquisition());
        }
        for event in segment.list.events() {
            for_each_capped(event.details, values, |table, value| {
                self.record_value(table, value)
            });
        }
        for hit in &segment.sums(values, HitSelection::All).hits {
            self.record_value(ValueTable::Texts(hit.kind), hit.value);
        }
    }

    /// Returns the tables that have more values than the cap.
    pub(crate) fn tables_over_cap(
        &self,
        limit: ValueLimit,
    ) -> impl Iterator<Item = ValueTable> + '_ {
        let tables = (0_u8..).zip(&self.counts);
        tables
            .filter(move |(_, count)| **count as usize > limit.values_max())
            .map(|(code, _)| ValueTable::from_code(code))
    }

    fn record_value(&mut self, table: ValueTable, value: ValueId) {
        if value == NO_VALUE || value == REMAINDER {
            return;
        }
        let code = table.code();
        if self.seen.insert(u64::from(code) << 32 | u64::from(value)) {
            let position = usize::from(code);
            if self.counts.len() <= position {
                self.counts.resize(position + 1, 0);
            }
            if let Some(count) = self.counts.get_mut(position) {
                *count += 1;
            }
        }
    }
}

/// Calls `each` for an event's details and their extras, as far as they are subject to a cap. Extras often make details
/// unique, so such details count only while they have a property that folding can remove.
#[inline]
fn for_each_capped(id: ValueId, values: &Values, mut each: impl FnMut(ValueTable, ValueId)) {
    let Some(details) = values.details(id) else {
        return;
    };
    let (mut has_extras, mut can_fold) = (false, false);
    for detail in &details.values {
        has_extras |= detail.kind.is_extra();
        can_fold |= detail.kind == HitKind::UNCOUNTED && detail.value != REMAINDER;
        if detail.kind.is_capped_extra() {
            each(ValueTable::Texts(detail.kind), detail.value);
        }
    }
    if can_fold || !has_extras {
        each(ValueTable::Details, id);
    }
}

/// The number of events per value, for selected tables.
#[derive(Debug, Default)]
pub(crate) struct ValueWeights {
    events: HashMap<(ValueTable, ValueId), u64>,
}

impl ValueWeights {
    /// Adds the events of a segment for the given tables.
    pub(crate) fn add(&mut self, segment: &VisitSegment, tables: &[ValueTable], values: &Values) {
        let sums = segment.sums(values, HitSelection::All);
        let mut weigh = |table: ValueTable, value: ValueId, events: u32| {
            if value != REMAINDER && value != NO_VALUE && tables.contains(&table) {
                *self.events.entry((table, value)).or_default() += u64::from(events);
            }
        };
        if let Some(origin) = &segment.origin {
            weigh(ValueTable::Clients, origin.client, sums.events);
            weigh(ValueTable::Geos, origin.geo, sums.events);
            weigh(ValueTable::Acquisitions, origin.acquisition(), sums.events);
        }
        for event in segment.list.events() {
            for_each_capped(event.details, values, |table, value| weigh(table, value, 1));
        }
        for hit in &sums.hits {
            weigh(ValueTable::Texts(hit.kind), hit.value, hit.events);
        }
    }

    /// Selects the values to fold, keeping half the cap for each table that exceeds it. Values with fewer events are
    /// folded first, and ties fold the value whose bytes sort last.
    pub(crate) fn rarest(self, values: &Values, limit: ValueLimit) -> FoldedValues {
        let mut tables: HashMap<ValueTable, Vec<(u64, ValueId)>> = HashMap::new();
        for ((table, value), events) in self.events {
            tables.entry(table).or_default().push((events, value));
        }
        let mut result = FoldedValues::default();
        for (table, mut rows) in tables {
            if rows.len() <= limit.values_max() {
                continue;
            }
            rows.sort_by_cached_key(|(events, value)| {
                (std::cmp::Reverse(*events), sort_text(table, *value, values))
            });
            let keep = limit.values_max() / 2;
            for (_, value) in rows.split_off(keep.min(rows.len())) {
                result.values.insert((table, value));
            }
        }
        result
    }
}

fn sort_text(table: ValueTable, value: ValueId, values: &Values) -> Vec<u8> {
    match table {
        ValueTable::Texts(_) => values
            .text(value)
            .map_or_else(Vec::new, |text| text.to_bytes().to_vec()),
        ValueTable::Clients => format!("{:?}", values.client(value)).into_bytes(),
        ValueTable::Geos => format!("{:?}", values.geo(value)).into_bytes(),
        ValueTable::Acquisitions => format!("{:?}", values.acquisition(value)).into_bytes(),
        ValueTable::Details => {
            let details = values.details(value).cloned().unwrap_or_default();
            let details = details.values.iter();
            let texts = details.map(|detail| (values.text(detail.key), values.text(detail.value)));
            format!("{:?}", texts.collect::<Vec<_>>()).into_bytes()
        }
    }
}

/// The values to fold into the remainder.
#[derive(Debug, Default)]
pub(crate) struct FoldedValues {
    values: HashSet<(ValueTable, ValueId)>,
}

impl FoldedValues {
    pub(crate) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the number of folded values per table.
    pub(crate) fn counts(&self) -> RemainderCounts {
        let mut result = RemainderCounts::default();
        for (table, _) in &self.values {
            match table {
                ValueTable::Clients => result.clients += 1,
                ValueTable::Geos => result.geos += 1,
                ValueTable::Acquisitions => result.acquisitions += 1,
                // Details have no cells.
                ValueTable::Details => {}
                ValueTable::Texts(kind) => result.add_kind(kind.0, 1),
            }
        }
        result
    }

    /// Returns a [`Remap`] that folds these values in segments that use this interner.
    pub(crate) fn folder<'a>(&'a self, interner: &'a mut Interner) -> ValueFolder<'a> {
        ValueFolder {
            values: self,
            interner,
        }
    }
}

/// A [`Remap`] that replaces the selected values with the remainder.
pub(crate) struct ValueFolder<'a> {
    values: &'a FoldedValues,
    interner: &'a mut Interner,
}

impl ValueFolder<'_> {
    fn fold(&self, table: ValueTable, value: ValueId) -> ValueId {
        if self.values.values.contains(&(table, value)) {
            REMAINDER
        } else {
            value
        }
    }
}

impl Remap for ValueFolder<'_> {
    fn text(&mut self, kind: HitKind, value: ValueId) -> ValueId {
        self.fold(ValueTable::Texts(kind), value)
    }

    fn client(&mut self, value: ValueId) -> ValueId {
        self.fold(ValueTable::Clients, value)
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        self.fold(ValueTable::Geos, value)
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        self.fold(ValueTable::Acquisitions, value)
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        let Some(known) = self.interner.values().details(value).cloned() else {
            return value;
        };
        let is_folded = self.fold(ValueTable::Details, value) == REMAINDER;
        let mut result = known.remapped(self);
        for detail in &mut result.values {
            if is_folded && detail.kind == HitKind::UNCOUNTED {
                detail.value = REMAINDER;
            }
        }
        if result == known {
            value
        } else {
            self.interner.details(result)
        }
    }
}
