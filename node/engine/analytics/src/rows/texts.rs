//! A compact table of numbered strings.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashTable};

/// Distinct strings, concatenated so that consecutive lookups touch little memory.
#[derive(Default)]
pub struct TextTable {
    all: String,
    /// The end offset of each string.
    ends: Vec<u32>,
    numbers: HashTable<u32>,
    hasher: DefaultHashBuilder,
}

impl TextTable {
    /// Appends a string without indexing it for lookup.
    pub fn push(&mut self, text: &str) -> u32 {
        let number = self.ends.len() as u32;
        self.all.push_str(text);
        self.ends.push(self.all.len() as u32);
        number
    }

    /// Returns the string with this number, or an empty string if there is none.
    #[inline]
    pub fn get(&self, number: u32) -> &str {
        text_at(&self.all, &self.ends, number)
    }

    /// Returns the strings in the order of their numbers.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &str> {
        (0..self.ends.len() as u32).map(|number| self.get(number))
    }

    /// Returns the total length of the strings.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.all.len()
    }

    /// Returns the mean length of the strings.
    #[must_use]
    pub fn mean_len(&self) -> usize {
        self.all.len() / self.ends.len().max(1)
    }

    /// Returns the number of a string, adding the string if it is new.
    pub fn intern(&mut self, needle: &str) -> u32 {
        let hash = self.hasher.hash_one(needle);
        let is_match = |number: &u32| self.get(*number) == needle;
        if let Some(known) = self.numbers.find(hash, is_match) {
            return *known;
        }
        let number = self.push(needle);
        let (all, ends, hasher) = (&self.all, &self.ends, &self.hasher);
        let hash_of = |number: &u32| hasher.hash_one(text_at(all, ends, *number));
        self.numbers.insert_unique(hash, number, hash_of);
        number
    }

    /// Returns the concatenated strings and the end offset of each.
    pub(crate) fn into_parts(self) -> (String, Vec<u32>) {
        (self.all, self.ends)
    }
}

/// Returns the end offset of each concatenated string, given their lengths.
pub(crate) fn ends_of(mut lens: Vec<u32>) -> Vec<u32> {
    let mut end = 0_u32;
    for len in &mut lens {
        end = end.saturating_add(*len);
        *len = end;
    }
    lens
}

/// Returns one of the concatenated strings, or an empty string if the number is out of range.
#[inline]
pub(crate) fn text_at<'a>(all: &'a str, ends: &[u32], number: u32) -> &'a str {
    let number = number as usize;
    let start = number.checked_sub(1).and_then(|before| ends.get(before));
    let start = start.copied().unwrap_or_default() as usize;
    let end = ends.get(number).copied().unwrap_or_default() as usize;
    all.get(start..end).unwrap_or_default()
}
