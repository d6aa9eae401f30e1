//! A shared dictionary for the rows of several hours.

use std::hash::Hash;

use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use super::{
    columns::{decode_id, encode_id},
    event_columns::EventColumn,
    packed_values::PackedValues,
    texts::TextTable,
};
use crate::{
    NO_VALUE, REMAINDER, ValueId,
    block::Description,
    visit::{details::Details, hit_sum::HitKind, remap::Remap},
};

/// The distinct values of several hours.
#[derive(Default)]
pub(crate) struct JoinedValues {
    pub(crate) texts: TextTable,
    clients: Distinct<[u32; ClientInfo::LEN]>,
    geos: Distinct<[u32; Geo::LEN]>,
    acquisitions: Distinct<[u32; Acquisition::LEN]>,
    details: Distinct<Details>,
}

struct Distinct<T> {
    all: Vec<T>,
    numbers: HashMap<T, ValueId>,
}

impl<T> Default for Distinct<T> {
    fn default() -> Self {
        Self {
            all: Vec::new(),
            numbers: HashMap::new(),
        }
    }
}

impl<T: Clone + Eq + Hash> Distinct<T> {
    fn into_list(mut self) -> Vec<T> {
        self.all.shrink_to_fit();
        self.all
    }

    fn intern(&mut self, value: T) -> ValueId {
        let next = self.all.len() as ValueId;
        let all = &mut self.all;
        *self.numbers.entry(value).or_insert_with_key(|value| {
            all.push(value.clone());
            next
        })
    }
}

impl JoinedValues {
    pub(crate) fn finish(self) -> PackedValues {
        let (mut text, mut ends) = self.texts.into_parts();
        text.shrink_to_fit();
        ends.shrink_to_fit();
        PackedValues {
            text: Text::from(text),
            ends,
            clients: self.clients.into_list(),
            geos: self.geos.into_list(),
            acquisitions: self.acquisitions.into_list(),
            encoded_details: Bytes::new(),
            details: Ok(self.details.into_list()).into(),
        }
    }
}

/// Copies the values of an hour that are in use into a shared dictionary.
pub(crate) struct ValueCopier<'a> {
    from: &'a PackedValues,
    to: &'a mut JoinedValues,
    kept: KeptDetails,
    /// For each [`Table`], the new ids of the values that were copied.
    copied: [Vec<Option<ValueId>>; 5],
}

/// The details that events keep when they are copied.
#[derive(Clone, Copy)]
pub(crate) enum KeptDetails {
    All,
    WithoutDescriptions,
    Only(Description),
}

/// A list of a dictionary.
#[derive(Clone, Copy)]
enum Table {
    Texts,
    Clients,
    Geos,
    Acquisitions,
    Details,
}

impl<'a> ValueCopier<'a> {
    pub(crate) fn new(from: &'a PackedValues, to: &'a mut JoinedValues, kept: KeptDetails) -> Self {
        let details = from.all_details().map_or(0, <[_]>::len);
        let lens = [
            from.ends.len(),
            from.clients.len(),
            from.geos.len(),
            from.acquisitions.len(),
            details,
        ];
        Self {
            from,
            to,
            kept,
            copied: lens.map(|len| vec![None; len]),
        }
    }

    /// Copies the value that a stored number of a column refers to, if any, and returns its new number.
    #[inline]
    pub(crate) fn number(&mut self, column: EventColumn, number: u32) -> u32 {
        match column {
            EventColumn::Details => encode_id(self.details(decode_id(number))) as u32,
            _ if column.holds_value_ids() => encode_id(self.string(decode_id(number))) as u32,
            _ => number,
        }
    }

    /// Returns the new id of a value, and calls `copy` on its first use.
    #[inline]
    fn translate(
        &mut self,
        table: Table,
        id: ValueId,
        copy: impl FnOnce(&mut Self) -> Option<ValueId>,
    ) -> ValueId {
        let known = self
            .copied
            .get(table as usize)
            .and_then(|ids| ids.get(id as usize));
        match known {
            Some(Some(new)) => *new,
            Some(None) => {
                let new = copy(self).unwrap_or(NO_VALUE);
                if let Some(known) = self
                    .copied
                    .get_mut(table as usize)
                    .and_then(|ids| ids.get_mut(id as usize))
                {
                    *known = Some(new);
                }
                new
            }
            None if id == REMAINDER => REMAINDER,
            None => NO_VALUE,
        }
    }

    #[inline]
    fn string(&mut self, id: ValueId) -> ValueId {
        self.translate(Table::Texts, id, |it| {
            Some(it.to.texts.intern(it.from.text(id)))
        })
    }

    fn strings<const N: usize>(&mut self, table: &[[u32; N]], id: ValueId) -> Option<[u32; N]> {
        Some(table.get(id as usize)?.map(|id| self.string(id)))
    }
}

impl Remap for ValueCopier<'_> {
    fn text(&mut self, _: HitKind, value: ValueId) -> ValueId {
        self.string(value)
    }

    fn client(&mut self, value: ValueId) -> ValueId {
        self.translate(Table::Clients, value, |it| {
            it.strings(&it.from.clients, value)
                .map(|row| it.to.clients.intern(row))
        })
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        self.translate(Table::Geos, value, |it| {
            it.strings(&it.from.geos, value)
                .map(|row| it.to.geos.intern(row))
        })
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        self.translate(Table::Acquisitions, value, |it| {
            it.strings(&it.from.acquisitions, value)
                .map(|row| it.to.acquisitions.intern(row))
        })
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        self.translate(Table::Details, value, |it| {
            let details = it.from.details(value)?;
            let copy = match it.kept {
                KeptDetails::All => details.remapped(it),
                KeptDetails::WithoutDescriptions => {
                    details.remapped_if(it, |kind| kind.description().is_none())
                }
                KeptDetails::Only(only) => {
                    let is_kept = |kind: HitKind| kind.description() == Some(only);
                    details.values.iter().find(|detail| is_kept(detail.kind))?;
                    Details {
                        revenue: None,
                        ..details.remapped_if(it, is_kept)
                    }
                }
            };
            Some(it.to.details.intern(copy))
        })
    }
}
