//! Parses a chunk of an event file on another thread, so that the partition can apply one batch while the next is built.

use std::{mem::take, slice};

use bytes::Bytes;
use ringtail_event_file::FileCursor;
use ringtail_gateway::{EventFileChunk, EventFileImporter};
use ringtail_proto::Event;
use ringtail_router::estimate_bytes;
use ringtail_table::TableError;
use tokio::{
    sync::mpsc::{self, UnboundedReceiver},
    task::{JoinHandle, spawn_blocking},
};

use crate::error::ApiError;

const BATCH_EVENTS_MAX: usize = 2_000;
/// A batch ends with the event that reaches this size. The router accepts 4 MiB.
const BATCH_BYTES_MAX: usize = 2 << 20;

/// The batches of a chunk that is being parsed.
pub(super) struct EventBatches {
    /// The size of the chunk bounds this queue.
    batches: UnboundedReceiver<Vec<Event>>,
    parser: JoinHandle<Result<EventFileChunk, TableError>>,
}

impl EventBatches {
    pub(super) fn spawn(
        importer: EventFileImporter,
        bytes: Bytes,
        cursor: Option<FileCursor>,
        is_last: bool,
    ) -> Self {
        let (sender, batches) = mpsc::unbounded_channel();
        // Sending fails only if the request has failed.
        let parser = spawn_blocking(move || {
            let (mut batch, mut batch_bytes) = (Vec::new(), 0);
            let chunk = importer.read(&bytes, cursor, is_last, &mut |event| {
                batch_bytes += estimate_bytes(slice::from_ref(&event));
                batch.push(event);
                if batch.len() >= BATCH_EVENTS_MAX || batch_bytes >= BATCH_BYTES_MAX {
                    let _ = sender.send(take(&mut batch));
                    batch.reserve(BATCH_EVENTS_MAX);
                    batch_bytes = 0;
                }
            });
            if !batch.is_empty() {
                let _ = sender.send(batch);
            }
            chunk
        });
        Self { batches, parser }
    }

    pub(super) async fn next(&mut self) -> Option<Vec<Event>> {
        self.batches.recv().await
    }

    /// Waits until the whole chunk is parsed. Call it only once.
    pub(super) async fn outcome(&mut self) -> Result<EventFileChunk, ApiError> {
        let outcome = (&mut self.parser).await.map_err(ApiError::internal)?;
        outcome.map_err(ApiError::invalid)
    }
}
