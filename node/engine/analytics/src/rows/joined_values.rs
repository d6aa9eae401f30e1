//! A shared dictionary for the rows of several hours.

use std::hash::Hash;

use hashbrown::HashMap;
use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use super::{
    columns::{decode_id, encode_id},
    event_columns::EventColumn,
    packed_values::PackedValues,
    stored_values::{IdTranslation, look_up},
    texts::TextTable,
};
use crate::{ValueId, visit::details::Details};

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
        let mut details = Vec::with_capacity(hour.details.len());
        for row in &hour.details {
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
            details: self.details.all,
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
