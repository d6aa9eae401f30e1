//! A shared dictionary for the rows of several hours.

use std::hash::Hash;

use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use super::{
    columns::{decode_id, encode_id},
    event_columns::EventColumn,
    packed_values::PackedValues,
    stored_values::{IdTranslation, look_up},
    texts::TextTable,
};
use crate::{
    NO_VALUE, REMAINDER, ValueId,
    visit::{details::Details, hit_sum::HitKind, remap::Remap},
};

/// The distinct values of several hours.
#[derive(Default)]
pub(crate) struct JoinedValues {
    texts: TextTable,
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
    /// Adds the values of an hour and returns the mapping of its ids.
    pub(crate) fn add(&mut self, hour: &PackedValues) -> IdTranslation {
        let texts = (0..hour.ends.len() as ValueId).map(|id| self.texts.intern(hour.text(id)));
        let mut translation = IdTranslation {
            texts: texts.collect(),
            ..IdTranslation::default()
        };
        let texts = &translation.texts;
        let clients = hour
            .clients
            .iter()
            .map(|row| row.map(|text| look_up(texts, text)));
        translation.clients = clients.map(|row| self.clients.intern(row)).collect();
        let geos = hour
            .geos
            .iter()
            .map(|row| row.map(|text| look_up(texts, text)));
        translation.geos = geos.map(|row| self.geos.intern(row)).collect();
        let acquisitions = hour
            .acquisitions
            .iter()
            .map(|row| row.map(|text| look_up(texts, text)));
        let acquisitions = acquisitions.map(|row| self.acquisitions.intern(row));
        translation.acquisitions = acquisitions.collect();
        let mut details = Vec::new();
        for row in hour.all_details().unwrap_or_default() {
            details.push(self.details.intern(row.remapped(&mut translation)));
        }
        translation.details = details;
        translation
    }

    pub(crate) fn finish(self) -> PackedValues {
        let (text, ends) = self.texts.into_parts();
        PackedValues {
            text: Text::from(text),
            ends,
            clients: self.clients.all,
            geos: self.geos.all,
            acquisitions: self.acquisitions.all,
            encoded_details: Bytes::new(),
            details: Ok(self.details.all).into(),
        }
    }
}

impl IdTranslation {
    /// Translates a stored number of a column to the shared dictionary.
    pub(crate) fn translate_number(&self, column: EventColumn, number: u32) -> u32 {
        if !column.holds_value_ids() {
            return number;
        }
        let to = match column {
            EventColumn::Details => &self.details,
            _ => &self.texts,
        };
        encode_id(look_up(to, decode_id(number))) as u32
    }
}

/// Copies single values of an hour into a shared dictionary.
pub(crate) struct ValueCopier<'a> {
    pub(crate) from: &'a PackedValues,
    pub(crate) to: &'a mut JoinedValues,
}

impl ValueCopier<'_> {
    /// Copies the value that a stored number of a column refers to, if any, and returns its new number.
    pub(crate) fn number(&mut self, column: EventColumn, number: u32) -> u32 {
        match column {
            EventColumn::Details => encode_id(self.details(decode_id(number))) as u32,
            _ if column.holds_value_ids() => encode_id(self.string(decode_id(number))) as u32,
            _ => number,
        }
    }

    fn string(&mut self, id: ValueId) -> ValueId {
        match id {
            NO_VALUE | REMAINDER => id,
            id => self.to.texts.intern(self.from.text(id)),
        }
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
        self.strings(&self.from.clients, value)
            .map_or(value, |row| self.to.clients.intern(row))
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        self.strings(&self.from.geos, value)
            .map_or(value, |row| self.to.geos.intern(row))
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        self.strings(&self.from.acquisitions, value)
            .map_or(value, |row| self.to.acquisitions.intern(row))
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        let details = self.from.details(value).map(|it| it.remapped(self));
        details.map_or(value, |details| self.to.details.intern(details))
    }
}
