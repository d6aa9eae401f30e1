//! The lookup tables that the events of a batch refer to.

use bytes::Bytes;
use ringtail_proto::stored::{Acquisition, Client, EventBatch, Place};

/// A batch's tables, extended with the rows that rules added.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchTables<'a> {
    batch: &'a EventBatch,
    extra_texts: &'a [Bytes],
    extra_acquisitions: &'a [Acquisition],
}

impl<'a> BatchTables<'a> {
    pub(crate) const fn new(
        batch: &'a EventBatch,
        extra_texts: &'a [Bytes],
        extra_acquisitions: &'a [Acquisition],
    ) -> Self {
        Self {
            batch,
            extra_texts,
            extra_acquisitions,
        }
    }

    pub(crate) const fn from_batch(batch: &'a EventBatch) -> Self {
        Self::new(batch, &[], &[])
    }

    pub(crate) fn text(&self, position: u32) -> Option<&'a Bytes> {
        row(&self.batch.texts, self.extra_texts, position)
    }

    /// Like [`Self::text`], for the fields that rules never rewrite.
    pub(crate) fn original_text(&self, position: u32) -> Option<&'a [u8]> {
        self.batch.texts.get(position as usize).map(|text| &**text)
    }

    pub(crate) fn client(&self, position: u32) -> Option<&'a Client> {
        self.batch.clients.get(position as usize)
    }

    pub(crate) fn geo(&self, position: u32) -> Option<&'a Place> {
        self.batch.places.get(position as usize)
    }

    pub(crate) fn acquisition(&self, position: u32) -> Option<&'a Acquisition> {
        row(&self.batch.acquisitions, self.extra_acquisitions, position)
    }

    pub(crate) const fn clients(&self) -> usize {
        self.batch.clients.len()
    }

    pub(crate) const fn geos(&self) -> usize {
        self.batch.places.len()
    }

    pub(crate) const fn acquisitions(&self) -> usize {
        self.batch.acquisitions.len() + self.extra_acquisitions.len()
    }
}

fn row<'a, T>(rows: &'a [T], extra: &'a [T], position: u32) -> Option<&'a T> {
    let position = position as usize;
    match position.checked_sub(rows.len()) {
        None => rows.get(position),
        Some(extra_index) => extra.get(extra_index),
    }
}
