//! The state of an event file's upload. The client carries it from one request to the next, so any node can continue.

use std::{collections::BTreeMap, mem::take};

use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use bytes::Bytes;
use ringtail_access_log::ImportPosition;
use ringtail_api_model::{EventChunkReceipt, NextChunkDocument};
use ringtail_event_file::{ChunkEnd, FileCursor};
use ringtail_proto::stored::ImportMark;
use serde::{Deserialize, Serialize};

use crate::error::ApiError;

const CURSOR_BYTES_MAX: usize = 16 << 10;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Upload {
    pub(super) source: String,
    /// The id in the list of imports, once events are stored.
    pub(super) import: Option<String>,
    /// `None` at the start of the file.
    pub(super) file: Option<FileCursor>,
    /// Whether an earlier chunk had valid events.
    pub(super) has_events: bool,
    /// The wrapping sum of the hashes of the events before `file`.
    pub(super) digest: u64,
    /// The last position in an import mark. It counts events, because a line can have many.
    position: u64,
    prefix: Option<ImportedPrefix>,
}

/// The part of a file that an earlier upload has imported. It is read without being submitted, and its counts are
/// withheld until its hash is confirmed.
#[derive(Serialize, Deserialize)]
struct ImportedPrefix {
    /// See [`FileCursor::progress`].
    progress: (u64, u64),
    events: u64,
    dropped: BTreeMap<String, u64>,
}

impl Upload {
    /// Starts an upload for a source that has reached `imported`.
    pub(super) fn new(source: String, imported: ImportPosition) -> Self {
        let mut words = imported
            .hash
            .as_chunks()
            .0
            .iter()
            .map(|word| u64::from_le_bytes(*word));
        let progress = words
            .next()
            .zip(words.next())
            .filter(|(offset, _)| *offset > 0);
        let prefix = progress.map(|progress| ImportedPrefix {
            progress,
            events: 0,
            dropped: BTreeMap::new(),
        });
        Self {
            source,
            position: imported.lines,
            prefix,
            ..Self::default()
        }
    }

    pub(super) fn decode(cursor: &str) -> Result<Self, ApiError> {
        let cursor = Some(cursor).filter(|it| it.len() <= CURSOR_BYTES_MAX);
        let json = cursor.and_then(|it| BASE64_URL_SAFE_NO_PAD.decode(it).ok());
        let upload = json.and_then(|json| serde_json::from_slice(&json).ok());
        upload.ok_or_else(|| {
            ApiError::invalid("the cursor is invalid; start the import again without it")
        })
    }

    pub(super) fn next_chunk(&self) -> Result<NextChunkDocument, ApiError> {
        Ok(NextChunkDocument {
            offset: self.file.as_ref().map_or(0, FileCursor::next_offset),
            cursor: BASE64_URL_SAFE_NO_PAD
                .encode(serde_json::to_vec(self).map_err(ApiError::internal)?),
        })
    }

    pub(super) const fn is_in_imported_prefix(&self) -> bool {
        self.prefix.is_some()
    }

    /// Returns the mark of the next batch. It records the progress up to `self.file`, whose events must all be
    /// applied.
    pub(super) fn next_mark(&mut self, events: usize) -> ImportMark {
        let (offset, hash) = self.file.as_ref().map_or((0, 0), FileCursor::progress);
        let first_line = self.position.saturating_add(1);
        self.position = self.position.saturating_add(events.max(1) as u64);
        ImportMark {
            source: Bytes::copy_from_slice(self.source.as_bytes()),
            first_line,
            last_line: self.position,
            prefix_hash: [offset, hash, 0, 0].map(u64::to_le_bytes).concat().into(),
            lines: (0..events as u32).collect(),
            names_lines: true,
        }
    }

    /// Corrects the receipt of a chunk within the imported prefix. If the file turns out to differ, the upload returns
    /// to its start, and the events' ids decide which are new.
    pub(super) fn compare_prefix(&mut self, end: &ChunkEnd, receipt: &mut EventChunkReceipt) {
        let Some(mut prefix) = self.prefix.take() else {
            return;
        };
        prefix.events = prefix.events.saturating_add(take(&mut receipt.accepted));
        for (reason, count) in take(&mut receipt.dropped) {
            let sum = prefix.dropped.entry(reason).or_default();
            *sum = sum.saturating_add(count);
        }
        let progress = end.cursor.progress();
        if progress == prefix.progress {
            (receipt.duplicates, receipt.dropped) = (prefix.events, prefix.dropped);
        } else if progress.0 < prefix.progress.0 && !end.is_finished {
            self.prefix = Some(prefix);
        } else {
            (self.file, self.digest) = (None, 0);
        }
    }
}
