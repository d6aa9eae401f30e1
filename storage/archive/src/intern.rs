//! Interning of values that many rows share, and conversion to Arrow dictionaries.

use std::hash::Hash;

use arrow_array::{
    DictionaryArray, Int32Array, StringArray, builder::StringBuilder, types::Int32Type,
};
use bytes::Bytes;
use hashbrown::HashMap;

/// The position of a null value.
const NULL_POSITION: u32 = u32::MAX;
/// A position that has not been looked up yet.
const UNKNOWN: u32 = u32::MAX - 1;

/// A column with one value per row, in which equal values are stored once.
#[derive(Debug)]
pub(crate) struct Interned<T> {
    positions: HashMap<T, u32>,
    values: Vec<T>,
    rows: Vec<u32>,
}

impl<T> Default for Interned<T> {
    fn default() -> Self {
        Self {
            positions: HashMap::new(),
            values: Vec::new(),
            rows: Vec::new(),
        }
    }
}

impl<T: Clone + Eq + Hash> Interned<T> {
    /// Adds the value of the next row.
    pub(crate) fn push(&mut self, value: Option<&T>) {
        let position = match value {
            None => NULL_POSITION,
            Some(value) => self.position(value),
        };
        self.rows.push(position);
    }

    /// Adds the value at `position` of a shared table as the next row. `known` caches the interned positions of the
    /// table's values, so that each is looked up only once.
    pub(crate) fn push_shared(&mut self, known: &mut Vec<u32>, table: &[T], position: u32) {
        if known.len() != table.len() {
            known.clear();
            known.resize(table.len(), UNKNOWN);
        }
        let row = match known.get_mut(position as usize) {
            None => NULL_POSITION,
            Some(found) => {
                if *found == UNKNOWN
                    && let Some(value) = table.get(position as usize)
                {
                    *found = self.position(value);
                }
                *found
            }
        };
        self.rows.push(row);
    }

    /// Returns the position of a value, adding the value if it is new.
    fn position(&mut self, value: &T) -> u32 {
        if let Some(position) = self.positions.get(value) {
            return *position;
        }
        let position = self.values.len() as u32;
        self.positions.insert(value.clone(), position);
        self.values.push(value.clone());
        position
    }

    /// Builds a dictionary column from one text field of each value, with the rows in the given order.
    pub(crate) fn column<'a>(
        &'a self,
        order: &[u32],
        text: impl Fn(&'a T) -> &'a Bytes,
    ) -> DictionaryArray<Int32Type> {
        let mut known: HashMap<&[u8], i32> = HashMap::new();
        let mut texts = StringBuilder::new();
        let positions: Vec<i32> = self
            .values
            .iter()
            .map(|value| {
                let text = text(value).as_ref();
                let next = known.len() as i32;
                *known.entry(text).or_insert_with(|| {
                    texts.append_value(String::from_utf8_lossy(text));
                    next
                })
            })
            .collect();
        let keys: Int32Array = order
            .iter()
            .map(|row| {
                let value = self.rows.get(*row as usize)?;
                positions.get(*value as usize).copied()
            })
            .collect();
        dictionary(keys, texts.finish())
    }
}

impl Interned<Bytes> {
    /// Builds the dictionary column of the values themselves.
    pub(crate) fn text_column(&self, order: &[u32]) -> DictionaryArray<Int32Type> {
        self.column(order, |text| text)
    }
}

fn dictionary(keys: Int32Array, texts: StringArray) -> DictionaryArray<Int32Type> {
    DictionaryArray::try_new(keys, std::sync::Arc::new(texts))
        .expect("every key is the position of a text")
}
