//! The visits of an hour by column, in the order of visitors: a question unpacks the columns that it looks at.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use smallvec::SmallVec;

use super::{
    columns::{ColumnReader, ColumnWriter},
    event_columns::{EventColumn, EventsWriter, read_events},
    packed_values::DictionaryBytes,
    sections::Sections,
    stored_hour::{RowError, StoredRow, damaged, pack_plain},
};
use crate::{
    NO_VALUE, ValueId,
    visit::{
        derive::VisitFacts,
        event_list::EventList,
        origin::Origin,
        part::{FirstEvent, Part},
        sums::PartSums,
    },
};

/// The sections of an hour's rows, before those of [`EventColumn`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    /// [`Head`].
    Head,
    Dictionary,
    /// [`PartColumns`].
    Parts,
    /// What only merging needs of parts.
    Merging,
    /// [`Unlisted`] of few parts.
    Sums,
    /// [`Rare`].
    Rare,
}

/// The section behind those of events: [`DictionaryBytes::short`].
pub(crate) const SHORT_DICTIONARY: usize = Section::Rare as usize + 1 + EventColumn::ALL.len();

/// How much there is, and how far its chains reach.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Head {
    pub(crate) hour: i64,
    pub(crate) parts: u32,
    pub(crate) events: u32,
    /// The earliest and the latest event of the chains.
    pub(crate) reach: (i64, i64),
    /// No position of a value reaches this number.
    values_end: u32,
}

/// One number for each part.
#[derive(Debug)]
pub(crate) struct PartColumns {
    /// The visitor of the first event.
    pub(crate) visitor: Vec<u64>,
    /// From the hour's beginning to the first event.
    pub(crate) first: Vec<u32>,
    /// From the first to the last event.
    pub(crate) duration: Vec<u32>,
    /// From the chain's first event to the part's, and from the part's last to the chain's.
    pub(crate) before: Vec<u64>,
    pub(crate) after: Vec<u64>,
    /// One more than from the first event to the one with the visit's attributes; 0 when there is none.
    pub(crate) origin: Vec<u32>,
    pub(crate) client: Vec<ValueId>,
    pub(crate) place: Vec<ValueId>,
    /// As the visit has it.
    pub(crate) acquisition: Vec<ValueId>,
    /// How many events are listed.
    pub(crate) listed: Vec<u32>,
    /// Whom the chain counts for where that is another id.
    pub(crate) counts_for: Vec<(u32, u64)>,
}

/// A list that was cut at an instant, and the sums over all events.
type Unlisted = (u32, u32, Option<PartSums>);

/// What few parts have, behind their numbers.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Rare {
    /// More ids than two.
    ids: Vec<(u32, SmallVec<[u64; 2]>)>,
    /// An acquisition that another one is kept for.
    kept: Vec<(u32, ValueId, ValueId)>,
    facts: Vec<(u32, VisitFacts)>,
}

/// The sections of rows that are in the order of visitors; their values are positions in the dictionary.
pub(crate) fn write_rows(rows: &[StoredRow], dictionary: DictionaryBytes) -> Vec<Vec<u8>> {
    let parts = || rows.iter().map(|row| &row.part);
    let head = Head {
        hour: parts().next().map_or(0, |part| part.hour.0),
        parts: rows.len() as u32,
        events: parts().map(|part| part.list.len() as u32).sum(),
        reach: (
            rows.iter().map(|row| row.chain_first_ms).min().unwrap_or(0),
            rows.iter().map(|row| row.chain_last_ms).max().unwrap_or(0),
        ),
        values_end: dictionary.end,
    };
    let mut sections = vec![Vec::new(); Section::Rare as usize + 1];
    let mut set = |section: Section, bytes: Vec<u8>| {
        if let Some(place) = sections.get_mut(section as usize) {
            *place = bytes;
        }
    };
    set(Section::Head, pack_plain(&head));
    set(Section::Dictionary, dictionary.whole);
    set(Section::Parts, part_columns(rows));
    set(Section::Merging, merging_columns(rows));
    set(Section::Sums, pack_unless_default(&sums(rows)));
    set(Section::Rare, pack_unless_default(&rare(rows)));
    let mut events = EventsWriter::default();
    parts().for_each(|part| events.push(part));
    sections.extend(events.finish_stored());
    sections.extend(Some(dictionary.short).filter(|short| !short.is_empty()));
    sections
}

/// The rows again.
pub(crate) fn read_rows(sections: &Sections) -> Result<Vec<StoredRow>, RowError> {
    let head = Head::read(sections)?;
    let parts = PartColumns::read(sections, &head)?;
    let bytes = sections.unpack(Section::Merging as usize)?;
    let mut merging = ColumnReader::new(&bytes, parts.visitor.len());
    let first_ids: Vec<u64> = merging.next()?;
    let other_ids: Vec<u64> = merging.next()?;
    let origin_ids: Vec<u64> = merging.next()?;
    let mut events = read_events(sections, &head, &parts)?.into_iter();
    let mut rows = Vec::with_capacity(parts.visitor.len());
    let numbers = (0..parts.visitor.len()).map(|number| {
        let number_of = |column: &[u32]| column.get(number).copied().unwrap_or_default();
        let id_of = |column: &[u64]| column.get(number).copied().unwrap_or_default();
        let visitor = id_of(&parts.visitor);
        let first = FirstEvent {
            time_ms: head.hour + i64::from(number_of(&parts.first)),
            id: id_of(&first_ids),
            visitor,
        };
        let last_ms = first.time_ms + i64::from(number_of(&parts.duration));
        let origin = number_of(&parts.origin).checked_sub(1);
        let mut ids = SmallVec::from_slice(&[visitor]);
        match id_of(&other_ids) {
            0 => {}
            other if other < visitor => ids.insert(0, other),
            other => ids.push(other),
        }
        let listed = number_of(&parts.listed) as usize;
        StoredRow {
            ids,
            chain_first_ms: first.time_ms - id_of(&parts.before) as i64,
            chain_last_ms: last_ms + id_of(&parts.after) as i64,
            part: Part {
                hour: HourStart(head.hour),
                first,
                last_ms,
                origin: origin.map(|since_first| Origin {
                    time_ms: first.time_ms + i64::from(since_first),
                    id: first.id ^ id_of(&origin_ids),
                    client: number_of(&parts.client),
                    place: number_of(&parts.place),
                    acquisition: number_of(&parts.acquisition),
                    kept: None,
                }),
                list: EventList::of(events.by_ref().take(listed).collect()),
                sums: None,
            },
            facts: None,
        }
    });
    rows.extend(numbers);
    add_rare(sections, &mut rows)?;
    Ok(rows)
}

impl Head {
    pub(crate) fn read(sections: &Sections) -> Result<Self, RowError> {
        let bytes = sections.unpack(Section::Head as usize)?;
        let head: Self = postcard::from_bytes(&bytes).map_err(damaged)?;
        // Each value takes a byte at least.
        match head.values_end as usize <= sections.plain_len(Section::Dictionary as usize) {
            true => Ok(head),
            false => Err(damaged("it has more values than its dictionary")),
        }
    }

    /// Values as they were before they were [`stored`].
    pub(super) fn values(&self, mut stored: Vec<u32>) -> Result<Vec<ValueId>, RowError> {
        let mut largest = 0;
        for value in &mut stored {
            largest = largest.max(*value);
            *value = value_of(*value);
        }
        self.check_value(largest).map(|()| stored)
    }

    /// Refuses a [`stored`] value, the largest of several, that is not in the dictionary.
    pub(super) fn check_value(&self, largest: u32) -> Result<(), RowError> {
        // "No value" and the remainder come first.
        match largest < self.values_end.saturating_add(2) {
            true => Ok(()),
            false => Err(damaged("it speaks of a value that it has not")),
        }
    }
}

impl PartColumns {
    pub(crate) fn read(sections: &Sections, head: &Head) -> Result<Self, RowError> {
        let bytes = sections.unpack(Section::Parts as usize)?;
        // Nobody makes room for more than can be there.
        let parts = head.parts as usize;
        if parts > bytes.len() {
            return Err(RowError::Truncated);
        }
        let mut columns = ColumnReader::new(&bytes, parts);
        let mut visitor: Vec<u64> = columns.next()?;
        let mut last = 0_u64;
        for visitor in &mut visitor {
            last = last.wrapping_add(*visitor);
            *visitor = last;
        }
        let found = Self {
            visitor,
            first: columns.next()?,
            duration: columns.next()?,
            before: columns.next()?,
            after: columns.next()?,
            origin: columns.next()?,
            client: head.values(columns.next()?)?,
            place: head.values(columns.next()?)?,
            acquisition: head.values(columns.next()?)?,
            listed: columns.next()?,
            counts_for: unpack_or_default(columns.rest())?,
        };
        let listed: u64 = found.listed.iter().map(|listed| u64::from(*listed)).sum();
        match listed == u64::from(head.events) {
            true => Ok(found),
            false => Err(damaged("its events are not those of its visits")),
        }
    }
}

fn part_columns(rows: &[StoredRow]) -> Vec<u8> {
    let parts = || rows.iter().map(|row| &row.part);
    let visitors = || parts().map(|part| part.first.visitor);
    let before = std::iter::once(0).chain(visitors());
    let origins = || parts().map(|part| part.origin);
    let values = |of: fn(&Origin) -> ValueId| {
        origins().map(move |origin| stored(origin.as_ref().map_or(NO_VALUE, of)))
    };
    let mut columns = ColumnWriter::default();
    let steps = visitors().zip(before);
    columns.push(steps.map(|(visitor, before)| visitor.wrapping_sub(before)));
    columns.push(parts().map(|part| between(part.hour.0, part.first.time_ms)));
    columns.push(parts().map(|part| between(part.first.time_ms, part.last_ms)));
    columns.push(
        rows.iter()
            .map(|row| between(row.chain_first_ms, row.part.first.time_ms)),
    );
    columns.push(
        rows.iter()
            .map(|row| between(row.part.last_ms, row.chain_last_ms)),
    );
    columns.push(parts().map(|part| {
        let since_first = |origin: Origin| 1 + between(part.first.time_ms, origin.time_ms);
        part.origin.map_or(0, since_first)
    }));
    columns.push(values(|origin| origin.client));
    columns.push(values(|origin| origin.place));
    columns.push(values(Origin::acquisition));
    columns.push(parts().map(|part| part.list.len() as u64));
    let counts_for = (0_u32..).zip(rows).filter_map(|(number, row)| {
        let visitor = row.facts.as_ref()?.visitor;
        (visitor != row.part.first.visitor).then_some((number, visitor))
    });
    let counts_for: Vec<(u32, u64)> = counts_for.collect();
    columns.0.extend(pack_unless_default(&counts_for));
    columns.0
}

fn merging_columns(rows: &[StoredRow]) -> Vec<u8> {
    let parts = || rows.iter().map(|row| &row.part);
    let mut columns = ColumnWriter::default();
    columns.push(parts().map(|part| part.first.id));
    columns.push(rows.iter().map(|row| {
        let others = row.ids.iter().filter(|id| **id != row.part.first.visitor);
        others.copied().next().unwrap_or_default()
    }));
    columns.push(parts().map(|part| part.origin.map_or(0, |origin| origin.id ^ part.first.id)));
    columns.0
}

fn sums(rows: &[StoredRow]) -> Vec<Unlisted> {
    let parts = (0_u32..).zip(rows).map(|(number, row)| (number, &row.part));
    let cut = parts.filter(|(_, part)| part.sums.is_some() || !part.list.is_whole());
    let cut = cut.map(|(number, part)| {
        let sums = part.sums.as_deref().cloned();
        (number, part.list.until_ms(), sums)
    });
    cut.collect()
}

fn rare(rows: &[StoredRow]) -> Rare {
    let mut rare = Rare::default();
    for (number, row) in (0_u32..).zip(rows) {
        let is_usual = match row.ids.as_slice() {
            [only] => *only == row.part.first.visitor,
            [one, other] => {
                [one, other].contains(&&row.part.first.visitor) && *one != 0 && one < other
            }
            _ => false,
        };
        if !is_usual {
            rare.ids.push((number, row.ids.clone()));
        }
        if let Some((origin, kept)) = row.part.origin.and_then(|it| Some((it, it.kept?))) {
            rare.kept.push((number, origin.acquisition, kept));
        }
        if let Some(facts) = &row.facts {
            rare.facts.push((number, facts.clone()));
        }
    }
    rare
}

fn add_rare(sections: &Sections, rows: &mut [StoredRow]) -> Result<(), RowError> {
    let rare: Rare = unpack_or_default(&sections.unpack(Section::Rare as usize)?)?;
    for (number, ids) in rare.ids {
        row(rows, number)?.ids = ids;
    }
    for (number, acquisition, kept) in rare.kept {
        if let Some(origin) = &mut row(rows, number)?.part.origin {
            (origin.acquisition, origin.kept) = (acquisition, Some(kept));
        }
    }
    for (number, facts) in rare.facts {
        row(rows, number)?.facts = Some(facts);
    }
    let sums: Vec<Unlisted> = unpack_or_default(&sections.unpack(Section::Sums as usize)?)?;
    for (number, until_ms, sums) in sums {
        let part = &mut row(rows, number)?.part;
        part.list.cut(until_ms);
        part.sums = sums.map(Box::new);
    }
    Ok(())
}

/// The sums over all events of the parts that do not list all of them: the number of each, and whether it comes from before
/// there were lists.
pub(crate) fn read_sums(
    sections: &Sections,
    head: &Head,
) -> Result<Vec<(u32, PartSums, bool)>, RowError> {
    let sums: Vec<Unlisted> = unpack_or_default(&sections.unpack(Section::Sums as usize)?)?;
    let mut found = Vec::new();
    for (number, until_ms, sums) in sums {
        let Some(sums) = sums else {
            continue;
        };
        for view in [sums.views.entry, sums.views.exit].into_iter().flatten() {
            head.check_value(stored(view.page) as u32)?;
        }
        found.push((number, sums, until_ms == 0));
    }
    Ok(found)
}

fn row(rows: &mut [StoredRow], number: u32) -> Result<&mut StoredRow, RowError> {
    let row = rows.get_mut(number as usize);
    row.ok_or_else(|| damaged("it speaks of a visit that it has not"))
}

/// The time from one instant to a later one.
pub(crate) fn between(from_ms: i64, to_ms: i64) -> u64 {
    to_ms.saturating_sub(from_ms).max(0) as u64
}

/// "No value" and the remainder are the last two positions of all: here they come first.
pub(super) const fn stored(value: ValueId) -> u64 {
    value.wrapping_add(2) as u64
}

/// The value of a [`stored`] number.
pub(crate) const fn value_of(stored: u32) -> ValueId {
    stored.wrapping_sub(2)
}

/// Nothing for what is usual.
fn pack_unless_default<T: Serialize + Default + PartialEq>(value: &T) -> Vec<u8> {
    match *value == T::default() {
        true => Vec::new(),
        false => pack_plain(value),
    }
}

fn unpack_or_default<T: DeserializeOwned + Default>(bytes: &[u8]) -> Result<T, RowError> {
    match bytes.is_empty() {
        true => Ok(T::default()),
        false => postcard::from_bytes(bytes).map_err(damaged),
    }
}
